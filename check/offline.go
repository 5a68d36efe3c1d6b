package check

import (
	"cmp"
	"fmt"
	"slices"

	"baton/admin"
	"baton/cluster"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
	"baton/planner"
)

// Offline has the offline brokers and partitions.
type Offline struct {
	Brokers    []admin.OfflineBroker // have replicas, and are not registered
	Partitions []partition.ID        // have no leader, or one on such a broker; sorted
}

// offline compares assignments and states with the registered ids, including invalid registrations. It ignores Batons, whose replicas are
// reassigned, and topics that are being deleted.
func offline(topics []planner.TopicRead, states []planner.StateRead, deleting []string, registered, batons []int32) Offline {
	var out Offline
	replicas, led := map[int32]int{}, map[partition.ID]bool{}
	for _, s := range states {
		led[s.ID] = s.Bad != "" || s.Exists && s.State.Leader != isr.NoLeader && slices.Contains(registered, s.State.Leader)
	}
	for _, t := range topics {
		for _, p := range t.Partitions {
			for _, id := range p.Assignment.Replicas {
				if !slices.Contains(registered, id) && !slices.Contains(batons, id) {
					replicas[id]++
				}
			}
			if id := (partition.ID{Topic: t.Name, Number: p.Number}); !led[id] && !slices.Contains(deleting, t.Name) {
				out.Partitions = append(out.Partitions, id)
			}
		}
	}
	for _, id := range sortedKeys(replicas) {
		out.Brokers = append(out.Brokers, admin.OfflineBroker{ID: id, Replicas: replicas[id]})
	}
	slices.SortFunc(out.Partitions, func(a, b partition.ID) int {
		return cmp.Or(phrase.UsersFirst(a.Topic, b.Topic), partition.Compare(a, b))
	})
	return out
}

// registered are the ids in /brokers/ids, whether their content can be read or not.
func registered(brokers []cluster.Broker, bad []planner.Bad) (ids []int32) {
	for _, b := range brokers {
		ids = append(ids, b.ID)
	}
	for _, b := range bad {
		var id int32
		if _, err := fmt.Sscanf(b.Path, "/brokers/ids/%d", &id); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// topics reports offline brokers and partitions.
func (e *evaluation) topics() {
	ids := phrase.Each(e.Offline.Brokers, func(b admin.OfflineBroker) string {
		return fmt.Sprintf("%d (%s)", b.ID, phrase.Count(b.Replicas, "replica"))
	})
	if len(ids) > 0 {
		e.add(Warn, "offline brokers", "start them, or reassign their replicas", "have replicas, but are not registered: %s", joinFirst(ids))
	}
	names := phrase.Each(e.Offline.Partitions, partition.ID.String)
	t := e.Topics
	text := fmt.Sprintf("%s, %s", phrase.Count(t.Count, "topic"), phrase.Count(t.Partitions, "partition"))
	if n := len(e.Offline.Partitions); n > 0 {
		e.add(Warn, "topics", "start the brokers with their in-sync replicas, or repair their log directories; "+
			"once Baton is active, `"+phrase.Explain(names[0])+"` says what else can be done",
			"%s; %d offline: %s", text, n, joinFirst(names))
		return
	}
	e.add(OK, "topics", "", "%s, none of them offline", text)
}

// addTo adds the offline brokers and partitions to a status.
func (o Offline) addTo(st *admin.Status) {
	st.OfflineBrokers = o.Brokers
	for _, id := range o.Partitions[:min(len(o.Partitions), admin.MaxNamed)] {
		st.OfflinePartitions = append(st.OfflinePartitions, id.String())
	}
}

package check

import (
	"fmt"

	"baton/admin"
	"baton/admin/facts"
	"baton/cluster"
	"baton/controller/api"
	"baton/internal/phrase"
	"baton/partition"
)

// Offline has the offline brokers and partitions.
type Offline struct {
	Brokers    []admin.OfflineBroker // have replicas, and are not registered
	Partitions []partition.ID        // have no leader, or one on such a broker; sorted
}

// offline returns the same brokers and partitions as a status.
func offline(read *api.Claimed) Offline {
	c := facts.Of(read)
	return Offline{Brokers: facts.OfflineBrokers(c.Away, c.Hosted()), Partitions: c.OfflinePartitions()}
}

// registered are the ids in /brokers/ids, whether their content can be read or not.
func registered(brokers []cluster.Broker, bad []api.Bad) (ids []int32) {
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

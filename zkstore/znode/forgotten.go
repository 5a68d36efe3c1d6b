package znode

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"baton/controller/api"
	"baton/epoch"
	"baton/partition"
)

// forgottenJSON is /baton/forgotten/<id>.
type forgottenJSON struct {
	Version         int                  `json:"version"`
	Who             string               `json:"who,omitempty"`
	Why             string               `json:"why,omitempty"`
	Since           time.Time            `json:"since"`
	ControllerEpoch epoch.Controller     `json:"controller_epoch"`
	Returned        bool                 `json:"returned,omitempty"`
	Topics          []forgottenTopicJSON `json:"topics,omitempty"`
}

type forgottenTopicJSON struct {
	Name  string  `json:"name"`
	ID    string  `json:"topic_id,omitempty"`
	Czxid int64   `json:"czxid,omitempty"`
	Logs  []int32 `json:"logs,omitempty"`
	// MayBeReplaced has those of Logs in whose place the broker may have the log of a later topic.
	MayBeReplaced []int32 `json:"may_be_replaced,omitempty"`
	// MayBeOlder has those in whose place it may still have the log of an earlier topic.
	MayBeOlder []int32 `json:"may_be_older,omitempty"`
	// LastRecords has the leader epochs of the partitions with that risk, which are all of them after a power failure.
	// AtStake has the others.
	LastRecords map[int32]epoch.Leader `json:"last_records,omitempty"`
	AtStake     map[int32]stakeJSON    `json:"at_stake,omitempty"`
}

type stakeJSON struct {
	LeaderEpoch  epoch.Leader `json:"leader_epoch"`
	Risk         string       `json:"risk"`
	Online       []int32      `json:"online,omitempty"`
	NewestBroker epoch.Broker `json:"newest_broker_epoch,omitempty"`
}

// EncodeForgotten leaves out topics until the record fits into a znode, and returns how many.
func EncodeForgotten(b api.ForgottenBroker) (data []byte, leftOut int) {
	out := forgottenJSON{Version: 1, Who: b.Who, Why: b.Why, Since: time.UnixMilli(b.Since).UTC(), ControllerEpoch: b.ControllerEpoch,
		Returned: b.Returned, Topics: forgottenTopics(b)}
	all := len(out.Topics)
	for data = MustJSON(out); len(data) > MaxSize && len(out.Topics) > 0; data = MustJSON(out) {
		out.Topics = out.Topics[:len(out.Topics)*9/10]
	}
	return data, all - len(out.Topics)
}

// forgottenTopics groups logs and stakes by topic. The topics with stakes come first.
func forgottenTopics(b api.ForgottenBroker) (out []forgottenTopicJSON) {
	type key struct {
		name string
		of   api.TopicIdentity
	}
	positions := map[key]int{}
	topic := func(name string, of api.TopicIdentity) *forgottenTopicJSON {
		i, known := positions[key{name, of}]
		if !known {
			t := forgottenTopicJSON{Name: name, Czxid: of.Created, LastRecords: map[int32]epoch.Leader{}, AtStake: map[int32]stakeJSON{}}
			if !of.ID.IsZero() {
				t.ID = of.ID.String()
			}
			i, positions[key{name, of}] = len(out), len(out)
			out = append(out, t)
		}
		return &out[i]
	}
	for _, s := range b.Stakes {
		if t := topic(s.Partition.Topic, s.Of); s.Risk == api.LastRecords {
			t.LastRecords[s.Partition.Number] = s.LeaderEpoch
		} else {
			t.AtStake[s.Partition.Number] = stakeJSON{s.LeaderEpoch, s.Risk.String(), s.Online, s.NewestBroker}
		}
	}
	for _, l := range b.Logs {
		t := topic(l.Partition.Topic, l.Of)
		t.Logs = append(t.Logs, l.Partition.Number)
		if l.MayBeReplaced {
			t.MayBeReplaced = append(t.MayBeReplaced, l.Partition.Number)
		}
		if l.MayBeOlder {
			t.MayBeOlder = append(t.MayBeOlder, l.Partition.Number)
		}
	}
	return out
}

// DecodeForgotten returns nil for no znode. The broker's id is the name of the znode.
func DecodeForgotten(data []byte) (*api.ForgottenBroker, error) {
	var in forgottenJSON
	if err := decodeOwn(data, &in, &in.Version); err != nil {
		return nil, err
	}
	out := &api.ForgottenBroker{Who: in.Who, Why: in.Why, Since: in.Since.UnixMilli(), ControllerEpoch: in.ControllerEpoch,
		Returned: in.Returned}
	for _, t := range in.Topics {
		if err := t.addTo(out); err != nil {
			return nil, fmt.Errorf("topic %s: %w", Excerpt([]byte(t.Name)), err)
		}
	}
	slices.SortFunc(out.Logs, func(a, b api.HostedLog) int { return partition.Compare(a.Partition, b.Partition) })
	slices.SortFunc(out.Stakes, func(a, b api.PartitionAtRisk) int { return partition.Compare(a.Partition, b.Partition) })
	return out, nil
}

func (t *forgottenTopicJSON) addTo(b *api.ForgottenBroker) (err error) {
	of := api.TopicIdentity{Created: t.Czxid}
	if t.ID != "" {
		if of.ID, err = parseTopicID(t.ID); err != nil {
			return err
		}
	}
	if t.Name == "" || slices.ContainsFunc(t.Logs, func(n int32) bool { return n < 0 }) {
		return fmt.Errorf("expected a name and the numbers of partitions, found %v", t.Logs)
	}
	id := func(n int32) partition.ID { return partition.ID{Topic: t.Name, Number: n} }
	for _, n := range t.Logs {
		b.Logs = append(b.Logs, api.HostedLog{Partition: id(n), Of: of, MayBeReplaced: slices.Contains(t.MayBeReplaced, n),
			MayBeOlder: slices.Contains(t.MayBeOlder, n)})
	}
	for n, e := range t.LastRecords {
		b.Stakes = append(b.Stakes, api.PartitionAtRisk{Partition: id(n), Of: of, LeaderEpoch: e, Risk: api.LastRecords})
	}
	for _, n := range slices.Sorted(maps.Keys(t.AtStake)) {
		s := t.AtStake[n]
		risk, ok := api.ParseRisk(s.Risk)
		if !ok {
			return fmt.Errorf("partition %d: expected a risk such as %v, found %s", n, api.OnlyInSync, Excerpt([]byte(s.Risk)))
		}
		b.Stakes = append(b.Stakes,
			api.PartitionAtRisk{Partition: id(n), Of: of, LeaderEpoch: s.LeaderEpoch, Risk: risk, Online: s.Online,
				NewestBroker: s.NewestBroker})
	}
	return nil
}

package usage

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"baton/analysis/snapshot"
)

// TopicView is one topic with its partitions, for the command and the web page.
type TopicView struct {
	Taken time.Time `json:"taken"` // the time of the cluster state
	Topic TopicLoad `json:"summary"`
	// The settings that the topic has of its own; absent: unknown.
	Settings map[string]string `json:"settings,omitzero"`
	States   map[string]int    `json:"states"`  // the number of partitions by their most urgent state
	Brokers  []TopicOnBroker   `json:"brokers"` // those with a replica, by id
	Offset   int               `json:"offset"`  // how many partitions come before the listed ones
	// By their state, the most urgent first, and then by number.
	Partitions []PartitionView `json:"partitions"`
}

// TopicOnBroker counts the replicas that a broker has of a topic.
type TopicOnBroker struct {
	ID        int32 `json:"id"`
	Leaders   int   `json:"leaders"`
	Replicas  int   `json:"replicas"`
	OutOfSync int   `json:"outOfSync"` // also the offline ones, but not those that a reassignment is adding
}

// PartitionView is a row of a TopicView.
type PartitionView struct {
	Number   int32   `json:"partition"`
	State    string  `json:"state"`  // the most urgent one, as for a topic
	Leader   int32   `json:"leader"` // -1: none
	Replicas []int32 `json:"replicas"`
	ISR      []int32 `json:"isr"`
	Offline  []int32 `json:"offline,omitempty"` // replicas whose broker is offline or shutting down, or whose log directory has failed
	Adding   []int32 `json:"adding,omitempty"`  // replicas that a reassignment is adding
	Bytes    int64   `json:"bytes"`             // of one replica; -1: unknown
}

// ViewTopic lists at most limit partitions of a topic, after the first offset.
func ViewTopic(d *snapshot.Document, t *snapshot.Topic, offset, limit int) *TopicView {
	v := &TopicView{Taken: d.Taken, Topic: loadOfTopic(d, t), Settings: t.Settings, States: map[string]int{}, Brokers: []TopicOnBroker{}}
	rows, brokers := make([]PartitionView, len(t.Partitions)), map[int32]TopicOnBroker{}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		rows[i] = PartitionView{p.Number, stateOf(d, t, p), p.Leader, p.Replicas, p.ISR, p.Offline, p.Adding, sizeOf(p)}
		v.States[rows[i].State]++
		for _, id := range p.Replicas {
			brokers[id] = brokers[id].with(id, p)
		}
	}
	v.Brokers = slices.AppendSeq(v.Brokers, maps.Values(brokers))
	slices.SortFunc(v.Brokers, func(a, b TopicOnBroker) int { return cmp.Compare(a.ID, b.ID) })
	slices.SortFunc(rows, func(a, b PartitionView) int {
		return cmp.Or(compareStates(a.State, b.State), cmp.Compare(a.Number, b.Number))
	})
	v.Offset = min(offset, len(rows))
	rows = rows[v.Offset:]
	v.Partitions = slices.Clone(rows[:min(len(rows), limit)])
	return v
}

func (b TopicOnBroker) with(id int32, p *snapshot.Partition) TopicOnBroker {
	b.ID, b.Replicas = id, b.Replicas+1
	if p.Leader == id {
		b.Leaders++
	}
	if slices.Contains(p.Offline, id) || !slices.Contains(p.ISR, id) && !slices.Contains(p.Adding, id) {
		b.OutOfSync++
	}
	return b
}

// stateOf returns the most urgent state of a partition.
func stateOf(d *snapshot.Document, t *snapshot.Topic, p *snapshot.Partition) string {
	switch states := d.StatesOf(t, p); {
	case len(states) > 0 && states[0] != snapshot.NotPreferred:
		return string(states[0])
	case t.Deleting:
		return topicDeleting
	case d.InDoubt(p):
		return TopicUnknown
	case p.Reassigning():
		return topicReassigning
	case len(states) > 0:
		return string(states[0])
	}
	return topicOK
}

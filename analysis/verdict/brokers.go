package verdict

import (
	"cmp"
	"slices"
	"time"

	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/cluster/brokerstate"
)

// Broker is a broker with its replicas, and whether it can be stopped.
type Broker struct {
	ID    int32     `json:"id"`
	Rack  string    `json:"rack,omitempty"`
	State State     `json:"state"`          // online, offline, shutting down, suspected or unreadable
	Since time.Time `json:"since,omitzero"` // when it registered or went offline; absent: unknown
	// ShutDown: it went offline after a controlled shutdown.
	ShutDown  bool `json:"shutDown,omitempty"`
	Leaders   int  `json:"leaders"`   // partitions that it leads
	Replicas  int  `json:"replicas"`  // partitions that it hosts
	NotInSync int  `json:"notInSync"` // replicas that are not in sync
	// Drained: an operator has moved its leaders away, and it gets no new ones.
	Drained bool `json:"drained,omitempty"`
	// CanStop: `can-stop` allows to stop the broker. It is false for an offline broker.
	CanStop bool `json:"canStop"`
	// Reason is the first reason why it should not be stopped, with some partitions; `can-stop` lists all.
	Reason string `json:"reason,omitempty"`
}

// State is the state of a broker. JSON output has these values, so they do not change.
type State string

// The states.
const (
	Online       State = "online"
	Away         State = "offline"
	ShuttingDown State = "shutting down"
	Suspected    State = "suspected"  // it accepts no connections, so its process has probably ended
	Unreadable   State = "unreadable" // its registration in ZooKeeper is invalid
)

// batch is how many partitions are simulated at a time, until there is a reason not to stop the broker.
const batch = 250

// place is the place of a partition in a document.
type place struct {
	topic     *snapshot.Topic
	partition *snapshot.Partition
}

// countReplicas returns the registered brokers and some offline ones, without whether they can be stopped.
func countReplicas(d *snapshot.Document, offline []snapshot.Away) map[int32]*Broker {
	rows := map[int32]*Broker{}
	for _, b := range d.Brokers {
		row := &Broker{ID: b.ID, State: Online, Since: b.Since}
		switch {
		case b.State().Is(brokerstate.ShuttingDown):
			row.State = ShuttingDown
		case b.State().Is(brokerstate.Suspected):
			row.State = Suspected
		}
		if b.Rack != nil {
			row.Rack = *b.Rack
		}
		rows[b.ID] = row
	}
	for _, id := range d.Unreadable {
		rows[id] = &Broker{ID: id, State: Unreadable}
	}
	for _, a := range offline {
		rows[a.ID] = &Broker{ID: a.ID, State: Away, Since: a.Since, ShutDown: a.InOrder}
	}
	for _, id := range d.Drained {
		if rows[id] != nil {
			rows[id].Drained = true
		}
	}
	for t, p := range d.AllPartitions() {
		for _, id := range p.Replicas {
			row := rows[id]
			if row == nil {
				continue // a Baton, or a broker whose replicas are being removed
			}
			row.Replicas++
			if p.Leader == id && !t.Deleting {
				row.Leaders++
			}
			if !p.New && !slices.Contains(p.ISR, id) && !p.Step.Adds(id) {
				row.NotInSync++
			}
		}
	}
	return rows
}

// Brokers returns all brokers, the offline ones first.
func Brokers(d *snapshot.Document) []Broker {
	rows := countReplicas(d, d.OfflineBrokers())
	risky := riskyPartitions(d, func(*snapshot.Partition) bool { return true })
	out := make([]Broker, 0, len(rows))
	for _, row := range rows {
		if row.State != Away {
			row.Reason = whyNotStop(d, row.ID, risky[row.ID])
			row.CanStop = row.Reason == ""
		}
		out = append(out, *row)
	}
	slices.SortFunc(out, func(a, b Broker) int {
		return cmp.Or(cmp.Compare(rank(a.State), rank(b.State)), cmp.Compare(a.ID, b.ID))
	})
	return out
}

// Objections returns, by broker, the first reason of `can-stop` in the partitions whose replicas are all online and in sync. A verdict
// does not get those, and their reasons change only with the topics.
func Objections(d *snapshot.Document) map[int32]string {
	healthy := func(p *snapshot.Partition) bool {
		return len(p.Offline) == 0 && !p.Reassigning() && len(p.ISR) == len(p.Replicas)
	}
	out := map[int32]string{}
	for id, risky := range riskyPartitions(d, healthy) {
		out[id] = whyNotStop(d, id, risky)
	}
	return out
}

// riskyPartitions returns, by broker, the selected partitions that may be a reason not to stop it.
func riskyPartitions(d *snapshot.Document, selected func(*snapshot.Partition) bool) map[int32][]place {
	doubted := map[int32]bool{}
	for _, b := range d.Brokers {
		doubted[b.ID] = !b.State().May(brokerstate.BeCountedOn) || b.SilentLeader != ""
	}
	suspected := func(id int32) bool { return doubted[id] }
	risky := map[int32][]place{}
	for t, p := range d.AllPartitions() {
		if selected(p) && (!canLoseAny(d, t, p) || slices.ContainsFunc(p.Replicas, suspected)) {
			for _, id := range p.Replicas {
				risky[id] = append(risky[id], place{t, p})
			}
		}
	}
	return risky
}

func rank(s State) int {
	return slices.Index([]State{Away, Suspected, Unreadable, ShuttingDown, Online}, s)
}

// canLoseAny reports whether any one of the partition's brokers can be stopped: all replicas are in sync and online, and enough remain. It never
// reports true if `can-stop` would have a reason, so that only the other partitions have to be simulated.
func canLoseAny(d *snapshot.Document, t *snapshot.Topic, p *snapshot.Partition) bool {
	return t.Held == "" && !t.Marked && !t.Deleting && t.Unreadable == "" && !p.New && p.Unreadable == "" && !p.LostRecords &&
		p.Refusal == "" && len(p.Adding)+len(p.Removing)+len(p.Offline)+len(p.FailedDirs)+len(p.Lapsed)+len(p.Gaps) == 0 &&
		len(p.ISR) == len(p.Replicas) && len(p.ISR) > 1 && len(p.ISR)-1 >= d.NeededISR(t, p) && slices.Contains(p.ISR, p.Leader)
}

// whyNotStop returns the first reason why a broker should not be stopped, empty if it can be.
func whyNotStop(d *snapshot.Document, id int32, risky []place) string {
	for first := true; first || len(risky) > 0; first = false {
		n := min(batch, len(risky))
		v, err := whatif.CanStop(part(d, risky[:n]), id)
		if err != nil {
			return err.Error()
		}
		if !v.OK && len(v.Reasons) > 0 {
			return v.Reasons[0].Brief() // there can be more partitions than were simulated
		}
		risky = risky[n:]
	}
	return ""
}

// part is the document with some partitions only. They have to be in order.
func part(d *snapshot.Document, places []place) *snapshot.Document {
	out := *d
	out.Topics = nil
	for i, at := range places {
		if i == 0 || at.topic != places[i-1].topic {
			topic := *at.topic
			topic.Partitions = nil
			out.Topics = append(out.Topics, topic)
		}
		some := &out.Topics[len(out.Topics)-1]
		some.Partitions = append(some.Partitions, *at.partition)
	}
	return &out
}

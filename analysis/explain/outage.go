package explain

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/internal/phrase"
	"baton/internal/units"
	"baton/isr"
)

// This file has the actions for offline partitions that look beyond their assignments. The verdict, `explain` and `forget-broker` all
// take them from here, so that none of them gives up records which a broker has listed.

const (
	// maxNamedLogs limits the logs that an action names.
	maxNamedLogs = 3
	// maxEmptied limits the partitions in one reassignment, so that its command can still be read.
	maxEmptied = 20
)

// Outage is some offline partitions of a snapshot.
type Outage struct {
	doc       *snapshot.Document
	logs      []snapshot.Leftover // their logs on brokers without a replica
	adoptable []snapshot.Leftover // those that `adopt-logs` accepts now
	later     []snapshot.Leftover // those that it accepts when the in-sync replicas are forgotten
	lost      []offlinePartition  // those of which no broker has a usable log
}

type offlinePartition struct {
	topic string
	*snapshot.Partition
}

func (p offlinePartition) String() string { return fmt.Sprint(p.topic, "-", p.Number) }

// NewOutage returns an outage without partitions.
func NewOutage(doc *snapshot.Document) *Outage { return &Outage{doc: doc} }

// Add adds an offline partition.
func (o *Outage) Add(t *snapshot.Topic, p *snapshot.Partition) {
	if p.AwaitsLogs || p.New || p.Unreadable != "" || t.Held != "" { // no other log would get it a leader
		return
	}
	forgotten := func(id int32) bool { return o.doc.BrokerState(id).Is(brokerstate.Forgotten) }
	o.logs = append(o.logs, p.Leftovers...)
	if p.Leader == isr.NoLeader && !slices.ContainsFunc(p.ISR, func(id int32) bool { return o.doc.Broker(id) == nil && !forgotten(id) }) {
		o.adoptable = append(o.adoptable, p.Leftovers...)
	} else if !slices.ContainsFunc(p.Replicas, func(id int32) bool { return o.doc.Broker(id) != nil }) { // an online one would lead at once
		o.later = append(o.later, p.Leftovers...)
	}
	mayHaveLog := func(id int32) bool { return !forgotten(id) && !slices.Contains(p.FailedDirs, id) }
	if len(p.Leftovers) == 0 && !slices.ContainsFunc(p.Replicas, mayHaveLog) {
		o.lost = append(o.lost, offlinePartition{t.Name, p})
	}
}

// UseOtherLogs returns the actions for the logs on brokers without a replica. They come before all that give up records.
func (o *Outage) UseOtherLogs() []Action {
	if len(o.logs) == 0 {
		return nil
	}
	see := Action{Do: "see whether you need the records of " + NameLogs(o.logs) + ", and save a copy",
		Then: "the assignment does not name such a log, so it is either from an earlier move or on a disk that has moved"}
	if len(o.adoptable)+len(o.later) < len(o.logs) {
		see.Then += ". A partition with an online replica gets that leader when its in-sync replicas are forgotten, and can adopt no log then"
	}
	if len(o.adoptable) == 0 {
		if len(o.later) > 0 {
			see.Then += ". While a partition has no leader, `baton adopt-logs " + phrase.Quote(o.later[0].Topic) +
				"` continues with its log after the in-sync replicas are forgotten"
		}
		return []Action{see}
	}
	topic := o.adoptable[0].Topic
	return []Action{see, {Do: "continue with the logs of " + topic + " that other brokers have", Loses: true,
		Command: phrase.Command("adopt-logs %s", phrase.Quote(topic)),
		Then:    "these brokers become replicas, and the best log leads. Records that only the old replicas have are lost"}}
}

// NameLogs names the first logs with their directories and brokers.
func NameLogs(logs []snapshot.Leftover) string {
	names := phrase.Each(logs[:min(len(logs), maxNamedLogs)], func(l snapshot.Leftover) string {
		return fmt.Sprintf("%s/%s-%d on broker %d (%s)", l.Path, l.Topic, l.Partition, l.Broker, units.Size(l.Bytes))
	})
	return phrase.Some(names, maxNamedLogs, len(logs))
}

// HasLost reports whether a partition has no log left.
func (o *Outage) HasLost() bool { return len(o.lost) > 0 }

// StartEmpty returns the actions that give the partitions without any log a leader. Unlike the deletion of their topics, they keep the
// other partitions, and the topics' ids and settings.
func (o *Outage) StartEmpty() (out []Action) {
	if len(o.lost) == 0 {
		return nil
	}
	if a, ok := o.reassignLost(); ok {
		out = append(out, a)
	}
	first := o.lost[0]
	if i := slices.IndexFunc(first.ISR, func(id int32) bool { return o.doc.Broker(id) == nil }); i >= 0 {
		out = append(out, Action{Loses: true,
			Do:   fmt.Sprintf("let %v start empty on a new broker with broker.id=%d and an empty disk", first, first.ISR[i]),
			Then: "`baton status` then names the election. Topics keep their other partitions"})
	}
	return out
}

// reassignment is a partition in a file of kafka-reassign-partitions.
type reassignment struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"`
}

// reassignLost uses Kafka's tool, because a job moves no partition without a leader.
func (o *Outage) reassignLost() (_ Action, ok bool) {
	var moves []reassignment
	var names []string
	fewer := ""
	for _, p := range o.lost {
		if to := o.receivers(p.Partition, len(moves)); len(to) > 0 {
			moves, names = append(moves, reassignment{p.topic, p.Number, to}), append(names, p.String())
			if len(to) < factorOf(p.Partition) {
				fewer = fmt.Sprintf(". It gets fewer replicas: when more brokers can take one, run `baton replication-factor %s %d`",
					phrase.Quote(p.topic), factorOf(p.Partition))
			}
		}
		if len(moves) == maxEmptied {
			break
		}
	}
	if len(moves) == 0 {
		return Action{}, false
	}
	list, _ := json.Marshal(moves) // it has only texts and numbers
	elect := fmt.Sprintf("baton elect unclean --topic %s --partition %d", phrase.Quote(moves[0].Topic), moves[0].Partition)
	then := "then `" + elect + "` gives it a leader without records, and its topic keeps the other partitions"
	if len(moves) > 1 {
		then = "then an unclean election such as `" + elect + "` gives each a leader without records, and topics keep their other partitions"
	}
	return Action{Do: "let " + phrase.Some(names, maxNamedLogs, len(names)) + " start empty on other brokers", Then: then + fewer, Loses: true,
		Command: "echo " + phrase.Quote(`{"version":1,"partitions":`+string(list)+"}") + " > lost-partitions.json && " +
			"kafka-reassign-partitions.sh --bootstrap-server " + phrase.Quote(BootstrapAddress(o.doc.Broker(moves[0].Replicas[0]))) +
			" --reassignment-json-file lost-partitions.json --additional --execute"}, true
}

// receivers chooses new replicas for a partition in as many racks as possible. turn spreads several partitions over the brokers.
func (o *Outage) receivers(p *snapshot.Partition, turn int) []int32 {
	var ids []int32
	inRack, rank := map[string]int{}, map[int32]int{}
	for i := range o.doc.Brokers {
		b := &o.doc.Brokers[(i+turn)%len(o.doc.Brokers)]
		if o.doc.BrokerState(b.ID).May(brokerstate.GetCopies) && !slices.Contains(p.Replicas, b.ID) {
			rack := *cmp.Or(b.Rack, new(""))
			ids, rank[b.ID] = append(ids, b.ID), inRack[rack]
			inRack[rack]++
		}
	}
	slices.SortStableFunc(ids, func(a, b int32) int { return cmp.Compare(rank[a], rank[b]) })
	return ids[:min(len(ids), factorOf(p))]
}

func factorOf(p *snapshot.Partition) int { return max(1, len(p.Replicas)-len(p.Removing)) }

// BootstrapAddress prefers the listener that needs no client properties.
func BootstrapAddress(b *snapshot.Broker) string {
	if len(b.Endpoints) == 0 {
		return "BROKER"
	}
	plain := slices.IndexFunc(b.Endpoints, func(e string) bool { return strings.HasPrefix(e, "PLAINTEXT://") })
	endpoint := b.Endpoints[max(plain, 0)]
	if _, address, named := strings.Cut(endpoint, "://"); named { // the brokers alone do not name their listeners
		return address
	}
	return endpoint
}

package snapshot

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/bits"
	"slices"
	"strings"
	"time"

	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// PartitionState is a state of a partition that needs attention. The values are those of the API and of the flags.
type PartitionState string

const (
	// Offline: no registered broker that accepts connections leads the partition, the leader's log directory has failed, or the
	// leader refuses to lead.
	Offline PartitionState = "offline"
	// UnderMinISR: the ISR is too small for writes with acks=all.
	UnderMinISR PartitionState = "under-min-isr"
	// UnderReplicated: a replica is not in sync. Replicas that a reassignment is adding do not count.
	UnderReplicated PartitionState = "under-replicated"
	// NotPreferred: the preferred leader does not lead the partition.
	NotPreferred PartitionState = "not-preferred"
)

// AllPartitionStates are all states, the most urgent first. Later releases may add some.
var AllPartitionStates = []PartitionState{Offline, UnderMinISR, UnderReplicated, NotPreferred}

// PartitionStates are the states that every release of Baton accepts in a request, the most urgent first.
var PartitionStates = []PartitionState{Offline, UnderMinISR, NotPreferred}

// ParsePartitionState returns the state with this name.
func ParsePartitionState(name string) (PartitionState, error) {
	if s := PartitionState(name); slices.Contains(AllPartitionStates, s) {
		return s, nil
	}
	names := phrase.Each(AllPartitionStates, func(s PartitionState) string { return string(s) })
	return "", fmt.Errorf("unknown partition state %q: expected one of %s", name, strings.Join(names, ", "))
}

// PartitionList lists the partitions that have one of some states.
type PartitionList struct {
	Taken time.Time `json:"taken"` // when the cluster state was copied
	// Counts has the number of partitions in each of the requested states. A partition can be in several.
	Counts map[PartitionState]int `json:"counts"`
	// Total is the number of partitions in at least one of the states, with the healthy ones if they were requested. Partitions may be
	// limited to fewer.
	Total int `json:"total"`
	// Unread is the error if the topics' min.insync.replicas could not be read. The default applies to all topics then.
	Unread     string          `json:"configurationsUnread,omitempty"`
	Doubt      string          `json:"doubt,omitempty"` // why another controller may be active by now
	Partitions []ListPartition `json:"partitions"`      // by state, the most urgent first, then by topic and number
	// Missing is what the source has not shown.
	Missing []Missing `json:"missing,omitempty"`
	// BrokersOnly is why the brokers are the source, and not ZooKeeper.
	BrokersOnly string `json:"brokersOnly,omitempty"`
}

// ListPartition is a partition in a PartitionList.
type ListPartition struct {
	Topic     string           `json:"topic"`
	Number    int32            `json:"partition"`
	States    []PartitionState `json:"states"`    // of the requested ones
	Leader    int32            `json:"leader"`    // -1: none
	Preferred int32            `json:"preferred"` // the preferred leader
	ISR       []int32          `json:"isr"`
	Replicas  []int32          `json:"replicas"`
	NeededISR int              `json:"inSyncNeeded"` // how many in-sync replicas writes with acks=all need
	// It has none of the states, but ZooKeeper, the leader or an in-sync replica is not known to work.
	Unknown bool `json:"unknown,omitempty"`
}

// Encode writes the list as JSON with one partition a line, so that a list of a large cluster is fast to write and to read.
func (l *PartitionList) Encode(w io.Writer) error {
	head := *l
	head.Partitions = nil
	text, err := json.MarshalIndent(head, "", "  ")
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(w, 64<<10)
	const key = "\n  \"partitions\": "
	before, after, _ := bytes.Cut(text, []byte(key+"null"))
	_, _ = out.Write(before) // Flush returns the first error
	_, _ = out.WriteString(key + "[")
	for i := range l.Partitions {
		row, err := json.Marshal(&l.Partitions[i])
		if err != nil {
			return err
		}
		if i > 0 {
			_ = out.WriteByte(',')
		}
		_, _ = out.WriteString("\n    ")
		_, _ = out.Write(row)
	}
	if len(l.Partitions) > 0 {
		_, _ = out.WriteString("\n  ")
	}
	_, _ = out.WriteString("]" + string(after) + "\n")
	return out.Flush()
}

// stateCount is the length of AllPartitionStates.
const stateCount = 4

// combinations has every set of states, so that the rows of a long list share them.
var combinations = func() (out [1 << stateCount][]PartitionState) {
	for set := range out {
		out[set] = []PartitionState{}
		for i, s := range AllPartitionStates {
			if set&(1<<i) != 0 {
				out[set] = append(out[set], s)
			}
		}
	}
	return out
}()

// PartitionFilter selects partitions. Topics that are being deleted have none.
type PartitionFilter struct {
	States  []PartitionState // partitions in at least one of them
	Healthy bool             // also the partitions in none of them
	Topics  []string         // only partitions of these topics; empty: of all
	Brokers []int32          // only partitions with a replica on one of these brokers; empty: on any
	Limit   int              // at most this number; 0: all
}

func (f *PartitionFilter) includes(t *Topic, p *Partition) bool {
	return !t.Deleting && (len(f.Topics) == 0 || slices.Contains(f.Topics, t.Name)) &&
		(len(f.Brokers) == 0 || slices.ContainsFunc(p.Replicas, func(id int32) bool { return slices.Contains(f.Brokers, id) }))
}

// ListPartitions lists the partitions in at least one of the states, at most limit of them; 0: all.
func (d *Document) ListPartitions(states []PartitionState, limit int) *PartitionList {
	return d.FilterPartitions(PartitionFilter{States: states, Limit: limit})
}

// FilterPartitions lists the partitions that a filter selects.
func (d *Document) FilterPartitions(f PartitionFilter) *PartitionList {
	out := &PartitionList{Taken: d.Taken, Counts: map[PartitionState]int{}, Unread: d.Unread, Doubt: d.Doubt, Partitions: []ListPartition{}}
	out.Missing, out.BrokersOnly = d.MissingState(), d.BrokersOnly
	wanted := 0
	for i, s := range AllPartitionStates {
		if slices.Contains(f.States, s) {
			wanted |= 1 << i
			out.Counts[s] = 0
		}
	}
	var byUrgency [stateCount + 1][]ListPartition // the healthy ones are last
	for t, p := range d.AllPartitions() {
		set := wanted & statesOf(d.Health(t, p))
		if set == 0 && !f.Healthy || !f.includes(t, p) {
			continue
		}
		out.Total++
		for _, s := range combinations[set] {
			out.Counts[s]++
		}
		first := min(bits.TrailingZeros(uint(set)), stateCount) // the most urgent state
		if f.Limit > 0 && len(byUrgency[first]) >= f.Limit {
			continue
		}
		row := ListPartition{Topic: t.Name, Number: p.Number, States: combinations[set], Leader: p.Leader, Preferred: isr.NoLeader, ISR: p.ISR, Replicas: p.Replicas, NeededISR: d.NeededISR(t, p)}
		row.Unknown = set == 0 && d.InDoubt(p)
		if len(p.Replicas) > 0 {
			row.Preferred = p.Replicas[0]
		}
		byUrgency[first] = append(byUrgency[first], row)
	}
	for _, rows := range byUrgency {
		out.Partitions = append(out.Partitions, rows...)
	}
	if f.Limit > 0 && len(out.Partitions) > f.Limit {
		out.Partitions = out.Partitions[:f.Limit]
	}
	return out
}

// StatesOf returns the states of a partition, the most urgent first. The caller must not change them.
func (d *Document) StatesOf(t *Topic, p *Partition) []PartitionState {
	return combinations[statesOf(d.Health(t, p))]
}

// statesOf returns the set of a partition's states, one bit for each in the order of AllPartitionStates.
func statesOf(h partition.Health) (set int) {
	for i, is := range [stateCount]bool{h.Offline, h.UnderMinISR, h.UnderReplicated, h.NotPreferred} {
		if is {
			set |= 1 << i
		}
	}
	return set
}

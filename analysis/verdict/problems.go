// Package verdict finds what is wrong with a cluster, groups it by cause, and says what an operator can do about it. Judge is the one function
// that does so: the web page, `GET /api/v1/problems`, the commands and the metrics show its result.
//
// The package is part of the pure core: no I/O, no clock, no goroutine.
package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/cluster/restart"
	"baton/internal/phrase"
	"baton/internal/topiclist"
	"baton/isr"
	"baton/partition"
)

// Kind says what is wrong with partitions. JSON output has these values, so they do not change.
type Kind string

// The kinds, worst first.
const (
	Offline         Kind = "offline"          // they have no leader
	UnderMinISR     Kind = "under-min-isr"    // they reject writes with acks=all
	UnderReplicated Kind = "under-replicated" // replicas are not in sync
	NotPreferred    Kind = "not-preferred"    // the preferred leader is in sync, but another replica leads
)

var kinds = []Kind{Offline, UnderMinISR, UnderReplicated, NotPreferred}

// Severity is how urgent the worst problem is. JSON output has these values, so they do not change.
type Severity string

// The severities.
const (
	Critical Severity = "critical" // clients get errors, records were lost, or leader elections are at risk
	Warning  Severity = "warning"  // another failure could cause errors
	OK       Severity = "ok"
)

// Report lists the problems of a cluster.
type Report struct {
	Taken       time.Time           `json:"taken"`      // the time of the cluster state
	Controller  snapshot.Controller `json:"controller"` // the active Baton
	ClusterID   string              `json:"clusterId,omitempty"`
	ClusterName string              `json:"clusterName,omitempty"` // cluster.name
	// Severity is critical if clients get errors, records were lost or leader elections are at risk; otherwise warning or ok.
	Severity Severity `json:"severity"`
	// Impact is client-errors, records-lost, no-repair, unknown, no-new-connections, limited, unnoticed or none.
	Impact        Impact            `json:"impact"`
	Headline      string            `json:"headline"`       // the impact in words
	Summary       string            `json:"summary"`        // the most important problem, in at most 80 characters
	Advice        string            `json:"advice"`         // the first step, in words
	Step          *explain.Action   `json:"step,omitempty"` // the same with its command
	Causes        []Cause           `json:"causes"`         // at most 10, in the order in which to deal with them
	OmittedCauses int               `json:"omittedCauses,omitempty"`
	Kinds         map[string]Impact `json:"kinds"`              // of all causes, with their worst impact
	Counted       bool              `json:"counted"`            // false: the state of brokers and partitions is unknown, and their counts are 0
	Outdated      bool              `json:"outdated,omitempty"` // that state is the last one before ZooKeeper stopped responding
	Counts        Counts            `json:"counts"`
	Brokers       []Load            `json:"brokers"` // by id
	Control       *Control          `json:"control,omitempty"`
	Work          []string          `json:"workInProgress"` // some deletions, reassignments and waits
	Job           *Job              `json:"job,omitempty"`  // absent: there is none, or it has ended
	// LastLosses has the newest loss that no operator has confirmed for at most 10 topics, the newest first.
	LastLosses []LastLoss `json:"lastLosses,omitempty"`
	// Restart is the unfinished rolling restart; absent: there is none.
	Restart *restart.Progress `json:"restart,omitempty"`
	// Planned: the only cause is a step of that restart which is in time, and does only accepted harm. That is never critical.
	Planned bool `json:"planned,omitempty"`
	// Reassignments are those of other tools, for at most 10 topics.
	Reassignments []snapshot.Reassignment `json:"reassignments,omitempty"`
	Problems      []Problem               `json:"problems"`          // the partitions by state and by their offline replicas, worst first
	Omitted       int                     `json:"omitted,omitempty"` // problems beyond the limit
	Doubts        []string                `json:"doubts"`            // why the report may be incomplete or outdated
	// Notes are sentences that change neither the severity nor the headline.
	Notes []string `json:"notes,omitempty"`

	advisesStop bool
}

// Counts has the numbers of partitions and brokers, and of those with problems.
type Counts struct {
	Topics          int   `json:"topics"`
	Partitions      int   `json:"partitions"`
	Offline         int   `json:"offline"`         // partitions without a leader
	UnderMinISR     int   `json:"underMinIsr"`     // partitions whose ISR is too small for writes with acks=all
	RejectWrites    int   `json:"rejectWrites"`    // those of them that have a leader
	UnderReplicated int   `json:"underReplicated"` // partitions whose replicas are not all in sync
	NotPreferred    int   `json:"notPreferred"`    // partitions that their preferred leader does not lead
	Brokers         int   `json:"brokers"`         // brokers that are online
	KnownBrokers    int   `json:"knownBrokers"`    // brokers that are online or have replicas
	LostRecords     int64 `json:"lostRecords"`     // at least, in losses that no operator has confirmed
}

// Problem is a number of partitions with the same problem and the same cause.
type Problem struct {
	Kind       Kind             `json:"kind"`  // offline, under-min-isr, under-replicated or not-preferred
	Title      string           `json:"title"` // what is wrong
	Cause      string           `json:"cause"`
	Effect     string           `json:"effect"`         // what clients notice
	Since      time.Time        `json:"since,omitzero"` // when the first of the partitions lost its leader; absent: unknown, or not offline
	Partitions int              `json:"partitions"`     // number of partitions
	Topics     int              `json:"topics"`         // number of their topics
	Examples   []string         `json:"examples"`       // names of at most 5 partitions
	Brokers    []int32          `json:"brokers"`        // brokers that cause the problem
	Solutions  []explain.Action `json:"solutions"`      // the best one first
	key        string           // of the group
	names      []string         // of at most maxNames topics
	lastTopic  string           // topics are in order
	first      *snapshot.Partition
	firstTopic *snapshot.Topic
}

const (
	maxExamples = 5
	maxNames    = 3 // topics in a title
)

// scan counts and groups the partitions.
func (r *Report) scan(f *Facts, limit int) *scan {
	d, c := f.Cluster, f.Cluster.Counts()
	r.Controller, r.Doubts = d.Controller, doubts(d)
	r.Counts = Counts{Partitions: f.Healthy.Partitions + d.PartitionCount(), Offline: c.Offline, UnderMinISR: c.UnderMinISR, RejectWrites: c.RejectWrites, UnderReplicated: c.UnderReplicated, NotPreferred: c.NotPreferred}
	s := &scan{f: f, d: d, online: map[int32]bool{}, groups: map[string]*Problem{}, load: map[int32]*Load{}, damage: map[origin]*damage{}, demands: map[string]*demand{}}
	s.failedDir, s.replaceable, s.notInJob = map[int32]bool{}, map[int32]bool{}, map[int32]bool{}
	s.unplaced, s.placed, s.inSync = map[int32]int{}, map[int32]bool{}, map[int32]int{}
	s.restart = restartStep{Progress: r.Restart, accepted: topiclist.Of(f.Restart.Activity.Offline)}
	s.findBrokers()
	s.outages, s.newIDs = map[origin]*explain.Outage{}, s.findNewIDs()
	for _, b := range d.Brokers {
		s.online[b.ID] = b.State().May(brokerstate.Serve)
		if d.BrokerState(b.ID).May(brokerstate.GetCopies) {
			s.receivers = append(s.receivers, b.ID)
		}
	}
	r.Counts.Brokers, r.Counts.Topics = len(d.Brokers), len(d.Topics)
	r.Counts.KnownBrokers = len(d.Brokers) + len(d.Unreadable) + len(d.OfflineBrokers())
	for t, p := range d.AllPartitions() {
		if !t.Deleting {
			s.partition(t, p)
		}
	}
	all := slices.SortedFunc(maps.Values(s.groups), func(a, b *Problem) int {
		return cmp.Or(cmp.Compare(slices.Index(kinds, a.Kind), slices.Index(kinds, b.Kind)), cmp.Compare(b.Partitions, a.Partitions), cmp.Compare(a.key, b.key))
	})
	r.Omitted = max(0, len(all)-limit)
	for _, p := range all[:len(all)-r.Omitted] {
		s.describe(p)
		r.Problems = append(r.Problems, *p)
	}
	return s
}

func doubts(d *snapshot.Document) []string {
	out := []string{}
	if d.Doubt != "" {
		out = append(out, d.Doubt)
	}
	if d.Unread != "" {
		out = append(out, "cannot read the topics' min.insync.replicas: "+d.Unread)
	}
	return out
}

// scan groups the partitions of a document.
type scan struct {
	f       *Facts
	d       *snapshot.Document
	online  map[int32]bool // registered brokers, and whether they accept connections
	groups  map[string]*Problem
	load    map[int32]*Load
	down    []int32       // brokers that are offline and not forgotten, have probably ended, or are shutting down; ascending
	inSync  map[int32]int // by broker, the partitions with a leader that have it in the ISR; see writesAwait
	damage  map[origin]*damage
	demands map[string]*demand
	outages map[origin]*explain.Outage
	newIDs  []explain.NewID
	key     []byte
	restart restartStep
	// By broker: it has a replica in a failed directory; a partition with a leader has lost a replica on it; no job replaces that one.
	failedDir, replaceable, notInJob map[int32]bool
	repairing                        bool // the job is replacing a lost replica
	// By broker: how many of its lost replicas have no other broker to go to, and whether any has one.
	unplaced        map[int32]int
	placed          map[int32]bool
	receivers       []int32 // the brokers that may get copies
	stepLacksLeader bool    // the job has a step for an offline partition
}

func (s *scan) partition(t *snapshot.Topic, p *snapshot.Partition) {
	h := s.d.Health(t, p)
	if !h.Offline {
		for _, id := range p.ISR {
			s.inSync[id]++
		}
	}
	if h.Offline || h.UnderMinISR || h.UnderReplicated {
		s.blame(t, p, h)
	}
	switch {
	case h.Offline:
		s.offline(t, p)
	case h.UnderMinISR:
		s.lagging(UnderMinISR, t, p)
	case h.UnderReplicated:
		s.lagging(UnderReplicated, t, p)
	case h.NotPreferred && slices.Contains(p.ISR, p.Replicas[0]) && s.accepts(p, p.Replicas[0]) &&
		s.d.BrokerState(p.Replicas[0]).May(brokerstate.GetLeaders):
		s.key = append(s.key[:0], NotPreferred...)
		s.add(NotPreferred, t, p)
	}
}

// writesAwait reports whether any write with acks=all needs a broker.
func (s *scan) writesAwait(id int32) bool { return s.awaiting(id) > 0 }

// awaiting counts the partitions with such writes.
func (s *scan) awaiting(id int32) int { return s.inSync[id] + s.f.Healthy.Replicas[id] }

func (s *scan) registered(id int32) bool {
	_, ok := s.online[id]
	return ok
}

// accepts reports whether a replica is online and its broker accepts connections.
func (s *scan) accepts(p *snapshot.Partition, id int32) bool {
	return s.online[id] && !slices.Contains(p.Offline, id)
}

// offline adds a partition without a leader. Partitions with the same in-sync replicas have the same cause, and the same solutions if it also
// depends on neither whether another replica is online.
func (s *scan) offline(t *snapshot.Topic, p *snapshot.Partition) {
	s.key = append(s.key[:0], Offline...)
	if !plain(t, p) || s.anyInSync(p) {
		// The explanation of the first partition applies to those with the same flags only.
		s.key = fmt.Appendf(s.key, " special %t %t %t %t %s", p.New, p.LostRecords, p.Unreadable != "", comparing(p), t.Held)
		if t.Recovery != nil {
			s.key = append(s.key, t.Recovery.Value...)
		}
		if s.registered(p.Leader) { // it refuses, or it is suspected and leads until its session expires
			s.key = fmt.Appendf(s.key, " leader %d %d %s", p.Leader, t.MinISR.Value, p.Refusal)
		}
	}
	s.brokers(p.ISR, p.FailedDirs)
	if s.candidates(p) {
		s.key = append(s.key, " +"...)
	} else if s.needsOtherReplica(p) {
		s.key = append(s.key, " of"...)
		s.brokers(p.Replicas, p.FailedDirs)
	} else if len(p.Replicas) == 1 {
		s.key = append(s.key, " 1"...)
	}
	if len(p.Leftovers) > 0 {
		s.key = append(s.key, " other logs"...)
	}
	s.add(Offline, t, p)
}

// plain reports whether a partition without a leader waits for its in-sync replicas or an operator, and for nothing else.
func plain(t *snapshot.Topic, p *snapshot.Partition) bool {
	return !p.New && !p.LostRecords && p.Unreadable == "" && t.Held == "" && !comparing(p) && !t.Unclean.Value && t.Recovery == nil
}

// candidates reports whether a replica that is not in sync is online.
func (s *scan) candidates(p *snapshot.Partition) bool {
	return slices.ContainsFunc(p.Replicas, func(id int32) bool { return s.accepts(p, id) && !slices.Contains(p.ISR, id) })
}

func (s *scan) anyInSync(p *snapshot.Partition) bool {
	return slices.ContainsFunc(p.ISR, func(id int32) bool { return s.accepts(p, id) })
}

// lagging adds a partition whose replicas are not all in sync. The cause are the brokers that are offline; if there are none, the rest is catching up.
func (s *scan) lagging(kind Kind, t *snapshot.Topic, p *snapshot.Partition) {
	s.key = append(s.key[:0], kind...)
	if missing := s.missingBrokers(p); len(missing) > 0 {
		s.brokers(missing, p.FailedDirs)
	} else if len(p.ISR) == len(p.Replicas) {
		s.key = append(s.key, " few"...)
	} else if r, ok := s.stuck(t, p); ok {
		s.key = fmt.Appendf(s.key, " stuck %d %d", r.Follower, p.Leader)
	}
	s.add(kind, t, p)
}

// missingBrokers are the brokers with an offline replica, and those that refuse connections.
func (s *scan) missingBrokers(p *snapshot.Partition) []int32 {
	out := p.Offline
	for _, id := range p.Replicas {
		if s.registered(id) && !s.online[id] && !slices.Contains(out, id) {
			out = append(out[:len(out):len(out)], id)
		}
	}
	if slices.IsSorted(out) {
		return out
	}
	return slices.Sorted(slices.Values(out))
}

// brokers adds brokers to the key, and whether the log directory of the replica has failed.
func (s *scan) brokers(ids, failed []int32) {
	if !slices.IsSorted(ids) {
		ids = slices.Sorted(slices.Values(ids))
	}
	for _, id := range ids {
		s.key = strconv.AppendInt(append(s.key, ' '), int64(id), 10)
		if slices.Contains(failed, id) {
			s.key = append(s.key, 'd')
		}
	}
}

func (s *scan) add(kind Kind, t *snapshot.Topic, p *snapshot.Partition) {
	g := s.groups[string(s.key)]
	if g == nil {
		g = &Problem{Kind: kind, key: string(s.key), first: p, firstTopic: t, Examples: []string{}, Brokers: []int32{}}
		s.groups[g.key] = g
	}
	if g.Partitions++; g.Partitions <= maxExamples {
		g.Examples = append(g.Examples, partition.ID{Topic: t.Name, Number: p.Number}.String())
	}
	if g.Topics == 0 || g.lastTopic != t.Name {
		g.lastTopic = t.Name
		if g.Topics++; g.Topics <= maxNames {
			g.names = append(g.names, t.Name)
		}
	}
	if l := p.LastLeader; l != nil && p.Leader == isr.NoLeader && (g.Since.IsZero() || l.Lost.Before(g.Since)) {
		g.Since = l.Lost
	}
}

// subject names the partitions of a problem.
func (p *Problem) subject() string {
	if p.Partitions == 1 {
		return p.Examples[0]
	}
	names := strings.Join(p.names, ", ")
	if more := p.Topics - len(p.names); more > 0 {
		names += fmt.Sprintf(" and %s more", phrase.Many(more, "topic"))
	}
	return fmt.Sprintf("%s partitions of %s", phrase.Thousands(p.Partitions), names)
}

// verb returns the singular or the plural form.
func verb(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// brokerNames returns "broker 1" or "brokers 1, 2 and 3".
func brokerNames(ids []int32) string { return phrase.Brokers(ids) }

// First returns the report with at most limit problems.
func (r Report) First(limit int) Report {
	if more := len(r.Problems) - limit; more > 0 {
		r.Problems, r.Omitted = r.Problems[:limit], r.Omitted+more
	}
	return r
}

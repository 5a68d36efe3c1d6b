package coresim

import (
	"container/heap"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/testbed/judge"
)

// Bugs plants a bug in the executor or in what the machine is shown, to prove that the
// simulation sees it.
type Bugs struct {
	Unfenced      bool // writes go out without the check of /controller_epoch
	TellEarly     bool // brokers are told what was only just attempted
	IgnoreLapse   bool // a restarted member counts as if it had not
	HideBounce    bool // a new czxid is not reported if the broker was there before
	LeaderOutside bool // a leader that is not in the ISR
	ToldBlindly   bool // a request without an answer counts as answered
	ForgetLost    bool // a write whose answer is lost counts as failed
	DropCalls     bool // some replies are swallowed
	DeafToISR     bool // notifications of leaders that write the ISR themselves are not read
}

// Result is what a run was like.
type Result struct {
	Seed uint64
	Fail string // the gravest of Failures that is no open fault; empty: every invariant held
	// Failures are the messages of the judges, in their order.
	Failures []string
	Steps    int
	Hash     uint64
	Trace    string
	Acked    int
	Marks    map[string]int // how often something interesting happened
	// Fingerprints are those of the run, zero if they were not asked for.
	Fingerprints Fingerprints
}

type sim struct {
	seed       uint64
	r          rng
	now        api.Millis
	seq        uint64
	q          queue
	p          params
	zk         *zookeeper
	batons     []*baton
	brokers    []*broker
	bugs       Bugs
	failures   []string
	said       map[string]bool // the failures without their times
	ended      bool            // by a failure, or because an operator would have to act
	conditions *judge.Record
	steps      int
	healed     bool
	outage     *outage    // at the end of the run, nil if it has none
	jobs       *jobs      // nil if the run has none
	claimedAt  api.Millis // when the last claim was complete

	// situations are the parts of the world that only some runs have. Each is called when the parameters have been chosen.
	situations  []func(*sim)
	suspects    bool     // Batons notice brokers that refuse connections
	doubts      bool     // they remove the followers for which writes wait
	stalls      bool     // Batons notice brokers that replicate nothing
	slowBrokers bool     // LeaderAndIsr takes time
	restore     *restore // at the end of the run, nil if it has none

	calls     map[uint64]*openCall
	token     uint64
	conns     uint64
	held      []heldFrame
	acked     map[partition.ID][]int
	excuses   excuses
	decidedAt map[partition.ID]api.Millis // when a Baton has last sent a state to ZooKeeper
	// choseComplete: the leader of that state had all needed records then. It can lose some before ZooKeeper gets the write.
	choseComplete map[bounce]bool
	received      map[bounce]epoch.Leader       // the newest leader epoch that each replica has got in a LeaderAndIsr
	led           map[partition.ID]epoch.Leader // the newest leader epoch in which a broker has begun to lead
	// accepted: partitions for which somebody has asked for an unclean election, until when.
	accepted map[partition.ID]api.Millis
	lost     map[bounce][]rec // the records that replicas have lost
	record   int
	written  map[int]*written // by record
	// shortLogs are the outages in which a Baton has measured an in-sync log that provably lacks records, in any order.
	shortLogs []period
	// logsDiffer: a log has lost records, or a state has in-sync replicas that never had them.
	logsDiffer bool
	marks      map[string]int
	// ends: what partitions may be assigned to at the end.
	ends map[partition.ID][][]int32

	forgetting forgetting

	actions, reports *fingerprint // nil: not asked for

	tracing bool
	log     strings.Builder
	hash    interface {
		Write([]byte) (int, error)
		Sum64() uint64
	}
}

// Run simulates one seed. With trace the Result carries every step.
func Run(seed uint64, bugs Bugs, trace bool) Result { return run(seed, bugs, trace, nil) }

// run is Run with faults of certain kinds only, unless kinds is nil.
func run(seed uint64, bugs Bugs, trace bool, kinds []func(*sim)) Result {
	return newSim(seed, bugs, trace).run(kinds)
}

// with adds situations to a run.
func (s *sim) with(situations ...func(*sim)) *sim {
	s.situations = append(s.situations, situations...)
	return s
}

// addFaults makes some kinds of faults about as frequent as all others together.
func (s *sim) addFaults(kinds ...func(*sim)) {
	s.p.kinds = slices.Concat(s.p.kinds, slices.Repeat(kinds, 1+len(s.p.kinds)/len(kinds)))
}

func newSim(seed uint64, bugs Bugs, trace bool) *sim {
	s := &sim{
		decidedAt: map[partition.ID]api.Millis{}, choseComplete: map[bounce]bool{},
		seed: seed, r: rng{seed * 0x2545f4914f6cdd1d}, bugs: bugs, tracing: trace, hash: fnv.New64a(),
		calls: map[uint64]*openCall{}, acked: map[partition.ID][]int{}, excuses: newExcuses(), received: map[bounce]epoch.Leader{},
		led: map[partition.ID]epoch.Leader{}, said: map[string]bool{}, written: map[int]*written{},
		accepted: map[partition.ID]api.Millis{}, ends: map[partition.ID][][]int32{}, marks: map[string]int{}, lost: map[bounce][]rec{},
		forgetting: forgetting{map[int32]int{}, map[partition.ID]api.PartitionAtRisk{}, map[int32]int32{},
			map[int32]map[partition.ID]int32{}, map[partition.ID]isr.Set{}, map[partition.ID]epoch.Leader{}},
	}
	s.conditions = judge.NewRecord(func() time.Time { return timeOf(s.now) })
	return s
}

func timeOf(t api.Millis) time.Time         { return time.UnixMilli(int64(t)) }
func durationOf(d api.Millis) time.Duration { return time.Duration(d) * time.Millisecond }
func millisOf(d time.Duration) api.Millis   { return api.Millis(d.Milliseconds()) }

func (s *sim) run(kinds []func(*sim)) Result {
	s.zk = newZooKeeper(s)
	s.p = chooseParams(&s.r)
	s.chooseRecovery()
	s.chooseLosses()
	if s.bugs.ForgetLost {
		s.p.lostAcks = 30 // the planner recovers from most of these, so there have to be many
	}
	if kinds != nil {
		s.p.kinds = kinds
	}
	if s.jobs != nil {
		s.jobs.prepare()
	}
	for _, add := range s.situations {
		add(s)
	}
	s.start()
	s.watchLeaderless()
	s.runUntil(s.p.chaos)
	if !s.ended {
		if s.heal(); s.jobs != nil {
			s.jobs.finish()
		}
		s.runUntil(s.now + healTime)
	}
	if !s.ended {
		s.checkWell()
	}
	if s.outage == nil && kinds == nil && s.jobs == nil && s.situations == nil && s.restore == nil {
		s.outage = s.chooseOutage()
	}
	if !s.ended && s.outage != nil && s.marks["refused"] == 0 {
		if s.runOutage(s.outage); !s.ended {
			s.checkWell()
		}
	}
	if !s.ended && s.restore != nil && s.marks["refused"] == 0 {
		if s.runRestore(); !s.ended {
			s.checkWell()
		}
	}
	acked := 0
	for _, a := range s.acked {
		acked += len(a)
	}
	return Result{Seed: s.seed, Fail: gravest(s.failures), Failures: s.failures, Steps: s.steps, Hash: s.hash.Sum64(),
		Trace: s.log.String(), Acked: acked, Marks: s.marks}
}

// runUntil executes what is due, in order of time and then of planning.
func (s *sim) runUntil(end api.Millis) {
	for !s.ended && len(s.q) > 0 && s.q[0].at <= end {
		it := heap.Pop(&s.q).(item)
		s.now = it.at
		s.steps++
		it.do()
	}
	s.now = max(s.now, end)
}

// after plans something.
func (s *sim) after(d api.Millis, do func()) {
	s.seq++
	heap.Push(&s.q, item{s.now + d, s.seq, do})
}

// failf notes a broken invariant. The run goes on after class C and after an open fault, so that these hide nothing graver.
func (s *sim) failf(class judge.Class, format string, args ...any) {
	s.object(class.Sprintf(format, args...))
}

// object is failf for a message of package judge, which is empty if all is well.
func (s *sim) object(message string) {
	if message == "" || s.said[message] {
		return
	}
	s.said[message], s.ended = true, s.ended || judge.EndsRun(message)
	s.failures = judge.Keep(s.failures, fmt.Sprintf("at %d ms: %s", s.now, message))
	s.trace("FAIL: %s", message)
}

// gravest returns the first message of the gravest class, "" if there are only open faults.
func gravest(failures []string) string {
	for _, class := range judge.Classes() {
		for _, message := range failures {
			if judge.ClassOf(message) == class && judge.OpenFaultOf(message) == nil {
				return message
			}
		}
	}
	return ""
}

func (s *sim) mark(what string) { s.marks[what]++ }

// trace adds a line; the hash of all lines is the run's identity.
func (s *sim) trace(format string, args ...any) {
	if !s.tracing {
		return
	}
	line := fmt.Sprintf("%6d %s\n", s.now, fmt.Sprintf(format, args...))
	s.log.WriteString(line)
	_, _ = s.hash.Write([]byte(line))
}

func (s *sim) freshID() cluster.TopicID {
	var id cluster.TopicID
	binary.BigEndian.PutUint64(id[:], s.r.next())
	binary.BigEndian.PutUint64(id[8:], s.r.next())
	return id
}

type item struct {
	at  api.Millis
	seq uint64
	do  func()
}

type queue []item

func (q queue) Len() int { return len(q) }
func (q queue) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].seq < q[j].seq
}
func (q queue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(x any)   { *q = append(*q, x.(item)) }
func (q *queue) Pop() any {
	old := *q
	it := old[len(old)-1]
	old[len(old)-1] = item{}
	*q = old[:len(old)-1]
	return it
}

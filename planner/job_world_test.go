package planner_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/job"
	"baton/isr"
	"baton/partition"
	"baton/planner"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	mb      = 1_000_000
	second  = planner.Millis(1000)
	minute  = 60 * second
	jobTick = second / 4
)

// jobWorld is a ZooKeeper and brokers that answer at once, and copy logs at the rates of their throttles. It checks the rules that hold for
// every job after each step.
type jobWorld struct {
	t      testing.TB
	m      *planner.Machine
	now    planner.Millis
	events []planner.Event
	zxid   int64
	fence  epoch.Fence
	token  uint64

	topics  map[string]*planner.TopicRead
	states  map[partition.ID]*planner.StateRead
	configs map[string]string // the value of the throttle's key, by the throttle's ID
	minISR  int32
	job     *job.Job
	version int32
	brokers map[int32]*jobBroker
	sizes   map[partition.ID]int64
	traffic map[partition.ID]int64
	demoted []planner.DemotedBroker
	history *planner.BrokerHistory

	settings func(*planner.Settings) // changes those of each claim; may be nil

	defaultMinISR int32 // of the brokers; each topic overrides it with minISR

	oldLeaders bool                              // they write ISRs themselves
	rebalances bool                              // auto.leader.rebalance.enable
	refuses    string                            // an entity whose configuration cannot be written
	changedAt  map[string]planner.Millis         // when each entry was last added or removed, by topic and entry
	epochsAt   map[partition.ID][]planner.Millis // when each leader epoch began
	notified   int                               // the job's notifications
	notes      []string
	decisions  []*planner.Decision
	writes     []planner.WriteBody
	leadership []string // the entries of LeaderAndIsr requests
}

type jobBroker struct {
	epoch   epoch.Broker // 0: offline
	disks   []job.Disk   // Used is that of other files
	logs    map[partition.ID]*job.Log
	deleted []deletedLog
	chosen  map[partition.ID]string
	old     bool  // it does not report its free space
	moves   bool  // it has Kafka 3.9
	denies  bool  // AlterReplicaLogDirs
	silent  bool  // DescribeLogDirs fails
	hangs   bool  // it answers no request of the controller
	fences  bool  // StopReplica with any leader epoch
	frozen  bool  // its copies do not grow
	failed  bool  // the directory of its logs has failed
	unused  int64 // the percentage of its throttle's rate that it does not use
}

type deletedLog struct {
	job.Log
	until planner.Millis
}

// newJobWorld has the brokers 1 to n, each with one disk of 100 GB.
func newJobWorld(t testing.TB, n int32) *jobWorld {
	w := &jobWorld{t: t, topics: map[string]*planner.TopicRead{}, states: map[partition.ID]*planner.StateRead{}, minISR: 1,
		configs: map[string]string{}, brokers: map[int32]*jobBroker{}, sizes: map[partition.ID]int64{}, traffic: map[partition.ID]int64{},
		changedAt: map[string]planner.Millis{}, epochsAt: map[partition.ID][]planner.Millis{}}
	for id := int32(1); id <= n; id++ {
		w.brokers[id] = &jobBroker{epoch: epoch.Broker(w.next()), logs: map[partition.ID]*job.Log{}, chosen: map[partition.ID]string{}}
		w.setDisks(id, 100_000*mb)
	}
	return w
}

func (w *jobWorld) next() int64 { w.zxid++; return w.zxid }

// setDisks gives a broker the directories /0, /1 and so on.
func (w *jobWorld) setDisks(broker int32, totals ...int64) {
	b := w.brokers[broker]
	b.disks = nil
	for i, total := range totals {
		b.disks = append(b.disks, job.Disk{Total: total, Dirs: []job.Dir{{Path: fmt.Sprint("/", i)}}})
	}
}

func tp(topic string, n int) partition.ID { return partition.ID{Topic: topic, Number: int32(n)} }

// topic creates a topic whose partitions all have one size and the same replicas.
func (w *jobWorld) topic(name string, partitions int, size int64, replicas ...int32) {
	created := w.next()
	topic := &planner.TopicRead{Name: name, Created: created, Zxid: created}
	var states []planner.StateRead
	for n := range partitions {
		id := tp(name, n)
		topic.Partitions = append(topic.Partitions, planner.PartitionRead{Number: id.Number,
			Assignment: partition.Assignment{Replicas: replicas}})
		w.states[id] = &planner.StateRead{ID: id, Exists: true, Zxid: w.next(),
			State: partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: replicas[0], ISR: replicas}}}
		w.sizes[id], states = size, append(states, *w.states[id])
		for _, b := range replicas {
			w.brokers[b].logs[id] = &job.Log{Dir: "/0", Size: size}
		}
	}
	if w.topics[name] = topic; w.m != nil {
		w.step(planner.TopicsChanged{Topics: []planner.TopicRead{*topic}, States: states})
	}
}

func (w *jobWorld) deleteTopic(name string) {
	if w.step(planner.WorkChanged{Deleting: []string{name}}); w.topics[name] != nil {
		w.t.Fatalf("topic %s is not deleted", name)
	}
	w.step(planner.WorkChanged{})
}

func (w *jobWorld) assignment(id partition.ID) *partition.Assignment {
	return &w.topics[id.Topic].Partitions[id.Number].Assignment
}

// moves returns the steps that give all partitions of a topic other replicas.
func (w *jobWorld) moves(topic string, after ...int32) (steps []job.Step) {
	for _, p := range w.topics[topic].Partitions {
		steps = append(steps, job.Step{Topic: topic, Created: w.topics[topic].Created, Partition: p.Number, Before: p.Assignment.Replicas,
			After: after, Size: w.sizes[partition.ID{Topic: topic, Number: p.Number}]})
	}
	return steps
}

func (w *jobWorld) registered() (out []cluster.Broker) {
	for _, id := range slices.Sorted(maps.Keys(w.brokers)) {
		if e := w.brokers[id].epoch; e != 0 {
			out = append(out, cluster.Broker{ID: id, Epoch: e})
		}
	}
	return out
}

// claim starts another Baton.
func (w *jobWorld) claim() {
	w.claimBeforeTheJobIsRead()
	w.readingThrottles(func() { w.step(planner.JobChanged{Job: w.job, Version: w.version}) })
}

func (w *jobWorld) claimBeforeTheJobIsRead() {
	w.fence.Epoch++
	c := planner.Claimed{ID: self, Fence: w.fence, Brokers: w.registered(),
		Settings: planner.Settings{RetryAfter: 1000, MinISR: max(w.defaultMinISR, 1), ToldWait: 1000, DeleteTopics: true}}
	for _, name := range slices.Sorted(maps.Keys(w.topics)) {
		c.Topics = append(c.Topics, *w.topics[name])
	}
	for _, id := range slices.SortedFunc(maps.Keys(w.states), partition.Compare) {
		c.States = append(c.States, *w.states[id])
	}
	w.m = planner.New()
	c.JobOpen, c.Settings.AutoRebalance = w.job != nil && w.job.State != job.Ended, w.rebalances
	c.Settings.RebalanceEvery, c.Settings.LeadersWriteISR = second, w.oldLeaders
	c.Settings.MaxSuspectsPercent, c.Demoted = 34, w.demoted
	if c.History = w.history; w.settings != nil {
		w.settings(&c.Settings)
	}
	w.step(c)
}

// start stores a job with 10 MB/s. Each option changes its head.
func (w *jobWorld) start(steps []job.Step, options ...func(*job.Head)) {
	if w.m == nil {
		w.claim()
	}
	w.job = &job.Job{Steps: steps, Head: job.Head{ID: fmt.Sprint(w.next()), Command: "balance", Who: "ann", Why: "new broker",
		Steps: len(steps), Rate: 10 * mb, OwnRates: job.Rates{}, State: job.Running}}
	for _, option := range options {
		option(&w.job.Head)
	}
	w.readingThrottles(func() { w.change(func(*job.Head) {}) })
}

func (w *jobWorld) change(f func(*job.Head)) {
	next := *w.job
	f(&next.Head)
	w.job, w.version = &next, w.version+1
	w.step(planner.JobChanged{Job: w.job, Version: w.version})
}

func (w *jobWorld) setState(s job.State) {
	w.change(func(h *job.Head) { h.State, h.TakeBack, h.Changed = s, false, &job.Change{Who: "bob", Since: w.next()} })
}

func (w *jobWorld) stopBroker(id int32) {
	w.brokers[id].epoch = 0
	w.step(planner.BrokersChanged{Brokers: w.registered()})
}

func (w *jobWorld) startBroker(id int32) {
	w.brokers[id].epoch = epoch.Broker(w.next())
	w.step(planner.BrokersChanged{Brokers: w.registered()})
}

func (w *jobWorld) call(body planner.CallBody) {
	w.token++
	w.step(planner.Call{Token: w.token, Body: body})
}

// setISR is a request of the partition's leader.
func (w *jobWorld) setISR(id partition.ID, members ...int32) {
	s := w.states[id].State
	w.call(planner.AlterPartition{Broker: s.Leader, BrokerEpoch: w.brokers[s.Leader].epoch, Items: []planner.AlterItem{{Topic: id.Topic,
		Number: id.Number, Request: isr.AlterRequest{LeaderEpoch: s.LeaderEpoch, PartitionEpoch: s.PartitionEpoch, ISR: members}}}})
}

// setConfig is a write of another tool, or of a broker.
func (w *jobWorld) setConfig(entity, value string) {
	if w.configs[entity] = value; value == "" {
		delete(w.configs, entity)
	}
	if w.m != nil {
		w.events = append(w.events, w.throttlesOf(entity))
		w.step(planner.ConfigsChanged{Entities: []string{entity}})
	}
}

func (w *jobWorld) throttlesOf(entities ...string) planner.ThrottlesRead {
	read := planner.ThrottlesRead{Settings: map[string]map[string]string{}}
	for _, entity := range entities {
		entity = strings.TrimSuffix(entity, job.MovesID(""))
		key := job.RateKey
		if strings.HasPrefix(entity, "topics/") {
			key = job.ReplicasKey
		}
		read.Settings[entity] = map[string]string{key: w.configs[entity], job.MoveRateKey: w.configs[job.MovesID(entity)]}
		maps.DeleteFunc(read.Settings[entity], func(_, value string) bool { return value == "" })
	}
	return read
}

// readingThrottles delivers a job while the throttles are being read.
func (w *jobWorld) readingThrottles(deliver func()) {
	w.step(planner.ThrottlesRead{Reset: true, More: true})
	deliver()
	w.step(w.throttlesOf(slices.Collect(maps.Keys(w.configs))...))
}

func (w *jobWorld) step(ev planner.Event) {
	w.t.Helper()
	for w.events = append(w.events, ev); len(w.events) > 0; w.events = w.events[1:] {
		w.take(w.m.Step(w.now, w.events[0]))
	}
	if err := w.m.Verify(); err != nil {
		w.t.Fatal(err)
	}
}

func (w *jobWorld) take(p planner.Plan) {
	if p.Resign != "" {
		w.t.Fatal(p.Resign)
	}
	w.decisions = append(w.decisions, p.Decisions...)
	for _, n := range p.Notes {
		if n.Kind == planner.NoteJob || n.Kind == planner.NoteGapLost {
			w.notes = append(w.notes, n.Text)
		}
	}
	for _, c := range p.Channels {
		if !c.Close {
			w.events = append(w.events, planner.ChannelUp{Broker: c.Broker.ID, Epoch: c.Broker.Epoch, Conn: uint64(w.next())})
		}
	}
	for _, x := range p.Writes {
		w.writes = append(w.writes, x.Body)
		r := w.apply(x.Body)
		r.Seq = x.Seq
		w.events = append(w.events, planner.Committed{Results: []planner.Result{r}})
	}
	for _, r := range p.Reads {
		if r.TopicConfig != "" {
			w.events = append(w.events, planner.TopicConfigRead{Topic: r.TopicConfig, MinISR: &w.minISR})
		}
		for _, id := range r.States {
			w.events = append(w.events, planner.Refreshed{States: []planner.StateRead{*cmp.Or(w.states[id], &planner.StateRead{ID: id})}})
		}
	}
	for _, r := range p.Requests {
		if !w.brokers[r.Broker].hangs {
			w.events = append(w.events, w.serve(r))
		}
	}
	for _, q := range p.Measures {
		w.events = append(w.events, planner.Measured{Token: q.Token})
	}
	for _, q := range p.LogDirs {
		w.events = append(w.events, w.logDirs(q))
	}
	if p.Again {
		w.events = append(w.events, planner.Continue{})
	}
}

func (w *jobWorld) apply(body planner.WriteBody) planner.Result {
	switch b := body.(type) {
	case planner.SetState:
		s := w.states[b.ID]
		if b.State.LeaderEpoch != s.State.LeaderEpoch {
			w.epochsAt[b.ID] = append(w.epochsAt[b.ID], w.now)
		}
		s.State, s.Zxid = b.State, w.next()
		s.State.PartitionEpoch++
		return planner.Result{Version: int32(s.State.PartitionEpoch)}
	case planner.CreateState:
		w.states[b.ID] = &planner.StateRead{ID: b.ID, Exists: true, State: b.State, Zxid: w.next()}
	case planner.CreateTopic:
		w.topics[b.Name] = &planner.TopicRead{Name: b.Name, Created: w.next(), Partitions: b.Partitions}
	case planner.SetTopic:
		t := w.topics[b.Name]
		t.Partitions, t.Wanted, t.Version, t.Zxid = b.Partitions, b.Wanted, t.Version+1, w.next()
		return planner.Result{Version: t.Version}
	case planner.DeleteTopic:
		maps.DeleteFunc(w.states, func(id partition.ID, _ *planner.StateRead) bool { return id.Topic == b.Name })
		delete(w.topics, b.Name)
		delete(w.configs, "topics/"+b.Name)
	case planner.SaveBrokerHistory:
		w.history = &b.BrokerHistory
	case planner.SaveJob:
		if b.Version != w.version {
			return planner.Result{Outcome: planner.Conflict}
		}
		w.job, w.version = &job.Job{Head: b.Head, Steps: w.job.Steps}, w.version+1
		w.events = append(w.events, planner.JobChanged{Job: w.job, Version: w.version})
	case planner.SetThrottle:
		return w.applyThrottle(b)
	}
	return planner.Result{}
}

func (w *jobWorld) applyThrottle(b planner.SetThrottle) planner.Result {
	entity := b.ID()
	last := w.configs[entity]
	next := b.Apply(last)
	switch {
	case next == last:
		return planner.Result{}
	case entity == w.refuses:
		return planner.Result{Outcome: planner.Failed, Reason: "/config/" + entity + ": not authorized"}
	case b.Topic != "" && w.topics[b.Topic] == nil:
		return planner.Result{Outcome: planner.Failed, Gone: true}
	}
	recorded := map[bool]job.Rates{false: w.job.OwnRates, true: w.job.OwnMoveRates}[b.Moves]
	if b.Rate > 0 && !recorded.Cover(b.Broker, b.Rate) {
		w.t.Errorf("%s gets the rate %d, and the job has recorded %v", entity, b.Rate, recorded)
	}
	for _, r := range b.Own {
		if hasEntry(last, r) != hasEntry(next, r) {
			w.changedAt[b.Topic+" "+r.String()] = w.now
		}
	}
	if w.configs[entity] = next; next == "" {
		delete(w.configs, entity)
	}
	w.events = append(w.events, planner.ConfigsChanged{Entities: []string{entity}}, w.throttlesOf(entity))
	w.notified++
	return planner.Result{Written: true}
}

func hasEntry(list string, r job.Replica) bool {
	return slices.Contains(strings.Split(list, ","), r.String())
}

func (w *jobWorld) listed(id partition.ID, broker int32) bool {
	return hasEntry(w.configs["topics/"+id.Topic], job.Replica{Partition: id.Number, Broker: broker})
}

func (w *jobWorld) rate(broker int32) int64 {
	rate, _ := strconv.ParseInt(w.configs[fmt.Sprint("brokers/", broker)], 10, 64)
	return rate
}

func (w *jobWorld) serve(r planner.Request) planner.Event {
	b, reply := w.brokers[r.Broker], planner.BrokerReplied{Broker: r.Broker, Conn: r.Conn, Seq: r.Seq, Kind: r.Kind, Whole: true}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			id := partition.ID{Topic: t.Name, Number: p.Number}
			if r.Kind == planner.LeaderAndISR {
				w.leadership = append(w.leadership, fmt.Sprintf("to %d: leader %d, epoch %d", r.Broker, p.State.Leader, p.State.LeaderEpoch))
			}
			switch l := b.logs[id]; {
			case b.failed && r.Kind != planner.UpdateMetadata:
				reply.Whole = false
				reply.Partitions = append(reply.Partitions, planner.PartitionCode{ID: id, Code: kerr.KafkaStorageError.Code})
			case r.Kind == planner.LeaderAndISR && l == nil:
				b.logs[id] = &job.Log{Dir: cmp.Or(b.chosen[id], "/0")}
				delete(b.chosen, id)
			case r.Kind == planner.StopReplica && b.fences && p.State.LeaderEpoch >= 0:
				reply.Partitions = append(reply.Partitions, planner.PartitionCode{ID: id, Code: 74}) // FENCED_LEADER_EPOCH
			case r.Kind == planner.StopReplica:
				if reply.Partitions = append(reply.Partitions, planner.PartitionCode{ID: id}); l != nil && r.Delete {
					b.deleted = append(b.deleted, deletedLog{*l, w.now + minute})
					delete(b.logs, id)
				}
			}
		}
	}
	return reply
}

// used returns the bytes on a disk. Deleted files stay for a minute.
func (w *jobWorld) used(broker int32, disk int, withDeleted bool) int64 {
	b := w.brokers[broker]
	n, dir := b.disks[disk].Used, b.disks[disk].Dirs[0].Path
	for _, l := range b.logs {
		if l.Dir == dir {
			n += l.Size
		}
	}
	for _, l := range b.deleted {
		if withDeleted && l.Dir == dir && w.now < l.until {
			n += l.Size
		}
	}
	return n
}

func (w *jobWorld) logDirs(q planner.LogDirsRequest) planner.Event {
	b := w.brokers[q.Broker.ID]
	switch {
	case q.Dir != "" && b.logs[q.ID] != nil && (!b.moves || b.logs[q.ID].Future):
		w.t.Fatalf("AlterReplicaLogDirs starts a move of %v on broker %d", q.ID, q.Broker.ID)
	case q.Dir != "" && b.denies:
		return planner.DirChosen{Broker: q.Broker.ID, ID: q.ID, Dir: q.Dir, Err: "it does not allow Baton Alter on the cluster"}
	case q.Dir != "":
		if l := b.logs[q.ID]; l != nil {
			l.Future, l.FutureDir = true, q.Dir
		} else {
			b.chosen[q.ID] = q.Dir
		}
		return planner.DirChosen{Broker: q.Broker.ID, ID: q.ID, Dir: q.Dir}
	case b.silent:
		return planner.LogDirsRead{Broker: q.Broker.ID, Seq: q.Seq, Err: "it has not responded"}
	}
	load := &job.Load{Logs: map[partition.ID]job.Log{}, ReportsFree: !b.old, MovesLogs: b.moves}
	for i, d := range b.disks {
		d.Used = w.used(q.Broker.ID, i, !b.old)
		d.Dirs = []job.Dir{{Path: d.Dirs[0].Path, Bytes: d.Used}}
		load.Disks = append(load.Disks, d)
	}
	for id, l := range b.logs {
		load.Logs[id] = job.Log{Dir: l.Dir, Size: l.Size, Future: l.Future, FutureDir: l.FutureDir,
			Traffic: w.traffic[id], Largest: w.sizes[id]}
	}
	return planner.LogDirsRead{Broker: q.Broker.ID, Seq: q.Seq, Load: load}
}

// behind returns the partitions that an online broker has to copy, or to catch up with.
func (w *jobWorld) behind(broker int32) (ids []partition.ID) {
	b := w.brokers[broker]
	for id := range b.logs {
		if s := w.states[id]; s != nil && b.epoch != 0 && s.State.Leader != isr.NoLeader && !s.State.ISR.Has(broker) &&
			slices.Contains(w.assignment(id).Replicas, broker) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, partition.Compare)
	return ids
}

// tick lets a quarter of a second pass. Listed replicas share their broker's rate, and the others get 100 MB/s each.
func (w *jobWorld) tick() {
	w.t.Helper()
	w.now += jobTick
	for _, broker := range slices.Sorted(maps.Keys(w.brokers)) {
		ids, throttled := w.behind(broker), int64(0)
		for _, id := range ids {
			if w.listed(id, broker) {
				throttled++
			}
		}
		for _, id := range ids {
			l, rate := w.brokers[broker].logs[id], int64(100*mb)
			if w.listed(id, broker) && w.rate(broker) > 0 {
				rate = w.rate(broker) / throttled * (100 - w.brokers[broker].unused) / 100
			}
			if l == nil || w.brokers[broker].frozen {
				continue
			}
			if l.Size = min(l.Size+rate/4, w.sizes[id]); l.Size == w.sizes[id] {
				w.setISR(id, append(slices.Clone(w.states[id].State.ISR), broker)...)
			}
		}
	}
	w.step(planner.Tick{})
}

func (w *jobWorld) wait(d planner.Millis, always ...func()) {
	w.t.Helper()
	for end := w.now + d; w.now < end; {
		w.tick()
		for _, check := range always {
			check()
		}
	}
}

// until returns how long it took.
func (w *jobWorld) until(what string, done func() bool, always ...func()) planner.Millis {
	w.t.Helper()
	begun := w.now
	for !done() {
		if w.wait(jobTick, always...); w.now-begun > 30*minute {
			w.t.Fatalf("%s: not within 30 minutes: %+v", what, w.m.Job())
		}
	}
	return w.now - begun
}

// copying returns the partitions that are being reassigned.
func (w *jobWorld) copying() (ids []partition.ID) {
	for _, id := range slices.SortedFunc(maps.Keys(w.states), partition.Compare) {
		if w.assignment(id).Reassigning() {
			ids = append(ids, id)
		}
	}
	return ids
}

func (w *jobWorld) untilCopying(n int) {
	w.t.Helper()
	w.until("copies start", func() bool { return len(w.copying()) >= n })
}

// finish waits for the end of the job, and checks that only these throttles are left.
func (w *jobWorld) finish(left map[string]string, always ...func()) *job.Result {
	w.t.Helper()
	w.until("the job ends", func() bool { return w.job.State == job.Ended }, always...)
	if !maps.Equal(w.configs, left) {
		w.t.Errorf("the job has ended with the throttles %v, expected %v", w.configs, left)
	}
	return w.job.Result
}

func (w *jobWorld) waitOf(kind job.WaitKind) *job.Wait {
	waits := w.m.Job().Waits
	if i := slices.IndexFunc(waits, func(x job.Wait) bool { return x.Kind == kind }); i >= 0 {
		return &waits[i]
	}
	return nil
}

// untilWait waits for a kind of wait, and checks a part of its text.
func (w *jobWorld) untilWait(kind job.WaitKind, text string) *job.Wait {
	w.t.Helper()
	w.until(string(kind), func() bool { return w.waitOf(kind) != nil })
	x := w.waitOf(kind)
	if !strings.Contains(x.Text, text) {
		w.t.Errorf("the job waits with %q, expected %q", x.Text, text)
	}
	return x
}

func (w *jobWorld) expectReplicas(id partition.ID, replicas ...int32) {
	w.t.Helper()
	if a := w.assignment(id); a.Reassigning() || !slices.Equal(a.Replicas, replicas) {
		w.t.Errorf("%v has %+v, expected %v", id, *a, replicas)
	}
}

func (w *jobWorld) expectNote(text string) {
	w.t.Helper()
	if !slices.ContainsFunc(w.notes, func(n string) bool { return strings.Contains(n, text) }) {
		w.t.Errorf("no note has %q:\n%s", text, strings.Join(w.notes, "\n"))
	}
}

func (w *jobWorld) expectDone(r *job.Result, done, skipped int) {
	w.t.Helper()
	if r.Done != done || r.Skipped != skipped {
		w.t.Errorf("the result is %+v, expected %d steps done and %d skipped", *r, done, skipped)
	}
}

// below returns a check that no disk of a broker passes a percentage.
func (w *jobWorld) below(broker int32, percent int64) func() {
	return func() {
		for i, d := range w.brokers[broker].disks {
			if used := w.used(broker, i, true); used*100 > d.Total*percent {
				w.t.Fatalf("disk %d of broker %d has %d of %d bytes", i, broker, used, d.Total)
			}
		}
	}
}

// Package plannertest has the small worlds that the tests of the planner's packages share. JobWorld has brokers that copy replicas, and
// InstantCluster is a large cluster that answers at once.
package plannertest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/testbed/planner/scenario"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	MB      = 1_000_000
	Second  = api.Millis(1000)
	Minute  = 60 * Second
	JobTick = Second / 4
)

// JobWorld is a ZooKeeper and brokers that answer at once, and copy logs at the rates of their throttles. It checks the rules that hold for
// every job after each step.
type JobWorld struct {
	t      testing.TB
	M      *planner.Machine
	Now    api.Millis
	Events []api.Event
	zxid   int64
	Fence  epoch.Fence
	token  uint64

	Topics  map[string]*api.TopicRead
	States  map[partition.ID]*api.StateRead
	Configs map[string]string // the value of the throttle's key, by the throttle's ID
	MinISR  int32
	Job     *job.Job
	Version int32
	Brokers map[int32]*JobBroker
	Sizes   map[partition.ID]int64
	Traffic map[partition.ID]int64
	Demoted []api.DemotedBroker
	History *api.BrokerHistory

	Settings func(*api.Settings) // changes those of each claim; may be nil

	DefaultMinISR int32 // of the brokers; each topic overrides it with MinISR

	OldLeaders bool                          // they write ISRs themselves
	Rebalances bool                          // auto.leader.rebalance.enable
	Refuses    string                        // an entity whose configuration cannot be written, or /baton/brokers
	ChangedAt  map[string]api.Millis         // when each entry was last added or removed, by topic and entry
	EpochsAt   map[partition.ID][]api.Millis // when each leader epoch began
	Notified   int                           // the job's notifications
	Notes      []string
	Decisions  []*api.Decision
	Writes     []api.WriteBody
	Replies    []api.ReplyBody
	Leadership []string // the entries of LeaderAndIsr requests
}

type JobBroker struct {
	Epoch   epoch.Broker // 0: offline
	Disks   []job.Disk   // Used is that of other files
	Logs    map[partition.ID]*job.Log
	deleted []deletedLog
	chosen  map[partition.ID]string
	Old     bool  // it does not report its free space
	Moves   bool  // it has Kafka 3.9
	Denies  bool  // AlterReplicaLogDirs
	Silent  bool  // DescribeLogDirs fails
	Hangs   bool  // it answers no request of the controller
	Fences  bool  // StopReplica with any leader epoch
	Frozen  bool  // its copies do not grow
	Failed  bool  // the directory of its logs has failed
	Damaged bool  // another of its directories has failed
	Blind   bool  // it has started while that directory was broken, so it does not see its logs
	Unused  int64 // the percentage of its throttle's rate that it does not use

	OtherID *job.Log // one of its logs that has another topic id
}

type deletedLog struct {
	job.Log
	until api.Millis
}

// NewJobWorld has the brokers 1 to n, each with one disk of 100 GB.
func NewJobWorld(t testing.TB, n int32) *JobWorld {
	w := &JobWorld{t: t, Topics: map[string]*api.TopicRead{}, States: map[partition.ID]*api.StateRead{}, MinISR: 1,
		Configs: map[string]string{}, Brokers: map[int32]*JobBroker{}, Sizes: map[partition.ID]int64{}, Traffic: map[partition.ID]int64{},
		ChangedAt: map[string]api.Millis{}, EpochsAt: map[partition.ID][]api.Millis{}}
	for id := int32(1); id <= n; id++ {
		w.Brokers[id] = &JobBroker{Epoch: epoch.Broker(w.Next()), Logs: map[partition.ID]*job.Log{}, chosen: map[partition.ID]string{}}
		w.SetDisks(id, 100_000*MB)
	}
	return w
}

func (w *JobWorld) Next() int64 { w.zxid++; return w.zxid }

// SetDisks gives a broker the directories /0, /1 and so on.
func (w *JobWorld) SetDisks(broker int32, totals ...int64) {
	b := w.Brokers[broker]
	b.Disks = nil
	for i, total := range totals {
		b.Disks = append(b.Disks, job.Disk{Total: total, Dirs: []job.Dir{{Path: fmt.Sprint("/", i)}}})
	}
}

func ID(topic string, n int) partition.ID { return partition.ID{Topic: topic, Number: int32(n)} }

// Topic creates a topic whose partitions all have one size and the same replicas.
func (w *JobWorld) Topic(name string, partitions int, size int64, replicas ...int32) {
	created := w.Next()
	topic := &api.TopicRead{Name: name, Created: created, Zxid: created}
	var states []api.StateRead
	for n := range partitions {
		id := ID(name, n)
		topic.Partitions = append(topic.Partitions, api.PartitionRead{Number: id.Number,
			Assignment: partition.Assignment{Replicas: replicas}})
		w.States[id] = &api.StateRead{ID: id, Exists: true, Zxid: w.Next(),
			State: partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: replicas[0], ISR: replicas}}}
		w.Sizes[id], states = size, append(states, *w.States[id])
		for _, b := range replicas {
			w.Brokers[b].Logs[id] = &job.Log{Dir: "/0", Size: size}
		}
	}
	if w.Topics[name] = topic; w.M != nil {
		w.Step(api.TopicsChanged{Topics: []api.TopicRead{*topic}, States: states})
	}
}

func (w *JobWorld) DeleteTopic(name string) {
	if w.Step(api.WorkChanged{Deleting: []string{name}}); w.Topics[name] != nil {
		w.t.Fatalf("topic %s is not deleted", name)
	}
	w.Step(api.WorkChanged{})
}

func (w *JobWorld) Assignment(id partition.ID) *partition.Assignment {
	return &w.Topics[id.Topic].Partitions[id.Number].Assignment
}

// Moves returns the steps that give all partitions of a topic other replicas.
func (w *JobWorld) Moves(topic string, after ...int32) (steps []job.Step) {
	for _, p := range w.Topics[topic].Partitions {
		steps = append(steps, job.Step{Topic: topic, Created: w.Topics[topic].Created, Partition: p.Number, Before: p.Assignment.Replicas,
			After: after, Size: w.Sizes[partition.ID{Topic: topic, Number: p.Number}]})
	}
	return steps
}

func (w *JobWorld) Registered() (out []cluster.Broker) {
	for _, id := range slices.Sorted(maps.Keys(w.Brokers)) {
		if e := w.Brokers[id].Epoch; e != 0 {
			out = append(out, cluster.Broker{ID: id, Epoch: e})
		}
	}
	return out
}

// Claim starts another Baton.
func (w *JobWorld) Claim() {
	w.ClaimBeforeTheJobIsRead()
	w.readingThrottles(func() { w.Step(api.JobChanged{Job: w.Job, Version: w.Version}) })
}

func (w *JobWorld) ClaimBeforeTheJobIsRead() {
	w.Fence.Epoch++
	c := api.Claimed{ID: scenario.Self, Fence: w.Fence, Brokers: w.Registered(),
		Settings: api.Settings{RetryAfter: 1000, MinISR: max(w.DefaultMinISR, 1), ToldWait: 1000, DeleteTopics: true}}
	for _, name := range slices.Sorted(maps.Keys(w.Topics)) {
		c.Topics = append(c.Topics, *w.Topics[name])
	}
	for _, id := range slices.SortedFunc(maps.Keys(w.States), partition.Compare) {
		c.States = append(c.States, *w.States[id])
	}
	w.M = planner.New()
	c.JobOpen, c.Settings.AutoRebalance = w.Job != nil && w.Job.NeedsController(), w.Rebalances
	c.Settings.RebalanceEvery, c.Settings.LeadersWriteISR = Second, w.OldLeaders
	c.Settings.MaxSuspectsPercent, c.Demoted = 34, w.Demoted
	if c.History = w.History; w.Settings != nil {
		w.Settings(&c.Settings)
	}
	w.Step(c)
}

// Start stores a job with 10 MB/s. Each option changes its head.
func (w *JobWorld) Start(steps []job.Step, options ...func(*job.Head)) {
	if w.M == nil {
		w.Claim()
	}
	w.Job = &job.Job{Steps: steps, Head: job.Head{ID: fmt.Sprint(w.Next()), Command: "balance", Who: "ann", Why: "new broker",
		Steps: len(steps), Rate: 10 * MB, OwnRates: job.Rates{}, State: job.Running}}
	for _, option := range options {
		option(&w.Job.Head)
	}
	w.readingThrottles(func() { w.Change(func(*job.Head) {}) })
}

func (w *JobWorld) Change(f func(*job.Head)) {
	next := *w.Job
	f(&next.Head)
	w.Job, w.Version = &next, w.Version+1
	w.Step(api.JobChanged{Job: w.Job, Version: w.Version})
}

func (w *JobWorld) SetState(s job.State) {
	w.Change(func(h *job.Head) { h.State, h.TakeBack, h.Changed = s, false, &job.Change{Who: "bob", Since: w.Next()} })
}

func (w *JobWorld) StopBroker(id int32) {
	w.Brokers[id].Epoch = 0
	w.Step(api.BrokersChanged{Brokers: w.Registered()})
}

func (w *JobWorld) StartBroker(id int32) {
	w.Brokers[id].Epoch = epoch.Broker(w.Next())
	w.Step(api.BrokersChanged{Brokers: w.Registered()})
}

func (w *JobWorld) Call(body api.CallBody) {
	w.token++
	w.Step(api.Call{Token: w.token, Body: body})
}

// SetISR is a request of the partition's leader.
func (w *JobWorld) SetISR(id partition.ID, members ...int32) {
	s := w.States[id].State
	w.Call(api.AlterPartition{Broker: s.Leader, BrokerEpoch: w.Brokers[s.Leader].Epoch, Items: []api.AlterItem{{Topic: id.Topic,
		Number: id.Number, Request: isr.AlterRequest{LeaderEpoch: s.LeaderEpoch, PartitionEpoch: s.PartitionEpoch, ISR: members}}}})
}

// SetConfig is a write of another tool, or of a broker.
func (w *JobWorld) SetConfig(entity, value string) {
	if w.Configs[entity] = value; value == "" {
		delete(w.Configs, entity)
	}
	if w.M != nil {
		w.Events = append(w.Events, w.throttlesOf(entity))
		w.Step(api.ConfigsChanged{Entities: []string{entity}})
	}
}

func (w *JobWorld) throttlesOf(entities ...string) api.ThrottlesRead {
	read := api.ThrottlesRead{Settings: map[string]map[string]string{}}
	for _, entity := range entities {
		entity = strings.TrimSuffix(entity, job.MovesID(""))
		key := job.RateKey
		if strings.HasPrefix(entity, "topics/") {
			key = job.ReplicasKey
		}
		read.Settings[entity] = map[string]string{key: w.Configs[entity], job.MoveRateKey: w.Configs[job.MovesID(entity)]}
		maps.DeleteFunc(read.Settings[entity], func(_, value string) bool { return value == "" })
	}
	return read
}

// readingThrottles delivers a job while the throttles are being read.
func (w *JobWorld) readingThrottles(deliver func()) {
	w.Step(api.ThrottlesRead{Reset: true, More: true})
	deliver()
	w.Step(w.throttlesOf(slices.Collect(maps.Keys(w.Configs))...))
}

func (w *JobWorld) Step(ev api.Event) {
	w.t.Helper()
	for w.Events = append(w.Events, ev); len(w.Events) > 0; w.Events = w.Events[1:] {
		w.Take(w.M.Step(w.Now, w.Events[0]))
	}
	if err := w.M.Verify(); err != nil {
		w.t.Fatal(err)
	}
}

func (w *JobWorld) Take(p api.Plan) {
	if p.Resign != "" {
		w.t.Fatal(p.Resign)
	}
	w.Decisions = append(w.Decisions, p.Decisions...)
	for _, r := range p.Replies {
		w.Replies = append(w.Replies, r.Body)
	}
	for _, n := range p.Notes {
		if n.Kind == api.NoteJob || n.Kind == api.NoteGapLost {
			w.Notes = append(w.Notes, n.Text)
		}
	}
	for _, c := range p.Channels {
		if !c.Close {
			w.Events = append(w.Events, api.ChannelUp{Broker: c.Broker.ID, Epoch: c.Broker.Epoch, Conn: uint64(w.Next())})
		}
	}
	for _, x := range p.Writes {
		w.Writes = append(w.Writes, x.Body)
		r := w.apply(x.Body)
		r.Seq = x.Seq
		w.Events = append(w.Events, api.Committed{Results: []api.Result{r}})
	}
	for _, r := range p.Reads {
		if r.TopicConfig != "" {
			w.Events = append(w.Events, api.TopicConfigRead{Topic: r.TopicConfig, MinISR: &w.MinISR})
		}
		for _, id := range r.States {
			w.Events = append(w.Events, api.Refreshed{States: []api.StateRead{*cmp.Or(w.States[id], &api.StateRead{ID: id})}})
		}
	}
	for _, r := range p.Requests {
		if !w.Brokers[r.Broker].Hangs {
			w.Events = append(w.Events, w.serve(r))
		}
	}
	for _, q := range p.Measures {
		w.Events = append(w.Events, api.Measured{Token: q.Token})
	}
	for _, q := range p.LogDirs {
		w.Events = append(w.Events, w.logDirs(q))
	}
	if p.Again {
		w.Events = append(w.Events, api.Continue{})
	}
}

func (w *JobWorld) apply(body api.WriteBody) api.Result {
	switch b := body.(type) {
	case api.SetState:
		s := w.States[b.ID]
		if b.State.LeaderEpoch != s.State.LeaderEpoch {
			w.EpochsAt[b.ID] = append(w.EpochsAt[b.ID], w.Now)
		}
		s.State, s.Zxid = b.State, w.Next()
		s.State.PartitionEpoch++
		return api.Result{Version: int32(s.State.PartitionEpoch)}
	case api.CreateState:
		w.States[b.ID] = &api.StateRead{ID: b.ID, Exists: true, State: b.State, Zxid: w.Next()}
	case api.CreateTopic:
		w.Topics[b.Name] = &api.TopicRead{Name: b.Name, Created: w.Next(), Partitions: b.Partitions}
	case api.SetTopic:
		t := w.Topics[b.Name]
		t.Partitions, t.Wanted, t.Version, t.Zxid = b.Partitions, b.Wanted, t.Version+1, w.Next()
		return api.Result{Version: t.Version}
	case api.DeleteTopic:
		maps.DeleteFunc(w.States, func(id partition.ID, _ *api.StateRead) bool { return id.Topic == b.Name })
		delete(w.Topics, b.Name)
		delete(w.Configs, "topics/"+b.Name)
	case api.SaveBrokerHistory:
		if w.Refuses == "/baton/brokers" {
			return api.Result{Outcome: api.Failed, Reason: "not authorized"}
		}
		w.History = &b.BrokerHistory
	case api.SaveJob:
		if b.Version != w.Version {
			return api.Result{Outcome: api.Conflict}
		}
		w.Job, w.Version = &job.Job{Head: b.Head, Steps: w.Job.Steps}, w.Version+1
		w.Events = append(w.Events, api.JobChanged{Job: w.Job, Version: w.Version})
	case api.SetThrottle:
		return w.applyThrottle(b)
	}
	return api.Result{}
}

func (w *JobWorld) applyThrottle(b api.SetThrottle) api.Result {
	entity := b.ID()
	last := w.Configs[entity]
	next := b.Apply(last)
	switch {
	case next == last:
		return api.Result{}
	case entity == w.Refuses:
		return api.Result{Outcome: api.Failed, Reason: "/config/" + entity + ": not authorized"}
	case b.Topic != "" && w.Topics[b.Topic] == nil:
		return api.Result{Outcome: api.Failed, Gone: true}
	}
	recorded := map[bool]job.Rates{false: w.Job.OwnRates, true: w.Job.OwnMoveRates}[b.Moves]
	if b.Rate > 0 && !recorded.Cover(b.Broker, b.Rate) {
		w.t.Errorf("%s gets the rate %d, and the job has recorded %v", entity, b.Rate, recorded)
	}
	for _, r := range b.Own {
		if hasEntry(last, r) != hasEntry(next, r) {
			w.ChangedAt[b.Topic+" "+r.String()] = w.Now
		}
	}
	if w.Configs[entity] = next; next == "" {
		delete(w.Configs, entity)
	}
	w.Events = append(w.Events, api.ConfigsChanged{Entities: []string{entity}}, w.throttlesOf(entity))
	w.Notified++
	return api.Result{Written: true}
}

func hasEntry(list string, r job.Replica) bool {
	return slices.Contains(strings.Split(list, ","), r.String())
}

func (w *JobWorld) Listed(id partition.ID, broker int32) bool {
	return hasEntry(w.Configs["topics/"+id.Topic], job.Replica{Partition: id.Number, Broker: broker})
}

func (w *JobWorld) Rate(broker int32) int64 {
	rate, _ := strconv.ParseInt(w.Configs[fmt.Sprint("brokers/", broker)], 10, 64)
	return rate
}

func (w *JobWorld) serve(r api.Request) api.Event {
	b, reply := w.Brokers[r.Broker], api.BrokerReplied{Broker: r.Broker, Conn: r.Conn, Seq: r.Seq, Kind: r.Kind, Whole: true}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			id := partition.ID{Topic: t.Name, Number: p.Number}
			if r.Kind == api.LeaderAndISR {
				w.Leadership = append(w.Leadership, fmt.Sprintf("to %d: leader %d, epoch %d", r.Broker, p.State.Leader, p.State.LeaderEpoch))
			}
			switch l := b.Logs[id]; {
			case b.Failed && r.Kind != api.UpdateMetadata:
				reply.Whole = false
				reply.Partitions = append(reply.Partitions, api.PartitionCode{ID: id, Code: kerr.KafkaStorageError.Code})
			case r.Kind == api.LeaderAndISR && l != nil && l == b.OtherID:
				reply.Partitions = append(reply.Partitions, api.PartitionCode{ID: id, Code: kerr.InconsistentTopicID.Code})
			case r.Kind == api.LeaderAndISR && l == nil:
				b.Logs[id] = &job.Log{Dir: cmp.Or(b.chosen[id], "/0")}
				delete(b.chosen, id)
			case r.Kind == api.StopReplica && b.Fences && p.State.LeaderEpoch >= 0:
				reply.Partitions = append(reply.Partitions, api.PartitionCode{ID: id, Code: 74}) // FENCED_LEADER_EPOCH
			case r.Kind == api.StopReplica:
				if reply.Partitions = append(reply.Partitions, api.PartitionCode{ID: id}); l != nil && r.Delete && !b.Blind {
					b.deleted = append(b.deleted, deletedLog{*l, w.Now + Minute})
					delete(b.Logs, id)
				}
			}
		}
	}
	return reply
}

// Used returns the bytes on a disk. Deleted files stay for a minute.
func (w *JobWorld) Used(broker int32, disk int, withDeleted bool) int64 {
	b := w.Brokers[broker]
	n, dir := b.Disks[disk].Used, b.Disks[disk].Dirs[0].Path
	for _, l := range b.Logs {
		if l.Dir == dir {
			n += l.Size
		}
	}
	for _, l := range b.deleted {
		if withDeleted && l.Dir == dir && w.Now < l.until {
			n += l.Size
		}
	}
	return n
}

func (w *JobWorld) logDirs(q api.LogDirsRequest) api.Event {
	b := w.Brokers[q.Broker.ID]
	switch {
	case q.Dir != "" && b.Logs[q.ID] != nil && (!b.Moves || b.Logs[q.ID].Future):
		w.t.Fatalf("AlterReplicaLogDirs starts a move of %v on broker %d", q.ID, q.Broker.ID)
	case q.Dir != "" && b.Denies:
		return api.DirChosen{Broker: q.Broker.ID, ID: q.ID, Dir: q.Dir, Err: "it does not allow Baton Alter on the cluster"}
	case q.Dir != "":
		if l := b.Logs[q.ID]; l != nil {
			l.Future, l.FutureDir = true, q.Dir
		} else {
			b.chosen[q.ID] = q.Dir
		}
		return api.DirChosen{Broker: q.Broker.ID, ID: q.ID, Dir: q.Dir}
	case b.Silent:
		return api.LogDirsRead{Broker: q.Broker.ID, Seq: q.Seq, Err: "it has not responded"}
	case b.Blind:
		return api.LogDirsRead{Broker: q.Broker.ID, Seq: q.Seq, Load: &job.Load{HasFailedDir: true}}
	}
	load := &job.Load{Logs: map[partition.ID]job.Log{}, ReportsFree: !b.Old, MovesLogs: b.Moves, HasFailedDir: b.Damaged}
	for i, d := range b.Disks {
		d.Used = w.Used(q.Broker.ID, i, !b.Old)
		d.Dirs = []job.Dir{{Path: d.Dirs[0].Path, Bytes: d.Used}}
		load.Disks = append(load.Disks, d)
	}
	for id, l := range b.Logs {
		load.Logs[id] = job.Log{Dir: l.Dir, Size: l.Size, Future: l.Future, FutureDir: l.FutureDir, FutureSize: l.FutureSize,
			Traffic: w.Traffic[id], Largest: w.Sizes[id]}
	}
	return api.LogDirsRead{Broker: q.Broker.ID, Seq: q.Seq, Load: load}
}

// Behind returns the partitions that an online broker has to copy, or to catch up with.
func (w *JobWorld) Behind(broker int32) (ids []partition.ID) {
	b := w.Brokers[broker]
	for id := range b.Logs {
		if s := w.States[id]; s != nil && b.Epoch != 0 && s.State.Leader != isr.NoLeader && !s.State.ISR.Has(broker) &&
			slices.Contains(w.Assignment(id).Replicas, broker) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, partition.Compare)
	return ids
}

// Tick lets a quarter of a second pass. Listed replicas share their broker's rate, and the others get 100 MB/s each.
func (w *JobWorld) Tick() {
	w.t.Helper()
	w.Now += JobTick
	for _, broker := range slices.Sorted(maps.Keys(w.Brokers)) {
		ids, throttled := w.Behind(broker), int64(0)
		for _, id := range ids {
			if w.Listed(id, broker) {
				throttled++
			}
		}
		for _, id := range ids {
			l, rate := w.Brokers[broker].Logs[id], int64(100*MB)
			if w.Listed(id, broker) && w.Rate(broker) > 0 {
				rate = w.Rate(broker) / throttled * (100 - w.Brokers[broker].Unused) / 100
			}
			if l == nil || w.Brokers[broker].Frozen || l == w.Brokers[broker].OtherID {
				continue
			}
			if l.Size = min(l.Size+rate/4, w.Sizes[id]); l.Size == w.Sizes[id] {
				w.SetISR(id, append(slices.Clone(w.States[id].State.ISR), broker)...)
			}
		}
	}
	w.Step(api.Tick{})
}

func (w *JobWorld) Wait(d api.Millis, always ...func()) {
	w.t.Helper()
	for end := w.Now + d; w.Now < end; {
		w.Tick()
		for _, check := range always {
			check()
		}
	}
}

// Until returns how long it took.
func (w *JobWorld) Until(what string, done func() bool, always ...func()) api.Millis {
	w.t.Helper()
	begun := w.Now
	for !done() {
		if w.Wait(JobTick, always...); w.Now-begun > 30*Minute {
			w.t.Fatalf("%s: not within 30 minutes: %+v", what, w.M.Job())
		}
	}
	return w.Now - begun
}

// Copying returns the partitions that are being reassigned.
func (w *JobWorld) Copying() (ids []partition.ID) {
	for _, id := range slices.SortedFunc(maps.Keys(w.States), partition.Compare) {
		if w.Assignment(id).Reassigning() {
			ids = append(ids, id)
		}
	}
	return ids
}

func (w *JobWorld) UntilCopying(n int) {
	w.t.Helper()
	w.Until("copies start", func() bool { return len(w.Copying()) >= n })
}

// Finish waits for the end of the job, and checks that only these throttles are left, unless it has stored a cancellation.
func (w *JobWorld) Finish(left map[string]string, always ...func()) *job.Result {
	w.t.Helper()
	w.Until("the job ends", func() bool { return w.Job.State == job.Ended }, always...)
	if !maps.Equal(w.Configs, left) && !w.Job.StoresCancellations() {
		w.t.Errorf("the job has ended with the throttles %v, expected %v", w.Configs, left)
	}
	return w.Job.Result
}

func (w *JobWorld) WaitOf(kind job.WaitKind) *job.Wait {
	waits := w.M.Job().Waits
	if i := slices.IndexFunc(waits, func(x job.Wait) bool { return x.Kind == kind }); i >= 0 {
		return &waits[i]
	}
	return nil
}

// UntilWait waits for a kind of wait, and checks a part of its text.
func (w *JobWorld) UntilWait(kind job.WaitKind, text string) *job.Wait {
	w.t.Helper()
	w.Until(string(kind), func() bool { return w.WaitOf(kind) != nil })
	x := w.WaitOf(kind)
	if !strings.Contains(x.Text, text) {
		w.t.Errorf("the job waits with %q, expected %q", x.Text, text)
	}
	return x
}

func (w *JobWorld) ExpectReplicas(id partition.ID, replicas ...int32) {
	w.t.Helper()
	if a := w.Assignment(id); a.Reassigning() || !slices.Equal(a.Replicas, replicas) {
		w.t.Errorf("%v has %+v, expected %v", id, *a, replicas)
	}
}

func (w *JobWorld) ExpectNote(text string) {
	w.t.Helper()
	if !slices.ContainsFunc(w.Notes, func(n string) bool { return strings.Contains(n, text) }) {
		w.t.Errorf("no note has %q:\n%s", text, strings.Join(w.Notes, "\n"))
	}
}

func (w *JobWorld) ExpectDone(r *job.Result, done, skipped int) {
	w.t.Helper()
	if r.Done != done || r.Skipped != skipped {
		w.t.Errorf("the result is %+v, expected %d steps done and %d skipped", *r, done, skipped)
	}
}

// Below returns a check that no disk of a broker passes a percentage.
func (w *JobWorld) Below(broker int32, percent int64) func() {
	return func() {
		for i, d := range w.Brokers[broker].Disks {
			if used := w.Used(broker, i, true); used*100 > d.Total*percent {
				w.t.Fatalf("disk %d of broker %d has %d of %d bytes", i, broker, used, d.Total)
			}
		}
	}
}

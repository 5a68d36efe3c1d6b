package controller

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

const self = 2_000_001

// fakeStore calls the functions of a test. Operations without one succeed immediately.
type fakeStore struct {
	raise  func(to epoch.Controller) (epoch.Fence, error)
	load   func(context.Context) (*api.Claimed, error)
	commit func(context.Context, []api.Write, func([]api.Result)) error
	verify func(context.Context) error
	watch  chan error      // ends Run
	sink   func(api.Event) // Run's; read it after synctest.Wait

	mu     sync.Mutex
	writes []api.Write
	states func(ids []partition.ID) ([]api.StateRead, error)
	reread int
}

func (f *fakeStore) Load(ctx context.Context) (*api.Claimed, error) {
	if f.load != nil {
		return f.load(ctx)
	}
	return claimed(), nil
}

func (f *fakeStore) Run(ctx context.Context, sink func(api.Event)) error {
	f.sink = sink
	select {
	case err := <-f.watch:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (f *fakeStore) Commit(ctx context.Context, writes []api.Write, done func([]api.Result)) error {
	f.mu.Lock()
	f.writes = append(f.writes, writes...)
	f.mu.Unlock()
	if f.commit != nil {
		return f.commit(ctx, writes, done)
	}
	done(applied(writes))
	return nil
}

func (f *fakeStore) committed() []api.Write {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.writes
}

func (f *fakeStore) ReadStates(_ context.Context, ids []partition.ID) ([]api.StateRead, error) {
	if f.states != nil {
		return f.states(ids)
	}
	return nil, errors.New("not expected")
}

func (f *fakeStore) WatchTopicConfig(topic string) { f.sink(api.TopicConfigRead{Topic: topic}) }

func (f *fakeStore) RereadBrokers() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reread++
}

func (f *fakeStore) VerifyFence(ctx context.Context) error {
	if f.verify != nil {
		return f.verify(ctx)
	}
	return nil
}

func (f *fakeStore) Announce(int, int) {}

// Raise implements Store.
func (f *fakeStore) Raise(_ context.Context, to epoch.Controller) (epoch.Fence, error) {
	if f.raise != nil {
		return f.raise(to)
	}
	return epoch.Fence{Epoch: to, Version: 100}, nil
}

// applied returns the results of successful writes.
func applied(writes []api.Write) []api.Result {
	var out []api.Result
	for _, w := range writes {
		r := api.Result{Seq: w.Seq, Outcome: api.Applied}
		switch b := w.Body.(type) {
		case api.SetState:
			r.Version = int32(b.State.PartitionEpoch) + 1
		case api.NextProducerIDs:
			r.Start, r.Length = 7000, 1000
		}
		out = append(out, r)
	}
	return out
}

// fakeChannels stores the requests, and fails the test if it is used after Close.
type fakeChannels struct {
	t    *testing.T
	gate func() bool

	mu      sync.Mutex
	changes []api.ChannelChange
	sent    []api.Request
	closed  int
}

func (f *fakeChannels) Apply(c []api.ChannelChange) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed > 0 {
		f.t.Error("Apply after Close")
	}
	f.changes = append(f.changes, c...)
}

func (f *fakeChannels) Send(r api.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed > 0 {
		f.t.Error("Send after Close")
	}
	f.sent = append(f.sent, r)
}

func (f *fakeChannels) Close() {
	if f.gate() {
		f.t.Error("the gate is open while the channels close")
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed++
}

func (f *fakeChannels) last() api.Request {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.sent) == 0 {
		return api.Request{}
	}
	return f.sent[len(f.sent)-1]
}

// fakeObserver counts the calls.
type fakeObserver struct {
	mu     sync.Mutex
	notes  []api.Note
	events map[string]int
	stats  int

	decided []*api.Decision
	learned []api.DecisionResult

	measured []measured
	timed    []Phases
}

func (f *fakeObserver) Note(_ epoch.Fence, n api.Note) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.notes = append(f.notes, n)
}

func (f *fakeObserver) Event(name string, _, _ time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.events == nil {
		f.events = map[string]int{}
	}
	f.events[name]++
}

func (f *fakeObserver) Handling(string)                  {}
func (f *fakeObserver) QueueSize(int)                    {}
func (f *fakeObserver) Sending(epoch.Fence, api.Request) {}

func (f *fakeObserver) Planned(_ epoch.Fence, decided []*api.Decision, learned []api.DecisionResult) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.decided, f.learned = append(f.decided, decided...), append(f.learned, learned...)
}

func (f *fakeObserver) Answered(epoch.Fence, api.BrokerReplied) {}

func (f *fakeObserver) Timed(_ epoch.Fence, p Phases) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.timed = append(f.timed, p)
}

func (f *fakeObserver) Stats(api.Stats) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stats++
}

func (f *fakeObserver) count(event string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.events[event]
}

func (f *fakeObserver) Measured(q api.Measure, logs []api.MeasuredLog, _ time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.measured = append(f.measured, measured{q, logs})
}

// measured is one measurement that a fakeObserver has received.
type measured struct {
	api.Measure
	logs []api.MeasuredLog
}

func (f *fakeObserver) measurements() []measured {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.measured)
}

// fakeMeasurer calls the function of a test, and counts the concurrent measurements.
type fakeMeasurer struct {
	answer func(context.Context, api.Measure) []api.MeasuredLog

	mu        sync.Mutex
	now, most int
}

// underWay returns the number of current measurements, and the highest number.
func (f *fakeMeasurer) underWay() (now, most int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.now, f.most
}

func (f *fakeMeasurer) Measure(ctx context.Context, q api.Measure) []api.MeasuredLog {
	f.mu.Lock()
	f.now++
	f.most = max(f.most, f.now)
	f.mu.Unlock()
	defer func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.now--
	}()
	return f.answer(ctx, q)
}

// claimed is a cluster of brokers 1 and 2 with the topic t. It has one partition, whose leader is broker 1.
func claimed() *api.Claimed {
	return &api.Claimed{
		ID: self, Fence: epoch.Fence{Epoch: 5, Version: 5}, Settings: api.Settings{RetryAfter: 500},
		Brokers: []cluster.Broker{{ID: 1, Epoch: 10}, {ID: 2, Epoch: 11}},
		Topics: []api.TopicRead{{Name: "t", Partitions: []api.PartitionRead{
			{Number: 0, Assignment: partition.Assignment{Replicas: []int32{1, 2}}}}}},
		States: []api.StateRead{state(1, 3, 0, 1, 2)},
	}
}

func state(leader int32, leaderEpoch epoch.Leader, version epoch.Partition, members ...int32) api.StateRead {
	return api.StateRead{ID: partition.ID{Topic: "t"}, Exists: true, Zxid: 20, State: partition.State{ControllerEpoch: 4,
		LeaderAndISR: isr.LeaderAndISR{Leader: leader, LeaderEpoch: leaderEpoch, ISR: members, PartitionEpoch: version}}}
}

// rig is a term with fakes.
type rig struct {
	*Term
	store    *fakeStore
	channels *fakeChannels
	observer *fakeObserver
	measurer *fakeMeasurer
	err      error // what Run returned, after Done
}

func newRig(t *testing.T) *rig {
	r := &rig{store: &fakeStore{watch: make(chan error, 1)}, observer: &fakeObserver{}, measurer: &fakeMeasurer{}}
	r.Term = NewTerm(epoch.Fence{Epoch: 5, Version: 5}, r.store, r.observer)
	r.channels = &fakeChannels{t: t, gate: r.Open}
	r.SetChannels(r.channels)
	r.SetMeasurer(r.measurer)
	return r
}

// start runs the term. It is stopped at the end of the test, and synctest reports every goroutine that is left.
func (r *rig) start(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() { r.err = r.Run(ctx, func(*api.Claimed) {}) }()
	t.Cleanup(cancel)
	synctest.Wait()
}

// ended waits for the term's end and returns why.
func (r *rig) ended() error {
	<-r.Done()
	synctest.Wait()
	return r.err
}

func (r *rig) up(broker int32, e epoch.Broker, conn uint64) {
	r.Push(api.ChannelUp{Broker: broker, Epoch: e, Conn: conn})
	synctest.Wait()
}

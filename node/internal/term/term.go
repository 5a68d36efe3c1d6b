// Package term runs one claim of the controller role, with everything that lasts as long as it does: the controller's event loop, its
// channels to the brokers, the sampler, the registration for old brokers and the expiry of delegation tokens. Package role starts and ends
// it.
package term

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"baton/admin/metrics"
	"baton/admin/timeline"
	"baton/cluster"
	"baton/controller"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/controller/statelog"
	"baton/epoch"
	"baton/internal/waits"
	"baton/kafka/channel"
	"baton/kafka/leaderends"
	"baton/node/internal/batons"
	"baton/node/internal/brokers"
	"baton/node/internal/liveness"
	"baton/node/internal/logstart"
	"baton/node/internal/process"
	"baton/node/internal/record"
	"baton/node/internal/security"
	"baton/node/internal/session"
	"baton/partition"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// Options are the parts of the process that each term uses.
type Options struct {
	Env      process.Env
	Alarms   *record.Alarms
	Journal  record.Journal
	Losses   *record.Losses
	Security *security.Security
	Batons   *batons.Batons
	Brokers  *brokers.Registry
	Liveness *liveness.Monitor
	Samples  *leaderends.Book
	Stalls   *leaderends.Stalls
	Leaders  *leaderends.Leaders
	Disks    Disks
	Day      *timeline.Day
	States   *statelog.Writer              // nil: there is no state-change log
	Notes    func(epoch int32, n api.Note) // may be nil
	// HasConnection reports whether a leader has a connection to this Baton's endpoint.
	HasConnection func(leader int32) bool
	// StoppedInOrder reports whether the last stop of a broker was a controlled shutdown.
	StoppedInOrder func(broker int32) bool
	// BrokersChanged is called on the event loop when the image has other brokers.
	BrokersChanged func()
	// ShuttingDown is called when a broker has requested a controlled shutdown.
	ShuttingDown func(broker int32)
}

// Claim is a successful write of /controller.
type Claim struct {
	Session session.Session
	Fence   epoch.Fence
	Cleared *znode.Hold // the hold that the claim has deleted, if any
}

// Term is one claim of the controller role.
type Term struct {
	*controller.Term
	with    *Options
	claim   Claim
	store   session.Store
	claimed time.Time

	observer     *observer
	samples      *leaderends.Sampler
	registration *registration
	logStarts    *logstart.Memory

	loaded atomic.Bool   // the cluster is loaded
	over   chan struct{} // closed when the term and its duties have ended
	err    error         // why the term has ended; it is set before over is closed

	mu       sync.Mutex
	logNotes map[partition.ID][]logNote // what is known about the logs of each partition's replicas

	settingsMu sync.Mutex
	decidesBy  basis // of the settings that were last made for the machine
}

// New returns the term of a claim. It does nothing before Start.
func New(o *Options, c Claim) *Term {
	watcher, store := newObserver(o), c.Session.Store(c.Fence)
	watcher.isCurrent = c.Session.LeaseValid
	t := &Term{Term: controller.NewTerm(c.Fence, store, watcher), with: o, claim: c, store: store, claimed: time.Now(),
		observer: watcher, over: make(chan struct{}), logNotes: map[partition.ID][]logNote{}}
	watcher.term = t
	t.samples = t.newSampler()
	t.registration = t.newRegistration()
	t.logStarts = logstart.NewMemory(c.Session)
	t.SetChannels(channel.NewManager(t.channelConfig(), t.Push))
	t.SetMeasurer(measurer{o, t.samples})
	t.SetLogDirs(logDirs{t})
	return t
}

// Start runs the term until it fails, End is called or ctx ends. It returns at once.
func (t *Term) Start(ctx context.Context) {
	t.with.Env.Metrics.Claimed(int32(t.Fence().Epoch))
	// These duties start and end with the term.
	duties := []func(context.Context){t.samples.Run, t.registration.run, t.expireTokens, t.compareLogStarts, t.compareAwaitedStarts,
		t.followFullDisks, t.followSettings}
	during, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	for _, duty := range duties {
		running.Go(func() { duty(during) })
	}
	go func() {
		defer close(t.over)
		t.err = t.Run(ctx, t.prepare)
		stop()
		running.Wait()
		t.observer.close()
		t.with.Losses.EndTerm()
		t.with.Alarms.EndOffline(func(partition.ID) bool { return true }) // the next controller looks after them
		t.with.Alarms.End(record.OtherID)
	}()
}

// drainTime is how long the writes in flight may take when a term is ended cleanly.
const drainTime = 5 * time.Second

// Finish prepares a planned end: the open calls of admin clients end, and new ones wait. If the term continues, so do they.
func (t *Term) Finish(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, waits.OpenCallsMS*time.Millisecond)
	defer cancel()
	t.FinishCalls(ctx, waits.NewCallsMS*time.Millisecond)
}

// recordTime is how long the end of a term waits for the record of the elections that it leaves to the next controller.
const recordTime = waits.LastRecordMS * time.Millisecond

// recordAbandonedWaits reports a possible loss for each partition that still waits for a replica. Kafka's controller would leave no trace
// of it.
func (t *Term) recordAbandonedWaits() {
	if !t.loaded.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), recordTime)
	defer cancel()
	var elections []api.ElectionLoss
	if t.ViewMachine(ctx, func(m *planner.Machine) { elections = m.AbandonedWaits() }) != nil || len(elections) == 0 {
		return
	}
	if err := t.with.Losses.Abandoned(ctx, t.claim.Session, elections); err != nil {
		t.with.Env.Log.Warn("cannot record the possible losses of waiting partitions before the role is released", zap.Error(err))
	}
}

// End ends the term. With drain, any controller may follow, and the open calls and the writes in flight complete first. When it returns,
// no more frames are written.
func (t *Term) End(reason error, drain bool) {
	if drain {
		t.Finish(context.Background())
		t.recordAbandonedWaits()
	}
	ctx, cancel := context.WithTimeout(context.Background(), drainTime)
	defer cancel()
	t.Stop(ctx, reason, drain)
	<-t.over
}

// Over is closed when the term and its duties have ended.
func (t *Term) Over() <-chan struct{} { return t.over }

// Err returns why the term has ended. It may be called once Over is closed.
func (t *Term) Err() error { return t.err }

// Claimed returns when /controller was written.
func (t *Term) Claimed() time.Time { return t.claimed }

// Cleared returns the hold that the claim has deleted, or nil.
func (t *Term) Cleared() *znode.Hold { return t.claim.Cleared }

// Loaded reports whether the term has loaded the cluster.
func (t *Term) Loaded() bool {
	select {
	case <-t.Ready():
		return true
	default:
		return false
	}
}

// MayAct reports whether the term's image is current, so that it may answer and send requests.
func (t *Term) MayAct() bool { return gate(t, t.claim.Session)() }

// gate reports whether a frame may be started. A process that was suspended for longer than its session resumes with an expired lease,
// before it receives the session's expiry. It must not send anything then.
func gate(t interface{ Open() bool }, s interface{ LeaseValid() bool }) func() bool {
	return func() bool { return t.Open() && s.LeaseValid() }
}

// channelConfig is for the connections to the brokers.
func (t *Term) channelConfig() channel.Config {
	o := t.with
	c := o.Env.Config()
	return channel.Config{
		ControllerID: o.Env.ID(), Listener: c.ControllerListener(), InterBrokerListener: c.InterBrokerListener,
		Versions: func() channel.Versions {
			ibp := o.Brokers.Protocols().Cluster
			return channel.Versions{LeaderAndISR: ibp.LeaderAndIsr(), UpdateMetadata: ibp.UpdateMetadata(), StopReplica: ibp.StopReplica()}
		},
		RequestTimeout: c.RequestTimeout, ConnectTimeout: min(c.ControllerSocketTimeout, 10*time.Second),
		Gate: gate(t, t.claim.Session),
		OnVersions: func(broker int32, keys map[int16][2]int16) {
			o.Brokers.SawVersions(broker, keys)
			t.registration.sawVersions(broker, keys)
		},
		Dial: o.Security.Dial(c.ControllerListener()),
		AwaitLoss: func(ctx context.Context, b cluster.Broker) api.BrokerRefused {
			return o.Liveness.AwaitLoss(ctx, t.claim.Session, b)
		},
		Log: o.Env.Log.Named("channel"), Metrics: channelMetrics{o},
	}
}

// prepare adds the data of this process to the loaded cluster.
func (t *Term) prepare(loaded *api.Claimed) {
	o := t.with
	o.Env.Metrics.Claimed(int32(loaded.Fence.Epoch)) // loading may have raised it
	loaded.ID, loaded.Settings, loaded.Self = o.Env.ID(), t.firstSettings(), o.Batons.AsBroker()
	t.keepTopicIDs(loaded)
	o.Samples.Claimed(loaded)
	t.warnListeners(loaded)
	t.loaded.Store(true)
	o.Env.Metrics.ClaimPhase(metrics.PhaseLoad, time.Since(t.claimed))
}

// warnListeners logs the brokers' listeners that Baton does not have. Clients that use them cannot connect to the controller.
func (t *Term) warnListeners(loaded *api.Claimed) {
	missing := map[string]bool{}
	for _, b := range loaded.Brokers {
		for _, e := range b.Endpoints {
			if _, ok := loaded.Self.Endpoint(e.Listener); !ok && !missing[e.Listener] {
				missing[e.Listener] = true
				t.with.Env.Log.Warn("brokers publish a listener that this Baton does not serve; clients on it cannot reach the controller",
					zap.String("listener", e.Listener))
			}
		}
	}
}

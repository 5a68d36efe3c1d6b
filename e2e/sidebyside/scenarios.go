package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/e2e/kafka"
)

// scenario is what controllers play. Each begins with all replicas in sync and the first ones leading.
type scenario struct {
	name string
	what string
	play func(*rig, context.Context) error
}

// scenarios in the order in which they are played; those that create topics, which stay, come last.
var scenarios = []scenario{
	{"failover", "the role is claimed anew, by the process that had it", (*rig).failover},
	{"warm", "the same by another Baton, which was standing by", standbyScenario((*rig).warmFailover)},
	{"midway", "the same when half of the states of a lost broker are written", standbyScenario((*rig).failoverMidway)},
	{"lost", "a broker's session ends", func(r *rig, ctx context.Context) error { return r.lost(ctx, "broker lost", 1) }},
	{"zookeeper", "ZooKeeper alone gets the same writes, in transactions that are encoded before", (*rig).zooKeeperAlone},
	{fresh, "a broker's session ends on a ZooKeeper that has just started, syncs to disk and has the flags of Kafka's start script", (*rig).lostFresh},
	{"two", "two brokers' sessions end, 100 ms apart", func(r *rig, ctx context.Context) error { return r.lost(ctx, "two brokers lost", 2) }},
	{"shutdown", "a broker asks to be shut down", (*rig).controlledShutdown},
	{"rolling", "each broker is shut down, starts again and returns to the ISRs", (*rig).rollingRestart},
	{"reassign", "one replica of -storm partitions moves to another broker", (*rig).reassignment},
	{"preferred", "half of all partitions go home to their preferred leaders", (*rig).preferred},
	{"alter", "AlterPartition of one partition, while nothing happens and while a broker is lost", (*rig).alterPartition},
	{"memory", "live heap after a garbage collection, at rest", (*rig).memory},
	{"restart", "all brokers restart: they crash, and start again when the controller has dealt with that", (*rig).clusterRestart},
	{"outage", "ZooKeeper stops answering until all sessions have expired; no broker stops", (*rig).zooKeeperOutage},
	{"one", "one topic of -storm partitions is created", (*rig).oneTopic},
	{"many", "-storm topics of one partition are created at once", (*rig).manyTopics},
	{"each", "the same, one after the other", (*rig).eachTopic},
	{"watched", "a Baton compares the decisions of Kafka's controller about a lost broker, and takes over", (*rig).watched},
}

// play runs the chosen scenarios, one after the other.
func (r *rig) play(ctx context.Context) error {
	if !r.fresh {
		if err := r.warmUp(ctx); err != nil {
			return fmt.Errorf("the round that does not count: %w", err)
		}
	}
	if r.who.job {
		if err := r.startJob(ctx); err != nil {
			return fmt.Errorf("starting the job: %w", err)
		}
	}
	for _, s := range scenarios {
		if !slices.Contains(r.scenarios, s.name) || !r.who.plays(s.name) {
			continue
		}
		for range max(1, r.repeat) {
			limited, cancel := r.limited(ctx)
			err := s.play(r, limited)
			cancel()
			if err != nil {
				return fmt.Errorf("scenario %s: %w", s.name, err)
			}
		}
	}
	return nil
}

// warmUp has ZooKeeper write, and the loss of a broker dealt with, before it counts: ZooKeeper is a JVM, as Kafka's controller is, and is many
// times slower at what it does for the first time. With one controller it has done it a hundred thousand times by then, with the other one hardly ever.
func (r *rig) warmUp(ctx context.Context) error {
	report, compared := r.report, r.compared
	r.report, r.compared = func(result) {}, false // reading all states takes longer than the scenario
	defer func() { r.report, r.compared = report, compared }()
	ctx, cancel := r.limited(ctx)
	defer cancel()
	for range warmUpRounds {
		if err := r.zooKeeperAlone(ctx); err != nil {
			return err
		}
		if err := r.lost(ctx, "warm-up", 1); err != nil {
			return err
		}
		if !r.who.baton { // it takes twenty times as long, and its JVM and ZooKeeper's are warm after one
			break
		}
	}
	return nil
}

// warmUpRounds: ZooKeeper still compiles during the second loss of a broker, which then takes it twice as long.
const warmUpRounds = 2

// limited bounds a scenario.
func (r *rig) limited(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, 5*time.Minute+time.Duration(r.partitions)*time.Millisecond)
}

func (r *rig) failover(ctx context.Context) error { return r.setBack(ctx, r.inOrder) }

func (r *rig) inOrder(i int) state { return r.layout.initial(i, r.begun) }

// clean sets all back if a scenario before has changed it.
func (r *rig) clean(ctx context.Context) error {
	if !r.dirty {
		return r.readyStandby(ctx)
	}
	return r.setBack(ctx, r.inOrder)
}

// setBack writes all states anew, and has the role claimed anew: the clock runs from the end of the last claim until the last
// stub was told of everything.
func (r *rig) setBack(ctx context.Context, of func(i int) state) error {
	r.begun++
	if err := r.stopStandby(ctx); err != nil {
		return err
	}
	if err := r.layout.reset(ctx, r.conn, of); err != nil {
		return err
	}
	if err := r.done(ctx); err != nil {
		return err
	}
	before, err := r.controllerEpoch()
	if err != nil {
		return err
	}
	if err := r.timed(ctx, "failover", r.partitions, nil, func() error { return r.vacate(ctx) }, r.everything(before)); err != nil {
		return err
	}
	r.dirty = false
	return errors.Join(r.phases(ctx, "failover", "claim"), r.startStandby(ctx), r.jobRuns(ctx), r.waitIdle(ctx), r.readyStandby(ctx))
}

// done waits until the controller has dealt with all that has happened, as it answers this after that. Kafka's own one that loses the
// role while it is still taking it over resigns and never stands again: it had yet to look at its own znode, and does not find it.
func (r *rig) done(ctx context.Context) error {
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.TimeoutMillis = 120_000
	resp, err := kafka.Ask(ctx, r.process.addr, req)
	if err != nil {
		return err
	}
	if code := resp.(*kmsg.ListPartitionReassignmentsResponse).ErrorCode; code != 0 {
		return fmt.Errorf("listing reassignments, to wait for the controller: error %d", code)
	}
	return nil
}

// waitIdle waits until ZooKeeper has been asked next to nothing for a while, and no stub was told anything: who has lost the role may still be reading, and who has it sets
// its watches when it has told the brokers.
func (r *rig) waitIdle(ctx context.Context) error {
	const during = 3 * time.Second
	much := int64(max(100, r.partitions/1000)) // a large cluster is looked over all the time
	last, busy := int64(0), time.Now()
	return kafka.Eventually(ctx, "ZooKeeper to have little to do", func(ctx context.Context) (bool, error) {
		var u usage
		u.process, u.zk = r.process, r.zooKeeper.ZooKeeper
		if err := u.count(ctx); err != nil {
			return false, err
		}
		if u.requests-last > much {
			busy = time.Now()
		}
		last = u.requests
		for _, s := range r.stubs {
			s.mu.Lock()
			if s.last.After(busy) {
				busy = s.last
			}
			s.mu.Unlock()
		}
		return time.Since(busy) > during, nil
	})
}

// toLose are the stubs to which something happens.
func (r *rig) toLose(n int) []*stub { return r.stubs[len(r.stubs)-n:] }

// without are the goals that brokers lead nothing, and are in no ISR; affected is how many partitions that is about.
func (r *rig) without(gone []*stub) (affected int, goals []*goal) {
	leads := func(i int) bool {
		return slices.ContainsFunc(gone, func(s *stub) bool { return s.id == r.layout.first(i) })
	}
	has := func(i int) bool {
		return slices.ContainsFunc(gone, func(s *stub) bool { return r.layout.has(i, s.id) })
	}
	for i := range r.layout.total() {
		if has(i) {
			affected++
		}
	}
	next := func(i int) int32 { // all replicas are in sync
		replicas := r.layout.replicas(i)
		return replicas[slices.IndexFunc(replicas, func(id int32) bool { return !slices.ContainsFunc(gone, func(s *stub) bool { return s.id == id }) })]
	}
	alive := func(_ int, h *sentState) bool {
		return h.leader >= 0 && !slices.ContainsFunc(gone, func(s *stub) bool { return s.id == h.leader })
	}
	return affected, []*goal{{
		name:  "new leaders",
		needs: func(id int32, i int) (bool, bool) { return leads(i) && r.layout.has(i, id), leads(i) },
		met:   alive,
	}, {
		name:  leadersKnow,
		needs: func(id int32, i int) (bool, bool) { return leads(i) && id == next(i), false },
		met:   alive,
	}, {
		name:  clientsKnow,
		needs: func(_ int32, i int) (bool, bool) { return false, leads(i) },
		met:   alive,
	}, {
		name:  "all",
		needs: func(id int32, i int) (bool, bool) { return has(i) && r.layout.has(i, id), has(i) },
		met: func(_ int, h *sentState) bool {
			return !slices.ContainsFunc(gone, func(s *stub) bool { return h.inSync(s.id) })
		},
	}}
}

// The milestones after a broker is lost: all new leaders have their LeaderAndIsr, and the metadata of all live brokers names live leaders only.
const (
	leadersKnow = "new leaders know"
	clientsKnow = "metadata names live leaders only"
	clientsFind = "clients find a new leader, mean" // the same for one partition and one broker
)

// fresh is the scenario that has a cluster to itself, because it needs another ZooKeeper.
const fresh = "fresh"

// lostFresh loses a broker just after ZooKeeper has started: its JVM has not compiled anything yet.
func (r *rig) lostFresh(ctx context.Context) error {
	if err := r.stopStandby(ctx); err != nil { // it could claim when sessions expire
		return err
	}
	for _, s := range r.zooKeeper.Servers {
		if err := s.Restart(ctx); err != nil {
			return err
		}
	}
	// The controller's session may have expired while ZooKeeper was away. Then it claims the role again.
	err := kafka.Eventually(ctx, "the controller to control the cluster on the new ZooKeeper", func(ctx context.Context) (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second) // without a controller, the answer may take minutes
		defer cancel()
		_, err := r.claimedAt()
		if err == nil {
			err = r.done(ctx)
		}
		return err == nil, err
	})
	if err != nil {
		return err
	}
	for _, s := range r.stubs {
		switch registered, err := s.registered(r.conn); {
		case err != nil:
			return err
		case !registered: // on a busy machine, ZooKeeper may have been away for longer than the session's time-out
			s.leave()
			if err := s.register(); err != nil {
				return err
			}
			r.dirty = true
		}
	}
	if err := r.settled(ctx); err != nil {
		return err
	}
	return r.lost(ctx, "broker lost, "+freshZooKeeper, 1)
}

const freshZooKeeper = "fresh ZooKeeper"

// lost ends the sessions of some brokers, a tenth of a second apart.
func (r *rig) lost(ctx context.Context, name string, n int) error {
	if err := r.clean(ctx); err != nil {
		return err
	}
	gone := r.toLose(n)
	affected, goals := r.without(gone)
	r.dirty = true
	err := r.timed(ctx, name, affected, gone, func() error {
		var pause <-chan time.Time
		for _, v := range gone {
			if pause != nil {
				<-pause
			}
			pause = time.After(100 * time.Millisecond)
			v.leave()
		}
		return nil
	}, goals...)
	if err != nil {
		return err
	}
	if n == 1 {
		if err := r.phases(ctx, name, "broker_lost"); err != nil {
			return err
		}
	}
	// Who hears of both at once may elect once where the other does so twice.
	if err := r.same(ctx, name, n == 1); err != nil {
		return err
	}
	return r.rejoin(ctx, gone)
}

// phases are what Baton itself says of its last work of a kind: how long after it had the event, all was decided, and the first
// broker had answered that it knows.
func (r *rig) phases(ctx context.Context, name, trigger string) error {
	if !r.who.baton {
		return nil
	}
	_, text, err := r.process.baton.Get(ctx, "/metrics")
	if err != nil {
		return err
	}
	for _, phase := range []string{"read", "decide", "write", "first_told", "last_told"} {
		if v, ok := metric(text, fmt.Sprintf("baton_phase_seconds{phase=%q,trigger=%q}", phase, trigger)); ok {
			r.report(result{Scenario: name + ", Baton's own " + phase, Seconds: v})
		}
	}
	return nil
}

// rejoin registers stubs again and waits until they were told of everything: a controller that is not done with their leave would
// write into what is set back next.
func (r *rig) rejoin(ctx context.Context, back []*stub) error {
	known := &goal{name: "rejoin",
		needs: func(id int32, _ int) (bool, bool) {
			return false, slices.ContainsFunc(back, func(s *stub) bool { return s.id == id })
		},
		met: func(int, *sentState) bool { return true }}
	r.begin(nil, known)
	for _, v := range back {
		if err := v.register(); err != nil {
			return err
		}
	}
	_, err := r.wait(ctx, known)
	return err
}

func (r *rig) controlledShutdown(ctx context.Context) error {
	if err := r.clean(ctx); err != nil {
		return err
	}
	gone := r.toLose(1)
	v := gone[0]
	affected, goals := r.without(gone)
	r.dirty = true
	var answered time.Duration
	err := r.timed(ctx, "controlled shutdown", affected, gone, func() error {
		defer func(begun time.Time) { answered = time.Since(begun) }(time.Now())
		return r.askToShutDown(ctx, v)
	}, goals...)
	if err != nil {
		return err
	}
	r.report(result{Scenario: "controlled shutdown, answered", Seconds: answered.Seconds()})
	if err := r.same(ctx, "controlled shutdown", true); err != nil {
		return err
	}
	v.leave()
	return r.rejoin(ctx, gone)
}

func (r *rig) askToShutDown(ctx context.Context, s *stub) error {
	req := kmsg.NewPtrControlledShutdownRequest()
	req.Version, req.BrokerID, req.BrokerEpoch = 3, s.id, s.epoch.Load()
	resp, err := kafka.Ask(ctx, r.process.addr, req)
	if err != nil {
		return err
	}
	if a := resp.(*kmsg.ControlledShutdownResponse); a.ErrorCode != 0 || len(a.PartitionsRemaining) > 0 {
		return fmt.Errorf("error %d, %d partitions remain", a.ErrorCode, len(a.PartitionsRemaining))
	}
	return nil
}

// preferred begins with half of the partitions led by their second replica.
func (r *rig) preferred(ctx context.Context) error {
	err := r.setBack(ctx, func(i int) state {
		s := r.inOrder(i)
		if i%2 == 0 {
			s.Leader = s.ISR[1]
		}
		return s
	})
	if err != nil {
		return err
	}
	home := &goal{name: "all",
		needs: func(id int32, i int) (bool, bool) {
			moves := i < r.layout.partitions && i%2 == 0
			return moves && r.layout.has(i, id), moves
		},
		met: func(i int, h *sentState) bool { return h.leader == r.layout.first(i) }}
	r.dirty = true
	err = r.timed(ctx, "preferred election", r.partitions/2, nil, func() error {
		req := kmsg.NewPtrElectLeadersRequest()
		req.Version, req.Topics, req.TimeoutMillis = 2, nil, 280_000
		resp, err := kafka.Ask(ctx, r.process.addr, req)
		if err != nil {
			return err
		}
		if a := resp.(*kmsg.ElectLeadersResponse); a.ErrorCode != 0 {
			return fmt.Errorf("error %d", a.ErrorCode)
		}
		return nil
	}, home)
	if err != nil {
		return err
	}
	return r.same(ctx, "preferred election", true)
}

// memory counts what is live, of all that is there by then.
func (r *rig) memory(ctx context.Context) error {
	if err := r.clean(ctx); err != nil {
		return err
	}
	live, err := r.process.liveHeap(ctx)
	if err != nil {
		return err
	}
	now, _, err := memory(r.process.pid)
	if err != nil {
		return err
	}
	r.report(result{Scenario: "memory at rest", LiveHeap: live, RSS: now, Affected: r.layout.total()})
	return nil
}

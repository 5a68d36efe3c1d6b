package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/e2e/kafka"
)

// scenario is what controllers play. Each begins with all replicas in sync and the first ones leading.
type scenario struct {
	name string
	what string
	play func(*rig, context.Context) error
}

// scenarios in the order in which they are played.
var scenarios = []scenario{
	{"failover", "the role is claimed anew, by the process that had it", (*rig).failover},
	{"warm", "the same by another Baton, which was standing by", (*rig).warmFailover},
	{"lost", "a broker's session ends", (*rig).lost},
	{"shutdown", "a broker asks to be shut down", (*rig).controlledShutdown},
	{"topics", "many topics and a large one are created and deleted; under Baton also while a broker crashes", (*rig).topics},
	{"restart", "all brokers restart: they crash, and start again when the controller has dealt with that", (*rig).clusterRestart},
	{"outage", "ZooKeeper stops answering until all sessions have expired; no broker stops", (*rig).zooKeeperOutage},
	{memoryScenario, "Baton's memory and processor time: idle, in three failovers, without a broker, with open pages", (*rig).memoryOfBaton},
}

// play runs the chosen scenarios, one after the other.
func (r *rig) play(ctx context.Context) error {
	if err := r.warmUp(ctx); err != nil {
		return fmt.Errorf("the round that does not count: %w", err)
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
	if slices.Equal(r.scenarios, []string{memoryScenario}) { // it measures nothing that depends on ZooKeeper's speed
		return nil
	}
	report, compared := r.report, r.compared
	r.report, r.compared = func(result) {}, false // reading all states takes longer than the scenario
	defer func() { r.report, r.compared = report, compared }()
	ctx, cancel := r.limited(ctx)
	defer cancel()
	for range warmUpRounds {
		if err := r.warmUpZooKeeper(ctx); err != nil {
			return err
		}
		if err := r.lost(ctx); err != nil {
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
	return context.WithTimeout(ctx, 5*time.Minute+2*r.idleTime+time.Duration(r.partitions)*10*time.Millisecond+
		time.Duration(r.newTopics)*100*time.Millisecond)
}

func (r *rig) inOrder(i int) state { return r.layout.initial(i, r.begun) }

// clean sets all back if a scenario before has changed it.
func (r *rig) clean(ctx context.Context) error {
	if !r.dirty {
		return r.readyStandby(ctx)
	}
	return r.failover(ctx)
}

// failover writes all states anew, and has the role claimed anew: the clock runs from the end of the last claim until the last
// stub was told of everything.
func (r *rig) failover(ctx context.Context) error {
	r.begun++
	if err := r.stopStandby(ctx); err != nil {
		return err
	}
	if err := r.layout.reset(ctx, r.conn, r.inOrder); err != nil {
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

// toLose is the stub to which something happens.
func (r *rig) toLose() *stub { return r.stubs[len(r.stubs)-1] }

// without are the goals that a broker leads nothing, and is in no ISR; affected is how many partitions that is about.
func (r *rig) without(broker int32) (affected int, goals []*goal) {
	leads := func(i int) bool { return r.layout.first(i) == broker }
	has := func(i int) bool { return r.layout.has(i, broker) }
	for i := range r.layout.total() {
		if has(i) {
			affected++
		}
	}
	next := func(i int) int32 { return r.layout.replicas(i)[1] } // all replicas are in sync
	alive := func(_ int, h *sentState) bool { return h.leader >= 0 && h.leader != broker }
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
		met:   func(_ int, h *sentState) bool { return !h.inSync(broker) },
	}}
}

// The milestones after a broker is lost: all new leaders have their LeaderAndIsr, and the metadata of all live brokers names live leaders only.
const (
	leadersKnow = "new leaders know"
	clientsKnow = "metadata names live leaders only"
	clientsFind = "clients find a new leader, mean" // the same for one partition and one broker
)

// lost ends the session of a broker.
func (r *rig) lost(ctx context.Context) error {
	const name = "broker lost"
	if err := r.clean(ctx); err != nil {
		return err
	}
	s := r.toLose()
	affected, goals := r.without(s.id)
	r.dirty = true
	if err := r.timed(ctx, name, affected, []*stub{s}, func() error { s.leave(); return nil }, goals...); err != nil {
		return err
	}
	if err := r.phases(ctx, name, "broker_lost"); err != nil {
		return err
	}
	if err := r.same(ctx, name); err != nil {
		return err
	}
	return r.rejoin(ctx, s)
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

// rejoin registers a stub again and waits until it has all metadata. A controller that still handles its loss would overwrite the
// states that the next scenario begins with.
func (r *rig) rejoin(ctx context.Context, s *stub) error {
	known := &goal{name: "rejoin",
		needs: func(id int32, _ int) (bool, bool) { return false, id == s.id },
		met:   func(int, *sentState) bool { return true }}
	r.begin(nil, known)
	if err := s.register(); err != nil {
		return err
	}
	_, err := r.wait(ctx, known)
	return err
}

func (r *rig) controlledShutdown(ctx context.Context) error {
	if err := r.clean(ctx); err != nil {
		return err
	}
	v := r.toLose()
	affected, goals := r.without(v.id)
	r.dirty = true
	var answered time.Duration
	err := r.timed(ctx, "controlled shutdown", affected, []*stub{v}, func() error {
		defer func(begun time.Time) { answered = time.Since(begun) }(time.Now())
		return r.askToShutDown(ctx, v)
	}, goals...)
	if err != nil {
		return err
	}
	r.report(result{Scenario: "controlled shutdown, answered", Seconds: answered.Seconds()})
	if err := r.same(ctx, "controlled shutdown"); err != nil {
		return err
	}
	v.leave()
	return r.rejoin(ctx, v)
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

package sim

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"baton/node"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

// In these seeds, one or two faults last for more than a minute, and then all writes work for more than a minute. verdict_judge_test.go
// compares the verdicts with a producer. A seed has few faults, because one cause of errors would hide a wrong verdict about another.

const (
	seenLoopWithWrites    = "crash loop of a broker that serves clients between its crashes"
	seenLoopWithoutWrites = "crash loop of a broker that never opens its logs"
	seenForeignLog        = "log with another topic id"
	seenSlowStart         = "broker that needs more than a minute to open its logs"
	seenFailedDir         = "failed log directory"
	seenIdleController    = "controller that does nothing"
)

const (
	// controllerBroker has no replicas and never fails. It is the only broker that claims the role.
	controllerBroker = 4
	// singleTopic has one partition with one replica.
	singleTopic = "s"
)

func TestVerdictSeeds(t *testing.T) {
	expected := []string{seenLoopWithWrites, seenLoopWithoutWrites, seenForeignLog, seenSlowStart, seenFailedDir, seenIdleController}
	for _, r := range []writeResult{writeWorks, leaderMissing, leaderRefuses, isrTooSmall} {
		expected = append(expected, comparisonOf(activeSource, r), comparisonOf(watchingSource, r))
	}
	family{runVerdicts, tier.Pick(6, 100, 300), 8}.search(t).Expect(t, 100, expected...)
}

// Without a standby cache, a watching Baton takes no samples.
func TestVerdictSeedsWithoutACache(t *testing.T) {
	tier.Need(t, tier.CI)
	run := func(cfg Config) Result {
		return runVerdictsWith(cfg, "standby.image=cold\n", (*judged).faultsOfProducers)
	}
	family{run, tier.Pick(3, 20, 100), 2}.search(t).Expect(t, 100, comparisonOf(watchingSource, leaderRefuses))
}

// The faults of these seeds spare producers on the brokers' own listener.
func TestVerdictSeedsOfConsumers(t *testing.T) {
	var expected []string
	for _, r := range []writeResult{writeWorks, consumerRefused, consumerBlocked, listenerLacks} {
		expected = append(expected, comparisonOf(activeSource, r), comparisonOf(watchingSource, r))
	}
	run := func(cfg Config) Result {
		return runVerdictsWith(cfg, "standby.image="+[]string{"warm", "warm", "cold"}[cfg.Seed%3]+"\n", (*judged).faultsOfConsumers)
	}
	family{run, tier.Pick(3, 100, 300), 8}.search(t).Expect(t, 100, expected...)
}

// In this seed, a restarted Baton gets the role some seconds after its start.
func TestLateClaimAwaitsTheLeaders(t *testing.T) { checkVerdictSeeds(t, 403829453) }

// In these seeds, the watching Baton restarts while a leader refuses, or has crashed.
func TestNewBatonAsksTheLeadersBeforeItsVerdict(t *testing.T) { checkVerdictSeeds(t, 75, 83) }

// In this seed, a Baton claims the role while it makes a verdict.
func TestAClaimingBatonAsksTheLeaders(t *testing.T) { checkVerdictSeeds(t, 183761016) }

// In this seed, a leader that refuses loses its partition while a Baton without a cache waits to ask it again.
func TestARefusalOutlastsItsLeader(t *testing.T) {
	run := func(cfg Config) Result {
		return runVerdictsWith(cfg, "standby.image=cold\n", (*judged).faultsOfProducers)
	}
	if r := runSeed(t, Config{Seed: 183761011}, run); r.Err != nil {
		t.Error(r.Err)
	}
}

func checkVerdictSeeds(t *testing.T, seeds ...uint64) {
	t.Helper()
	for _, seed := range seeds {
		if r := runSeed(t, Config{Seed: seed}, runVerdicts); r.Err != nil {
			t.Errorf("seed %d: %v\n  trace: %s", seed, r.Err, traceFile(seed))
		}
	}
}

// judged is a cluster with an active and a watching Baton, whose verdicts are compared with a producer.
type judged struct {
	*world
	watcher atomic.Pointer[watcher] // nil while it restarts
	image   string                  // the line with standby.image for both Batons
	judge   *verdicts
	focus   partition.ID // the faults hit its replicas

	kinds  events    // of faults
	until  time.Time // when the faults end
	faults sync.WaitGroup
	hit    map[*machine]bool // the brokers that have a fault
}

func runVerdicts(cfg Config) Result {
	return runVerdictsWith(cfg, "standby.image=warm\n", (*judged).faultsOfProducers)
}

func runVerdictsWith(cfg Config, image string, faults func(*judged) events) Result {
	v := &verdicts{wrong: map[string]bool{}, seen: experience{}}
	rng := rand.New(rand.NewPCG(cfg.Seed, 61))
	w := &world{cfg: cfg, rng: rng, variety: &variety{releases: []string{oneOf(rng, "3.9.1", "3.9.1", "3.3.2", "2.8.2", "2.4.1")}},
		mix: mix{brokers: controllerBroker, batons: 1, minISR: 1 + rng.IntN(2)}}
	w.layout = layout{timing: calmBrokers, waits: judge.Limits{Short: minWait, Long: longWait}, clients: noProducer,
		created: map[partition.ID][]int32{{Topic: topicName}: {1, 2, 3}}, equip: func(o *simbroker.Options) {
			o.Listeners = bothListeners(o.ID)
			if reportSession(o); o.ID == controllerBroker {
				o.Election, o.Transactions = func(simbroker.Elected) {}, v.transactions
			}
		}}
	w.timing.lag, w.timing.request = 3*w.timing.session, 8*time.Second
	w.settings, w.imbalanceCheck = "leader.rebalance.settled.ms=0\n", oneOf(rng, 10, 300)
	j := &judged{world: w, focus: partition.ID{Topic: oneOf(rng, topicName, pairTopic, singleTopic, singleTopic)}, hit: map[*machine]bool{}}
	j.image = image + "verdict.ignored.listeners=" + clientListener + "\n" // the Batons do not publish it
	w.settings += j.image
	switch first := rng.Int32N(3); j.focus.Topic {
	case pairTopic:
		w.created[j.focus] = []int32{first + 1, (first+1)%3 + 1}
	case singleTopic:
		w.created[j.focus] = []int32{first + 1}
		if cfg.Seed%2 == 0 { // otherwise a broker with a foreign log is not elected, and no leader refuses under Baton
			w.settings += "log.comparison.wait.ms=0\n"
		}
	}
	v.world, v.nodes, j.judge, j.kinds = w, j.nodes, v, faults(j)
	return w.run(j.schedule)
}

func (j *judged) nodes() (all []*node.Node) {
	if p := j.batons[0].running.Load(); p != nil {
		all = append(all, p.node)
	}
	if x := j.watcher.Load(); x != nil {
		all = append(all, x.node)
	}
	return all
}

func (j *judged) schedule(ctx context.Context) error {
	if j.focus.Topic == singleTopic {
		if err := j.configure(ctx, "topics/"+singleTopic, func(set map[string]string) { set["min.insync.replicas"] = "1" }); err != nil {
			return err
		}
	}
	j.replaceWatcher(ctx, nil)
	j.wg.Go(func() { j.judge.run(ctx) })
	j.wg.Go(func() { j.judge.transact(ctx, j.focus) })
	time.Sleep(10*time.Second + upTo(j.rng, 10*time.Second))

	j.until = time.Now().Add(80*time.Second + upTo(j.rng, 50*time.Second))
	j.trace.add("step: the focus is %v on %v, and the faults last for %v", j.focus, j.created[j.focus], time.Until(j.until))
	meanwhile := events{{2, nothing}, {1, j.replaceWatcher}, {1, j.restartActive}}
	if j.rng.IntN(4) == 0 { // a broker takes the role. It elects no leader and informs no broker, like a controller that hangs
		j.count(seenIdleController, 1)
		j.stopBaton(j.batons[0])
		meanwhile = events{{1, nothing}, {1, j.replaceWatcher}, {2, func(context.Context, *rand.Rand) { j.restartBaton(j.batons[0]) }}}
	}
	for range 1 + j.rng.IntN(2) {
		j.kinds.draw(j.rng).happen(ctx, ownNumbers(j.rng))
		time.Sleep(upTo(j.rng, 10*time.Second))
	}
	j.routine(ctx, time.Until(j.until), meanwhile)
	j.restartBaton(j.batons[0])
	j.faults.Wait()

	j.trace.add("step: the faults have ended")
	for began := time.Now(); !j.judge.allWork(); time.Sleep(time.Second) {
		if time.Since(began) > healsWithin {
			return judge.C.Errorf("writes still fail %v after the faults: %+v", healsWithin, j.history.Partitions())
		}
	}
	time.Sleep(evidenceTime)
	j.routine(ctx, 20*time.Second, events{{1, nothing}, {1, j.replaceWatcher}, {1, j.restartActive}, {2, j.shutDown}})
	return j.broken()
}

func (j *judged) faultsOfProducers() events {
	return events{{2, j.stayOffline}, {2, j.crashLoop}, {1, j.crashWhileStarting}, {3, j.foreignLogs}, {1, j.startSlowly}, {1, j.failDir}}
}

func nothing(context.Context, *rand.Rand) {}

// routine lets some time pass, and one event happen in it.
func (j *judged) routine(ctx context.Context, lasts time.Duration, all events) {
	end := time.Now().Add(lasts)
	time.Sleep(upTo(j.rng, lasts))
	all.draw(j.rng).happen(ctx, ownNumbers(j.rng))
	time.Sleep(time.Until(end))
}

func (j *judged) replaceWatcher(ctx context.Context, _ *rand.Rand) {
	if old := j.watcher.Swap(nil); old != nil {
		j.trace.add("step: the watching Baton restarts")
		old.stop()
		<-old.done
	}
	x, err := j.startWatcher(ctx, controllerBroker, j.image)
	if err != nil {
		j.violate(judge.A, "starting the watching Baton: %v", err)
	}
	j.watcher.Store(x)
}

// restartActive leaves the first Baton with nothing but what it has stored.
func (j *judged) restartActive(_ context.Context, r *rand.Rand) {
	oneOf(r, j.killBaton, j.stopBaton)(j.batons[0])
	time.Sleep(time.Second + upTo(r, 3*time.Second))
	j.restartBaton(j.batons[0])
}

// shutDown moves the leaders of one broker in the ordinary way.
func (j *judged) shutDown(ctx context.Context, r *rand.Rand) {
	j.stop(ctx, j.machine(oneOf(r, j.created[j.focus]...)))
}

// afflict runs a fault on a replica of the focus that has none yet, or on all such replicas. A fault leaves its broker without a process,
// and afflict starts it again.
func (j *judged) afflict(ctx context.Context, r *rand.Rand, fault func(*machine, *rand.Rand)) {
	spared := slices.DeleteFunc(j.running(j.created[j.focus]), func(m *machine) bool { return j.hit[m] })
	if len(spared) > 0 && r.IntN(3) > 0 {
		spared = []*machine{oneOf(r, spared...)}
	}
	for _, m := range spared {
		own := ownNumbers(r)
		j.hit[m] = true
		j.faults.Go(func() {
			fault(m, own)
			j.restart(ctx, m)
			m.await(ctx, true)
		})
	}
}

func (j *judged) awaitEnd() { time.Sleep(time.Until(j.until)) }

// kill ends a broker, also one that is starting.
func (j *judged) kill(ctx context.Context, m *machine) {
	j.switchOff(m)
	m.await(ctx, false)
}

func (j *judged) stayOffline(ctx context.Context, r *rand.Rand) {
	j.afflict(ctx, r, func(m *machine, r *rand.Rand) {
		if r.IntN(2) == 0 {
			j.stop(ctx, m)
		} else {
			j.crash(m, noLoss)
		}
		j.awaitEnd()
		m.await(ctx, false)
	})
}

func (j *judged) crashLoop(ctx context.Context, r *rand.Rand) {
	j.afflict(ctx, r, func(m *machine, r *rand.Rand) {
		j.count(seenLoopWithWrites, 1)
		j.loop(ctx, m, r, oneOf[time.Duration](r, 3, 30)*time.Second)
	})
}

func (j *judged) crashWhileStarting(ctx context.Context, r *rand.Rand) {
	j.afflict(ctx, r, func(m *machine, r *rand.Rand) {
		j.count(seenLoopWithoutWrites, 1)
		m.loadsUntil.Store(j.until.Add(runLimit).UnixNano())
		j.loop(ctx, m, r, oneOf[time.Duration](r, 3, 30)*time.Second)
		m.loadsUntil.Store(0)
	})
}

// loop starts a broker after each crash, as a service manager does.
func (j *judged) loop(ctx context.Context, m *machine, r *rand.Rand, longestRun time.Duration) {
	for j.kill(ctx, m); time.Now().Before(j.until); j.kill(ctx, m) {
		time.Sleep(upTo(r, 10*time.Second))
		j.restart(ctx, m)
		m.await(ctx, true)
		time.Sleep(min(upTo(r, longestRun), time.Until(j.until)))
	}
}

// foreignLogs restarts brokers with another topic id in their log of the focus. From Kafka 3.0 on, they then refuse to lead or follow.
func (j *judged) foreignLogs(ctx context.Context, r *rand.Rand) {
	j.afflict(ctx, r, func(m *machine, _ *rand.Rand) {
		j.count(seenForeignLog, 1)
		j.kill(ctx, m)
		own := m.b.Disk().SwapTopicID(j.focus, [16]byte{15: 5})
		j.restart(ctx, m)
		j.awaitEnd()
		j.kill(ctx, m)
		m.b.Disk().SwapTopicID(j.focus, own)
	})
}

func (j *judged) startSlowly(ctx context.Context, r *rand.Rand) {
	j.afflict(ctx, r, func(m *machine, _ *rand.Rand) {
		j.count(seenSlowStart, 1)
		m.loadsUntil.Store(j.until.UnixNano())
		j.kill(ctx, m)
	})
}

func (j *judged) failDir(ctx context.Context, r *rand.Rand) {
	j.afflict(ctx, r, func(m *machine, _ *rand.Rand) {
		j.count(seenFailedDir, 1)
		j.trace.add("step: the log directory of %v fails on %s: %s", j.focus, m.host, errText(m.failDir(m.b.DirOf(j.focus.Topic, 0))))
		j.awaitEnd()
		j.kill(ctx, m)
		m.b.Disk().Repair()
	})
}

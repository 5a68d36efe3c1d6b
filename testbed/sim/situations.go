package sim

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"baton/internal/waits"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/zkhistory"
)

// Situations: combinations of faults that last, so that the yardstick (yardstick.go) can tell whether Baton waits longer than Kafka's controller.
// A run has at most one, in some runs after all earlier faults have ended. It has its own random numbers, like misleading.

// situation is a combination of faults. It returns when Baton has had enough time to react; heal ends the faults.
type situation struct {
	name string
	run  func(*world, context.Context, *rand.Rand)
	// more is how much longer Baton may take than after other faults. Kafka's controller would not help at all, or the fault cannot happen to it.
	more time.Duration
	// join is how much longer replicas may take to join an ISR.
	join time.Duration
}

var situations = []situation{
	{name: "dead-for-long", run: (*world).deadForLong},
	{name: "one-stays-away", run: (*world).oneStaysAway},
	{name: "failed-directory", run: (*world).failedDirectory},
	{name: "unknown-broker", run: (*world).unknownBroker},
	{name: "offline-target", run: (*world).offlineTarget},
	{name: "active-baton-apart", run: (*world).activeBatonApart},
	{name: "active-baton-unreachable", run: (*world).activeBatonUnreachable, join: waits.LostRequestMS * time.Millisecond},
	{name: "batons-apart", run: (*world).batonsApart},
	{name: "broker-refuses", run: (*world).brokerRefuses},
	{name: "old-states", run: (*world).oldStates, more: sampleTime},
	{name: "follower-apart", run: (*world).followerApart},
	{name: "no-new-connections", run: (*world).noNewConnections},
	{name: "slow-start", run: (*world).slowStart},
	{name: "failover-in-a-wait", run: (*world).failoverInAWait},
	{name: "forgotten-broker", run: (*world).brokerIsForgotten},
}

// chosen is the situation of a run.
type chosen struct {
	*situation // nil: none
	rng        *rand.Rand
	healthy    bool // the cluster is healthy at the beginning
}

// slack returns how much longer Baton may take, and how much longer replicas may take to join an ISR.
func (c chosen) slack() (any, join time.Duration) {
	if c.situation == nil {
		return 0, 0
	}
	return c.more, c.join
}

func chooseSituation(cfg Config) chosen {
	rng := rand.New(rand.NewPCG(cfg.Seed, 2))
	c := chosen{rng: rng, healthy: rng.IntN(3) > 0}
	if at := rng.IntN(situationEvery * len(situations)); at < len(situations) {
		c.situation = &situations[at]
	}
	for i := range situations {
		if situations[i].name == cfg.Situation {
			c.situation = &situations[i]
		}
	}
	return c
}

const (
	situationEvery = 10 // one of this many runs has a situation, because it takes longer than all other faults

	// unheardTime is how long Baton takes to find that brokers cannot connect to it: a replica has not returned to the ISR, and a new leader epoch did not help.
	unheardTime = 25 * time.Second
	// sampleTime is how long Baton takes to find that leaders have newer epochs than ZooKeeper: two rounds of samples.
	sampleTime = 10 * time.Second

	longAgo = lateFailure + 15*time.Second
	// reaction is enough time for a violation of the yardstick, also if the active Baton fails.
	reaction = 2*sessionTime + decideTime + allowance + 4*sampleEvery
)

func (w *world) situation(ctx context.Context) {
	c := w.chosen
	if c.healthy {
		w.heal(ctx)
		for end := time.Now().Add(within); time.Now().Before(end) && w.unhealthy() != nil && ctx.Err() == nil; {
			for _, m := range w.brokers {
				w.restart(ctx, m) // also those that were stopping
			}
			time.Sleep(500 * time.Millisecond)
		}
	}
	for _, b := range w.batons { // without a Baton, nothing is known about the time before the situation
		w.restartBaton(b)
	}
	w.trace.add("step: situation %s", c.name)
	c.run(w, ctx, c.rng)
	w.trace.add("step: end of the situation")
}

// pick returns a random broker.
func (w *world) pick(r *rand.Rand) *machine { return w.brokers[r.IntN(len(w.brokers))] }

// active returns the active Baton, nil if there is none.
func (w *world) active() *baton {
	role := w.history.Role()
	at := slices.IndexFunc(w.batons, func(b *baton) bool { return b.id == role.Holder && b.node != nil })
	if at < 0 {
		return nil
	}
	return w.batons[at]
}

// separate cuts off two hosts from each other until heal.
func (w *world) separate(a, b string, silently bool) {
	w.cuts[[2]string{a, b}] = true
	w.history.ElectionsAreDue() // a Baton may suspect a broker
	if silently {
		w.net.Freeze(a, b)
	} else {
		w.net.Cut(a, b)
	}
}

// refuse ends the connections between two hosts, and refuses new ones in one direction until heal.
func (w *world) refuse(from, to string) {
	w.separate(from, to, false)
	w.net.Heal(from, to)
	w.net.Refuse(from, to)
}

// outage ends all processes at once, and restarts all but one broker.
func (w *world) outage(ctx context.Context, r *rand.Rand, dead *machine) {
	w.trace.add("step: everything restarts")
	for _, m := range w.brokers {
		w.crash(m, noLoss)
	}
	batons := r.IntN(3) > 0
	if batons {
		for _, b := range w.batons {
			w.killBaton(b)
		}
	}
	time.Sleep(time.Duration(r.IntN(8000)) * time.Millisecond)
	for _, i := range r.Perm(len(w.brokers)) {
		if w.brokers[i] != dead {
			w.restart(ctx, w.brokers[i])
		}
		time.Sleep(time.Duration(r.IntN(300)) * time.Millisecond)
	}
	for _, b := range w.batons {
		w.restartBaton(b)
	}
	time.Sleep(sessionTime + reaction) // the brokers' old sessions expire first
}

// deadForLong: everything restarts, except for a broker that had failed long before.
func (w *world) deadForLong(ctx context.Context, r *rand.Rand) {
	m := w.pick(r)
	w.crash(m, noLoss)
	time.Sleep(longAgo)
	w.outage(ctx, r, m)
}

// oneStaysAway: everything fails at once, and one broker does not return.
func (w *world) oneStaysAway(ctx context.Context, r *rand.Rand) { w.outage(ctx, r, w.pick(r)) }

// failoverInAWait: as in oneStaysAway, and the active Baton fails while partitions wait for that broker.
func (w *world) failoverInAWait(ctx context.Context, r *rand.Rand) {
	w.oneStaysAway(ctx, r)
	before := time.Duration(r.IntN(40_000)) * time.Millisecond
	time.Sleep(before)
	if b := w.active(); b != nil {
		w.killBaton(b)
		time.Sleep(time.Second)
		w.restartBaton(b)
	}
	if time.Sleep(minWait - before); w.records.damaged.Load() && r.IntN(4) == 0 { // seldom, because it takes long
		time.Sleep(longWait)
	}
}

// failedDirectory: everything restarts after a log directory had failed. It stays offline until the situation ends.
func (w *world) failedDirectory(ctx context.Context, r *rand.Rand) {
	m := w.pick(r)
	if w.isPaused(m.id) {
		w.restart(ctx, m) // FailDir would wait for ever
	}
	w.trace.add("step: a log directory of %s fails: %s", m.host, errText(m.failDir(r.IntN(directories))))
	time.Sleep(longAgo)
	w.outage(ctx, r, nil)
	w.crash(m, noLoss)
	m.b.Disk().Repair()
}

// unknownBroker: an assignment names a broker that never existed, and everything restarts. Then the partitions move to other brokers, because a
// deletion would wait for this one, as under Kafka's controller.
func (w *world) unknownBroker(ctx context.Context, r *rand.Rand) {
	const topic = "n"
	unknown := int32(len(w.brokers) + 1)
	lists := [][]int32{{w.pick(r).b.ID(), unknown}, {unknown, w.pick(r).b.ID()}}
	w.create(ctx, topic, lists)
	time.Sleep(time.Duration(r.IntN(2)) * longAgo)
	w.outage(ctx, r, nil)
	for end := time.Now().Add(within); time.Now().Before(end) && ctx.Err() == nil; time.Sleep(2 * time.Second) {
		done := true
		for n, list := range lists {
			if p, ok := w.history.Partition(partition.ID{Topic: topic, Number: int32(n)}); ok && slices.Contains(p.Replicas, unknown) {
				done = false
				w.reassign(ctx, p, slices.DeleteFunc(slices.Clone(list), func(id int32) bool { return id == unknown }))
			}
		}
		if done {
			return
		}
	}
}

// offlineTarget: the target of a reassignment has failed, and everything else restarts.
func (w *world) offlineTarget(ctx context.Context, r *rand.Rand) {
	p, _ := w.history.Partition(partition.ID{Topic: topicName, Number: int32(r.IntN(partitions))})
	var m *machine
	for _, i := range r.Perm(len(w.brokers)) {
		if !slices.Contains(p.Replicas, w.brokers[i].b.ID()) {
			m = w.brokers[i]
		}
	}
	if m == nil {
		return
	}
	for _, other := range w.brokers {
		if other != m {
			w.separate(m.host, other.host, false) // so that it does not catch up
		}
	}
	w.reassign(ctx, p, append([]int32{m.b.ID()}, p.Replicas[r.IntN(len(p.Replicas)):]...))
	time.Sleep(time.Second)
	w.crash(m, noLoss)
	time.Sleep(time.Duration(r.IntN(2)) * longAgo)
	w.outage(ctx, r, m)
}

// activeBatonApart: the active Baton reaches ZooKeeper, but no brokers or only some, and then a broker fails.
func (w *world) activeBatonApart(_ context.Context, r *rand.Rand) {
	b, silently := w.active(), r.IntN(2) == 0
	if b == nil {
		return
	}
	some := r.Perm(len(w.brokers))
	if r.IntN(2) == 0 {
		some = some[:1+r.IntN(len(some))]
	}
	for _, i := range some {
		w.separate(b.host(), w.brokers[i].host, silently)
	}
	w.brokerFails(r)
}

// brokerFails ends a broker, at once or when the other Batons have had time to become active.
func (w *world) brokerFails(r *rand.Rand) {
	time.Sleep(time.Duration(r.IntN(2)) * reaction)
	w.crash(w.pick(r), noLoss)
	time.Sleep(sessionTime + reaction)
}

// activeBatonUnreachable: brokers can't connect to the active Baton, though it connects to them. They restart one after the other.
func (w *world) activeBatonUnreachable(ctx context.Context, r *rand.Rand) {
	b := w.active()
	if b == nil {
		return
	}
	for _, m := range w.brokers {
		w.refuse(m.host, b.host())
	}
	for _, i := range r.Perm(len(w.brokers)) {
		w.crash(w.brokers[i], noLoss)
		time.Sleep(sessionTime + reaction)
		w.restart(ctx, w.brokers[i])
		time.Sleep(reaction + unheardTime)
	}
}

// batonsApart: the Batons refuse each other's connections, and a broker fails.
func (w *world) batonsApart(_ context.Context, r *rand.Rand) {
	for i, b := range w.batons {
		for _, other := range w.batons[:i] {
			w.separate(b.host(), other.host(), false)
			w.refused.Store(b.id, true)
			w.refused.Store(other.id, true)
		}
	}
	w.brokerFails(r)
}

// brokerRefuses: a broker refuses new connections though it lives, and its connections to Batons end.
func (w *world) brokerRefuses(_ context.Context, r *rand.Rand) {
	m := w.pick(r)
	for _, b := range w.batons {
		if b.node != nil {
			w.refuse(b.host(), m.host)
		}
	}
	w.brokerFails(r)
}

// followerApart: a restarted broker cannot connect to the others, which lead a topic that no client writes to.
func (w *world) followerApart(ctx context.Context, r *rand.Rand) {
	m := w.pick(r)
	var lists [][]int32
	for _, other := range w.brokers {
		if other != m {
			lists = append(lists, []int32{other.b.ID(), m.b.ID()})
		}
	}
	w.create(ctx, "idle", lists)
	time.Sleep(decideTime)
	w.fail(m)
	for _, other := range w.brokers {
		if other != m {
			w.separate(m.host, other.host, false)
		}
	}
	w.handOver(ctx, w.batons[0]) // so that no leader has a connection to the active Baton
	time.Sleep(sessionTime)
	w.restart(ctx, m)
	time.Sleep(3 * unheardTime)
}

// noNewConnections: the open connections of the Batons work, but they cannot open new ones to the brokers, as when DNS fails.
func (w *world) noNewConnections(_ context.Context, r *rand.Rand) {
	for _, b := range w.batons {
		for _, m := range w.brokers {
			w.cuts[[2]string{b.host(), m.host}] = true
			w.net.Refuse(b.host(), m.host)
		}
		if r.IntN(2) == 0 {
			break
		}
	}
	time.Sleep(time.Minute) // tests use new connections twice a minute
	w.brokerFails(r)
}

// oldStates: partition states are restored from an older copy while no controller runs. Their leader epochs are below those that the brokers know.
func (w *world) oldStates(ctx context.Context, r *rand.Rand) {
	conn, err := w.connectZooKeeper(ctx)
	if err != nil {
		w.violate(judge.C, "connecting to ZooKeeper: %v", err)
		return
	}
	defer conn.Close()
	old, before := map[string][]byte{}, map[string]zkhistory.Partition{}
	for n := range int32(partitions) {
		path := fmt.Sprintf("/brokers/topics/%s/partitions/%d/state", topicName, n)
		before[path], _ = w.history.Partition(partition.ID{Topic: topicName, Number: n})
		if old[path], _, err = conn.Get(path); err != nil {
			return // another fault lasts
		}
	}
	for range 1 + r.IntN(2) { // new leaders
		m := w.pick(r)
		w.fail(m)
		time.Sleep(decideTime)
		w.restart(ctx, m)
		time.Sleep(reaction)
	}
	for _, b := range w.batons {
		w.killBaton(b)
	}
	for end := time.Now().Add(within); w.history.Role().Holder != zkhistory.NoLeader && time.Now().Before(end); {
		time.Sleep(sampleEvery)
	}
	// An old ISR can name a replica that has lost records since, or whose log a reassignment has deleted. Nothing shows that if only the
	// states go back. The family of restores has deleted logs, and takes back all of ZooKeeper's data.
	maps.DeleteFunc(old, func(path string, _ []byte) bool {
		p, _ := w.history.Partition(before[path].ID)
		isRemoved := func(b int32) bool { return !slices.Contains(p.Replicas, b) || slices.Contains(p.Removing, b) }
		return exemption.NoRestore.If(w.records.damaged.Load() || slices.ContainsFunc(before[path].State.ISR, isRemoved))
	})
	w.trace.add("step: older partition states are restored: %d", len(old))
	w.history.Restoring(true)
	for _, path := range slices.Sorted(maps.Keys(old)) {
		p, _ := w.history.Partition(before[path].ID)
		w.records.noteRestore(p, before[path].State)
		_, err = conn.Set(path, old[path], -1)
		w.trace.add("restored %s: %s", path, errText(err))
	}
	w.history.Restoring(false)
	for _, b := range w.batons {
		w.restartBaton(b)
	}
	time.Sleep(sessionTime + reaction)
}

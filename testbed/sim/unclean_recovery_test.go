package sim

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"baton/kafka/replicalogs"
	"baton/partition"
	"baton/partition/election"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/kit/tier"
)

// TestUncleanRecovery: brokers fall behind and fail one after another while records are produced, until no in-sync replica is online.
// Two of them restart within the time of the strategy `wait`. After this time, and not before, the replica with the longest log becomes
// leader. In some runs a broker restarts or the active Baton changes in the meantime.
func TestUncleanRecovery(t *testing.T) {
	n := tier.Pick[uint64](4, 4, 16)
	differ := 0
	for seed := range n {
		var r Result
		w := newRecoveryWorld(seed + 1)
		inBubble(t, func() { r = w.run(w.runRecovery) })
		if r.Err != nil {
			t.Errorf("seed %d: %v\n%.20000s", seed+1, r.Err, r.Trace)
		}
		differ += w.differ
	}
	t.Logf("%d runs, %d partitions with different logs", n, differ)
	if differ == 0 {
		t.Error("all replicas had equal logs in all runs")
	}
}

// recoveryWorld is the world of TestUncleanRecovery.
type recoveryWorld struct {
	*world
	differ int // partitions whose replicas had different logs
}

func newRecoveryWorld(seed uint64) *recoveryWorld {
	w := newWorld(Config{Seed: seed})
	w.mix = mix{brokers: 3, batons: 2, minISR: 1, latency: 3 * time.Millisecond, recoveryTopics: topicName + "=wait"}
	for range partitions {
		list := []int32{1, 2, 3}
		w.rng.Shuffle(3, func(i, j int) { list[i], list[j] = list[j], list[i] })
		w.mix.lists = append(w.mix.lists, list)
	}
	return &recoveryWorld{world: w}
}

// waitFor waits in fake time.
func (w *recoveryWorld) waitFor(what string, within time.Duration, ok func([]zkhistory.Partition) bool) error {
	for start := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		if err := w.broken(); err != nil {
			return err
		}
		ps := w.history.Partitions()
		if ok(ps) {
			return nil
		}
		if time.Since(start) > within {
			return fmt.Errorf("%s: not within %v: %+v", what, within, ps)
		}
	}
}

func all(is func(zkhistory.State) bool) func([]zkhistory.Partition) bool {
	return func(ps []zkhistory.Partition) bool {
		return !slices.ContainsFunc(ps, func(p zkhistory.Partition) bool { return !is(p.State) })
	}
}

func (w *recoveryWorld) runRecovery(ctx context.Context) error {
	for n := range int32(partitions) {
		w.history.AllowUnclean(partition.ID{Topic: topicName, Number: n}, true)
	}
	order := w.rng.Perm(3)
	for i, at := range order {
		time.Sleep(time.Duration(1+w.rng.IntN(4)) * time.Second)
		w.crash(w.brokers[at], noLoss)
		left := 2 - i
		if err := w.waitFor("the ISR to shrink", time.Minute, all(func(s zkhistory.State) bool {
			return len(s.ISR) == max(left, 1) && (s.Leader == zkhistory.NoLeader) == (left == 0)
		})); err != nil {
			return err
		}
	}
	lost := time.Now()
	back := []*machine{w.brokers[order[0]], w.brokers[order[1]]}
	for _, m := range back {
		w.restart(ctx, m)
	}
	time.Sleep(10 * time.Second)
	switch w.rng.IntN(3) {
	case 0:
		w.crash(back[0], noLoss)
		w.restart(ctx, back[0])
		time.Sleep(10 * time.Second)
	case 1:
		w.killBaton(w.batons[0])
		time.Sleep(15 * time.Second)
	}
	logs, err := w.logs(ctx, back)
	if err != nil {
		return err
	}
	if err := w.waitFor("leaders", 2*time.Minute, all(func(s zkhistory.State) bool { return s.Leader != zkhistory.NoLeader })); err != nil {
		return err
	}
	if early := time.Since(lost); early < 55*time.Second {
		return fmt.Errorf("leaders elected after %v, want a minute", early)
	}
	for _, p := range w.history.Partitions() {
		a, b := logs[0][p.ID.Number], logs[1][p.ID.Number]
		order := election.Compare(*a.Log, *b.Log)
		if order != election.Equal {
			w.differ++
		}
		if behind := map[election.Order]int32{election.Ahead: back[1].b.ID(), election.Behind: back[0].b.ID()}[order]; p.State.Leader == behind {
			return fmt.Errorf("%v has leader %d, which has fewer records; broker %d has %+v, broker %d has %+v", p.ID, p.State.Leader, back[0].b.ID(), *a.Log, back[1].b.ID(), *b.Log)
		}
	}
	w.heal(ctx)
	return w.waitFor("the cluster to be healthy", time.Minute, func([]zkhistory.Partition) bool {
		for _, m := range w.brokers {
			w.restart(ctx, m)
		}
		return w.unhealthy() == nil
	})
}

// logs returns the measured logs of each partition on some brokers, by partition number.
func (w *recoveryWorld) logs(ctx context.Context, of []*machine) ([][]replicalogs.Measured, error) {
	var wanted []replicalogs.Wanted
	for _, m := range of {
		x := replicalogs.Wanted{Broker: m.b.ID(), Addr: m.host + ":9092"}
		for n := range int32(partitions) {
			x.Logs = append(x.Logs, replicalogs.Partition{ID: partition.ID{Topic: topicName, Number: n}, Epoch: 1 << 20})
		}
		wanted = append(wanted, x)
	}
	out := replicalogs.Measurer{Dial: w.net.Host(client).Dial}.Measure(ctx, wanted)
	for i, logs := range out {
		for _, l := range logs {
			if l.Log == nil {
				return nil, fmt.Errorf("%s: %s", of[i].host, l.Silent)
			}
		}
	}
	return out, nil
}

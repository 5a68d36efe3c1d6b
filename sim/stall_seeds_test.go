package sim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/internal/testkit/exemption"
	"baton/internal/testkit/tier"
	"baton/partition"
	"baton/planner"
	"baton/simbroker"
)

// stallFaults are the stalls of broker x, and what only looks like one.
var stallFaults = []struct {
	name   string
	stalls bool
	inject func(c *busyCluster, x int32, p *process)
}{
	{"stalled disk", true, func(c *busyCluster, x int32, _ *process) { c.stallDisks(x) }},
	{"stuck handlers", true, func(c *busyCluster, x int32, _ *process) {
		c.must(c.brokers[x].SetStall(simbroker.Stall{Handlers: true}))
	}},
	{"cut off", true, func(c *busyCluster, x int32, _ *process) { c.isolate(x, client) }},
	{"cut from brokers", true, func(c *busyCluster, x int32, _ *process) { c.isolate(x) }},
	{"stale leader", true, func(c *busyCluster, x int32, p *process) { c.isolate(x, p.host) }},
	{"pauses", false, func(c *busyCluster, x int32, _ *process) {
		for range 3 {
			c.must(c.brokers[x].Pause())
			time.Sleep(c.session / 4)
			c.must(c.brokers[x].Resume())
			time.Sleep(2 * time.Second)
		}
	}},
	{"all disks", false, func(c *busyCluster, x int32, p *process) {
		for id := range c.brokers {
			c.stallDisks(id)
		}
		time.Sleep(c.session + 4*time.Second)
		for id := c.after(x); id != x; id = c.after(id) {
			c.repair(id, p)
		}
		time.Sleep(c.session / 3)
		c.repair(x, p)
	}},
	{"two disks", false, func(c *busyCluster, x int32, _ *process) { c.stallDisks(c.after(x), c.after(c.after(x))) }},
	{"overload", false, func(c *busyCluster, x int32, _ *process) {
		for _, b := range c.brokers {
			c.must(b.SetStall(simbroker.Stall{WriteTakes: time.Second}))
		}
		c.must(c.brokers[x].SetStall(simbroker.Stall{WriteTakes: c.session / 2}))
	}},
	{"Baton cut off", false, func(c *busyCluster, x int32, p *process) { c.net.Freeze(brokerHost(int(x)), p.host) }},
	{"one link", false, func(c *busyCluster, x int32, _ *process) {
		c.net.Freeze(brokerHost(int(x)), brokerHost(int(c.after(x))))
	}},
}

// TestStallSeeds: no healthy broker counts as stalled, no record with acks=all is lost, and the verdict's steps end each stall.
func TestStallSeeds(t *testing.T) {
	tier.Need(t, tier.First, tier.Race)
	seeds := cmp.Or(*count, tier.NewSeeds(len(stallFaults), 2000))
	for n := range uint64(seeds) {
		seed := *first + n
		rng := rand.New(rand.NewPCG(seed, 55))
		o := busyOptions{size: 3 + rng.Int32N(5), session: []time.Duration{6, 6, 9, 18}[rng.IntN(4)] * time.Second,
			release: []string{"", "", "2.8.2", "2.4.1"}[rng.IntN(4)], minISR: 1 + min(rng.IntN(4), 1)}
		t.Run(fmt.Sprint(seed), func(t *testing.T) { inBusyCluster(t, o, func(c *busyCluster) { c.runSeed(seed, rng) }) })
	}
	if seeds != len(stallFaults) {
		t.Logf("%v was used %d times", exemption.LoneLeader, exemption.Take()[exemption.LoneLeader.String()])
	}
}

func (c *busyCluster) runSeed(seed uint64, rng *rand.Rand) {
	fault, x := stallFaults[seed%uint64(len(stallFaults))], 1+rng.Int32N(c.size)
	automatic, fast := !fault.stalls || rng.IntN(2) == 0, rng.IntN(2) == 0
	c.t.Logf("%s of broker %d in %+v; automatic: %t, acks=1: %t", fault.name, x, c.busyOptions, automatic, fast)
	sick := func(id int32) bool {
		return fault.stalls && id == x || fault.name == "two disks" && (id == c.after(x) || id == c.after(c.after(x)))
	}
	c.notes = func(_ int32, n planner.Note) {
		if n.Kind == planner.NoteBroker && strings.Contains(n.Text, "is stalled") && !sick(n.Broker) {
			c.t.Error("a healthy ", n.Text)
		}
		if n.Strategy == partition.Stalled && (len(n.To.ISR) < min(c.minISR, len(n.From.ISR)) || n.From.ISR.Any(func(id int32) bool {
			return !n.To.ISR.Has(id) && !sick(id)
		})) {
			c.t.Errorf("%v changes from %v to %v", n.Partition, n.From, n.To)
		}
	}
	p := c.begin(fmt.Sprint("broker.stall.replace.enable=", automatic))
	if fast {
		c.produce(kgo.LeaderAck())
	}
	time.Sleep(time.Duration(rng.IntN(5000)) * time.Millisecond)
	if fault.inject(c, x, p); fault.stalls {
		c.awaitCause(p, true, c.session+12*time.Second)
		time.Sleep(time.Duration(1+rng.IntN(20)) * time.Second)
		c.endStall(p, x, rng)
	} else {
		time.Sleep(c.session + time.Duration(8+rng.IntN(20))*time.Second)
		for id := range c.brokers {
			c.repair(id, p)
		}
	}
	c.awaitWrites()
	c.ends(p)
}

// endStall lets an operator obey the verdict, first while the hardware cannot be repaired, and checks what the steps achieve.
func (c *busyCluster) endStall(p *process, x int32, rng *rand.Rand) {
	o := stallOperator{c: c, p: p, done: map[string]bool{}, reachesHost: rng.IntN(2) == 0}
	c.awaitCause(p, true, 0)
	if o.turn() {
		alone := func() bool {
			mayShrink := c.release != "" || c.minISR == 1
			return exemption.LoneLeader.If(mayShrink && slices.Equal(c.states()[x-1].ISR, []int32{x}))
		}
		if !o.reachesHost {
			c.await("the drained broker leaves the ISRs", 3*time.Second, func() bool { return c.inNoISR(x)() || alone() })
		}
		// A drained broker is repaired at once in half of the seeds, so that it wakes up as an outdated leader with waiting clients.
		if (o.reachesHost || rng.IntN(2) == 0) && !alone() {
			c.awaitWrites()
		}
	}
	o.canRepair = true
	c.await("the verdict has no possible step", 3*time.Minute, func() bool { return !o.turn() })
	if slices.ContainsFunc(o.handled, func(id int32) bool { return id != x }) {
		c.t.Errorf("the steps were about brokers %v", o.handled)
	}
}

// A round of samples takes 10 s here, so the disk stalls at several points of one. The times are simulated.
func TestStallAmong100000Partitions(t *testing.T) {
	tier.Need(t, tier.Release)
	inBusyCluster(t, busyOptions{}, func(c *busyCluster) {
		var lists []string
		for n := range 1000 {
			lists = append(lists, fmt.Sprintf(`"%d":[%d]`, n, n%3+1))
		}
		for n := range 100 {
			c.put(fmt.Sprint("/brokers/topics/idle", n), `{"version":1,"partitions":{`+strings.Join(lists, ",")+`}}`)
		}
		p, begun := c.begin(), time.Now()
		for i := range time.Duration(5) {
			time.Sleep(time.Until(begun.Add(10*time.Second + i*52*time.Second)))
			c.stallDisks(2)
			stalled := time.Now()
			time.Sleep(c.session)
			_, all := c.awaitCause(p, true, 30*time.Second-c.session)
			c.t.Logf("among %d partitions, the stall is named after %v", all.Counts.Partitions, time.Since(stalled))
			c.repair(2, p)
			c.ends(p)
		}
	})
}

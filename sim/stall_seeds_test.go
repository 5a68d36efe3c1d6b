package sim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/admin"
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
	for n := range uint64(cmp.Or(*count, len(stallFaults))) {
		seed := *first + n
		rng := rand.New(rand.NewPCG(seed, 55))
		o := busyOptions{size: 3 + rng.Int32N(5), session: []time.Duration{6, 6, 9, 18}[rng.IntN(4)] * time.Second,
			release: []string{"", "", "2.8.2", "2.4.1"}[rng.IntN(4)], minISR: 1 + min(rng.IntN(4), 1)}
		t.Run(fmt.Sprint(seed), func(t *testing.T) { inBusyCluster(t, o, func(c *busyCluster) { c.runSeed(seed, rng) }) })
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
		if n.Strategy == partition.Stalled && (len(n.To.ISR) < c.minISR || n.From.ISR.Any(func(id int32) bool {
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
		c.obeyStall(p, x, rng.IntN(2) == 0)
	} else {
		time.Sleep(c.session + time.Duration(8+rng.IntN(20))*time.Second)
		for id := range c.brokers {
			c.repair(id, p)
		}
	}
	c.awaitWrites()
	c.ends(p)
}

// obeyStall does the first step of the verdict. An operator who cannot reach the host drains the broker before, if the verdict offers that.
func (c *busyCluster) obeyStall(p *process, x int32, remote bool) {
	cause, all := c.awaitCause(p, true, 0)
	// Until its next notification, the verdict does not know that an old leader has shrunk its ISR.
	aloneUnnoticed := func() bool { s := c.states()[x-1]; return c.release == "2.4.1" && len(s.ISR) == 1 && s.ISR[0] == x }
	if remote && cause.Steps[len(cause.Steps)-1].Command == fmt.Sprint("controller drain ", x) {
		c.must(p.Drain(c.t.Context(), admin.Drain{Brokers: []int32{x}, PerSecond: 100}, operator))
		c.await("the drained broker leaves the ISRs", 3*time.Second, func() bool { return c.inNoISR(x)() || aloneUnnoticed() })
		c.repair(x, p) // it wakes up as an outdated leader
		return
	}
	switch do := all.Step.Do; {
	case strings.HasPrefix(do, fmt.Sprint("Kill Kafka (kill -9) of broker ", x)):
		c.must(c.brokers[x].Crash(simbroker.CrashOptions{}))
		if aloneUnnoticed() {
			c.repair(x, p)
			time.Sleep(2 * c.session)
			c.run(x)
		}
	case strings.HasPrefix(do, fmt.Sprint("Repair the disks or the network of broker ", x)):
		c.repair(x, p)
	default:
		c.t.Fatalf("the first step is %q: %+v", do, all.Causes)
	}
}

// A round of samples takes 10 s here, so the disk stalls at several points of one. The times are simulated.
func TestStallAmong100000Partitions(t *testing.T) {
	if os.Getenv("BATON_SOAK") == "" {
		t.Skip("a benchmark; set BATON_SOAK=1")
	}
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

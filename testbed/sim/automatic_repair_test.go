package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/analysis/balance"
	"baton/internal/units"
	"baton/partition"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

// announces waits until the verdict has a text among the details of the cause.
func (c advised) announces(p *process, text string) {
	c.t.Helper()
	var details string
	if !c.within(2*time.Minute, func() bool {
		time.Sleep(time.Second)
		if cause, _ := c.find(p); cause != nil {
			details = fmt.Sprint(cause.Details)
		}
		return strings.Contains(details, text)
	}) {
		c.t.Fatalf("the verdict should say %q: %s", text, details)
	}
}

// A cancellation outlasts a failover, and ends when the broker returns. The next failure is repaired through another failover.
func TestAutomaticRepair(t *testing.T) {
	tier.Need(t, tier.First, tier.Race)
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, false, func(in *cluster) {
		c, settings := advised{in, "brokers-offline"}, []string{"repair.auto.enable=true", "repair.auto.delay.ms=30000"}
		for id := int32(1); id <= 3; id++ {
			c.rebuild(id, func(o *simbroker.Options) { o.LogSize = func(partition.ID, int64) int64 { return 900 * units.MB } })
		}
		first, second := c.settled(settings...)
		c.crash(2)
		c.announces(first, "Automatic repair will begin for broker 2 at")
		c.announces(first, "Automatic repair has begun for broker 2.")
		c.changeJob(second, admin.CancelJob)
		c.kill(first)
		c.announces(second, "because an operator has cancelled it")
		time.Sleep(time.Minute)
		if head := c.get("/baton/job"); !strings.Contains(head, `"cancelled":true`) {
			t.Fatalf("the repair has begun again: %s", head)
		}

		third := c.start(settings...)
		c.run(2)
		c.well(second)
		if !c.within(2*time.Minute, func() bool { time.Sleep(time.Second); return !strings.Contains(c.get("/baton/job"), "declined") }) {
			t.Fatalf("the cancellation outlasts its failure: %s", c.get("/baton/job"))
		}
		c.crash(2)
		c.announces(second, "will begin for broker 2 at")
		c.kill(second)
		c.finishes(third)
		if head := c.get("/baton/job"); !strings.Contains(head, "broker 2 has been offline since") || c.get("/baton/forgotten/2") != "" {
			t.Errorf("the job should have its reason, and broker 2 should not be forgotten: %s", head)
		}
	})
}

// night has brokers with logs of 900 MB, and a Baton that repairs after half a minute.
func night(t *testing.T, topics func(*cluster), settings []string, run func(c advised, active *process)) {
	t.Helper()
	inCluster(t, topics, false, func(in *cluster) {
		c := advised{in, "brokers-offline"}
		for id := int32(1); id <= 3; id++ {
			c.rebuild(id, func(o *simbroker.Options) {
				o.LogSize = func(partition.ID, int64) int64 { return 900 * units.MB }
				o.Disk, o.DirBytes = simbroker.NewDisk(2), 10*units.GB
				o.Disk.Occupy(1, units.GB) // directories with equal figures count as one file system
			})
		}
		active, _ := c.settled(append(settings, "repair.auto.enable=true", "repair.auto.delay.ms=30000")...)
		run(c, active)
	})
}

// The operator's job waits for the dead broker, or is paused. The repair replaces it.
func TestAutomaticRepairReplacesAJob(t *testing.T) {
	for _, paused := range []bool{false, true} {
		night(t, func(c *cluster) { c.topic("t", 1, 1, 2); c.topic("u", 1, 1) }, nil, func(c advised, active *process) {
			time.Sleep(15 * time.Second) // the sizes are measured
			d, err := active.Snapshot(c.t.Context(), nil)
			c.must(err)
			o := balance.Options{Rate: units.MB}
			p, err := balance.Review(d, []balance.Target{{Topic: "u", Replicas: []int32{3}}}, o, nil)
			c.must(err)
			_, err = active.StartJob(c.t.Context(), p.Plan(d, o, "reassign"), operator)
			c.must(err)
			if time.Sleep(10 * time.Second); paused {
				c.changeJob(active, admin.PauseJob)
			}
			c.crash(2)
			c.announces(active, `and replace the job "reassign".`)
			c.announces(active, "Automatic repair has begun for broker 2.")
			c.finishes(active)
			head, repaired, moved := c.get("/baton/job"), c.get("/brokers/topics/t"), c.get("/brokers/topics/u")
			if !strings.Contains(head, `"replaces":"reassign --rate 1MB/s"`) || !strings.Contains(repaired, `"0":[1,3]`) ||
				!strings.Contains(moved, `"0":[1]`) || strings.Contains(c.get("/config/topics/u"), "throttled") {
				t.Errorf("got %s\n%s\n%s", head, repaired, moved)
			}
		})
	}
}

func TestAutomaticRepairRelievesAFullDisk(t *testing.T) {
	night(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, []string{"repair.auto.full.disks.enable=true"}, func(c advised, active *process) {
		c.kind = "disk-full"
		b := c.brokers[1]
		dir := b.DirOf("t", 0)
		b.Occupy(dir, 8300*units.MB)
		c.announces(active, "Automatic repair has begun for the full disk of broker 1.")
		ended := c.within(5*time.Minute, func() bool {
			time.Sleep(time.Second)
			return strings.Contains(c.get("/baton/job"), `"ended"`)
		})
		if head := c.get("/baton/job"); !ended || b.DirOf("t", 0) != 1-dir || !strings.Contains(head, "at least 90 % full") {
			t.Errorf("the log should have moved within its broker: %s", head)
		}
	})
}

// Broker 2 is in sync for some seconds after each start.
func TestAutomaticRepairReplacesABrokerThatKeepsCrashing(t *testing.T) {
	night(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, nil, func(c advised, _ *process) {
		if !c.within(5*time.Minute, func() bool {
			c.crash(2)
			c.run(2)
			time.Sleep(23 * time.Second)
			return strings.Contains(c.get("/brokers/topics/t"), `"0":[1,3]`)
		}) {
			t.Errorf("the replica was not replaced: %s", c.get("/baton/job"))
		}
	})
}

func TestAutomaticRepairReplacesAHungBroker(t *testing.T) {
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2, 3) }, false, func(in *cluster) {
		c := advised{cluster: in}
		c.startBroker(4, false, nil)
		c.settled("repair.auto.enable=true", "repair.auto.delay.ms=30000", "load.interval.ms=10000")
		c.keepWriting()
		c.must(c.brokers[3].SetStall(simbroker.Stall{Disk: true}))
		if !c.within(5*time.Minute, func() bool {
			time.Sleep(time.Second)
			return strings.Contains(c.get("/brokers/topics/t"), `"0":[1,2,4]`)
		}) {
			t.Errorf("the replica was not replaced: %s", c.get("/baton/job"))
		}
	})
}

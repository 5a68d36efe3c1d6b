package sim

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/testbed/kit/testcluster"
	"baton/testbed/simbroker"
)

// startSlowly starts the brokers, broker 2 with an empty disk. They register at once, answer after a time, and take a free role.
func (c powerFailure) startSlowly(silent time.Duration) {
	c.brokers[2].Disk().Replace()
	for id := int32(1); id <= 3; id++ {
		o := c.brokerOptions(id, 6*time.Second)
		o.Disk, o.Election, o.FirstConnection = c.brokers[id].Disk(), func(simbroker.Elected) {}, func() time.Duration { return silent }
		c.brokers[id] = testcluster.NewBroker(c.t, o)
		c.powerOn(id)
	}
}

// endFirst ends the process of the first Baton, whose host closes its connections. After a loss of power, its session would have to expire,
// and the brokers would race with the standby for the free role.
func (c powerFailure) endFirst() {
	c.newTerm(secondBaton, func() {
		c.endProcess(c.first, c.second)
	})
}

func TestStartingBrokersDoNotGetTheRole(t *testing.T) {
	for name, meanwhile := range map[string]func(powerFailure){
		"one term":                   func(powerFailure) {},
		"the active Baton is killed": powerFailure.endFirst,
		"the active Baton stops":     func(c powerFailure) { c.newTerm(secondBaton, func() { c.must(c.first.stop()) }) },
	} {
		t.Run(name, func(t *testing.T) {
			inPowerFailure(t, nil, func(c powerFailure) {
				c.powerOff(1, 2, 3)
				c.awaitOutage()
				c.startSlowly(3 * time.Minute)
				time.Sleep(time.Minute)
				verdict := fmt.Sprintf("%+v", c.first.Problems(context.Background(), 10, ""))
				if !strings.Contains(verdict, "may still be starting") || !strings.Contains(verdict, "baton handback") {
					c.t.Errorf("the verdict does not explain the wait: %s", verdict)
				}
				meanwhile(c)
				if c.within(3*time.Minute, func() bool { return c.controller() < firstBaton }) {
					c.t.Fatalf("the controller is %d, and the state is %s", c.controller(), c.state())
				}
				if end := c.awaitISR(3); end != 10 {
					c.t.Errorf("the leader has %d of 10 records", end)
				}
			})
		})
	}
}

// Kafka's controller elects a replica that has lost records. Both Batons have a sample from before, and the loss is listed once.
func TestLossUnderAnotherControllerIsReported(t *testing.T) {
	inPowerFailure(t, nil, func(c powerFailure) {
		ctx, request := context.Background(), admin.Request{Who: "ann"}
		c.powerOff(1, 2, 3)
		c.awaitOutage()
		c.put("/baton/hold", `{"version":1,"who":"ann","when":"2000-01-01T00:00:00Z","why":"test"}`)
		c.await("the hand-back", func() bool { return c.controller() < firstBaton })
		c.startSlowly(0)
		time.Sleep(10 * time.Second)
		c.put("/brokers/topics/t/partitions/0/state",
			`{"controller_epoch":`+c.get("/controller_epoch")+`,"leader":2,"version":1,"leader_epoch":50,"isr":[2]}`)
		c.must(c.first.Takeover(ctx, request, func(string) {}))
		time.Sleep(time.Minute)
		c.endFirst()
		time.Sleep(time.Minute)
		got, err := c.second.Losses(ctx)
		if err != nil || len(got.Losses) != 1 || got.Losses[0].Records != 10 {
			c.t.Errorf("want one loss of 10 records, got %+v, %v", got, err)
		}
	})
}

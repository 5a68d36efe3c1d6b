package sim

import (
	"testing"
	"time"

	"baton/testbed/simbroker"
)

func TestOfflineBrokerKeepsItsRackWhileBatonsOnlyWatch(t *testing.T) {
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, true, func(plain *cluster) {
		c := advised{cluster: plain}
		c.rebuild(2, func(o *simbroker.Options) { o.Rack = "b" })
		first := c.start("controller.mode=observe")
		time.Sleep(time.Minute)
		c.crash(2)
		c.must(first.stop())
		second := c.start("controller.mode=observe")
		time.Sleep(time.Minute)
		if brokers := second.Problems(c.t.Context(), 0, "").Brokers; len(brokers) != 3 || brokers[1].Rack != "b" {
			c.t.Errorf("broker 2 has lost its rack: %+v", brokers)
		}
	})
}

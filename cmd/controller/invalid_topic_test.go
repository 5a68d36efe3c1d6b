package main

import (
	"testing"

	"baton/testbed/kit/testcluster"
)

// No simulation shows the partitions of a topic that cannot be read, and a broker serves them only until its next restart.
func TestCanStopRefusesWhileATopicCannotBeRead(t *testing.T) {
	t.Parallel()
	c := startScript(t, healthyScript())
	ask := asking(t, "--zookeeper", c.zooKeeper)
	testcluster.Put(t, c.znodes, "/brokers/topics/never-started", "")
	ask("can-stop 3").want(t, 0)
	testcluster.Put(t, c.znodes, "/brokers/topics/orders", "")
	ask("can-stop 3").want(t, 1, "The znode of topic orders is invalid")
}

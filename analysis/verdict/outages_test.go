package verdict

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/cluster/unknownlogs"
)

// Broker 3 is offline, and broker 2 has a log of its only partition.
func TestOnlyABrokerThatMayBeTheSameGetsTheOldID(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Facts)
		isSame bool
	}{
		"same host":                  {func(*Facts) {}, true},
		"unknown hosts":              {func(f *Facts) { clear(f.Brokers) }, true},
		"another host":               {func(f *Facts) { f.Brokers[2] = BrokerFacts{Host: "b"} }, false},
		"both have run together":     {func(f *Facts) { f.Cluster.Brokers[1].Since = at }, false},
		"replicas under a chosen id": {func(f *Facts) { f.Healthy.Replicas = map[int32]int{2: 1} }, false},
		"replicas on a shared host": {func(f *Facts) {
			f.Brokers[1], f.Healthy.Replicas = BrokerFacts{Host: "a"}, map[int32]int{2: 1}
		}, false},
	} {
		d := document(3)
		d.Topics = []snapshot.Topic{topic("t", 1, led(3, []int32{3}, 3))}
		d.Topics[0].Partitions[0].Leftovers = []snapshot.Leftover{{Broker: 2, Topic: "t", Path: "/data", Bytes: 100}}
		stop(d, 3)
		d.Brokers[1].Since = d.Taken
		f := &Facts{Now: d.Taken, Cluster: d, Brokers: map[int32]BrokerFacts{2: {Host: "a"}, 3: {Host: "a"}}}
		c.change(f)
		steps := Judge(f, 10).Causes[0].Steps
		before, _, _ := strings.Cut(fmt.Sprint(steps), "forget it")
		if strings.Contains(steps[0].Do, "broker.id=3") != c.isSame || !strings.Contains(before, "/data/t-0 on broker 2") {
			t.Errorf("%s: %+v", name, steps)
		}
	}
}

func TestReplicasOfAGeneratedIDMoveBeforeItGetsTheOldOne(t *testing.T) {
	d := document(3)
	d.Topics = []snapshot.Topic{topic("t", 1, led(3, []int32{3}, 3))}
	d.Topics[0].Partitions[0].Leftovers = []snapshot.Leftover{{Broker: 1001, Topic: "t", Path: "/data", Bytes: 100}}
	stop(d, 3)
	d.Brokers[1].ID, d.Brokers[1].Since = 1001, d.Taken
	f := &Facts{Now: d.Taken, Cluster: d, Brokers: map[int32]BrokerFacts{1001: {Host: "a"}, 3: {Host: "a"}},
		Healthy: Healthy{Replicas: map[int32]int{1001: 2}}}
	advice := fmt.Sprint(Judge(f, 10).Causes[0].Steps)
	if !strings.Contains(advice, "broker.id=3") || !strings.Contains(advice, "Move the 2 replicas") {
		t.Error(advice)
	}
	f.Brokers[1] = BrokerFacts{Host: "a"}
	if advice = fmt.Sprint(Judge(f, 10).Causes[0].Steps); strings.Contains(advice, "broker.id=3") {
		t.Errorf("on a shared host: %s", advice)
	}
}

// Broker 2 has the disks of broker 3, whose partition also has an outdated replica on broker 1.
func TestAdviceBesideAnOutdatedReplicaPromisesNoRescue(t *testing.T) {
	d := document(3)
	d.Topics = []snapshot.Topic{topic("t", 1, led(3, []int32{3}, 3, 1))}
	p := &d.Topics[0].Partitions[0]
	p.Leftovers = []snapshot.Leftover{{Broker: 2, Topic: "t", Path: "/data", Bytes: 100}}
	stop(d, 3)
	d.Brokers[1].Since = d.Taken
	outage := explain.NewOutage(d)
	outage.Add(&d.Topics[0], p)
	if steps := fmt.Sprint(outage.UseOtherLogs()); strings.Contains(steps, "adopt-logs") || !strings.Contains(steps, "can adopt no log") {
		t.Errorf("broker 1 leads as soon as broker 3 is forgotten: %s", steps)
	}
	d.Forgotten, p.Leader, p.ISR = []int32{3}, 1, []int32{1}
	ids := explain.FindNewIDs(d, nil)
	if len(ids) != 1 || !strings.Contains(ids[0].Action().Then, "copy its logs first") {
		t.Errorf("broker 3 would truncate its log: %+v", ids)
	}
}

func TestLostPartitionGetsReplicasInSeveralRacks(t *testing.T) {
	d := document(5)
	d.Brokers[0].Rack, d.Brokers[1].Rack, d.Brokers[2].Rack = new("a"), new("a"), new("b")
	d.Brokers[0].Endpoints = []string{"SSL://k1:9093", "PLAINTEXT://k1:9092"}
	d.Topics, d.Forgotten = []snapshot.Topic{topic("t", 1, led(4, []int32{4, 5}, 4, 5))}, []int32{4, 5}
	stop(d, 4, 5)
	want := `echo '{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,3]}]}' > lost-partitions.json && ` +
		"kafka-reassign-partitions.sh --bootstrap-server k1:9092 --reassignment-json-file lost-partitions.json --additional --execute"
	if step := List(d, 10).Step; step.Command != want || !step.Loses {
		t.Errorf("%+v", step)
	}
}

func TestImpactOfAnInvalidTopic(t *testing.T) {
	before, after := at.Add(-time.Hour), at.Add(10*time.Minute) // the claim and the brokers' start
	for name, c := range map[string]struct {
		znode    InvalidTopic
		watching bool
		want     Impact
	}{
		"brokers have started since":     {InvalidTopic{Since: before}, false, ClientErrors},
		"the same from an address":       {InvalidTopic{Since: before}, true, ClientErrors},
		"brokers have kept running":      {InvalidTopic{Since: after}, false, NoRepair},
		"the controller may have read":   {InvalidTopic{Since: after}, true, Unknown},
		"its partitions have no states":  {InvalidTopic{Since: after, NoStates: true}, true, ClientErrors},
		"only this login cannot read it": {InvalidTopic{Forbidden: true}, true, Unknown},
	} {
		d := document(3)
		d.Controller.Watching = c.watching
		r := Judge(&Facts{Now: d.Taken, Cluster: d, Control: &Control{Active: "broker 1", Since: at},
			BadZnodes: []BadZnode{{"/brokers/topics/t", "no JSON"}}, InvalidTopics: map[string]InvalidTopic{"t": c.znode}}, 10)
		if r.Impact != c.want || strings.Contains(strings.ToLower(fmt.Sprint(r.Causes[0].Steps)), "delete") {
			t.Errorf("%s: %+v", name, r.Causes)
		}
	}
}

func TestStepNamesTheDirectoryOfALogWithAnotherID(t *testing.T) {
	for want, dirs := range map[string][]snapshot.LogDir{"/a/t-0/": {{Path: "/a"}}, "{/a,/b}/t-0/": {{Path: "/a"}, {Path: "/b"}}} {
		d := document(1)
		d.Brokers[0].LogDirs = dirs
		logs := unknownlogs.Status{TopicIDs: true, Logs: []unknownlogs.Log{{Topic: "t", Broker: 1, Reason: unknownlogs.OtherID}}}
		if r := Judge(&Facts{Now: d.Taken, Cluster: d, Unknown: logs}, 10); !strings.Contains(r.Advice, want) {
			t.Errorf("want %s: %s", want, r.Advice)
		}
	}
}

func TestStepSaysThatALostPartitionGetsFewerReplicas(t *testing.T) {
	d := document(3)
	d.Topics, d.Forgotten = []snapshot.Topic{topic("t", 1, led(2, []int32{2, 3}, 2, 3))}, []int32{2, 3}
	stop(d, 2, 3)
	if r := List(d, 10); !strings.Contains(r.Advice, "replication-factor t 2") {
		t.Error(r.Advice)
	}
}

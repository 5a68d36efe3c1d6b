package planner_test

import (
	"slices"
	"testing"

	"baton/controller/api"
	"baton/internal/waits"
	"baton/isr"
	"baton/partition"
	"baton/testbed/kit/tier"
	"baton/testbed/planner/plannertest"
)

// expectLeadersFirst checks that no follower was sent a new leader epoch before its leader had answered.
func (c *slowCluster) expectLeadersFirst(replaced int32) {
	c.Helper()
	for n, d := range c.deliveries() {
		for b, r := range d.to {
			if b != d.leader && b != replaced && r.at < d.to[d.leader].answeredAt {
				c.Fatalf("partition %d: follower %d was sent its state at %d, and its leader has answered at %d", n, b, r.at, d.to[d.leader].answeredAt)
			}
		}
	}
}

func TestAfterACrashNewLeadersAndTheirMetadataGoFirst(t *testing.T) {
	c := newSlowCluster(t, 0)
	began := c.now
	c.after(0, api.BrokersChanged{Brokers: slowBrokers(1, 2)})
	c.run(10_000)
	c.expectLeadersFirst(0)
	var moved, all api.Millis
	for n, d := range c.deliveries() {
		all = max(all, d.last-began)
		if n%3 == 2 {
			moved = max(moved, d.last-began, d.metadata-began)
		}
	}
	// Each broker needs 700 ms for the partitions with a new leader, and 2,100 ms for all.
	if moved > 1400 || all > 2500 {
		t.Errorf("new leaders work after %d ms, and all partitions after %d ms: requests of %v and %v", moved, all, c.sizes(1), c.sizes(2))
	}
}

func TestASlowBrokerCreatesLogsInNoMoreRequests(t *testing.T) {
	for delay, want := range map[float64][]int{0: slices.Repeat([]int{25}, 12), 5000: {25, 25, 125, 125}} {
		c := newSlowCluster(t, 0)
		c.slowDown(2, delay, delay)
		c.after(0, api.TopicsChanged{Topics: []api.TopicRead{slowTopic("new", 300)}})
		if c.run(30_000); !slices.Equal(c.sizes(2), want) {
			t.Errorf("a delay of %v ms: the requests have %v logs, want %v", delay, c.sizes(2), want)
		}
	}
}

func TestACrashDoesNotWaitForACreation(t *testing.T) {
	afterCrash := func(creates bool) api.Millis {
		c := newSlowCluster(t, 0)
		if creates {
			c.after(0, api.TopicsChanged{Topics: []api.TopicRead{slowTopic("new", 1000)}})
		}
		c.run(3000)
		began := c.now
		c.after(0, api.BrokersChanged{Brokers: slowBrokers(1, 2)})
		c.run(30_000)
		c.expectLeadersFirst(0)
		return c.lastDelivery(began)
	}
	if alone, beside := afterCrash(false), afterCrash(true); beside > alone+800 {
		t.Errorf("writes return after %d ms, and after %d ms during a creation", alone, beside)
	}
}

func TestAControlledShutdownGoesInPortions(t *testing.T) {
	for _, factor := range []float64{1, 2} {
		c := newSlowCluster(t, 0)
		c.factor = factor
		c.shutDown(3)
		c.run(waits.PlannedChangesMS)
		c.expectLeadersFirst(3)
		for n, d := range c.deliveries() {
			if n%3 == 2 && d.to[3].at > d.to[d.leader].at || d.to[d.leader].answeredAt > c.replied {
				t.Fatalf("partition %d: its leader has changed before the old one knew, or after the shutdown was answered", n)
			}
		}
		if longest := c.longestOutage(slowPartitions); longest > 900 || c.led(3) > 0 {
			t.Errorf("factor %v: a partition takes no writes for %d ms, and broker 3 leads %d", factor, longest, c.led(3))
		}
	}
}

func TestPreferredLeadersReturnInPortions(t *testing.T) {
	for _, automatic := range []bool{false, true} {
		c := newSlowCluster(t, 3)
		if automatic {
			c.rebalance()
		} else {
			c.after(0, api.Call{Token: 1, Body: api.ElectLeaders{All: true, Timeout: 60_000}})
		}
		c.run(waits.PlannedChangesMS)
		for n, d := range c.deliveries() {
			if stops := d.to[(n+1+n/3%2)%3+1]; stops.at < d.to[3].answeredAt {
				t.Fatalf("partition %d: the replaced leader follows before its successor leads, and would wait for a second", n)
			}
		}
		if longest := c.longestOutage(slowPartitions / 3); longest > 800 || c.led(3) != slowPartitions/3 {
			t.Errorf("automatic %v: a partition takes no writes for %d ms, and broker 3 leads %d", automatic, longest, c.led(3))
		}
	}
}

// The pace protects only partitions that work. Whatever goes wrong, the rest is written at once, as by Kafka's controller.
func TestPortionsEnd(t *testing.T) {
	for name, tc := range map[string]struct {
		trouble func(*slowCluster)
		within  api.Millis
	}{
		"the stopping broker is killed": {func(c *slowCluster) { c.after(0, api.ChannelDown{Broker: 3, Conn: 3}) }, 700},
		"the stopping broker hangs":     {func(c *slowCluster) { c.silent = 3 }, 2*waits.SilentBrokerMS + 500},
		"another broker hangs":          {func(c *slowCluster) { c.silent = 1 }, waits.SlowBrokerMS + 1000},
		"another broker is offline":     {func(c *slowCluster) { c.after(0, api.BrokersChanged{Brokers: slowBrokers(2, 3)}) }, 300},
		"ZooKeeper is very slow":        {func(c *slowCluster) { c.commit = 2100 }, waits.PlannedChangesMS + 4*2100},
		"all brokers are very slow":     {func(c *slowCluster) { c.factor = 25 }, waits.PlannedChangesMS + waits.SilentBrokerMS},
	} {
		t.Run(name, func(t *testing.T) {
			c := newSlowCluster(t, 0)
			c.shutDown(3)
			if c.run(50); c.led(3) < slowPartitions/6 {
				t.Fatalf("broker 3 leads only %d partitions after the first portion", c.led(3))
			}
			tc.trouble(c)
			if c.run(tc.within); c.led(3) > 0 {
				t.Errorf("broker 3 still leads %d partitions", c.led(3))
			}
			if c.run(waits.ShutdownMS + 500 + 3*c.commit); c.replied == 0 {
				t.Error("the shutdown has no answer")
			}
		})
	}
}

// unevenDelays are the shortest and the longest time that an overloaded broker needs for any request, whatever its size.
var unevenDelays = [][2]float64{{300, 900}, {500, 2500}, {5000, 5000}}

func TestASlowBrokerGetsFewRequestsAfterACrash(t *testing.T) {
	for _, delay := range unevenDelays {
		c := newSlowCluster(t, 0)
		c.slowDown(2, delay[0], delay[1])
		began := c.now
		c.after(0, api.BrokersChanged{Brokers: slowBrokers(1, 2)})
		c.run(30_000)
		took := c.lastDelivery(began)
		t.Logf("%v: %d ms, requests of %v and %v", delay, took, c.sizes(1), c.sizes(2))
		if n := len(c.sizes(2)); n > min(3, len(c.sizes(1))) || took > api.Millis(3000+4*delay[1]) {
			t.Errorf("%v: too many requests, or too late", delay)
		}
	}
}

func TestAShutdownBesideASlowBrokerLeavesNothingHalfMoved(t *testing.T) {
	for _, delay := range unevenDelays {
		c := newSlowCluster(t, 0)
		c.slowDown(2, delay[0], delay[1])
		began := c.now
		c.shutDown(3)
		c.run(40_000)
		outage := c.longestOutage(slowPartitions)
		t.Logf("%v: answered after %d ms, a partition waits %d ms, requests of %v and %v", delay, c.replied-began, outage, c.sizes(1), c.sizes(2))
		if c.replied == 0 || c.replied-began > waits.PlannedChangesMS+1500 || outage > api.Millis(2500+3*delay[1]) {
			t.Errorf("%v: too late", delay)
		}
		if len(c.sizes(2)) > len(c.sizes(1)) {
			t.Errorf("%v: the slow broker has got more requests than the fast one", delay)
		}
	}
}

func TestALaggingBrokerGetsTheRestOfAShutdownInTwoRequests(t *testing.T) {
	c := newSlowCluster(t, 0)
	c.slowDown(2, 1000, 1000)
	c.shutDown(3)
	c.run(10_000)
	if got, want := c.sizes(2), []int{25, 25, 1350, 2800}; !slices.Equal(got, want) {
		t.Errorf("the requests have %v states, want %v", got, want)
	}
}

// Between the answers of its old and its new leader, a partition has no leader or two. Under Kafka's controller, that is one request.
func TestADrainBesideASlowBrokerMovesALeaderWithinOneRequest(t *testing.T) {
	for _, slow := range []int32{2, 3} {
		c := newSlowCluster(t, 0)
		c.slowDown(slow, 5000, 5000)
		c.drain(3)
		if c.run(60_000); c.led(3) > 0 {
			t.Fatalf("broker %d is slow, and broker 3 still leads %d partitions", slow, c.led(3))
		}
		stopped := map[int32]api.Millis{}
		c.eachState(api.LeaderAndISR, func(r *sentRequest, p *api.PartitionState) {
			if r.Broker == 3 && stopped[p.Number] == 0 {
				stopped[p.Number] = r.answeredAt
			}
		})
		for n, d := range c.deliveries() {
			if gap := d.to[d.leader].answeredAt - stopped[n]; max(gap, -gap) > 6500 {
				t.Fatalf("broker %d is slow, and the new leader of partition %d begins %d ms after the old one has stopped", slow, n, gap)
			}
		}
	}
}

// lag makes brokers slow, and lets Baton notice that.
func (c *slowCluster) lag(delay float64, brokers ...int32) {
	c.delays = map[int32]func() float64{}
	for _, b := range brokers {
		c.delays[b] = func() float64 { return delay }
	}
	c.after(0, api.TopicsChanged{Topics: []api.TopicRead{slowTopic("first", 1)}})
}

func TestTwoSlowBrokersThatSwapLeadersDoNotWaitForEachOther(t *testing.T) {
	c := newSlowCluster(t, 0, func(claim *api.Claimed) { claim.Settings.AskSuccessors = false })
	c.lag(2500, 1, 2)
	c.run(20_000)
	began := c.now
	c.after(0, api.Call{Token: 1, Body: api.AlterReassignments{Timeout: 60_000, Items: []api.Reassignment{
		{ID: partition.ID{Topic: "busy", Number: 0}, Replicas: []int32{2, 3}},
		{ID: partition.ID{Topic: "busy", Number: 4}, Replicas: []int32{1, 3}},
	}}})
	c.run(60_000)
	for n, leader := range map[int32]int32{0: 2, 4: 1} {
		if d := c.deliveries()[n]; d == nil || d.leader != leader || d.to[leader] == nil || d.to[leader].answeredAt-began > 4*2600 {
			t.Errorf("broker %d does not lead partition %d after four requests: %+v", leader, n, d)
		}
	}
}

// Until it knows, the successor sends its clients to the broker that is offline.
func TestASlowSuccessorLearnsOfACrashWhileItsPredecessorIsBusy(t *testing.T) {
	for after := api.Millis(5500); after < 20_000; after += 4000 {
		c := newSlowCluster(t, 0, func(claim *api.Claimed) { claim.Brokers = slowBrokers(1, 2, 3, 4) })
		c.lag(5000, 2, 3)
		c.run(30_000)
		c.drain(3)
		c.run(after)
		free := c.now
		c.after(0, api.BrokersChanged{Brokers: slowBrokers(1, 2, 3)})
		crashed := c.now
		c.run(20_000)
		for _, r := range c.sent {
			if r.Broker != 2 {
				continue
			}
			if r.at > free+waits.SilentBrokerMS+250 {
				t.Fatalf("after a crash %d ms into the drain, broker 2 is sent nothing for %d ms", after, r.at-free)
			}
			if free = max(free, r.answeredAt); r.at >= crashed && r.Kind == api.UpdateMetadata {
				break
			}
		}
	}
}

// Broker 1 hangs, and never learns that it was replaced. Broker 2 has learned it, and waits for the next leader as a follower.
func TestAHungFormerLeaderDoesNotHoldUpTheLeaderAfterTheNext(t *testing.T) {
	c := newSlowCluster(t, 0)
	c.silent = 1
	c.after(0, api.Call{Token: 3, Body: api.AlterReassignments{Timeout: 60_000, Items: []api.Reassignment{
		{ID: partition.ID{Topic: "busy", Number: 0}, Replicas: []int32{2, 3, 1}}}}})
	c.run(5000)
	c.elect(0)
	c.run(5000)
	c.sent = nil
	c.drain(2)
	c.run(60_000)
	if d := c.deliveries()[0]; d == nil || d.leader != 3 || d.to[3] == nil || d.to[3].at-d.first > waits.SilentBrokerMS {
		t.Errorf("broker 3 is not told in time that it leads: %+v", d)
	}
}

func TestAHungBrokerDoesNotHoldUpALargeElectionOfOthers(t *testing.T) {
	c := newSlowCluster(t, 3, withOldTopic)
	c.silent = 3
	c.after(0, api.Call{Token: 1, Body: api.ElectLeaders{All: true, Timeout: 10_000}})
	c.run(11_000)
	elected := 0
	for _, r := range c.lastReply.(api.ElectLeadersReply).Results {
		if r.Err == nil {
			elected++
		}
	}
	if elected != 4000 {
		t.Errorf("%d of the 4,000 preferred leaders on brokers 1 and 2 are elected", elected)
	}
}

func TestACreationBesideTwoHungBrokersSucceedsInTime(t *testing.T) {
	c := newSlowCluster(t, 0)
	c.slowDown(2, 1e6, 1e6)
	c.silent = 3
	topic := api.NewTopic{Name: "new", Partitions: 12, Factor: 3}
	c.after(0, api.Call{Token: creationToken, Body: api.CreateTopics{Timeout: 30_000, Topics: []api.NewTopic{topic}}})
	c.run(16_000)
	if reply, answered := c.lastReply.(api.CreateTopicsReply); !answered || reply.Topics[0].Err != nil {
		t.Errorf("after half of its time-out, the call has the answer %+v", c.lastReply)
	}
}

func TestAShutdownIsNotHeldUpByOtherWork(t *testing.T) {
	for name, work := range map[string]func(*slowCluster){
		"a broker without replicas hangs": func(c *slowCluster) { c.silent = 4 },
		"a large topic is being created": func(c *slowCluster) {
			c.after(0, api.TopicsChanged{Topics: []api.TopicRead{slowTopic("new", 1000)}})
		},
	} {
		c := newSlowCluster(t, 0, func(claim *api.Claimed) { claim.Brokers = slowBrokers(1, 2, 3, 4) })
		work(c)
		c.run(500)
		c.shutDown(3)
		if c.run(5500); c.replied == 0 {
			t.Errorf("%s: the shutdown has no answer, and broker 3 leads %d partitions", name, c.led(3))
		}
	}
}

func TestAFollowerThatIsStoppedLeavesTheISRAtOnce(t *testing.T) {
	const n = slowPartitions - 3
	c := newSlowCluster(t, 0, func(claim *api.Claimed) { claim.States[n].State.ISR = isr.Set{1, 2} })
	began := c.now
	c.after(0, api.Call{Token: 7, Body: api.AlterPartition{Broker: 1, BrokerEpoch: 101, Version: 1, Items: []api.AlterItem{
		{Topic: "busy", Number: n, Request: isr.AlterRequest{LeaderEpoch: 1, PartitionEpoch: 1, ISR: isr.Set{1, 2, 3}}}}}})
	c.shutDown(3)
	c.run(10_000)
	if took := c.deliveries()[n].last - began; took > 400 {
		t.Errorf("writes wait for the stopped follower for %d ms", took)
	}
}

// The result of the election stops the follower, so its ISR must not wait for a portion.
func TestAShutdownBeginsWhileAnElectionIsWritten(t *testing.T) {
	const n = slowPartitions - 3
	c := newSlowCluster(t, 0, func(claim *api.Claimed) { claim.States[n].State.Leader = 2 })
	began := c.now
	c.commit = 100
	c.elect(n)
	c.run(50)
	c.shutDown(3)
	c.run(waits.PlannedChangesMS)
	if took := c.deliveries()[n].last - began; took > 1000 {
		t.Errorf("writes wait for the stopped follower for %d ms", took)
	}
}

func TestASmallElectionDoesNotWaitForOtherWork(t *testing.T) {
	tier.Need(t, tier.CI)
	const n = slowPartitions - 1
	for name, work := range map[string]func(*slowCluster){
		"a deletion": func(c *slowCluster) { c.after(0, api.WorkChanged{Deleting: []string{"old"}}) },
		"a large election": func(c *slowCluster) {
			var others []int32
			for other := int32(2); other < n; other += 3 {
				others = append(others, other)
			}
			c.elect(others...)
		},
		"an election of more partitions than may be active": (*slowCluster).electOldTopic,
	} {
		for _, after := range []api.Millis{50, 700, 1000, 1700} {
			c := newSlowCluster(t, 3, withOldTopic)
			work(c)
			c.run(after)
			began := c.now
			c.elect(n)
			c.run(30_000)
			if d := c.deliveries()[n]; d.last-began > 2000 || d.to[2].at > d.to[3].at {
				t.Errorf("%d ms after %s: it takes %d ms; the old leader is told at %d, and the new one at %d",
					after, name, d.last-began, d.to[2].at, d.to[3].at)
			}
		}
	}
}

func TestFollowersWaitWhileTheReplacedLeaderIsBusy(t *testing.T) {
	c := newSlowCluster(t, 0)
	topic := slowTopic("new", 100)
	for i := range topic.Partitions {
		topic.Partitions[i].Assignment.Replicas = []int32{3}
	}
	c.perLog = 60
	c.after(0, api.TopicsChanged{Topics: []api.TopicRead{topic}})
	c.run(50)
	c.shutDown(3)
	c.run(30_000)
	c.expectLeadersFirst(3)
}

func TestNewLeadersStayUrgentAfterALostConnection(t *testing.T) {
	c := newSlowCluster(t, 0)
	began := c.now
	c.after(0, api.BrokersChanged{Brokers: slowBrokers(1, 2)})
	c.after(250, api.ChannelDown{Broker: 1, Conn: 1})
	c.after(251, api.ChannelUp{Broker: 1, Epoch: 101, Conn: 11})
	c.run(10_000)
	for n, d := range c.deliveries() {
		if took := d.to[d.leader].answeredAt - began; n%3 == 2 && took > 800 {
			t.Fatalf("partition %d has its new leader after %d ms", n, took)
		}
	}
}

// Metadata and StopReplica take their turns between the parts of LeaderAndIsr, and a very slow broker needs a second for each.
func TestAReplacedLeaderThatAnswersLearnsNoLaterThanItsSuccessor(t *testing.T) {
	for _, factor := range []float64{12, 25} {
		c := newSlowCluster(t, 0)
		c.factor = factor
		c.shutDown(3)
		c.run(120_000)
		for n, d := range c.deliveries() {
			if n%3 == 2 && d.to[3].at > d.to[d.leader].at {
				t.Fatalf("factor %v, partition %d: the old leader is told at %d, and the new one at %d", factor, n, d.to[3].at, d.to[d.leader].at)
			}
		}
	}
}

func TestATopicThatIsCreatedDuringAShutdownHasItsLogs(t *testing.T) {
	onBroker4 := func(name string, partitions int) api.TopicsChanged {
		topic := slowTopic(name, int32(partitions))
		for i := range topic.Partitions {
			topic.Partitions[i].Assignment.Replicas = []int32{4}
		}
		return api.TopicsChanged{Topics: []api.TopicRead{topic}}
	}
	for _, size := range []struct{ ahead, partitions int }{{0, 20}, {20, 1}, {500, 1}} {
		c := newSlowCluster(t, 0, func(claim *api.Claimed) { claim.Brokers = slowBrokers(1, 2, 3, 4) })
		c.after(0, onBroker4("first", 1)) // the first request to a broker has no limit
		c.run(2000)
		c.factor, c.sent = 2, nil
		c.shutDown(3)
		if size.ahead > 0 {
			c.after(50, onBroker4("ahead", size.ahead))
		}
		topic := api.NewTopic{Name: "new", Partitions: -1, Factor: -1, Assignment: map[int32][]int32{}}
		for n := range int32(size.partitions) {
			topic.Assignment[n] = []int32{4}
		}
		c.after(100, api.Call{Token: creationToken, Body: api.CreateTopics{Timeout: 60_000, Topics: []api.NewTopic{topic}}})
		c.run(60_000)
		logs := 0
		for _, r := range c.sent {
			if r.Broker == 4 && r.Kind == api.LeaderAndISR && r.answeredAt <= c.created {
				logs += len(plannertest.Named(r.Request))
			}
		}
		if logs != size.ahead+size.partitions {
			t.Errorf("%+v: at the answer, the leader has %d logs", size, logs)
		}
	}
}

func TestASmallElectionDoesNotWaitForALargeOneOfTheSamePartition(t *testing.T) {
	for _, n := range []int32{1990, oldPartitions - 10} { // one is active in the large election, and one is in its queue
		c := newSlowCluster(t, 3, withOldTopic)
		c.factor = 2
		c.electOldTopic()
		c.run(50)
		id := partition.ID{Topic: "old", Number: n}
		c.after(0, api.Call{Token: 6, Body: api.ElectLeaders{Timeout: 60_000, Partitions: []partition.ID{id}}})
		c.run(200)
		if p := c.m.View().Image.Partition(id); p.State.Leader != p.Assignment.Replicas[0] {
			t.Errorf("%v still has leader %d", id, p.State.Leader)
		}
	}
}

// electOldTopic requests the preferred leaders of all partitions that withOldTopic adds.
func (c *slowCluster) electOldTopic() {
	call := api.ElectLeaders{Timeout: 60_000}
	for n := range int32(oldPartitions) {
		call.Partitions = append(call.Partitions, partition.ID{Topic: "old", Number: n})
	}
	c.after(0, api.Call{Token: 5, Body: call})
}

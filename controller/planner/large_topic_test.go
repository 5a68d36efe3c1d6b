package planner_test

import (
	"maps"
	"runtime"
	"slices"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/testbed/planner/scenario"
)

// An operation on a topic with four times as many partitions may cost about four times as much. The cost is what is allocated, because each
// pass over a topic allocates, and unlike a time it does not depend on the machine. The results of writes and the requests of leaders
// arrive in small batches, as in a real cluster: a pass for each batch shows up as the square.
func TestCostOfLargeTopics(t *testing.T) {
	small, large := operate(t, 1000), operate(t, 4000)
	for _, name := range small.names {
		if a, b := small.cost[name], large.cost[name]; b > 6*a+1<<20 {
			t.Errorf("%s: %d KiB for 1,000 partitions, %d KiB for 4,000", name, a>>10, b>>10)
		}
	}
}

// costs has the bytes that each operation has allocated.
type costs struct {
	names []string
	cost  map[string]uint64
}

// operate does everything that can happen to a topic of n partitions.
func operate(t *testing.T, n int) (out costs) {
	c := &bulkCluster{t: t, m: planner.New(), epochs: map[int32]epoch.Broker{}}
	out.cost = map[string]uint64{}
	do := func(name string, f func()) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		f()
		c.settle()
		runtime.ReadMemStats(&after)
		out.names, out.cost[name] = append(out.names, name), after.TotalAlloc-before.TotalAlloc
	}
	c.step(api.Claimed{ID: scenario.Self, Fence: epoch.Fence{Epoch: 5}, Batons: []int32{scenario.Self},
		Settings: api.Settings{RetryAfter: 1000, ToldWait: 5000, DeleteTopics: true,
			TopicIDs: true, QuotaWindow: 11_000, MinISR: 1}})
	c.register(1, 2, 3, 4)
	// placed returns the partitions on brokers 1 to 3, the first one's preferred leader being the given one.
	placed := func(first int) (items []api.Reassignment) {
		for i := range n {
			at := int32((i + first) % 3)
			items = append(items, api.Reassignment{ID: partition.ID{Topic: "t", Number: int32(i)}, Replicas: []int32{at + 1, (at+1)%3 + 1}})
		}
		return items
	}
	do("create", func() {
		c.call(api.CreateTopics{Timeout: 30_000,
			Topics: []api.NewTopic{{Name: "t", Partitions: int32(n * 3 / 4), Factor: 2, ID: cluster.TopicID{9}}}})
	})
	do("add partitions", func() {
		c.call(api.CreatePartitions{Timeout: 30_000, Topics: []api.CreatePartitionsTopic{{Name: "t", Count: int32(n)}}})
	})
	do("reassign", func() { c.call(api.AlterReassignments{Timeout: 30_000, Items: placed(0)}) })
	do("reassign by znode", func() {
		c.step(api.WorkChanged{Reassigning: api.LegacyReassignments{Exists: true, Version: 1, Zxid: 100, Items: placed(1)}})
	})
	do("cancel", func() {
		items := placed(2)
		c.call(api.AlterReassignments{Timeout: 30_000, Items: items})
		c.commit()
		for i := range items {
			items[i].Replicas = nil
		}
		c.call(api.AlterReassignments{Timeout: 30_000, Items: items})
	})
	before := placed(1)
	for i, p := range c.m.View().Image.Topic("t").Partitions { // a cancellation may change the order
		was := before[i].Replicas
		if p.Assignment.Reassigning() || !isr.Set(was).SubsetOf(p.Assignment.Replicas) || !isr.Set(was).SubsetOf(p.State.ISR) {
			t.Fatalf("partition %d is on %+v with ISR %v, want %v", i, p.Assignment, p.State.ISR, was)
		}
	}
	do("controlled shutdown", func() { c.call(api.ControlledShutdown{Broker: 1, BrokerEpoch: c.epochs[1]}) })
	do("broker loss", func() { delete(c.epochs, 1); c.register() })
	do("return", func() { c.register(1) })
	do("elect", func() { c.call(api.ElectLeaders{All: true, Timeout: 30_000}) })
	do("drain", func() { c.call(api.ChangeDrained{Drain: []api.DrainedBroker{{ID: 3, PerSecond: 10_000}}}) })
	do("read again", func() {
		old := c.m.View().Image.Topic("t")
		read := api.TopicRead{Name: "t", ID: old.ID, Version: old.Version + 1, Zxid: 1 << 40, Created: old.Created}
		for _, p := range old.Partitions {
			read.Partitions = append(read.Partitions, api.PartitionRead{Number: p.Number, Assignment: *p.Assignment})
		}
		c.step(api.TopicsChanged{Topics: []api.TopicRead{read}})
	})
	do("snapshot", func() { _, _ = c.m.SnapshotTopics([]string{"t"}, n) })
	do("delete", func() { c.step(api.WorkChanged{Deleting: []string{"t"}}) })
	if c.m.View().Image.Topic("t") != nil {
		t.Error("the topic is not deleted")
	}
	return out
}

// bulkCluster applies the writes of a machine, and answers its requests, in batches. Leaders add the replicas that are not in sync.
type bulkCluster struct {
	t        *testing.T
	m        *planner.Machine
	now      api.Millis
	epochs   map[int32]epoch.Broker // of the online brokers
	newest   epoch.Broker
	token    uint64
	writes   []api.Write
	requests []api.Request
	again    bool
	// configs are the topics whose settings are being read, and configReads counts all such reads.
	configs     []string
	configReads int
}

// batch is how many results arrive together.
const batch = 50

func (c *bulkCluster) step(ev api.Event) {
	p := c.m.Step(c.now, ev)
	if p.Resign != "" {
		c.t.Fatal(p.Resign)
	}
	c.writes, c.requests, c.again = append(c.writes, p.Writes...), append(c.requests, p.Requests...), p.Again
	for _, r := range p.Reads {
		if r.TopicConfig != "" {
			c.configs = append(c.configs, r.TopicConfig)
			c.configReads++
		}
	}
}

func (c *bulkCluster) call(body api.CallBody) {
	c.token++
	c.step(api.Call{Token: c.token, Body: body})
}

// register starts brokers, and sends the list of all that are online.
func (c *bulkCluster) register(ids ...int32) {
	for _, id := range ids {
		c.newest++
		c.epochs[id] = c.newest
	}
	var all api.BrokersChanged
	for _, id := range slices.Sorted(maps.Keys(c.epochs)) {
		all.Brokers = append(all.Brokers, cluster.Broker{ID: id, Epoch: c.epochs[id]})
	}
	c.step(all)
	for _, id := range ids {
		c.step(api.ChannelUp{Broker: id, Epoch: c.epochs[id], Conn: uint64(c.epochs[id])})
	}
}

func (c *bulkCluster) commit() {
	n := min(batch, len(c.writes))
	results := make([]api.Result, 0, n)
	for _, w := range c.writes[:n] {
		results = append(results, scenario.Applied(w))
	}
	c.writes = c.writes[n:]
	c.step(api.Committed{Results: results})
}

func (c *bulkCluster) answer() {
	r := c.requests[0]
	c.requests = c.requests[1:]
	ev := api.BrokerReplied{Broker: r.Broker, Conn: r.Conn, Seq: r.Seq, Kind: r.Kind, Whole: r.Kind == api.LeaderAndISR}
	if r.Kind == api.StopReplica {
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				ev.Partitions = append(ev.Partitions, api.PartitionCode{ID: partition.ID{Topic: t.Name, Number: p.Number}})
			}
		}
	}
	c.step(ev)
}

// drain continues until nothing is left to do without time passing.
func (c *bulkCluster) drain() {
	for {
		switch {
		case c.again:
			c.step(api.Continue{})
		case len(c.writes) > 0:
			c.commit()
		case len(c.configs) > 0:
			topic := c.configs[0]
			c.configs = c.configs[1:]
			c.step(api.TopicConfigRead{Topic: topic})
		case len(c.requests) > 0:
			c.answer()
		default:
			return
		}
	}
}

// settle continues until nothing is left to do, with some time for what waits for time.
func (c *bulkCluster) settle() {
	asked := 0
	for quiet := 0; quiet < 3; {
		c.drain()
		if asked < 5 && c.catchUp() { // a replica may have to prove first that it has followed
			asked++
		} else {
			quiet++
		}
		c.now += 1000
		c.step(api.Tick{})
	}
}

// catchUp has leaders request ISRs with all online replicas, and reports whether one had to.
func (c *bulkCluster) catchUp() bool {
	items := map[int32][]api.AlterItem{}
	c.m.View().Image.Each(func(t *cluster.Topic, p *cluster.Partition) {
		if c.epochs[p.State.Leader] == 0 || !p.Known || t.Deleting {
			return
		}
		want := slices.Clone(p.State.ISR)
		for _, b := range p.VisibleAssignment().Replicas {
			if c.epochs[b] != 0 && !want.Has(b) {
				want = append(want, b)
			}
		}
		if len(want) > len(p.State.ISR) {
			items[p.State.Leader] = append(items[p.State.Leader], api.AlterItem{Topic: t.Name, TopicID: t.ID, Number: p.Number,
				Request: isr.AlterRequest{LeaderEpoch: p.State.LeaderEpoch, PartitionEpoch: p.State.PartitionEpoch, ISR: want}})
		}
	})
	for _, leader := range slices.Sorted(maps.Keys(items)) {
		for part := range slices.Chunk(items[leader], batch) {
			c.call(api.AlterPartition{Broker: leader, BrokerEpoch: c.epochs[leader], Version: 3, Items: part})
		}
	}
	return len(items) > 0
}

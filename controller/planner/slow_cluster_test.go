package planner_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/testbed/planner/plannertest"
	"baton/testbed/planner/scenario"
)

// slowCluster is a machine with three brokers that need time for each state and each new log, as real ones do. The clock is simulated.
type slowCluster struct {
	*testing.T
	m       *planner.Machine
	now     api.Millis
	events  []timedEvent             // sorted by time
	perLog  float64                  // milliseconds
	factor  float64                  // how many times slower than usual the brokers are
	delays  map[int32]func() float64 // by broker, the milliseconds that any request takes in addition
	commit  api.Millis               // how long ZooKeeper needs
	silent  int32                    // a broker that answers nothing, 0: none
	sent    []sentRequest
	replied api.Millis    // when the last call was answered, 0: none was
	reply   api.ReplyBody // that answer
	created api.Millis    // when CreateTopics was answered

	lastReply api.ReplyBody
}

type timedEvent struct {
	at api.Millis
	api.Event
}

type sentRequest struct {
	api.Request
	at, answeredAt api.Millis
}

const slowPartitions, oldPartitions = 4200, 6000

const creationToken = 9

func slowBrokers(ids ...int32) (out []cluster.Broker) {
	for _, id := range ids {
		out = append(out, plannertest.LargeBrokers(0)[id-1])
	}
	return out
}

func slowTopic(name string, partitions int32) api.TopicRead {
	topic := api.TopicRead{Name: name, ID: cluster.TopicID{name[0]}}
	for n := range partitions {
		step := 1 + n/3%2
		replicas := []int32{n%3 + 1, (n+step)%3 + 1, (n+2*step)%3 + 1}
		topic.Partitions = append(topic.Partitions, api.PartitionRead{Number: n, Assignment: partition.Assignment{Replicas: replicas}})
	}
	return topic
}

// newSlowCluster returns a cluster at rest. The broker withoutLeaders, if there is one, is in sync and leads nothing.
func newSlowCluster(t *testing.T, withoutLeaders int32, changes ...func(*api.Claimed)) *slowCluster {
	claim := api.Claimed{ID: scenario.Self, Fence: epoch.Fence{Epoch: 5, Version: 5}, Batons: []int32{scenario.Self},
		Settings: api.Settings{RetryAfter: 1000, ToldWait: 3000, RebalanceEvery: 300_000, AskSuccessors: true}, Brokers: slowBrokers(1, 2, 3),
		Topics: []api.TopicRead{slowTopic("busy", slowPartitions)}}
	for _, p := range claim.Topics[0].Partitions {
		replicas := p.Assignment.Replicas
		state := isr.LeaderAndISR{Leader: replicas[0], LeaderEpoch: 1, ISR: replicas, PartitionEpoch: 1}
		if state.Leader == withoutLeaders {
			state.Leader = replicas[1]
		}
		claim.States = append(claim.States, api.StateRead{ID: partition.ID{Topic: "busy", Number: p.Number}, Exists: true, Zxid: 1000,
			State: partition.State{ControllerEpoch: 4, LeaderAndISR: state}})
	}
	for _, change := range changes {
		change(&claim)
	}
	c := &slowCluster{T: t, m: planner.New(), perLog: 15, factor: 1, commit: 10}
	c.after(0, claim)
	c.after(250, api.Tick{})
	c.run(10_000)
	c.sent = nil
	return c
}

func (c *slowCluster) after(d api.Millis, ev api.Event) {
	i := len(c.events)
	for i > 0 && c.events[i-1].at > c.now+d {
		i--
	}
	c.events = slices.Insert(c.events, i, timedEvent{c.now + d, ev})
}

func (c *slowCluster) run(d api.Millis) {
	end := c.now + d
	for c.events[0].at <= end {
		ev := c.events[0]
		c.events, c.now = c.events[1:], ev.at
		if _, ticks := ev.Event.(api.Tick); ticks {
			c.after(250, ev.Event)
		}
		c.take(c.m.Step(c.now, ev.Event))
	}
	c.now = end
	if err := c.m.Verify(); err != nil {
		c.Fatal(err)
	}
}

func (c *slowCluster) take(p api.Plan) {
	for _, ch := range p.Channels {
		if !ch.Close {
			c.after(1, api.ChannelUp{Broker: ch.Broker.ID, Epoch: ch.Broker.Epoch, Conn: uint64(ch.Broker.ID)})
		}
	}
	for writes := range slices.Chunk(p.Writes, plannertest.BenchBatch) {
		var done api.Committed
		for _, w := range writes {
			r := api.Result{Seq: w.Seq, Outcome: api.Applied}
			if s, ok := w.Body.(api.SetState); ok {
				r.Version = int32(s.State.PartitionEpoch) + 1
			}
			if s, ok := w.Body.(api.SetTopic); ok {
				r.Version = s.Version + 1
			}
			done.Results = append(done.Results, r)
		}
		c.after(c.commit, done)
	}
	for _, r := range p.Requests {
		took := c.timeFor(r)
		c.sent = append(c.sent, sentRequest{r, c.now, c.now + took})
		if r.Broker != c.silent {
			c.after(took, answerTo(r))
		}
	}
	if len(p.Replies) > 0 {
		c.replied, c.reply = c.now, p.Replies[0].Body
	}
	for _, r := range p.Replies {
		c.lastReply = r.Body
		if r.Token == creationToken {
			c.created = c.now
		}
	}
	if p.Again {
		c.after(0, api.Continue{})
	}
}

func answerTo(r api.Request) api.BrokerReplied {
	reply := api.BrokerReplied{Broker: r.Broker, Conn: r.Conn, Seq: r.Seq, Kind: r.Kind, Whole: r.Kind == api.LeaderAndISR}
	if r.Kind == api.StopReplica {
		for _, id := range plannertest.Named(r) {
			reply.Partitions = append(reply.Partitions, api.PartitionCode{ID: id})
		}
	}
	return reply
}

func (c *slowCluster) timeFor(r api.Request) api.Millis {
	ms := 10.0
	if delay := c.delays[r.Broker]; delay != nil {
		ms += delay()
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			switch {
			case r.Delete:
				ms += 2 + float64(r.Broker)/10 // so that the brokers are not free at the same time
			case r.Kind != api.LeaderAndISR:
				ms += 0.01
			case p.IsNew:
				ms += c.perLog
			default:
				ms += 0.5
			}
		}
	}
	return api.Millis(ms * c.factor)
}

// delivery is when the brokers were sent a change of a partition.
type delivery struct {
	first, last api.Millis             // the start of the first LeaderAndIsr, and the last response to one
	to          map[int32]*sentRequest // each broker's last LeaderAndIsr
	leader      int32
	metadata    api.Millis // when the last broker had the change in its metadata
}

// deliveries returns that for each partition of the topic "busy" that has changed.
func (c *slowCluster) deliveries() map[int32]*delivery {
	all := map[int32]*delivery{}
	c.eachState(api.LeaderAndISR, func(r *sentRequest, p *api.PartitionState) {
		if all[p.Number] == nil {
			all[p.Number] = &delivery{first: r.at, to: map[int32]*sentRequest{}}
		}
		d := all[p.Number]
		d.last, d.to[r.Broker], d.leader = max(d.last, r.answeredAt), r, p.State.Leader
	})
	known := map[[2]int32]bool{}
	c.eachState(api.UpdateMetadata, func(r *sentRequest, p *api.PartitionState) {
		if d, key := all[p.Number], [2]int32{r.Broker, p.Number}; d != nil && p.State.LeaderEpoch > 1 && !known[key] {
			d.metadata, known[key] = max(d.metadata, r.answeredAt), true
		}
	})
	return all
}

func (c *slowCluster) eachState(kind api.RequestKind, f func(*sentRequest, *api.PartitionState)) {
	for i := range c.sent {
		for _, t := range c.sent[i].Topics {
			if c.sent[i].Kind == kind && t.Name == "busy" {
				for _, p := range t.Partitions {
					f(&c.sent[i], p)
				}
			}
		}
	}
}

// longestOutage returns the longest time from the first request about a partition until its replicas and the metadata have the change.
func (c *slowCluster) longestOutage(changed int) (longest api.Millis) {
	all := c.deliveries()
	if len(all) != changed {
		c.Fatalf("%d partitions have changed, want %d", len(all), changed)
	}
	for _, d := range all {
		longest = max(longest, max(d.last, d.metadata)-d.first)
	}
	return longest
}

// slowDown gives all requests to one broker uneven delays.
func (c *slowCluster) slowDown(broker int32, shortest, longest float64) {
	r := rand.New(rand.NewPCG(1, 1))
	c.delays = map[int32]func() float64{broker: func() float64 { return shortest + r.Float64()*(longest-shortest) }}
}

// sizes returns the number of partitions in each LeaderAndIsr to a broker.
func (c *slowCluster) sizes(broker int32) (all []int) {
	for _, r := range c.sent {
		if r.Broker == broker && r.Kind == api.LeaderAndISR {
			all = append(all, len(plannertest.Named(r.Request)))
		}
	}
	return all
}

// lastDelivery returns how long after a time the last replica has confirmed its state.
func (c *slowCluster) lastDelivery(began api.Millis) (last api.Millis) {
	for _, d := range c.deliveries() {
		last = max(last, d.last-began)
	}
	return last
}

func (c *slowCluster) elect(numbers ...int32) {
	call := api.ElectLeaders{Timeout: 60_000}
	for _, n := range numbers {
		call.Partitions = append(call.Partitions, partition.ID{Topic: "busy", Number: n})
	}
	c.after(0, api.Call{Token: uint64(c.now), Body: call})
}

// withOldTopic adds a topic with full ISRs, whose second replicas lead.
func withOldTopic(claim *api.Claimed) {
	topic := slowTopic("old", oldPartitions)
	claim.Topics, claim.Settings.DeleteTopics = append(claim.Topics, topic), true
	for _, p := range topic.Partitions {
		state := isr.LeaderAndISR{Leader: p.Assignment.Replicas[1], LeaderEpoch: 1, ISR: p.Assignment.Replicas, PartitionEpoch: 1}
		claim.States = append(claim.States, api.StateRead{ID: partition.ID{Topic: "old", Number: p.Number}, Exists: true, Zxid: 1000,
			State: partition.State{ControllerEpoch: 4, LeaderAndISR: state}})
	}
}

func (c *slowCluster) shutDown(broker int32) {
	c.after(0, api.Call{Token: 1, Body: api.ControlledShutdown{Broker: broker, BrokerEpoch: slowBrokers(broker)[0].Epoch}})
}

// led counts the partitions that a broker leads by ZooKeeper's states.
func (c *slowCluster) led(broker int32) (n int) {
	c.m.View().Image.Each(func(_ *cluster.Topic, p *cluster.Partition) {
		if p.State.Leader == broker {
			n++
		}
	})
	return n
}

// Package servertest has helpers for tests of the endpoint: a simulated controller, a simulated broker, and samples
// of all responses.
package servertest

import (
	"context"
	"sync"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Controller answers calls in the simplest way, from its own image.
type Controller struct {
	mu     sync.Mutex
	active bool
	view   planner.View
	calls  []api.CallBody
	// Answer, if set before use, replaces the answers to calls.
	Answer func(context.Context, api.CallBody) (api.ReplyBody, error)
}

// NewController returns an active controller with a view.
func NewController(v planner.View) *Controller { return &Controller{active: true, view: v} }

// SetActive makes it the active controller or a standby.
func (c *Controller) SetActive(on bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.active = on
}

// SetSelf replaces Baton's own entry, once its port is known.
func (c *Controller) SetSelf(b cluster.Broker) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.view.Self = b
}

// Active implements server.Controller.
func (c *Controller) Active() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.active
}

// Calls returns all calls so far.
func (c *Controller) Calls() []api.CallBody {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]api.CallBody(nil), c.calls...)
}

// View implements server.Controller.
func (c *Controller) View(_ context.Context, f func(planner.View)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.active {
		return api.ErrNotActive
	}
	f(c.view)
	return nil
}

// Call implements server.Controller.
func (c *Controller) Call(ctx context.Context, body api.CallBody) (api.ReplyBody, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls = append(c.calls, body)
	if !c.active {
		return nil, api.ErrNotActive
	}
	if answer := c.Answer; answer != nil {
		c.mu.Unlock() // Answer may block
		defer c.mu.Lock()
		return answer(ctx, body)
	}
	switch b := body.(type) {
	case api.CreateTopics:
		return c.create(b), nil
	case api.DeleteTopics:
		return c.remove(b), nil
	case api.CreatePartitions:
		return c.grow(b), nil
	case api.AlterPartition:
		return accept(b), nil
	case api.ElectLeaders:
		return c.elect(b), nil
	case api.AlterReassignments:
		re := api.AlterReassignmentsReply{}
		for _, i := range b.Items {
			re.Items = append(re.Items, api.AlterReassignmentsItem{ID: i.ID})
		}
		return re, nil
	case api.AlterScram:
		re := api.AlterScramReply{}
		for _, user := range b.Users() {
			re.Users = append(re.Users, api.ScramUser{User: user})
		}
		return re, nil
	case api.ControlledShutdown:
		return api.ControlledShutdownReply{Remaining: ledBy(c.view.Image, b.Broker)}, nil
	default:
		return api.AllocateProducerIDsReply{Start: 5000, Length: 1000}, nil
	}
}

// create adds the topics to the image. The first brokers have their replicas.
func (c *Controller) create(b api.CreateTopics) api.CreateTopicsReply {
	var re api.CreateTopicsReply
	brokers := c.view.Image.Brokers()
	for _, t := range b.Topics {
		n, factor := max(t.Partitions, 1), max(int(t.Factor), 1)
		var replicas []int32
		for _, b := range brokers[:min(factor, len(brokers))] {
			replicas = append(replicas, b.ID)
		}
		if !b.ValidateOnly {
			c.view.Image.PutTopic(Topic(t.Name, t.ID, int(n), replicas))
		}
		re.Topics = append(re.Topics, api.NewTopicReply{Name: t.Name, ID: t.ID, Partitions: n, Factor: int16(factor)})
	}
	return re
}

// elect answers ELECTION_NOT_NEEDED for the first partition of each topic and success for the others.
func (c *Controller) elect(b api.ElectLeaders) api.ElectLeadersReply {
	ids := b.Partitions
	if b.All {
		c.view.Image.Each(func(t *cluster.Topic, p *cluster.Partition) {
			ids = append(ids, partition.ID{Topic: t.Name, Number: p.Number})
		})
	}
	re := api.ElectLeadersReply{Results: []api.ElectionResult{}}
	for _, id := range ids {
		r := api.ElectionResult{ID: id}
		if id.Number == 0 {
			r.Err = kerr.ElectionNotNeeded
		}
		re.Results = append(re.Results, r)
	}
	return re
}

// remove removes existing topics from the image.
func (c *Controller) remove(b api.DeleteTopics) api.DeleteTopicsReply {
	var re api.DeleteTopicsReply
	for _, t := range b.Topics {
		out := api.DeletedTopic{Name: t.Name, ID: t.ID}
		switch found := c.view.Image.TopicByID(t.ID); {
		case t.ID.IsZero() && c.view.Image.Topic(t.Name) == nil:
			out.Err = kerr.UnknownTopicOrPartition
		case !t.ID.IsZero() && found == nil:
			out.Err = kerr.UnknownTopicID
		case !t.ID.IsZero():
			out.Name = found.Name
		}
		if out.Err == nil {
			c.view.Image.RemoveTopic(out.Name)
		}
		re.Topics = append(re.Topics, out)
	}
	return re
}

// grow rejects unknown topics.
func (c *Controller) grow(b api.CreatePartitions) api.CreatePartitionsReply {
	var re api.CreatePartitionsReply
	for _, t := range b.Topics {
		out := api.CreatePartitionsTopicResult{Name: t.Name}
		if c.view.Image.Topic(t.Name) == nil {
			out.Err, out.Message = kerr.UnknownTopicOrPartition, "The topic does not exist."
		}
		re.Topics = append(re.Topics, out)
	}
	return re
}

func accept(b api.AlterPartition) api.AlterPartitionReply {
	re := api.AlterPartitionReply{Items: []api.AlterItemReply{}}
	for _, i := range b.Items {
		re.Items = append(re.Items, api.AlterItemReply{Topic: i.Topic, TopicID: i.TopicID, Number: i.Number, State: isr.LeaderAndISR{
			Leader: b.Broker, LeaderEpoch: i.Request.LeaderEpoch, ISR: i.Request.ISR,
			Recovery: i.Request.Recovery, PartitionEpoch: i.Request.PartitionEpoch + 1,
		}})
	}
	return re
}

func ledBy(im *cluster.Image, broker int32) []partition.ID {
	var out []partition.ID
	im.Each(func(t *cluster.Topic, p *cluster.Partition) {
		if p.Known && p.State.Leader == broker {
			out = append(out, partition.ID{Topic: t.Name, Number: p.Number})
		}
	})
	return out
}

// Topic returns a topic whose partitions are led by their first replica.
func Topic(name string, id cluster.TopicID, partitions int, replicas []int32) cluster.Topic {
	t := cluster.Topic{Name: name, ID: id}
	for n := range partitions {
		p := cluster.Partition{Number: int32(n), Assignment: &partition.Assignment{Replicas: replicas}, Known: len(replicas) > 0}
		if p.Known {
			p.State.LeaderAndISR = isr.LeaderAndISR{Leader: replicas[0], LeaderEpoch: 7, ISR: replicas}
		}
		t.Partitions = append(t.Partitions, p)
	}
	return t
}

// Broker returns a broker, or Baton's own entry, with a PLAINTEXT endpoint.
func Broker(id int32, host string, port int32, rack string) cluster.Broker {
	return cluster.Broker{ID: id, Epoch: 100, Rack: rack, HasRack: rack != "", Endpoints: []cluster.Endpoint{
		{Listener: Listener, Protocol: cluster.Plaintext, Host: host, Port: port},
	}}
}

// Listener is the only listener name in these tests. BatonID is Baton's id.
const (
	Listener       = "PLAINTEXT"
	BatonID  int32 = 2_000_000
)

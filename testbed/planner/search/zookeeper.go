package search

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/testbed/judge/jobrules"
)

const topicCreated = 100

// The only partition, and the id of its topic.
var (
	id      = partition.ID{Topic: "t"}
	topicID = cluster.TopicID{1}
)

// zookeeper has the znodes, except for the registrations of the brokers.
type zookeeper struct {
	zxid         int64
	controller   epoch.Controller
	assignment   partition.Assignment
	topicVersion int32
	topicZxid    int64
	state        partition.State
	stateZxid    int64
	stateAt      api.Millis
	job          *job.Job // it is replaced, and never changed
	jobVersion   int32
	throttles    map[string]string
	drained      []api.DrainedBroker
	demoted      []api.DemotedBroker
	history      *api.BrokerHistory
	historyAt    api.Millis
}

func (z *zookeeper) hasOpenJob() bool { return z.job != nil && z.job.NeedsController() }

func (r *run) readState() api.StateRead {
	s := r.zk.state
	s.ISR = slices.Clone(s.ISR)
	return api.StateRead{ID: id, Exists: true, State: s, Zxid: r.zk.stateZxid, Age: r.now - r.zk.stateAt}
}

func (r *run) readBrokers() (out []cluster.Broker) {
	for i := range r.brokers {
		if b := &r.brokers[i]; b.epoch != 0 {
			out = append(out, cluster.Broker{ID: b.id, Epoch: b.epoch})
		}
	}
	return out
}

// readCluster returns what a Baton reads after its claim.
func (r *run) readCluster() api.Claimed {
	z := &r.zk
	c := api.Claimed{ID: 2_000_000 + int32(z.controller), Fence: epoch.Fence{Epoch: z.controller}, Settings: r.settings(r.enabled),
		Brokers: r.readBrokers(), States: []api.StateRead{r.readState()}, Drained: z.drained, Demoted: z.demoted,
		Topics: []api.TopicRead{{Name: id.Topic, ID: topicID, Created: topicCreated, Zxid: z.topicZxid, Version: z.topicVersion,
			Partitions: []api.PartitionRead{{Assignment: z.assignment}}}},
		JobThrottles: z.hasOpenJob() && z.assignment.Reassigning()}
	if z.history != nil {
		c.History = new(*z.history)
		c.History.Age = r.now - z.historyAt
	}
	return c
}

// setRegistered creates or deletes the registration of a broker.
func (r *run) setRegistered(b *broker, registered bool) {
	r.zk.zxid++
	if b.epoch = 0; registered {
		b.epoch = epoch.Broker(r.zk.zxid)
	}
	r.later(func() { r.step(api.BrokersChanged{Brokers: r.readBrokers()}) })
}

func (r *run) putJob(j *job.Job) {
	r.zk.job = j
	r.zk.jobVersion++
	r.send(api.JobChanged{Job: j, Version: r.zk.jobVersion})
}

// write applies a write. Only the job can conflict, because nothing else has a second writer.
func (r *run) write(w api.Write) {
	z, result := &r.zk, &api.Result{Seq: w.Seq}
	r.later(func() { r.step(api.Committed{Results: []api.Result{*result}}) })
	z.zxid++
	switch b := w.Body.(type) {
	case api.SetState:
		if b.State.PartitionEpoch != z.state.PartitionEpoch {
			panic("a state is written with an outdated version")
		}
		r.noteElection(b.State.Leader)
		r.movedLeader = r.movedLeader || r.failedAt > 0 && b.State.Leader != z.state.Leader && b.State.ISR.Has(z.state.Leader)
		z.state, z.stateZxid, z.stateAt = b.State.WithCommitted(r.sampled), z.zxid, r.now
		z.state.PartitionEpoch++
		result.Version = int32(z.state.PartitionEpoch)
		r.say("state: %v", z.state.LeaderAndISR)
		r.noteLayout()
	case api.SetTopic:
		r.checkChange(b.Partitions[0].Assignment)
		z.assignment, z.topicZxid, z.topicVersion = b.Partitions[0].Assignment, z.zxid, z.topicVersion+1
		result.Version = z.topicVersion
		r.say("assignment: %+v", z.assignment)
		r.noteLayout()
	case api.SaveJob:
		if b.Version != z.jobVersion {
			result.Outcome = api.Conflict
			return
		}
		r.putJob(&job.Job{Head: b.Head, Steps: z.job.Steps})
		result.Version = z.jobVersion
		r.say("job: %v", z.job.State)
	case api.SetThrottle:
		if next := b.Apply(z.throttles[b.Entity()]); next != z.throttles[b.Entity()] {
			z.throttles[b.Entity()], result.Written = next, true
			r.send(api.ConfigsChanged{Entities: []string{b.Entity()}})
			r.say("a throttle changes")
		}
	case api.SaveDrained:
		z.drained = b.Brokers
		r.say("drained: %v", z.drained)
	case api.SaveDemoted:
		z.demoted = b.Brokers
		r.say("demoted: %v", z.demoted)
	case api.SaveBrokerHistory:
		z.history, z.historyAt = &b.BrokerHistory, r.now
	case api.NextProducerIDs: // the jump after a start from nothing; no producer here has an id
	default:
		panic(fmt.Sprintf("the search does not know the write %T", b))
	}
}

// checkChange applies the rules of jobs to a new assignment. A broken one fails the schedule, whatever the same faults cost without a job.
func (r *run) checkChange(next partition.Assignment) {
	c := jobrules.Change{Step: jobrules.Step{Before: r.Replicas, After: r.Target}, From: jobrules.Assignment(r.zk.assignment),
		To: jobrules.Assignment(next)}
	if err := c.Check(jobrules.State{HasLeader: r.zk.state.Leader != isr.NoLeader, ISR: r.zk.state.ISR}); err != nil {
		panic(err)
	}
}

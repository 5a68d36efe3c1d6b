package topics

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"baton/cluster/brokerstate"
	"baton/cluster/topicsettings"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/reassign"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// TopicCreations is the open CreateTopics calls.
type TopicCreations struct {
	base
	creates []*createCall
}

// createCall is a CreateTopics call that is not answered yet. It is answered when each topic either has failed, or is ready; see
// readiness.go. At the deadline, the other topics get REQUEST_TIMED_OUT unless they can be used.
type createCall struct {
	kernel.ItemsCall
	kernel.Mutations
	body    api.CreateTopics
	reply   api.CreateTopicsReply
	waiting map[int][]string // by topic of the call: topics whose creation or deletion decides whether the name is free
	written map[int]*readiness
}

// CreateTopics begins a call, and writes each valid topic. All topics share the limit MaxNewPartitions. AnswerCalls sends the reply.
func (tc *TopicCreations) CreateTopics(token uint64, c api.CreateTopics) {
	call := &createCall{ItemsCall: tc.env.ItemsCall(token, c.Timeout), Mutations: kernel.Mutations{Caller: c.Caller}, body: c,
		waiting: map[int][]string{}, written: map[int]*readiness{}}
	call.reply.Topics = make([]api.NewTopicReply, len(c.Topics))
	room := int32(MaxNewPartitions)
	names := &topicNames{env: tc.env}
	for i := range c.Topics {
		room -= tc.create(call, i, room, names)
	}
	tc.creates = append(tc.creates, call)
}

// create validates one topic and writes its znodes. It returns the number of partitions created, which is at most room.
//
// DeleteTopics is answered before the topic's znodes are deleted. If a client then creates a topic with the same or a colliding name, the
// call waits for the deletion. Kafka's controller returns an error instead. A call also waits while a topic with a colliding name is being
// created, because the result decides whether the name is free.
func (tc *TopicCreations) create(call *createCall, i int, room int32, names *topicNames) int32 {
	t, r := call.body.Topics[i], &call.reply.Topics[i]
	r.Name = t.Name
	delete(call.waiting, i)
	delete(call.Pending, i)
	parts, err := tc.validateTopic(t, room, names)
	if err != nil {
		r.Err, r.Message = err.Code, err.Text
		if taken := takenBy(t.Name, err, names); len(taken) > 0 && !call.body.ValidateOnly && !slices.ContainsFunc(taken, tc.keepsName) {
			call.waiting[i], call.Pending[i] = taken, true
		}
		return 0
	}
	if !call.body.ValidateOnly {
		err = tc.env.MutationQuotas.Charge(&call.Mutations, len(parts))
	}
	if err != nil {
		r.Err, r.Message = err.Code, err.Text
		return 0
	}
	r.Err, r.Message = nil, ""
	r.Partitions, r.Factor = int32(len(parts)), int16(len(parts[0].Assignment.Replicas))
	if call.body.ValidateOnly {
		return r.Partitions
	}
	if tc.env.Settings.TopicIDs {
		r.ID = t.ID
	}
	// A removed topic that continues keeps its replicas, because they have its records.
	if old := tc.env.RemovedTopics.Of(t.Name); old != nil && old.continuesIn(call.body) {
		if call.body.Automatic {
			parts, r.ID = nil, old.id
		}
		parts = WithMissing(old.Assignments(), parts)
		r.Partitions, r.Factor = int32(len(parts)), int16(len(parts[0].Assignment.Replicas))
	}
	call.Pending[i] = true
	tc.env.TopicWrites.StartCreating(t.Name)
	names.add(t.Name)
	tc.env.Write(api.CreateTopic{Name: t.Name, ID: r.ID, Partitions: parts, Configs: t.Configs},
		func(w api.Result) { tc.topicCreated(call, i, parts, w) })
	return r.Partitions
}

// MaxNewPartitions limits the partitions of one request, so that a mistyped number does not exhaust the memory. A topic znode of 1 MB
// cannot hold that many.
const MaxNewPartitions = 200_000

func tooManyPartitions(n, room int32) *kernel.Rejection {
	return kernel.Refuse(kerr.InvalidPartitions, "Too many partitions: %d. One request may create %d, of which %d are left.", n,
		MaxNewPartitions, room)
}

// takenBy returns the topics that caused the error for a name.
func takenBy(name string, why *kernel.Rejection, names *topicNames) []string {
	switch why.Code {
	case kerr.TopicAlreadyExists:
		return []string{name}
	case kerr.InvalidTopicException:
		return names.colliding(name) // none if the name itself is invalid
	}
	return nil
}

// keepsName reports whether a topic exists, and is not about to be deleted.
func (tc *TopicCreations) keepsName(name string) bool {
	return !tc.env.TopicWrites.IsCreating(name) && !tc.env.TopicDeletions.DeletesSoon(name)
}

// validateTopic validates a new topic in Kafka's order, and returns its assignment, with at most room partitions. Clients have to get the
// same error and message as from Kafka's controller, also if several things are wrong.
func (tc *TopicCreations) validateTopic(t api.NewTopic, room int32, names *topicNames) ([]api.PartitionRead, *kernel.Rejection) {
	if t.Name == "__cluster_metadata" {
		return nil, kernel.Refuse(kerr.InvalidRequest, "Creation of internal topic %s is prohibited.", t.Name)
	}
	if old := tc.env.Image.Topic(t.Name); old != nil && !old.Deleting || tc.env.BadTopics[t.Name] != "" {
		return nil, kernel.Refuse(kerr.TopicAlreadyExists, "Topic '%s' already exists.", t.Name)
	}
	configs := map[string]*string{}
	for _, c := range t.Configs {
		configs[c.Name] = c.Value
	}
	if err := topicsettings.RejectNulls(configs); err != nil {
		return nil, kernel.Refuse(kerr.InvalidConfig, "%s", err)
	}
	if t.Assignment != nil && (t.Partitions != -1 || t.Factor != -1) {
		return nil, kernel.Refuse(kerr.InvalidRequest,
			"Both numPartitions or replicationFactor and replicasAssignments were set. Both cannot be used at the same time.")
	}
	var parts []api.PartitionRead
	var err *kernel.Rejection
	if t.Assignment == nil {
		parts, err = tc.assignment(t, room)
	}
	if err == nil {
		err = tc.checkName(t.Name, names)
	}
	if err == nil && t.Assignment != nil {
		parts, err = tc.manualAssignment(t)
	}
	if err != nil {
		return nil, err
	}
	if err := topicsettings.Validate(configs, tc.env.Settings.Inherited); err != nil {
		return nil, kernel.Refuse(kerr.InvalidConfig, "%s", err)
	}
	return parts, nil
}

// checkName returns an error if a name is invalid or not free. The messages are Kafka's. Names collide if they differ only in '.' and '_',
// because their metrics would have the same name.
func (tc *TopicCreations) checkName(name string, names *topicNames) *kernel.Rejection {
	if err := topicsettings.ValidName(name); err != nil {
		return kernel.Refuse(kerr.InvalidTopicException, "%s", err)
	}
	if tc.env.TopicDeletions.Has(name) { // or being deleted without the marker, which was removed
		return kernel.Refuse(kerr.TopicAlreadyExists, "Topic '%s' is marked for deletion.", name)
	}
	if others := names.colliding(name); len(others) > 0 {
		return kernel.Refuse(kerr.InvalidTopicException, "Topic '%s' collides with existing topics: %s", name, strings.Join(others, ", "))
	}
	return nil
}

// assignment places the replicas of a new topic as Kafka does, with Kafka's errors, but on the best brokers and away from full disks. The
// number of partitions is checked against room before any memory is allocated for them.
func (tc *TopicCreations) assignment(t api.NewTopic, room int32) ([]api.PartitionRead, *kernel.Rejection) {
	n, factor := t.Partitions, t.Factor
	if n == -1 {
		n = tc.env.Settings.Partitions
	}
	if factor == -1 {
		factor = tc.env.Settings.Factor
	}
	if n > room {
		return nil, tooManyPartitions(n, room)
	}
	lists, err := partition.AssignReplicas(tc.env.bestBrokers(tc.env.usableBrokers(), int(factor)), n, factor, t.Seed)
	switch {
	case errors.Is(err, partition.ErrInvalidPartitions):
		return nil, kernel.Refuse(kerr.InvalidPartitions, "%s", err)
	case errors.Is(err, partition.ErrMixedRacks):
		return nil, refuseRacks()
	case err != nil:
		return nil, kernel.Refuse(kerr.InvalidReplicationFactor, "%s", err)
	}
	avoidFullDisks(tc.env.Image, lists)
	return numberPartitions(lists), nil
}

// refuseRacks returns the error of Kafka's controller. Kafka sends this message only before 2.8, but it is useful for the client.
func refuseRacks() *kernel.Rejection {
	return kernel.Refuse(kerr.UnknownServerError, "%s", partition.ErrMixedRacks)
}

// bestBrokers leaves out the brokers that should get no new partitions, the worst first, as long as enough are left for a replication
// factor. Like offline brokers under Kafka's controller, they are left out even if their racks then get no replicas.
func (env *Env) bestBrokers(brokers []partition.UsableBroker, factor int) []partition.UsableBroker {
	for _, purpose := range [...]brokerstate.Purpose{brokerstate.Serve, brokerstate.BeTrusted, brokerstate.Keep, brokerstate.Work} {
		for i := len(brokers) - 1; i >= 0 && len(brokers) > factor; i-- {
			if !env.Image.BrokerState(brokers[i].ID).May(purpose) {
				brokers = slices.Delete(brokers, i, i+1)
			}
		}
	}
	return brokers
}

// usableBrokers returns the live brokers for the assignment of replicas.
func (env *Env) usableBrokers() []partition.UsableBroker {
	var places []partition.UsableBroker
	for _, b := range env.Image.Brokers() {
		places = append(places, partition.UsableBroker{ID: b.ID, Rack: b.Rack, HasRack: b.HasRack})
	}
	return places
}

// numberPartitions returns one partition for each list of replicas, numbered from 0.
func numberPartitions(lists [][]int32) []api.PartitionRead {
	parts := make([]api.PartitionRead, len(lists))
	for i, l := range lists {
		parts[i] = api.PartitionRead{Number: int32(i), Assignment: partition.Assignment{Replicas: l}}
	}
	return parts
}

// scalaMap formats an assignment as Kafka's error messages do.
func scalaMap(numbers []int32, assignment map[int32][]int32) string {
	pairs := make([]string, 0, len(numbers))
	for _, n := range numbers {
		pairs = append(pairs, fmt.Sprintf("%d -> %s", n, reassign.ScalaList("ArrayBuffer", assignment[n])))
	}
	return "HashMap(" + strings.Join(pairs, ", ") + ")"
}

// manualAssignment validates an assignment as Kafka does, and rejects Batons as replicas. As in Kafka, it may name brokers that are
// offline. Clients have to get Kafka's error codes and messages.
func (tc *TopicCreations) manualAssignment(t api.NewTopic) ([]api.PartitionRead, *kernel.Rejection) {
	if len(t.Assignment) == 0 {
		return nil, kernel.Refuse(kerr.InvalidReplicaAssignment, "The manual assignment is empty.")
	}
	parts := make([]api.PartitionRead, 0, len(t.Assignment))
	numbers := make([]int32, 0, len(t.Assignment))
	for n := range t.Assignment {
		numbers = append(numbers, n)
	}
	slices.Sort(numbers) // so that the same request gets the same error
	for _, n := range numbers {
		replicas := t.Assignment[n]
		set := isr.Set(replicas)
		switch {
		case len(replicas) == 0:
			return nil, kernel.Refuse(kerr.InvalidReplicaAssignment, "Partition %d has no replicas.", n)
		case !set.Distinct():
			return nil, kernel.Refuse(kerr.InvalidReplicaAssignment, "Duplicate replica assignment found: %s", scalaMap(numbers, t.Assignment))
		case tc.env.ContainsBaton(replicas):
			return nil, kernel.Refuse(kerr.InvalidReplicaAssignment,
				"Partition %d is assigned to %v, of which one is a controller that hosts no replicas.", n, replicas)
		case set[0] < 0 || slices.Min(replicas) < 0:
			return nil, kernel.Refuse(kerr.InvalidReplicaAssignment, "Partition %d has a negative broker id: %v", n, replicas)
		}
		parts = append(parts, api.PartitionRead{Number: n, Assignment: partition.Assignment{Replicas: replicas}})
	}
	for i, p := range parts {
		if int(p.Number) != i {
			return nil, kernel.Refuse(kerr.InvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence")
		}
		if len(p.Assignment.Replicas) != len(parts[0].Assignment.Replicas) {
			return nil, kernel.Refuse(kerr.InvalidReplicaAssignment, "All partitions should have the same number of replicas")
		}
	}
	return parts, nil
}

// topicCreated processes the result of creating a topic's znodes. The partitions then get their first states like those of any new topic. A
// read of the topic that has overtaken this result is applied last, when it is known whether a removed topic continues.
func (tc *TopicCreations) topicCreated(call *createCall, i int, parts []api.PartitionRead, w api.Result) {
	r := &call.reply.Topics[i]
	wanted := tc.env.TopicWrites.FinishCreating(r.Name)
	defer tc.env.TopicZnodes.ApplyEarlyRead(r.Name)
	switch w.Outcome {
	case api.Applied:
		call.written[i] = tc.env.newReadiness()
		if !wanted {
			return // the topic was deleted before this result arrived
		}
		if old := tc.env.RemovedTopics.Of(r.Name); old != nil && !old.continuesIn(call.body) {
			tc.env.RemovedTopics.Drop(r.Name, len(parts))
			tc.env.Note(kernel.TopicNote(r.Name, "topic %s is created again: brokers keep the logs of the removed one, with id %v", r.Name, old.id))
		}
		tc.env.TopicZnodes.ApplyTopicZnode(api.TopicRead{Name: r.Name, Version: w.Version, ID: r.ID, Partitions: parts}, nil)
		return
	case api.Conflict:
		r.Err, r.Message = kerr.TopicAlreadyExists, fmt.Sprintf("Topic '%s' already exists.", r.Name)
	case api.Failed:
		r.Err, r.Message = kerr.UnknownServerError, w.Reason
		tc.env.WriteFailed(r.Name, "cannot create topic "+r.Name, w)
	}
	delete(call.Pending, i)
}

// AnswerCalls validates the topics again that have waited for their names, and answers each call whose topics are ready or whose time is
// up. A topic that clients can use counts as created then, and any other gets REQUEST_TIMED_OUT, although its creation continues.
func (tc *TopicCreations) AnswerCalls() {
	if len(tc.creates) == 0 {
		return
	}
	names := &topicNames{env: tc.env}
	tc.creates = slices.DeleteFunc(tc.creates, func(c *createCall) bool {
		for _, i := range ordered.Keys(c.waiting) {
			if slices.ContainsFunc(c.waiting[i], tc.keepsName) {
				tc.create(c, i, MaxNewPartitions, names)
			}
		}
		if !c.Finished(tc.env.Now, func(i int) bool { return tc.env.isReady(c.reply.Topics[i].Name, c.written[i], c.HurryAt) }) {
			return false
		}
		for i := range c.Pending {
			r := &c.reply.Topics[i]
			if c.waiting[i] != nil {
				continue // it already has its error
			}
			if c.written[i] == nil || c.body.Timeout <= 0 || !tc.env.isUsable(r.Name) {
				r.Err = kerr.RequestTimedOut // without a message, as in Kafka
			}
		}
		c.reply.Throttle = c.Throttle(tc.env.Now)
		tc.env.Reply(c.Token, c.reply)
		return true
	})
}

package planner

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"baton/cluster"
	"baton/internal/brokerstate"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
	"baton/topicconfig"

	"github.com/twmb/franz-go/pkg/kerr"
)

// topicCreations is the open CreateTopics calls.
type topicCreations struct {
	base
	creates []*createCall
}

// CreateTopics (API 19) creates topics, also automatically after a Metadata or FindCoordinator request.
type CreateTopics struct {
	Caller       Caller
	Topics       []NewTopic
	ValidateOnly bool
	// Automatic: a client has only asked for the topics' metadata. A topic that was removed from ZooKeeper by hand then continues with its records.
	Automatic bool
	Timeout   Millis
}

func (CreateTopics) call() {}

// NewTopic is one topic to create. It has either an Assignment or Partitions and Factor, in which -1 stands for the defaults.
type NewTopic struct {
	Name       string
	Partitions int32
	Factor     int16
	Assignment map[int32][]int32
	Configs    []TopicConfig
	// ID and Seed are random values, new for each topic. Seed decides the start and the shift of the automatic assignment.
	ID   cluster.TopicID
	Seed uint64
}

// TopicConfig is one setting of a new topic. As in Kafka, a Value of nil is an error.
type TopicConfig struct {
	Name  string
	Value *string
}

// CreateTopicsReply has one entry for each topic of the request, in the same order. Throttle is how long the client has to wait because of its
// quota.
type CreateTopicsReply struct {
	Topics   []NewTopicReply
	Throttle Millis
}

func (CreateTopicsReply) reply() {}

// NewTopicReply is the result for one topic. Message explains Err.
type NewTopicReply struct {
	Name       string
	ID         cluster.TopicID
	Partitions int32
	Factor     int16
	Err        *kerr.Error
	Message    string
}

// CreateTopic creates /config/topics/<name> and /brokers/topics/<name> together.
type CreateTopic struct {
	Name       string
	ID         cluster.TopicID // zero: the znode gets no id (inter-broker protocol < 2.8-IV0)
	Partitions []PartitionRead
	Configs    []TopicConfig
}

func (CreateTopic) write() {}

// createCall is a CreateTopics call that is not answered yet. It is answered when each topic either has failed, or has leaders that all brokers
// know. At the deadline, the other topics get REQUEST_TIMED_OUT.
type createCall struct {
	itemsCall
	mutations
	body    CreateTopics
	reply   CreateTopicsReply
	waiting map[int][]string // by topic of the call: topics whose creation or deletion decides whether the name is free
	written map[int]Millis
}

func (tc *topicCreations) createTopics(token uint64, c CreateTopics) {
	call := &createCall{itemsCall: tc.m.itemsCall(token, c.Timeout), mutations: mutations{caller: c.Caller}, body: c, waiting: map[int][]string{}, written: map[int]Millis{}}
	call.reply.Topics = make([]NewTopicReply, len(c.Topics))
	room := int32(maxNewPartitions)
	names := &topicNames{m: tc.m}
	for i := range c.Topics {
		room -= tc.create(call, i, room, names)
	}
	tc.creates = append(tc.creates, call)
}

// create validates one topic and writes its znodes. It returns the number of partitions created, which is at most room.
//
// DeleteTopics is answered before the topic's znodes are deleted. If a client then creates a topic with the same or a colliding name, the call
// waits for the deletion. Kafka's controller returns an error instead. A call also waits while a topic with a colliding name is being created,
// because the result decides whether the name is free.
func (tc *topicCreations) create(call *createCall, i int, room int32, names *topicNames) int32 {
	t, r := call.body.Topics[i], &call.reply.Topics[i]
	r.Name = t.Name
	delete(call.waiting, i)
	delete(call.pending, i)
	parts, err := tc.validateTopic(t, room, names)
	if err != nil {
		r.Err, r.Message = err.code, err.text
		if taken := takenBy(t.Name, err, names); len(taken) > 0 && !call.body.ValidateOnly && !slices.ContainsFunc(taken, tc.keepsName) {
			call.waiting[i], call.pending[i] = taken, true
		}
		return 0
	}
	if !call.body.ValidateOnly {
		err = tc.m.mutationQuotas.charge(&call.mutations, len(parts))
	}
	if err != nil {
		r.Err, r.Message = err.code, err.text
		return 0
	}
	r.Err, r.Message = nil, ""
	r.Partitions, r.Factor = int32(len(parts)), int16(len(parts[0].Assignment.Replicas))
	if call.body.ValidateOnly {
		return r.Partitions
	}
	if tc.m.settings.TopicIDs {
		r.ID = t.ID
	}
	if old := tc.m.removedTopics.of(t.Name); old != nil && call.body.Automatic {
		parts, r.ID = old.assignments(), old.topicID()
		r.Partitions, r.Factor = int32(len(parts)), int16(len(parts[0].Assignment.Replicas))
	}
	call.pending[i] = true
	tc.m.topicWrites.startCreating(t.Name)
	names.add(t.Name)
	tc.m.write(CreateTopic{Name: t.Name, ID: r.ID, Partitions: parts, Configs: t.Configs}, func(w Result) { tc.topicCreated(call, i, parts, w) })
	return r.Partitions
}

// maxNewPartitions limits the partitions of one request, so that a mistyped number does not exhaust the memory. A topic znode of 1 MB cannot hold
// that many.
const maxNewPartitions = 200_000

func tooManyPartitions(n, room int32) *refusal {
	return refuse(kerr.InvalidPartitions, "Too many partitions: %d. One request may create %d, of which %d are left.", n, maxNewPartitions, room)
}

// takenBy returns the topics that caused the error for a name.
func takenBy(name string, why *refusal, names *topicNames) []string {
	switch why.code {
	case kerr.TopicAlreadyExists:
		return []string{name}
	case kerr.InvalidTopicException:
		return names.colliding(name) // none if the name itself is invalid
	}
	return nil
}

// keepsName reports whether a topic exists, and is not about to be deleted.
func (tc *topicCreations) keepsName(name string) bool {
	return !tc.m.topicWrites.isCreating(name) && !tc.m.topicDeletions.deletesSoon(name)
}

// validateTopic validates a new topic in Kafka's order, and returns its assignment, with at most room partitions.
func (tc *topicCreations) validateTopic(t NewTopic, room int32, names *topicNames) ([]PartitionRead, *refusal) {
	if t.Name == "__cluster_metadata" {
		return nil, refuse(kerr.InvalidRequest, "Creation of internal topic %s is prohibited.", t.Name)
	}
	if old := tc.m.image.Topic(t.Name); old != nil && !old.Deleting || tc.m.badTopics[t.Name] != "" {
		return nil, refuse(kerr.TopicAlreadyExists, "Topic '%s' already exists.", t.Name)
	}
	configs := map[string]*string{}
	for _, c := range t.Configs {
		configs[c.Name] = c.Value
	}
	if err := topicconfig.RejectNulls(configs); err != nil {
		return nil, refuse(kerr.InvalidConfig, "%s", err)
	}
	if t.Assignment != nil && (t.Partitions != -1 || t.Factor != -1) {
		return nil, refuse(kerr.InvalidRequest, "Both numPartitions or replicationFactor and replicasAssignments were set. Both cannot be used at the same time.")
	}
	var parts []PartitionRead
	var err *refusal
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
	if err := topicconfig.Validate(configs, tc.m.settings.Inherited); err != nil {
		return nil, refuse(kerr.InvalidConfig, "%s", err)
	}
	return parts, nil
}

// checkName returns an error if a name is invalid or not free.
func (tc *topicCreations) checkName(name string, names *topicNames) *refusal {
	if err := topicconfig.ValidName(name); err != nil {
		return refuse(kerr.InvalidTopicException, "%s", err)
	}
	if tc.m.topicDeletions.has(name) { // or being deleted without the marker, which was removed
		return refuse(kerr.TopicAlreadyExists, "Topic '%s' is marked for deletion.", name)
	}
	if others := names.colliding(name); len(others) > 0 {
		return refuse(kerr.InvalidTopicException, "Topic '%s' collides with existing topics: %s", name, strings.Join(others, ", "))
	}
	return nil
}

// assignment assigns the replicas of a new topic automatically.
func (tc *topicCreations) assignment(t NewTopic, room int32) ([]PartitionRead, *refusal) {
	n, factor := t.Partitions, t.Factor
	if n == -1 {
		n = tc.m.settings.Partitions
	}
	if factor == -1 {
		factor = tc.m.settings.Factor
	}
	if n > room {
		return nil, tooManyPartitions(n, room)
	}
	lists, err := partition.AssignReplicas(tc.m.bestBrokers(tc.m.usableBrokers(), int(factor)), n, factor, t.Seed)
	switch {
	case errors.Is(err, partition.ErrInvalidPartitions):
		return nil, refuse(kerr.InvalidPartitions, "%s", err)
	case errors.Is(err, partition.ErrMixedRacks):
		return nil, refuseRacks()
	case err != nil:
		return nil, refuse(kerr.InvalidReplicationFactor, "%s", err)
	}
	avoidFullDisks(tc.m.image, lists)
	return numberPartitions(lists), nil
}

// refuseRacks returns the error of Kafka's controller. Kafka sends this message only before 2.8, but it is useful for the client.
func refuseRacks() *refusal { return refuse(kerr.UnknownServerError, "%s", partition.ErrMixedRacks) }

// bestBrokers leaves out the brokers that should get no new partitions, the worst first, as long as enough are left for a replication
// factor. Like offline brokers under Kafka's controller, they are left out even if their racks then get no replicas.
func (m *Machine) bestBrokers(brokers []partition.UsableBroker, factor int) []partition.UsableBroker {
	for _, purpose := range [...]brokerstate.Purpose{brokerstate.Serve, brokerstate.BeTrusted, brokerstate.Keep, brokerstate.Work} {
		for i := len(brokers) - 1; i >= 0 && len(brokers) > factor; i-- {
			if !m.image.BrokerState(brokers[i].ID).May(purpose) {
				brokers = slices.Delete(brokers, i, i+1)
			}
		}
	}
	return brokers
}

// usableBrokers returns the live brokers for the assignment of replicas.
func (m *Machine) usableBrokers() []partition.UsableBroker {
	var places []partition.UsableBroker
	for _, b := range m.image.Brokers() {
		places = append(places, partition.UsableBroker{ID: b.ID, Rack: b.Rack, HasRack: b.HasRack})
	}
	return places
}

// numberPartitions returns partitions with these replicas, numbered from 0.
func numberPartitions(lists [][]int32) []PartitionRead {
	parts := make([]PartitionRead, len(lists))
	for i, l := range lists {
		parts[i] = PartitionRead{Number: int32(i), Assignment: partition.Assignment{Replicas: l}}
	}
	return parts
}

// scalaMap formats an assignment as Kafka's error messages do.
func scalaMap(numbers []int32, assignment map[int32][]int32) string {
	pairs := make([]string, 0, len(numbers))
	for _, n := range numbers {
		pairs = append(pairs, fmt.Sprintf("%d -> %s", n, scalaList("ArrayBuffer", assignment[n])))
	}
	return "HashMap(" + strings.Join(pairs, ", ") + ")"
}

// manualAssignment validates an assignment as Kafka does, and rejects Batons as replicas.
func (tc *topicCreations) manualAssignment(t NewTopic) ([]PartitionRead, *refusal) {
	if len(t.Assignment) == 0 {
		return nil, refuse(kerr.InvalidReplicaAssignment, "The manual assignment is empty.")
	}
	parts := make([]PartitionRead, 0, len(t.Assignment))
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
			return nil, refuse(kerr.InvalidReplicaAssignment, "Partition %d has no replicas.", n)
		case !set.Distinct():
			return nil, refuse(kerr.InvalidReplicaAssignment, "Duplicate replica assignment found: %s", scalaMap(numbers, t.Assignment))
		case tc.m.containsBaton(replicas):
			return nil, refuse(kerr.InvalidReplicaAssignment, "Partition %d is assigned to %v, of which one is a controller that hosts no replicas.", n, replicas)
		case set[0] < 0 || slices.Min(replicas) < 0:
			return nil, refuse(kerr.InvalidReplicaAssignment, "Partition %d has a negative broker id: %v", n, replicas)
		}
		parts = append(parts, PartitionRead{Number: n, Assignment: partition.Assignment{Replicas: replicas}})
	}
	for i, p := range parts {
		if int(p.Number) != i {
			return nil, refuse(kerr.InvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence")
		}
		if len(p.Assignment.Replicas) != len(parts[0].Assignment.Replicas) {
			return nil, refuse(kerr.InvalidReplicaAssignment, "All partitions should have the same number of replicas")
		}
	}
	return parts, nil
}

// topicCreated processes the result of creating a topic's znodes. The partitions then get their first states like those of any new topic.
func (tc *topicCreations) topicCreated(call *createCall, i int, parts []PartitionRead, w Result) {
	r := &call.reply.Topics[i]
	wanted := tc.m.topicWrites.finishCreating(r.Name)
	defer tc.m.topicZnodes.applyEarlyRead(r.Name)
	switch w.Outcome {
	case Applied:
		call.written[i] = tc.m.now
		if !wanted {
			return // the topic was deleted before this result arrived
		}
		if !call.body.Automatic {
			tc.m.topicIDConflicts.request(r.Name, r.ID)
			tc.m.removedTopics.discardRemoved(r.Name, r.ID)
		}
		tc.m.topicZnodes.applyTopicZnode(TopicRead{Name: r.Name, Version: w.Version, ID: r.ID, Partitions: parts}, nil)
		return
	case Conflict:
		r.Err, r.Message = kerr.TopicAlreadyExists, fmt.Sprintf("Topic '%s' already exists.", r.Name)
	case Failed:
		r.Err, r.Message = kerr.UnknownServerError, w.Reason
		tc.m.writeFailed(r.Name, "cannot create topic "+r.Name, w)
	}
	delete(call.pending, i)
}

func (tc *topicCreations) answerCalls() {
	if len(tc.creates) == 0 {
		return
	}
	names := &topicNames{m: tc.m}
	tc.creates = slices.DeleteFunc(tc.creates, func(c *createCall) bool {
		for _, i := range ordered.Keys(c.waiting) {
			if slices.ContainsFunc(c.waiting[i], tc.keepsName) {
				tc.create(c, i, maxNewPartitions, names)
			}
		}
		if !c.finished(tc.m.now, func(i int) bool {
			at, ok := c.written[i]
			return ok && tc.topicReady(c.reply.Topics[i].Name, at)
		}) {
			return false
		}
		for i := range c.pending {
			r := &c.reply.Topics[i]
			if c.waiting[i] != nil {
				continue // it already has its error
			}
			if _, ok := c.written[i]; !ok || c.body.Timeout <= 0 || !tc.hasLeaders(r.Name) {
				r.Err = kerr.RequestTimedOut // without a message, as in Kafka
			}
		}
		c.reply.Throttle = c.throttle(tc.m.now)
		tc.m.reply(c.token, c.reply)
		return true
	})
}

// hasLeaders reports whether all partitions of a topic have leaders. It is called after each step, and the last partition gets its leader last, so it
// looks at that one first.
func (tc *topicCreations) hasLeaders(name string) bool {
	t := tc.m.image.Topic(name)
	if t == nil {
		return false
	}
	for i := len(t.Partitions) - 1; i >= 0; i-- {
		if !tc.m.image.HasLeader(&t.Partitions[i]) {
			return false
		}
	}
	return true
}

// topicReady reports whether a topic has leaders that all connected brokers know. After ToldWait it no longer waits for slow brokers.
func (tc *topicCreations) topicReady(name string, written Millis) bool {
	if !tc.hasLeaders(name) {
		return false
	}
	if tc.m.now-written >= tc.m.settings.ToldWait {
		return true
	}
	t := tc.m.image.Topic(name)
	for i := len(t.Partitions) - 1; i >= 0; i-- {
		if !tc.m.outbox.AllUpToDate(&t.Partitions[i]) {
			return false
		}
	}
	return true
}

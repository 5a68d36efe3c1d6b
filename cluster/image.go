package cluster

import (
	"cmp"
	"slices"

	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// Image is the controller's view of the whole cluster. All methods return lists in a fixed order, unless they say
// otherwise, so decisions do not depend on the order of a map.
type Image struct {
	brokers           brokerTable
	sortedBrokers     []*Broker // the registered brokers, sorted by id; replaced with each change
	topics            map[string]*Topic
	lastTopic         *Topic   // the topic of the last lookup, as lookups come topic by topic
	sortedTopics      []*Topic // sorted by name; nil after a change
	topicNames        map[TopicID]string
	locations         []location       // by slot
	free              Slots            // unused slots
	hosted            map[int32]*Slots // by broker: the partitions with a replica there
	registrationCount int64            // how many broker registrations have been added
	failedDirs        Slots            // partitions with a replica on a failed log directory
	assignments       assignmentTable
	suspects          int // registered brokers that refuse connections
	electedLast       int // brokers whose marks keep leaders away
}

// location is the partition that has a slot.
type location struct {
	topic *Topic // nil: the slot is unused
	index int32
}

// NewImage returns an empty image. The given ids belong to Batons.
func NewImage(batons []int32) *Image {
	im := &Image{topics: map[string]*Topic{}, topicNames: map[TopicID]string{}, hosted: map[int32]*Slots{}}
	for _, id := range batons {
		im.AddBaton(id)
	}
	return im
}

// Reserve allocates memory for this many more partitions.
func (im *Image) Reserve(partitions int) { im.locations = slices.Grow(im.locations, partitions) }

// RegistrationCount returns how many broker registrations have been added to the image; see Partition.Decided.
func (im *Image) RegistrationCount() int64 { return im.registrationCount }

// RegisteredAfter reports whether the broker's registration was added after the image had that RegistrationCount.
func (im *Image) RegisteredAfter(view int64, id int32) bool {
	return im.brokers.get(id).registeredAt > view
}

// AddBaton marks an id as a Baton's. It is never given a replica.
func (im *Image) AddBaton(id int32) { im.brokers.getOrCreate(id).baton = true }

// IsBaton reports whether the id belongs or has belonged to a Baton.
func (im *Image) IsBaton(id int32) bool { return im.brokers.get(id).baton }

// Batons returns the sorted ids of all known Batons.
func (im *Image) Batons() []int32 { return im.brokers.ids(func(m *brokerInfo) bool { return m.baton }) }

// Brokers returns the registered brokers without Batons, sorted by id. The list must not be changed.
func (im *Image) Brokers() []*Broker { return im.sortedBrokers }

func (im *Image) sortBrokers() {
	im.sortedBrokers = nil
	for _, id := range im.brokers.ids(func(m *brokerInfo) bool { return m.broker != nil }) {
		im.sortedBrokers = append(im.sortedBrokers, im.brokers.get(id).broker)
	}
}

// Broker returns a registered broker, or nil.
func (im *Image) Broker(id int32) *Broker { return im.brokers.get(id).broker }

// BrokerCount returns the number of registered brokers.
func (im *Image) BrokerCount() int { return len(im.sortedBrokers) }

// ShuttingDown reports whether the broker is in a controlled shutdown.
func (im *Image) ShuttingDown(id int32) bool { return im.brokers.get(id).shuttingDown }

// SetShuttingDown marks a registered broker as shutting down until its registration ends.
func (im *Image) SetShuttingDown(id int32) {
	if im.Broker(id) != nil {
		im.brokers.getOrCreate(id).shuttingDown = true
	}
}

// Suspected reports whether a registered broker accepts no connections: its process has probably ended; see partition.Input.Suspect.
func (im *Image) Suspected(id int32) bool { return im.suspects > 0 && im.brokers.get(id).suspected }

// SuspectCount returns the number of such brokers.
func (im *Image) SuspectCount() int { return im.suspects }

// SetSuspected marks a registered broker as refusing connections, or as accepting them again.
func (im *Image) SetSuspected(id int32, suspected bool) {
	if m := im.brokers.getOrCreate(id); m.suspected != suspected && (m.broker != nil || !suspected) {
		m.suspected = suspected
		if im.suspects--; suspected {
			im.suspects += 2
		}
	}
}

// PutBroker adds or replaces a registration. With a new broker epoch, the broker is no longer shutting down, and its
// failed log directories are forgotten.
func (im *Image) PutBroker(b Broker) {
	m := im.brokers.getOrCreate(b.ID)
	if m.broker == nil || m.broker.Epoch != b.Epoch {
		im.resetIncarnation(b.ID)
		im.registrationCount++
		m.registeredAt = im.registrationCount
	}
	m.broker = &b
	im.sortBrokers()
}

// SetUnreadableBrokers replaces the ids of registered brokers whose registration cannot be parsed. A broker whose
// earlier registration could be parsed keeps that one. It returns the ids that were added or removed.
func (im *Image) SetUnreadableBrokers(ids []int32) (changed []int32) {
	for _, id := range im.UnreadableBrokers() {
		if m := im.brokers.getOrCreate(id); !slices.Contains(ids, id) || m.broker != nil || m.baton {
			m.unreadable = false
			changed = append(changed, id)
		}
	}
	for _, id := range ids {
		if m := im.brokers.getOrCreate(id); m.broker == nil && !m.baton && !m.unreadable {
			m.unreadable = true
			changed = append(changed, id)
		}
	}
	slices.Sort(changed)
	return changed
}

// RemoveBroker removes the registration of a broker.
func (im *Image) RemoveBroker(id int32) {
	im.resetIncarnation(id)
	im.brokers.getOrCreate(id).broker = nil
	im.sortBrokers()
}

func (im *Image) resetIncarnation(id int32) {
	im.brokers.getOrCreate(id).shuttingDown = false
	im.SetSuspected(id, false)
	for slot := range im.failedDirs.All() {
		if _, p := im.At(slot); slices.Contains(p.FailedDirBrokers(), id) {
			im.SetFailedDir(p, id, false)
		}
	}
}

// Topics returns all topics, sorted by name. The list must not be changed.
func (im *Image) Topics() []*Topic {
	if im.sortedTopics == nil {
		im.sortedTopics = make([]*Topic, 0, len(im.topics))
		for _, t := range im.topics {
			im.sortedTopics = append(im.sortedTopics, t)
		}
		slices.SortFunc(im.sortedTopics, func(a, b *Topic) int { return cmp.Compare(a.Name, b.Name) })
	}
	return im.sortedTopics
}

// Topic returns a topic, or nil.
func (im *Image) Topic(name string) *Topic {
	if im.lastTopic != nil && im.lastTopic.Name == name {
		return im.lastTopic
	}
	t := im.topics[name]
	if t != nil {
		im.lastTopic = t
	}
	return t
}

// TopicByID returns a topic, or nil.
func (im *Image) TopicByID(id TopicID) *Topic { return im.topics[im.topicNames[id]] }

// TopicCount returns the number of topics.
func (im *Image) TopicCount() int { return len(im.topics) }

// PutTopic adds or replaces a topic with its partitions and updates the indexes. The partitions must be sorted by
// Number, and the image takes over the list. Partitions that existed before keep their slots.
func (im *Image) PutTopic(t Topic) {
	old := im.topics[t.Name]
	if old != nil {
		im.unindex(old)
	}
	im.topics[t.Name], im.sortedTopics, im.lastTopic = &t, nil, nil
	if !t.ID.IsZero() {
		im.topicNames[t.ID] = t.Name
	}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		if before := old.Partition(p.Number); before != nil {
			p.slot, before.slot = before.slot, noSlot
		} else {
			p.slot = im.takeSlot()
		}
		im.locations[p.slot] = location{&t, int32(i)}
		hosts := p.VisibleAssignment().Replicas
		if p.Assignment.TargetReached(p.State.LeaderAndISR) {
			hosts = p.Assignment.Replicas // until the topic znode does not name the removed replicas
		}
		p.setHosts(hosts)
		im.index(p.slot, hosts)
		im.indexDirs(p)
	}
	im.freeSlots(old)
}

// RemoveTopic removes a topic. It ignores unknown names.
func (im *Image) RemoveTopic(name string) {
	t := im.topics[name]
	if t == nil {
		return
	}
	im.unindex(t)
	im.freeSlots(t)
	delete(im.topics, name)
	im.sortedTopics, im.lastTopic = nil, nil
}

func (im *Image) unindex(t *Topic) {
	for i := range t.Partitions {
		for _, b := range t.Partitions[i].hostedBy() {
			im.hosted[b].Remove(t.Partitions[i].slot)
		}
	}
	if im.topicNames[t.ID] == t.Name {
		delete(im.topicNames, t.ID)
	}
}

func (im *Image) index(slot int32, replicas []int32) {
	for _, b := range replicas {
		s := im.hosted[b]
		if s == nil {
			s = &Slots{}
			im.hosted[b] = s
		}
		s.Add(slot)
	}
}

// noSlot marks a partition whose slot was given to its replacement.
const noSlot int32 = -1

// takeSlot allocates the lowest unused slot.
func (im *Image) takeSlot() int32 {
	if im.free.Len() == 0 {
		im.locations = append(im.locations, location{})
		return int32(len(im.locations) - 1)
	}
	slot := im.free.first()
	im.free.Remove(slot)
	return slot
}
func (im *Image) freeSlots(t *Topic) {
	if t == nil {
		return
	}
	for i := range t.Partitions {
		if slot := t.Partitions[i].slot; slot != noSlot {
			im.locations[slot] = location{}
			im.free.Add(slot)
			im.failedDirs.Remove(slot)
		}
	}
}

// Renumber gives all partitions new slots, ordered by topic and number, so an iteration over slots visits each
// topic's partitions together. Slots that were obtained before become invalid.
func (im *Image) Renumber() {
	im.free, im.failedDirs, im.hosted = Slots{}, Slots{}, map[int32]*Slots{}
	im.locations = slices.Grow(im.locations[:0], len(im.locations))
	for _, t := range im.Topics() {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			p.slot = im.takeSlot()
			im.locations[p.slot] = location{t, int32(i)}
			im.index(p.slot, p.hostedBy())
			im.indexDirs(p)
		}
	}
}

// SlotsEnd returns a number that is higher than every slot.
func (im *Image) SlotsEnd() int { return len(im.locations) }

// At returns the partition with a slot and its topic, or nil if the slot is unused.
func (im *Image) At(slot int32) (*Topic, *Partition) {
	at := im.locations[slot]
	if at.topic == nil {
		return nil, nil
	}
	return at.topic, &at.topic.Partitions[at.index]
}

// HasSlots reports whether each of some slots has a partition.
func (im *Image) HasSlots(slots *Slots) bool {
	for slot := range slots.All() {
		if int(slot) >= len(im.locations) || im.locations[slot].topic == nil {
			return false
		}
	}
	return true
}

// ID returns the name of the partition with a slot.
func (im *Image) ID(slot int32) partition.ID {
	t, p := im.At(slot)
	return partition.ID{Topic: t.Name, Number: p.Number}
}

// IndexVisibleReplicas updates the index after a state change, which can add a broker to the partition's
// VisibleAssignment: a member of the ISR that is not in the assignment, because it joined while the assignment
// changed. The partition then has to be checked when that broker registers again.
func (im *Image) IndexVisibleReplicas(p *Partition) {
	for _, b := range p.VisibleAssignment().Replicas {
		if hosts := p.hostedBy(); !slices.Contains(hosts, b) {
			p.setHosts(append(slices.Clone(hosts), b))
			im.index(p.slot, []int32{b})
		}
	}
}

// Partition returns a partition, or nil. The caller may change its state. A changed assignment needs PutTopic, which
// updates the index.
func (im *Image) Partition(id partition.ID) *Partition {
	return im.Topic(id.Topic).Partition(id.Number)
}

// Partition returns the partition with a number, or nil. The receiver may be nil.
func (t *Topic) Partition(n int32) *Partition {
	if t == nil {
		return nil
	}
	if n >= 0 && int(n) < len(t.Partitions) && t.Partitions[n].Number == n {
		return &t.Partitions[n]
	}
	i, ok := slices.BinarySearchFunc(t.Partitions, n, func(p Partition, n int32) int { return cmp.Compare(p.Number, n) })
	if !ok {
		return nil
	}
	return &t.Partitions[i]
}

// PartitionCount returns the number of partitions of all topics.
func (im *Image) PartitionCount() int { return len(im.locations) - im.free.Len() }

// PartitionsOn returns the partitions that have a replica on a broker, sorted. That includes partitions whose ISR
// contains the broker although their assignment does not.
func (im *Image) PartitionsOn(broker int32) []partition.ID {
	hosted := im.HostedBy(broker)
	out := make([]partition.ID, 0, hosted.Len())
	for slot := range hosted.All() {
		out = append(out, im.ID(slot))
	}
	slices.SortFunc(out, partition.Compare)
	return out
}

// HostedBy returns the same partitions as a set of slots. The caller must not change it. It changes with the image.
func (im *Image) HostedBy(broker int32) *Slots {
	if s := im.hosted[broker]; s != nil {
		return s
	}
	return &Slots{}
}

// OfflineHosts returns the sorted ids of brokers that have replicas and are not registered.
func (im *Image) OfflineHosts() (out []int32) {
	for id, slots := range im.hosted {
		if m := im.brokers.get(id); slots.Len() > 0 && m.broker == nil && !m.baton {
			out = append(out, id)
		}
	}
	slices.Sort(out)
	return out
}

// SetFailedDir sets whether a broker's replica of a partition is on a failed log directory.
func (im *Image) SetFailedDir(p *Partition, broker int32, failed bool) {
	dirs := slices.DeleteFunc(slices.Clone(p.FailedDirBrokers()), func(d int32) bool { return d == broker })
	if failed {
		dirs = append(dirs, broker)
	}
	p.SetFailedDirBrokers(dirs)
	im.indexDirs(p)
}

func (im *Image) indexDirs(p *Partition) {
	if len(p.FailedDirBrokers()) > 0 {
		im.failedDirs.Add(p.slot)
	} else {
		im.failedDirs.Remove(p.slot)
	}
}

// FailedDirs returns the partitions with a replica on a failed log directory. The caller must not change the set.
func (im *Image) FailedDirs() *Slots { return &im.failedDirs }

// Each calls f for every partition, ordered by topic and number.
func (im *Image) Each(f func(*Topic, *Partition)) {
	for _, t := range im.Topics() {
		for i := range t.Partitions {
			f(t, &t.Partitions[i])
		}
	}
}

// ReplicaStatus returns the status of a replica of partition p; see partition.ReplicaStatus.
func (im *Image) ReplicaStatus(p *Partition, id int32) partition.ReplicaStatus {
	m := im.brokers.get(id)
	switch {
	case m.broker == nil && m.unreadable:
		return partition.Unreadable
	case m.broker == nil || p.exceptions != nil && slices.Contains(p.exceptions.failedDirs, id):
		return partition.Offline
	case m.shuttingDown:
		return partition.ShuttingDown
	case m.registeredAt > p.Decided, p.Seen != 0 && m.broker.Epoch > epoch.Broker(p.Seen), p.exceptions != nil && slices.Contains(p.exceptions.restarted, id):
		return partition.Restarted
	}
	return partition.Alive
}

// Restarted reports whether a broker has registered again since the partition's state was decided.
func (im *Image) Restarted(p *Partition, id int32) bool {
	m := im.brokers.get(id)
	return m.broker != nil && (m.registeredAt > p.Decided || p.Seen != 0 && m.broker.Epoch > epoch.Broker(p.Seen) || slices.Contains(p.RestartedMembers(), id))
}

// ApplyReadState sets a state that was read from ZooKeeper. Members of the ISR that had restarted keep that mark if
// the state has the same leader epoch, as the restart is then not accounted for. They also keep it if the previous
// state could not be parsed: the new one may have been written by this controller before the restart.
func (im *Image) ApplyReadState(p *Partition, s partition.State, zxid int64) {
	var restarted []int32
	if p.Known && (s.LeaderEpoch == p.State.LeaderEpoch || p.StateError() != "") {
		restarted = p.State.ISR.Filter(func(id int32) bool { return s.ISR.Has(id) && im.Restarted(p, id) })
	}
	if slices.Equal(s.ISR, p.Assignment.Replicas) {
		s.ISR = p.Assignment.Replicas // true for nearly all partitions; saves a list
	}
	p.Known, p.State, p.Seen, p.Decided = true, s, zxid, im.registrationCount
	p.SetRestartedMembers(restarted)
	p.FollowNeverInSync()
}

// EligibleForISR reports whether a leader may add the broker to the ISR: it is registered, not shutting down, and its
// log directory works (KAFKA-14140).
func (im *Image) EligibleForISR(p *Partition, id int32) bool {
	s := im.ReplicaStatus(p, id)
	return s == partition.Alive || s == partition.Restarted
}

// OfflineReplicas returns the offline replicas in assignment order, as UpdateMetadata requests have them from v4 on.
// As in Kafka, replicas on a broker that is shutting down are included.
func (im *Image) OfflineReplicas(p *Partition) []int32 { return im.AppendOfflineReplicas([]int32{}, p) }

// AppendOfflineReplicas appends the result of OfflineReplicas.
func (im *Image) AppendOfflineReplicas(out []int32, p *Partition) []int32 {
	for _, id := range p.VisibleAssignment().Replicas {
		if s := im.ReplicaStatus(p, id); s != partition.Alive && s != partition.Restarted {
			out = append(out, id)
		}
	}
	return out
}

// HasLeader reports whether the partition's leader is a registered broker.
func (im *Image) HasLeader(p *Partition) bool {
	return p.Known && p.State.Leader != isr.NoLeader && im.Broker(p.State.Leader) != nil
}

// AssignableBrokers returns the sorted ids of the brokers that may be given a replica: the registered ones and,
// although they are offline, those that already have replicas. Batons are excluded.
func (im *Image) AssignableBrokers() []int32 {
	out := im.brokers.ids(func(m *brokerInfo) bool { return m.broker != nil })
	for id, parts := range im.hosted {
		if m := im.brokers.get(id); m.broker == nil && !m.baton && parts.Len() > 0 {
			out = append(out, id)
		}
	}
	slices.Sort(out)
	return out
}

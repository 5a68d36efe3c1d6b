package standby

import (
	"maps"
	"slices"
	"time"

	"baton/controller/api"
	"baton/partition"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// image is a standby's copy of topics and partition states, with marks for what may be outdated. It does no I/O: events mark
// entries, the standby cache reads the marked ones, and the answers are merged in the order of the requests. All data of an image comes
// over one connection, whose watch was set before the first read. So an entry without a mark is as it was on the server when it sent
// its last frame. log.go has the exception.
type image struct {
	topics     map[string]*topicImage
	partitions int                   // the number of partitions of all topics
	waiting    map[partition.ID]bool // the entries of all queues: they are marked, and not requested yet
	names      marks                 // the marks of topics, whose IDs have the number TopicItself
	states     marks
	refused    map[partition.ID]bool // the entries that an ACL hides, whose changes are not reported either
	cache      znode.StateCache
	listed     bool
	complete   bool      // everything was read at least once
	reporter   *reporter // nil: changes are not reported
	rate       int       // how many znodes are read per second at most
	pause
}

// marks counts what has to be read and was read. marked is read plus the queue plus what is requested, and goal is never above it.
type marks struct {
	queue  []partition.ID
	marked int // how many entries were ever marked
	read   int // how many of them were read; answers come in the order of the requests
	goal   int // the image is verified when read has reached it
}

type topicImage struct {
	read   api.TopicRead
	states []stateImage // the state of each entry of read.Partitions
	// started: a partition has had a state, so brokers may have logs. A removal by hand begins with the states.
	started bool
}

type stateImage struct {
	state       partition.State
	mzxid, time int64 // mzxid 0: no state exists; mtime in ms
	bad         string
}

func newImage() *image {
	return &image{topics: map[string]*topicImage{}, waiting: map[partition.ID]bool{}, refused: map[partition.ID]bool{}}
}

// list marks all topics for reading. The watch was set before they were listed.
func (m *image) list(names []string) {
	m.listed = true
	for _, name := range names {
		m.mark(partition.ID{Topic: name, Number: znode.TopicItself})
	}
	m.complete = m.complete || m.upToDate()
}

// event marks the entry of a changed znode. It ignores unknown partitions: their topic is marked, or will be, and its states are
// read after it.
func (m *image) event(path string) {
	id, ok := znode.ParseTopicPath(path)
	if !ok {
		return
	}
	if id.Number == znode.TopicItself {
		m.mark(id)
	} else if t, _ := m.find(id); t != nil {
		m.mark(partition.ID{Topic: t.read.Name, Number: id.Number}) // id would keep the whole path in memory
	}
}

// imagePath returns the path of a topic, a state or an entry of the write log.
func imagePath(id partition.ID) string {
	switch id.Number {
	case znode.TopicItself:
		return znode.TopicPath(id.Topic)
	case logEntry:
		return znode.ChildPath(znode.PathWrites, id.Topic)
	}
	return znode.StatePath(id)
}

func (m *image) marksOf(id partition.ID) *marks {
	switch id.Number {
	case znode.TopicItself:
		return &m.names
	case logEntry:
		return &m.entries
	}
	return &m.states
}

func (m *image) mark(id partition.ID) {
	if m.waiting[id] {
		return
	}
	m.waiting[id] = true
	of := m.marksOf(id)
	of.queue = append(of.queue, id)
	of.marked++
}

// hasReads reports whether take has something to read. During a large change, that is only the write log.
func (m *image) hasReads() bool {
	return len(m.entries.queue) > 0 || m.watch == watching && len(m.waiting) > 0
}

// take returns what to read next. Entries of the write log come first, as they may be older than what any other read finds. Topics come
// before states, because they say which states exist. full: the request has its maximum size.
func (m *image) take() (ids []partition.ID, full bool) {
	from, limit := &m.states, access.ReadsOfBatch
	switch {
	case len(m.entries.queue) > 0 || m.watch != watching:
		from, limit = &m.entries, entriesOfBatch
	case len(m.names.queue) > 0:
		from, limit = &m.names, m.topicsOfBatch()
	}
	n := min(len(from.queue), limit)
	ids, from.queue = from.queue[:n:n], from.queue[n:]
	if len(from.queue) == 0 {
		from.queue = nil
	}
	for _, id := range ids {
		delete(m.waiting, id)
	}
	return ids, n == limit
}

// TopicsOfBatch returns how many of the marked topics fit into one answer. One that was read before is expected to have at most 50 times
// its size.
func (m *image) topicsOfBatch() int {
	const unknown = access.ReadsOfBatch / access.TopicsOfBatch
	room := access.ReadsOfBatch
	for n, id := range m.names.queue {
		size := unknown
		if t := m.topics[id.Topic]; t != nil && t.read.Bad == "" {
			size = min(unknown, 1+len(t.states)/16)
		}
		if room -= size; room < 0 {
			return n
		}
	}
	return access.ReadsOfBatch
}

// upToDate reports that nothing is marked or requested.
func (m *image) upToDate() bool {
	return m.listed && m.watch == watching && m.entries.read == m.entries.marked && m.names.read == m.names.marked && m.states.read == m.states.marked
}

// merge stores the answer for an id that take has returned.
func (m *image) merge(id partition.ID, n jute.Znode) {
	of := m.marksOf(id)
	forGoal := of.read < of.goal
	of.read++
	delete(m.refused, id)
	if n.Refused != nil && id.Number != logEntry {
		m.refused[id] = true
	}
	if id.Number == logEntry {
		m.mergeEntry(n)
	} else if id.Number == znode.TopicItself {
		m.mergeTopic(id.Topic, n)
	} else if t, i := m.find(id); t != nil && !znode.Older(n.Stat.Mzxid, t.states[i].mzxid) {
		r := znode.ReadState(id, n, &m.cache)
		next := stateImage{state: r.State, mzxid: n.Stat.Mzxid, time: n.Stat.Mtime, bad: r.Bad}
		m.reporter.written(id, &t.read.Partitions[i].Assignment, &t.states[i], &next, n.Stat.Czxid)
		t.states[i], t.started = next, t.started || n.Exists
	}
	if forGoal && of != &m.states {
		m.states.goal = m.states.marked // the states that it has marked have to be verified, too
	}
	m.complete = m.complete || m.upToDate()
}

// mergeTopic replaces a topic. It keeps the states of the partitions that the topic had, unless it was recreated, and marks the others.
func (m *image) mergeTopic(name string, n jute.Znode) {
	old := m.topics[name]
	if old != nil && (znode.Older(n.Stat.Mzxid, old.read.Zxid) || n.Stat.Mzxid != 0 && n.Stat.Mzxid == old.read.Zxid) {
		return
	}
	if old != nil {
		m.partitions -= len(old.states)
		delete(m.topics, name)
	}
	if !n.Exists {
		return
	}
	t := &topicImage{read: znode.ReadTopic(name, n).TopicRead}
	t.states = make([]stateImage, len(t.read.Partitions))
	m.topics[name] = t
	m.partitions += len(t.states)
	var had []api.PartitionRead
	if old != nil && old.read.Created == t.read.Created {
		had, t.started = old.read.Partitions, old.started
	}
	t.started = t.started || t.read.Bad != "" && n.Stat.NumChildren > 0 // the states of an invalid topic are not read
	at := 0
	for i, p := range t.read.Partitions {
		for at < len(had) && had[at].Number < p.Number {
			at++
		}
		if at < len(had) && had[at].Number == p.Number {
			t.states[i] = old.states[at]
			m.reporter.assigned(partition.ID{Topic: name, Number: p.Number}, n.Stat.Mzxid, &had[at].Assignment, &t.read.Partitions[i].Assignment)
			continue
		}
		m.mark(partition.ID{Topic: name, Number: p.Number})
	}
}

// find returns a partition's topic and its index there, or nil if the topic does not have the partition.
func (m *image) find(id partition.ID) (*topicImage, int) {
	if t := m.topics[id.Topic]; t != nil {
		if i := t.index(id.Number); i >= 0 {
			return t, i
		}
	}
	return nil, 0
}

func (t *topicImage) index(number int32) int {
	if i := int(number); i < len(t.read.Partitions) && t.read.Partitions[i].Number == number {
		return i
	}
	// The partition numbers have gaps.
	return slices.IndexFunc(t.read.Partitions, func(p api.PartitionRead) bool { return p.Number == number })
}

// setGoal is called when the server has reported all changes up to the claim. It marks everything that must be read for the
// verification, with the znodes whose changes are not reported.
func (m *image) setGoal() {
	for id := range m.refused {
		m.mark(id)
	}
	m.settleClaims(1)
	m.entries.goal, m.names.goal, m.states.goal = m.entries.marked, m.names.marked, m.states.marked
}

// goalReached reports that everything marked before setGoal was read.
func (m *image) goalReached() bool {
	return m.entries.read >= m.entries.goal && m.names.read >= m.names.goal && m.states.read >= m.states.goal
}

// Reads returns the topics as if they were read now.
func (m *image) Reads() []api.TopicRead {
	names := slices.Collect(maps.Keys(m.topics))
	znode.SortNames(names)
	return convert.All(names, func(name string) api.TopicRead { return m.topics[name].read })
}

// ReadStates returns states as if they were read at a time, in the order of ids.
func (m *image) ReadStates(ids []partition.ID, now time.Time) []api.StateRead {
	out := make([]api.StateRead, len(ids))
	var t *topicImage // topic of the previous id; ids are sorted by topic
	for i, id := range ids {
		out[i].ID = id
		if i == 0 || id.Topic != ids[i-1].Topic {
			t = m.topics[id.Topic]
		}
		if t == nil {
			continue
		}
		if k := t.index(id.Number); k >= 0 && (t.states[k].mzxid != 0 || t.states[k].bad != "") {
			at := &t.states[k]
			out[i] = api.StateRead{ID: id, Exists: true, State: at.state, Zxid: at.mzxid, Bad: at.bad}
			if at.mzxid != 0 {
				out[i].Age = znode.StateAge(at.time, now)
			}
		}
	}
	return out
}

// Partitions returns the number of partitions of all topics.
func (m *image) Partitions() int { return m.partitions }

// copy returns all topics and states.
func (m *image) copy() api.TopicsChanged {
	topics, ids := m.Reads(), make([]partition.ID, 0, m.partitions)
	for _, t := range topics {
		for _, p := range t.Partitions {
			ids = append(ids, partition.ID{Topic: t.Name, Number: p.Number})
		}
	}
	return api.TopicsChanged{Topics: topics, States: m.ReadStates(ids, time.Now())}
}

// entriesOfBatch is the limit for entries of the write log. One has some kilobytes, and never more than 300.
const entriesOfBatch = 50

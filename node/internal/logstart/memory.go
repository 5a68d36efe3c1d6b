package logstart

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"baton/zkstore/znode"
)

// Store is what the comparison needs of ZooKeeper.
type Store interface {
	ReadLogStarts(ctx context.Context) ([]znode.LogStart, error)
	PutLogStarts(ctx context.Context, all []znode.LogStart) error
	SettingsChanged(ctx context.Context, logs []znode.LogStart) ([]time.Time, error)
}

// Memory has the late starts that retention has explained, in this term and in earlier ones. Brokers know only today's retention, so
// these would become gaps when it is raised. Its methods may be called from any goroutine.
type Memory struct {
	store Store

	mu              sync.Mutex
	topics          map[topicID]*topicMemory
	brokers         map[int32]brokerMemory
	loaded, unsaved bool
}

type topicID struct {
	name    string
	created int64
}

type logID struct{ number, broker int32 }

type topicMemory struct {
	explained map[logID]int64
	// judgedAt is the start of the last round that has left no doubt about any follower of the topic; zero: there was none.
	judgedAt time.Time
}

// NewMemory returns the memory of a term.
func NewMemory(store Store) *Memory {
	return &Memory{store: store, topics: map[topicID]*topicMemory{}, brokers: map[int32]brokerMemory{}}
}

func (m *Memory) of(t topicID) *topicMemory {
	if m.topics[t] == nil {
		m.topics[t] = &topicMemory{explained: map[logID]int64{}}
	}
	return m.topics[t]
}

// each calls use for each replica with the memory of its topic.
func (m *Memory) each(all []replica, use func(*replica, logID, *topicMemory)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var t *topicMemory
	for i := range all {
		r := &all[i]
		if i == 0 || r.ID.Topic != all[i-1].ID.Topic {
			t = m.of(r.topic())
		}
		use(r, logID{r.ID.Number, r.Broker}, t)
	}
}

// recall gives the replicas what is known about them.
func (m *Memory) recall(ctx context.Context, all []replica) {
	m.load(ctx)
	m.each(all, func(r *replica, id logID, t *topicMemory) { r.explained, r.judgedAt = t.explained[id], t.judgedAt })
}

// keep stores what the comparisons of complete logs have found.
func (m *Memory) keep(all []replica) {
	m.each(all, func(r *replica, id logID, t *topicMemory) {
		if !r.complete || t.explained[id] == r.explained {
			return
		}
		if t.explained[id], m.unsaved = r.explained, true; r.explained == 0 {
			delete(t.explained, id)
		}
	})
}

// endRound follows a round over all topics. judged says of each one whether all its followers were judged.
func (m *Memory) endRound(begun time.Time, judged map[topicID]bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.topics, func(id topicID, t *topicMemory) bool {
		all, exists := judged[id]
		if all {
			t.judgedAt = begun
		}
		m.unsaved = m.unsaved || !exists && len(t.explained) > 0
		return !exists
	})
}

// load reads the starts of earlier terms once. After an error, the next comparison tries again.
func (m *Memory) load(ctx context.Context) {
	m.mu.Lock()
	needed := !m.loaded
	m.mu.Unlock()
	if !needed {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	all, err := m.store.ReadLogStarts(ctx)
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil || m.loaded {
		return
	}
	m.loaded = true
	for _, l := range all {
		t, id := m.of(topicID{l.Topic, l.Created}), logID{l.Partition, l.Broker}
		t.explained[id] = max(t.explained[id], l.Offset)
	}
}

// save writes the starts if they have changed. After an error, the next call tries again.
func (m *Memory) save(ctx context.Context) {
	all, changed := m.takeUnsaved()
	if !changed {
		return
	}
	slices.SortFunc(all, func(a, b znode.LogStart) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Broker, b.Broker))
	})
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if m.store.PutLogStarts(ctx, all) != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.unsaved = true
	}
}

func (m *Memory) takeUnsaved() (all []znode.LogStart, changed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.loaded || !m.unsaved {
		return nil, false
	}
	m.unsaved = false
	for topic, t := range m.topics {
		for id, start := range t.explained {
			all = append(all, znode.LogStart{Topic: topic.name, Created: topic.created, Partition: id.number, Broker: id.broker, Offset: start})
		}
	}
	return all, true
}

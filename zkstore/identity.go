package zkstore

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"baton/partition"
	"baton/planner"

	"go.uber.org/zap"
)

// BrokerIDError is returned if a Baton is configured with the id of a broker.
type BrokerIDError struct {
	ID  int32
	Why string // how that is known
}

func (e *BrokerIDError) Error() string {
	return fmt.Sprintf("node.id=%d is the id of a broker: %s; set an id that no broker has ever had (2000000 and up is recommended)", e.ID, e.Why)
}

// WrongConfiguration marks an error that only a change of the configuration can fix.
func (e *BrokerIDError) WrongConfiguration() bool { return true }

// batonID is a child of /baton/ids.
type batonID struct {
	id      int32
	version int32
	czxid   int64
	proven  bool // a Baton has checked that it does not belong to a broker
}

// knownIDs are the children of /baton/ids that this session has reviewed.
type reviewedIDs struct {
	mu     sync.Mutex
	batons map[int32]bool
}

func (k *reviewedIDs) has(id int32) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.batons[id]
}

func (k *reviewedIDs) set(id int32, isBaton bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.batons == nil {
		k.batons = map[int32]bool{}
	}
	k.batons[id] = isBaton
}

// reviewIDs separates the ids of Batons from those of brokers, and corrects /baton/ids: a Baton of an earlier release that was
// configured with a broker's id has left it there, and every Baton would move that broker's replicas to other brokers. With self it
// registers the id of this process, or returns a *BrokerIDError.
//
// An id belongs to a broker if a broker is registered with it. If the broker is offline, its replicas decide. An id that is not in
// /baton/ids was never a Baton's, so its replicas were placed there on purpose. An id that is in /baton/ids belongs to a broker if
// it has a replica of a topic older than the entry, or if it is the leader or an in-sync replica of a partition. Other replicas were
// placed on a Baton by a broker that creates topics automatically. A checked entry is marked, so that the topics are read only once.
func (s *Session) reviewIDs(ctx context.Context, self *Member) error {
	entries, err := s.readIDs(ctx)
	if err != nil {
		return err
	}
	known := self == nil
	for _, e := range entries {
		known = known || e.id == self.ID
	}
	if !known {
		entries = append(entries, batonID{id: self.ID, version: -1})
	}
	brokers, err := s.findBrokers(ctx, entries)
	if err != nil {
		return err
	}
	for _, e := range entries {
		own := self != nil && e.id == self.ID
		why, isBroker := brokers[e.id]
		switch path := idPath(pathBatonIDs, e.id); {
		case isBroker && e.version >= 0:
			s.log.Warn("removing a broker id from /baton/ids; a Baton was once configured with it", zap.String("znode", path), zap.String("reason", why))
			err = s.remove(ctx, path)
		case isBroker:
		case e.version < 0:
			if err = s.createAbs(ctx, s.abs(path), encodeID(self.BatonInfo)); classify(err) == classNodeExists {
				err = nil
			}
		case !e.proven:
			err = s.markID(ctx, e)
		}
		if err != nil {
			return err
		}
		s.ids.set(e.id, !isBroker)
		if own && isBroker {
			return &BrokerIDError{ID: e.id, Why: why}
		}
	}
	return nil
}

func (s *Session) readIDs(ctx context.Context) ([]batonID, error) {
	names, err := s.children(ctx, pathBatonIDs)
	if err != nil {
		return nil, err
	}
	sortNames(names)
	found := make([]*batonID, len(names))
	err = parallel(ctx, len(names), s.cfg.reads(), func(ctx context.Context, i int) error {
		id, ok := parseID(names[i])
		if !ok {
			return nil // readBatons reports it
		}
		n, err := s.get(ctx, childPath(pathBatonIDs, names[i]))
		if err == nil && n.exists {
			found[i] = &batonID{id: id, version: n.stat.Version, czxid: n.stat.Czxid, proven: isProven(n.data)}
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	var out []batonID
	for _, e := range found {
		if e != nil {
			out = append(out, *e)
		}
	}
	return out, nil
}

// markID marks an entry as checked and keeps its content.
func (s *Session) markID(ctx context.Context, e batonID) error {
	path := idPath(pathBatonIDs, e.id)
	n, err := s.get(ctx, path)
	if err != nil || !n.exists {
		return err
	}
	info, _ := decodeBatonInfo(n.data) // invalid content is not needed
	_, err = retryCall(ctx, s, "set", path, func(c zkConn) ([]opResult, error) {
		return c.Multi(s.opSet(path, encodeID(info), n.stat.Version))
	})
	if c := classify(err); c == classBadVersion || c == classNoNode {
		return nil // another Baton has changed it
	}
	return err
}

// findBrokers returns the ids that belong to brokers, each with the reason.
func (s *Session) findBrokers(ctx context.Context, entries []batonID) (map[int32]string, error) {
	out := map[int32]string{}
	var doubtful []batonID
	for _, e := range entries {
		n, err := s.get(ctx, idPath(pathBrokerIDs, e.id))
		if err != nil && classify(err) != classRefused {
			return nil, err
		}
		switch {
		case err != nil || n.exists && !isBatonRegistration(n.data):
			out[e.id] = "a broker is registered with it"
		case !e.proven:
			doubtful = append(doubtful, e)
		}
	}
	if len(doubtful) == 0 {
		return out, nil
	}
	topics, err := s.topicsWithReplicas(ctx, doubtful)
	if err != nil {
		return nil, err
	}
	for _, e := range doubtful {
		why, err := s.whyBroker(ctx, e, topics[e.id])
		if err != nil {
			return nil, err
		}
		if why != "" {
			out[e.id] = why
		}
	}
	return out, nil
}

// topicsWithReplicas returns the topics that have replicas on the ids.
func (s *Session) topicsWithReplicas(ctx context.Context, ids []batonID) (map[int32][]planner.TopicRead, error) {
	names, err := s.children(ctx, pathTopics)
	if err != nil {
		return nil, err
	}
	sortNames(names)
	paths := make([]string, len(names))
	for i, name := range names {
		paths[i] = topicPath(name)
	}
	var mu sync.Mutex
	found := make([]map[int32]planner.TopicRead, len(names))
	err = s.getMany(ctx, paths, topicsOfBatch, func(i int, n node, err error) {
		t, _ := topicRead(names[i], n, err)
		on := map[int32]planner.TopicRead{}
		for _, e := range ids {
			if slices.ContainsFunc(t.Partitions, func(p planner.PartitionRead) bool { return slices.Contains(p.Assignment.Replicas, e.id) }) {
				on[e.id] = t
			}
		}
		mu.Lock()
		defer mu.Unlock()
		found[i] = on
	})
	if err != nil {
		return nil, err
	}
	out := map[int32][]planner.TopicRead{}
	for _, on := range found {
		for id, t := range on {
			out[id] = append(out[id], t)
		}
	}
	return out, nil
}

// whyBroker returns why an id must belong to a broker, given the topics with replicas on it, or an empty string.
func (s *Session) whyBroker(ctx context.Context, e batonID, topics []planner.TopicRead) (string, error) {
	var older []string
	var states []string
	var ids []partition.ID
	for _, t := range topics {
		if e.version < 0 || t.Created < e.czxid {
			older = append(older, t.Name)
			continue
		}
		for _, p := range t.Partitions {
			if slices.Contains(p.Assignment.Replicas, e.id) {
				id := partition.ID{Topic: t.Name, Number: p.Number}
				ids, states = append(ids, id), append(states, statePath(id))
			}
		}
	}
	if len(older) > 0 {
		return fmt.Sprintf("it was never a Baton's when %s got replicas on it", describeTopics(older)), nil
	}
	var mu sync.Mutex
	var cache stateCache
	synced := ""
	err := s.getMany(ctx, states, readsOfBatch, func(i int, n node, err error) {
		mu.Lock()
		defer mu.Unlock()
		r := stateRead(ids[i], n, err, &cache)
		if r.Bad == "" && r.Exists && (r.State.Leader == e.id || r.State.ISR.Has(e.id)) {
			synced = fmt.Sprintf("it has an in-sync replica of %v", ids[i])
		}
	})
	return synced, err
}

// describeTopics names the first topics of a list.
func describeTopics(names []string) string {
	const limit = 5
	switch n := len(names); {
	case n == 1:
		return "topic " + names[0]
	case n > limit:
		return fmt.Sprintf("topics %s and %d more", strings.Join(names[:limit], ", "), n-limit)
	}
	return "topics " + strings.Join(names, ", ")
}

// keepBatons returns the ids that do not belong to brokers. It checks new ones.
func (s *Session) keepBatons(ctx context.Context, ids []int32) ([]int32, error) {
	if slices.ContainsFunc(ids, func(id int32) bool { return !s.ids.has(id) }) {
		if err := s.reviewIDs(ctx, nil); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(ids, func(id int32) bool { return !s.ids.has(id) }), nil
}

// reviewRegistered corrects /baton/ids if a broker is registered with an id in it, and reports whether one is.
func (st *Store) reviewRegistered(ctx context.Context, brokers map[string]stamp, batons []int32) (found bool, err error) {
	for name := range brokers {
		if id, ok := parseID(name); ok && slices.Contains(batons, id) {
			return true, st.s.reviewIDs(ctx, nil)
		}
	}
	return false, nil
}

package zkstore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"baton/partition"
	"baton/planner"

	"go.uber.org/zap"
)

// sortNames sorts child names, numbers by value.
func sortNames(names []string) {
	slices.SortFunc(names, func(a, b string) int {
		x, xok := parseID(a)
		y, yok := parseID(b)
		if xok && yok {
			return cmp.Compare(x, y)
		}
		return cmp.Compare(a, b)
	})
}

// Load reads the whole cluster under the claim. The claim was written on this session, so the connected server is not behind it.
// Topics are read without watches. Run reads them again when the brokers have been sent their states, sets the watches and delivers
// what has changed. After an error the Store cannot be used.
func (st *Store) Load(ctx context.Context) (*planner.Claimed, error) {
	fail := func(err error) (*planner.Claimed, error) {
		st.unsubscribe()
		return nil, fmt.Errorf("loading the cluster: %w", err)
	}
	c := &planner.Claimed{Fence: st.fence}
	if err := st.checkRole(ctx, st.s.getW); err != nil {
		return fail(err)
	}
	brokers, stamps, err := st.readBrokers(ctx)
	if err != nil {
		return fail(err)
	}
	c.Brokers, c.BadBrokers, c.BadIDs, st.delivered.brokers = brokers.Brokers, brokers.Bad, brokers.BadIDs, stamps
	batons, err := st.readBatons(ctx)
	if err != nil {
		return fail(err)
	}
	if found, err := st.reviewRegistered(ctx, stamps, batons.IDs); err != nil {
		return fail(err)
	} else if found {
		if batons, err = st.readBatons(ctx); err != nil {
			return fail(err)
		}
	}
	c.Batons, st.delivered.batons.IDs = batons.IDs, batons.IDs
	work, err := st.readWork(ctx)
	if err != nil {
		return fail(err)
	}
	c.Deleting, c.Reassigning, st.delivered.work = work.Deleting, work.Reassigning, work
	st.delivered.work.Bad = nil
	if c.Defaults, st.delivered.defaults, err = st.readDefaults(ctx); err != nil {
		return fail(err)
	}
	if c.Removed, err = st.readRemoved(ctx); err != nil {
		return fail(err)
	}
	if c.Drained, err = st.readDrained(ctx); err != nil {
		return fail(err)
	}
	if c.History, err = st.readBrokerHistory(ctx); err != nil {
		return fail(err)
	}
	c.Alarms, st.alarms = st.alarms, nil
	news, err := st.loadTopics(ctx)
	if err != nil {
		return fail(err)
	}
	c.Topics, c.States = news.Topics, news.States
	// Topics and states came over another connection, perhaps from a server that is ahead of the connected one. Run must not deliver
	// older data as changes.
	if err := st.s.sync(ctx); err != nil {
		return fail(err)
	}
	st.mu.Lock()
	// Run delivers the existing data that is not part of Claimed.
	for i, l := range st.lists {
		st.pending.lists[i] = st.pending.lists[i] || !l.loaded
	}
	st.mu.Unlock()
	signal(st.wake)
	return c, nil
}

// loadTopics returns the topics and states of the standby cache if it can be verified, and reads them otherwise.
func (st *Store) loadTopics(ctx context.Context) (planner.TopicsChanged, error) {
	// This sets the watch before the cache is verified, so later changes are reported.
	names, err := st.s.childrenW(ctx, pathTopics)
	if err != nil {
		return planner.TopicsChanged{}, err
	}
	begun := time.Now()
	img, why := st.s.takeImage(ctx, st.s.claimed.Load())
	st.s.cfg.Metrics.Loaded(why == nil)
	if why != nil {
		st.s.log.Info("no standby cache, reading all topics and states", zap.String("reason", why.Error()), zap.Int("topics", len(names)))
		return st.topicsAtOnce(ctx, names)
	}
	st.s.log.Info("using the topics and states of the standby cache", zap.Int("topics", len(img.topics)), zap.Int("partitions", img.partitions),
		zap.Duration("proof", time.Since(begun)))
	st.mu.Lock()
	st.markLists(pathTopics) // topics may have been created or deleted since the verification
	st.mu.Unlock()
	reads, nodes := img.reads()
	return st.compare(reads, nodes, func(ids []partition.ID) ([]planner.StateRead, error) { return img.readStates(ids, time.Now()), nil })
}

// topicsAtOnce is readTopics for many topics. It uses multiRead and sets no watches.
func (st *Store) topicsAtOnce(ctx context.Context, names []string) (planner.TopicsChanged, error) {
	sortNames(names)
	reads := make([]planner.TopicRead, len(names))
	nodes := make([]node, len(names))
	paths := make([]string, len(names))
	for i, name := range names {
		paths[i] = topicPath(name)
	}
	err := st.s.getMany(ctx, paths, topicsOfBatch, func(i int, n node, err error) {
		reads[i], nodes[i] = topicRead(names[i], n, err)
		nodes[i].data = nil // take must not keep it
	})
	if err != nil {
		return planner.TopicsChanged{}, fmt.Errorf("reading topics: %w", err)
	}
	return st.compare(reads, nodes, func(ids []partition.ID) ([]planner.StateRead, error) { return st.ReadStates(ctx, ids) })
}

// readTopics reads and watches topics. It returns those that have changed since they were delivered, with the states of their new
// partitions.
func (st *Store) readTopics(ctx context.Context, names []string) (planner.TopicsChanged, error) {
	sortNames(names)
	reads := make([]planner.TopicRead, len(names))
	nodes := make([]node, len(names))
	err := parallel(ctx, len(names), st.s.cfg.reads(), func(ctx context.Context, i int) (err error) {
		reads[i], nodes[i], err = st.readTopic(ctx, names[i])
		return err
	})
	if err != nil {
		return planner.TopicsChanged{}, err
	}
	return st.compare(reads, nodes, func(ids []partition.ID) ([]planner.StateRead, error) { return st.ReadStates(ctx, ids) })
}

// compare returns what has to be delivered of the topics that were read, and records it as delivered. states reads partition states.
// What has to hold, in the order of TestWhatIsDeliveredOfATopic:
//
//   - Each version of a topic's znode that is read is delivered, once.
//   - A version that is older than the delivered one comes from a server that lags. It is neither delivered nor recorded.
//   - The state of a partition is read when the partition is first delivered, and never again: later, only Commit's results and ISR
//     notifications tell the planner of it. A recreated topic has only new partitions.
//   - While a topic's znode is unreadable, its partitions stay delivered: the planner keeps the last valid assignment.
//   - The deletion of a topic is delivered once, and only if the topic was. Its configuration is not followed any more.
//   - After an error nothing is recorded, so the next read delivers the same.
func (st *Store) compare(reads []planner.TopicRead, nodes []node, states func([]partition.ID) ([]planner.StateRead, error)) (out planner.TopicsChanged, err error) {
	partitions := 0
	for _, t := range reads {
		partitions += len(t.Partitions)
	}
	ids := make([]partition.ID, 0, partitions)
	for i, t := range reads {
		n, old := nodes[i], st.delivered.topics[t.Name]
		switch {
		case !n.exists && old == nil:
			continue
		case !n.exists:
			out.Gone = append(out.Gone, t.Name)
			continue
		case older(n, old):
			continue
		case old != nil && old.stamp == stampOf(n):
			continue
		case old != nil && old.czxid != 0 && old.czxid != n.stat.Czxid && t.Bad == "":
			old = nil // deleted and created again, which the planner sees by Created
		}
		out.Topics = append(out.Topics, t)
		if n.stat.NumChildren == 0 { // a new topic, without states yet; -1 in a standby cache
			continue
		}
		for _, p := range t.Partitions {
			if old == nil || !old.numbers.has(p.Number) {
				ids = append(ids, partition.ID{Topic: t.Name, Number: p.Number})
			}
		}
	}
	found, err := states(ids)
	if err != nil {
		return out, err
	}
	out.States = slices.DeleteFunc(found, func(s planner.StateRead) bool { return !s.Exists })
	// This comes last: if the states cannot be read, nothing is delivered.
	for i, t := range reads {
		if !nodes[i].exists {
			delete(st.delivered.topics, t.Name)
			delete(st.delivered.configs, t.Name)
			continue
		}
		k := st.delivered.topics[t.Name]
		if older(nodes[i], k) {
			continue
		}
		if k == nil || (k.czxid != nodes[i].stat.Czxid && t.Bad == "") {
			k = &deliveredTopic{}
			st.delivered.topics[t.Name] = k
		}
		k.stamp = stampOf(nodes[i])
		for _, p := range t.Partitions {
			k.numbers.add(p.Number)
		}
	}
	return out, nil
}

// older reports that a read came from a server that is behind what was delivered.
func older(n node, last *deliveredTopic) bool {
	return last != nil && n.stat.Mzxid != 0 && n.stat.Mzxid < last.mzxid
}

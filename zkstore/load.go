package zkstore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"baton/controller/api"
	"baton/internal/parallel"
	"baton/partition"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// Load reads the whole cluster under the claim. The claim was written on this session, so the connected server is not behind it.
// Topics are read without watches. Run reads them again when the brokers have been sent their states, sets the watches and delivers
// what has changed. After an error the Store cannot be used.
func (st *Store) Load(ctx context.Context) (*api.Claimed, error) {
	fail := func(err error) (*api.Claimed, error) {
		st.unsubscribe()
		return nil, fmt.Errorf("loading the cluster: %w", err)
	}
	c := &api.Claimed{Fence: st.fence}
	if err := st.checkRole(ctx, st.s.conn.Watch); err != nil {
		return fail(err)
	}
	brokers, stamps, err := st.s.Reader.readBrokers(ctx)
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
	if c.Demoted, err = st.readDemoted(ctx); err != nil {
		return fail(err)
	}
	if c.Drained, err = st.readDrained(ctx); err != nil {
		return fail(err)
	}
	if c.Forgotten, err = st.readForgotten(ctx); err != nil {
		return fail(err)
	}
	if c.History, err = st.readBrokerHistory(ctx); err != nil {
		return fail(err)
	}
	read, err := st.loadTopics(ctx)
	if err != nil {
		return fail(err)
	}
	c.Topics, c.States = read.Topics, read.States
	if c.Registrations, err = st.renewRegistrations(ctx, c); err != nil {
		return fail(err)
	}
	c.Alarms, st.alarms = st.alarms, nil
	if err = st.loadLosses(ctx, c); err != nil {
		return fail(err)
	}
	if c.JobOpen, err = st.hasOpenJob(ctx, c.Topics); err != nil {
		return fail(err)
	}
	if err := st.loadRestore(ctx, c); err != nil {
		return fail(err)
	}
	// Topics and states came over another connection, perhaps from a server that is ahead of the connected one. Run must not deliver
	// older data as changes.
	if err := st.s.conn.CatchUp(ctx); err != nil {
		return fail(err)
	}
	st.request(func(d *pendingReads) { // Run delivers the existing data that is not part of Claimed
		for i, l := range st.lists {
			d.lists[i] = d.lists[i] || !l.loaded
		}
	})
	return c, nil
}

// loadTopics returns the topics and states of the standby cache if it can be verified, and reads them otherwise.
func (st *Store) loadTopics(ctx context.Context) (api.TopicsChanged, error) {
	// This sets the watch before the cache is verified, so later changes are reported.
	names, err := st.s.conn.WatchList(ctx, znode.PathTopics)
	if err != nil {
		return api.TopicsChanged{}, err
	}
	begun := time.Now()
	img, why := st.s.Standby.TakeImage(ctx, st.s.claimed.Load())
	st.s.cfg.Metrics.Loaded(why == nil)
	if why != nil {
		st.s.log.Info("no standby cache, reading all topics and states", zap.String("reason", why.Error()), zap.Int("topics", len(names)))
		return st.topicsAtOnce(ctx, names)
	}
	proof, cached := time.Since(begun), img.Reads()
	st.s.log.Info("using the topics and states of the standby cache", zap.Int("topics", len(cached)), zap.Int("partitions", img.Partitions()),
		zap.Duration("proof", proof))
	st.check = img.RemainingCheck()
	st.request(func(*pendingReads) { st.markLists(znode.PathTopics) }) // topics may have been created or deleted since the verification
	// The cache does not know which topics have children: its watch does not report them.
	topics := convert.All(cached, func(t api.TopicRead) znode.FoundTopic { return znode.FoundTopic{TopicRead: t, Exists: true} })
	return st.compare(ctx, topics, func(_ context.Context, ids []partition.ID) ([]api.StateRead, error) {
		return img.ReadStates(ids, st.s.conn.Now()), nil
	})
}

// topicsAtOnce is readTopics for many topics. It uses multiRead and sets no watches.
func (st *Store) topicsAtOnce(ctx context.Context, names []string) (api.TopicsChanged, error) {
	znode.SortNames(names)
	r := st.s.tree.NewBulkReader(client.ManyReads)
	defer r.Close()
	topics, err := r.Topics(ctx, names)
	if err != nil {
		return api.TopicsChanged{}, err
	}
	return st.compare(ctx, topics, r.States)
}

// readTopics reads and watches topics. It returns those that have changed since they were delivered, with the states of their new
// partitions.
func (st *Store) readTopics(ctx context.Context, names []string) (api.TopicsChanged, error) {
	znode.SortNames(names)
	topics, err := parallel.Collect(ctx, st.s.cfg.reads(), names, func(ctx context.Context, name string) (znode.FoundTopic, error) {
		n, err := client.OrRefused(st.s.conn.WatchExisting(ctx, znode.TopicPath(name)))
		if !st.delivered.neverRead(name) && st.delivered.topics[name].stamp == stampOf(n) {
			// The reconciliation reads each topic once a minute, and compare ignores the content of a version that was delivered.
			return znode.FoundTopic{TopicRead: api.TopicRead{Name: name, Created: n.Stat.Czxid, Zxid: n.Stat.Mzxid}, Exists: true}, err
		}
		return znode.ReadTopic(name, n), err
	})
	if err != nil {
		return api.TopicsChanged{}, err
	}
	return st.compare(ctx, topics, st.ReadStates)
}

// compare returns what has to be delivered of the topics that were read, and records it as delivered. states reads partition states.
// What has to hold, in the order of TestWhatIsDeliveredOfATopic:
//
//   - Each version of a topic's znode that is read is delivered, once.
//   - A version that is older than the delivered one comes from a server that lags. It is neither delivered nor recorded.
//   - The state of a partition is read when the partition is first delivered, and never again: later, only Commit's results and ISR
//     notifications tell the planner of it. A recreated topic has only new partitions.
//   - While a topic's znode is unreadable, its partitions stay delivered: the planner keeps the last valid assignment. That is so
//     even if the topic was recreated meanwhile.
//   - The deletion of a topic is delivered once, and only if the topic was. Its configuration is not followed any more.
//   - After an error nothing is recorded, so the next read delivers the same.
func (st *Store) compare(ctx context.Context, topics []znode.FoundTopic,
	states func(context.Context, []partition.ID) ([]api.StateRead, error)) (out api.TopicsChanged, err error) {
	partitions := 0
	for _, t := range topics {
		partitions += len(t.Partitions)
	}
	ids := make([]partition.ID, 0, partitions)
	for _, t := range topics {
		last := st.delivered.topics[t.Name]
		if !t.Exists && last != nil {
			out.Gone = append(out.Gone, t.Name)
		}
		if !t.Exists || last != nil && (last.stamp == stamp{t.Created, t.Zxid} || znode.Older(t.Zxid, last.mzxid)) {
			continue
		}
		out.Topics = append(out.Topics, t.TopicRead)
		isNew := last == nil || last.czxid != 0 && last.czxid != t.Created // the planner sees a recreated topic by Created, too
		for _, p := range t.Partitions {
			if !t.Childless && (isNew || !last.partitions.has(p.Number)) {
				ids = append(ids, partition.ID{Topic: t.Name, Number: p.Number})
			}
		}
	}
	found, err := states(ctx, ids)
	if err != nil {
		return out, err
	}
	out.States = slices.DeleteFunc(found, func(s api.StateRead) bool { return !s.Exists })
	for _, t := range topics {
		if !t.Exists {
			delete(st.delivered.topics, t.Name)
			delete(st.delivered.configs, t.Name)
		}
	}
	for _, t := range out.Topics {
		st.delivered.recordTopic(t)
	}
	return out, nil
}

// recordTopic records a delivery. A recreated topic has none of the earlier partitions.
func (d *delivered) recordTopic(t api.TopicRead) {
	last := d.topics[t.Name]
	if last == nil || last.czxid != t.Created && t.Bad == "" {
		last = &deliveredTopic{}
		d.topics[t.Name] = last
	}
	last.stamp = stamp{t.Created, t.Zxid}
	for _, p := range t.Partitions {
		last.partitions.add(p.Number)
	}
}

// ReadStates reads state znodes; the result has the order of ids.
func (st *Store) ReadStates(ctx context.Context, ids []partition.ID) ([]api.StateRead, error) {
	return st.s.tree.ReadStates(ctx, ids)
}

package zkstore

import (
	"context"
	"maps"
	"reflect"
	"slices"

	"baton/controller/api"
	"baton/internal/parallel"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// settingsSlice is how many topic configurations are read before other pending reads.
const settingsSlice = 512

// need is why a topic's configuration has to be read.
type need int

const (
	needChanged   need = iota // it has changed
	needRequested             // WatchTopicConfig was called: delivered even without a change
	needPolled                // without an event: if it has changed, a watch did not report it
)

// settingsStamp identifies a delivered configuration.
type settingsStamp struct {
	stamp
	bad string
}

// WatchTopicConfig delivers a topic's configuration, now and after each change. Run makes all deliveries, so that they stay in
// order.
func (st *Store) WatchTopicConfig(topic string) {
	st.request(func(d *pendingReads) { d.configs[topic] = needRequested })
}

// electionConfig is the part of a configuration that elections need, and the version that it was read from.
type electionConfig struct {
	api.DefaultsChanged
	found settingsStamp
}

// readElectionConfig reads and watches a configuration. An invalid min.insync.replicas is 0.
func (s *Session) readElectionConfig(ctx context.Context, path string) (electionConfig, error) {
	n, err := client.OrRefused(s.conn.Watch(ctx, path))
	unclean, bad := znode.Content(n, znode.DecodeUnclean)
	c := api.DefaultsChanged{Unclean: unclean, Bad: znode.ErrorText(bad)}
	if c.MinISR, bad = znode.DecodeMinISR(n.Data); bad != nil {
		c.MinISR = new(int32)
	}
	if n.Exists && n.Refused == nil {
		c.Age = s.tree.Age(n.Stat.Mtime)
	}
	return electionConfig{c, settingsStamp{stampOf(n), c.Bad}}, err
}

func (st *Store) readDefaults(ctx context.Context) (api.DefaultsChanged, settingsStamp, error) {
	c, err := st.s.readElectionConfig(ctx, znode.PathBrokerDefaults)
	return c.DefaultsChanged, c.found, err
}

// uncleanValues has unclean.leader.election.enable of the cluster's dynamic default, and of the brokers that have a value of their own.
type uncleanValues struct {
	byDefault  *bool
	unreadable bool // the default, which forbids unclean elections, too
	of         map[int32]bool
}

// defaults delivers the cluster's dynamic defaults and the brokers' own unclean.leader.election.enable.
func (r *runner) defaults(ctx context.Context) (changed bool, err error) {
	d, found, err := r.st.readDefaults(ctx)
	if err == nil {
		d.UncleanOf, err = r.st.s.readUncleanOfBrokers(ctx)
	}
	if err != nil {
		return false, err
	}
	last, unclean := &r.st.delivered, uncleanValues{byDefault: d.Unclean, unreadable: d.Bad != "", of: d.UncleanOf}
	changed = found != last.defaults || !maps.Equal(unclean.of, last.unclean.of)
	if last.defaults, last.unclean = found, unclean; changed {
		r.sink(d)
	}
	return changed, nil
}

// readUncleanOfBrokers reads and watches the brokers' own unclean.leader.election.enable. A znode that cannot be read or parsed has none.
func (s *Session) readUncleanOfBrokers(ctx context.Context) (map[int32]bool, error) {
	names, err := s.conn.WatchList(ctx, znode.PathBrokerConfigs)
	if err != nil && !isHidden(err) {
		return nil, err
	}
	names = slices.DeleteFunc(names, func(name string) bool { _, isBroker := znode.ParseID(name); return !isBroker })
	nodes, err := parallel.Collect(ctx, s.cfg.reads(), names, func(ctx context.Context, name string) (jute.Znode, error) {
		return client.OrRefused(s.conn.WatchExisting(ctx, znode.ChildPath(znode.PathBrokerConfigs, name)))
	})
	if err != nil {
		return nil, err
	}
	values := map[int32]bool{}
	for i, n := range nodes {
		if unclean, _ := znode.Content(n, znode.DecodeUnclean); unclean != nil {
			id, _ := znode.ParseID(names[i])
			values[id] = *unclean
		}
	}
	return values, nil
}

// uncleanHasChanged delivers the changes below /config/brokers that ZooKeeper has reported so far. It reports a change before it answers
// any later read. So without another value of unclean.leader.election.enable, those that were delivered are as new as the last read.
func (r *runner) uncleanHasChanged(ctx context.Context) (bool, error) {
	st := r.st
	st.mu.Lock()
	reported := st.pending.resync || st.pending.lists[defaultsList]
	st.mu.Unlock()
	if !reported {
		return false, nil
	}
	before := st.delivered.unclean
	_, err := r.defaults(ctx)
	return !reflect.DeepEqual(before, st.delivered.unclean), err
}

// queueConfigs queues configurations for reading; with all, every configuration that WatchTopicConfig was called for.
func (r *runner) queueConfigs(needs map[string]need, all bool) {
	if all {
		for topic := range r.st.delivered.configs {
			if _, waits := r.configs[topic]; !waits {
				r.configs[topic] = needPolled
			}
		}
	}
	for topic, n := range needs {
		if _, asked := r.st.delivered.configs[topic]; !asked && n != needRequested {
			continue // its topic was deleted
		}
		if r.configs[topic] != needRequested {
			r.configs[topic] = n
		}
	}
}

// readConfigs reads some of the waiting configurations.
func (r *runner) readConfigs(ctx context.Context) error {
	topics := someKeys(r.configs, settingsSlice)
	reads, err := parallel.Collect(ctx, r.st.s.cfg.reads(), convert.All(topics, znode.TopicConfigPath), r.st.s.readElectionConfig)
	if err != nil || len(topics) == 0 {
		return err
	}
	if again, err := r.uncleanHasChanged(ctx); again || err != nil {
		return err // the topics stay in the queue, because one of them may have got a false just before that change
	}
	for i, topic := range topics {
		last, ok := r.st.delivered.configs[topic]
		c, why := reads[i], r.configs[topic]
		delete(r.configs, topic)
		r.st.delivered.configs[topic] = c.found
		changed := !ok || last != c.found
		if changed && why == needPolled {
			r.unreported(false, znode.TopicConfigPath(topic))
		}
		if changed || why == needRequested {
			r.sink(api.TopicConfigRead{Topic: topic, Unclean: c.Unclean, MinISR: c.MinISR, Age: c.Age, Bad: c.Bad})
		}
	}
	return nil
}

// someKeys returns at most n keys, sorted. It does not look at the others, because those of all topics may wait.
func someKeys[V any](m map[string]V, n int) []string {
	keys := make([]string, 0, min(len(m), n))
	for key := range m {
		if keys = append(keys, key); len(keys) == n {
			break
		}
	}
	slices.Sort(keys)
	return keys
}

// preferred delivers /admin/preferred_replica_election once for each write.
func (r *runner) preferred(ctx context.Context) (changed bool, err error) {
	n, err := client.OrRefused(r.st.s.conn.Watch(ctx, znode.PathPreferred))
	ids, bad := znode.Content(n, znode.DecodePreferred)
	found := settingsStamp{stampOf(n), znode.ErrorText(bad)}
	if err != nil || found == r.st.delivered.preferred {
		return false, err
	}
	r.st.delivered.preferred = found
	r.sink(api.PreferredRequested{Exists: n.Exists, Partitions: ids, Bad: found.bad})
	return true, nil
}

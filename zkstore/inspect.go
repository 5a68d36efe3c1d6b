package zkstore

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/partition"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/znode"
)

// The reads of this file need no claim. A standby's endpoint, `check` and `status` use them. Their results may be older than the
// active controller's.

// Reader reads Kafka's znodes without a claim.
type Reader struct {
	tree      *access.Tree
	lastValid sync.Map // the last valid registration of each broker, by the znode's name
}

// ReadBrokers reads all registrations. It returns the unreadable ones separately.
func (rd *Reader) ReadBrokers(ctx context.Context) ([]cluster.Broker, []api.Bad, error) {
	b, _, err := rd.readBrokers(ctx)
	return b.Brokers, b.Bad, err
}

// ReadTopics reads all topics and the states of their partitions.
func (s *Session) ReadTopics(ctx context.Context) ([]api.TopicRead, []api.StateRead, error) {
	names, err := s.tree.Children(ctx, znode.PathTopics)
	if err != nil {
		return nil, nil, err
	}
	t, err := s.unclaimed().readTopics(ctx, names)
	return t.Topics, t.States, err
}

// ReadBatons reads the children of /baton/ids: all ids that Batons have ever had.
func (rd *Reader) ReadBatons(ctx context.Context) ([]int32, error) {
	names, err := rd.tree.Children(ctx, znode.PathBatonIDs)
	if err != nil {
		return nil, err
	}
	ids, _ := parseBatonIDs(names)
	return ids, nil
}

// ReadDeletions reads which topics are marked for deletion.
func (rd *Reader) ReadDeletions(ctx context.Context) ([]string, error) {
	return rd.tree.Children(ctx, znode.PathDeleteTopics)
}

// ReadClusterID returns the id in /cluster/id, empty if no broker has ever started.
func (rd *Reader) ReadClusterID(ctx context.Context) (string, error) {
	n, err := rd.tree.Conn.Read(ctx, znode.PathClusterID)
	if err != nil || !n.Exists {
		return "", err
	}
	return znode.DecodeClusterID(n.Data)
}

// ReadFeatures returns the version of /feature, and whether it exists and is enabled.
func (rd *Reader) ReadFeatures(ctx context.Context) (version int32, enabled bool, err error) {
	n, err := rd.tree.Conn.Read(ctx, znode.PathFeature)
	if err != nil || !n.Exists {
		return 0, false, err
	}
	if enabled, err = znode.FeaturesCurrent(n.Data, 0); err != nil {
		return 0, false, fmt.Errorf("%s: %w", znode.PathFeature, err)
	}
	return n.Stat.Version, enabled, nil
}

// HasRoot reports whether the chroot exists.
func (rd *Reader) HasRoot(ctx context.Context) (bool, error) {
	n, err := rd.tree.Conn.Read(ctx, "/")
	return n.Exists, err
}

// maxChroots is how many children of the root FindChroots looks at.
const maxChroots = 100

// FindChroots returns the paths directly below the root that have a Kafka cluster, for an operator who has left out the chroot.
func (rd *Reader) FindChroots(ctx context.Context) (found []string) {
	names, _ := rd.tree.Children(ctx, "/") // without them, the operator gets no suggestion
	slices.Sort(names)
	for _, name := range names[:min(len(names), maxChroots)] {
		if n, err := rd.tree.Conn.Read(ctx, "/"+name+znode.PathClusterID); err == nil && n.Exists {
			found = append(found, rd.tree.Abs("/"+name))
		}
	}
	return found
}

// HasTopics is false only if the cluster is known to have no topic.
func (rd *Reader) HasTopics(ctx context.Context) bool {
	names, err := rd.tree.Children(ctx, znode.PathTopics)
	return err != nil || len(names) > 0
}

// NeedsLogin reports whether ZooKeeper has refused a read because the session has no login, or another one than the ACL names.
func NeedsLogin(err error) bool { return client.NeedsLogin(err) }

// InvalidTopic is what ZooKeeper shows of a topic whose znode cannot be used.
type InvalidTopic struct {
	Since     time.Time // when the znode was last written; zero: unknown
	NoStates  bool      // it has no children
	Forbidden bool      // its ACL forbids reading it
}

// ReadInvalidTopic reads that for one topic.
func (rd *Reader) ReadInvalidTopic(ctx context.Context, name string) (InvalidTopic, error) {
	n, err := client.OrRefused(rd.tree.Conn.Read(ctx, znode.TopicPath(name)))
	if err != nil || n.Refused != nil || !n.Exists {
		return InvalidTopic{Forbidden: n.Refused != nil}, err
	}
	return InvalidTopic{Since: time.UnixMilli(n.Stat.Mtime).UTC(), NoStates: n.Stat.NumChildren == 0}, nil
}

// OutOfSync reports whether a replica is assigned and not in the ISR. It is not if its znodes are missing or invalid.
func (rd *Reader) OutOfSync(ctx context.Context, r znode.Replica) (bool, error) {
	both, err := rd.tree.GetAll(ctx, []string{znode.TopicPath(r.Topic), znode.StatePath(partition.ID{Topic: r.Topic, Number: r.Partition})},
		rd.tree.Conn.Read)
	if err != nil {
		return false, err
	}
	_, parts, badTopic := znode.DecodeTopic(both[0].Data)
	state, badState := znode.DecodeState(both[1].Data, 0)
	return badTopic == nil && badState == nil && !state.ISR.Has(r.Broker) && slices.ContainsFunc(parts, func(p api.PartitionRead) bool {
		return p.Number == r.Partition && slices.Contains(p.Assignment.Replicas, r.Broker)
	}), nil
}

// readBrokers reads all registrations, and returns their stamps by the znodes' names.
func (rd *Reader) readBrokers(ctx context.Context) (api.BrokersChanged, map[string]stamp, error) {
	var out api.BrokersChanged
	names, err := rd.tree.WatchedChildren(ctx, znode.PathBrokerIDs)
	if err != nil {
		return out, nil, err
	}
	nodes, err := rd.tree.GetAll(ctx, znode.ChildPaths(znode.PathBrokerIDs, names), rd.tree.Conn.WatchExisting)
	if err != nil {
		return out, nil, err
	}
	stamps := make(map[string]stamp, len(names))
	for i, n := range nodes {
		if !n.Exists || znode.IsBatonRegistration(n.Data) {
			continue // deleted since, which the watch of the list reports; or a Baton's registration for old brokers
		}
		stamps[names[i]] = stampOf(n)
		id, numeric := znode.ParseID(names[i])
		b, err := znode.Content(n, znode.DecodeBroker)
		if !numeric && n.Refused == nil {
			err = fmt.Errorf("expected a broker id as the znode's name, found %s", znode.Excerpt([]byte(names[i])))
		}
		if err != nil {
			out.Bad = append(out.Bad, api.Bad{Path: znode.ChildPath(znode.PathBrokerIDs, names[i]), Reason: err.Error()})
			if !numeric {
				continue
			}
			out.BadIDs = append(out.BadIDs, id)
			// The registration became unreadable before this claim. If the session has read it before, that content is still valid.
			if old, ok := rd.lastValid.Load(names[i]); ok && old.(cluster.Broker).Epoch == epoch.Broker(n.Stat.Czxid) {
				out.Brokers = append(out.Brokers, old.(cluster.Broker))
			}
			continue
		}
		b.ID, b.Epoch, b.Persistent = id, epoch.Broker(n.Stat.Czxid), n.Stat.EphemeralOwner == 0
		rd.lastValid.Store(names[i], b)
		out.Brokers = append(out.Brokers, b)
	}
	for name := range rd.lastValid.Range {
		if _, registered := stamps[name.(string)]; !registered {
			rd.lastValid.Delete(name)
		}
	}
	return out, stamps, nil
}

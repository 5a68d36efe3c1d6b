package zkstore

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"baton/controller/api"
	"baton/internal/phrase"
	"baton/partition"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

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
	// unreadable: the entry is left as it is. If reading it is forbidden, version and czxid are 0.
	unreadable bool
}

// reviewedIDs are the children of /baton/ids that this session has reviewed.
type reviewedIDs struct {
	mu     sync.Mutex
	batons map[int32]bool // true only after a review has found no sign of a broker; an id that is missing or false is reviewed again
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
func (bs *Batons) reviewIDs(ctx context.Context, self *znode.Member) error {
	entries, err := bs.readIDs(ctx)
	if err != nil {
		return err
	}
	if self != nil && !slices.ContainsFunc(entries, func(e batonID) bool { return e.id == self.ID }) {
		entries = append(entries, batonID{id: self.ID, version: -1})
	}
	brokers, err := bs.findBrokers(ctx, entries)
	if err != nil {
		return err
	}
	for _, e := range entries {
		own := self != nil && e.id == self.ID
		why, isBroker := brokers[e.id]
		switch path := znode.IDPath(znode.PathBatonIDs, e.id); {
		case e.unreadable:
		case isBroker && e.version >= 0:
			bs.tree.Log.Warn("removing a broker id from /baton/ids; a Baton was once configured with it", zap.String("znode", path),
				zap.String("reason", why))
			err = bs.tree.Remove(ctx, path)
		case isBroker:
		case e.version < 0:
			err = client.Unless(client.NodeExists, bs.tree.CreateAbs(ctx, bs.tree.Abs(path), znode.EncodeID(self.BatonInfo)))
		case !e.proven:
			err = bs.markID(ctx, e)
		}
		if err != nil {
			return err
		}
		bs.ids.set(e.id, !isBroker)
		if own && isBroker {
			return &BrokerIDError{ID: e.id, Why: why}
		}
	}
	return nil
}

// readIDs reads the entries of /baton/ids whose names are ids. readBatons reports the others.
func (bs *Batons) readIDs(ctx context.Context) (entries []batonID, err error) {
	ids, err := bs.reader.ReadBatons(ctx)
	if err != nil {
		return nil, err
	}
	paths := convert.All(ids, func(id int32) string { return znode.IDPath(znode.PathBatonIDs, id) })
	nodes, err := bs.tree.GetAll(ctx, paths, bs.tree.Conn.Read)
	for i, n := range nodes {
		if n.Exists {
			entries = append(entries, batonID{id: ids[i], version: n.Stat.Version, czxid: n.Stat.Czxid, proven: znode.IsProven(n.Data),
				unreadable: znode.CheckOwn(paths[i], n) != nil})
		}
	}
	return entries, err
}

// markID marks an entry as checked and keeps its content.
func (bs *Batons) markID(ctx context.Context, e batonID) error {
	path := znode.IDPath(znode.PathBatonIDs, e.id)
	n, err := bs.tree.Conn.Read(ctx, path)
	if err != nil || !n.Exists || n.Stat.Version != e.version {
		return err
	}
	info, _ := znode.DecodeBatonInfo(n.Data)                     // it may be empty
	_, err = bs.tree.Replace(ctx, path, n, znode.EncodeID(info)) // not again: another Baton has changed it
	return err
}

// findBrokers returns the ids that belong to brokers, each with the reason.
func (bs *Batons) findBrokers(ctx context.Context, entries []batonID) (map[int32]string, error) {
	out := map[int32]string{}
	var unchecked []batonID
	for _, e := range entries {
		switch n, err := client.OrRefused(bs.tree.Conn.Read(ctx, znode.IDPath(znode.PathBrokerIDs, e.id))); {
		case err != nil:
			return nil, err
		case n.Exists && !znode.IsBatonRegistration(n.Data):
			out[e.id] = "a broker is registered with it"
		case !e.proven:
			unchecked = append(unchecked, e)
		}
	}
	if len(unchecked) == 0 {
		return out, nil
	}
	topics, err := bs.topicsWithReplicas(ctx, unchecked)
	if err != nil {
		return nil, err
	}
	for _, e := range unchecked {
		why, err := bs.whyBroker(ctx, e, topics)
		if err != nil {
			return nil, err
		}
		if why != "" {
			out[e.id] = why
		}
	}
	return out, nil
}

// topicsWithReplicas returns the topics that have replicas on one of the ids.
func (bs *Batons) topicsWithReplicas(ctx context.Context, ids []batonID) ([]*api.TopicRead, error) {
	names, err := bs.tree.Children(ctx, znode.PathTopics)
	if err != nil {
		return nil, err
	}
	topics := make([]*api.TopicRead, len(names))
	err = bs.tree.Conn.ReadMany(ctx, convert.All(names, znode.TopicPath), access.TopicsOfBatch, func(i int, n jute.Znode) {
		t := znode.ReadTopic(names[i], n).TopicRead
		if topics[i] = nil; slices.ContainsFunc(ids, func(e batonID) bool { return len(replicasOn(&t, e.id)) > 0 }) {
			topics[i] = &t
		}
	})
	return slices.DeleteFunc(topics, func(t *api.TopicRead) bool { return t == nil }), err
}

func replicasOn(t *api.TopicRead, broker int32) (ids []partition.ID) {
	for _, p := range t.Partitions {
		if slices.Contains(p.Assignment.Replicas, broker) {
			ids = append(ids, partition.ID{Topic: t.Name, Number: p.Number})
		}
	}
	return ids
}

// whyBroker returns why an id must belong to a broker, or an empty string. topics include all that have replicas on it.
func (bs *Batons) whyBroker(ctx context.Context, e batonID, topics []*api.TopicRead) (string, error) {
	var earlier []string
	var ids []partition.ID
	for _, t := range topics {
		replicas := replicasOn(t, e.id)
		if len(replicas) > 0 && (e.version < 0 || t.Created < e.czxid) {
			earlier = append(earlier, t.Name)
		}
		ids = append(ids, replicas...)
	}
	if len(earlier) > 0 {
		return fmt.Sprintf("it was never a Baton's when %s got replicas on it", describeTopics(earlier)), nil
	}
	states, err := bs.tree.ReadStates(ctx, ids)
	for _, r := range states {
		if r.State.ISR.Has(e.id) { // the leader is in it, too
			return fmt.Sprintf("it has an in-sync replica of %v", r.ID), nil
		}
	}
	return "", err
}

// describeTopics names the first topics of a list.
func describeTopics(names []string) string {
	const limit = 5
	if len(names) == 1 {
		return "topic " + names[0]
	}
	return "topics " + phrase.Some(names, limit, len(names))
}

// keepBatons returns the ids that do not belong to brokers. It checks new ones.
func (bs *Batons) keepBatons(ctx context.Context, ids []int32) ([]int32, error) {
	if slices.ContainsFunc(ids, func(id int32) bool { return !bs.ids.has(id) }) {
		if err := bs.reviewIDs(ctx, nil); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(ids, func(id int32) bool { return !bs.ids.has(id) }), nil
}

// reviewRegistered corrects /baton/ids if a broker is registered with an id in it, and reports whether one is.
func (st *Store) reviewRegistered(ctx context.Context, brokers map[string]stamp, batons []int32) (found bool, err error) {
	for name := range brokers {
		if id, ok := znode.ParseID(name); ok && slices.Contains(batons, id) {
			return true, st.s.Batons.reviewIDs(ctx, nil)
		}
	}
	return false, nil
}

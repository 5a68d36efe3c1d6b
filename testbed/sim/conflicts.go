package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/partition"
)

// Partition leaders write states to ZooKeeper without telling the controller, as below inter-broker protocol 2.7-IV2. Then a broker
// with a replica of each partition fails. The controller writes the new states in batches, and some writes in each batch conflict with
// the unknown changes.

// conflictPartitions is the number of partitions in the topic whose states others write.
const conflictPartitions = 60

type conflicts struct {
	*world
	conn *zk.Conn
}

// RunConflicts runs one seed. It must be called in a testing/synctest bubble.
func RunConflicts(cfg Config) Result {
	w := &conflicts{world: &world{cfg: cfg, rng: rand.New(rand.NewPCG(cfg.Seed, 0))}}
	w.mix = crashMix
	return w.run(w.runRounds)
}

func (w *conflicts) runRounds(ctx context.Context) error {
	if err := w.until(ctx, func() bool { return w.unhealthy() == nil }); err != nil {
		return err
	}
	w.create(ctx, cachedTopic, w.lists(w.rng, conflictPartitions, 3))
	if err := w.until(ctx, func() bool { return w.history.Topic(cachedTopic) != 0 && w.unhealthy() == nil }); err != nil {
		return err
	}
	conn, err := w.connectZooKeeper(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	w.conn = conn
	w.history.LeadersWriteISR()
	for range 3 {
		if err := w.round(ctx); err != nil {
			return err
		}
	}
	return w.settle(ctx)
}

// connectZooKeeper opens a session that belongs to no broker or Baton.
func (w *world) connectZooKeeper(ctx context.Context) (*zk.Conn, error) {
	network := w.net.Host(client)
	conn, _, err := zk.Connect([]string{zooKeeper + ":2181"}, 10*time.Second, zk.WithLogger(noLog{}),
		zk.WithDialer(func(_, addr string, _ time.Duration) (net.Conn, error) { return network.Dial(ctx, addr) }))
	return conn, err
}

// foreignWrite is a state that no Baton has written.
type foreignWrite struct {
	id      partition.ID
	version int32
}

type noLog struct{}

func (noLog) Printf(string, ...any) {}

// round writes some states, then crashes a broker and restarts it.
func (w *conflicts) round(ctx context.Context) error {
	share := 2 + w.rng.IntN(20)
	for n := range int32(conflictPartitions) {
		if w.rng.IntN(share) == 0 {
			if err := w.write(partition.ID{Topic: cachedTopic, Number: n}); err != nil {
				return err
			}
		}
	}
	m := w.brokers[w.rng.IntN(len(w.brokers))]
	w.fail(m)
	time.Sleep(time.Duration(w.rng.IntN(2000)) * time.Millisecond)
	w.restart(ctx, m)
	return w.until(ctx, func() bool { return w.unhealthy() == nil })
}

// write writes a state unchanged, which increments its version. If the controller has changed the state since it was read, write reads it
// again.
func (w *conflicts) write(id partition.ID) error {
	path := fmt.Sprintf("/brokers/topics/%s/partitions/%d/state", id.Topic, id.Number)
	_, fence, err := w.conn.Get("/controller_epoch")
	if err != nil {
		return err
	}
	data, stat, err := w.conn.Get(path)
	if err != nil {
		return err
	}
	w.trace.add("step: a leader writes %v, which is at version %d", id, stat.Version)
	_, err = w.conn.Multi(&zk.CheckVersionRequest{Path: "/controller_epoch", Version: fence.Version}, &zk.SetDataRequest{Path: path, Data: data, Version: stat.Version})
	if errors.Is(err, zk.ErrBadVersion) {
		return w.write(id)
	}
	if err == nil {
		w.foreignWrites.Store(foreignWrite{id, stat.Version + 1}, true)
	}
	return err
}

package sim

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/internal/testkit/judge"
	"baton/internal/testkit/tier"
	"baton/partition"
	"baton/sim/history"
	"baton/simbroker"
	"baton/zkstore"
)

// In these seeds, an operator copies ZooKeeper's tree, and puts that copy back some events later. Running brokers would refuse such a
// ZooKeeper, so all processes restart for it. The brokers' logs are intact, and so no acknowledged record may be lost.
// restore_judge_test.go has the operator who follows the verdict, and the check that no log is deleted without an order.

const (
	// laterTopic may be created after the backup. Its application creates it again after the restore.
	laterTopic = "later"

	seenLostTopic = "topic that the backup lacks"
	seenOldList   = "assignment that the backup has otherwise"
	seenAdoption  = "adoption of logs"
)

// The ways in which the tree returns.
const (
	fromBatonsCopy     = "restore from Baton's copy"
	fromOlderFiles     = "older files, which a Baton notices"
	fromUnnoticedFiles = "older files, which no Baton notices"
)

func TestRestoreSeeds(t *testing.T) {
	family{runRestore, tier.Pick(4, 40, 200), 7}.search(t).Expect(t, 40, seenLostTopic, seenOldList, seenAdoption,
		fromBatonsCopy, fromOlderFiles, fromUnnoticedFiles)
}

// restored is a cluster whose ZooKeeper goes back in time.
type restored struct {
	*combined
	later   []int32 // the replicas of laterTopic, nil before its creation
	way     string
	saved   *zkstore.Backup
	laterID string                   // what partition.metadata has
	kept    map[int32][]partition.ID // the logs on each broker at the restore
}

// tree is the content of persistent znodes, by their paths.
type tree map[string][]byte

func runRestore(cfg Config) Result {
	c := &restored{combined: withSteadyWriters(cfg, 51, 4)}
	c.way = oneOf(c.rng, fromBatonsCopy, fromBatonsCopy, fromOlderFiles, fromOlderFiles, fromUnnoticedFiles)
	c.addRing(topicName, partitions)
	return c.play(c.schedule)
}

func (c *restored) schedule(ctx context.Context) error {
	all := events{{3, c.bounce}, {1, c.drain}, {1, c.replaceBaton}, {1, c.command}, {2, c.moveReplica}, {2, c.createLater}}
	c.happen(ctx, all, c.rng.IntN(3))
	backup, err := c.readTree(ctx)
	earlier := c.history.Partitions()
	if err == nil && c.way == fromBatonsCopy {
		err = c.withStore(ctx, func(s *zkstore.Session) (err error) {
			c.saved, err = s.Backup(ctx, nil)
			return err
		})
	}
	if err != nil {
		return err
	}
	c.trace.add("step: ZooKeeper's tree is copied")
	before := c.history.Partitions()
	c.happen(ctx, all, 1+c.rng.IntN(5))
	if err := c.end(ctx); err != nil {
		return err
	}
	for _, was := range before {
		if is, _ := c.history.Partition(was.ID); !slices.Equal(was.Replicas, is.Replicas) {
			c.count(seenOldList, 1)
		}
	}
	for _, was := range slices.Concat(earlier, before) {
		if c.way == fromBatonsCopy && len(was.Removing) > 0 { // it is restored with its old and its new replicas
			c.mayEnd(was.ID, was.Replicas)
		}
	}
	c.nameFailures("after a restore of ZooKeeper")
	if err := c.restore(ctx, backup); err != nil {
		return err
	}
	if c.later != nil && c.history.Topic(laterTopic) == 0 {
		if c.count(seenLostTopic, 1); c.way == fromUnnoticedFiles || c.rng.IntN(2) == 0 { // its application misses it
			c.create(ctx, laterTopic, [][]int32{c.later})
			time.Sleep(reaction)
		}
	}
	if err := c.obey(ctx); err != nil {
		return err
	}
	return c.end(ctx)
}

// moveReplica replaces one replica with Kafka's tool. If the restore will be known, it may replace all of them by that one.
func (c *restored) moveReplica(ctx context.Context, r *rand.Rand) {
	p, _ := c.history.Partition(partition.ID{Topic: topicName, Number: r.Int32N(partitions)})
	others := slices.DeleteFunc(c.running(nil), func(m *machine) bool { return slices.Contains(p.Replicas, m.id) })
	if len(others) > 0 && len(p.Adding) == 0 {
		target := slices.Clone(p.Replicas)
		target[r.IntN(len(target))] = oneOf(r, others...).id
		if c.way != fromUnnoticedFiles && c.mix.minISR == 1 && r.IntN(2) == 0 {
			target = []int32{others[0].id}
		}
		c.reassign(ctx, p, target)
	}
}

// createLater creates a topic, and writes a record to it.
func (c *restored) createLater(ctx context.Context, r *rand.Rand) {
	if c.later != nil {
		return
	}
	c.later = c.lists(r, 1, 3)[0]
	c.create(ctx, laterTopic, [][]int32{c.later})
	writing, stop := context.WithTimeout(ctx, 3*writeEvery)
	defer stop()
	c.keepWriting(writing, partition.ID{Topic: laterTopic}, acksAll)
}

// restore ends all processes, puts a backup back, and starts them again.
func (c *restored) restore(ctx context.Context, backup tree) error {
	for _, m := range c.brokers {
		c.crash(m, noLoss)
	}
	for _, b := range c.batons {
		c.killBaton(b)
	}
	for (len(c.history.Brokers()) > 0 || c.history.Role().Holder != history.NoLeader) && ctx.Err() == nil {
		time.Sleep(time.Second)
	}
	time.Sleep(sessionTime)
	c.trace.add("step: %s", c.way)
	c.count(c.way, 1)
	c.noteLogs()
	c.history.Restoring(true)
	err := c.withStore(ctx, func(s *zkstore.Session) error { return c.putBack(ctx, s, backup) })
	c.history.Restoring(false)
	c.allowWaits(true)
	c.requested.deleted = map[string]int64{}
	for _, b := range c.batons {
		c.restartBaton(b)
	}
	for _, i := range c.rng.Perm(len(c.brokers)) {
		c.restart(ctx, c.brokers[i])
		time.Sleep(upTo(c.rng, 3*time.Second))
	}
	c.allowWaits(false)
	time.Sleep(reaction)
	return err
}

func (c *restored) putBack(ctx context.Context, s *zkstore.Session, backup tree) error {
	now, err := c.readTree(ctx)
	last, markErr := s.ReadMark(ctx)
	if err = errors.Join(err, markErr); err != nil {
		return err
	}
	if field := topicIDField.Find(now["/brokers/topics/"+laterTopic]); field != nil {
		c.laterID = adoptionOf(string(field)).TopicID
	}
	switch c.way {
	case fromBatonsCopy:
		return errors.Join(c.writeTree(ctx, tree{"/": nil, "/controller_epoch": []byte("1")}), s.Restore(ctx, c.saved, nil))
	case fromOlderFiles: // the Batons of this world have no directory in which they could remember the mark
		return errors.Join(c.writeTree(ctx, backup), s.RecordRestore(ctx, last))
	}
	return c.writeTree(ctx, backup)
}

func (w *world) withStore(ctx context.Context, use func(*zkstore.Session) error) error {
	s, err := zkstore.Connect(ctx, zkstore.Config{Servers: []string{zooKeeper + ":2181"}, SessionTimeout: 10 * time.Second,
		Dialer: simbroker.ZooKeeperDialer(w.net.Host(client))})
	if err != nil {
		return err
	}
	defer s.Close()
	return use(s)
}

func (w *world) readTree(ctx context.Context) (tree, error) {
	conn, err := w.connectZooKeeper(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	all := tree{}
	for queue := []string{"/"}; len(queue) > 0; queue = queue[1:] {
		data, stat, err := conn.Get(queue[0])
		children, _, listErr := conn.Children(queue[0])
		switch err = errors.Join(err, listErr); {
		case errors.Is(err, zk.ErrNoNode):
		case err != nil:
			return nil, judge.C.Errorf("copying %s: %w", queue[0], err)
		case stat.EphemeralOwner == 0 && queue[0] != "/zookeeper":
			all[queue[0]] = data
			for _, name := range children {
				queue = append(queue, path.Join(queue[0], name))
			}
		}
	}
	return all, nil
}

// writeTree changes the tree into a copy, as tools do that copy znodes.
func (w *world) writeTree(ctx context.Context, backup tree) error {
	now, err := w.readTree(ctx)
	if err != nil {
		return err
	}
	conn, err := w.connectZooKeeper(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Set("/controller_epoch", backup["/controller_epoch"], -1) // first, because the history dates each change by it
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(now))) {
		if _, stays := backup[name]; !stays && err == nil {
			err = conn.Delete(name, -1)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(backup)) {
		switch data, exists := now[name]; {
		case err != nil:
		case !exists:
			_, err = conn.Create(name, backup[name], 0, zk.WorldACL(zk.PermAll))
		case !slices.Equal(data, backup[name]):
			_, err = conn.Set(name, backup[name], -1)
		}
	}
	return err
}

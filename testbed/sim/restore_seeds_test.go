package sim

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
	"baton/zkstore"
	"baton/zkstore/backup"
)

// In these seeds, an operator copies ZooKeeper's tree, and puts that copy back some events later, in some seeds twice. Running brokers
// would refuse such a ZooKeeper, so all processes restart for it. The brokers' logs are intact, and so no acknowledged record may be lost.
// The other files with this prefix have the events, the operator who follows the verdict, and the judges.

const (
	// laterTopic is created and deleted by events. Its application creates it again if a restore has taken it away.
	laterTopic = "later"

	seenLostTopic     = "topic that the backup lacks"
	seenDeletionAgain = "step to delete a topic again"
	seenOldList       = "assignment that the backup has otherwise"
	seenOwnLeftover   = "leftover of the same topic"
	seenOtherLeftover = "leftover of a deleted topic"
	seenRejection     = "new replica on a broker that rejects the topic's id"
	seenQuietEpoch    = "leader epoch that only clients remember"
	seenProof         = "restore that only the brokers' disks prove"
	seenSecondRestore = "second restore of the same backup"
	seenAdoption      = "adoption of logs"
	seenDiscard       = "discarded logs"
)

// The ways in which the tree returns.
const (
	fromBatonsCopy     = "restore from Baton's copy"
	fromOlderFiles     = "older files, which a Baton notices"
	fromUnnoticedFiles = "older files, which no Baton notices"
)

func TestRestoreSeeds(t *testing.T) {
	family{runRestore, tier.Pick(8, 60, 200), 10}.search(t).Expect(t, 150, seenLostTopic, seenDeletionAgain, seenOldList, seenOwnLeftover,
		seenOtherLeftover, seenRejection, seenQuietEpoch, seenSecondRestore, seenAdoption, seenDiscard, seenProof,
		fromBatonsCopy, fromOlderFiles, fromUnnoticedFiles)
}

// restored is a cluster whose ZooKeeper goes back in time.
type restored struct {
	*combined
	way      string
	backup   saved
	oneStays bool // each partition keeps a replica of the backup
	// leftBehind are the logs of moved replicas that their brokers still have at the next restore.
	leftBehind []leftover
	rejected   bool // a new replica waits for the operator

	later       zkhistory.Partition      // of laterTopic before the last restore; it has no replicas if there was none
	laterID     string                   // likewise
	kept        map[int32][]partition.ID // the logs on each broker at the last restore, until the operator discards them
	passedOver  []replicaOn              // the logs among them whose records the leftovers have cost
	clientsKnow sync.Map                 // by partition, the highest leader epoch before a restore
}

// saved is what the operator has saved.
type saved struct {
	tree       tree
	batons     *backup.Backup
	partitions []zkhistory.Partition // when the copy began, and when it ended
}

func runRestore(cfg Config) Result {
	c := &restored{combined: withSteadyWriters(cfg, 51, 4), kept: map[int32][]partition.ID{}}
	c.way = oneOf(c.rng, fromBatonsCopy, fromBatonsCopy, fromBatonsCopy, fromOlderFiles, fromOlderFiles, fromUnnoticedFiles)
	c.oneStays = c.way == fromUnnoticedFiles && cfg.Seed%2 == 0
	c.addRing(topicName, 2)
	c.created[partition.ID{Topic: idleTopic}], c.created[partition.ID{Topic: idleTopic, Number: 1}] = []int32{3, 4, 1}, []int32{4, 2, 3}
	c.equip = func(o *simbroker.Options) {
		c.equipBroker(o)
		leads := o.Leading
		o.Leading = func(id partition.ID, epoch int32, has func(simbroker.Record) bool) {
			c.checkEpoch(id, epoch)
			leads(id, epoch, has)
		}
	}
	return c.play(c.schedule)
}

func (c *restored) schedule(ctx context.Context) error {
	c.writeSome(ctx, partition.ID{Topic: idleTopic})
	for range c.rng.IntN(4) {
		c.leaveLog(ctx, c.rng)
	}
	if c.rng.IntN(3) == 0 {
		c.changeLater(ctx, c.rng)
	}
	c.happen(ctx, c.events(), c.rng.IntN(3))
	if err := c.save(ctx); err != nil {
		return err
	}
	c.happen(ctx, c.events(), 1+c.rng.IntN(5))
	if err := c.loseAndRestore(ctx); err != nil || c.way == fromUnnoticedFiles || c.rng.IntN(4) > 0 {
		return err
	}
	c.count(seenSecondRestore, 1)
	c.happen(ctx, c.events(), c.rng.IntN(3))
	return c.loseAndRestore(ctx)
}

func (c *restored) save(ctx context.Context) (err error) {
	c.backup.partitions = c.history.Partitions()
	if c.way == fromBatonsCopy {
		err = c.withStore(ctx, func(s *zkstore.Session) (err error) {
			c.backup.batons, err = s.Saver.Backup(ctx, nil)
			return err
		})
	} else {
		c.backup.tree, err = c.readTree(ctx)
	}
	c.trace.add("step: ZooKeeper's tree is copied")
	c.backup.partitions = append(c.backup.partitions, c.history.Partitions()...)
	return err
}

// loseAndRestore lets the cluster become healthy, restores the backup, and lets the operator make it healthy again.
func (c *restored) loseAndRestore(ctx context.Context) error {
	if c.healed.Store(true); c.rejected {
		if err := c.obey(ctx); err != nil {
			return err
		}
	}
	if err := c.end(ctx); err != nil {
		return err
	}
	for _, was := range c.backup.partitions {
		if is, exists := c.history.Partition(was.ID); exists && !slices.Equal(was.Replicas, is.Replicas) {
			c.count(seenOldList, 1)
		}
		if c.way == fromBatonsCopy && len(was.Removing) > 0 { // it is restored with its old and its new replicas
			c.mayEnd(was.ID, was.Replicas)
		}
	}
	c.nameFailures("after a restore of ZooKeeper")
	if err := c.restore(ctx); err != nil {
		return err
	}
	if c.later.Replicas != nil && c.history.Topic(laterTopic) == 0 {
		if c.count(seenLostTopic, 1); c.way == fromUnnoticedFiles || c.rng.IntN(2) == 0 { // its application misses it
			if c.way == fromUnnoticedFiles { // it gets a new id, so clients forget its leader epochs as after a deletion
				c.clientsKnow.Delete(partition.ID{Topic: laterTopic})
			}
			c.create(ctx, laterTopic, [][]int32{c.later.Replicas})
			time.Sleep(reaction)
		}
	}
	returned := c.later.Replicas == nil && c.history.Topic(laterTopic) != 0 && len(c.holdersOf(partition.ID{Topic: laterTopic})) == 0
	if err := c.obey(ctx); err != nil {
		return err
	}
	if returned && c.history.Topic(laterTopic) != 0 {
		c.violate(judge.C, "a topic that was deleted after the backup has returned, and the verdict has no step to delete it again")
	}
	c.checkNamed()
	return c.end(ctx)
}

// restore ends all processes, puts the backup back, and starts them again.
func (c *restored) restore(ctx context.Context) error {
	for _, m := range c.brokers {
		c.crash(m, noLoss)
	}
	for _, b := range c.batons {
		c.killBaton(b)
	}
	for (len(c.history.Brokers()) > 0 || c.history.Role().Holder != zkhistory.NoLeader) && ctx.Err() == nil {
		time.Sleep(time.Second)
	}
	time.Sleep(sessionTime)
	c.trace.add("step: %s", c.way)
	c.count(c.way, 1)
	for _, l := range c.leftBehind {
		c.keepLog(l, seenOwnLeftover)
	}
	c.leftBehind = nil

	c.later, _ = c.history.Partition(partition.ID{Topic: laterTopic})
	c.noteLogs()
	c.noteEpochs()
	c.history.Restoring(true)
	err := c.withStore(ctx, func(s *zkstore.Session) error { return c.putBack(ctx, s) })
	if c.history.Restoring(false); err != nil {
		return err
	}
	c.giveUpBehindLeftovers()
	complete := c.withAllLogs()
	c.allowWaitsExcept(nil)
	c.requested.deleted = map[string]int64{}
	for _, b := range c.batons {
		c.restartBaton(b)
	}
	for _, i := range c.rng.Perm(len(c.brokers)) {
		c.restart(ctx, c.brokers[i])
		time.Sleep(upTo(c.rng, 3*time.Second))
	}
	c.allowWaitsExcept(complete)
	time.Sleep(reaction)
	return c.awaitLeaders(complete)
}

func (c *restored) putBack(ctx context.Context, s *zkstore.Session) error {
	now, err := c.readTree(ctx)
	last, markErr := s.Marks.ReadMark(ctx)
	if err = errors.Join(err, markErr); err != nil {
		return err
	}
	if field := topicIDField.Find(now["/brokers/topics/"+laterTopic]); field != nil {
		c.laterID = adoptionOf(string(field)).TopicID
	}
	for _, m := range c.brokers { // the Batons have ended while all brokers were registered
		last.Brokers = append(last.Brokers, m.id)
	}
	switch c.way {
	case fromBatonsCopy:
		return errors.Join(c.writeTree(ctx, tree{"/": nil, "/controller_epoch": []byte("1")}), s.Restores.Restore(ctx, c.backup.batons, nil))
	case fromOlderFiles: // the Batons of this world have no directory in which they could remember the mark
		return errors.Join(c.writeTree(ctx, c.backup.tree), s.Restores.RecordRestore(ctx, last))
	}
	return c.writeTree(ctx, c.backup.tree)
}

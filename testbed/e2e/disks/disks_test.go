package disks

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// onlyInSync makes topics whose only in-sync replica is broker 2: 3 has the first 60 records, 1 has 30 more, and where min.insync.replicas is 1
// broker 2 has the last 10 alone. All brokers are offline afterwards.
func (w *world) onlyInSync(name string) (one, two []string) {
	w.Helper()
	all := w.bothMinISRs(name, 2, 3, 1)
	one, two = all[:1], all[1:]
	w.write(60, all...)
	w.kill(3)
	w.awaitISR(2, []int{1, 2}, all...)
	w.write(30, all...)
	w.kill(1)
	w.awaitISR(2, []int{2}, all...)
	w.write(10, one...)
	w.kill(2)
	return one, two
}

// TestOnlyInSyncReplicaReturnsEmpty: no log is truncated before an operator has accepted the loss, and the command that the alarm names
// works as it is. With min.insync.replicas=2 nothing is lost, and no operator is needed.
func TestOnlyInSyncReplicaReturnsEmpty(t *testing.T) {
	play(t, kafka.Options{LogDirs: 2}, nil, func(w *world) {
		one, two := w.onlyInSync("emptied")
		w.start(1, 3)
		w.empty(2)
		w.returnsEmpty("the only in-sync replica returns empty", one, two)
	})
}

// returnsEmpty starts broker 2 after the damage, and has the operator accept the loss that cannot be avoided.
func (w *world) returnsEmpty(incident string, one, two []string) {
	w.Helper()
	w.damaged(slices.Concat(one, two)...)
	w.start(2)
	w.verify(incident, two...)
	if w.baton != nil {
		w.awaitRefusal(one...)
		if got := w.longest(one[0]); got < w.best[one[0]] {
			w.Errorf("a log that ended at %d was truncated to %d", w.best[one[0]], got)
		}
		w.acceptLoss(one[0])
	}
	w.verify(incident, one...)
}

// acceptLoss runs the command that explain and the alarm name.
func (w *world) acceptLoss(topic string) {
	w.Helper()
	w.cli("elect", "unclean", topic+"-0", "--candidate", "longest", "--yes", "--accept-data-loss")
}

// TestOneLogDirectoryReturnsEmpty: the topics in the other directory are led at once.
func TestOneLogDirectoryReturnsEmpty(t *testing.T) {
	tier.Need(t, tier.Release, tier.Soak) // TestOnlyInSyncReplicaReturnsEmpty has the same rule
	play(t, kafka.Options{LogDirs: 2}, nil, func(w *world) {
		one, two := w.onlyInSync("directory")
		w.start(1, 3)
		file, _ := w.log(2, one[0])
		w.empty(2, filepath.Dir(filepath.Dir(file)))
		w.returnsEmpty("one of two log directories returns empty", one, two)
	})
}

// TestOnlyInSyncReplicaIsShutDown: a follower has failed, and then the only in-sync replica is restarted cleanly. It has all records and leads at
// once, without a wait for the follower.
func TestOnlyInSyncReplicaIsShutDown(t *testing.T) {
	play(t, kafka.Options{}, nil, func(w *world) {
		const topic = "clean"
		w.topic(topic, 1, 2, 1)
		w.write(60, topic)
		w.kill(1)
		w.awaitISR(2, []int{2}, topic)
		w.must(w.cluster.Broker(2).Terminate(w.ctx))
		w.must(w.cluster.Broker(2).WaitGone(w.ctx))
		w.await("no leader", []string{topic}, func(s kafka.PartitionState) bool { return s.Leader == -1 })
		w.damaged(topic)
		w.start(2)
		begun := time.Now()
		w.await("the leader that was shut down", []string{topic}, func(s kafka.PartitionState) bool { return s.Leader == 2 })
		w.row("the only in-sync replica is restarted cleanly", topic, w.written[topic][0].Count(), fmt.Sprintf("led %.1f s after its registration", time.Since(begun).Seconds()))
		w.start(1)
		w.verify("the only in-sync replica is restarted cleanly", topic)
	})
}

// TestPowerLoss: all brokers are killed at once, the logs of one lose their end, and that one returns first.
func TestPowerLoss(t *testing.T) {
	tier.Need(t, tier.CI, tier.OlderKafka)
	play(t, kafka.Options{}, nil, func(w *world) {
		topics := w.bothMinISRs("power", 1, 2, 3)
		w.write(100, topics...)
		w.kill(1, 2, 3)
		hit := w.state(topics[0]).ISR[0]
		for _, topic := range topics {
			w.cut(hit, 20, topic)
		}
		w.damaged(topics...)
		w.start(hit)
		if w.baton != nil {
			w.must(kafka.Eventually(w.ctx, "a wait for the other replicas", func(context.Context) (bool, error) {
				return w.baton.LogContains("may have more records")
			}))
		}
		w.start(hit%3+1, (hit+1)%3+1)
		w.verify("a power loss, the damaged replica returns first", topics...)
	})
}

// TestPowerLossWithoutBaton: Baton loses power, too, and one broker never returns: the others lead when the wait is over.
func TestPowerLossWithoutBaton(t *testing.T) {
	tier.Need(t, tier.CI, tier.Soak) // CI runs it under Baton, which is the only controller that can play it
	play(t, kafka.Options{}, map[string]string{"log.comparison.wait.ms": "20000"}, func(w *world) {
		if w.baton == nil {
			tier.Unable(w, "the incident needs a Baton")
		}
		topics := w.bothMinISRs("both", 1, 2, 3)
		w.write(100, topics...)
		w.must(w.baton.Kill())
		w.kill(1, 2, 3)
		for _, topic := range topics {
			w.cut(1, 20, topic)
		}
		w.damaged(topics...)
		w.must(w.baton.Start())
		w.must(w.baton.WaitActive(w.ctx))
		w.start(1, 2)
		w.await("a leader although broker 3 never returns", topics, func(s kafka.PartitionState) bool { return s.Leader == 2 })
		w.start(3)
		w.verify("a power loss that Baton has not seen", topics...)
	})
}

// TestLongerLogOfAnOlderEpoch: the first replica that returns has a longer log whose last record is of an older leader epoch, as a disk of an
// earlier day has.
func TestLongerLogOfAnOlderEpoch(t *testing.T) {
	play(t, kafka.Options{}, nil, func(w *world) {
		w.topic("older", 1, 1, 2, 3)
		w.topic("donor", 1, 1, 2, 3)
		w.write(60, "older")
		w.write(300, "donor")
		w.kill(1)
		w.awaitISR(2, []int{2, 3}, "older")
		w.write(10, "older")
		w.start(1)
		w.must(w.cluster.WaitISRFull(w.ctx, "older"))
		w.kill(1, 2, 3)
		_, all := w.log(2, "older")
		w.replaceLog(1, "older", "donor")
		w.disks["older"], w.best["older"] = w.ends("older"), all[len(all)-1].Next
		w.start(1)
		w.start(2, 3)
		w.verify("a longer log of an older epoch returns first", "older")
	})
}

// replaceLog puts another topic's log in place of a replica's.
func (w *world) replaceLog(broker int, topic, by string) {
	w.Helper()
	own, _ := w.log(broker, topic)
	other, _ := w.log(broker, by)
	raw, err := os.ReadFile(other)
	w.must(err)
	dir := filepath.Dir(own)
	w.must(os.RemoveAll(dir))
	w.must(os.Mkdir(dir, 0o700))
	w.must(os.WriteFile(own, raw, 0o600))
	for _, x := range []string{"recovery-point-offset-checkpoint", "replication-offset-checkpoint", ".kafka_cleanshutdown"} {
		_ = os.Remove(filepath.Join(filepath.Dir(dir), x))
	}
}

// TestHandbackDoesNotLoseRecords: Kafka's own controller respects that no in-sync replica may lead, and another Baton ends that state.
func TestHandbackDoesNotLoseRecords(t *testing.T) {
	tier.Need(t, tier.CI, tier.Soak) // CI runs it under Baton, which is the only controller that can play it
	play(t, kafka.Options{}, nil, func(w *world) {
		if w.baton == nil {
			tier.Unable(w, "the incident needs a Baton")
		}
		one, two := w.onlyInSync("handback")
		w.start(1, 3)
		w.empty(2)
		w.damaged(slices.Concat(one, two)...)
		w.start(2)
		w.awaitRefusal(one...)
		w.cli("handback", "--yes", "--accept-data-loss")
		// A restart has Kafka's controller decide about the partition again.
		w.kill(2)
		w.start(2)
		w.must(w.cluster.WaitISRFull(w.ctx, two[0]))
		if s := w.state(one[0]); s.Leader != -1 || w.longest(one[0]) < w.best[one[0]] {
			w.Errorf("after the hand-back: %+v, disks %s", s, w.ends(one[0]))
		}
		w.cli("takeover", "--yes")
		w.must(w.baton.WaitActive(w.ctx))
		w.acceptLoss(one[0])
		w.verify("the role is handed back while no replica may lead", slices.Concat(one, two)...)
	})
}

// TestFollowerReturnsEmptyUnnoticed: an in-sync follower restarts with an empty log while the leader's session has not expired, and no Baton is
// active. The replica that never stopped leads.
func TestFollowerReturnsEmptyUnnoticed(t *testing.T) {
	play(t, kafka.Options{BrokerSession: kafkaSession, Overrides: map[string]string{"controlled.shutdown.enable": "false"}}, nil, func(w *world) {
		leader := 1
		if w.baton == nil {
			c, err := w.cluster.WaitController(w.ctx, nil)
			w.must(err)
			leader = c.BrokerID
		} else {
			standby := batonproc.Start(w.T, batonproc.Options{Cluster: w.cluster, ID: batonproc.FirstID + 1, Mode: batonproc.Standby})
			w.must(standby.WaitReady(w.ctx))
		}
		follower, third := leader%3+1, (leader+1)%3+1
		topics := w.bothMinISRs("follower", int32(leader), int32(follower), int32(third))
		w.write(100, topics...)
		w.must(w.cluster.Broker(leader).Kill())
		if w.baton != nil {
			w.must(w.baton.Kill())
		}
		w.must(w.cluster.Broker(follower).Terminate(w.ctx))
		w.must(w.cluster.Broker(follower).WaitGone(w.ctx))
		for _, topic := range topics {
			for _, dir := range w.cluster.Broker(follower).DataDirs() {
				w.must(os.RemoveAll(filepath.Join(dir, topic+"-0")))
			}
		}
		w.damaged(topics...)
		w.start(follower)
		w.must(w.cluster.Broker(leader).WaitGone(w.ctx))
		w.must(w.cluster.WaitNotLeading(w.ctx, leader, topics...))
		w.start(leader)
		w.verify(fmt.Sprintf("follower %d returns empty while leader %d fails", follower, leader), topics...)
	})
}

// TestSessionsExpire: ZooKeeper does not answer until the sessions of all brokers have expired, and no broker stops. The partitions keep their
// records, and no leader waits for another replica.
func TestSessionsExpire(t *testing.T) {
	play(t, kafka.Options{}, map[string]string{"zookeeper.session.timeout.ms": "6000"}, func(w *world) {
		topics := w.bothMinISRs("session", 1, 2, 3)
		w.write(50, topics...)
		before := w.registrations()
		w.expireSessions(before)
		w.damaged(topics...)
		w.verify("all ZooKeeper sessions expire", topics...)
		w.row("all ZooKeeper sessions expire", "all", 0, fmt.Sprintf("longest time without a leader: %v", w.offline(topics...)))
		if w.controller != underBaton {
			return
		}
		waited, err := w.baton.LogContains("may have more records")
		w.must(err)
		if waited {
			w.Error("partitions waited for replicas although no broker had stopped")
		}
	})
}

// expireSessions pauses ZooKeeper until every broker has had to register again. A broker may save its session if its request is handled before
// ZooKeeper looks for expired ones.
func (w *world) expireSessions(before map[int]int64) {
	w.Helper()
	for len(before) > 0 {
		for _, s := range w.cluster.ZooKeeper.Servers {
			w.must(s.Pause())
		}
		time.Sleep(2 * w.cluster.BrokerSession()) // what ZooKeeper has to miss is time
		for _, s := range w.cluster.ZooKeeper.Servers {
			w.must(s.Resume())
		}
		ctx, cancel := context.WithTimeout(w.ctx, 30*time.Second)
		_ = kafka.Eventually(ctx, "new registrations of all brokers", func(context.Context) (bool, error) {
			now := w.registrations()
			maps.DeleteFunc(before, func(id int, czxid int64) bool { return now[id] > czxid })
			return len(before) == 0, nil
		})
		cancel()
		w.must(w.ctx.Err())
	}
}

// registrations are the czxids of the brokers' registrations, 0 for those that are not registered.
func (w *world) registrations() map[int]int64 {
	w.Helper()
	out := map[int]int64{}
	for id := 1; id <= 3; id++ {
		out[id] = 0
		if ok, stat, err := w.cluster.Conn.Exists(fmt.Sprintf("%s/brokers/ids/%d", w.cluster.Chroot(), id)); err == nil && ok {
			out[id] = stat.Czxid
		}
	}
	return out
}

package stories

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"baton/analysis/verdict"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/javaclient"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
	"baton/testbed/kit/tier"
	"baton/zkstore/backup"
)

// ZooKeeper's files are deleted soon after many changes. The backup has followed them, so the operator only checks it, stops the brokers,
// restores it and starts them. Java clients keep running, and a broker has the log of a deleted topic.
func TestRestoreOfAFreshBackup(t *testing.T) { restoreFreshBackup(t, batonproc.Active) }

// The same under Kafka's controller, beside a Baton that has only watched. The operator also runs a takeover.
func TestRestoreOfAFreshBackupAfterWatching(t *testing.T) {
	tier.Need(t, tier.Release)
	restoreFreshBackup(t, "observe")
}

type freshBackup struct {
	*story
	baton        *batonproc.Baton
	java         *javaclient.Client
	backups      string
	acknowledged map[string]bool // by key
}

func restoreFreshBackup(t *testing.T, mode string) {
	s := &freshBackup{story: begin(t, kafka.Options{Brokers: 3, DataBytes: 1}), backups: t.TempDir(), acknowledged: map[string]bool{}}
	s.must(s.cluster.CreateTopicOn(s.ctx, "quiet", []int32{1, 2}))
	leftover := s.leaveLogOf("again")
	s.baton = s.story.baton(batonproc.Options{Mode: mode,
		Sets: map[string]string{"backup.dir": s.backups, "zookeeper.session.timeout.ms": "4000"}})
	if mode == batonproc.Active {
		s.leads(s.baton)
	}
	s.java = javaclient.New(t)
	s.ask("startApplication")
	s.awaitBackup("the first backup", func(backup.BackupHead) bool { return true })

	s.changeTopics()
	const partitions = 4 + 6 // of the consumers' offsets, and of the application
	s.awaitBackup("a backup with all changes", func(h backup.BackupHead) bool { return h.Partitions == partitions })
	s.moveLeaders()
	s.writeAndRead("again", "grown", "moved")
	s.ask("learnEpochs")
	seen := s.quietEpoch()

	s.deleteZooKeepersFiles()
	s.restore(mode != batonproc.Active)

	if now := s.quietEpoch(); now <= seen {
		t.Errorf("the quiet partition continues in leader epoch %d, and its consumer has seen %d", now, seen)
	}
	s.writeAndRead("again", "grown", "moved", "quiet")
	s.readBack()
	if _, err := os.Stat(leftover); err != nil {
		t.Errorf("the leftover was deleted without an order: %v", err)
	}
}

func (s *freshBackup) ask(verb string, args ...string) string {
	s.Helper()
	answer, err := s.java.Do(verb, strings.Join(s.cluster.Seeds(), ","), args...)
	s.must(err)
	return answer
}

// leaveLogOf has Kafka's controller move a topic away from an offline broker, and delete it. It returns the directory that stays.
func (s *freshBackup) leaveLogOf(topic string) string {
	offline := s.cluster.Broker(3)
	s.must(s.cluster.CreateTopicOn(s.ctx, topic, []int32{1, 3}))
	s.write(100, topic)
	s.must(offline.Terminate(s.ctx))
	s.move(topic, 1, 2)
	s.znode("/admin/delete_topics/"+topic, "")
	s.forgotten(s.ctx, topic)
	s.back(3)
	return filepath.Join(offline.DataDirs()[0], topic+"-0")
}

func (s *freshBackup) move(topic string, first, second int32) {
	s.znode("/admin/reassign_partitions", fmt.Sprintf(`{"version":1,"partitions":[{"topic":%q,"partition":0,"replicas":[%d,%d]}]}`,
		topic, first, second))
	s.gone("/admin/reassign_partitions")
	s.moved(topic, targets{0: {first, second}})
}

// changeTopics ends with more partitions than there have ever been.
func (s *freshBackup) changeTopics() {
	for _, topic := range []string{"again", "deleted", "grown", "moved"} {
		s.must(s.cluster.CreateTopicOn(s.ctx, topic, []int32{1, 2}))
	}
	s.writeAndRead("grown", "moved", "quiet")
	for _, topic := range []string{"again", "deleted"} {
		s.write(5, topic)
		s.ask("delete", topic)
		s.forgotten(s.ctx, topic)
	}
	s.must(s.cluster.CreateTopicOn(s.ctx, "again", []int32{2, 1}))
	s.move("moved", 3, 2)
	s.move("moved", 3, 1)
	s.ask("grow", "grown", "3")
	s.must(s.cluster.WaitISRFull(s.ctx, "grown"))
}

func (s *freshBackup) awaitBackup(what string, ok func(backup.BackupHead) bool) {
	s.eventually(what, func(context.Context) (bool, error) {
		files, err := filepath.Glob(s.backups + "/*.backup")
		return slices.ContainsFunc(files, func(file string) bool {
			head, err := backup.ReadHead(file)
			return err == nil && ok(head)
		}), err
	})
}

// moveLeaders gives the quiet partition leader epochs that neither its records nor the backup have.
func (s *freshBackup) moveLeaders() {
	leader := s.cluster.Broker(1)
	for range 2 {
		s.must(leader.Pause())
		s.must(leader.WaitGone(s.ctx))
		s.must(s.cluster.WaitNotLeading(s.ctx, 1, "quiet"))
		s.must(leader.Resume())
		s.must(s.cluster.WaitISRFull(s.ctx, "again", "grown", "moved", "quiet"))
		s.znode("/admin/preferred_replica_election", `{"version":1,"partitions":[{"topic":"quiet","partition":0}]}`)
		s.gone("/admin/preferred_replica_election")
		s.must(s.cluster.WaitNotLeading(s.ctx, 2, "quiet"))
	}
}

func (s *freshBackup) quietEpoch() int {
	state, err := s.cluster.State("quiet", "0")
	s.must(err)
	return state.LeaderEpoch
}

// writeAndRead has the running producer write to each partition of some topics, and waits until the running consumers have read that.
func (s *freshBackup) writeAndRead(topics ...string) {
	for _, topic := range topics {
		for number := range s.assignment(topic).Partitions {
			s.acknowledged[s.ask("write", topic, number)] = true
		}
	}
	s.eventually("the running consumers to read all records", func(context.Context) (bool, error) {
		unread := s.ask("unread")
		return unread == "[]", fmt.Errorf("they lack %s", unread)
	})
}

// restore is all that the operator does.
func (s *freshBackup) restore(takeOver bool) {
	s.Log(s.cli(s.baton, 0, "restore", s.backups, "--dry-run"))
	for _, b := range s.cluster.Brokers {
		s.must(b.Kill())
	}
	s.must(s.cluster.WaitBrokers(s.ctx)) // a broker may have opened a new session
	s.gone("/controller")
	s.Log(s.cli(s.baton, 0, "restore", s.backups, "--yes"))
	if takeOver {
		s.awaitJSON(s.baton, "/api/v1/problems", "the advice to take over", func(body []byte) (bool, error) {
			var r verdict.Report
			err := json.Unmarshal(body, &r)
			return r.Step != nil && strings.HasPrefix(r.Step.Command, "baton takeover"), err
		})
		s.cli(s.baton, 0, "takeover", "--yes")
	}
	s.leads(s.baton)
	for _, b := range s.cluster.Brokers {
		s.must(b.Start())
	}
	s.eventually("leaders of the new controller", func(context.Context) (bool, error) {
		state, err := s.cluster.State("quiet", "0")
		return state.Leader > 0 && state.ControllerEpoch > 1000, err
	})
	s.must(s.cluster.WaitISRFull(s.ctx, "again", "grown", "moved", "quiet"))
}

// readBack reads all topics from their beginning, and wants exactly the acknowledged records.
func (s *freshBackup) readBack() {
	all := slices.Concat(load.Partitions("again", 1), load.Partitions("grown", 3), load.Partitions("moved", 1), load.Partitions("quiet", 1))
	records, err := load.Records(s.ctx, kafka.ClientOptions(s.cluster.Seeds()...), all)
	s.must(err)
	var keys []string
	for _, r := range records {
		keys = append(keys, string(r.Key))
	}
	if want := slices.Sorted(maps.Keys(s.acknowledged)); !slices.Equal(slices.Sorted(slices.Values(keys)), want) {
		s.Errorf("the topics have the records %q; acknowledged were %q", keys, want)
	}
	s.unknown("deleted")
}

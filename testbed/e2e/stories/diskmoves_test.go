package stories

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster/job"
	"baton/internal/units"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// The disks of a broker are 90 and 0 % full. The first job is cancelled during a move, and the second one has a failover. Leaders change
// during both.
func TestJobEvensOutDisks(t *testing.T) {
	tier.Need(t, tier.Release, tier.Jobs)
	const partitions, size = 6, 24 * units.MB
	s := beginFilled(t, kafka.Options{Version: "3.9.1", IBP: "3.9", LogDirs: 2, Overrides: cleansOften()})
	broker := s.cluster.Broker(1)
	s.giveDisks(broker, 2*partitions*size*100/90)
	var names []string
	for i := range partitions {
		for _, kind := range []string{"deleted", "compacted"} {
			topic := fmt.Sprint("t", i, "-", kind)
			_ = s.alterDir(broker, topic, broker.DataDirs()[0]) // it has no such replica yet
			s.must(s.cluster.CreateTopicOn(s.ctx, topic, inTurns(partitions, 3, 3)[i]))
			s.writeOneKey(topic, 0, size)
			names = append(names, topic+"-0")
		}
	}
	b := s.baton(batonproc.Options{Sets: measuresOften()})
	s.leads(b)
	next := s.baton(batonproc.Options{ID: secondID, Sets: measuresOften()})
	s.stands(next)
	t.Logf("the disks are %v %% full", s.percentsOf(broker))
	s.hasSizes(b)
	s.must(s.cluster.CreateTopic(s.ctx, "new", 4, 2))
	for number, replicas := range s.assignment("new").Partitions {
		if slices.Contains(replicas, 1) {
			t.Errorf("new-%s is on the broker with the full disk", number)
		}
	}

	s.startJob(b, units.MB, "balance", "--exclude-topics", "new")
	s.electsDuringMove(b)
	t.Log(s.cliOut(b, "job"), s.cliOut(b, "load", "--broker", "1"), s.cliOut(b, "job", "cancel", "--yes"))
	s.noThrottles()
	s.futureLogs(broker, 0)

	s.startJob(b, units.MB, "balance", "--exclude-topics", "new")
	s.electsDuringMove(b)
	s.must(b.Kill())
	s.leads(next)
	s.cliOut(next, "job", "resume", "--rate", "20MB/s")
	s.jobEnds(next, 0)
	for i := range partitions {
		s.replicasAreEqual(fmt.Sprint("t", i, "-deleted"), fmt.Sprint("t", i, "-compacted"))
	}
	ctx, cancel := context.WithTimeout(s.ctx, jobLimit)
	defer cancel()
	s.must(kafka.Eventually(ctx, "even disks", func(context.Context) (bool, error) {
		p := s.percentsOf(broker)
		return slices.Max(p)-slices.Min(p) <= 10, fmt.Errorf("they are %v %% full", p)
	}))
	t.Logf("the disks are %v %% full", s.percentsOf(broker))
	for i := range partitions {
		s.startCleaning(fmt.Sprint("t", i, "-deleted"), fmt.Sprint("t", i, "-compacted"))
	}
	s.cleaned(broker, names...)
}

// giveDisks restarts an empty broker with a file system in memory for each log directory.
func (s *story) giveDisks(b *kafka.Broker, bytes int64) {
	s.Helper()
	s.must(b.Terminate(s.ctx))
	for _, dir := range b.DataDirs() {
		if out, err := exec.Command("mount", "-t", "tmpfs", "-o", fmt.Sprint("size=", bytes), "tmpfs", dir).CombinedOutput(); err != nil {
			tier.Unable(s, "only root on Linux can mount file systems: %v: %s", err, out)
		}
		s.Cleanup(func() { s.must(exec.Command("umount", "--lazy", dir).Run()) })
	}
	s.must(b.Restart(s.ctx))
}

func (s *story) percentsOf(b *kafka.Broker) (percents []uint64) {
	s.Helper()
	for _, dir := range b.DataDirs() {
		var fs syscall.Statfs_t
		s.must(syscall.Statfs(dir, &fs))
		percents = append(percents, 100*(fs.Blocks-fs.Bavail)/fs.Blocks)
	}
	return percents
}

// moving waits until the job moves a log between disks, and returns that.
func (s *story) moving(b *batonproc.Baton) job.Copy {
	s.Helper()
	return s.jobOf(b, "a move between disks", func(p *job.Progress) bool {
		return len(p.Copies) > 0 && p.Copies[0].LogDir != "" && p.Copies[0].CopiedBytes > 0
	}).Copies[0]
}

// electsDuringMove gives the partition of a running move another leader.
func (s *story) electsDuringMove(b *batonproc.Baton) {
	s.Helper()
	topic := s.moving(b).Topic
	before, err := s.cluster.State(topic, "0")
	s.must(err)
	s.cliOut(b, "drain", id(before.Leader), "--yes")
	s.must(s.cluster.WaitNotLeading(s.ctx, before.Leader, topic))
	s.cliOut(b, "undrain", id(before.Leader), "--yes")
	s.Logf("the leader of %s has changed, and the job has %+v", topic, s.moving(b))
}

// A move between disks continues through a hand-back and a crash of the broker.
func TestDiskMovesUnderOtherControllers(t *testing.T) {
	tier.Need(t, tier.Release, tier.Jobs, tier.Soak)
	orders := filledTopic{"orders", slices.Repeat([][]int32{{1, 2, 3}}, 4), 30}
	s := beginFilled(t, kafka.Options{Version: "3.9.1", IBP: "3.9", LogDirs: 2}, orders)
	s.startClients(orders)
	b, broker := s.baton(batonproc.Options{Sets: measuresOften()}), s.cluster.Broker(1)
	s.leads(b)
	before, err := logsOn(broker)
	s.must(err)
	var moves []move
	for n, replicas := range orders.replicas {
		other := broker.DataDirs()[1-slices.Index(broker.DataDirs(), before[fmt.Sprint("orders-", n)].dir)]
		moves = append(moves, move{"orders", int32(n), replicas, []string{other, "any", "any"}})
	}
	s.startJob(b, units.MB, "reassign", s.fileOf(moves...))
	s.moving(b)
	t.Log(s.cliOut(b, "handback", "--yes"))
	s.noThrottles()
	s.futureLogs(broker, 0)
	s.cliOut(b, "takeover", "--yes")
	s.cliOut(b, "job", "resume")
	s.moving(b)
	s.must(broker.Kill())
	s.must(broker.WaitGone(s.ctx))
	s.must(broker.Restart(s.ctx))
	s.must(s.cluster.WaitISRFull(s.ctx, "orders"))
	s.jobOf(b, "the calm after the restart", waitsFor(job.WaitCalm))
	s.cliOut(b, "job", "resume", "--rate", "50MB/s")
	s.jobEnds(b, 0)
	after, err := logsOn(broker)
	s.must(err)
	for _, m := range moves {
		if dir := after[fmt.Sprint("orders-", m.Partition)].dir; dir != m.LogDirs[0] {
			t.Errorf("orders-%d is in %s", m.Partition, dir)
		}
	}
	s.setConfig(kmsg.ConfigResourceTypeBroker, "1", moveRateKey, "1000")
	s.finishJobs()
	s.must(s.alterDir(broker, "orders", before["orders-0"].dir))
	s.awaitJSON(b, "/api/v1/status", "the move of another tool", func(body []byte) (bool, error) {
		return strings.Contains(string(body), "1 replica being moved between the disks of broker 1"), nil
	})
}

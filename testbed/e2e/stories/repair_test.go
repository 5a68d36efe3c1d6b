package stories

import (
	"os"
	"slices"
	"testing"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/units"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// During `balance`, broker 3 dies for good and broker 2 loses a disk. One command restores every replica. In a soak there is more
// data, and the rest of `balance` follows.
func TestRepairDuringBalance(t *testing.T) {
	tier.Need(t, tier.Release, tier.EachKafka, tier.Jobs)
	orders := filledTopic{"orders", inTurns(4, 3, 3), 30}
	if tier.Soaking() {
		orders.replicas = inTurns(12, 3, 3)
	}
	checkpoints := map[string]string{"replica.high.watermark.checkpoint.interval.ms": "500"}
	s := beginFilled(t, kafka.Options{LogDirs: 2, Overrides: checkpoints}, orders)
	s.startClients(orders)
	b := s.baton(batonproc.Options{Sets: measuresOften()})
	s.leads(b)
	s.addBroker()
	s.addBroker()
	s.startJob(b, units.MB, "balance")
	s.copying(b, "orders")
	if tier.Soaking() {
		s.jobOf(b, "a complete copy", func(p *job.Progress) bool { return p.Done > 0 })
	}
	dir := s.cluster.Broker(2).DataDirs()[0]
	s.must(s.cluster.Broker(3).Kill())
	s.must(os.Rename(dir, dir+".gone")) // the next checkpoint of the high watermark finds no directory
	s.snapshotOf(b, "both failures, and new leaders", func(d *snapshot.Document) bool {
		failed := false
		for _, p := range d.AllPartitions() {
			lost := slices.Contains(p.FailedDirs, 2)
			if p.Leader < 0 || slices.Contains(p.ISR, 3) || lost && slices.Contains(p.ISR, 2) {
				return false
			}
			failed = failed || lost
		}
		return failed && d.Broker(3) == nil
	})

	s.startJob(b, 100*units.MB, "repair")
	s.jobEnds(b, 0)
	s.until("all replicas to be restored", func(replicas []int, state kafka.PartitionState) bool {
		return len(replicas) == 3 && len(state.ISR) == 3 && !slices.Contains(replicas, 3)
	}, "orders", "__consumer_offsets")
	contains(t, s.cliOut(b, "job"), " balance --rate 1MB/s` does the rest")
	contains(t, s.cliOut(b, "repair", "--yes"), "There is nothing to change.")
	if tier.Soaking() {
		s.startJob(b, 100*units.MB, "balance")
		s.jobEnds(b, 0)
	}
	s.finishJobs()
}

package stories

import (
	"slices"
	"testing"

	"baton/cluster/job"
	"baton/internal/units"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// Broker 3 is being replaced, and broker 2 dies for good, so that all partitions reject writes. The job goes on. The operator cancels it,
// and replaces both brokers.
func TestSecondFailureDuringAJob(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka)
	orders, archive := filledTopic{"orders", inTurns(3, 3, 3), 12}, filledTopic{"archive", inTurns(1, 3, 3), 120}
	s := beginFilled(t, kafka.Options{}, orders, archive)
	s.startClients(orders, archive)
	b := s.baton(batonproc.Options{Sets: measuresOften()})
	s.leads(b)
	s.must(s.cluster.Broker(3).Kill())
	first, second := s.addBroker(), s.addBroker()
	s.must(s.cluster.Broker(3).WaitGone(s.ctx))
	s.startJob(b, 2*units.MB, "empty-broker", "3", "--to", id(first))
	s.copying(b, "archive")
	s.must(s.cluster.Broker(2).Kill())
	s.must(s.cluster.Broker(2).WaitGone(s.ctx))

	p := s.jobOf(b, "all steps but the largest", func(p *job.Progress) bool { return p.Done == p.Steps-1 })
	if p.RateNow != p.Rate {
		t.Errorf("the repair has slowed down: %+v", p)
	}
	s.until("two replicas to be in sync", func(_ []int, state kafka.PartitionState) bool { return len(state.ISR) == 2 }, "orders")
	out := s.cliOut(b, "job", "cancel", "--yes")
	s.Logf("$ baton job cancel\n%s", out)
	contains(t, out, "archive-0")
	contains(t, out, "empty-broker 2,3")
	s.noThrottles()
	s.Log(s.cliOut(b, "empty-broker", "2,3", "--yes", "--rate", "100MB/s"))
	s.jobEnds(b, 0)
	s.until("all replicas to be restored", func(replicas []int, state kafka.PartitionState) bool {
		return len(state.ISR) == 3 && slices.Equal(slices.Sorted(slices.Values(replicas)), []int{1, first, second})
	}, "orders", "archive", "__consumer_offsets")
	s.more(20)
	s.finishJobs()
}

// firstWithJobs is the first released Baton that runs jobs.
const firstWithJobs = "0d940217705eec0aed4d429627601d0afa987f6e"

// The first release with jobs starts one, and is killed while steps run and others wait. This release finishes it, and leaves no throttle.
func TestJobOfAnOlderBaton(t *testing.T) {
	tier.Need(t, tier.Release, tier.Jobs)
	orders := filledTopic{"orders", slices.Repeat([][]int32{{1, 2}}, 6), 20}
	kafka.RequireSmallJava(t)
	binary, _, err := batonproc.BuildCommit(t.Context(), firstWithJobs) // before the story's time limit begins
	must(t, err)
	s := beginFilled(t, kafka.Options{}, orders)
	s.startClients(orders)
	old := s.baton(batonproc.Options{Binary: binary, Sets: measuresOften()})
	s.leads(old)
	b := s.baton(batonproc.Options{ID: secondID})
	s.stands(b)
	before := s.placement()
	s.startJob(old, 2*units.MB, "reassign", s.fileOf(replacing(orders, 2, 3)...))
	s.copying(old, "orders")
	s.must(old.Kill())
	s.leads(b)
	s.cliOut(b, "job", "resume", "--rate", "50MB/s")
	s.jobEnds(b, 0)
	if moved := s.placement().since(before); moved.on(3) != len(orders.replicas) || moved.on(2) > 0 {
		t.Errorf("the job has made the moves %v", moved)
	}
	s.neverLeaderless(s.finishJobs())
}

// This build finishes a job of the last release, and then the other way round. Each step changes two replicas.
func TestJobAcrossTheLastRelease(t *testing.T) {
	tier.Need(t, tier.Release, tier.Jobs, tier.Soak) // it builds an older Baton
	orders := filledTopic{"orders", [][]int32{{1, 2}}, 60}
	kafka.RequireSmallJava(t)
	binary, _, err := batonproc.BuildLastRelease(t.Context()) // before the story's time limit begins
	must(t, err)
	s := beginFilled(t, kafka.Options{Brokers: 4}, orders)
	s.startClients(orders)
	starts := s.baton(batonproc.Options{Binary: binary, Sets: measuresOften()})
	s.leads(starts)
	finishes := s.baton(batonproc.Options{ID: secondID, Sets: measuresOften()})
	s.stands(finishes)
	for _, after := range [][]int32{{3, 4}, {2, 1}} {
		s.startJob(starts, units.MB, "reassign", s.fileOf(move{Topic: "orders", Replicas: after}))
		s.copying(starts, "orders")
		s.cli(starts, 0, "handover", id(finishes.ID()), "--yes")
		s.leads(finishes)
		s.copying(finishes, "orders")
		s.cliOut(finishes, "job", "resume", "--rate", "50MB/s")
		s.jobEnds(finishes, 0)
		s.until("the replicas of the step", func(replicas []int, state kafka.PartitionState) bool {
			return slices.Equal(replicas, []int{int(after[0]), int(after[1])}) && len(state.ISR) == 2
		}, "orders")
		s.stands(starts)
		starts, finishes = finishes, starts
	}
	s.neverLeaderless(s.finishJobs())
}

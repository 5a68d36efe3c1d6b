package stories

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/cluster/job"
	"baton/internal/sleep"
	"baton/internal/units"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/history"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// replacing returns the moves that replace a broker in each partition of a topic.
func replacing(t filledTopic, from, to int32) (moves []move) {
	for p, replicas := range t.replicas {
		replicas = slices.Clone(replicas)
		replicas[slices.Index(replicas, from)] = to
		moves = append(moves, move{Topic: t.name, Partition: int32(p), Replicas: replicas})
	}
	return moves
}

// copying waits until a copy of the topic has begun and has much left to do, and returns it. It ignores the senders notFrom.
func (s *story) copying(b *batonproc.Baton, topic string, notFrom ...int32) (found job.Copy) {
	s.Helper()
	s.jobOf(b, "a copy of "+topic, func(p *job.Progress) bool {
		return slices.ContainsFunc(p.Copies, func(c job.Copy) bool {
			logs, _ := logsOn(s.cluster.Broker(int(c.To))) // Baton's sizes are some seconds old
			bytes := logs[fmt.Sprint(c.Topic, "-", c.Partition)].bytes
			found = c
			return c.Topic == topic && bytes > 0 && bytes < c.Bytes*3/4 && !slices.Contains(notFrom, c.From)
		})
	})
	return found
}

func waitsFor(kind job.WaitKind) func(*job.Progress) bool {
	return func(p *job.Progress) bool {
		return slices.ContainsFunc(p.Waits, func(w job.Wait) bool { return w.Kind == kind })
	}
}

// Seven failures hit one job, each while a copy runs. After each, the job continues or says why it waits.
func TestFailuresDuringAJob(t *testing.T) {
	tier.Need(t, tier.Release, tier.Jobs)
	const from, receiver, rate = 3, 4, 2 * units.MB
	orders, clicks := filledTopic{"orders", inTurns(12, 3, 3), 40}, filledTopic{"clicks", inTurns(6, 3, 3), 50}
	s := beginFilled(t, kafka.Options{}, orders, clicks)
	s.startClients(orders)
	active := s.baton(batonproc.Options{})
	s.leads(active)
	standby := s.baton(batonproc.Options{ID: secondID})
	s.stands(standby)
	s.addBroker()
	before := s.placement()
	ordered := replacing(orders, from, receiver)
	s.startJob(active, rate, "reassign", s.fileOf(slices.Concat(ordered[:10], replacing(clicks, from, receiver), ordered[10:])...))
	// Each Baton shows the job, so the story asks the same one, whichever is active.
	b := standby

	s.Log("the active Baton is killed")
	s.copying(b, "orders")
	s.must(active.Kill())
	s.leads(b)
	s.must(active.Start())
	s.stands(active)

	s.Log("the receiver is killed")
	s.copying(b, "orders")
	s.failsDuringJob(b, receiver, func() {})

	s.Log("a sender is killed")
	s.failsDuringJob(b, int(s.copying(b, "orders", from).From), func() {}) // without the replaced broker, the steps would be repairs

	s.Log("the receiver returns with an empty disk")
	s.copying(b, "orders")
	s.failsDuringJob(b, receiver, func() { s.must(os.RemoveAll(s.cluster.Broker(receiver).DataDirs()[0])) })
	waiting := s.jobOf(b, "the calm minutes", waitsFor(job.WaitCalm)).Waiting
	s.jobOf(b, "further steps at the full rate", func(p *job.Progress) bool { return p.Waiting < waiting && p.RateNow == rate })

	s.Log("ZooKeeper does not answer for 30 s, so sessions expire")
	s.copying(b, "orders")
	epoch := s.tenure().epoch
	// ZooKeeper keeps a session whose request it reads before it looks for expired ones. So the active Baton must not send any.
	s.must(b.Pause())
	s.must(s.cluster.ZooKeeper.Servers[0].Pause())
	sleep.For(s.ctx, 30*time.Second)
	s.must(s.cluster.ZooKeeper.Servers[0].Resume())
	s.gone(fmt.Sprint("/baton/members/", secondID))
	s.must(b.Resume())
	s.must(s.cluster.Until(s.ctx, "a Baton to claim the role again", func(r *kafka.Reads) (string, error) {
		c, _, err := r.Controller()
		if now, _ := r.Get("/controller_epoch"); c.BrokerID < batonproc.FirstID || string(now) == epoch {
			return "the controller is " + c.JSON, err
		}
		return "", err
	}))
	s.more(20)

	s.Log("the role is handed back and taken again")
	s.copying(b, "orders")
	s.Log(s.cli(b, 0, "handback", "--yes", "--reason", "test"))
	s.embedded()
	s.noThrottles()
	if moving := s.reassigning("orders", "clicks"); len(moving) > 0 {
		t.Errorf("the hand-back has left the reassignments of %v", moving)
	}
	s.more(20)
	s.cli(b, 0, "takeover", "--yes")
	s.leads(b)
	s.jobOf(b, "the pause", func(p *job.Progress) bool { return p.State == job.Paused && p.Running == 0 })
	contains(t, s.cli(b, 0, "job"), "resume")
	s.cliOut(b, "job", "resume", "--rate", "8MB/s")

	s.Log("a topic is deleted and created again, on the same brokers as before the job")
	s.copying(b, "clicks")
	s.delete(b.Addr(), "clicks")
	s.deleted(awhile, "clicks")
	s.must(s.cluster.CreateTopicOn(s.ctx, "clicks", clicks.replicas...))

	s.jobEnds(b, len(clicks.replicas))
	if got := s.placement().since(before).moves(); fmt.Sprint(got) != fmt.Sprint(ordered) {
		t.Errorf("the job has made the moves %v, want %v", got, ordered)
	}
	s.must(s.cluster.WaitISRFull(s.ctx, "orders", "clicks"))
	s.finishJobs()
}

// failsDuringJob kills a broker, and starts it again when the job has named it as the reason for a wait. No step may start meanwhile.
func (s *story) failsDuringJob(b *batonproc.Baton, broker int, whileOffline func()) {
	s.Helper()
	s.must(s.cluster.Broker(broker).Kill())
	s.must(s.cluster.Broker(broker).WaitGone(s.ctx))
	s.jobOf(b, fmt.Sprint("a wait for broker ", broker), func(p *job.Progress) bool {
		return slices.ContainsFunc(p.Waits, func(w job.Wait) bool { return slices.Contains(w.Brokers, int32(broker)) })
	})
	moving := s.reassigning("orders", "clicks")
	out := s.cli(b, 0, "job")
	s.Logf("$ baton job\n%s", out)
	contains(s.T, strings.ToLower(out), fmt.Sprint("broker ", broker))
	s.more(20)
	whileOffline()
	s.back(broker)
	s.until("the replicas that do not move to be in sync", func(replicas []int, state kafka.PartitionState) bool {
		return len(state.ISR) >= 3
	}, "orders", "clicks")
	for _, tp := range s.reassigning("orders", "clicks") {
		if !slices.Contains(moving, tp) {
			s.Errorf("the step of %v has started within two minutes of the failure of broker %d", tp, broker)
		}
	}
}

// reassigning returns the partitions of these topics that are being reassigned.
func (s *story) reassigning(topics ...string) (moving []history.TopicPartition) {
	s.Helper()
	for _, topic := range topics {
		a := s.assignment(topic)
		for p := range len(a.Partitions) {
			if a.Reassigning(id(p)) {
				moving = append(moving, history.TopicPartition{Topic: topic, Partition: p})
			}
		}
	}
	return moving
}

// A receiver stands still until it has left an ISR, but keeps its session. The job halves its rate, and doubles it two minutes later. It is
// then cancelled.
func TestJobSlowsDown(t *testing.T) {
	tier.Need(t, tier.Release, tier.Jobs, tier.Soak) // it waits for minutes
	const rate = 3 * units.MB
	s := beginFilled(t, kafka.Options{BrokerSession: 18 * time.Second, DataBytes: 1500 * units.MB,
		Overrides: map[string]string{"replica.lag.time.max.ms": "4000"}})
	// A leader sends its first ISR change after a takeover to the previous controller. If that stood still, the change would wait for it.
	previous, err := s.cluster.WaitController(s.ctx, nil)
	s.must(err)
	follower, receiver := int32(2), int32(3)
	if previous.BrokerID == int(receiver) {
		follower, receiver = receiver, follower
	}
	orders, busy := filledTopic{"orders", slices.Repeat([][]int32{{1, follower}}, 4), 90}, filledTopic{"busy", [][]int32{{1, receiver}}, 1}
	s.createFilled(orders)
	s.createFilled(busy)
	s.startClients(orders, busy)
	b := s.baton(batonproc.Options{Sets: measuresOften()})
	s.leads(b)
	before := s.placement()
	s.startJob(b, rate, "reassign", s.fileOf(replacing(orders, follower, receiver)...))
	s.copying(b, "orders")
	s.must(s.cluster.Broker(int(receiver)).Pause())
	s.until("the receiver to leave an ISR", isrIs(1, 1), "busy")
	s.must(s.cluster.Broker(int(receiver)).Resume())
	s.jobOf(b, "the lower rate", waitsFor(job.WaitSlowed))

	slowed := s.observe(before, func() { s.jobOf(b, "the full rate", func(p *job.Progress) bool { return p.RateNow == rate }) })
	t.Logf("the receiver has got at most %s in a minute", units.Size(slowed.mostInAMinute()))
	if most := slowed.mostInAMinute(); most == 0 || float64(most) > 1.2*60*float64(rate/2) {
		t.Errorf("the receiver has got %s in a minute, want at most 1.2 times %s", units.Size(most), units.Rate(rate/2))
	}
	s.cliOut(b, "job", "cancel", "--yes")
	s.jobIsCancelled(b)
	if moved := s.placement().since(before); len(moved) > 0 {
		t.Errorf("the cancelled job has made the moves %v", moved)
	}
	s.neverLeaderless(s.finishJobs())
}

// jobIsCancelled waits until the job has ended as a cancelled one, and has left nothing behind.
func (s *story) jobIsCancelled(b *batonproc.Baton) {
	s.Helper()
	if p := s.jobOf(b, "the end of the job", func(p *job.Progress) bool { return p.State == job.Ended }); !p.Result.Cancelled {
		s.Errorf("the cancelled job has ended with %+v", p.Result)
	}
	s.noThrottles()
	s.noStrayLogs()
}

// Kafka's own controller finishes the running steps of a job, and leaves the rest.
func TestJobUnderOtherControllers(t *testing.T) {
	tier.Need(t, tier.Release, tier.Jobs, tier.Soak)
	const rate = 2 * units.MB
	orders := filledTopic{"orders", slices.Repeat([][]int32{{1, 2}}, 8), 20}
	s := beginFilled(t, kafka.Options{}, orders)
	s.startClients(orders)
	b := s.baton(batonproc.Options{Sets: measuresOften()})
	s.leads(b)

	s.startJob(b, rate, "reassign", s.fileOf(replacing(orders, 2, 3)...))
	s.finishesRunningSteps(b, func() { s.embedded() })
	left := s.placement()
	s.Logf("$ baton job cancel --config FILE\n%s", s.cliOut(b, "job", "cancel", "--yes"))
	s.noThrottles()
	s.must(b.Start())
	s.leads(b)
	s.jobIsCancelled(b)
	s.neverLeaderless(s.finishJobs())
	if moved := s.placement().since(left); len(moved) > 0 {
		t.Errorf("the cancelled job has made the moves %v", moved)
	}
}

// finishesRunningSteps kills the active Baton during a job. The next controller has to finish the running steps, and to leave the other
// steps, the job's znodes and the throttles as they are.
func (s *story) finishesRunningSteps(b *batonproc.Baton, nextLeads func()) {
	s.Helper()
	s.copying(b, "orders")
	s.must(b.Kill())
	nextLeads()
	claimed, throttles := s.tenure().czxid, s.throttles()
	running, before := s.reassigning("orders"), s.placement()
	if len(running) == 0 || len(throttles) == 0 {
		s.Fatalf("the next controller finds the reassignments %v and the throttles %v, want both", running, throttles)
	}
	ctx, cancel := context.WithTimeout(s.ctx, jobLimit)
	defer cancel()
	s.must(kafka.Eventually(ctx, "the running steps to end", func(context.Context) (bool, error) {
		return len(s.reassigning("orders")) == 0, nil
	}))
	s.must(s.cluster.WaitISRFull(s.ctx, "orders"))
	s.more(40)
	if moved := s.placement().since(before); len(moved) != len(running) {
		s.Errorf("the steps of %v were running, and the next controller has made the moves %v", running, moved)
	}
	for _, c := range s.changesAfter(claimed).Changes {
		if strings.HasPrefix(c.Path, "/baton/job") {
			s.Errorf("the next controller has changed %s (%s): %s", c.Path, c.Op, c.Data)
		}
	}
	if now := s.throttles(); !maps.Equal(now, throttles) {
		s.Errorf("the throttles were %v, and are %v", throttles, now)
	}
}

package stories

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/internal/units"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// measuresOften makes a Baton ask for the brokers' sizes so often that a story hardly waits for them.
func measuresOften() map[string]string { return map[string]string{"load.interval.ms": "1000"} }

// Jobs fill a new broker, raise and lower a replication factor, and replace a dead broker, under a producer with acks=all and a consumer
// group. TestJobsAndKafkasTool is the long form.
func TestJobs(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka)
	const rate = 20 * units.MB
	orders, clicks := filledTopic{"orders", inTurns(3, 3, 3), 16}, filledTopic{"clicks", inTurns(3, 2, 3), 12}
	s := beginFilled(t, kafka.Options{LogDirs: 2}, orders, clicks)
	s.startClients(orders, clicks)
	b := s.baton(batonproc.Options{Sets: measuresOften()})
	s.leads(b)
	s.maintain(func(command ...string) { s.runJob(b, rate, command...) })
	s.neverLeaderless(s.finishJobs())
	s.choosesDirectories(b, rate)
}

// maintain gives run the commands of an operator who adds a broker, changes the factor of clicks, and replaces broker 3 after its death.
func (s *story) maintain(run func(command ...string)) {
	s.Helper()
	added := s.addBroker()
	run("balance")
	if now := s.placement(); now.on(added) < now.on(1)/2 {
		s.Errorf("the new broker has %d replicas, and broker 1 has %d", now.on(added), now.on(1))
	}
	for _, factor := range []int{3, 2} {
		run("replication-factor", "clicks", id(factor))
		for tp, replicas := range s.placement() {
			if tp.Topic == "clicks" && len(replicas) != factor {
				s.Errorf("%v is on %v, want %d replicas", tp, replicas, factor)
			}
		}
	}

	const dead = 3
	s.must(s.cluster.Broker(dead).Kill())
	replacement := s.addBroker()
	s.must(s.cluster.Broker(dead).WaitGone(s.ctx))
	s.until("the dead broker to be in no ISR", func(_ []int, state kafka.PartitionState) bool { return !slices.Contains(state.ISR, dead) },
		"orders", "clicks", "__consumer_offsets")
	s.more(20)
	want := s.placement()
	for _, replicas := range want {
		if i := slices.Index(replicas, dead); i >= 0 {
			replicas[i] = replacement
		}
	}
	run("empty-broker", id(dead), "--to", id(replacement))
	if wrong := s.placement().since(want); len(wrong) > 0 {
		s.Errorf("broker %d has not taken exactly the place of broker %d: %v", replacement, dead, wrong)
	}
}

// runJob has a command start a job, watches it to its end, and checks it.
func (s *story) runJob(b *batonproc.Baton, rate int64, command ...string) *movement {
	s.Helper()
	m := s.observe(s.placement(), func() {
		s.startJob(b, rate, command...)
		ctx, cancel := context.WithTimeout(s.ctx, jobLimit)
		defer cancel()
		if r, err := b.CLI(ctx, "job", "--watch"); err != nil || r.ExitCode != 0 {
			s.Fatalf("job --watch: exit code %d (%v)\n%s%s", r.ExitCode, err, r.Stdout, r.Stderr)
		}
		s.noThrottles() // the command has returned, so the job has ended
		s.jobEnds(b, 0)
	})
	s.doneWell(m, rate)
	return m
}

// choosesDirectories moves two replicas to a broker whose emptier directory has more logs, so the broker itself would choose the other one.
// Baton chooses the directory of the first replica. That is then the fuller one, and the file names it for the second replica.
func (s *story) choosesDirectories(b *batonproc.Baton, rate int64) {
	s.Helper()
	receiver := s.cluster.Broker(len(s.cluster.Brokers))
	emptier := s.fillUnevenly(receiver)
	s.createFilled(filledTopic{"placed", [][]int32{{1}, {1}}, 12})
	s.must(b.Restart(s.ctx)) // it must not take these writes for traffic
	s.leads(b)
	for p, dirs := range [][]string{nil, {emptier}} {
		s.runJob(b, rate, "reassign", s.fileOf(move{"placed", int32(p), []int32{int32(receiver.ID())}, dirs}))
		logs, err := logsOn(receiver)
		s.must(err)
		if dir := logs[fmt.Sprint("placed-", p)].dir; dir != emptier {
			s.Errorf("placed-%d is in %s, want %s; the broker has %v", p, dir, emptier, logs)
		}
	}
}

// fillUnevenly gives one of a broker's two directories more logs and 5 MB less than the other one, and returns it.
func (s *story) fillUnevenly(b *kafka.Broker) string {
	s.Helper()
	for n := 0; ; n++ {
		s.must(s.cluster.CreateTopicOn(s.ctx, fmt.Sprint("ballast", n), []int32{int32(b.ID())}))
		s.noStrayLogs()
		logs, err := logsOn(b)
		s.must(err)
		count, bytes, ballast := map[string]int{}, map[string]int64{}, map[string]string{}
		for name, l := range logs {
			count[l.dir]++
			bytes[l.dir] += l.bytes
			if strings.HasPrefix(name, "ballast") {
				ballast[l.dir] = strings.TrimSuffix(name, "-0")
			}
		}
		few, many := b.DataDirs()[0], b.DataDirs()[1]
		if count[few] > count[many] {
			few, many = many, few
		}
		if count[few] < count[many] && ballast[few] != "" {
			s.writeBytes(ballast[few], 0, int(max(bytes[many]-bytes[few], 0)+5*units.MB))
			return many
		}
	}
}

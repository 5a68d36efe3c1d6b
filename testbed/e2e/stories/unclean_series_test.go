package stories

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/admin"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/javaclient"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// uncleanSeries is a partition that loses its only in-sync replica again and again, under a Java producer and consumer that keep running.
type uncleanSeries struct {
	*story
	java            *javaclient.Client
	active, standby *batonproc.Baton
	lost            []int64 // by each election
}

const seriesTopic = "series"

// In the second and the third election, the longer log is from before the previous one, and lacks acknowledged records. Each is made by
// another Baton than the one before. Kafka's controller then continues with the high leader epochs.
func TestThreeUncleanElections(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka)
	s := &uncleanSeries{story: begin(t, kafka.Options{Overrides: map[string]string{"min.insync.replicas": "1"}})}
	sets := map[string]string{"leader.log.sample.interval.ms": "500"}
	s.active = s.baton(batonproc.Options{Sets: sets})
	s.leads(s.active)
	s.standby = s.baton(batonproc.Options{ID: secondID, Sets: sets})
	kill := s.dying([]string{seriesTopic})
	s.java = javaclient.New(t)
	s.ask("startApplication")
	s.writeAndRead(20)
	s.allowUnclean(kafka.OffsetsTopic) // so that the group can work with any one broker

	kill(3, 2, 2, 1)
	s.writeAndRead(10)
	kill(1, 2, 2)
	s.writeAndRead(5)
	s.awaitSample(35)
	kill(2, -1, 2)
	s.electLongest(3, 15, map[int]int64{3: 20})
	s.back(1)
	s.until("broker 1 to be in sync", isrIs(3, 3, 1), seriesTopic)
	s.writeAndRead(3)

	kill(1, 3, 3)
	s.writeAndRead(4)
	s.awaitSample(27)
	kill(3, -1, 3)
	s.failOver()
	s.electLongest(1, 4, map[int]int64{1: 23, 2: 35})
	s.until("broker 2 to be in sync", isrIs(1, 1, 2), seriesTopic)
	s.writeAndRead(2)

	kill(2, 1, 1)
	s.writeAndRead(6)
	s.awaitSample(31)
	kill(1, -1, 1)
	s.failOver()
	s.electLongest(2, 6, map[int]int64{2: 25, 3: 27})
	s.back(1)
	s.must(s.cluster.WaitISRFull(s.ctx, seriesTopic))
	s.writeAndRead(1)
	s.awaitReports()

	s.cli(s.active, 0, "handback", "--yes")
	s.servingBroker()
	s.must(s.cluster.Broker(2).Restart(s.ctx))
	s.must(s.cluster.WaitISRFull(s.ctx, seriesTopic))
	if state, err := s.cluster.State(seriesTopic, "0"); err != nil || state.Leader == 2 || state.LeaderEpoch <= 300_000 {
		t.Errorf("Kafka's controller has left the state %+v (%v)", state, err)
	}
	s.writeAndRead(1)
	s.cli(s.active, 0, "takeover", "--yes")
	s.writeAndRead(1)
	s.awaitReports()
	for broker := 1; broker <= 3; broker++ {
		if n := len(s.batches(broker, seriesTopic)); n != 28 {
			t.Errorf("broker %d has %d records, want the 53 acknowledged ones without the 25 reported ones", broker, n)
		}
	}
}

func (s *uncleanSeries) ask(verb string, args ...string) string {
	s.Helper()
	answer, err := s.java.Do(verb, strings.Join(s.cluster.Seeds(), ","), args...)
	s.must(err)
	return answer
}

func (s *uncleanSeries) writeAndRead(records int) {
	s.Helper()
	for range records {
		s.ask("write", seriesTopic, "0")
	}
	s.eventually("the running consumer to read all records", func(context.Context) (bool, error) {
		unread := s.ask("unread")
		return unread == "[]", fmt.Errorf("it lacks %s", unread)
	})
}

// awaitSample waits until the active Baton knows where the leader's log ends. Only then can it report an exact number.
func (s *uncleanSeries) awaitSample(end int64) {
	s.Helper()
	state, err := s.cluster.State(seriesTopic, "0")
	s.must(err)
	if n := len(s.batches(state.Leader, seriesTopic)); int64(n) != end {
		s.Fatalf("the leader has %d records, want %d", n, end)
	}
	s.sampled(s.active, 20) // four rounds over this partition and those of the group
}

// failOver kills the active Baton, and starts it again as the standby.
func (s *uncleanSeries) failOver() {
	s.Helper()
	s.stands(s.standby)
	s.must(s.active.Kill())
	s.active, s.standby = s.standby, s.active
	s.leads(s.active)
	s.must(s.standby.Start())
}

// electLongest starts some brokers whose logs have these ends, and has the operator accept the loss.
func (s *uncleanSeries) electLongest(want int, loses int64, ends map[int]int64) {
	s.Helper()
	for broker, end := range ends {
		s.back(broker)
		s.measuredEnd(broker, seriesTopic, end)
	}
	s.Log(s.cli(s.active, 0, "elect", "unclean", seriesTopic+"-0", "--candidate", "longest", "--yes", "--accept-data-loss"))
	s.until(fmt.Sprintf("broker %d to lead", want), ledBy(want), seriesTopic)
	s.lost = append(s.lost, loses)
	s.awaitReports()
}

// awaitReports waits until the stored losses have the number of each election so far.
func (s *uncleanSeries) awaitReports() {
	s.Helper()
	s.eventually("the reports of the losses", func(ctx context.Context) (bool, error) {
		shown, err := admin.NewClient(s.active.AdminSocket()).Losses(ctx)
		if err != nil {
			return false, err
		}
		var reported []int64
		for _, l := range shown.Losses {
			if l.Topic == seriesTopic && l.Records > 0 {
				reported = append(reported, l.Records)
			}
		}
		return slices.Equal(reported, s.lost), fmt.Errorf("want %v in %+v", s.lost, shown.Losses)
	})
}

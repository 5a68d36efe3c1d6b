package stories

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"testing"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/e2e/libraries"
	"baton/testbed/kit/tier"
)

// controllerHasMoved matches the errors of admin clients that do not look for the new controller themselves. The last three are
// kafka-python's: it tries only twice, and does not refresh its list of nodes when it learns the controller's id.
var controllerHasMoved = regexp.MustCompile(`NotControllerError|NOT_CONTROLLER|not the correct controller|` +
	`Failed to find active controller id|Broker id 2\d{6} not in current metadata|UnknownBrokerIdError\(2\d{6}\)`)

// Applications in Python and Node.js keep running through a takeover, a drain, a handover and a hand-back. No producer or consumer gets an
// error, each acknowledged record arrives, and each admin call is carried out. With -v, the test prints the longest waits.
func TestClientLibraries(t *testing.T) {
	tier.Need(t, tier.Release, tier.EachKafka, tier.NewZooKeeper)
	for _, l := range libraries.All {
		l.Fetch(t) // downloads do not count towards the story's time limit
	}
	s := begin(t, kafka.Options{})
	first := s.baton(batonproc.Options{Mode: batonproc.Standby})
	second := s.baton(batonproc.Options{ID: secondID, Mode: batonproc.Standby})
	s.must(s.cluster.CreateInternalTopics(s.ctx, slices.Repeat([][]int32{{1, 2, 3}}, 4))) // the drain moves all coordinators
	for _, l := range libraries.All {
		s.must(s.cluster.CreateTopic(s.ctx, l.Topic(), libraries.Partitions, 3))
		s.topics = append(s.topics, l.Topic())
	}
	s.stands(first)
	s.stands(second)
	var apps []libraries.Application
	for _, l := range libraries.All {
		apps = append(apps, l.Start(t, s.cluster.Seeds()))
	}
	before := s.applicationsWork("under Kafka's controller", apps)

	s.cli(first, 0, "takeover", "--yes")
	s.leads(first)
	s.applicationsWork("after the takeover", apps)
	s.cli(first, 0, "drain", "1", "--yes")
	s.must(s.cluster.WaitNotLeading(s.ctx, 1, s.topics...))
	s.applicationsWork("after the drain", apps)
	s.cli(first, 0, "handover", "--yes")
	s.leads(second)
	s.applicationsWork("after the handover", apps)
	s.cli(second, 0, "undrain", "1", "--yes")
	s.cli(second, 0, "handback", "--yes")
	s.servingBroker()
	after := s.applicationsWork("after the hand-back", apps)

	table := "| library | records | longest write | longest delivery | admin calls | longest call | repeated |\n|---|--:|--:|--:|--:|--:|--:|"
	for i, app := range apps {
		s.must(app.Kill())
		done := after[i][len(before[i]):]
		writes, calls, failed := done.Of(libraries.Write), done.Of(libraries.Admin), done.Of(libraries.AdminError)
		table += fmt.Sprintf("\n| %v | %d | %v | %v | %d | %v | %d |", app, len(writes), writes.LongestWait(),
			done.Of(libraries.Read).LongestWait(), len(calls), calls.LongestWait(), len(failed))
		for n := range len(after[i].Of(libraries.Admin)) / 3 {
			s.forgotten(s.ctx, fmt.Sprintf("%s-scratch-%d", app.Topic(), n))
		}
	}
	t.Logf("from the takeover on:\n%s", table)
	s.neverLeaderless(s.finish())
}

// applicationsWork waits until each application has read all earlier records and new ones of each partition, and has begun and completed
// each kind of admin call. It returns all that they have done.
func (s *story) applicationsWork(when string, apps []libraries.Application) []libraries.Activity {
	s.Helper()
	read := func() (all []libraries.Activity) {
		for _, app := range apps {
			done, err := app.Activity()
			s.must(err)
			if !app.Running() {
				s.Fatalf("%v has ended %s: see %s", app, when, app.LogPath())
			}
			for _, e := range done.Of(libraries.AdminError) {
				if !controllerHasMoved.MatchString(e.Text) {
					s.Fatalf("%v %s, admin call %d: %s", app, when, e.Number, e.Text)
				}
			}
			all = append(all, done)
		}
		return all
	}
	ctx, cancel := context.WithTimeout(s.ctx, 2*awhile)
	defer cancel()
	before := read()
	s.must(kafka.Eventually(ctx, "the applications to work "+when, func(context.Context) (bool, error) {
		for i, done := range read() {
			records := done.ReadWithoutGap() - len(before[i].Of(libraries.Write))
			calls := len(done[len(before[i]):].Of(libraries.Admin))
			if records <= 2*libraries.Partitions || calls <= 3 {
				return false, fmt.Errorf("%v has read %d new records, and completed %d admin calls", apps[i], records, calls)
			}
		}
		return true, nil
	}))
	return read()
}

package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/analysis/verdict"
	"baton/internal/sleep"
	"baton/kafka/wire"
	"baton/node"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/zkhistory"
)

// This judge compares the headline of each Baton with what a producer with acks=all gets, and then a consumer (verdict_consumer_test.go):
//
//  1. If one of them has failed with a partition for a minute and still fails, for a reason other than a time-out, the headline is neither
//     "All is well" nor "Needs attention".
//  2. If both have worked with all partitions for a minute, the headline is not "Clients get errors".
//
// They use each partition just before and just after a verdict, and a rule applies only if it does so at both times.

const evidenceTime = time.Minute

// writeResult is what has become of a write.
type writeResult string

const (
	writeWorks      writeResult = "all writes work"
	leaderMissing   writeResult = "its leader is missing"
	leaderRefuses   writeResult = "its leader refuses"
	isrTooSmall     writeResult = "its ISR is too small"
	consumerRefused writeResult = "its leader refuses consumers"
	consumerBlocked writeResult = "a transaction hangs"
	listenerLacks   writeResult = "its leader lacks the listener"
	// consumerWaits continues a failure. No verdict is judged meanwhile, because the open transaction cannot be told from an ordinary one.
	consumerWaits writeResult = "a transaction is open"
	// otherFailure is a time-out, for example while a follower that has crashed is still in the ISR. No rule is about it.
	otherFailure writeResult = "another failure"
)

func (r writeResult) isNamedFailure() bool { return r != writeWorks && r != otherFailure }

func resultOf(err error) writeResult {
	_, answered := errors.AsType[*kerr.Error](err)
	switch {
	case err == nil:
		return writeWorks
	case errors.Is(err, kerr.NotEnoughReplicas), errors.Is(err, kerr.NotEnoughReplicasAfterAppend):
		return isrTooSmall
	case errors.Is(err, kerr.NotLeaderForPartition), errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.KafkaStorageError):
		return leaderRefuses
	case answered, errors.Is(err, context.DeadlineExceeded):
		return otherFailure
	}
	return leaderMissing // its process has ended
}

// streak has the last write to a partition, and since when all writes have worked, or all have had a failure that the rules name.
type streak struct {
	last  writeResult
	since time.Time
}

func (s streak) after(r writeResult, now time.Time) streak {
	if s.since.IsZero() || r != s.last && (!r.isNamedFailure() || !s.last.isNamedFailure()) {
		return streak{r, now}
	}
	return streak{r, s.since}
}

// experience is what the producer knows about its partitions.
type experience map[partition.ID]streak

// failing returns the partitions to which rule 1 applies for a verdict of some time.
func (e experience) failing(at time.Time) (ids []partition.ID) {
	for id, s := range e {
		if s.last.isNamedFailure() && s.last != consumerWaits && at.Sub(s.since) >= evidenceTime {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, partition.Compare)
	return ids
}

// works reports whether rule 2 applies to a verdict of some time.
func (e experience) works(at time.Time) bool {
	for _, s := range e {
		if s.last != writeWorks || at.Sub(s.since) < evidenceTime {
			return false
		}
	}
	return len(e) > 0
}

// contradiction returns how the writes contradict a headline, "" if they do not.
func (e experience) contradiction(headline string, at time.Time) string {
	headline, _, _ = strings.Cut(headline, " (") // a clause says what could not be asked
	if ids := e.failing(at); len(ids) > 0 && (headline == "All is well" || headline == "Needs attention") {
		return fmt.Sprintf("%q, although clients of %v have failed for %v, now because %s", headline, ids[0],
			at.Sub(e[ids[0]].since).Round(time.Second), e[ids[0]].last)
	}
	if e.works(at) && headline == "Clients get errors" {
		return fmt.Sprintf("%q, although all writes have worked for a minute", headline)
	}
	return ""
}

// The sources of a verdict.
const (
	activeSource   = "the active Baton"
	watchingSource = "a watching Baton"
)

// comparisonOf is the name under which a run counts that a rule has applied.
func comparisonOf(source string, r writeResult) string {
	return fmt.Sprintf("verdict of %s while %s", source, r)
}

// verdicts is the judge, and its producer.
type verdicts struct {
	*world
	nodes func() []*node.Node // the running Batons
	wrong map[string]bool     // the sources and headlines that the run has reported

	coordinator
	guard sync.Mutex
	seen  experience
}

// answer is the verdict of one Baton.
type answer struct {
	source string
	verdict.Report
}

func (v *verdicts) run(ctx context.Context) {
	for sleep.For(ctx, writeEvery) {
		v.writeToAll(ctx)
		at := time.Now()
		if len(v.seen.failing(at)) == 0 && !v.seen.works(at) {
			continue
		}
		answers := v.ask(ctx)
		if v.writeToAll(ctx); ctx.Err() != nil {
			return
		}
		for _, a := range answers {
			v.compare(a, at)
		}
	}
}

func (v *verdicts) writeToAll(ctx context.Context) {
	var wg sync.WaitGroup
	for _, p := range v.history.Partitions() {
		wg.Go(func() {
			r := v.write(ctx, p)
			if r == writeWorks {
				r = v.consume(ctx, p.ID)
			}
			v.guard.Lock()
			defer v.guard.Unlock()
			if r != v.seen[p.ID].last {
				v.trace.add("producer: %v: %s", p.ID, r)
			}
			v.seen[p.ID] = v.seen[p.ID].after(r, time.Now())
		})
	}
	wg.Wait()
}

// write uses a new connection, so that it fails only because of the present state of the leader.
func (v *verdicts) write(ctx context.Context, p zkhistory.Partition) writeResult {
	if !p.Led() {
		return leaderMissing
	}
	dialing, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	nc, err := v.net.Host(client).Dial(dialing, v.machine(p.State.Leader).host+":9092")
	if err != nil {
		return resultOf(err)
	}
	conn := wire.NewConn(nc)
	defer conn.Close()
	return resultOf(tryWrite(ctx, conn, p.ID, acksAll))
}

// ask returns the verdicts of all running Batons. One without the role watches a broker, because the cluster has no standby.
func (v *verdicts) ask(ctx context.Context) []answer {
	nodes := v.nodes()
	answers := make([]answer, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		if answers[i].source = watchingSource; n == v.activeNode() {
			answers[i].source = activeSource
		}
		wg.Go(func() { answers[i].Report = n.Problems(ctx, 0, "") })
	}
	wg.Wait()
	return answers
}

func (v *verdicts) compare(a answer, at time.Time) {
	if slices.ContainsFunc(a.Control.Batons, func(b verdict.Baton) bool { return b.Active && b.ID != a.Control.SelfID }) {
		v.violate(judge.A, "%s sees another Baton in /controller, so it watches no broker", a.source)
	}
	for _, id := range v.seen.failing(at) {
		v.count(comparisonOf(a.source, v.seen[id].last), 1)
	}
	if v.seen.works(at) {
		v.count(comparisonOf(a.source, writeWorks), 1)
	}
	if v.cfg.Full {
		v.trace.add("verdict of %s: %s. %s %v", a.source, a.Headline, a.Summary, a.Kinds)
	}
	how := v.seen.contradiction(a.Headline, at)
	if how == "" {
		return
	}
	v.trace.add("wrong verdict of %s: %s: %s %v", a.source, how, a.Summary, a.Kinds)
	if key := a.source + a.Headline; !v.wrong[key] {
		v.wrong[key] = true
		v.violate(judge.C, "%s says %s\n  at %v: %s", a.source, how, at.Sub(v.trace.start).Round(time.Millisecond), a.Summary)
	}
}

// allWork reports whether the last write to each partition has worked.
func (v *verdicts) allWork() bool {
	v.guard.Lock()
	defer v.guard.Unlock()
	return v.seen.works(time.Now().Add(evidenceTime))
}

func TestRulesForHeadlines(t *testing.T) {
	const well, attention, clientErrors = "All is well", "Needs attention (with a clause)", "Clients get errors"
	for name, c := range map[string]struct {
		writes []writeResult // to one partition, 30 s apart; writes to another one work
		wrong  []string
	}{
		"working for a minute":        {[]writeResult{writeWorks, writeWorks, writeWorks}, []string{clientErrors}},
		"working for less":            {[]writeResult{leaderMissing, writeWorks, writeWorks}, nil},
		"failing for changing causes": {[]writeResult{leaderMissing, leaderRefuses, isrTooSmall}, []string{well, attention}},
		"a new transaction":           {[]writeResult{leaderMissing, leaderMissing, consumerWaits}, nil},
		"an old transaction":          {[]writeResult{leaderMissing, consumerWaits, consumerBlocked}, []string{well, attention}},
		"failing for less":            {[]writeResult{writeWorks, leaderRefuses, leaderRefuses}, nil},
		"working again":               {[]writeResult{isrTooSmall, isrTooSmall, isrTooSmall, writeWorks}, nil},
		"timing out":                  {[]writeResult{otherFailure, otherFailure, otherFailure}, nil},
	} {
		e, now := experience{}, time.Unix(0, 0)
		judged, other := partition.ID{Topic: "judged"}, partition.ID{Topic: "other"}
		for _, r := range c.writes {
			now = now.Add(30 * time.Second)
			e[judged], e[other] = e[judged].after(r, now), e[other].after(writeWorks, now)
		}
		for _, headline := range []string{well, attention, clientErrors, "Unknown"} {
			if how := e.contradiction(headline, now); (how != "") != slices.Contains(c.wrong, headline) {
				t.Errorf("%s: the judge says of %q: %q", name, headline, how)
			}
		}
	}
}

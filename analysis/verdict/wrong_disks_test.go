package verdict

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/partition"
	"baton/partition/loss"
)

func TestAdviceFollowsFromWhatIsMissing(t *testing.T) {
	now := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	outage := Loss(loss.Record{}.With(loss.Outage{Elected: partition.ID{Topic: "solo"}, Short: true}.At(now)).List[0])
	whole := Loss{Topic: "solo", Records: 100, Range: loss.Range{End: 100}}
	tail := Loss{Topic: "solo", Records: 40, Range: loss.Range{End: 100}}
	older, young := tail, whole
	older.Flushed, young.Partition = true, 1
	for name, c := range map[string]struct {
		losses       []Loss
		leftover     bool
		first, names string
		hasTime      bool
	}{
		"the end of a log":               {[]Loss{outage, tail}, false, "Tell the owners", "from offset 60 on", true},
		"beside a log that was just new": {[]Loss{outage, tail, young}, false, "Tell the owners", "all its records", true},
		"a whole log":                    {[]Loss{outage, whole}, false, "Stop broker 2", "all its records", false},
		"an older disk after a shutdown": {[]Loss{outage, older}, false, "Stop broker 2", "from offset 60 on", false},
		"swapped disks":                  {[]Loss{outage, whole}, true, "Stop broker 2", "/data/solo-0 on broker 3", false},
		"a log elsewhere":                {[]Loss{outage, tail}, true, "Save a copy", "adopt-logs solo", true},
	} {
		d := document(3)
		d.Topics = []snapshot.Topic{topic("solo", 1, led(2, []int32{2}, 2), led(2, []int32{2}, 2))}
		if c.leftover {
			d.Topics[0].Partitions[0].Leftovers = []snapshot.Leftover{{Broker: 3, Topic: "solo", Path: "/data", Bytes: 9}}
		}
		r := Judge(&Facts{Now: now, Cluster: d, Losses: c.losses}, 0)
		cause := causeOf(t, r, "records-lost")
		text, last := fmt.Sprint(cause), cause.Steps[len(cause.Steps)-1]
		if !strings.HasPrefix(r.Advice, c.first) || !strings.Contains(text, c.names) || strings.Contains(text, "again from 2027") != c.hasTime ||
			!strings.Contains(last.Command, "confirm-loss") {
			t.Errorf("%s: %s", name, text)
		}
	}
}

func TestAListenerThatIsBeingAddedIsNoCause(t *testing.T) {
	for name, c := range map[string]struct {
		age         [2]time.Duration // of the registrations of broker 1, which has the listener, and of broker 2
		had, causes bool
	}{
		"being added":          {[2]time.Duration{time.Minute, time.Hour}, false, false},
		"never finished":       {[2]time.Duration{2 * time.Hour, 3 * time.Hour}, false, true},
		"lost in a restart":    {[2]time.Duration{time.Hour, time.Minute}, false, true},
		"lost, and remembered": {[2]time.Duration{time.Minute, time.Hour}, true, true},
	} {
		d := document(2)
		d.Topics = []snapshot.Topic{topic("t", 1, led(2, []int32{1, 2}, 2, 1))}
		d.Brokers[0].Endpoints, d.Brokers[1].Endpoints = []string{"IN://a:1", "OUT://a:2"}, []string{"IN://b:1"}
		d.Brokers[0].Since, d.Brokers[1].Since = d.Taken.Add(-c.age[0]), d.Taken.Add(-c.age[1])
		f := &Facts{Now: d.Taken, Cluster: d}
		if c.had {
			f.Remember(2, "", []string{"OUT"})
		}
		if r := Judge(f, 0); (r.Kinds[listenerMissing] == ClientErrors) != c.causes {
			t.Errorf("%s: %+v", name, r.Causes)
		}
	}
}

func TestTheRestartOfAFrozenBrokerSaysThatCanStopRefuses(t *testing.T) {
	d := document(3)
	d.Topics = []snapshot.Topic{topic("t", 1, led(1, []int32{1, 2}, 1, 2, 3))}
	stop(d, 3)
	r := Judge(&Facts{Now: d.Taken, Cluster: d, Brokers: map[int32]BrokerFacts{2: {Silent: d.Taken.Add(-time.Minute)}}}, 0)
	steps := causeOf(t, r, brokerSilent).Steps
	i := slices.IndexFunc(steps, func(a explain.Action) bool { return strings.Contains(a.Do+a.Then, "restart") })
	if i < 1 || !strings.HasPrefix(steps[i].Do, "When `can-stop` agrees") {
		t.Errorf("%+v", steps)
	}
}

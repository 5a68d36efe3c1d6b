package verdict

import (
	"fmt"
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/cluster/restart"
)

func TestTheVerdictDuringARollingRestart(t *testing.T) {
	const wait, start = "Wait for the rolling restart", "Start broker 1"
	const read = "Read in the log of broker 1 why it has not started"
	const look = "Check whether the command of the rolling restart still runs for broker 1"
	for name, c := range map[string]struct {
		change   func(*Facts)
		severity Severity
		step     string
	}{
		"accepted":        {func(*Facts) {}, Warning, wait},
		"another topic":   {func(f *Facts) { f.Restart.Activity.Offline = "orders" }, Critical, wait},
		"no single one":   {func(f *Facts) { f.Restart.Activity.SingleReplica = false }, Critical, wait},
		"another lags":    {func(f *Facts) { f.Cluster.Topics[0].Partitions[0].ISR = []int32{2} }, Critical, wait},
		"another crashes": {func(f *Facts) { stop(f.Cluster, 3) }, Critical, "Start broker 3"},
		"late":            {func(f *Facts) { f.Restart.Activity.Late = true }, Critical, read},
		"resumed, failed": {func(f *Facts) { f.Restart.Brokers[0].Inherited, f.Restart.Brokers[0].Returned = true, 7 }, Critical, start},
		"stopped":         {func(f *Facts) { f.Restart.Stopped = true }, Critical, look},
		"command ended":   {func(f *Facts) { f.Restart.Stopped, f.Restart.Brokers[0].Ended = true, true }, Critical, start},
		"resumed":         {func(f *Facts) { f.Restart.Brokers[0].Inherited = true }, Critical, look},
		"killed":          {func(f *Facts) { f.Restart.Age = restart.SilentAfter }, Critical, look},
	} {
		d := document(3)
		d.Topics = []snapshot.Topic{topic("orders", 2, led(1, []int32{1, 2, 3}, 1, 2, 3)), topic("pair", 2, led(1, []int32{1, 2}, 1, 2)),
			topic("single", 1, led(1, []int32{1}, 1))}
		stop(d, 1)
		f := &Facts{Now: d.Taken, Cluster: d, Restart: restart.Record{Activity: restart.Activity{SingleReplica: true, Offline: "orders,p*"},
			Brokers: []restart.Target{{ID: 1, Phase: restart.Started}, {ID: 2, Phase: restart.Waiting}}}}
		c.change(f)
		for _, f.ActiveVerdict = range []*Report{nil, new(Judge(f, 10))} {
			r := Judge(f, 10)
			if r.Headline != "Clients get errors" || r.Severity != c.severity || r.Planned != (c.severity == Warning) || r.Step.Do != c.step {
				t.Errorf("%s: %s, %s, planned: %t, %s", name, r.Headline, r.Severity, r.Planned, r.Advice)
			}
			if c.step == look && r.Causes[0].Steps[1].Do != start {
				t.Errorf("%s: %+v", name, r.Causes[0].Steps)
			}
			all := fmt.Sprint(r.Causes, r.Problems)
			if c.step != start && c.step != look && c.step != read && (strings.Contains(all, start) || strings.Contains(all, "-broker 1")) {
				t.Errorf("%s: a step is against the run: %s", name, all)
			}
			if r.Planned && (r.Restart.AcceptedOffline != 1 || r.Restart.AcceptedUnderMinISR != 1) {
				t.Errorf("%s: %+v", name, r.Restart)
			}
		}
	}
}

func TestASilentRunMayNeedNoResume(t *testing.T) {
	for _, stopped := range []bool{false, true} {
		d := document(3)
		r := Judge(&Facts{Now: d.Taken, Cluster: d, Restart: restart.Record{Stopped: stopped, Age: restart.SilentAfter,
			Brokers: []restart.Target{{ID: 1, Phase: restart.Waiting}}}}, 10)
		if !strings.Contains(r.Advice, "continue the rolling restart") || strings.Contains(r.Advice, "continues by itself") == stopped {
			t.Errorf("stopped: %t: %s", stopped, r.Advice)
		}
	}
}

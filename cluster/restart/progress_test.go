package restart

import (
	"strings"
	"testing"
	"time"

	"baton/cluster/news"
)

func TestNewsOfARun(t *testing.T) {
	var old Record
	r := Record{Owner: "a", Sequence: 1, Who: "ann", Brokers: []Target{{ID: 1, Phase: Waiting}, {ID: 2, Phase: Waiting}}}
	expect := func(want string) {
		t.Helper()
		var texts []string
		for _, n := range r.NewsSince(old) {
			if texts = append(texts, n.Text); strings.Contains(n.Text, "has stopped") != (n.What == news.RestartStopped) {
				t.Errorf("%+v", n)
			}
		}
		got := strings.NewReplacer("the rolling restart ", "", ". `baton restart --resume` continues it", "").
			Replace(strings.Join(texts, "|"))
		if old = r.Clone(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	expect("of 2 brokers by ann has begun")
	expect("")
	r.Brokers[0].Phase, r.Brokers[1].Phase = Done, Started
	expect("is done with broker 1|is restarting broker 2")
	r.Brokers[0].Phase, r.Stopped, r.Activity.Text = Started, true, "broker 1 has failed"
	expect("has stopped after 0 of 2 brokers: broker 1 has failed")
	r.Owner, r.Stopped = "b", false
	expect("continues after 0 of 2 brokers")
	r.Age = SilentAfter
	expect("has stopped after 0 of 2 brokers: its process has ended, or cannot reach the cluster")
	expect("")
	r.Move(r.Remaining(), Abandoned)
	if expect("has ended after 0 of 2 brokers"); r.Progress(time.Time{}) != nil {
		t.Error("a run that has ended has no progress")
	}
}

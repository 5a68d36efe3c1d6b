package jobrules

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

type ids = []int32

func TestChange(t *testing.T) {
	step, running := Step{ids{1, 2, 3}, ids{1, 4, 5}}, Assignment{ids{1, 4, 5, 2, 3}, ids{4, 5}, ids{2, 3}}
	for _, c := range []struct {
		state State
		to    ids
		want  string
	}{
		{State{true, ids{1, 2, 3, 4}}, ids{1, 2, 3}, "<nil>"},
		{State{true, ids{1, 4}}, ids{1, 4, 3}, "<nil>"},
		{State{false, ids{1}}, running.Replicas, "surplus"},
		{State{true, ids{1, 4}}, ids{1, 2, 3}, "only 1 of 3 stay"},
		{State{true, ids{1, 2, 3, 4}}, ids{1, 4, 5}, "only 2 of 3 stay"},
		{State{true, ids{1, 2, 4}}, ids{1, 2, 3}, "removes an in-sync replica, although only 2 of 3 stay"},
		{State{true, ids{1, 4}}, running.Replicas, "surplus"},
		{State{true, ids{1, 4}}, ids{1, 4}, "lowers the replication factor"},
		{State{true, ids{1}}, ids{1, 4, 6}, "another broker"},
		{State{true, ids{1}}, ids{1, 3, 2}, "order"},
		{State{false, ids{1}}, ids{1, 2, 3}, "offline partition"},
	} {
		if err := (Change{step, running, Assignment{Replicas: c.to}}).Check(c.state); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%v in %v: %v, want %s", c.to, c.state, err, c.want)
		}
	}
	if err := (Change{step, Assignment{Replicas: step.Before}, running}).Check(State{true, step.Before}); err == nil {
		t.Error("two copies at once are accepted")
	}
}

func TestWatch(t *testing.T) {
	for _, c := range []struct {
		next Sample
		want string
	}{
		{Sample{At: NoticeTime - time.Second, ShowsTimeLeft: true}, "<nil>"},
		{Sample{At: time.Hour, Work: "more", ShowsTimeLeft: true}, "<nil>"},
		{Sample{At: time.Hour, NamesWait: true}, "<nil>"},
		{Sample{At: CancelTime, Cancelling: true}, "<nil>"},
		{Sample{At: NoticeTime}, "names no wait"},
		{Sample{At: NoticeTime, NamesWait: true, ShowsTimeLeft: true}, "shows a time left"},
		{Sample{At: CancelTime + time.Second, Work: "more", Cancelling: true, NamesWait: true}, "has not ended"},
	} {
		var w Watch
		w.Check(Sample{Cancelling: c.next.Cancelling})
		if _, err := w.Check(c.next); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v, want %s", c.next, err, c.want)
		}
	}
}

func TestWatchAfterAWait(t *testing.T) {
	var w Watch
	w.Check(Sample{NamesWait: true})
	if _, err := w.Check(Sample{At: time.Hour}); err != nil {
		t.Errorf("at the end of the wait: %v", err)
	}
	if _, err := w.Check(Sample{At: time.Hour + resumeTime}); err == nil {
		t.Error("the job may stand still after its wait")
	}
}

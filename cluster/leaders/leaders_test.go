package leaders

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/partition"
)

func TestWord(t *testing.T) {
	first := Named{ID: partition.ID{Topic: "t"}, Created: 7, Leader: 1, Epoch: 4}
	next, again, recreated, none := first, first, first, first
	next.Leader, next.Epoch, again.Epoch, recreated.Created, none.Leader = 2, 5, 6, 8, -1
	type answer struct {
		second int
		of     Named
		code   int16
	}
	no, refuses := kerr.NotLeaderForPartition.Code, Word{Refusal: kerr.NotLeaderForPartition.Message}
	for name, c := range map[string]struct {
		answers []answer
		named   Named
		want    Word
	}{
		"one refusal":                      {[]answer{{0, first, no}}, first, Word{}},
		"two within the patience":          {[]answer{{0, first, no}, {2, first, no}}, first, Word{}},
		"two refusals":                     {[]answer{{0, first, no}, {3, first, no}}, first, refuses},
		"a leader that was replaced":       {[]answer{{0, first, no}, {3, first, no}}, next, Word{}},
		"one refusal in each of two moves": {[]answer{{0, first, no}, {5, again, no}}, again, Word{}},
		"a confirmation in between":        {[]answer{{0, first, no}, {1, first, 0}, {5, first, no}}, first, Word{}},
		"a new leader withholds offsets":   {[]answer{{0, first, no}, {3, first, kerr.OffsetNotAvailable.Code}}, first, Word{}},
		"a recreated topic":                {[]answer{{0, first, no}, {40, first, no}}, recreated, Word{}},
		"a new leader after long":          {[]answer{{0, first, no}, {40, first, no}}, next, Word{Unconfirmed: true}},
		"a new leader after a long outage": {[]answer{{0, none, 0}, {40, none, 0}}, next, Word{Unconfirmed: true}},
		"which confirms":                   {[]answer{{0, none, 0}, {40, next, 0}}, next, Word{}},
		"no permission": {[]answer{{0, first, kerr.TopicAuthorizationFailed.Code}, {40, first, kerr.TopicAuthorizationFailed.Code}},
			first, Word{}},
	} {
		w, now := NewWatch(), time.Time{}
		for _, a := range c.answers {
			if now = time.Unix(int64(a.second), 0); a.of == none {
				w.Doubt(a.of, now)
			} else {
				w.Answered(a.of, a.code, now)
			}
		}
		if found := w.Findings(now); found.Of(c.named) != c.want {
			t.Errorf("%s: got %+v, want %+v", name, found.Of(c.named), c.want)
		}
	}
}

func TestSilenceCountsWhenItLasts(t *testing.T) {
	w := NewWatch()
	fail := func(second int64) int {
		now := time.Unix(second, 0)
		w.Failed(1, 10, "closed", now, now)
		return len(w.Findings(now).Silent)
	}
	if fail(0) != 0 || fail(5) != 1 {
		t.Error("only the second failure should count")
	}
	if w.EndSilence(1); fail(10) != 0 {
		t.Error("an answer should end the silence")
	}
}

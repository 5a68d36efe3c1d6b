package zkhistory

import (
	"testing"
	"testing/synctest"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

func TestWhichQuestionAllowsAClaim(t *testing.T) {
	type step struct {
		op    jute.Op
		name  string
		pause time.Duration
	}
	missed := step{jute.OpCreate, "7-1-ask-8", time.Second}
	for name, c := range map[string]struct {
		steps   []step
		allowed bool
	}{
		"it has no answer":   {[]step{missed}, true},
		"its answer is late": {[]step{missed, {jute.OpCreate, "7-1-silent-7", 0}}, true},
		"it is too young":    {[]step{{jute.OpCreate, "7-1-ask-8", answerTime - 1}}, false},
		"it was withdrawn":   {[]step{{jute.OpCreate, "7-1-ask-8", 0}, {jute.OpDelete, "7-1-ask-8", time.Second}}, false},
		"the next one has an answer": {
			[]step{missed, {jute.OpCreate, "7-2-ask-8", 0}, {jute.OpCreate, "7-2-silent-7", decisionAge}}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			qs := questions{}
			for _, s := range c.steps {
				qs.note(&simzk.Change{Op: s.op, Path: "/baton/witnesses/" + s.name})
				time.Sleep(s.pause)
			}
			if qs.isUnanswered(7, 8) != c.allowed {
				t.Errorf("%s: allowed: %v", name, !c.allowed)
			}
		})
	}
}

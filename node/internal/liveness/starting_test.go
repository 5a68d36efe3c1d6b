package liveness

import (
	"testing"
	"time"

	"baton/cluster"
)

func TestStartingBrokersProveNothing(t *testing.T) {
	for name, c := range map[string]struct {
		awaited, answered bool
		sign              Sign
		after             time.Duration
		release           bool
	}{
		"they are silent":             {awaited: true, sign: Silent, after: 9 * time.Minute},
		"their ports are closed":      {awaited: true, sign: Unclear, after: 9 * time.Minute},
		"the wait is over":            {awaited: true, sign: Silent, after: 10 * time.Minute, release: true},
		"no logs have to be compared": {sign: Silent, after: time.Minute, release: true},
		"they have answered before":   {awaited: true, answered: true, sign: Silent, after: time.Minute, release: true},
		"they reject the login":       {awaited: true, sign: Rejected, after: time.Minute, release: true},
	} {
		links := connections{steady: now0.Add(-time.Hour), startTime: 10 * time.Minute}
		links.register(now0, []cluster.Broker{{ID: 1, Epoch: 7}, {ID: 2, Epoch: 8}})
		for _, l := range links.brokers {
			if c.answered {
				l.tested(now0, Answers, "")
			}
			l.awaited = c.awaited
			l.tested(now0, c.sign, "failed")
		}
		if got := links.transfer(now0.Add(c.after), 1, nil); got.Release != c.release {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestOneHungBrokerDoesNotGiveTheRoleToStartingOnes(t *testing.T) {
	links := connections{steady: now0.Add(-time.Hour), startTime: 10 * time.Minute}
	links.register(now0, []cluster.Broker{{ID: 1, Epoch: 7}, {ID: 2, Epoch: 8}, {ID: 3, Epoch: 1}})
	links.brokers[3].tested(now0, Answers, "")
	for _, l := range links.brokers {
		l.awaited = true
		l.tested(now0, Silent, "failed")
	}
	for after, release := range map[time.Duration]bool{9 * time.Minute: false, 10 * time.Minute: true} {
		if got := links.transfer(now0.Add(after), 1, nil); got.Release != release {
			t.Errorf("after %v: %+v", after, got)
		}
	}
}

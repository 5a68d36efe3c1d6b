package liveness

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/channel"
	"baton/cluster"
	"baton/node/internal/session"
	"baton/zkstore"
)

// lost is broker 7, while broker 1 accepts connections.
var lost = channel.Lost{Broker: brokerAt(7, "lost"), Others: []cluster.Broker{brokerAt(1, "broker1")}}

func TestLossNeedsWitnesses(t *testing.T) {
	const refused, accepted, silent = zkstore.Refused, zkstore.Accepted, zkstore.Silent
	for name, c := range map[string]struct {
		needed  string
		others  int32
		answers session.Answers
		err     error
		guard   string // a part of it; empty: the broker is suspected
		within  time.Duration
		own     Sign
	}{
		"another Baton is refused, too":          {"2", 1, session.Answers{2: refused}, nil, "", 0, Closed},
		"another Baton reaches the broker":       {"2", 1, session.Answers{2: accepted}, nil, "accepts connections of Baton 2", 0, Closed},
		"one of two reaches it":                  {"2", 2, session.Answers{2: refused, 3: accepted}, nil, "connections of Baton 3", 0, Closed},
		"one of two has ended":                   {"2", 2, session.Answers{2: refused}, nil, "", vetoTime, Closed},
		"the other one gets no answer":           {"2", 1, session.Answers{2: silent}, nil, "no other Baton has confirmed it", 0, Closed},
		"the other one has ended":                {"2", 1, nil, nil, "", witnessTimeout, Closed},
		"there is no other one":                  {"2", 0, nil, nil, "", 0, Closed},
		"none is needed, and one gets no answer": {"1", 1, session.Answers{2: silent}, nil, "", 0, Closed},
		"none is needed, but one reaches it":     {"1", 1, session.Answers{2: accepted}, nil, "accepts connections of Baton 2", 0, Closed},
		"it is off, so two are needed":           {"0", 1, session.Answers{2: silent}, nil, "no other Baton has confirmed it", 0, Closed},
		"three are needed":                       {"3", 0, nil, nil, "no other Baton is running", 0, Closed},
		"ZooKeeper does not answer":              {"2", 1, nil, errors.New("no connection"), "cannot be asked: no connection", 0, Closed},

		"a firewall resets both Batons":      {"2", 1, session.Answers{2: refused}, nil, "a firewall may be the cause", 0, Reset},
		"it resets the only one":             {"1", 0, nil, nil, "a firewall may be the cause", 0, Reset},
		"it refuses while the broker pauses": {"1", 1, session.Answers{2: refused}, nil, "a firewall may be the cause", answerTimeout, Silent},
		"it answers on an open connection":   {"1", 1, session.Answers{2: refused}, nil, "still answers", 0, Answers},
		"it has never accepted a connection": {"1", 1, session.Answers{2: refused}, nil, "may be starting", 0, NeverOpen},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newRig(t, runningHost(), "broker.loss.witnesses="+c.needed)
				a.withOthers(c.others)
				a.holding(lost.Broker, heartbeatWith(t, c.own))
				begun := time.Now()
				evidence, name, guard := a.confirmCrash(t.Context(), witnessed{answers: c.answers, err: c.err}, lost)
				if took := time.Since(begun); took != c.within {
					t.Errorf("took %v, want %v", took, c.within)
				}
				if (guard == "") != (c.guard == "") || !strings.Contains(guard, c.guard) || (guard == "") == (evidence == "") || (guard == "") != (name == "") {
					t.Errorf("evidence %q, guard %s: %q", evidence, name, guard)
				}
			})
		})
	}
}

func TestOnlyTheOwnSocketOfABrokerProvesItsEnd(t *testing.T) {
	for name, c := range map[string]struct {
		proxy, hangs bool
		setting      string
		guard        string // a part of it; empty: the broker is suspected
	}{
		"it was killed":               {false, false, "", ""},
		"it was killed while it hung": {false, true, "", ""},
		"its proxy was killed":        {true, false, "", "that of a proxy"},
		"it only looks like a proxy":  {true, false, "broker.loss.no.proxy=true", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := &host{proxy: c.proxy}
			a := newRig(t, h, c.setting)
			a.Registered(t.Context(), []cluster.Broker{lost.Broker})
			if time.Sleep(time.Minute); c.hangs {
				h.become(frozen)
				time.Sleep(15 * time.Second)
			}
			h.become(killed)
			synctest.Wait()
			if _, _, guard := a.confirmCrash(t.Context(), witnessed{}, lost); (guard == "") != (c.guard == "") || !strings.Contains(guard, c.guard) {
				t.Errorf("%s: the guard is %q, want %q", name, guard, c.guard)
			}
		})
	}
}

// A proxy accepts new connections without the broker, so only an answer ends a doubt.
func TestABrokerIsDoubtfulWhileItOwesAnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &host{is: frozen}
		a := newRig(t, h)
		a.process.Publish(session.Standing{Active: true})
		a.Registered(t.Context(), []cluster.Broker{lost.Broker})
		for _, step := range []struct {
			name     string
			becomes  []condition
			after    time.Duration
			doubtful bool
		}{
			{"it was frozen before this Baton started", nil, 10 * time.Second, true},
			{"it works", []condition{killed, running}, time.Minute, false},
			{"it has just frozen", []condition{frozen}, doubtAfter - 1, false},
			{"it has been frozen for a while", nil, 2*heartbeatPause + silentShown, true},
			{"new connections are accepted", []condition{killed, frozen}, time.Minute, true},
			{"it answers again", []condition{killed, running}, time.Minute, false},
		} {
			for _, c := range step.becomes {
				h.become(c)
			}
			time.Sleep(step.after)
			answers, _ := a.AnswerTimes()
			if got := a.Doubtful(); (got[7] == lost.Broker.Epoch) != step.doubtful || len(answers) > 0 && answers[7].Silent != step.doubtful {
				t.Errorf("%s: %v are doubtful, and it answers %+v", step.name, got, answers[7])
			}
		}
	})
}

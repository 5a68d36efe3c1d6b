package liveness

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/node/internal/session"
	"baton/zkstore"
)

// lost is broker 7, while broker 1 accepts connections.
var lost = brokerAt(7, "lost")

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
				a.holding(lost, heartbeatWith(t, c.own))
				begun := time.Now()
				got := a.confirmCrash(t.Context(), witnessed{answers: c.answers, err: c.err}, lost, Refused)
				evidence, name, guard := got.Evidence, got.GuardName, got.Guard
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
			a.Registered(t.Context(), []cluster.Broker{lost})
			if time.Sleep(time.Minute); c.hangs {
				h.become(frozen)
				time.Sleep(15 * time.Second)
			}
			h.become(killed)
			guard := a.AwaitLoss(t.Context(), witnessed{}, lost).Guard
			if (guard == "") != (c.guard == "") || !strings.Contains(guard, c.guard) {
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
		a.Registered(t.Context(), []cluster.Broker{lost})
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
			if got := a.Doubtful(); (got[7] == lost.Epoch) != step.doubtful || len(answers) > 0 && answers[7].Silent != step.doubtful {
				t.Errorf("%s: %v are doubtful, and it answers %+v", step.name, got, answers[7])
			}
		}
	})
}

func TestACrashIsNoProofWhileThisBatonMayBeCutOff(t *testing.T) {
	for want, online := range map[string][]cluster.Broker{
		"no other broker is online": {lost},
		"most other brokers accept": {lost, brokerAt(1, "broker1"), brokerAt(2, "lost"), brokerAt(3, "lost")},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := runningHost()
			a := newRig(t, h)
			a.Brokers.Watch(t.Context(), listing{brokers: online}, func([]cluster.Broker) {}, func() {})
			a.Registered(t.Context(), []cluster.Broker{lost})
			time.Sleep(time.Minute)
			h.become(killed)
			got := a.AwaitLoss(t.Context(), witnessed{}, lost)
			if got.GuardName != api.GuardDisconnected || !strings.HasPrefix(got.Guard, want) {
				t.Errorf("%+v, want %q", got, want)
			}
		})
	}
}

func TestWhatIsNoLoss(t *testing.T) {
	for name, c := range map[string]struct {
		before, then []condition // a minute apart
		asked        cluster.Broker
	}{
		"it has closed the heartbeat, and accepts the next one": {nil, []condition{killed, running}, lost},
		"it has opened its port since the last refusal":         {[]condition{killed}, []condition{running}, lost},
		"it is frozen":              {nil, []condition{frozen}, lost},
		"a firewall drops packets":  {nil, []condition{dropping}, lost},
		"its former address closes": {nil, []condition{killed}, brokerAt(7, "broker7")},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := runningHost()
			a := newRig(t, h)
			a.Registered(t.Context(), []cluster.Broker{lost})
			for _, conditions := range [][]condition{c.before, c.then} {
				time.Sleep(time.Minute)
				for _, next := range conditions {
					h.become(next)
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if got := a.AwaitLoss(ctx, witnessed{}, c.asked); ctx.Err() == nil {
				t.Errorf("%s: %+v", name, got)
			}
		})
	}
}

func TestWhatAProbeRemembersOfACrash(t *testing.T) {
	moved := brokerAt(7, "moved")
	for name, c := range map[string]struct {
		history func(rig, *host)
		at      cluster.Broker
		proves  bool
	}{
		"it has changed its address before": {func(a rig, h *host) {
			a.followAddress(moved)
			time.Sleep(time.Minute)
			h.become(killed)
		}, moved, true},
		"it accepts a last connection while it ends": {func(_ rig, h *host) {
			h.become(killed)
			h.become(frozen)
			time.Sleep(2 * firstPause)
			h.become(killed)
		}, lost, true},
		"it ends just after a slow start": {func(a rig, h *host) {
			h.become(killed)
			time.Sleep(time.Minute)
			h.become(running)
			a.probeOf(lost).works()
			time.Sleep(time.Millisecond)
			h.become(killed)
		}, lost, true},
		"it has closed a heartbeat long before a firewall resets the next one": {func(_ rig, h *host) {
			h.become(killed)
			h.become(frozen)
			time.Sleep(time.Minute)
			h.become(rejecting)
		}, lost, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := runningHost()
			a := newRig(t, h)
			a.Registered(t.Context(), []cluster.Broker{lost})
			time.Sleep(time.Minute)
			c.history(a, h)
			begun := time.Now()
			if got := a.AwaitLoss(t.Context(), witnessed{}, c.at); (got.Guard == "") != c.proves || time.Since(begun) > answerTimeout {
				t.Errorf("%s: %+v after %v", name, got, time.Since(begun))
			}
		})
	}
}

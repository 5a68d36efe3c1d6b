package node

import (
	"context"
	"errors"
	"maps"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster"
	"baton/zkstore"
)

// witnessed is a session whose other Batons answer after a time.
type witnessed struct {
	session
	answers map[int32]zkstore.Testimony
	after   time.Duration
	err     error
}

// AskWitnesses implements witnesses.
func (w witnessed) AskWitnesses(ctx context.Context, _ zkstore.Refusal, enough func(map[int32]zkstore.Testimony) bool) (map[int32]zkstore.Testimony, error) {
	got := map[int32]zkstore.Testimony{}
	if w.err != nil {
		return got, w.err
	}
	time.Sleep(w.after)
	maps.Copy(got, w.answers)
	if !enough(got) {
		<-ctx.Done()
	}
	return got, nil
}

// Testify implements witnesses.
func (witnessed) Testify(int32, func(context.Context, zkstore.Refusal) zkstore.Testimony) {}

// heartbeatWith returns a connection to a broker that shows a certain state of its process.
func heartbeatWith(t *testing.T, b cluster.Broker, p pulse) *brokerHeartbeat {
	near, far := net.Pipe()
	h := newHeartbeat(near)
	if p == noPulse {
		h.nc = resetConn{near}
	}
	end, over := make(chan struct{}), make(chan struct{})
	closeIt := sync.OnceFunc(func() { close(end); <-over })
	t.Cleanup(closeIt)
	if p == neverBeat {
		_ = far.Close()
	}
	go serveHeartbeats(far, end)
	go func() { h.run(t.Context(), 1); close(over) }()
	if synctest.Wait(); p != beating {
		closeIt()
	}
	return &brokerHeartbeat{epoch: b.Epoch, ctx: t.Context(), end: func() {}, last: h}
}

func TestLossNeedsWitnesses(t *testing.T) {
	const refused, accepted, silent = zkstore.Refused, zkstore.Accepted, zkstore.Silent
	for name, c := range map[string]struct {
		needed  string
		others  int32
		answers map[int32]zkstore.Testimony
		err     error
		guard   string // a part of it; empty: the broker is suspected
		within  time.Duration
		own     pulse
	}{
		"another Baton is refused, too":           {"2", 1, map[int32]zkstore.Testimony{2: refused}, nil, "", 0, noPulse},
		"another Baton reaches the broker":        {"2", 1, map[int32]zkstore.Testimony{2: accepted}, nil, "accepts connections of Baton 2", 0, noPulse},
		"one of two reaches it":                   {"2", 2, map[int32]zkstore.Testimony{2: refused, 3: accepted}, nil, "accepts connections of Baton 3", 0, noPulse},
		"one of two has ended":                    {"2", 2, map[int32]zkstore.Testimony{2: refused}, nil, "", vetoTime, noPulse},
		"the other one gets no answer":            {"2", 1, map[int32]zkstore.Testimony{2: silent}, nil, "no other Baton has confirmed it", 0, noPulse},
		"the other one has ended":                 {"2", 1, nil, nil, "no other Baton has confirmed it", witnessTimeout, noPulse},
		"there is no other one":                   {"2", 0, nil, nil, "no other Baton is running", 0, noPulse},
		"there is no other one, and none needed":  {"1", 0, nil, nil, "", 0, noPulse},
		"none is needed, but one reaches it":      {"1", 1, map[int32]zkstore.Testimony{2: accepted}, nil, "accepts connections of Baton 2", 0, noPulse},
		"the detection is off, so two are needed": {"0", 1, map[int32]zkstore.Testimony{2: silent}, nil, "no other Baton has confirmed it", 0, noPulse},
		"two are needed":                          {"3", 2, map[int32]zkstore.Testimony{2: refused, 3: silent}, nil, "no other Baton has confirmed it", 0, noPulse},
		"ZooKeeper does not answer":               {"2", 1, nil, errors.New("no connection"), "cannot be asked: no connection", 0, noPulse},

		"a connection was closed, and the other one has ended":     {"2", 1, nil, nil, "", witnessTimeout, stopped},
		"a connection was closed, and there is no other one":       {"2", 0, nil, nil, "", 0, stopped},
		"a connection was closed, but the other one reaches it":    {"2", 1, map[int32]zkstore.Testimony{2: accepted}, nil, "accepts connections of Baton 2", 0, stopped},
		"a connection was closed, but the other one hears nothing": {"2", 1, map[int32]zkstore.Testimony{2: silent}, nil, "no other Baton has confirmed it", 0, stopped},
		"a connection was closed, and three are needed":            {"3", 0, nil, nil, "no other Baton is running", 0, stopped},
		"it answers on an open connection":                         {"1", 1, map[int32]zkstore.Testimony{2: refused}, nil, "still answers", noticeTime, beating},
		"it has never accepted a connection":                       {"1", 1, map[int32]zkstore.Testimony{2: refused}, nil, "may be starting", 0, neverBeat},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld()
				a := w.join(t, 1, Standby, "broker.loss.witnesses="+c.needed)
				synctest.Wait()
				for id := range c.others {
					w.change(func(v *zkstore.RoleView) { v.Members = append(v.Members, zkstore.Member{ID: id + 2}) })
				}
				synctest.Wait()
				broker := cluster.Broker{ID: 7, Epoch: 70}
				a.heartbeats.of = map[int32]*brokerHeartbeat{7: heartbeatWith(t, broker, c.own)}
				begun := time.Now()
				evidence, name, guard := a.confirmLoss(t.Context(), witnessed{answers: c.answers, err: c.err}, broker)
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

// TestAReplacedBatonWaits: another Baton has taken the role from this one without a handover. It may be that they cannot reach each other, so this one
// does not take the role back within a minute.
func TestAReplacedBatonWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const endpoint = "baton-2:9092"
		a := newWorld().newActor(t, a1, Standby)
		a.role.viewSeen, a.role.view = true, zkstore.RoleView{EpochVersion: 7, Controller: &zkstore.Registration{BrokerID: b2, Owner: 12, Baton: &zkstore.BatonInfo{}},
			Members: []zkstore.Member{{ID: b2, Endpoint: endpoint}}}
		want := func(when, want string) {
			t.Helper()
			if holder, addr := a.watchedHolder(); addr != want || addr != "" && holder != (endedHolder{12, 7}) {
				t.Errorf("%s: would replace %+v at %q, want %q", when, holder, addr, want)
			}
		}
		want("never replaced", endpoint)
		a.role.replaced()
		want("just replaced", "")
		time.Sleep(time.Minute - time.Millisecond)
		want("before the minute is over", "")
		time.Sleep(time.Millisecond)
		want("after a minute", endpoint)

		a.role.leads(8)
		a.role.handsOver(8)
		a.role.replaced()
		want("after a handover", endpoint)
	})
}

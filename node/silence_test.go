package node

import (
	"context"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"baton/planner"
	"baton/zkstore"
)

func TestWhichSilenceCounts(t *testing.T) {
	const needed = 2 * time.Second
	dial := func(err error) error { return &net.OpError{Op: "dial", Err: err} }
	lost, refused := dial(os.ErrDeadlineExceeded), dial(syscall.ECONNREFUSED)
	for name, c := range map[string]struct {
		attempts []error // one a second
		counts   bool
	}{
		"no answer":                 {[]error{lost, lost}, true},
		"not for long enough":       {[]error{lost}, false},
		"refused until the removal": {[]error{refused, lost}, true},
		"a router has no route":     {[]error{dial(syscall.ENETUNREACH), dial(syscall.EHOSTUNREACH)}, true},
		"the name was removed":      {[]error{lost, dial(&net.DNSError{IsNotFound: true})}, true},
		"the name server fails":     {[]error{lost, dial(&net.DNSError{IsTemporary: true})}, false},
		"rejected":                  {[]error{lost, lost, refused}, false},
		"too many open files here":  {[]error{lost, dial(syscall.EMFILE)}, false},
		"accepted in between":       {[]error{lost, nil, lost, lost, lost}, false},
	} {
		now := time.Unix(1000, 0)
		s, open := silence{closed: now}, silence{}
		for _, err := range c.attempts {
			now = now.Add(time.Second)
			s, open = s.after(now, err), open.after(now, err)
		}
		if s.lasts(now, needed) != c.counts {
			t.Errorf("%s: counts: %v", name, !c.counts)
		}
		if open.lasts(now, needed) || s.lasts(now, 0) || s.lasts(now.Add(silenceCounts), needed) {
			t.Errorf("%s: counts without a closed connection, switched off, or much later", name)
		}
	}
}

func TestSilenceNeedsAgreement(t *testing.T) {
	type answers = map[int32]zkstore.Testimony
	for name, c := range map[string]struct {
		answers answers
		needed  int
		guard   planner.Guard
		text    string
	}{
		"another Baton has seen the same": {answers{2: zkstore.Vanished}, 1, "", "has done the same to Baton 2"},
		"another Baton is refused":        {answers{2: zkstore.Refused}, 1, "", "refuses those of Baton 2"},
		"one of two agrees":               {answers{2: zkstore.Silent, 3: zkstore.Vanished}, 1, "", "Baton 3"},
		"two have to agree":               {answers{2: zkstore.Silent, 3: zkstore.Vanished}, 2, planner.GuardUnconfirmed, "too few"},
		"no Baton answers":                {nil, 1, planner.GuardUnconfirmed, "too few"},
		"cut off, or an earlier release":  {answers{2: zkstore.Silent}, 1, planner.GuardUnconfirmed, "too few"},
		"an unknown answer":               {answers{2: "other"}, 1, planner.GuardUnconfirmed, "too few"},
		"one of two reaches the broker":   {answers{2: zkstore.Vanished, 3: zkstore.Accepted}, 1, planner.GuardReachable, "Baton 3"},
	} {
		evidence, guard, why := judgeSilence(c.answers, c.needed, time.Second)
		if guard != c.guard || !strings.Contains(evidence+why, c.text) || (evidence == "") == (why == "") {
			t.Errorf("%s: evidence %q, guard %q: %q", name, evidence, guard, why)
		}
	}
}

// vanishing is onceOpen, but later connections to the active Baton get no answer.
type vanishing struct{ onceOpen }

// Dial implements Network.
func (v *vanishing) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := v.onceOpen.Dial(ctx, addr)
	if err != nil {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return c, nil
}

func TestWhenTheActiveBatonIsSilent(t *testing.T) {
	for name, c := range map[string]struct {
		reset    bool
		answers  map[int32]zkstore.Testimony
		setting  string
		replaced bool
	}{
		"its host has vanished":        {false, nil, "2000", true},
		"it answers through ZooKeeper": {false, map[int32]zkstore.Testimony{b2: zkstore.Silent}, "2000", false},
		"the connection was reset":     {true, nil, "2000", false},
		"switched off":                 {false, nil, "0", false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newWorld().newActor(t, a1, Standby, "broker.loss.silence.ms="+c.setting)
				near, far := net.Pipe()
				a.network = &vanishing{onceOpen{holder: near, reset: c.reset}}
				a.role.session = inSession{witnessed{answers: c.answers}}
				a.role.viewSeen, a.role.view = true, zkstore.RoleView{EpochVersion: 7, Controller: &zkstore.Registration{BrokerID: b2, Owner: 12, Baton: &zkstore.BatonInfo{}},
					Members: []zkstore.Member{{ID: b2, Endpoint: "baton-2:9092"}}}
				stop := make(chan struct{})
				go serveHeartbeats(far, stop)
				go a.watchHolder(t.Context())
				time.Sleep(time.Minute + time.Second)
				close(stop)
				for _, step := range []struct {
					wait time.Duration
					want bool
				}{{2 * time.Second, false}, {2 * time.Second, c.replaced}, {time.Minute, c.replaced}} {
					time.Sleep(step.wait)
					a.role.mu.Lock()
					if got := a.role.endedHolder.session == 12; got != step.want {
						t.Errorf("after another %v, it counts as ended: %v", step.wait, got)
					}
					a.role.mu.Unlock()
				}
			})
		})
	}
}

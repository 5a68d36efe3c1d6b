package liveness

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"baton/node/internal/process/processtest"
	"baton/node/internal/session"
	"baton/zkstore"
)

// replacedAfter returns when the active Baton first counts as failed, or 0 if it does not within ten minutes.
func (r rig) replacedAfter() time.Duration {
	begun := time.Now()
	for {
		changed := r.Changed()
		if r.activeHasEnded() {
			return time.Since(begun)
		}
		select {
		case <-changed:
		case <-time.After(time.Until(begun.Add(10 * time.Minute))):
			return 0
		}
	}
}

func TestWhenAStandbyReplacesTheActiveBaton(t *testing.T) {
	const ms = time.Millisecond
	alive, third := witnessed{answers: session.Answers{other: zkstore.Silent}}, witnessed{answers: session.Answers{other + 1: zkstore.Silent}}
	for name, c := range map[string]struct {
		becomes           condition
		zooKeeper         witnessed
		resumed, replaced bool          // the standby has just got ZooKeeper back, or has just lost the role
		from, to          time.Duration // 0: it is not replaced
	}{
		"its process has ended":                        {becomes: killed, from: ms, to: 100 * ms},
		"it is frozen":                                 {becomes: frozen, from: 1500 * ms, to: 2100 * ms},
		"its host has vanished":                        {becomes: dropping, from: 1500 * ms, to: 2100 * ms},
		"its pod was removed":                          {becomes: removed, from: 1500 * ms, to: 1500 * ms},
		"it has lost ZooKeeper":                        {becomes: noZooKeeper, from: 1500 * ms, to: 2100 * ms},
		"only another Baton answers":                   {becomes: rejecting, zooKeeper: third, from: 750 * ms, to: 1500 * ms},
		"a firewall rejects connections":               {becomes: rejecting, zooKeeper: alive},
		"a firewall drops packets":                     {becomes: dropping, zooKeeper: alive},
		"the standby cannot use ZooKeeper":             {becomes: frozen, zooKeeper: witnessed{err: errTest}},
		"it stays without ZooKeeper after an election": {becomes: noZooKeeper, resumed: true, from: 9000 * ms, to: 12000 * ms},
		"it is frozen after an election":               {becomes: frozen, resumed: true, from: 1500 * ms, to: 2100 * ms},
		"it is frozen after it has replaced this one":  {becomes: frozen, replaced: true, from: 6750 * ms, to: 7400 * ms},
		"it ends after it has replaced this one":       {becomes: killed, replaced: true, from: ms, to: 100 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			h, st, s := runningHost(), otherIsActive(), c.zooKeeper
			a, healthyUntil := newRig(t, h), time.Now().Add(11*time.Minute) // longer than any idle connection lives
			if s.asked = new(atomic.Int32); c.resumed {
				s.resumed = healthyUntil
			}
			if c.replaced {
				st.ReplacedAt = healthyUntil
			}
			a.process.Publish(st)
			go a.WatchActive(t.Context(), s)
			if time.Sleep(time.Until(healthyUntil)); a.activeHasEnded() || s.asked.Load() > 0 {
				t.Errorf("%s: a healthy Baton was asked %d times, or is replaced", name, s.asked.Load())
			}
			h.become(c.becomes)
			if got := a.replacedAfter(); got < c.from || got > c.to {
				t.Errorf("%s: it is replaced after %v, want %v to %v", name, got, c.from, c.to)
			}
			h.become(killed) // a frozen process would never answer the request that it has read
			h.become(running)
			if time.Sleep(10 * time.Second); a.activeHasEnded() || time.Since(a.ActiveHeard()) > time.Second {
				t.Errorf("%s: it counts as failed after it has returned", name)
			}
		})
	}
}

// A firewall has forgotten the open connections, and lets new ones pass.
func TestAStuckHeartbeatIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, s := runningHost(), witnessed{answers: session.Answers{other: zkstore.Silent}, asked: new(atomic.Int32)}
		a := newRig(t, h)
		a.process.Publish(otherIsActive())
		go a.WatchActive(t.Context(), s)
		time.Sleep(time.Second)
		h.become(dropping)
		time.Sleep(time.Second)
		h.become(running)
		time.Sleep(15 * time.Second)
		asked := s.asked.Load()
		if time.Sleep(time.Minute); asked == 0 || s.asked.Load() != asked {
			t.Errorf("%d questions through ZooKeeper, and %d a minute later", asked, s.asked.Load())
		}
	})
}

// A standby does not flood an active Baton that closes each connection.
func TestPausesBetweenConnectionsToTheActiveBaton(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		a := newRig(t, processtest.Dialer(func(context.Context, string) (net.Conn, error) {
			dials.Add(1)
			near, far := net.Pipe()
			return near, far.Close()
		}))
		a.process.Publish(otherIsActive())
		go a.WatchActive(t.Context(), witnessed{answers: session.Answers{other: zkstore.Silent}})
		if time.Sleep(time.Minute); dials.Load() > 50 || a.activeHasEnded() {
			t.Errorf("%d connections in a minute", dials.Load())
		}
	})
}

func TestTheHeartbeatEndsWithTheClaim(t *testing.T) {
	for i, change := range []func(*session.Standing){
		func(s *session.Standing) { s.Seen = false },
		func(s *session.Standing) { s.View.Controller = nil },
		func(s *session.Standing) { s.Active = true },
	} {
		synctest.Test(t, func(t *testing.T) {
			a, st := newRig(t, runningHost()), otherIsActive()
			a.process.Publish(st)
			go a.WatchActive(t.Context(), witnessed{})
			time.Sleep(time.Second)
			heard := a.ActiveHeard()
			change(&st)
			a.process.Publish(st)
			if synctest.Wait(); heard.IsZero() || !a.ActiveHeard().IsZero() {
				t.Errorf("change %d: it was heard at %v, and then at %v", i, heard, a.ActiveHeard())
			}
		})
	}
}

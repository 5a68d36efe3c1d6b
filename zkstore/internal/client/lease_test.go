package client

import (
	"testing"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

func TestLease(t *testing.T) {
	now := monotonic()
	const T = time.Hour
	var l lease
	l.start(now, T)
	if !l.valid() || l.until.Load() != int64(now+T*9/10) {
		t.Error("no lease after the start")
	}
	// The lease counts from the previous sync, because the leader is known to have seen it.
	l.confirm(now+T/8, T)
	if l.until.Load() != int64(now+T*9/10) {
		t.Error("extended by a single sync")
	}
	l.confirm(now+T/4+T/8, T)
	if l.until.Load() != int64(now+T/8+T*9/10) {
		t.Errorf("until %s", time.Duration(l.until.Load())-now)
	}
	l.start(now-T, T)
	if l.valid() {
		t.Error("valid after its end")
	}
}

// Syncs renew the lease. If they are not answered, it ends before the session can expire, although the connection stays.
func TestLeaseIsRenewedBySyncs(t *testing.T) {
	withServer(t, nil, func(t *testing.T, z *simzk.Server, _ *network, cfg Config) {
		cfg.Chroot = "/missing" // the answer counts even if it is an error
		s := open(t, cfg)
		for range 100 {
			if time.Sleep(s.Timeout() / 20); !s.LeaseValid() {
				t.Fatal("no lease while syncs are answered")
			}
		}
		z.Inject(simzk.Fault{Op: jute.OpSync, Do: simzk.CutBefore})
		if time.Sleep(s.Timeout() / 2); !s.LeaseValid() {
			t.Error("no lease after half of the timeout")
		}
		if time.Sleep(s.Timeout() / 4); s.LeaseValid() || s.Ended() {
			t.Errorf("after three quarters of the timeout: lease %t, ended %t", s.LeaseValid(), s.Ended())
		}
	})
}

package kerberos

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"

	"baton/testbed/kit/localkdc"
)

// Baton has outdated copies of a broker's keytab, and the KDC locks an account after two failures.
func TestOutdatedKeytabLocksNoAccount(t *testing.T) {
	s := newSite(t, localkdc.Options{})
	s.Do("addpol -maxfailure 2 locking")
	s.Do("modprinc -policy locking alice")
	outdated, err := os.ReadFile(s.client.KeyTab)
	must(t, err)
	current := s.newKeys("alice", "")
	s.client.StateDir = t.TempDir()
	var wg sync.WaitGroup
	for range 5 {
		other := s.settings("alice", write(t, outdated))
		other.StateDir = s.client.StateDir
		wg.Go(func() {
			_, err := newLogins().Client(other).Begin(t.Context(), "localhost", "")
			wantError(t, err, "does not accept the key", "does not send this key again before", "ktadd")
		})
	}
	wg.Wait()
	wantError(t, s.logIn(), "does not accept the key", "unless "+filepath.Join(s.client.StateDir, "rejected-key-"))
	if failures := strings.Count(s.Log(), "PREAUTH_FAILED"); failures != 1 {
		t.Errorf("%d failed logins", failures)
	}
	must(t, os.Rename(current, s.client.KeyTab))
	eventually(t, "a login with the new key", func() bool { return s.logIn() == nil })
}

// A request with a key goes to the KDC that has asked for it, and to no other one while that is slow.
func TestKeyGoesToOneKDC(t *testing.T) {
	t.Parallel()
	listed, atListed := silentKDC(t)
	asking, atAsking := silentKDC(t)
	k := newKDCs(&Conf{kdcs: map[string][]string{realm: {listed, asking}}}, nil)
	go k.ask(realm, []byte{0}, &route{"tcp", asking})
	eventually(t, "the request", func() bool { return atAsking.Load() == 1 })
	if time.Sleep(2 * nextKDCAfter); atListed.Load() != 0 {
		t.Error("another KDC has got the request, too")
	}
}

// sends reports whether a key is sent to a KDC that would respond with err.
func sends(k *sentKey, dir string, err error) (sent bool) {
	_ = k.send(dir, func() error { sent = true; return err }, func(code int32) *Error { return &Error{Code: code} })
	return sent
}

var errRejected = &Error{Code: errorcode.KDC_ERR_PREAUTH_FAILED}

func TestPausesOfARejectedKey(t *testing.T) {
	dir, process := t.TempDir(), &sentKey{name: "key"}
	for name, c := range map[string]struct {
		dir string
		key func() *sentKey
	}{
		"in one process, without a directory": {filepath.Join(dir, "missing"), func() *sentKey { return process }},
		"with a restart before each login":    {dir, func() *sentKey { return &sentKey{name: "key"} }},
	} {
		synctest.Test(t, func(t *testing.T) {
			pauses := func(want time.Duration) {
				t.Helper()
				if !sends(c.key(), c.dir, errRejected) {
					t.Fatalf("%s: the key is not sent before the pause of %s", name, want)
				}
				if time.Sleep(want - time.Second); sends(c.key(), c.dir, errRejected) {
					t.Fatalf("%s: the pause is shorter than %s", name, want)
				}
				time.Sleep(time.Second)
			}
			for _, minutes := range []time.Duration{30, 60, 120, 240, 480, 480} {
				pauses(minutes * time.Minute)
			}
			if !sends(c.key(), c.dir, errors.New("no KDC answers")) || !sends(c.key(), c.dir, nil) {
				t.Fatalf("%s: another error has caused a pause", name)
			}
			pauses(keyPauses.First)
		})
	}
}

func TestOperatorEndsThePauseOfAKey(t *testing.T) {
	dir, k := t.TempDir(), &sentKey{name: "key"}
	sends(k, dir, errRejected)
	must(t, os.Remove(filepath.Join(dir, k.name)))
	if !sends(k, dir, nil) {
		t.Error("the pause continues without its file")
	}
}

func TestPauseOfAKeyFromAClockThatRanAhead(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		(&sentKey{name: "key", last: rejection{At: time.Now().Add(24 * time.Hour), Count: 1}}).store(dir)
		if sends(&sentKey{name: "key"}, dir, nil) {
			t.Error("there is no pause")
		}
		if time.Sleep(keyPauses.First); !sends(&sentKey{name: "key"}, dir, nil) {
			t.Error("the pause does not count from the first read")
		}
	})
}

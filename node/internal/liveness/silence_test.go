package liveness

import (
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"baton/controller/api"
	"baton/node/internal/session"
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
	type answers = session.Answers
	for name, c := range map[string]struct {
		answers answers
		needed  int
		guard   api.Guard
		text    string
	}{
		"another Baton has seen the same": {answers{2: zkstore.Vanished}, 1, "", "has done the same to Baton 2"},
		"another Baton is refused":        {answers{2: zkstore.Refused}, 1, "", "refuses those of Baton 2"},
		"one of two agrees":               {answers{2: zkstore.Silent, 3: zkstore.Vanished}, 1, "", "Baton 3"},
		"two have to agree":               {answers{2: zkstore.Silent, 3: zkstore.Vanished}, 2, api.GuardUnconfirmed, "too few"},
		"no Baton answers":                {nil, 1, api.GuardUnconfirmed, "too few"},
		"cut off, or an earlier release":  {answers{2: zkstore.Silent}, 1, api.GuardUnconfirmed, "too few"},
		"an unknown answer":               {answers{2: "other"}, 1, api.GuardUnconfirmed, "too few"},
		"one of two reaches the broker":   {answers{2: zkstore.Vanished, 3: zkstore.Accepted}, 1, api.GuardReachable, "Baton 3"},
	} {
		e := &evidence{new: Silent, open: Closed, silenceLasts: true, brokers: brokersSign{asked: true, most: true}, batons: 2,
			witnesses: witnessesSign{asked: true, answers: c.answers}, limits: limits{witnesses: c.needed + 1}}
		r := judge(e)
		text := r.reason(e)
		if r.outcome == ended {
			text = e.proof()
		}
		if r.guard != c.guard || !strings.Contains(text, c.text) || (r.outcome == ended) != (c.guard == "") {
			t.Errorf("%s: guard %q: %q", name, r.guard, text)
		}
	}
}

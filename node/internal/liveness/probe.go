package liveness

import (
	"cmp"
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"

	"baton/internal/backoff"
	"baton/internal/refusal"
	"baton/internal/sleep"
	"baton/kafka/secure"
	"baton/node/internal/process"
)

const (
	// refusals is how many connections in a row a host has to refuse. A single one can meet a listener that is being reconfigured.
	refusals = 2
	// loginLimit is how long it may take to open both connections of a heartbeat, with their TLS handshakes and logins.
	loginLimit = 10 * time.Second
	// firstPause is the pause after a heartbeat has ended, because a process that ends may close its port last. It doubles with each
	// attempt that fails.
	firstPause = 5 * time.Millisecond
	// afterError is the shortest pause after an attempt that was not refused.
	afterError = 250 * time.Millisecond
)

// target is how a probe watches its process.
type target struct {
	pulse
	listener     string
	connectLimit time.Duration // how long its host may take to accept a connection; 0: loginLimit
	// longestPause limits the pause between two attempts. afterRejection follows a rejected login, which the other side logs.
	longestPause, afterRejection time.Duration
	// noticed is called after each attempt to connect, and when a heartbeat has ended. It may be nil.
	noticed func(finding)
}

// probe is the one observer of a broker or of another Baton. It keeps a heartbeat open. After that has ended, its attempts to open the next
// one show whether the host refuses connections, or is silent.
type probe struct {
	address string
	began   time.Time
	changed process.Signal // at the same moments as target.noticed
	retry   chan struct{}  // one slot: ends the pause between two attempts

	mu sync.Mutex
	// beat is the newest heartbeat, and earlier the last one before it that has had an answer. Both may be nil.
	beat, earlier *heartbeat
	attempts      attempts
}

// attempts is what has happened since a heartbeat was last opened.
type attempts struct {
	tried    time.Time // when the last attempt has ended
	refused  int       // how many in a row the host itself has refused
	refusing time.Time // since when connections are refused, also by a firewall; zero: they are not
	rejected error     // the last one has ended with a rejected login
	ended    time.Time // when the heartbeat has ended, if nothing was tried since
	silence  silence
}

// finding is what a probe has found.
type finding struct {
	attempts
	open    Sign      // what the heartbeat shows: NeverOpen, Silent while it is open, NoZooKeeper, or how it has ended
	quiet   time.Time // since when the process has owed an answer without an error; zero: it owes none
	heard   time.Time // when it has last answered; zero: never
	proxied bool      // the socket at its address may not be its own
}

// hasJustEnded reports whether the last event is that the host has closed or reset a heartbeat that has had an answer.
func (f finding) hasJustEnded() bool {
	return !f.ended.IsZero() && !f.heard.Before(f.tried) && (f.open == Closed || f.open == Reset)
}

func newProbe(address string) *probe {
	return &probe{address: address, began: time.Now(), retry: make(chan struct{}, 1)}
}

// look returns the present finding. A proxy accepts a connection without its broker, so only an answer ends the quiet time. A process that
// is ending may accept one last heartbeat, which does not replace the evidence of the one before.
func (p *probe) look() finding {
	p.mu.Lock()
	defer p.mu.Unlock()
	f, shown := finding{attempts: p.attempts, open: NeverOpen, quiet: p.began}, p.earlier
	if p.beat != nil && p.beat.worked() {
		shown = p.beat
	}
	if shown == nil {
		return f
	}
	var failing bool
	f.quiet, failing, f.heard = shown.state()
	switch f.open, f.proxied = shown.sign(), shown.proxied; {
	case f.open == Silent && failing:
		f.open = NoZooKeeper
	case p.beat != shown && !p.beat.hasEndedWith(shown):
		f.open = p.beat.sign()
	}
	return f
}

// newest returns the newest heartbeat, which may have ended. It is nil if the process has accepted none.
func (p *probe) newest() *heartbeat {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.beat
}

// works is called when the process has shown in another way that it works. A heartbeat that is missing or stuck is then opened again.
func (p *probe) works() {
	sleep.Wake(p.retry)
	p.dropIfStuck()
}

func (p *probe) dropIfStuck() {
	if beat := p.newest(); beat != nil {
		beat.dropIfStuck()
	}
}

// opened notes a new heartbeat; p.mu is held.
func (p *probe) opened(beat *heartbeat) {
	if p.beat != nil && p.beat.worked() {
		p.earlier = p.beat
	}
	p.beat, p.attempts = beat, attempts{tried: time.Now()}
}

// failed notes an attempt that has failed. byHost means that the host itself has refused it.
func (a *attempts) failed(now time.Time, err error, byHost bool) {
	if a.refused++; !byHost {
		a.refused = 0
	}
	if errors.Is(err, syscall.ECONNREFUSED) {
		a.refusing = cmp.Or(a.refusing, a.ended, now)
	}
	if a.rejected = nil; secure.Refused(err) {
		a.rejected = err
	}
	a.tried, a.ended, a.silence = now, time.Time{}, a.silence.after(now, err)
}

// keep runs a probe until ctx ends.
func (m *Monitor) keep(ctx context.Context, p *probe, t target) {
	note := func(change func()) {
		p.mu.Lock()
		change()
		p.mu.Unlock()
		if p.changed.Notify(); t.noticed != nil && ctx.Err() == nil {
			t.noticed(p.look())
		}
	}
	pauses := backoff.Doubling[time.Duration]{First: firstPause, Max: t.longestPause}
	for failures := 0; ctx.Err() == nil; failures++ {
		begun, before := time.Now(), p.look()
		measuring, limit := before.silence.mayCount(begun, m.Env.Config().LossSilence), cmp.Or(t.connectLimit, loginLimit)
		if measuring {
			limit = silentAttempt
		}
		beat, err := m.dial(ctx, p, t.listener, limit)
		pause := pauses.Pause(failures)
		if err != nil {
			byHost := refusal.ByHost(ctx, p.address, err)
			note(func() { p.attempts.failed(time.Now(), err, byHost) })
		}
		switch {
		case err == nil:
			note(func() { p.opened(beat) })
			opened := time.Now()
			end := beat.run(ctx, t.pulse)
			note(func() { p.attempts.ended, p.attempts.silence = time.Now(), silenceAfter(end, time.Now()) })
			if time.Since(opened) >= time.Second || beat.worked() && before.ended.IsZero() {
				failures, pause = -1, firstPause
			}
			select {
			case <-p.retry: // it was meant for an earlier pause
			default:
			}
		case secure.Refused(err):
			pause = t.afterRejection
		case measuring && !p.look().silence.closed.IsZero():
			pause = min(pause, max(firstPause, silentAttempt-time.Since(begun)))
		case !errors.Is(err, syscall.ECONNREFUSED):
			pause = max(pause, afterError)
		}
		select {
		case <-ctx.Done():
		case <-p.retry:
		case <-time.After(pause):
		}
	}
}

// dial opens a heartbeat as brokers connect. limit is how long the host may take to accept a connection.
func (m *Monitor) dial(ctx context.Context, p *probe, listener string, limit time.Duration) (*heartbeat, error) {
	ctx, cancel := context.WithTimeout(ctx, loginLimit)
	defer cancel()
	connect := func(ctx context.Context, addr string) (net.Conn, error) { return m.Env.DialWithin(ctx, addr, limit) }
	return dialHeartbeat(func() (net.Conn, error) {
		return secure.Dial(ctx, p.address, connect, func(nc net.Conn, host string) (net.Conn, error) {
			p.mu.Lock()
			p.attempts.silence, p.attempts.refused = silence{}, 0 // a broker that is slow to finish a login has not ended
			p.mu.Unlock()
			return m.Security.SecureTo(ctx, nc, listener, host)
		})
	})
}

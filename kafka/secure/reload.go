package secure

import (
	"context"
	"os"
	"time"

	"go.uber.org/zap"

	"baton/config"
	"baton/internal/sleep"
)

// watchInterval is how often Watch looks at the files.
const watchInterval = time.Minute

// expirySoon is when warnings about a certificate begin.
const expirySoon = 30 * 24 * time.Hour

// stamp identifies the content of a file without reading it.
type stamp struct {
	modified time.Time
	size     int64
}

func stampOf(name string) stamp {
	info, err := os.Stat(name) // follows links, which Kubernetes changes when a secret is renewed
	if err != nil {
		return stamp{}
	}
	return stamp{info.ModTime(), info.Size()}
}

func stampsOf(t config.TLS) [2]stamp {
	return [2]stamp{stampOf(t.KeyStore.Location), stampOf(t.TrustStore.Location)}
}

// Watch reads renewed stores until ctx ends. It compares the modification times of the files once a minute.
func (l *Listeners) Watch(ctx context.Context) {
	for {
		l.warnExpiry(time.Now())
		wait := watchInterval
		for _, x := range l.named {
			if x.missing.Load() != nil {
				wait = time.Second
			}
		}
		if !sleep.For(ctx, wait) {
			return
		}
		l.reload(false)
	}
}

// warnExpiry logs once a day which certificates expire soon.
func (l *Listeners) warnExpiry(now time.Time) {
	for _, x := range l.named {
		c := l.Certificate(x.name)
		if c == nil || c.NotAfter.Sub(now) > expirySoon || now.Sub(x.warned) < 24*time.Hour {
			continue
		}
		x.warned = now
		l.log.Warn("a TLS certificate expires soon; renew it in the key store, which Baton then reads again", zap.String("listener", x.name),
			zap.Stringer("subject", c.Subject), zap.Time("expires", c.NotAfter))
	}
}

// Reload reads all stores again. New connections use them, open ones stay as they are. If a store cannot be read, its listener continues to
// use the old ones, and the error is logged.
func (l *Listeners) Reload() { l.reload(true) }

// Update replaces the settings of the listeners and reads their stores, as Reload does. Listeners cannot be added.
func (l *Listeners) Update(settings []config.ListenerSecurity) {
	for _, s := range settings {
		if x := l.named[s.Listener]; x != nil && s.Protocol == x.protocol {
			x.settings.Store(&s)
			if tokens := l.OAuthClient(s.Listener); tokens != nil {
				tokens.Update(s.SASL.OAuth)
			}
		}
	}
	l.Reload()
}

func (l *Listeners) reload(all bool) {
	l.reloading.Lock()
	defer l.reloading.Unlock()
	for _, x := range l.named {
		before, s := x.current.Load(), x.settings.Load()
		if !x.tls() || before != nil && !all && stampsOf(s.TLS) == before.stamps {
			continue
		}
		t := s.TLS
		t.KeyStore.AnyTime = before == nil
		read, err := load(t)
		if err != nil {
			if text := err.Error(); text != x.failed && before == nil {
				x.failed = text
				x.missing.Store(&text)
			} else if text != x.failed {
				x.failed = text
				l.log.Error("cannot read renewed TLS stores, continuing with the old ones", zap.String("listener", x.name), zap.Error(err))
			}
			continue
		}
		x.failed = ""
		x.current.Store(read)
		x.missing.Store(nil)
		if c := read.certificate; c != nil && (before == nil || before.certificate == nil || !c.Leaf.Equal(before.certificate.Leaf)) {
			l.log.Info("using a renewed TLS certificate", zap.String("listener", x.name),
				zap.Stringer("subject", c.Leaf.Subject), zap.Time("expires", c.Leaf.NotAfter))
		}
	}
}

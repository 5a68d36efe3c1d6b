package security

// While operators change the brokers' own password, some brokers want the old one and some the new one. So if a broker rejects Baton's
// login, Baton tries the one that its files have now, and those that have worked before.

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"baton/config"
	"baton/internal/cached"
	"baton/kafka/sasl"
)

const (
	// filesAge is how often rejected logins and the verdict make Baton read its files, at most.
	filesAge = time.Second
	// maxFormerLogins is how many logins that have worked are kept for a listener.
	maxFormerLogins = 3
)

// ReadFilesWith sets the function that reads the configuration without applying it. It has to be called before the other methods.
func (s *Security) ReadFilesWith(load func() (*config.Config, error)) {
	if load != nil {
		s.files = &cached.Value[*config.Config]{Read: func(context.Context) (*config.Config, error) { return load() },
			Timeout: filesAge, ValidFor: cached.For(filesAge), RetryAfter: filesAge}
	}
}

// Files returns the configuration as it is on disk.
func (s *Security) Files(ctx context.Context) (*config.Config, error) {
	if s.files == nil {
		return s.env.Config(), nil
	}
	return s.files.Get(ctx)
}

// OutdateFiles makes the next call of Files read them.
func (s *Security) OutdateFiles() {
	if s.files != nil {
		s.files.Outdate()
	}
}

// formerLogins has the logins that brokers have accepted, by listener and with the latest first.
type formerLogins struct {
	mu  sync.Mutex
	all map[string][]config.SASL
}

func (f *formerLogins) note(listener string, login config.SASL) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.all == nil {
		f.all = map[string][]config.SASL{}
	}
	logins := slices.Insert(slices.DeleteFunc(f.all[listener], login.SameLogin), 0, login)
	f.all[listener] = logins[:min(len(logins), maxFormerLogins)]
}

func (f *formerLogins) of(listener string) []config.SASL {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.all[listener])
}

// otherLogins returns the logins to try after one was rejected.
func (s *Security) otherLogins(ctx context.Context, listener string, rejected config.SASL) []config.SASL {
	logins := s.former.of(listener)
	if files, err := s.Files(ctx); err == nil {
		if login := files.ListenerSecurity(listener).SASL; login.HasPassword() {
			logins = slices.Insert(slices.DeleteFunc(logins, login.SameLogin), 0, login)
		}
	}
	return slices.DeleteFunc(logins, rejected.SameLogin)
}

// logInWithPassword is SecureTo for a login with a password. If no login works, the error is that of the configured one.
func (s *Security) logInWithPassword(ctx context.Context, nc net.Conn, listener, host string, login config.SASL) (net.Conn, error) {
	attempt := func(nc net.Conn, login config.SASL) (net.Conn, error) {
		secured, err := s.stores.ClientAs(ctx, nc, listener, host, login)
		if err != nil {
			_ = nc.Close()
			return nil, err
		}
		s.former.note(listener, login)
		return secured, nil
	}
	addr := nc.RemoteAddr().String()
	secured, err := attempt(nc, login)
	if !isRejection(err) {
		return secured, err
	}
	for _, other := range s.otherLogins(ctx, listener, login) {
		again, failure := s.env.Network.Dial(ctx, addr) // a broker closes the connection after a rejection
		if failure != nil {
			break
		}
		if secured, failure = attempt(again, other); !isRejection(failure) {
			return secured, failure
		}
	}
	return nil, err
}

func isRejection(err error) bool {
	login, ok := errors.AsType[*sasl.LoginError](err)
	return ok && login.Rejected
}

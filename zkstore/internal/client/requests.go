package client

import (
	"context"
	"fmt"
	"slices"
	"time"

	"baton/internal/backoff"
	"baton/internal/sleep"
	"baton/zkstore/jute"

	"github.com/go-zookeeper/zk"
)

// znodeOf converts the result of the library's Get.
func znodeOf(data []byte, stat *zk.Stat, err error) (jute.Znode, error) {
	if err != nil {
		return jute.Znode{}, Unless(NoNode, err)
	}
	return jute.Znode{Data: data, Stat: jute.Stat(*stat), Exists: true}, nil
}

// OrRefused is for reads that continue if the server refuses one znode.
func OrRefused(n jute.Znode, err error) (jute.Znode, error) {
	if Classify(err) == Refused {
		return jute.Znode{Exists: true, Refused: err}, nil
	}
	return n, err
}

// throttledPauses follow a request that the server has throttled.
var throttledPauses = backoff.Doubling[time.Duration]{First: 10 * time.Millisecond, Max: time.Second}

// call runs one blocking request of the library so that ctx can end the wait for it. Errors carry the operation and the path. After the
// end of the session it sends nothing. A request that the server has throttled was not executed, so it is repeated until ctx is done.
func call[T any](ctx context.Context, s *Session, op, path string, f func(Library) (T, error)) (T, error) {
	for pause := throttledPauses.First; ; pause = throttledPauses.Next(pause) {
		v, err := callOnce(ctx, s, op, path, f)
		if !hasCode(err, jute.Throttled) {
			return v, err
		}
		if !sleep.For(ctx, pause) {
			return v, fmt.Errorf("%s %s: %w", op, path, ctx.Err())
		}
	}
}

func callOnce[T any](ctx context.Context, s *Session, op, path string, f func(Library) (T, error)) (T, error) {
	var zero T
	if s.Ended() {
		return zero, s.Err()
	}
	type answer struct {
		v   T
		err error
	}
	ch := make(chan answer, 1)
	issued := time.Now()
	go func() {
		v, err := f(s.Library)
		ch <- answer{v, err}
	}()
	var a answer
	select {
	case a = <-ch:
	case <-ctx.Done():
		return zero, fmt.Errorf("%s %s: %w", op, path, ctx.Err())
	}
	s.cfg.Metrics.RequestLatency(time.Since(issued))
	if a.err == nil {
		return a.v, nil
	}
	a.err = explained(a.err)
	if Classify(a.err) == Ended {
		// The server reports the expiry on a live connection, before the library notices it.
		s.end("expired")
		go s.closeConn()
	}
	if s.Ended() && Classify(a.err) != Refused {
		return a.v, fmt.Errorf("%s %s: %w", op, path, s.Err())
	}
	return a.v, fmt.Errorf("%s %s: %w", op, path, a.err)
}

// retryCall is call for requests that may be repeated. It waits for a reconnect and repeats the request until the server answers,
// the session ends or ctx is done.
func retryCall[T any](ctx context.Context, s *Session, op, path string, f func(Library) (T, error)) (T, error) {
	for {
		v, err := call(ctx, s, op, path, f)
		if ctx.Err() != nil {
			return v, err
		}
		if c := Classify(err); c != NotSent && c != Unknown {
			return v, err
		}
		if werr := s.WaitConnected(ctx); werr != nil {
			return v, fmt.Errorf("%s %s: %w", op, path, werr)
		}
	}
}

// Read reads a znode. It is no error if that does not exist.
func (s *Session) Read(ctx context.Context, path string) (jute.Znode, error) {
	return retryCall(ctx, s, "get", path, func(c Library) (jute.Znode, error) {
		n, err := znodeOf(c.Get(s.cfg.Chroot.Abs(path)))
		return s.saw(path, n), err
	})
}

// saw passes a znode to Config.Saw, and returns it.
func (s *Session) saw(path string, n jute.Znode) jute.Znode {
	if n.Exists && s.cfg.Saw != nil {
		s.cfg.Saw(path, n.Stat)
	}
	return n
}

// ReadAbs is Read for a znode outside of the chroot.
func (s *Session) ReadAbs(ctx context.Context, abs string) (jute.Znode, error) {
	return retryCall(ctx, s, "get", abs, func(c Library) (jute.Znode, error) { return znodeOf(c.Get(abs)) })
}

// List returns the names of a znode's children in any order, and none if it does not exist.
func (s *Session) List(ctx context.Context, path string) ([]string, error) {
	names, err := retryCall(ctx, s, "list", path, func(c Library) ([]string, error) {
		names, _, err := c.Children(s.cfg.Chroot.Abs(path))
		return names, err
	})
	return names, Unless(NoNode, err)
}

// Has reports whether a znode exists, without transferring its content.
func (s *Session) Has(ctx context.Context, path string) (bool, error) {
	return retryCall(ctx, s, "exists", path, func(c Library) (bool, error) {
		exists, _, err := c.Exists(s.cfg.Chroot.Abs(path))
		return exists, err
	})
}

// CatchUp makes the connected server catch up with the leader of the ensemble.
func (s *Session) CatchUp(ctx context.Context) error {
	_, err := retryCall(ctx, s, "sync", "/", func(c Library) (string, error) { return c.Sync(s.cfg.Chroot.Abs("/")) })
	return err
}

// Transact sends a transaction once; its outcome may be unknown.
func (s *Session) Transact(ctx context.Context, what string, ops []jute.MultiOp) ([]Result, error) {
	res, err := call(ctx, s, "multi", what, func(c Library) ([]Result, error) { return c.Multi(ops...) })
	if i := slices.IndexFunc(res, func(r Result) bool { return r.stat != nil }); i >= 0 && i < len(ops) {
		s.clock.wrote(res[i].stat.Mtime)
		path := jute.NewDecoder(ops[i].Request.Append(make([]byte, 0, 256))).String() // each request begins with its path
		s.saw(s.cfg.Chroot.Relative(path), jute.Znode{Stat: *res[i].stat, Exists: true})
	}
	return res, err
}

// Write sends an operation until the server answers. After a lost reply, an error may be caused by the first attempt, which was
// applied.
func (s *Session) Write(ctx context.Context, verb, path string, op jute.MultiOp) error {
	_, err := retryCall(ctx, s, verb, path, func(c Library) ([]Result, error) { return c.Multi(op) })
	return err
}

// CreateAbs creates a znode, and repeats that like Write. Its path includes the chroot, so that it can create the chroot itself.
func (s *Session) CreateAbs(ctx context.Context, abs string, data []byte, flags int32, acl []jute.ACL) error {
	_, err := retryCall(ctx, s, "create", abs, func(c Library) (string, error) { return c.Create(abs, data, flags, libraryACL(acl)) })
	return err
}

// ReadACL reads the ACL of a znode.
func (s *Session) ReadACL(ctx context.Context, path string) ([]jute.ACL, error) {
	return s.readACL(ctx, path, s.cfg.Chroot.Abs(path))
}

// ReadACLAbs is ReadACL for a znode outside of the chroot.
func (s *Session) ReadACLAbs(ctx context.Context, abs string) ([]jute.ACL, error) {
	return s.readACL(ctx, abs, abs)
}

func (s *Session) readACL(ctx context.Context, path, abs string) ([]jute.ACL, error) {
	return retryCall(ctx, s, "getAcl", path, func(c Library) (acl []jute.ACL, err error) {
		found, _, err := c.GetACL(abs)
		for _, a := range found {
			acl = append(acl, jute.ACL(a))
		}
		return acl, err
	})
}

// WriteACL replaces the ACL of a znode.
func (s *Session) WriteACL(ctx context.Context, path string, acl []jute.ACL) error {
	return s.writeACL(ctx, path, s.cfg.Chroot.Abs(path), acl)
}

// WriteACLAbs is WriteACL for a znode outside of the chroot.
func (s *Session) WriteACLAbs(ctx context.Context, abs string, acl []jute.ACL) error {
	return s.writeACL(ctx, abs, abs, acl)
}

func (s *Session) writeACL(ctx context.Context, path, abs string, acl []jute.ACL) error {
	_, err := retryCall(ctx, s, "setAcl", path, func(c Library) (*zk.Stat, error) { return c.SetACL(abs, libraryACL(acl), -1) })
	return err
}

func libraryACL(acl []jute.ACL) (out []zk.ACL) {
	for _, a := range acl {
		out = append(out, zk.ACL(a))
	}
	return out
}

package zkstore

import (
	"context"
	"time"

	"baton/internal/parallel"
	"baton/internal/sleep"
	"baton/zkstore/internal/client"
)

// znode is a znode that was read.
type znode = client.Znode

// getter reads a znode, with or without a watch.
type getter func(ctx context.Context, path string) (znode, error)

// content decodes a znode. It returns the zero value if that does not exist, and an error if it was refused or is invalid.
func content[T any](n znode, decode func([]byte) (T, error)) (v T, err error) {
	if !n.Exists || n.Refused != nil {
		return v, n.Refused
	}
	return decode(n.Data)
}

// getAll reads znodes one by one, many at a time. Some may be refused.
func (s *Session) getAll(ctx context.Context, paths []string, get getter) ([]znode, error) {
	return parallel.Collect(ctx, s.cfg.reads(), paths, func(ctx context.Context, path string) (znode, error) {
		return client.OrRefused(get(ctx, path))
	})
}

// children returns the sorted names of a znode's children, none if it does not exist.
func (s *Session) children(ctx context.Context, path string) ([]string, error) {
	return sorted(s.conn.List(ctx, path))
}

// childrenW is children with a watch of the list.
func (s *Session) childrenW(ctx context.Context, path string) ([]string, error) {
	return sorted(s.conn.WatchList(ctx, path))
}

func sorted(names []string, err error) ([]string, error) {
	sortNames(names)
	return names, err
}

// watchChildren is watchLoop for the names of a znode's children.
func (s *Session) watchChildren(ctx context.Context, path string, f func(names []string) error) error {
	wake, cancel := s.conn.WakeOn(path, false)
	defer cancel()
	return s.conn.WatchLoop(ctx, wake, 0, func(bool) error {
		names, err := s.childrenW(ctx, path)
		if err != nil {
			return err
		}
		return f(names)
	})
}

// serveChildren is watchChildren until the session ends. It passes errors to report and begins again.
func (s *Session) serveChildren(path string, f func(names []string) error, report func(error)) {
	for !s.conn.Ended() {
		if err := s.watchChildren(s.conn.Life(), path, f); !s.conn.Ended() {
			report(err)
			sleep.For(s.conn.Life(), time.Second)
		}
	}
}

func mapped[In, Out any](in []In, f func(In) Out) []Out {
	out := make([]Out, len(in))
	for i, v := range in {
		out[i] = f(v)
	}
	return out
}

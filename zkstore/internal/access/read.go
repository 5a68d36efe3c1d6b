package access

import (
	"context"
	"time"

	"baton/internal/parallel"
	"baton/internal/sleep"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// Getter reads a znode, with or without a watch.
type Getter func(ctx context.Context, path string) (jute.Znode, error)

// GetAll reads znodes one by one, many at a time. Some may be refused.
func (tr *Tree) GetAll(ctx context.Context, paths []string, get Getter) ([]jute.Znode, error) {
	return parallel.Collect(ctx, tr.Reads, paths, func(ctx context.Context, path string) (jute.Znode, error) {
		return client.OrRefused(get(ctx, path))
	})
}

// Children returns the sorted names of a znode's children, none if it does not exist.
func (tr *Tree) Children(ctx context.Context, path string) ([]string, error) {
	return sorted(tr.Conn.List(ctx, path))
}

// WatchedChildren is Children with a watch of the list.
func (tr *Tree) WatchedChildren(ctx context.Context, path string) ([]string, error) {
	return sorted(tr.Conn.WatchList(ctx, path))
}

func sorted(names []string, err error) ([]string, error) {
	znode.SortNames(names)
	return names, err
}

// WatchChildren is watchLoop for the names of a znode's children.
func (tr *Tree) WatchChildren(ctx context.Context, path string, f func(names []string) error) error {
	wake, cancel := tr.Conn.WakeOn(path, false)
	defer cancel()
	return tr.Conn.WatchLoop(ctx, wake, 0, func(bool) error {
		names, err := tr.WatchedChildren(ctx, path)
		if err != nil {
			return err
		}
		return f(names)
	})
}

// ServeChildren is WatchChildren until the session ends. It passes errors to report and begins again.
func (tr *Tree) ServeChildren(path string, f func(names []string) error, report func(error)) {
	for !tr.Conn.Ended() {
		if err := tr.WatchChildren(tr.Conn.Life(), path, f); !tr.Conn.Ended() {
			report(err)
			sleep.For(tr.Conn.Life(), time.Second)
		}
	}
}

// ReadOwn reads and decodes a znode; see DecodeOwnZnode.
func ReadOwn[T any](ctx context.Context, tr *Tree, path string, decode func([]byte) (T, error)) (v T, n jute.Znode, err error) {
	if n, err = client.OrRefused(tr.Conn.Read(ctx, path)); err == nil {
		v, err = znode.DecodeOwnZnode(path, n, decode)
	}
	return v, n, err
}

// ListOwn lists a directory. It returns an *unreadableError if that is forbidden.
func (tr *Tree) ListOwn(ctx context.Context, dir string) ([]string, error) {
	names, err := tr.Children(ctx, dir)
	if client.Classify(err) == client.Refused {
		return nil, znode.Unreadable(dir, err)
	}
	return names, err
}

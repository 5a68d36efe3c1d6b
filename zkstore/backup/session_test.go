package backup_test

import (
	"cmp"
	"context"
	"testing"

	"baton/zkstore"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/znode"
)

// session lets a test write znodes as another client would.
type session struct {
	*zkstore.Session
	tree *access.Tree
	conn *client.Session
}

func connect(ctx context.Context, cfg zkstore.Config) (*session, error) {
	s, err := zkstore.Connect(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return &session{s, s.Marks.Tree(), s.Marks.Tree().Conn}, nil
}

// write creates or overwrites a znode, as another client would.
func write(t *testing.T, s *session, path, data string) {
	t.Helper()
	if err := s.tree.Ensure(t.Context(), s.tree.Abs(cmp.Or(znode.ParentOf(path), "/"))); err != nil {
		t.Fatal(err)
	}
	err := s.tree.CreateAbs(t.Context(), s.tree.Abs(path), []byte(data))
	if client.Classify(err) == client.NodeExists {
		err = s.conn.Write(t.Context(), "set", path, s.tree.OpSet(path, []byte(data), -1))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func erase(t *testing.T, s *session, path string) {
	t.Helper()
	if err := s.tree.Remove(t.Context(), path); err != nil {
		t.Fatal(err)
	}
}

package sim

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/testbed/judge"
	"baton/testbed/simbroker"
	"baton/zkstore"
)

// tree is the content of persistent znodes, by their paths.
type tree map[string][]byte

func (w *world) withStore(ctx context.Context, use func(*zkstore.Session) error) error {
	s, err := zkstore.Connect(ctx, zkstore.Config{Servers: []string{zooKeeper + ":2181"}, SessionTimeout: 10 * time.Second,
		Dialer: simbroker.ZooKeeperDialer(w.net.Host(client))})
	if err != nil {
		return err
	}
	defer s.Close()
	return use(s)
}

func (w *world) readTree(ctx context.Context) (tree, error) {
	conn, err := w.connectZooKeeper(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	all := tree{}
	for queue := []string{"/"}; len(queue) > 0; queue = queue[1:] {
		data, stat, err := conn.Get(queue[0])
		children, _, listErr := conn.Children(queue[0])
		switch err = errors.Join(err, listErr); {
		case errors.Is(err, zk.ErrNoNode):
		case err != nil:
			return nil, judge.C.Errorf("copying %s: %w", queue[0], err)
		case stat.EphemeralOwner == 0 && queue[0] != "/zookeeper":
			all[queue[0]] = data
			for _, name := range children {
				queue = append(queue, path.Join(queue[0], name))
			}
		}
	}
	return all, nil
}

// writeTree changes the tree into a copy, as tools do that copy znodes.
func (w *world) writeTree(ctx context.Context, backup tree) error {
	now, err := w.readTree(ctx)
	if err != nil {
		return err
	}
	conn, err := w.connectZooKeeper(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Set("/controller_epoch", backup["/controller_epoch"], -1) // first, because the history dates each change by it
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(now))) {
		if _, stays := backup[name]; !stays && err == nil {
			err = conn.Delete(name, -1)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(backup)) {
		switch data, exists := now[name]; {
		case err != nil:
		case !exists:
			_, err = conn.Create(name, backup[name], 0, zk.WorldACL(zk.PermAll))
		case !slices.Equal(data, backup[name]):
			_, err = conn.Set(name, backup[name], -1)
		}
	}
	return err
}

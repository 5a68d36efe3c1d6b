package zkstore

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/epoch"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

// tree replaces the client library by znodes in memory, with scripted faults. Other tests check the same cases against a server.
type tree struct {
	mu     sync.Mutex
	zxid   int64
	nodes  map[string]*treeNode
	multis []int // sizes, the check included
	// lose is called before each multi: "before" and "after" lose the answer without and with the multi applied.
	lose func(n int) string
	// unreadable has the errors of reads, by path.
	unreadable map[string]error
	// unwritable has the errors of operations in multis, by path.
	unwritable map[string]error
	// fail is called before each request. The request is not executed if it returns an error.
	fail func(op jute.Op, path string) error
	// watches counts the requests that set a watch, by path. The tree sends no events, as if each watch were lost.
	watches map[string]int
	syncs   int
}

type treeNode struct {
	data []byte
	stat zk.Stat
}

func (t *tree) put(path, data string) *treeNode {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.zxid++
	n := t.nodes[path]
	if n == nil {
		n = &treeNode{stat: zk.Stat{Czxid: t.zxid, Version: -1}}
		t.nodes[path] = n
	}
	n.data, n.stat.Mzxid = []byte(data), t.zxid
	n.stat.Version++
	return n
}

// treeSession is the id of the session with a tree.
const treeSession = 7

// failure needs t.mu.
func (t *tree) failure(op jute.Op, path string) error {
	if t.fail != nil {
		if err := t.fail(op, path); err != nil {
			return err
		}
	}
	return t.unreadable[path]
}

func (t *tree) watch(path string) {
	t.change(func() { t.watches[path]++ })
}

// change calls f while no request is executed.
func (t *tree) change(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f()
}

func (t *tree) Get(path string) ([]byte, *zk.Stat, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.failure(jute.OpGetData, path); err != nil {
		return nil, &zk.Stat{}, err
	}
	n := t.nodes[path]
	if n == nil {
		return nil, &zk.Stat{}, zk.ErrNoNode
	}
	stat := n.stat
	return slices.Clone(n.data), &stat, nil
}

func (t *tree) GetW(path string) ([]byte, *zk.Stat, <-chan zk.Event, error) {
	t.watch(path)
	d, s, err := t.Get(path)
	return d, s, nil, err
}

func (t *tree) Exists(path string) (bool, *zk.Stat, error) {
	_, s, err := t.Get(path)
	return err == nil, s, client.Unless(client.NoNode, err)
}

func (t *tree) ExistsW(path string) (bool, *zk.Stat, <-chan zk.Event, error) {
	t.watch(path)
	ok, s, err := t.Exists(path)
	return ok, s, nil, err
}

func (t *tree) Children(path string) ([]string, *zk.Stat, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.failure(jute.OpGetChildren, path); err != nil {
		return nil, nil, err
	}
	var out []string
	for p := range t.nodes {
		if znode.ParentOf(p) == path {
			out = append(out, znode.LastElement(p))
		}
	}
	return out, &zk.Stat{}, nil
}

func (t *tree) ChildrenW(path string) ([]string, *zk.Stat, <-chan zk.Event, error) {
	t.watch(path)
	c, s, err := t.Children(path)
	return c, s, nil, err
}

func (t *tree) Create(path string, data []byte, flags int32, _ []zk.ACL) (string, error) {
	_, err := t.Multi(jute.MultiOp{Op: jute.OpCreate, Request: &jute.CreateRequest{Path: path, Data: data, Flags: flags}})
	return path, err
}

func (t *tree) GetACL(string) ([]zk.ACL, *zk.Stat, error) {
	return zk.WorldACL(zk.PermAll), &zk.Stat{}, nil
}

func (t *tree) SetACL(string, []zk.ACL, int32) (*zk.Stat, error) { return &zk.Stat{}, nil }

func (t *tree) Sync(path string) (_ string, err error) {
	t.change(func() { t.syncs, err = t.syncs+1, t.failure(jute.OpSync, path) })
	return path, err
}

func (t *tree) Close() {}

func (t *tree) Multi(request ...jute.MultiOp) ([]client.Result, error) {
	var sent jute.MultiRequest // as a server would decode it
	if err := jute.Unmarshal((&jute.MultiRequest{Ops: request}).Append(nil), &sent); err != nil {
		return nil, err
	}
	ops := sent.Ops
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.failure(jute.OpMulti, ""); err != nil {
		return nil, err
	}
	t.multis = append(t.multis, len(ops))
	fate := ""
	if t.lose != nil {
		fate = t.lose(len(t.multis))
	}
	if fate == "before" {
		return nil, zk.ErrConnectionClosed
	}
	res := make([]client.Result, len(ops))
	made := map[string]bool{}
	for i, op := range ops {
		if err := t.check(op, made); err != nil {
			res[i].Err = err
			return res, err
		}
	}
	t.zxid++
	for i, op := range ops {
		res[i].Version = t.apply(op)
	}
	if fate == "after" {
		return nil, zk.ErrConnectionClosed
	}
	return res, nil
}

// check returns the error of an operation. made has whether earlier operations of the multi have created or deleted a znode.
func (t *tree) check(op jute.MultiOp, made map[string]bool) error {
	exists := func(path string) bool {
		is, changed := made[path]
		return is || !changed && t.nodes[path] != nil
	}
	versioned := func(path string, version int32) error {
		switch n := t.nodes[path]; {
		case !exists(path):
			return zk.ErrNoNode
		case version >= 0 && !made[path] && n.stat.Version != version:
			return zk.ErrBadVersion
		}
		return t.unwritable[path]
	}
	switch o := op.Request.(type) {
	case *jute.SetDataRequest:
		err := versioned(o.Path, o.Version)
		made[o.Path] = err == nil
		return err
	case *jute.PathVersionRequest:
		err := versioned(o.Path, o.Version)
		if err != nil || op.Op != jute.OpDelete {
			return err
		}
		for p := range t.nodes {
			if znode.ParentOf(p) == o.Path && exists(p) {
				return zk.ErrNotEmpty
			}
		}
		made[o.Path] = false
	case *jute.CreateRequest:
		if dir := znode.ParentOf(o.Path); dir != "" && !exists(dir) {
			return zk.ErrNoNode
		}
		if exists(o.Path) {
			return zk.ErrNodeExists
		}
		made[o.Path] = true
		return t.unwritable[o.Path]
	}
	return nil
}

// apply returns the version of a znode that is set.
func (t *tree) apply(op jute.MultiOp) int32 {
	switch o := op.Request.(type) {
	case *jute.SetDataRequest:
		n := t.nodes[o.Path]
		n.data, n.stat.Mzxid = o.Data, t.zxid
		n.stat.Version++
		return n.stat.Version
	case *jute.PathVersionRequest:
		if op.Op == jute.OpDelete {
			delete(t.nodes, o.Path)
		}
	case *jute.CreateRequest:
		if o.Flags&zk.FlagSequence != 0 {
			o = &jute.CreateRequest{Path: fmt.Sprintf("%s%010d", o.Path, t.zxid), Data: o.Data}
		}
		t.nodes[o.Path] = &treeNode{data: o.Data, stat: zk.Stat{Czxid: t.zxid, Mzxid: t.zxid}}
		if o.Flags&zk.FlagEphemeral != 0 {
			t.nodes[o.Path].stat.EphemeralOwner = treeSession
		}
	}
	return 0
}

// newTree returns a store over a tree whose fence is version 0 of /controller_epoch.
func newTree(t *testing.T, cfg Config, paths ...string) (*tree, *Store) {
	t.Helper()
	tr := &tree{nodes: map[string]*treeNode{}, watches: map[string]int{}}
	for _, p := range append([]string{znode.PathControllerEpoch}, paths...) {
		for i := 1; i < len(p); i++ {
			if p[i] == '/' && tr.nodes[p[:i]] == nil {
				tr.put(p[:i], "")
			}
		}
		data := ""
		if strings.HasSuffix(p, "/state") {
			data = string(znode.EncodeState(stateOf(3, 0, 3)))
		}
		tr.put(p, data)
	}
	tr.nodes[znode.PathControllerEpoch].data = []byte("5")
	cfg.Servers = []string{"unused:1"}
	cfg.Dialer = func(string, string, time.Duration) (net.Conn, error) {
		return nil, errors.New("a tree has no side connections")
	}
	cfg, err := cfg.withDefaults()
	if err != nil {
		t.Fatal(err)
	}
	s := newSession(cfg)
	s.conn = client.New(cfg.forClient())
	s.conn.Library, s.tree.Conn = tr, s.conn
	if err := s.conn.Established(treeSession, cfg.SessionTimeout); err != nil {
		t.Fatal(err)
	}
	s.conn.OnEvent(zk.Event{Type: zk.EventSession, State: zk.StateHasSession})
	t.Cleanup(s.Close)
	return tr, s.Store(epoch.Fence{Epoch: 5, Version: 0})
}

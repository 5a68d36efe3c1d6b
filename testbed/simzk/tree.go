package simzk

import (
	"maps"
	"slices"
	"strings"

	"baton/zkstore/jute"
)

// containerOwner is the ephemeralOwner of containers, as in ZooKeeper.
const containerOwner = -1 << 63

// znode is one znode. The content of data and acl never changes, so the copy of a follower can share them.
type znode struct {
	data                       []byte
	acl                        []jute.ACL
	czxid, mzxid, pzxid        int64
	ctime, mtime               int64
	version, creates, aversion int32
	owner                      int64
	children                   map[string]struct{}
}

// stat returns the znode's Stat. As in ZooKeeper, cversion is the number of created children plus that of deleted ones. Only the first number is
// stored; the second one is the difference to the number of children.
func (n *znode) stat() jute.Stat {
	children := int32(len(n.children))
	owner := n.owner
	if owner == containerOwner {
		owner = 0 // clients do not see that it is a container
	}
	return jute.Stat{
		Czxid: n.czxid, Mzxid: n.mzxid, Pzxid: n.pzxid, Ctime: n.ctime, Mtime: n.mtime,
		Version: n.version, Cversion: 2*n.creates - children, Aversion: n.aversion,
		EphemeralOwner: owner, DataLength: int32(len(n.data)), NumChildren: children,
	}
}

// ephemeral reports whether the znode belongs to a session.
func (n *znode) ephemeral() bool { return n.owner != 0 && n.owner != containerOwner }

// childNames is never nil, which would be encoded as null.
func (n *znode) childNames() []string {
	return append([]string{}, slices.Sorted(maps.Keys(n.children))...)
}

// tree is the data of one server: of the leader, or of a follower that lags (follower.go).
type tree struct {
	nodes        map[string]*znode
	zxid         int64
	ephemerals   map[int64]map[string]struct{}
	containers   map[string]struct{}
	dataWatches  watchTable // also watches for existence
	childWatches watchTable
	size         int64 // of all paths and data, in bytes
}

func newTree() *tree {
	t := &tree{
		nodes: map[string]*znode{}, ephemerals: map[int64]map[string]struct{}{}, containers: map[string]struct{}{},
		dataWatches: newWatchTable(), childWatches: newWatchTable(),
	}
	for _, p := range builtIn {
		t.nodes[p] = &znode{data: []byte{}, acl: jute.WorldACL()}
		if p != "/" {
			t.nodes[parent(p)].addChild(base(p))
		}
	}
	t.nodes["/zookeeper/config"].acl = []jute.ACL{{Perms: jute.PermRead, Scheme: "world", ID: "anyone"}}
	t.nodes["/zookeeper/config"].aversion = -1
	return t
}

func (n *znode) addChild(name string) {
	if n.children == nil {
		n.children = map[string]struct{}{}
	}
	n.children[name] = struct{}{}
}

// get returns a znode, nil if it does not exist. The empty path is the root, as in ZooKeeper.
func (t *tree) get(path string) *znode {
	if path == "" {
		path = "/"
	}
	return t.nodes[path]
}

// parent returns the parent of an absolute path. That of the root is the root.
func parent(path string) string {
	if i := strings.LastIndexByte(path, '/'); i > 0 {
		return path[:i]
	}
	return "/"
}

func base(path string) string { return path[strings.LastIndexByte(path, '/')+1:] }

// Change is the change of one znode in a Txn.
type Change struct {
	Op      jute.Op // OpCreate, OpDelete, OpSetData or OpSetACL
	Path    string
	Data    []byte
	ACL     []jute.ACL
	Owner   int64 // session id of a created ephemeral znode
	Version int32 // after OpSetData or OpSetACL

	// The ACLs of the znode and its parent at the time of the change. Clients without read permission get no event.
	acl, parentACL []jute.ACL
}

// Check is a successful version check of a multi.
type Check struct {
	Path    string
	Version int32 // -1: any; the znode exists
}

// Txn is the transaction of one zxid. It has no changes if it creates a session, ends one without ephemeral znodes, or is a write that failed.
type Txn struct {
	Zxid    int64
	Time    int64 // ms since 1970
	Session int64
	Op      jute.Op // of the request, OpCreateSession or OpCloseSession
	Failed  bool
	Changes []Change
	Checks  []Check
}

// apply makes the changes of a validated transaction and triggers the watches.
func (t *tree) apply(x *Txn) {
	for i := range x.Changes {
		t.change(x, &x.Changes[i])
	}
	t.commit(x)
}

// commit triggers the watches of a transaction whose changes the tree already has.
func (t *tree) commit(x *Txn) {
	t.zxid = x.Zxid
	for i := range x.Changes {
		t.triggerWatches(&x.Changes[i])
	}
}

func (t *tree) change(x *Txn, c *Change) {
	switch c.Op {
	case jute.OpCreate:
		t.create(x, c)
	case jute.OpDelete:
		t.remove(x, c)
	case jute.OpSetData:
		n := t.nodes[c.Path]
		t.size += int64(len(c.Data) - len(n.data))
		n.data, n.version, n.mzxid, n.mtime = c.Data, c.Version, x.Zxid, x.Time
		c.acl = n.acl
	case jute.OpSetACL:
		n := t.nodes[c.Path]
		n.acl, n.aversion = c.ACL, c.Version
	}
}

func (t *tree) create(x *Txn, c *Change) {
	p := t.nodes[parent(c.Path)]
	p.addChild(base(c.Path))
	p.creates++
	p.pzxid = x.Zxid
	t.nodes[c.Path] = &znode{data: c.Data, acl: c.ACL, owner: c.Owner, czxid: x.Zxid, mzxid: x.Zxid, pzxid: x.Zxid,
		ctime: x.Time, mtime: x.Time}
	c.acl, c.parentACL = c.ACL, p.acl
	t.index(c.Path, c.Owner)
	t.size += int64(len(c.Path) + len(c.Data))
}

// index adds a path to the ephemeral znodes of its session, or to the containers.
func (t *tree) index(path string, owner int64) {
	switch {
	case owner == containerOwner:
		t.containers[path] = struct{}{}
	case owner != 0:
		if t.ephemerals[owner] == nil {
			t.ephemerals[owner] = map[string]struct{}{}
		}
		t.ephemerals[owner][path] = struct{}{}
	}
}

func (t *tree) unindex(path string, owner int64) {
	switch {
	case owner == containerOwner:
		delete(t.containers, path)
	case owner != 0:
		delete(t.ephemerals[owner], path)
		if len(t.ephemerals[owner]) == 0 {
			delete(t.ephemerals, owner)
		}
	}
}

func (t *tree) remove(x *Txn, c *Change) {
	p, n := t.nodes[parent(c.Path)], t.nodes[c.Path]
	delete(p.children, base(c.Path))
	p.pzxid = x.Zxid
	c.acl, c.parentACL = n.acl, p.acl
	delete(t.nodes, c.Path)
	t.unindex(c.Path, n.owner)
	t.size -= int64(len(c.Path) + len(n.data))
}

// triggerWatches sends the events of one change in ZooKeeper's order: those of the znode, then those of its parent.
func (t *tree) triggerWatches(c *Change) {
	switch c.Op {
	case jute.OpCreate:
		t.dataWatches.trigger(c.Path, jute.EventCreated, c.acl, nil)
		t.childWatches.trigger(parent(c.Path), jute.EventChildrenChanged, c.parentACL, nil)
	case jute.OpDelete:
		// A connection that watches both data and children gets one event for the deletion.
		notified := t.dataWatches.trigger(c.Path, jute.EventDeleted, c.acl, nil)
		t.childWatches.trigger(c.Path, jute.EventDeleted, c.acl, notified)
		t.childWatches.trigger(parent(c.Path), jute.EventChildrenChanged, c.parentACL, nil)
	case jute.OpSetData:
		t.dataWatches.trigger(c.Path, jute.EventDataChanged, c.acl, nil)
	}
}

// undoRecord has the state before a change, in case a later operation of the same multi fails.
type undoRecord struct {
	op         jute.Op
	path       string
	node       *znode
	oldNode    znode
	parent     *znode
	creates    int32
	pzxid      int64
	treeSize   int64
	indexOwner int64
}

// saveForUndo returns the state that a change is about to modify.
func (t *tree) saveForUndo(c *Change) undoRecord {
	s := undoRecord{op: c.Op, path: c.Path, node: t.nodes[c.Path], parent: t.nodes[parent(c.Path)], treeSize: t.size}
	if s.node != nil {
		s.oldNode, s.indexOwner = *s.node, s.node.owner
	} else {
		s.indexOwner = c.Owner
	}
	s.creates, s.pzxid = s.parent.creates, s.parent.pzxid
	return s
}

func (t *tree) undo(s undoRecord) {
	t.size = s.treeSize
	switch s.op {
	case jute.OpCreate:
		delete(t.nodes, s.path)
		delete(s.parent.children, base(s.path))
		t.unindex(s.path, s.indexOwner)
		s.parent.creates, s.parent.pzxid = s.creates, s.pzxid
	case jute.OpDelete:
		t.nodes[s.path] = s.node
		s.parent.addChild(base(s.path))
		t.index(s.path, s.indexOwner)
		s.parent.pzxid = s.pzxid
	default:
		*s.node = s.oldNode
	}
}

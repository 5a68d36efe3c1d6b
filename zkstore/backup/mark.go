package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"baton/internal/ordered"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// This file notices that ZooKeeper has returned with older data. The server's zxid is not enough for that, because an ensemble raises it
// with each election. It then accepts all its clients again, even with their sessions. So Baton also compares some znodes: those that
// count events, and the topic or partition state with the newest change that it knows. A tool that copies znodes gives all of them new
// zxids. Then only the contents show it: no controller ever lowers the controller epoch or the block of producer ids.

// Mark says which cluster a tree had, and how far it had come.
type Mark struct {
	ClusterID string    `json:"cluster_id"` // empty: there is none
	Seen      time.Time `json:"seen"`
	Zxid      int64     `json:"zxid"`
	Topics    int       `json:"topics"`
	Brokers   []int32   `json:"brokers"` // the registered ones
	Epoch     int32     `json:"controller_epoch"`
	// NextProducerID is the first id that no broker has been given.
	NextProducerID int64 `json:"next_producer_id"`
	// Restored is the time of the last restore that a Baton has made or noticed.
	Restored time.Time           `json:"restored,omitzero"`
	Znodes   map[string]progress `json:"znodes"`
	// Running has the addresses of the brokers whose processes ran when a Baton last knew. ReadMark leaves it empty.
	Running map[int32]string `json:"running,omitempty"`

	Unfinished bool `json:"-"` // a restore has begun, and has not ended
	BadID      bool `json:"-"` // /cluster/id is unreadable, so it proves nothing
}

// progress has the numbers of a znode that never decrease.
type progress struct {
	Czxid   int64 `json:"czxid"`
	Mzxid   int64 `json:"mzxid"`
	Version int32 `json:"version"`
	Created int64 `json:"children_created"`
}

func progressOf(s jute.Stat) progress {
	return progress{s.Czxid, s.Mzxid, s.Version, (int64(s.Cversion) + int64(s.NumChildren)) / 2} // Cversion counts deletions, too
}

// follows reports whether a znode can have come from an earlier state.
func (p progress) follows(old progress) bool {
	if p.Czxid != old.Czxid {
		return p.Czxid >= old.Mzxid
	}
	return p.Created >= old.Created && (p.Mzxid == old.Mzxid || p.Mzxid > old.Mzxid && p.Version > old.Version)
}

// counters are the znodes whose versions or children count what happens in a cluster.
var counters = []string{znode.PathControllerEpoch, znode.PathProducerIDs, znode.PathBrokerSequence, znode.PathTopics, znode.PathBrokerIDs,
	znode.PathDeleteTopics, znode.PathConfigChanges, "/kafka-acl-changes", "/kafka-acl-extended-changes"}

// Marks reads how far the tree has come, and compares that with earlier marks. Its methods may be called from any goroutine.
type Marks struct {
	tree    *access.Tree
	isBaton func(id int32) bool
	trail   trail
}

// NewMarks returns the marks of a session. isBaton reports whether a registration in /brokers/ids is known to be that of a Baton.
func NewMarks(tree *access.Tree, isBaton func(id int32) bool) *Marks {
	return &Marks{tree: tree, isBaton: isBaton}
}

// ReadMark reads how far the tree has come. It writes nothing, and needs no chroot to exist.
func (ms *Marks) ReadMark(ctx context.Context) (Mark, error) {
	paths := append([]string{znode.PathClusterID, znode.PathLastRestore}, counters...)
	read, err := ms.tree.GetAll(ctx, paths, ms.tree.Conn.Read)
	if err != nil {
		return Mark{}, err
	}
	at := func(path string) jute.Znode { return read[slices.Index(paths, path)] }
	m := Mark{Seen: time.Now().UTC(), Zxid: ms.tree.Conn.Seen(), Topics: int(at(znode.PathTopics).Stat.NumChildren),
		Znodes: map[string]progress{}}
	for _, path := range counters {
		if n := at(path); n.Exists && n.Refused == nil {
			m.Znodes[path] = progressOf(n.Stat)
		}
	}
	m.ClusterID, err = znode.Content(at(znode.PathClusterID), znode.DecodeClusterID)
	m.Unfinished = string(at(znode.PathClusterID).Data) == unfinishedID
	m.BadID = err != nil && !m.Unfinished
	// Those that use these znodes report them if they are invalid.
	m.Epoch, _ = znode.Content(at(znode.PathControllerEpoch), znode.DecodeEpoch)
	m.NextProducerID, _ = znode.NextBlock(at(znode.PathProducerIDs).Data, 0)
	last, _ := znode.Content(at(znode.PathLastRestore), znode.DecodeRecord[znode.LastRestore])
	m.Restored = last.When
	names, err := ms.tree.Children(ctx, znode.PathBrokerIDs)
	for _, name := range names {
		if id, ok := znode.ParseID(name); ok && !ms.isBaton(id) {
			m.Brokers = append(m.Brokers, id)
		}
	}
	return m, client.Unless(client.Refused, err)
}

// statReader reads from one server.
type statReader interface {
	Stats(paths []string) (znodes []jute.Znode, zxid int64, err error)
	CatchUp() error
}

// whyBehind returns the proof that a tree lacks changes which the mark has, "" if there is none. A server that only lags has them after
// a sync.
func (m Mark) whyBehind(server statReader) (string, error) {
	wanted := map[string]bool{"/": true}
	for path := range m.Znodes {
		for ; strings.HasPrefix(path, "/"); path = znode.ParentOf(path) {
			wanted[path] = true
		}
	}
	paths := ordered.Keys(wanted)
	slices.Reverse(paths) // a parent is read after its child, so it shows the child's deletion
	for syncs := 0; ; syncs++ {
		read, zxid, err := server.Stats(paths)
		if err != nil {
			return "", err
		}
		why := m.compare(zxid, func(path string) jute.Znode { return read[slices.Index(paths, path)] })
		if why == "" || syncs == client.SyncTries {
			return why, nil
		}
		if err := server.CatchUp(); err != nil {
			return "", err
		}
	}
}

func (m Mark) compare(zxid int64, at func(path string) jute.Znode) string {
	for _, path := range ordered.Keys(m.Znodes) {
		nearest := path
		for strings.HasPrefix(nearest, "/") && !at(nearest).Exists {
			nearest = znode.ParentOf(nearest)
		}
		if !strings.HasPrefix(nearest, "/") {
			nearest = "/"
		}
		switch n, old := at(nearest), m.Znodes[path]; {
		case n.Refused != nil:
		case nearest == path && !progressOf(n.Stat).follows(old):
			return path + " lacks changes that it had before"
		case nearest != path && n.Stat.Pzxid < old.Czxid:
			return path + " is missing, and was not deleted"
		}
	}
	if zxid < m.Zxid {
		return fmt.Sprintf("its zxid is 0x%x, and was 0x%x before", zxid, m.Zxid)
	}
	return ""
}

// compareContents is compare for what /controller_epoch and /latest_producer_id_block contain. A missing or invalid one proves nothing.
func (m Mark) compareContents(fence, block jute.Znode) string {
	if e, err := znode.Content(fence, znode.DecodeEpoch); fence.Exists && err == nil && e < m.Epoch {
		return fmt.Sprintf("the controller epoch is %d, and was %d before", e, m.Epoch)
	}
	next, err := znode.Content(block, func(data []byte) (int64, error) { return znode.NextBlock(data, block.Stat.Version) })
	if block.Exists && err == nil && next < m.NextProducerID {
		return fmt.Sprintf("the next producer id is %d, and was %d before", next, m.NextProducerID)
	}
	return ""
}

// WhyLower returns the proof that the controller epoch or the producer ids are lower than at a mark of the same cluster, "" if there is
// none. A server that only lags has caught up after a sync.
func (ms *Marks) WhyLower(ctx context.Context, m Mark) (string, error) {
	server := sessionStats{ctx, ms.tree}
	for syncs := 0; ; syncs++ {
		read, err := ms.tree.GetAll(ctx, []string{znode.PathControllerEpoch, znode.PathProducerIDs}, ms.tree.Conn.Read)
		if err != nil {
			return "", err
		}
		why := m.compareContents(read[0], read[1])
		if why == "" || syncs == client.SyncTries {
			return why, nil
		}
		if err := server.CatchUp(); err != nil {
			return "", err
		}
	}
}

// WhyBehind returns the proof that the tree is older than at a mark of the same cluster, "" if there is none.
func (ms *Marks) WhyBehind(ctx context.Context, m Mark) (string, error) {
	if why, err := m.whyBehind(sessionStats{ctx, ms.tree}); why != "" || err != nil {
		return why, err
	}
	return ms.WhyLower(ctx, m)
}

// Continues reports whether the tree, which has the mark now, has come from an earlier mark without a restore.
func (ms *Marks) Continues(ctx context.Context, earlier, now Mark) (bool, error) {
	if earlier.ClusterID != now.ClusterID || !earlier.Restored.Equal(now.Restored) {
		return false, nil
	}
	why, err := ms.WhyBehind(ctx, earlier)
	return why == "", err
}

type sessionStats struct {
	ctx  context.Context
	tree *access.Tree
}

func (r sessionStats) CatchUp() error {
	return client.Unless(client.NoNode, r.tree.Conn.CatchUp(r.ctx))
}

func (r sessionStats) Stats(paths []string) ([]jute.Znode, int64, error) {
	read, err := r.tree.GetAll(r.ctx, paths, r.tree.Conn.Read)
	return read, r.tree.Conn.Seen(), err
}

// trail is the mark of a session, which its reads and writes advance.
type trail struct {
	mu     sync.Mutex
	mark   Mark   // Znodes is nil before Track
	newest string // the only key of Znodes below /brokers/topics
}

// Track takes a mark that the tree has reached. From then on, the session ends if it reconnects to older data than it has seen, before
// it sends any request. Such a session has a cache and perhaps a term that no watch would correct.
func (ms *Marks) Track(m Mark) {
	t := &ms.trail
	t.mu.Lock()
	defer t.mu.Unlock()
	read := m.Znodes
	if m.Znodes = t.mark.Znodes; m.Znodes == nil {
		m.Znodes = map[string]progress{}
	}
	// An invalid znode reads as 0, and a lagging server shows older values. Neither may erase what proves a restore.
	m.Epoch, m.NextProducerID = max(m.Epoch, t.mark.Epoch), max(m.NextProducerID, t.mark.NextProducerID)
	t.mark = m
	for path, p := range read {
		t.advance(path, p)
	}
}

// Mark returns the last mark of Track, with what the session has seen since. It also works after the end of the session.
func (ms *Marks) Mark() Mark {
	t := &ms.trail
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.mark
	if m.Znodes != nil {
		m.Znodes, m.Zxid = maps.Clone(m.Znodes), ms.tree.Conn.Seen()
	}
	if t.newest != "" {
		m.Topics = max(m.Topics, 1)
	}
	return m
}

// Saw takes a znode that was read or written.
func (ms *Marks) Saw(path string, stat jute.Stat) {
	t := &ms.trail
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mark.Znodes != nil {
		t.advance(path, progressOf(stat))
	}
}

// advance ignores an older state, because the goroutines that read a znode can overtake each other.
func (t *trail) advance(path string, p progress) {
	switch known := t.mark.Znodes; {
	case znode.IsBelow(path, znode.PathTopics) && p.Mzxid > known[t.newest].Mzxid:
		delete(known, t.newest)
		t.newest, known[path] = path, p
	case slices.Contains(counters, path) && p.follows(known[path]):
		known[path] = p
	}
}

// WhyNotResume is client.Config.Resume.
func (ms *Marks) WhyNotResume(server client.Probe) (string, error) {
	m := ms.Mark()
	if m.Topics == 0 {
		return "", nil
	}
	why, err := m.whyBehind(server)
	if why != "" {
		why = "ZooKeeper has returned with older data: " + why
	}
	return why, err
}

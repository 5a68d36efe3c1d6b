package zkstore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"baton/internal/ordered"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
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
var counters = []string{pathControllerEpoch, pathProducerIDs, pathBrokerSequence, pathTopics, pathBrokerIDs, pathDeleteTopics,
	pathConfigChanges, "/kafka-acl-changes", "/kafka-acl-extended-changes"}

// ReadMark reads how far the tree has come. It writes nothing, and needs no chroot to exist.
func (s *Session) ReadMark(ctx context.Context) (Mark, error) {
	paths := append([]string{pathClusterID, pathLastRestore}, counters...)
	read, err := s.getAll(ctx, paths, s.conn.Read)
	if err != nil {
		return Mark{}, err
	}
	at := func(path string) znode { return read[slices.Index(paths, path)] }
	m := Mark{Seen: time.Now().UTC(), Zxid: s.conn.Seen(), Topics: int(at(pathTopics).Stat.NumChildren), Znodes: map[string]progress{}}
	for _, path := range counters {
		if n := at(path); n.Exists && n.Refused == nil {
			m.Znodes[path] = progressOf(n.Stat)
		}
	}
	m.ClusterID, err = content(at(pathClusterID), decodeClusterID)
	m.Unfinished = string(at(pathClusterID).Data) == unfinishedID
	m.BadID = err != nil && !m.Unfinished
	// Those that use these znodes report them if they are invalid.
	m.Epoch, _ = content(at(pathControllerEpoch), decodeEpoch)
	m.NextProducerID, _ = nextBlock(at(pathProducerIDs).Data, 0)
	last, _ := content(at(pathLastRestore), decodeRecord[lastRestore])
	m.Restored = last.When
	names, err := s.children(ctx, pathBrokerIDs)
	for _, name := range names {
		if id, ok := parseID(name); ok && !s.ids.has(id) {
			m.Brokers = append(m.Brokers, id)
		}
	}
	return m, client.Unless(client.Refused, err)
}

// statReader reads from one server.
type statReader interface {
	Stats(paths []string) (znodes []znode, zxid int64, err error)
	CatchUp() error
}

// whyBehind returns the proof that a tree lacks changes which the mark has, "" if there is none. A server that only lags has them after
// a sync.
func (m Mark) whyBehind(server statReader) (string, error) {
	wanted := map[string]bool{"/": true}
	for path := range m.Znodes {
		for ; strings.HasPrefix(path, "/"); path = parentOf(path) {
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
		why := m.compare(zxid, func(path string) znode { return read[slices.Index(paths, path)] })
		if why == "" || syncs == client.SyncTries {
			return why, nil
		}
		if err := server.CatchUp(); err != nil {
			return "", err
		}
	}
}

func (m Mark) compare(zxid int64, at func(path string) znode) string {
	for _, path := range ordered.Keys(m.Znodes) {
		nearest := path
		for strings.HasPrefix(nearest, "/") && !at(nearest).Exists {
			nearest = parentOf(nearest)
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
func (m Mark) compareContents(fence, block znode) string {
	if e, err := content(fence, decodeEpoch); fence.Exists && err == nil && e < m.Epoch {
		return fmt.Sprintf("the controller epoch is %d, and was %d before", e, m.Epoch)
	}
	next, err := content(block, func(data []byte) (int64, error) { return nextBlock(data, block.Stat.Version) })
	if block.Exists && err == nil && next < m.NextProducerID {
		return fmt.Sprintf("the next producer id is %d, and was %d before", next, m.NextProducerID)
	}
	return ""
}

// WhyLower returns the proof that the controller epoch or the producer ids are lower than at a mark of the same cluster, "" if there is
// none. A server that only lags has caught up after a sync.
func (s *Session) WhyLower(ctx context.Context, m Mark) (string, error) {
	server := sessionStats{ctx, s}
	for syncs := 0; ; syncs++ {
		read, err := s.getAll(ctx, []string{pathControllerEpoch, pathProducerIDs}, s.conn.Read)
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
func (s *Session) WhyBehind(ctx context.Context, m Mark) (string, error) {
	if why, err := m.whyBehind(sessionStats{ctx, s}); why != "" || err != nil {
		return why, err
	}
	return s.WhyLower(ctx, m)
}

// Continues reports whether the tree, which has the mark now, has come from an earlier mark without a restore.
func (s *Session) Continues(ctx context.Context, earlier, now Mark) (bool, error) {
	if earlier.ClusterID != now.ClusterID || !earlier.Restored.Equal(now.Restored) {
		return false, nil
	}
	why, err := s.WhyBehind(ctx, earlier)
	return why == "", err
}

type sessionStats struct {
	ctx context.Context
	s   *Session
}

func (r sessionStats) CatchUp() error { return client.Unless(client.NoNode, r.s.conn.CatchUp(r.ctx)) }

func (r sessionStats) Stats(paths []string) ([]znode, int64, error) {
	read, err := r.s.getAll(r.ctx, paths, r.s.conn.Read)
	return read, r.s.conn.Seen(), err
}

// trail is the mark of a session, which its reads and writes advance.
type trail struct {
	mu     sync.Mutex
	mark   Mark   // Znodes is nil before Track
	newest string // the only key of Znodes below /brokers/topics
}

// Track takes a mark that the tree has reached. From then on, the session ends if it reconnects to older data than it has seen, before
// it sends any request. Such a session has a cache and perhaps a term that no watch would correct.
func (s *Session) Track(m Mark) {
	t := &s.trail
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
func (s *Session) Mark() Mark {
	t := &s.trail
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.mark
	if m.Znodes != nil {
		m.Znodes, m.Zxid = maps.Clone(m.Znodes), s.conn.Seen()
	}
	if t.newest != "" {
		m.Topics = max(m.Topics, 1)
	}
	return m
}

// saw takes a znode that was read or written.
func (t *trail) saw(path string, stat jute.Stat) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mark.Znodes != nil {
		t.advance(path, progressOf(stat))
	}
}

// advance ignores an older state, because the goroutines that read a znode can overtake each other.
func (t *trail) advance(path string, p progress) {
	switch known := t.mark.Znodes; {
	case isBelow(path, pathTopics) && p.Mzxid > known[t.newest].Mzxid:
		delete(known, t.newest)
		t.newest, known[path] = path, p
	case slices.Contains(counters, path) && p.follows(known[path]):
		known[path] = p
	}
}

// whyNotResume is client.Config.Resume.
func (s *Session) whyNotResume(server client.Probe) (string, error) {
	m := s.Mark()
	if m.Topics == 0 {
		return "", nil
	}
	why, err := m.whyBehind(server)
	if why != "" {
		why = "ZooKeeper has returned with older data: " + why
	}
	return why, err
}

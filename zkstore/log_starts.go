package zkstore

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"baton/zkstore/internal/access"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// This file has what the comparison of log starts needs of ZooKeeper. Like the records of records.go, /baton/log-starts is written without
// the controller epoch: what any Baton has found about a log stays true.

// maxLogStarts keeps /baton/log-starts below the size of a znode, also with the longest names of topics.
const maxLogStarts = 2000

// ReadLogStarts reads /baton/log-starts: the starts that retention has explained.
func (rs *Records) ReadLogStarts(ctx context.Context) ([]znode.LogStart, error) {
	all, _, err := access.ReadOwn(ctx, rs.tree, znode.PathLogStarts, znode.DecodeRecord[[]znode.LogStart])
	return all, err
}

// PutLogStarts writes /baton/log-starts. The last entries are left out if there are too many.
func (rs *Records) PutLogStarts(ctx context.Context, all []znode.LogStart) error {
	return access.ChangeRecord(ctx, rs.tree, znode.PathLogStarts, func(old *[]znode.LogStart) { *old = all[:min(len(all), maxLogStarts)] })
}

// SettingsChanged returns for each log when the settings of its topic, of its broker or of all brokers were last written, by the local
// clock. The time is zero if they are older than the topic. A znode that may not be read counts as written now. The throttles
// that this session has written do not count.
func (cs *Configs) SettingsChanged(ctx context.Context, logs []znode.LogStart) ([]time.Time, error) {
	pathsOf := func(l znode.LogStart) []string {
		return []string{znode.TopicConfigPath(l.Topic), fmt.Sprint(znode.PathConfig, "/brokers/", l.Broker), znode.PathBrokerDefaults}
	}
	var paths []string
	for _, l := range logs {
		paths = append(paths, pathsOf(l)...)
	}
	slices.Sort(paths)
	paths = slices.Compact(paths)
	nodes, err := cs.tree.GetAll(ctx, paths, cs.tree.Conn.Read)
	if err != nil {
		return nil, err
	}
	now, changed := time.Now(), make([]time.Time, len(logs))
	for i, l := range logs {
		for _, path := range pathsOf(l) {
			at, _ := slices.BinarySearch(paths, path)
			switch w := cs.lastChange(path, nodes[at]); {
			case nodes[at].Refused != nil:
				changed[i] = now
			case w.zxid > l.Created:
				if written := now.Add(-time.Duration(cs.tree.Age(w.time)) * time.Millisecond); written.After(changed[i]) {
					changed[i] = written
				}
			}
		}
	}
	return changed, nil
}

// configWrite is a write of a configuration, by the server's clock. The zero value is none.
type configWrite struct{ zxid, time int64 }

// throttleWrite is an attempt to change only a throttle.
type throttleWrite struct {
	over    int64 // the mzxid of the znode that it replaces
	version int32 // of the znode afterwards
	content [sha256.Size]byte
	before  configWrite // the last write that may have changed anything else
}

// noteThrottle precedes the write, whose outcome may stay unknown. If another client writes that version, the content shows it.
func (cs *Configs) noteThrottle(path string, read jute.Znode, data []byte) {
	w := throttleWrite{content: sha256.Sum256(data), before: cs.lastChange(path, read)}
	if read.Exists {
		w.over, w.version = read.Stat.Mzxid, read.Stat.Version+1
	}
	cs.throttled.Store(path, w)
}

// lastChange returns the last write of a configuration that was not a throttle of this session.
func (cs *Configs) lastChange(path string, n jute.Znode) configWrite {
	if !n.Exists {
		return configWrite{}
	}
	noted, _ := cs.throttled.Load(path)
	if w, ok := noted.(throttleWrite); ok && (n.Stat.Mzxid == w.over || n.Stat.Version == w.version && sha256.Sum256(n.Data) == w.content) {
		return w.before
	}
	return configWrite{n.Stat.Mzxid, n.Stat.Mtime}
}

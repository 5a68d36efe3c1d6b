package backups

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"baton/analysis/verdict"
	"baton/internal/sealed"
	"baton/zkstore/backup"
	"baton/zkstore/backupdir"

	"go.uber.org/zap"
)

var memoryFormat = sealed.Format{Kind: "baton-cluster", Version: 1, Limit: 1 << 20}

// storeEvery is how often the memory is stored while the tree does not change.
const storeEvery = time.Minute

// content is what the file has.
type content struct {
	backup.Mark
	Others []verdict.Backup `json:"other_backups,omitempty"`
	Open   bool             `json:"open,omitempty"`
}

// file is "" without a journal.
func (m *Memory) file() string {
	if dir := m.env.Config().JournalDir; dir != "" {
		return filepath.Join(dir, "cluster")
	}
	return ""
}

func (m *Memory) content() (_ content, heard bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return content{m.last, m.others, m.open}, m.heard
}

func (m *Memory) load() (last content) {
	if m.file() == "" {
		return last
	}
	text, err := memoryFormat.Read(m.file())
	if err == nil {
		err = json.Unmarshal(text, &last)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		m.env.Log.Error("cannot read which cluster this Baton had, so only its backups and other Batons can tell", zap.Error(err))
		return content{}
	}
	return last
}

// newerOf returns the mark of the newest intact backup if the file is missing or was not kept up to date, and otherwise the stored one.
func (m *Memory) newerOf(stored backup.Mark) backup.Mark {
	l, _ := backupdir.List(m.env.Config().BackupDir) // Copies reports a directory that cannot be used
	for _, f := range slices.Backward(l.Saved) {
		if !f.Saved.After(stored.Seen) || stored.ClusterID != "" && f.Saved.Sub(stored.Seen) < 2*storeEvery {
			break
		}
		if b := f.Read(); b.Damage == nil && (stored.ClusterID == "" || b.Head.Mark.ClusterID == stored.ClusterID) {
			b.Head.Mark.Running = map[int32]string{}
			for _, broker := range b.Head.Brokers {
				if len(broker.Addresses) > 0 {
					b.Head.Mark.Running[broker.ID] = broker.Addresses[0]
				}
			}
			return b.Head.Mark
		}
	}
	return stored
}

// takeBackupOf reports whether the memory has changed to a backup of the cluster in ZooKeeper. It does if it is only from a backup itself,
// because Batons of several clusters may share backup.dir.
func (m *Memory) takeBackupOf(cluster string) bool {
	if cluster == "" || m.loaded.ClusterID != "" || m.started == "" || m.remembered().ClusterID != m.started {
		return false
	}
	mark := m.newerOf(backup.Mark{ClusterID: cluster, Seen: m.loaded.Seen})
	if mark.Zxid == 0 {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last = mark
	return true
}

// Store writes the memory to journal.dir until ctx ends. No session waits for it, because a disk can hang.
func (m *Memory) Store(ctx context.Context) {
	stored, labelled, failing := m.loaded, [2]string{}, false
	label := func(own, shown string) error {
		if labelled == [2]string{own, shown} {
			return nil
		}
		labelled = [2]string{own, shown}
		return m.journal.SetCluster(own, shown)
	}
	first := label(m.earlier, m.earlier) // before a session can make it forget the cluster of the earlier journals
	for ended := m.file() == ""; !ended; first = nil {
		select {
		case <-m.changed:
		case <-ctx.Done():
			ended = true
		}
		last, heard := m.content()
		if heard {
			continue
		}
		err := errors.Join(first, label(last.ClusterID, m.ClusterID()))
		if !provesTheSame(last, stored) || last.Seen.Sub(stored.Seen) >= storeEvery {
			if failed := m.store(last); failed == nil {
				stored = last
			} else {
				err = failed
			}
		}
		if err != nil && !failing {
			m.env.Log.Error("cannot store which cluster this Baton has; check journal.dir", zap.Error(err))
		}
		failing = err != nil
	}
}

// provesTheSame compares all that decides about a restore. The contents of a znode can be known later than its version.
func provesTheSame(a, b content) bool {
	return a.ClusterID == b.ClusterID && a.Epoch == b.Epoch && a.NextProducerID == b.NextProducerID && a.Restored.Equal(b.Restored) &&
		maps.Equal(a.Znodes, b.Znodes) && maps.Equal(a.Running, b.Running) && slices.Equal(a.Others, b.Others) && a.Open == b.Open
}

func (m *Memory) store(last content) error {
	text, err := json.Marshal(last)
	if err = errors.Join(err, os.MkdirAll(filepath.Dir(m.file()), 0o700)); err != nil {
		return err
	}
	return memoryFormat.Write(m.file(), text)
}

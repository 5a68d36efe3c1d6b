package backups

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"time"

	"go.uber.org/zap"

	"baton/internal/base/sealed"
	"baton/zkstore"
)

var memoryFormat = sealed.Format{Kind: "baton-cluster", Version: 1, Limit: 1 << 20}

// storeEvery is how often the memory is stored while the tree does not change.
const storeEvery = time.Minute

// file is "" unless the operator has set journal.dir. The default directory outlives the throw-away clusters that use it.
func (m *Memory) file() string {
	if c := m.env.Config(); c.JournalDir != "" && c.Given("journal.dir") {
		return filepath.Join(c.JournalDir, "cluster")
	}
	return ""
}

func (m *Memory) load() (last zkstore.Mark) {
	if m.file() == "" {
		return last
	}
	content, err := memoryFormat.Read(m.file())
	if err == nil {
		err = json.Unmarshal(content, &last)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		m.env.Log.Error("cannot read which cluster this Baton had, so it accepts the one in ZooKeeper", zap.Error(err))
		return zkstore.Mark{}
	}
	return last
}

// Store writes the memory to journal.dir until ctx ends. No session waits for it, because a disk can hang.
func (m *Memory) Store(ctx context.Context) {
	stored := m.loaded
	for failing, ended := false, m.file() == ""; !ended; {
		select {
		case <-m.changed:
		case <-ctx.Done():
			ended = true
		}
		last := m.remembered()
		if provesTheSame(last, stored) && last.Seen.Sub(stored.Seen) < storeEvery {
			continue
		}
		err := m.store(last)
		if err == nil {
			stored = last
		} else if !failing {
			m.env.Log.Error("cannot store which cluster this Baton has; check journal.dir", zap.Error(err))
		}
		failing = err != nil
	}
}

// provesTheSame compares all that decides about a restore. The contents of a znode can be known later than its version.
func provesTheSame(a, b zkstore.Mark) bool {
	return a.ClusterID == b.ClusterID && a.Epoch == b.Epoch && a.NextProducerID == b.NextProducerID && a.Restored.Equal(b.Restored) &&
		maps.Equal(a.Znodes, b.Znodes) && maps.Equal(a.Running, b.Running)
}

func (m *Memory) store(last zkstore.Mark) error {
	content, err := json.Marshal(last)
	if err = errors.Join(err, os.MkdirAll(filepath.Dir(m.file()), 0o700)); err != nil {
		return err
	}
	return memoryFormat.Write(m.file(), content)
}

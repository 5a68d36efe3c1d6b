// Package backups prepares for the loss of ZooKeeper's data. Memory knows which cluster ZooKeeper had and how far that had come, from its
// file, a backup or another Baton, and lets a session be used only for that cluster. Copies saves backups in backup.dir.
package backups

import (
	"context"
	"fmt"
	"sync"
	"time"

	"baton/analysis/verdict"
	"baton/cluster/news"
	"baton/internal/cached"
	"baton/internal/sleep"
	"baton/node/internal/batons"
	"baton/node/internal/brokers"
	"baton/node/internal/process"
	"baton/node/internal/record"
	"baton/node/internal/session"
	"baton/zkstore/backup"
	"baton/zkstore/backupdir"

	"go.uber.org/zap"
)

// lookEvery is how often a session reads how far the tree has come, while that changes or lacks the cluster.
const lookEvery = time.Second

// Memory remembers the last cluster that had topics.
type Memory struct {
	// These are set before the first session.
	Brokers *brokers.Registry
	Batons  *batons.Batons

	env     process.Env
	journal record.Journal
	loaded  content       // what the file had at the start
	started string        // the id of the cluster that it remembered at the start
	earlier string        // that of the earlier journals; "" while only a backup names it, which may be of another cluster
	changed chan struct{} // one slot: last has to be stored
	listing *cached.Value[backupdir.Listing]

	mu     sync.Mutex
	last   backup.Mark          // without a ClusterID, no cluster is remembered
	lost   *verdict.LostCluster // nil unless Admit waits
	others []verdict.Backup     // the newest backup of each other Baton; the slice is never changed
	open   bool                 // the last answer of IsOpen
	// forget is the id of a cluster whose loss the operator has accepted. It ends if this process has worked with that cluster, because a
	// later loss is no accepted one.
	forget string
	unused bool // the tree of the session has no topics, and no broker of a cluster
	heard  bool // last is only the word of another Baton, and is not stored

	toldOfLoss bool // the journal has the loss of the cluster, and not its end. Only Admit uses it
}

// NewMemory returns what an earlier process has stored. forget is the value of --forget-cluster.
func NewMemory(env process.Env, journal record.Journal, forget string) *Memory {
	m := &Memory{env: env, journal: journal, forget: forget, changed: make(chan struct{}, 1), listing: newListing(env)}
	m.loaded = m.load()
	m.last, m.others, m.open = m.newerOf(m.loaded.Mark), m.loaded.Others, m.loaded.Open
	if m.started = m.last.ClusterID; m.loaded.ClusterID != "" || m.started == forget {
		m.earlier = m.started
	}
	return m
}

func (m *Memory) remembered() backup.Mark {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.last
}

// forgetCluster reports whether --forget-cluster has applied. It keeps the time, so that no earlier backup brings the cluster back.
func (m *Memory) forgetCluster() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.last.ClusterID != m.forget {
		return false
	}
	m.last, m.others, m.open, m.heard = backup.Mark{Seen: time.Now().UTC()}, nil, false, false
	sleep.Wake(m.changed)
	return true
}

// IsOpen reports whether the brokers show their topics to any client. While none answers, their last answer counts.
func (m *Memory) IsOpen() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if open, known := m.Brokers.IsOpen(); known && open != m.open {
		m.open = open
		sleep.Wake(m.changed)
	}
	return m.open
}

// ClusterID returns the id of the cluster that this Baton answers for, "" if it knows none. That is the remembered one, unless
// ZooKeeper has another one with topics.
func (m *Memory) ClusterID() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l := m.lost; l != nil && l.FoundID != "" && l.FoundTopics > 0 {
		return l.FoundID
	}
	return m.last.ClusterID
}

// remember takes what a session has seen of the remembered cluster, or of the first one that has topics.
func (m *Memory) remember(s session.Tree) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now, last := s.Mark(), m.last
	m.unused = now.Topics == 0 && (now.ClusterID == "" || len(now.Brokers) == 0)
	if now.ClusterID == "" || now.Topics == 0 && last.ClusterID == "" || lacks(now, last) {
		return
	}
	if m.heard = false; now.ClusterID == m.forget {
		m.forget = ""
	}
	if len(now.Brokers) == 0 {
		now.Brokers = last.Brokers
	}
	now.Running = last.Running
	m.last = now
	sleep.Wake(m.changed)
}

// Lost returns why this Baton does not use ZooKeeper, nil if that has the cluster or cannot be reached.
func (m *Memory) Lost() *verdict.LostCluster {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lost
}

func (m *Memory) setLost(l *verdict.LostCluster) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lost = l
	sleep.Wake(m.changed)
}

// lacks reports whether a tree does not have the remembered cluster, or only a part of any.
func lacks(now, last backup.Mark) bool {
	return now.Unfinished || last.ClusterID != "" && !now.BadID && now.ClusterID != last.ClusterID
}

// Admit returns when a new session may write. While ZooKeeper lacks the cluster, it calls waits with the reason. If the tree has gone back
// in time, it records the restore first.
func (m *Memory) Admit(ctx context.Context, s session.Session, waits func(why string)) error {
	now, err := m.awaitCluster(ctx, s, waits)
	if err != nil {
		return err
	}
	// The creation of a session passes through the ensemble's leader, so its server has all that was committed before.
	switch last := m.remembered(); {
	case last.ClusterID == "":
	case now.Restored.After(last.Restored):
		if err := s.AdvanceEpochAbove(ctx, last); err != nil {
			return fmt.Errorf("ZooKeeper was restored, and Baton cannot advance the controller epoch: %w", err)
		}
		m.tellReturn("ZooKeeper was restored from a backup, so later changes of topics, settings and ACLs are gone")
	default:
		why, err := s.WhyBehind(ctx, last)
		if err != nil {
			return err
		}
		if why == "" {
			s.Track(last)
		} else if now, err = m.recordRestore(ctx, s, last, why); err != nil {
			return err
		}
	}
	if m.toldOfLoss {
		m.tellReturn("ZooKeeper has a cluster again")
	}
	s.Track(now)
	m.remember(s)
	return nil
}

func (m *Memory) tellReturn(text string) {
	m.toldOfLoss = false
	m.journal.Tell(news.ZooKeeperData, text, news.About{What: news.Returned})
}

func (m *Memory) awaitCluster(ctx context.Context, s session.Session, waits func(string)) (backup.Mark, error) {
	defer m.setLost(nil)
	saved, tried := sync.OnceValue(m.restorable), ""
	ownBackup := func(now backup.Mark) bool {
		first := now.ClusterID != tried
		tried = now.ClusterID
		return first && !now.Unfinished && m.takeBackupOf(now.ClusterID)
	}
	for since := time.Now(); ; {
		read, cancel := context.WithTimeout(ctx, s.Timeout()) // ZooKeeper may be stopped, to get its files back
		now, err := s.ReadMark(read)
		cancel()
		last := m.remembered()
		if err != nil || !lacks(now, last) {
			return now, err
		}
		if !now.Unfinished && m.forgetCluster() {
			m.env.Log.Warn("accepting a new cluster because of --forget-cluster", zap.String("forgotten", last.ClusterID))
			return now, nil
		}
		if ownBackup(now) {
			return now, nil
		}
		lost := &verdict.LostCluster{ID: last.ClusterID, Topics: last.Topics, Brokers: last.Brokers, Seen: last.Seen, Since: since,
			FoundID: now.ClusterID, FoundTopics: now.Topics, Unfinished: now.Unfinished, Backups: saved()}
		if c := m.env.Config(); c.ZooKeeperLogin == nil && c.ZooKeeperTLS() == nil {
			lost.ZooKeeper = c.Value("zookeeper.connect")
		}
		if m.setLost(lost); !m.toldOfLoss {
			m.toldOfLoss = true
			m.journal.Tell(news.ZooKeeperData, lost.Title()+": Baton writes nothing to it, so no leader can be elected", news.About{What: news.Lost})
		}
		waits(lost.Title())
		m.tellOfLoss(ctx, s)
		if !sleep.For(ctx, lookEvery) {
			return now, ctx.Err()
		}
	}
}

func (m *Memory) recordRestore(ctx context.Context, s session.Tree, last backup.Mark, why string) (backup.Mark, error) {
	if err := s.RecordRestore(ctx, last); err != nil {
		return last, fmt.Errorf("ZooKeeper has returned with older data, and Baton cannot advance the producer ids: %w", err)
	}
	const text = "ZooKeeper has returned with older data, so Baton has advanced the producer ids"
	m.env.Log.Warn(text, zap.String("proof", why))
	m.tellReturn(text + ": " + why)
	return s.ReadMark(ctx)
}

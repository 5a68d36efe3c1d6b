package backups

// This file has what Batons know of each other when ZooKeeper is lost: where the other backups are, and that there was a cluster at all.

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"baton/admin"
	"baton/admin/facts"
	"baton/analysis/verdict"
	"baton/internal/phrase"
	"baton/internal/sleep"
	"baton/node/internal/batons"
	"baton/node/internal/session"
	"baton/zkstore/backup"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// maxOthers limits the Batons whose backups are remembered. Some may have been removed long ago.
const maxOthers = 10

// newestFirst orders the backups of one cluster without the clocks of their hosts.
func newestFirst(a, b verdict.Backup) int {
	return cmp.Or(b.Restored.Compare(a.Restored), cmp.Compare(b.Zxid, a.Zxid))
}

func backupOf(m znode.Member) verdict.Backup {
	b := m.Backup
	return verdict.Backup{Path: b.Path, Saved: b.Saved.UTC(), Restored: b.Restored.UTC(), Zxid: b.Zxid, Topics: b.Topics,
		Partitions: b.Partitions, Incomplete: b.Incomplete, Baton: m.ID, Host: m.Host}
}

// noteBackups takes the backups that the other Batons have registered.
func (m *Memory) noteBackups() {
	var registered []verdict.Backup
	cluster := m.remembered().ClusterID
	for _, b := range m.Batons.All(time.Now()) {
		if b.Backup.Path != "" && b.Backup.ClusterID == cluster {
			registered = append(registered, backupOf(b.Member))
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.addOthers(registered)
}

// addOthers replaces what was known of the same Batons. It needs m.mu.
func (m *Memory) addOthers(backups []verdict.Backup) {
	var all []verdict.Backup
	for _, b := range slices.Concat(backups, m.others) {
		if b.Baton != m.env.ID() && !slices.ContainsFunc(all, func(known verdict.Backup) bool { return known.Baton == b.Baton }) {
			all = append(all, b)
		}
	}
	slices.SortFunc(all, func(a, b verdict.Backup) int { return cmp.Or(newestFirst(a, b), cmp.Compare(a.Baton, b.Baton)) })
	if all = all[:min(len(all), maxOthers)]; !slices.Equal(all, m.others) {
		m.others = all
		sleep.Wake(m.changed)
	}
}

// restorable returns the backups of the remembered cluster that the verdict names, the best one first.
func (m *Memory) restorable() []verdict.Backup {
	known, _ := m.content()
	own := restorable(m.env.Config().BackupDir, known.ClusterID)
	newest := slices.Concat(own[:min(len(own), 1)], known.Others)
	slices.SortStableFunc(newest, newestFirst)
	return append(newest, own[min(len(own), 1):]...)
}

// tellOfLoss tells the Batons that have registered in a tree without topics which cluster it has lost.
func (m *Memory) tellOfLoss(ctx context.Context, s session.Session) {
	lost, last := m.Lost(), m.remembered()
	if lost.ID == "" || lost.FoundTopics > 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, facts.Patience)
	defer cancel()
	news := admin.LostCluster{ID: last.ClusterID, Seen: last.Seen, Restored: last.Restored, Topics: last.Topics, Brokers: last.Brokers}
	for _, b := range lost.Backups {
		if b.Host == "" {
			b.Baton, b.Host = m.env.ID(), m.Batons.Member().Host
		}
		news.Backups = append(news.Backups, b)
	}
	role, _ := s.ReadRole(ctx) // the next look tries again
	var telling sync.WaitGroup
	for _, other := range role.Members {
		if p, err := m.Batons.Peer(other); err == nil && other.ID != m.env.ID() {
			telling.Go(func() {
				if err := p.TellOfLoss(ctx, news); err != nil {
					m.env.Log.Debug("cannot tell another Baton of the lost cluster", zap.String("baton", batons.Label(other)), zap.Error(err))
				}
			})
		}
	}
	telling.Wait()
}

// HearOfLoss takes the cluster that another Baton remembers, unless this one remembers one itself. Its session then ends. Nothing proves
// who has sent it, so it counts only beside a tree that nobody uses, and only until a restart.
func (m *Memory) HearOfLoss(l admin.LostCluster) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.unused || m.last.ClusterID != "" || l.ID == "" || l.ID == m.forget || !l.Seen.After(m.last.Seen) {
		return
	}
	m.env.Log.Warn("another Baton remembers a cluster that ZooKeeper does not have", zap.String("cluster", phrase.Abridge(l.ID)))
	m.last = backup.Mark{ClusterID: l.ID, Seen: l.Seen, Restored: l.Restored, Topics: l.Topics, Brokers: l.Brokers}
	m.heard = true
	m.addOthers(l.Backups)
	sleep.Wake(m.changed)
}

package backups

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"baton/analysis/verdict"
	"baton/internal/sleep"
	"baton/node/internal/batons"
	"baton/node/internal/process"
	"baton/node/internal/session"
	"baton/zkstore/backup"
	"baton/zkstore/backupdir"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

const (
	// checkEvery is how often Baton looks for changes, or repeats a backup that has failed. It leaves a large backup time to end within
	// a minute after the change.
	checkEvery = 20 * time.Second
	// Brokers cannot show their topics' settings without ZooKeeper. So after a change that Kafka announces, the next backup only waits
	// restFactor times as long as the last attempt took, and at least leastRest.
	restFactor = 20
	leastRest  = 2 * time.Second
	saveTime   = 30 * time.Minute // for one backup
	busyTime   = 15 * time.Second // how long the pauses of one backup for the controller's large changes may take together
	busyPause  = 50 * time.Millisecond
	// hangsAfter is when a backup that has not ended counts as failing. No timeout ends a write to a disk that hangs.
	hangsAfter = 10 * time.Minute
	warnEvery  = 3 // failures
)

// Copies saves a backup in backup.dir after each change and at an interval, in every role.
type Copies struct {
	Env    process.Env
	Role   session.Source
	Batons *batons.Batons
	Busy   func() bool // whether the controller makes a large change

	// Only Run uses these fields.
	unchanged comparison // the last one that has found no change
	// aclsMove: the last backup has found other ACLs than the one before. A tool may be setting those of partitions, which only a backup
	// reads.
	aclsMove bool
	// seenACLs is how often ACLs were set by the last comparison, and savedACLs was that before the last backup. A backup's own count can
	// differ for good, because it reads other znodes.
	seenACLs, savedACLs int64

	mu       sync.Mutex
	attempts attempts
}

// comparison is that of a backup with the tree at a zxid.
type comparison struct {
	path string
	zxid int64
}

// attempts says how saving has gone.
type attempts struct {
	newest   backupdir.Candidate // its path is empty if there is none
	running  time.Time           // since when an attempt runs; zero: none does
	failures int                 // in a row
	since    time.Time           // the first of them
	err      error               // the last of them
}

// failing ignores a single failure, which a restart of one ZooKeeper server can cause.
func (a attempts) failing(now time.Time) *verdict.FailingBackups {
	switch saved := a.newest.Saved; {
	case a.failures > 1:
		return &verdict.FailingBackups{Since: a.since, Why: a.err.Error(), Saved: saved}
	case !a.running.IsZero() && now.Sub(a.running) >= hangsAfter:
		return &verdict.FailingBackups{Since: a.running, Why: "the backup has not ended, so its disk may hang", Saved: saved}
	case a.newest.Head.Gaps.Matter():
		return &verdict.FailingBackups{Saved: saved, Gaps: a.newest.Head.Gaps.Describe()}
	}
	return nil
}

// Failing returns why backups fail, nil if they work or are off.
func (c *Copies) Failing() *verdict.FailingBackups {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.attempts.failing(time.Now())
}

func (c *Copies) publish(a attempts) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.attempts = a
}

// Run returns when ctx ends.
func (c *Copies) Run(ctx context.Context) {
	dir := &directory{path: c.Env.Config().BackupDir, known: map[string]knownFile{}}
	if dir.path == "" {
		return
	}
	started, a := time.Now(), attempts{newest: dir.newest()}
	c.register(a.newest)
	var tried backup.Mark
	for due, rested := started, started; ctx.Err() == nil; sleep.For(ctx, lookEvery/2) {
		interval := c.Env.Config().BackupInterval
		c.Env.Metrics.BackupSaved(cmp.Or(a.newest.Saved, started), interval)
		s := c.Role.Standing().Session
		if s == nil || !s.Connected() {
			continue
		}
		now, mark := time.Now(), s.Mark()
		if early := a.failures == 0 && !now.Before(rested) && mark.AnnouncesChangeSince(tried); mark.Topics == 0 || now.Before(due) && !early {
			continue
		}
		due, tried = now.Add(min(checkEvery, interval)), mark
		a = c.attempt(ctx, s, dir, a)
		rested = now.Add(max(leastRest, restFactor*time.Since(now)))
		c.publish(a)
		c.register(a.newest)
		c.Env.Metrics.BackupSaved(cmp.Or(a.newest.Saved, started), interval)
		if regular := a.newest.Saved.Add(interval); regular.After(time.Now()) && regular.Before(due) {
			due = regular
		}
	}
}

// register lets the other Batons know the newest backup.
func (c *Copies) register(b backupdir.Candidate) {
	if mark := b.Head.Mark; b.Damage == nil && b.Path != "" {
		path, _ := filepath.Abs(b.Path) // without a working directory, no backup was saved
		c.Batons.SetBackup(znode.MemberBackup{Path: path, ClusterID: mark.ClusterID, Saved: b.Saved, Restored: mark.Restored, Zxid: mark.Zxid,
			Topics: mark.Topics, Partitions: b.Head.Partitions, Incomplete: len(b.Head.Gaps.Describe()) > 0})
	}
}

// attempt saves a backup if one is due, and returns a with the result.
func (c *Copies) attempt(ctx context.Context, s session.Session, dir *directory, a attempts) attempts {
	running := a
	running.running = time.Now()
	c.publish(running)
	switch newest, err := c.saveIfDue(ctx, s, dir); {
	case err == nil:
		return attempts{newest: newest}
	case errors.Is(err, backup.ErrNothingToSave):
		return attempts{newest: a.newest}
	case ctx.Err() == nil && s.Connected(): // a lost connection is a cause of its own
		if a.failures%warnEvery == 0 {
			c.Env.Log.Warn("cannot save a backup of ZooKeeper", zap.String("backup.dir", dir.path), zap.Error(err))
		}
		a.failures, a.since, a.err = a.failures+1, cmp.Or(a.since, running.running), err
	}
	return a
}

// saveIfDue returns the newest backup. One from an earlier process counts.
func (c *Copies) saveIfDue(ctx context.Context, s session.Tree, dir *directory) (backupdir.Candidate, error) {
	ctx, cancel := context.WithTimeout(ctx, saveTime)
	defer cancel()
	newest, pause := dir.newest(), c.pauses(ctx)
	series := newest.Series
	switch same, err := continues(ctx, s, newest); {
	case err != nil:
		return newest, err
	case !same:
		series++
	case time.Since(newest.Saved) < c.Env.Config().BackupInterval && !c.aclsMove:
		if changed, err := c.isOutdated(ctx, s, newest, pause); err != nil || !changed {
			return newest, err
		}
	}
	saved, err := c.save(ctx, s, dir.path, series, pause)
	if err != nil {
		return newest, err
	}
	c.savedACLs = c.seenACLs
	c.aclsMove = series == newest.Series && saved.Head.ACLChanges.All > newest.Head.ACLChanges.All
	if gaps := saved.Head.Gaps.Describe(); len(gaps) > 0 && !slices.Equal(gaps, newest.Head.Gaps.Describe()) {
		c.Env.Log.Warn("the backup of ZooKeeper leaves out some znodes, and has all others", zap.Strings("because", gaps))
	}
	if err := dir.prune(retention{c.Env.Config().BackupInterval, c.Env.Config().BackupCount}, pause); err != nil {
		c.Env.Log.Warn("cannot delete old backups", zap.Error(err))
	}
	return saved, nil
}

// isOutdated reads the znodes only if ZooKeeper has written anything since it last did. The reads of continues have just shown its zxid.
func (c *Copies) isOutdated(ctx context.Context, s session.Tree, b backupdir.Candidate, pause func()) (bool, error) {
	now := comparison{b.Path, s.Mark().Zxid}
	if now == c.unchanged {
		return false, nil
	}
	changed, acls, err := s.ChangedSince(ctx, b.Head, pause)
	if err != nil || changed {
		return changed, err
	}
	if c.seenACLs = acls; acls != b.Head.ACLChanges.Watched && acls != c.savedACLs {
		return true, nil
	}
	c.unchanged = now
	return false, nil
}

func (c *Copies) save(ctx context.Context, s session.Tree, dir string, series int, pause func()) (saved backupdir.Candidate, _ error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return saved, err
	}
	b, err := s.Backup(ctx, pause)
	if err != nil {
		return saved, err
	}
	pause()
	f := backupdir.File{Series: series, Saved: b.Mark.Seen}
	f.Path = filepath.Join(dir, f.Name())
	if err := b.WriteFile(f.Path); err != nil {
		return saved, err
	}
	c.Env.Log.Info("saved a backup of ZooKeeper", zap.String("file", f.Name()), zap.Int("znodes", b.Znodes),
		zap.Duration("took", time.Since(f.Saved)))
	return backupdir.Candidate{File: f, Head: b.BackupHead}, nil
}

// continues reports whether the tree has come from that of a backup. It needs no Memory, which a restart may have lost.
func continues(ctx context.Context, s session.Tree, b backupdir.Candidate) (bool, error) {
	if b.Path == "" || b.Damage != nil || b.Saved.After(time.Now()) {
		return false, nil
	}
	return s.Continues(ctx, b.Head.Mark, s.Mark())
}

// pauses returns what one backup calls between its portions. It waits while the controller makes a large change.
func (c *Copies) pauses(ctx context.Context) func() {
	left := busyTime
	return func() {
		for left > 0 && c.Busy() && sleep.For(ctx, busyPause) {
			left -= busyPause
		}
	}
}

package backups

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"time"

	"go.uber.org/zap"

	"baton/explain/problems"
	"baton/internal/base/sleep"
	"baton/internal/report/backupdir"
	"baton/node/internal/process"
	"baton/node/internal/session"
	"baton/zkstore"
)

const (
	// checkEvery is how often Baton looks for changes, or repeats a backup that has failed. It leaves a large backup time to end within
	// a minute after the change.
	checkEvery = 20 * time.Second
	saveTime   = 30 * time.Minute // for one backup
	busyTime   = 15 * time.Second // how long the pauses of one backup for the controller's large changes may take together
	busyPause  = 50 * time.Millisecond
	// hangsAfter is when a backup that has not ended counts as failing. No timeout ends a write to a disk that hangs.
	hangsAfter = 10 * time.Minute
	warnEvery  = time.Minute
)

// source is a session from which backups are saved.
type source interface {
	tree
	Connected() bool
	ChangedSince(ctx context.Context, m zkstore.Mark, pause func()) (bool, error)
}

var _ source = session.ZooKeeper{}

// Copies saves a backup in backup.dir after each change and at an interval, in every role.
type Copies struct {
	Env  process.Env
	Role session.Source
	Busy func() bool // whether the controller makes a large change

	mu       sync.Mutex
	attempts attempts
}

// attempts says how saving has gone.
type attempts struct {
	saved    time.Time // the newest backup; zero: there is none
	running  time.Time // since when an attempt runs; zero: none does
	failures int       // in a row
	since    time.Time // the first of them
	err      error     // the last of them
}

// failing ignores a single failure, which a restart of one ZooKeeper server can cause.
func (a attempts) failing(now time.Time) *problems.FailingBackups {
	switch {
	case a.failures > 1:
		return &problems.FailingBackups{Since: a.since, Why: a.err.Error(), Saved: a.saved}
	case !a.running.IsZero() && now.Sub(a.running) >= hangsAfter:
		return &problems.FailingBackups{Since: a.running, Why: "the backup has not ended, so its disk may hang", Saved: a.saved}
	}
	return nil
}

// Failing returns why backups fail, nil if they work or are off.
func (c *Copies) Failing() *problems.FailingBackups {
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
	started, a := time.Now(), attempts{saved: dir.newest().Saved}
	var due, warned time.Time
	for ; ctx.Err() == nil; sleep.For(ctx, time.Second) {
		interval := c.Env.Config().BackupInterval
		if t, ok := c.Role.Standing().Session.(source); ok && t.Connected() && !time.Now().Before(due) && t.Mark().Topics > 0 {
			begun := time.Now()
			a.running = begun
			c.publish(a)
			saved, err := c.saveIfDue(ctx, t, dir, interval)
			a.running, due = time.Time{}, begun.Add(min(checkEvery, interval))
			switch {
			case err == nil:
				a, due = attempts{saved: saved}, begun.Add(min(checkEvery, saved.Add(interval).Sub(begun)))
			case errors.Is(err, zkstore.ErrNothingToSave):
				a = attempts{saved: a.saved}
			case ctx.Err() == nil && t.Connected(): // a lost connection is a cause of its own
				if a.failures, a.err = a.failures+1, err; a.failures == 1 {
					a.since = begun
				}
				if time.Since(warned) >= warnEvery {
					warned = time.Now()
					c.Env.Log.Warn("cannot save a backup of ZooKeeper", zap.String("backup.dir", dir.path), zap.Error(err))
				}
			}
			c.publish(a)
		}
		if a.saved.IsZero() {
			c.Env.Metrics.BackupSaved(started, interval)
		} else {
			c.Env.Metrics.BackupSaved(a.saved, interval)
		}
	}
}

// saveIfDue returns the time of the newest backup. One from an earlier process counts.
func (c *Copies) saveIfDue(ctx context.Context, t source, dir *directory, interval time.Duration) (saved time.Time, _ error) {
	ctx, cancel := context.WithTimeout(ctx, saveTime)
	defer cancel()
	if err := os.MkdirAll(dir.path, 0o700); err != nil {
		return saved, err
	}
	newest, pause := dir.newest(), c.pauses(ctx)
	switch same, err := continues(ctx, t, newest); {
	case err != nil:
		return saved, err
	case !same:
		return c.save(ctx, t, dir, newest.Series+1, pause)
	case time.Since(newest.Saved) < interval:
		if changed, err := t.ChangedSince(ctx, newest.Head.Mark, pause); err != nil || !changed {
			return newest.Saved, err
		}
	}
	return c.save(ctx, t, dir, newest.Series, pause)
}

func (c *Copies) save(ctx context.Context, t source, dir *directory, series int, pause func()) (saved time.Time, _ error) {
	b, err := t.Backup(ctx, pause)
	if err != nil {
		return saved, err
	}
	pause()
	f := backupdir.File{Series: series, Saved: b.Mark.Seen}
	if err := b.WriteFile(filepath.Join(dir.path, f.Name())); err != nil {
		return saved, err
	}
	c.Env.Log.Info("saved a backup of ZooKeeper", zap.String("file", f.Name()), zap.Int("znodes", b.Znodes),
		zap.Duration("took", time.Since(f.Saved)))
	if err := dir.prune(retention{c.Env.Config().BackupInterval, c.Env.Config().BackupCount}, pause); err != nil {
		c.Env.Log.Warn("cannot delete old backups", zap.Error(err))
	}
	return f.Saved, nil
}

// continues reports whether the tree has come from that of a backup. It needs no Memory, which a restart may have lost.
func continues(ctx context.Context, t tree, b backupdir.Candidate) (bool, error) {
	if b.Path == "" || b.Damage != nil || b.Saved.After(time.Now()) {
		return false, nil
	}
	return t.Continues(ctx, b.Head.Mark, t.Mark())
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

package backups

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"go.uber.org/zap"

	"baton/internal/base/sleep"
	"baton/node/internal/process"
	"baton/node/internal/session"
	"baton/zkstore"
)

const (
	retryAfter = time.Minute      // after a backup has failed
	saveTime   = 30 * time.Minute // for one backup
	// A backup pauses for up to that long before each portion of reads, while the controller makes a large change.
	busyPause = time.Second
)

// Copies saves a backup in backup.dir at an interval, in every role.
type Copies struct {
	Env  process.Env
	Role session.Source
	Busy func() bool // whether the controller makes a large change
}

// Run returns when ctx ends.
func (c Copies) Run(ctx context.Context) {
	dir := c.Env.Config().BackupDir
	if dir == "" {
		return
	}
	saved, due := time.Now(), time.Time{}
	if files, _ := list(dir); len(files) > 0 {
		saved = files[len(files)-1].saved
	}
	for ctx.Err() == nil {
		interval := c.Env.Config().BackupInterval
		c.Env.Metrics.BackupSaved(saved, interval)
		if t, ok := c.Role.Standing().Session.(tree); ok && !time.Now().Before(due) && t.Mark().Topics > 0 {
			newest, err := c.saveIfDue(ctx, t, dir, interval)
			if due = time.Now().Add(min(retryAfter, interval)); err == nil {
				saved, due = newest, newest.Add(interval)
				c.Env.Metrics.BackupSaved(saved, interval)
			} else if ctx.Err() == nil && !errors.Is(err, zkstore.ErrNothingToSave) {
				c.Env.Log.Warn("cannot save a backup of ZooKeeper", zap.String("backup.dir", dir), zap.Error(err))
			}
		}
		sleep.For(ctx, time.Second)
	}
}

// saveIfDue returns the time of the newest backup. One from an earlier process counts, or a Baton that keeps restarting would replace all.
func (c Copies) saveIfDue(ctx context.Context, t tree, dir string, interval time.Duration) (saved time.Time, _ error) {
	ctx, cancel := context.WithTimeout(ctx, saveTime)
	defer cancel()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return saved, err
	}
	var f copyFile
	if files, _ := list(dir); len(files) > 0 {
		f = files[len(files)-1]
	}
	switch same, err := continues(ctx, t, f); {
	case err != nil:
		return saved, err
	case !same:
		f.series++
	case time.Since(f.saved) < interval:
		return f.saved, nil
	}
	b, err := t.Backup(ctx, func() { c.yield(ctx) })
	if err != nil {
		return saved, err
	}
	c.yield(ctx)
	f.saved = b.Mark.Seen
	if err := b.WriteFile(filepath.Join(dir, f.name())); err != nil {
		return saved, err
	}
	c.Env.Log.Info("saved a backup of ZooKeeper", zap.String("file", f.name()), zap.Int("znodes", b.Znodes),
		zap.Duration("took", time.Since(f.saved)))
	if err := prune(dir, c.Env.Config().BackupCount); err != nil {
		c.Env.Log.Warn("cannot delete old backups", zap.Error(err))
	}
	return f.saved, nil
}

// continues reports whether the tree has come from that of a backup. It needs no Memory, which a restart may have lost.
func continues(ctx context.Context, t tree, f copyFile) (bool, error) {
	head, damage := zkstore.ReadBackupHead(f.path)
	if damage != nil || f.saved.After(time.Now()) {
		return false, nil
	}
	return t.Continues(ctx, head.Mark, t.Mark())
}

func (c Copies) yield(ctx context.Context) {
	for end := time.Now().Add(busyPause); c.Busy() && time.Now().Before(end) && ctx.Err() == nil; {
		sleep.For(ctx, busyPause/20)
	}
}

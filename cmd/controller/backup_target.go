package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"baton/admin"
	"baton/internal/sealed"
	"baton/zkstore"
	"baton/zkstore/backup"
)

// standardStream is the name of standard output for `backup`, and of standard input for `restore`.
const standardStream = "-"

// backupTarget is where `backup` writes to.
type backupTarget struct {
	name    string
	write   func(*backup.Backup) error
	summary io.Writer    // gets the command's result
	earlier *backup.Mark // of the backup that would be replaced; nil if there is no intact one
}

// backupTarget returns an error if a backup must not be written to a file. It reads only regular files: a pipe may be the command's own.
func (g *backupCommands) backupTarget(file string) (backupTarget, error) {
	info, err := os.Stat(file)
	if file == standardStream || err == nil && isOpenAs(g.term.out, info) {
		return g.standardOutputTarget()
	}
	t := backupTarget{name: file, summary: g.term.out, write: func(b *backup.Backup) error { return b.WriteFile(file) }}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return t, nil
	case err != nil:
		return t, err
	case info.Mode()&fs.ModeNamedPipe != 0:
		t.write = func(b *backup.Backup) error { return writeToPipe(file, b) }
		return t, nil
	case info.IsDir():
		return t, fmt.Errorf("%s is a directory: name a file in it", file)
	case !info.Mode().IsRegular():
		return t, fmt.Errorf("cannot write %s: expected a regular file or a pipe", file)
	case info.Size() == 0:
		return t, nil
	}
	head, err := backup.ReadHead(file)
	if _, damaged := errors.AsType[sealed.DamageError](err); damaged {
		return t, nil
	}
	if err != nil {
		return t, admin.Refused("nothing was saved, because only a backup is replaced: %w; move it away, or choose another name", err)
	}
	t.earlier = &head.Mark
	return t, nil
}

func isOpenAs(w io.Writer, file fs.FileInfo) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	open, err := f.Stat()
	return err == nil && os.SameFile(open, file)
}

func (g *backupCommands) standardOutputTarget() (backupTarget, error) {
	if g.term.color {
		return backupTarget{}, admin.Refused("nothing was saved: standard output is a terminal, and a backup has secrets; redirect it")
	}
	return backupTarget{name: "standard output", summary: g.term.errs, write: func(b *backup.Backup) error {
		if f, ok := g.term.out.(*os.File); ok {
			if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
				_ = f.Chmod(0o600) // the shell has created it; the file of another user keeps its mode
			}
		}
		if err := b.WriteStream(g.term.out); err != nil {
			return fmt.Errorf("cannot write the backup to standard output: %w", err)
		}
		return nil
	}}, nil
}

// writeToPipe waits for a reader.
func writeToPipe(name string, b *backup.Backup) error {
	pipe, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(b.WriteStream(pipe), pipe.Close())
}

// mayReplace keeps a scheduled command from overwriting the last backup from before a loss.
func (t backupTarget) mayReplace(ctx context.Context, s *zkstore.Session, b *backup.Backup) error {
	if t.earlier == nil {
		return nil
	}
	if same, err := s.Marks.Continues(ctx, *t.earlier, b.Mark); same || err != nil {
		return err
	}
	return fmt.Errorf("%w: %s is a backup of another cluster, or from before a restore; move it away, or choose another name",
		backup.ErrNothingToSave, t.name)
}

// beforeEnd returns when ctx ends, even if the other end of a pipe never lets work return. The process ends soon after that.
func beforeEnd(ctx context.Context, what string, work func() error) error {
	done := make(chan error, 1)
	go func() { done <- work() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return errors.New(what + " has not finished") // ctx.Err would give the exit code for an unreachable ZooKeeper
	}
}

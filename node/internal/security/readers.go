package security

import (
	"context"
	"slices"
	"time"

	"baton/config"
	"baton/internal/auth/readers"
	"baton/internal/sleep"
	"baton/node/internal/record"
)

// readerFilesPause is the time between two tests of admin.users.file.
const readerFilesPause = 10 * time.Second

// WatchReaderFiles keeps an alarm while admin.users.file cannot be used, until ctx ends. The running Baton hides such a fault until it
// restarts.
func (s *Security) WatchReaderFiles(ctx context.Context) {
	var before []string
	for ctx.Err() == nil {
		now := readerFileProblems(s.env.Config())
		s.alarms.End(record.ReaderFiles, now...)
		for _, text := range now {
			if !slices.Contains(before, text) {
				s.alarms.Raise(record.Alarm{Text: text, Cause: record.ReaderFiles})
			}
		}
		before = now
		sleep.For(ctx, readerFilesPause)
	}
}

func readerFileProblems(c *config.Config) (out []string) {
	if c.AdminUsersFile != "" {
		if _, err := readers.ReadUsers(c.AdminUsersFile); err != nil {
			out = append(out, "admin.users.file cannot be used, so this Baton keeps its earlier users and cannot restart: "+err.Error())
		}
	}
	return out
}

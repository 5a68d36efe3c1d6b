package problems

import (
	"time"

	"baton/explain"
)

// FailingBackups says why a Baton cannot save backups in its backup.dir.
type FailingBackups struct {
	Since time.Time
	Why   string
	Saved time.Time // its newest backup; zero: there is none
}

func (c *Control) failingBackups() []Cause {
	b := c.Backups
	if b == nil {
		return nil
	}
	newest := "It has no backup, so it could not restore ZooKeeper."
	if !b.Saved.IsZero() {
		newest = "Its newest backup is from " + explain.Stamp(b.Saved) + ". A restore would miss all later changes."
	}
	return []Cause{{Kind: "backups-fail", Impact: Unnoticed, Title: c.self() + " cannot save backups of ZooKeeper", Since: b.Since,
		Details: []string{sentence(shorten(b.Why, maxText)), newest},
		Steps: step("Check the space and the permissions of backup.dir of "+c.self(),
			"under systemd, a directory outside of /var/lib/baton needs ReadWritePaths", "")}}
}

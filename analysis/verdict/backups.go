package verdict

import (
	"time"

	"baton/analysis/explain"
	"baton/internal/phrase"
)

// FailingBackups says why a Baton cannot save complete backups in its backup.dir.
type FailingBackups struct {
	Since time.Time
	Why   string    // empty: they are saved, but have gaps
	Saved time.Time // its newest backup; zero: there is none
	Gaps  []string  // why that lacks topics, settings, users or ACLs
}

const backupsFail = "backups-fail"

// failingBackups knows the reason only for this Baton. The others publish that they have one.
func (c *Control) failingBackups() (out []Cause) {
	if c.Backups != nil {
		out = append(out, c.Backups.cause(c.self()))
	}
	for _, b := range c.Batons {
		if b.BackupsFail && b.ID != c.SelfID && b.Offline.IsZero() {
			out = append(out, Cause{Kind: backupsFail, Impact: Unnoticed, Title: b.label() + " cannot save complete backups of ZooKeeper",
				Details: []string{"A restore from its backup.dir could miss topics, settings, users or ACLs."},
				Steps:   step("Read the log of Baton on "+b.Host+", and check its backup.dir", "", "")})
		}
	}
	return out
}

func (b *FailingBackups) cause(baton string) Cause {
	out := Cause{Kind: backupsFail, Impact: Unnoticed, Since: b.Since}
	if b.Why == "" {
		out.Title, out.Details = "The backups of "+baton+" lack some znodes", phrase.Each(some(b.Gaps), sentence)
		out.Steps = step("Let the ZooKeeper login of "+baton+" read these znodes, or correct them",
			"all other znodes are saved, and this warning ends with the next complete backup", "")
		return out
	}
	newest := "It has no backup from which ZooKeeper could be restored."
	if !b.Saved.IsZero() {
		newest = "Its newest backup is from " + explain.Stamp(b.Saved) + ". A restore would miss all later changes."
	}
	out.Title, out.Details = baton+" cannot save backups of ZooKeeper", []string{sentence(shorten(b.Why, maxText)), newest}
	out.Steps = step("Check the space and the permissions of backup.dir of "+baton+", and its login to ZooKeeper",
		"under systemd, a directory outside of /var/lib/baton needs ReadWritePaths", "")
	return out
}

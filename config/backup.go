package config

import "time"

// Backups has the settings of the backups that each Baton saves.
type Backups struct {
	BackupDir      string        // backup.dir, "" = off
	BackupInterval time.Duration // backup.interval.ms
	BackupCount    int           // backup.count
}

func backupSpecs() []spec {
	return []spec{
		text("backup.dir", "", "Directory in which this Baton saves backups of ZooKeeper for `baton restore`, also while it only watches. "+
			"They contain secrets. Each Baton needs its own. Default: backup in Baton's directory. Empty: off.",
			func(c *Config) *string { return &c.BackupDir }),
		millis("backup.interval.ms", "900000",
			"How often a backup is saved in backup.dir even without a change, in ms. One of each interval stays.",
			func(c *Config) *time.Duration { return &c.BackupInterval }),
		integer("backup.count", "24", 1, 10_000, "How many backups stay in backup.dir, one for each interval. The newest one stays too, "+
			"and so do those from before a restore, a new cluster or a loss of topics.",
			func(c *Config) *int { return &c.BackupCount }),
	}
}

package main

// This file finds what a restore would take back. While ZooKeeper has the cluster, it is compared with the backup. After its loss, the
// brokers still know the topics and their replicas. They read the settings of a topic from ZooKeeper, and such a question would hang one
// of their request handlers. So the settings are compared with the newest backup on this host, which follows them within seconds.

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"baton/analysis/explain"
	"baton/config"
	"baton/internal/phrase"
	"baton/zkstore/backup"
	"baton/zkstore/backupdir"
)

// takenBack lists what the cluster has, and a backup would change.
type takenBack struct {
	// TopicsFrom and SettingsFrom name what the backup was compared with. They are absent if nothing could tell.
	TopicsFrom   string   `json:"topicsFrom,omitempty"`
	SettingsFrom string   `json:"settingsFrom,omitempty"`
	Changes      []string `json:"changes"`
	// DeletesRecords: by a setting of the backup, brokers may delete records that they keep now.
	DeletesRecords bool `json:"deletesRecords,omitempty"`
	// Retentions are the backup's settings that delete records, if nothing could tell whether they have changed.
	Retentions []string `json:"retentions,omitempty"`
}

// findTakenBack asks the brokers if some are running. Those may have registered in the empty ZooKeeper by now.
func (r *restoration) findTakenBack(ctx context.Context, running bool) *takenBack {
	ctx, cancel := r.src.withTimeout(ctx)
	defer cancel()
	t, topics := &takenBack{Changes: []string{}}, backup.Assignments(nil)
	now, from := r.latestCopy(ctx)
	if now != nil {
		topics, t.TopicsFrom, t.SettingsFrom = now.Assignments(), from, from
	}
	if from != fromZooKeeper && running {
		if theirs, err := r.src.cluster.Assignments(ctx, r.source.Mark.ClusterID, r.brokerAddresses()); err == nil {
			topics, t.TopicsFrom = theirs, "the topics that the brokers show"
		} else {
			r.term.warning("cannot ask the brokers for their topics: ", err.Error())
		}
	}
	if topics != nil {
		t.Changes = append(t.Changes, topics.TakenBackBy(r.source.Assignments())...)
	}
	if now == nil {
		t.Retentions = r.source.Retentions()
		return t
	}
	settings, deletes := now.SettingsTakenBackBy(r.source.Backup)
	t.Changes, t.DeletesRecords = append(settings, t.Changes...), deletes // an old retention deletes records, so these come first
	return t
}

func (r *restoration) brokerAddresses() (all []string) {
	for _, b := range r.source.Brokers {
		all = append(all, b.Addresses...)
	}
	return all
}

const fromZooKeeper = "ZooKeeper"

// latestCopy returns the cluster as ZooKeeper has it, or else its newest backup on this host if that is a later one. from names it.
func (r *restoration) latestCopy(ctx context.Context) (_ *backup.Backup, from string) {
	if r.store != nil && r.state != backup.RestoreInterrupted {
		if now, err := r.store.Saver.Backup(ctx, nil); err == nil && now.Mark.ClusterID == r.source.Mark.ClusterID {
			return now, fromZooKeeper
		}
	}
	all := slices.Clone(r.source.candidates)
	for _, dir := range r.backupDirs() {
		found, _ := backupdir.Candidates(dir) // the plan says what it has compared
		all = append(all, found...)
	}
	all = slices.DeleteFunc(all, func(c backupdir.Candidate) bool {
		return c.Damage != nil || c.Head.Mark.ClusterID != r.source.Mark.ClusterID || !c.Head.Mark.Seen.After(r.source.Mark.Seen)
	})
	if len(all) == 0 {
		return nil, ""
	}
	newest := slices.MaxFunc(all, func(a, b backupdir.Candidate) int { return a.Head.Mark.Seen.Compare(b.Head.Mark.Seen) })
	later, _ := backup.Read(newest.Path) // nil if a Baton has replaced it meanwhile
	return later, "the later backup " + phrase.Printable(newest.Path)
}

// backupDirs returns where the Batons of this host and user save their backups of the cluster.
func (r *restoration) backupDirs() (dirs []string) {
	if c, _, err := r.conf.loadWithoutNode(); err == nil && c.BackupDir != "" {
		dirs = append(dirs, c.BackupDir)
	}
	for _, dir := range config.StateDirs(r.environ.stateRoot(), r.zooKeeper) {
		dirs = append(dirs, filepath.Join(dir, config.BackupName))
	}
	return dirs
}

// lines returns the part of the plan about later changes.
func (t *takenBack) lines(saved time.Time) (lines []string) {
	if t.TopicsFrom != "" {
		compared := "Compared with " + t.TopicsFrom
		if t.SettingsFrom != "" && t.SettingsFrom != t.TopicsFrom {
			compared += " and " + t.SettingsFrom
		}
		switch {
		case len(t.Changes) > 0:
			lines = append(append(lines, compared+", the backup takes back:"), firstLines(t.Changes, func(c string) string { return c })...)
		case t.SettingsFrom == "":
			lines = append(lines, compared+", the backup takes back no topic.")
		default:
			lines = append(lines, compared+", the backup takes back nothing.")
		}
	}
	switch {
	case t.TopicsFrom == "":
		lines = append(lines, "What may be missing: later topics, partitions, moves, settings, users and ACLs. The logs stay on the brokers.",
			"What may return by mistake: deleted topics, revoked ACLs, old passwords, and old settings.")
	case t.SettingsFrom == "":
		lines = append(lines, fmt.Sprintf("Brokers cannot show settings, users and ACLs without ZooKeeper. Any change after %s is taken back.",
			explain.Stamp(saved)))
	}
	if t.DeletesRecords {
		return append(lines, "An old retention or cleanup.policy may delete records when the brokers start. Correct it before that.")
	}
	lines = append(lines,
		"If you have raised a retention or changed a cleanup.policy since, the old value deletes records when the brokers start.")
	if len(t.Retentions) == 0 {
		return lines
	}
	lines = append(lines, `The brokers log each change with "Processing override for entityPath". Compare these values with it:`)
	return append(lines, firstLines(t.Retentions, func(r string) string { return r })...)
}

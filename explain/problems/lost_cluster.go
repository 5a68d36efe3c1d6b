package problems

import (
	"fmt"
	"time"

	"baton/explain"
	"baton/internal/base/phrase"
)

// LostCluster describes a ZooKeeper that lacks the cluster which a Baton remembers.
type LostCluster struct {
	ID      string // empty if the Baton remembers none, and has only found an unfinished restore
	Topics  int
	Brokers []int32
	Seen    time.Time // when ZooKeeper last had it
	Since   time.Time

	FoundID     string
	FoundTopics int
	Unfinished  bool // a restore runs, or was interrupted

	Backup    string // the newest file in backup.dir; empty: there is none
	Saved     time.Time
	ZooKeeper string // zookeeper.connect; empty if a command also needs the Baton's login
}

// Title says what is wrong.
func (l *LostCluster) Title() string {
	switch {
	case l.Unfinished:
		return "The restore of ZooKeeper has not finished"
	case l.FoundTopics > 0 && l.FoundID != "":
		return "ZooKeeper has another cluster"
	case l.FoundTopics > 0:
		return "ZooKeeper has lost the cluster's id"
	}
	return "ZooKeeper has lost the cluster"
}

func (l *LostCluster) cause() Cause {
	return Cause{Kind: "zookeeper-lost", Impact: NoRepair, Title: l.Title(), Since: l.Since, Details: l.details(), Steps: l.steps(),
		blocks: true, noStartBefore: "ZooKeeper has the cluster again"}
}

func (l *LostCluster) details() (out []string) {
	if l.ID != "" {
		out = append(out, fmt.Sprintf("At %s, it had cluster %s with %s and %s.", explain.Stamp(l.Seen), clusterID(l.ID),
			phrase.Many(l.Topics, "topic"), phrase.Many(len(l.Brokers), "broker")))
	}
	if l.Unfinished {
		return append(out, "Until the restore has finished, no broker can start, and Baton writes nothing.")
	}
	found := "no cluster id"
	if l.FoundID != "" {
		found = "the cluster id " + clusterID(l.FoundID)
	}
	backup := "This Baton has no backup in backup.dir. Another one may have one."
	if l.Backup != "" {
		backup = "This Baton's newest backup is from " + explain.Stamp(l.Saved) + "."
	}
	return append(out, fmt.Sprintf("Now it has %s and %s. Baton writes nothing there.", found, phrase.Many(l.FoundTopics, "topic")),
		"Running brokers still serve their partitions, and their disks have the records. A broker that stops cannot start again.",
		"Do not delete meta.properties or any log, and do not create the topics again.", backup)
}

func clusterID(id string) string { return phrase.Printable(shorten(id, maxSummary)) }

func (l *LostCluster) steps() []explain.Action {
	command := "controller restore FILE"
	if l.Backup != "" {
		command = "controller restore " + phrase.Quote(l.Backup)
	}
	if l.ZooKeeper != "" {
		command += " --zookeeper " + phrase.Quote(l.ZooKeeper)
	}
	restore := explain.Action{Do: "Unless ZooKeeper can get its own files back, stop all brokers and restore a backup", Command: command,
		Then: "start the brokers only when a Baton has the controller role"}
	files := explain.Action{Do: "Check zookeeper.connect, and whether ZooKeeper has started with the wrong dataDir or volume",
		Then: "Baton continues by itself when ZooKeeper has the cluster again"}
	forget := explain.Action{Do: "Only if the old cluster is no longer needed, restart Baton with --forget-cluster=" + phrase.Quote(l.ID)}
	switch {
	case l.Unfinished:
		return step("Repeat the restore with the same file, unless it is still running", restore.Then, command)
	case l.FoundTopics > 0 && l.FoundID == "":
		return []explain.Action{{Do: "If these are the cluster's topics, create /cluster/id again with zookeeper-shell",
			Then: fmt.Sprintf(`its content was {"version":"1","id":%q}`, l.ID)}, files, forget}
	case l.FoundTopics > 0:
		restore.Do = "If the brokers have begun a new cluster by mistake, stop them, empty ZooKeeper and restore a backup"
		return []explain.Action{files, restore, forget}
	}
	return []explain.Action{restore, files, forget}
}

// roleAfterRestore returns the step for a restored tree without a controller and without brokers.
func (c *Control) roleAfterRestore() []explain.Action {
	const why = "ZooKeeper was restored, and Kafka's controller would elect from outdated ISRs"
	if len(c.Batons) == 0 {
		return step("Start a Baton before any broker", why, "systemctl start baton")
	}
	return step("Give the role to Baton before any broker starts", why, takeoverCommand)
}

// logsUnseen reports whether ZooKeeper was restored, and this process does not know which logs the brokers have.
func (f *Facts) logsUnseen() bool {
	return f.Control != nil && f.Control.Restored && f.Cluster != nil && f.Cluster.Controller.Watching && f.Cluster.BrokersOnly == ""
}

// unseenRestore comes before the causes of partitions, because these rest on the assignments and ISRs of the backup.
func (f *Facts) unseenRestore() []Cause {
	if !f.logsUnseen() || f.Control.Active == "" && len(f.Cluster.Brokers) == 0 { // see roleAfterRestore
		return nil
	}
	return []Cause{{Kind: unknownState, Impact: Unknown, Title: "ZooKeeper was restored, and the brokers' logs are unknown", blocks: true,
		Details: []string{"Only an active Baton compares them with ZooKeeper. Partitions that were moved or created after the backup " +
			"may be offline, missing or empty, while other brokers have their records. Do not delete any log."},
		Steps: f.Control.seeLogs()}}
}

// seeLogs returns the steps that lead to a verdict which knows the logs.
func (c *Control) seeLogs() []explain.Action {
	if b := c.active(); b != nil {
		return step("Ask the active controller, "+b.label()+" on "+b.Host,
			"run this there, without the cluster's address", "controller status")
	}
	do := "Give the role to Baton"
	if len(c.Batons) == 0 {
		do = "Start a Baton, and give it the role"
	}
	return append(step(do, "it finds the logs that ZooKeeper does not know", takeoverCommand), explain.Action{
		Do:      "To stay with Kafka's controller, save the leftover logs that you need, and delete /baton/restored with zookeeper-shell",
		Command: "controller load"})
}

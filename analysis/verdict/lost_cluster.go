package verdict

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"baton/analysis/explain"
	"baton/internal/phrase"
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

	// Backups has the newest backup of each Baton, the best one first, and then earlier ones from before a large loss of topics.
	Backups   []Backup
	ZooKeeper string // zookeeper.connect; empty if a command also needs the Baton's login
}

// Backup is a file that a restore can use.
type Backup struct {
	Path       string    `json:"path"`
	Saved      time.Time `json:"saved"`
	Restored   time.Time `json:"restored,omitzero"` // when ZooKeeper was last restored before the backup
	Zxid       int64     `json:"zxid"`
	Topics     int       `json:"topics"`
	Partitions int       `json:"partitions"`
	Incomplete bool      `json:"incomplete,omitempty"` // it lacks znodes that it could not save
	Earlier    bool      `json:"earlier,omitempty"`    // many topics were deleted after it
	// Baton and Host say where it is. Host is empty for a backup of this Baton.
	Baton int32  `json:"baton,omitempty"`
	Host  string `json:"host,omitempty"`
}

func (b Backup) place() string {
	return fmt.Sprintf("Baton %d on %s", b.Baton, phrase.Printable(shorten(b.Host, maxSummary)))
}

// String is a detail of the verdict.
func (b Backup) String() string {
	switch path := phrase.Printable(shorten(b.Path, maxText)); {
	case b.Earlier:
		return "Many topics were deleted after " + path + ". It " + b.describe() + "."
	case b.Host != "":
		return "The newest backup that " + b.place() + " has reported is " + path + ". It " + b.describe() + "."
	}
	return "This Baton's newest backup " + b.describe() + "."
}

func (b Backup) describe() string {
	text := fmt.Sprintf("is from %s, and has %s with %s", explain.Stamp(b.Saved), phrase.Many(b.Topics, "topic"),
		phrase.Many(b.Partitions, "partition"))
	if b.Incomplete {
		text += " (--dry-run names the znodes that it lacks)"
	}
	return text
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

func (c *Control) lostCluster() Cause {
	l, outside := c.Lost, c.servers(func(s ZooKeeperServer) bool { return s.Offline || s.NotServing })
	return Cause{Kind: zooKeeperLost, Impact: NoRepair, Title: l.Title(), Since: l.Since, Details: l.details(), Steps: l.steps(outside),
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
	out = append(out, fmt.Sprintf("Now it has %s and %s. Baton writes nothing there.", found, phrase.Many(l.FoundTopics, "topic")),
		"Running brokers still serve their partitions, and their disks have the records. A broker that stops cannot start again.",
		"Do not delete meta.properties or any log, and do not create the topics again.")
	if l.FoundID != "" {
		out = append(out, "If this Baton is meant for the cluster that ZooKeeper has, give it a journal.dir and a backup.dir of its own.")
	}
	if len(l.Backups) == 0 {
		return append(out, "This Baton has no backup in backup.dir, and knows of none that another Baton has.")
	}
	return append(out, phrase.Each(l.Backups, Backup.String)...)
}

func clusterID(id string) string { return phrase.Printable(shorten(id, maxSummary)) }

// steps stop the brokers last, because that cannot be undone without a backup that works. outside are the servers that are not part of
// ZooKeeper's quorum. Servers with empty disks can form one without them.
func (l *LostCluster) steps(outside []string) (out []explain.Action) {
	if l.Unfinished { // it need not have used the newest backup
		return step("Repeat the restore with the same file, unless it is still running", startAfterRestore, l.restoreOf("FILE"))
	}
	if len(outside) > 0 {
		out = step("Keep the brokers running. Copy the dataDir and dataLogDir of ZooKeeper on "+
			shorten(strings.Join(outside, ", "), maxText)+", and look for the cluster there",
			"a server outside of the quorum may still have everything: docs/backup.md shows how to continue from its files", "")
	}
	switch {
	case l.FoundTopics > 0 && l.FoundID == "":
		out = append(out, explain.Action{Do: "If these are the cluster's topics, create /cluster/id again with zookeeper-shell",
			Then: fmt.Sprintf(`its content was {"version":"1","id":%q}`, l.ID)}, findFiles)
	case len(l.Backups) == 0:
		out = append(out, findFiles,
			explain.Action{Do: "If its files are lost, look for a backup on the other Batons' hosts, and check it",
				Command: l.restoreCommand() + " --dry-run", Then: "the brokers have to run until a backup has passed this check"},
			explain.Action{Do: "Without any backup, copy the records to another cluster while the brokers run, and then bring the " +
				"topics back with adopt-logs, as docs/backup.md shows"})
	default:
		out = append(out, l.restoreSteps()...)
	}
	return append(out, explain.Action{
		Do: "Only if the old cluster is no longer needed, restart Baton with --forget-cluster=" + phrase.Quote(l.ID)})
}

const startAfterRestore = "start the brokers only when a Baton has the controller role"

var findFiles = explain.Action{Do: "Keep the brokers running. Check zookeeper.connect, and ZooKeeper's dataDir and volume",
	Then: "Baton continues by itself when ZooKeeper has the cluster again"}

func (l *LostCluster) restoreSteps() []explain.Action {
	check := explain.Action{Do: findFiles.Do + ". If its files are lost, check the backup", Command: l.restoreCommand() + " --dry-run",
		Then: findFiles.Then}
	if best := l.Backups[0]; best.Host != "" {
		check.Do += " of " + best.place() + ", on that host"
	}
	if slices.ContainsFunc(l.Backups, func(b Backup) bool { return b.Earlier }) {
		check.Then = "many topics were deleted before the newest backup: if that was an accident, take an earlier one"
	}
	restore := explain.Action{Command: l.restoreCommand(), Then: startAfterRestore,
		Do: "Only after these checks, stop all brokers, keep systemd or Kubernetes from restarting them, and restore the backup"}
	if l.FoundTopics > 0 {
		restore.Do = "If the brokers have begun a new cluster by mistake, stop them, keep systemd or Kubernetes from restarting them, " +
			"empty ZooKeeper and restore the backup"
	}
	return []explain.Action{check, restore}
}

// restoreCommand returns the command for the best backup. For another Baton it names the directory, which may have a newer one by now.
func (l *LostCluster) restoreCommand() string {
	switch {
	case len(l.Backups) == 0:
		return l.restoreOf("FILE")
	case l.Backups[0].Host != "":
		return l.restoreOf(phrase.Quote(path.Dir(l.Backups[0].Path)))
	}
	return l.restoreOf(phrase.Quote(l.Backups[0].Path))
}

func (l *LostCluster) restoreOf(file string) string {
	command := phrase.Command("restore %s", file)
	if l.ZooKeeper != "" {
		command += " --zookeeper " + phrase.Quote(l.ZooKeeper)
	}
	return command
}

// hasEmptyTree reports whether ZooKeeper has neither brokers nor topics.
func (f *Facts) hasEmptyTree() bool {
	d := f.Cluster
	return d != nil && d.Doubt == "" && !f.Control.Restored && len(d.Brokers)+len(d.Topics)+len(f.InvalidTopics)+f.Healthy.Partitions == 0
}

// emptyTree is the cause if nothing here remembers a cluster. So the tree may be a new one, or may have lost its data.
func emptyTree() Cause {
	return Cause{Kind: zooKeeperLost, Impact: NoRepair, Title: "ZooKeeper has no topics and no brokers", blocks: true,
		noStartBefore: "ZooKeeper has the cluster again",
		Details: []string{"If brokers have run with this ZooKeeper before, it has lost its data. Do not delete meta.properties or any log.",
			"If the cluster is new, this ends when its first broker registers."},
		Steps: []explain.Action{findFiles, {Do: "If its files are lost, look for a backup on the hosts of all Batons, and check it",
			Command: phrase.Command("restore FILE --dry-run"), Then: "running brokers have to run until a backup has passed this check"}}}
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
			"run this there, without the cluster's address", phrase.Command("status"))
	}
	do := "Give the role to Baton"
	if len(c.Batons) == 0 {
		do = "Start a Baton, and give it the role"
	}
	return append(step(do, "it finds the logs that ZooKeeper does not know", takeoverCommand), explain.Action{
		Do:      "To stay with Kafka's controller, save the leftover logs that you need, and delete /baton/restored with zookeeper-shell",
		Command: phrase.Command("load")})
}

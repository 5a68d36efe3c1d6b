// Package causes has one row for each kind of cause in the verdict. The web page and docs/reference/causes.md are made from it, and
// TestEachKindOfCauseHasAFirstStep in package sim fails if analysis/verdict has other kinds.
package causes

// Group says how the web page shows a cause.
type Group string

// The groups.
const (
	Control  Group = "control" // the page opens its list of Batons and ZooKeeper servers
	Brokers  Group = "brokers"
	Jobs     Group = "jobs"
	Settings Group = "settings"
	Events   Group = "events" // it has happened at a time, while the others last
)

// Row describes a kind. JSON output and metrics have the kinds, so they do not change.
type Row struct {
	Kind  string
	Group Group
	When  string
}

// All has all kinds.
var All = []Row{
	{"kdc-offline", Control, "No KDC answers, so Baton gets no Kerberos tickets."},
	{"kerberos-login", Control, "The KDC refuses Baton's login."},
	{"token-endpoint-offline", Control, "The OAuth token endpoint does not answer."},
	{"oauth-login", Control, "Baton gets no OAuth token, or all brokers reject it."},
	{"dns", Control, "The names of all brokers or of all ZooKeeper servers cannot be resolved."},
	{"new-connections", Control, "New connections to all brokers or to ZooKeeper fail, while the open ones work."},
	{"zookeeper-offline", Control, "This Baton has no ZooKeeper session."},
	{"zookeeper-lost", Control, "ZooKeeper lacks the cluster that a Baton remembers, has no topics and no brokers, or is being restored."},
	{"zookeeper-server", Control, "A ZooKeeper server does not respond, closes each connection, is read-only or is outside of the quorum."},
	{"no-controller", Control, "There is no active controller, or no session holds `/controller`."},
	{"cannot-lead", Control, "A Baton cannot work with the brokers."},
	{"active-silent", Control, "The active Baton does not answer a standby or has lost ZooKeeper, so the role will probably move."},
	{"controller-idle", Control, "A broker has the role, and has not reacted for 35 s, or partitions have a higher epoch than it."},
	{"kraft-controller", Control, "A KRaft controller has not caught up with the active one for 5 s."},
	{"unknown-state", Control, "The controller, brokers or leaders cannot be asked, or topics, settings, disks or logs are unknown."},
	{"replaced-by-broker", Control, "A broker is the controller, although an operator has given the role to Baton."},
	{"baton-unreachable", Control, "A standby is registered, but accepts no connections."},
	{"no-standby", Control, "No other Baton can take over."},
	{"connection-test", Control, "A test of the active Baton's connections fails, without proof that it cannot work."},
	{"backups-fail", Control, "A Baton cannot save backups in `backup.dir`, or they lack topics, settings, users or ACLs."},
	{"journal-fails", Control, "A Baton cannot write its journal in `journal.dir`."},
	{"certificate", Control, "The certificate of a Baton has less than 14 days left."},

	{"brokers-offline", Brokers, "Brokers are offline, are shutting down or have probably ended, or no session holds their registrations."},
	{"rolling-restart", Brokers, "Brokers are offline or not in sync because of a step of `baton restart` that is in time."},
	{"restart-stopped", Brokers, "A rolling restart is unfinished, and its process has stopped, or has been silent for 30 s."},
	{"broker-forgotten", Brokers, "A forgotten broker still has replicas."},
	{"restore-waits", Brokers, "ZooKeeper was restored, and elections, deletions or reassignments wait for brokers that may have logs."},
	{"unknown-logs", Brokers, "Brokers have logs with another topic id, or logs that a restored ZooKeeper does not know."},
	{"restart-after-restore", Brokers, "A broker has outlasted a restore of ZooKeeper, and would ignore changes of ACLs and settings."},
	{"topics-removed", Brokers, "The znodes of topics were removed without a topic deletion, and brokers still have their logs."},
	{"log-directory", Brokers, "A log directory has failed."},
	{"login-refused", Brokers, "A broker refuses Baton's login or certificate."},
	{"broker-silent", Brokers, "A registered broker does not answer Baton."},
	{"broker-stalled", Brokers, "A registered broker has replicated nothing for its session time-out, while two others have waited for it."},
	{"broker-slow", Brokers, "For a minute, a broker has answered Baton far more slowly than the others, and than its own best."},
	{"broker-crashes", Brokers, "A broker has crashed twice, or has stopped four times unannounced, each within ten minutes of the last."},
	{"broker-demoted", Brokers, "Baton has replaced a stalled broker. It gets no leaders before its restart or `undrain`."},
	{"writes-stopped", Brokers, "A high watermark has stood still below the log's end for 10 s, or a leader neither writes nor copies."},
	{"replicas-lost-records", Brokers, "All in-sync replicas of a partition have lost records, so an operator has to decide."},
	{"leader-refuses", Brokers, "A broker that should lead partitions has refused all clients twice, 3 s apart."},
	{"consumers-refused", Brokers, "A leader has twice rejected the leader epoch or the topic id that a Java consumer sends."},
	{"hanging-transaction", Brokers, "An open transaction blocks consumers, although it is finished or older than the brokers allow."},
	{"listener-missing", Brokers, "A broker lacks a listener that other brokers have, and that is not just being added."},
	{"no-leader", Brokers, "Partitions have no leader, and no offline broker explains that."},
	{"few-replicas", Brokers, "Partitions have fewer replicas than `min.insync.replicas`, without those that are being added."},
	{"replica-stuck", Brokers, "A replica is online, and does not return to the ISR."},
	{"replica-incomplete", Brokers, "An in-sync replica lacks its oldest records, and retention does not explain that."},
	{"catching-up", Brokers, "Replicas are online, and not in sync yet."},
	{"disk-fills", Brokers, "A disk is full within 48 hours."},
	{"disk-full", Brokers, "A disk is at least 90 % full."},
	{"uneven-racks", Brokers, "Online brokers would let partitions be spread more evenly over the racks."},
	{"risky-election", Brokers, "Kafka's controller has elected a leader that may lack records, in the last hour."},

	{"job-paused", Jobs, "An operator or `handback` has paused the job."},
	{"job-waits", Jobs, "The job goes no further without an operator, for example because a disk has no room or no Baton is active."},
	{"copy-stuck", Jobs, "A copy has not grown for ten minutes."},
	{"job-unreadable", Jobs, "A znode of the job is invalid, or has the format of a later release."},
	{"throttles-left", Jobs, "A broker has a throttled rate and a topic lists throttled replicas, without a job or a reassignment."},

	{"listener", Settings, "The clients of a listener cannot reach the controller."},
	{"internal-topic", Settings, "`__consumer_offsets` does not exist, and its replication factor is above the number of brokers."},
	{"baton-port", Settings, "The host of `status --bootstrap-server` cannot reach the active Baton at its address for clients."},
	{"access", Settings, "Clients may have other rights at Baton than at the brokers."},
	{"settings", Settings, "Brokers differ in a cluster-wide setting for good or hide theirs, or Baton does not follow or enforce one."},
	{"invalid-znodes", Settings, "Znodes cannot be read or parsed."},

	{"records-lost", Events, "There is a loss of records that no operator has confirmed."},
	{"alarm", Events, "Baton has raised an alarm in the last hour, or its cause lasts."},
}

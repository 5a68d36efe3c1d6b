// Package waits lists each place where Baton waits and Kafka's controller does not. A new wait needs a row here: its limit, from when that
// counts, and what happens at the end. The code takes its limits from this package, the simulations check them, and the manual has
// the table.
package waits

import "fmt"

// The limits that are not settings, in milliseconds.
const (
	UnmeasuredLogMS    = 60_000
	LaggingLogMS       = 2_000
	FewLogsMS          = 60_000
	LateISRChangeMS    = 2_000
	DelayedISRChangeMS = 1_000
	BrokerSettingsMS   = 10_000
	StallProofMS       = 5_000
	LogStartMS         = 15_000
	SilentLogStartMS   = 120_000
	NextLogStartMS     = 1_000
	LastLogStartMS     = 3_000
	LeaderFirstMS      = 200
	MetadataMS         = 500
	SilentBrokerMS     = 2_000
	SlowBrokerMS       = 6_000
	PlannedChangesMS   = 15_000
	SuccessorMS        = 15_000
	ShutdownMS         = 500
	AnswerMS           = 3_000
	SlowJoinMS         = 120_000
	ReplicaRemovalMS   = 30_000
	StoreDeletionMS    = 60_000
	StoredOrderMS      = 900_000
	ListLogsMS         = 15_000
	FirstListMS        = 2_000
	AdoptLogsMS        = 120_000
	StayingReplicasMS  = 60_000
	SteadyMS           = 60_000
	EarlyEndMS         = 5_000
	UnthrottledMS      = 2_000
	StepEndMS          = 10_000
	NotificationsMS    = 60_000
	AuthorizationMS    = 1_000
	RelayedLoginMS     = 1_000
	ConfirmationMS     = 6_000
	BrokerAnswerMS     = 10_000
	FreeRoleMS         = 5_000
	ResignationMS      = 5_000
	OpenCallsMS        = 3_000
	LastRecordMS       = 2_000
	NewCallsMS         = 8_000
	DeadBatonMS        = 1_000
	FailingMS          = 5_000
	SessionSlackMS     = 3_000
	OtherBatonsMS      = 2_500
	LostRequestMS      = 35_000
	LoginRetryMS       = 60_000
	BrokersTryMS       = 60_000
	BrokersKeepMS      = 600_000
	FirstMoveMS        = 15_000
	LastMoveMS         = 3_600_000
	FirstWrongKeyMS    = 1_800_000
	LastWrongKeyMS     = 28_800_000
)

// Wait is one row of the table.
type Wait struct {
	For   string // what Baton waits for
	Limit string // a time or a setting
	From  string // from when the limit counts
	Then  string // what happens at the end
}

// Group is the waits that delay the same thing.
type Group struct {
	Delays string
	Waits  []Wait
}

// All is the table.
var All = []Group{
	{"An election after a restart of all in-sync replicas", []Wait{{
		For:   "The log of an online replica is measured, despite errors, quotas or slow disks.",
		Limit: duration(UnmeasuredLogMS),
		From:  "when its broker has acknowledged the replica",
		Then:  "The best known in-sync log leads. If there is none, the leader is the one that Kafka's controller would elect. Alarm.",
	}, {
		For:   "A broker that is registered but still starting acknowledges its replica.",
		Limit: duration(UnmeasuredLogMS) + "; `log.comparison.wait.ms` if Kafka's controller would elect it",
		From:  "the first known log, or its registration if that is later",
		Then:  "Baton waits for the replica as for an offline one.",
	}, {
		For:   "An online replica answers, if it left the ISR long ago, if an in-sync follower has kept running, or if it is the only one.",
		Limit: duration(LaggingLogMS),
		From:  "the first known log, or when the only replica is acknowledged",
		Then:  "The election continues without it.",
	}, {
		For: "An offline or suspected replica returns that may have more records. No log shows a loss.",
		Limit: "`log.comparison.min.wait.ms`; at least " + duration(FewLogsMS) + " if fewer than two in-sync logs, or fewer " +
			"than `min.insync.replicas`, are known",
		From: "the first known log of an in-sync replica, without the time in which none was online",
		Then: "The best log leads. Alarm.",
	}, {
		For: "An offline replica returns, or a log that could not be measured is known. This applies if a log in the cluster has lost " +
			"records, no Baton has a sample from before the outage, the offline replica was measured with more records, the only known " +
			"logs are on brokers without any record, or all in-sync replicas are forgotten.",
		Limit: "`log.comparison.wait.ms`",
		From:  "the same, or the first known log of any replica if the in-sync ones are forgotten",
		Then:  "The best log leads. Alarm.",
	}, {
		For:   "An operator accepts a loss, or an old disk returns. The logs prove that all online in-sync replicas have lost records.",
		Limit: "none, if one of these logs is empty and no other replica certainly has the records",
		From:  "the proof",
		Then:  "The alarm names the command that ends the wait.",
	}, {
		For: "A broker lists its logs: after a start from nothing before its first LeaderAndIsr, and before an empty log leads whose " +
			"outage no Baton has seen.",
		Limit: duration(FirstListMS) + " and a tick",
		From:  "the request",
		Then:  "Baton continues without that list.",
	}, {
		For:   "All brokers with replicas list their logs, if two or more replicas were in sync, and none of them has a log any more.",
		Limit: "`log.comparison.wait.ms`",
		From:  "the first known log",
		Then:  "The partition begins empty.",
	}}},
	{"An election after a restore of ZooKeeper", []Wait{{
		For:   "All brokers list their logs. If an in-sync replica has none, brokers start that the backup does not know.",
		Limit: "`log.comparison.wait.ms`; at least " + duration(ListLogsMS),
		From:  "the first connection to a broker since the claim",
		Then: "The logs of the online replicas are compared. Alarm. A partition waits for an operator if its records may be only in an " +
			"unknown log, or on a missing broker.",
	}, {
		For:   "A broker that starts later lists its logs, if no other replica of the partition has.",
		Limit: duration(ListLogsMS),
		From:  "its registration",
		Then:  "The logs of the online replicas are compared.",
	}, {
		For:   "The registered brokers list their logs for `adopt-logs` or `discard-logs`.",
		Limit: duration(ListLogsMS),
		From:  "the command",
		Then:  "The plan leaves out their logs, and says so.",
	}, {
		For:   "ZooKeeper acknowledges the writes of `adopt-logs`.",
		Limit: duration(AdoptLogsMS),
		From:  "the first write",
		Then:  "The command fails, and can be repeated.",
	}}},
	{"What depends on a cluster-wide setting", []Wait{{
		For: "A registered broker reports its settings. This delays new topics, deletions, unclean elections that the topic does not allow " +
			"itself, the auto leader rebalance, and what needs `min.insync.replicas`.",
		Limit: "none: without such a broker, Kafka has no controller. A client's request waits for 30 s at most",
		From:  "the claim, or the end of the last registration that had reported them",
		Then:  "The client's connection is closed, and it tries again.",
	}, {
		For:   "Each further broker reports its settings, before such an unclean election or the start of a deletion.",
		Limit: duration(BrokerSettingsMS) + " and a tick",
		From:  "its registration, or the claim",
		Then:  "The settings of the other brokers count, and those from its last registration.",
	}}},
	{"An unclean election, only with `unclean.recovery.strategy`", []Wait{{
		For:   "With `wait`, an in-sync replica returns.",
		Limit: "`unclean.recovery.wait.minutes`",
		From:  "when the partition went offline",
		Then:  "As with `longest`.",
	}, {
		For:   "With `longest`, the logs of all online replicas are measured and can be compared.",
		Limit: "none: Kafka's controller without unclean elections leaves the partition offline too",
		From:  "when the partition went offline",
		Then:  "`explain` says which log is missing, and `elect unclean` ends the wait.",
	}}},
	{"A preferred or named election, a drain, the end of a reassignment, or the replacement of a stalled leader", []Wait{{
		For: "The start of the new leader's log has been compared with the old one's, since the claim and since its broker's registration.",
		Limit: duration(LogStartMS) + " and a tick; " + duration(NextLogStartMS) + " after a wait for that registration and leader has " +
			"run out; " + duration(LastLogStartMS) + " for a job's step after `handback`",
		From: "when the election is due",
		Then: "The replica is elected. Alarm.",
	}, {
		For:   "One of these two brokers answers again. Its silence restarts the " + duration(LogStartMS) + ", unless the leader is stalled.",
		Limit: duration(SilentLogStartMS) + " and a tick",
		From:  "when the election is due",
		Then:  "The replica is elected. Alarm.",
	}, {
		For:   "The new leader answers a new request. The old one serves meanwhile. A reassignment asks as described below.",
		Limit: duration(SuccessorMS) + " and a tick for an election; " + duration(SilentBrokerMS) + " for a stalled leader; none for a drain",
		From:  "when the move is due, or the broker's last answer",
		Then:  "The election fails with PREFERRED_LEADER_NOT_AVAILABLE. For a stalled leader, the next in-sync replica is asked.",
	}, {
		For:   "A reassignment has a replica in its target that does not lack its oldest records.",
		Limit: duration(StayingReplicasMS) + "; a job takes its step back at once",
		From:  "when the target is in sync",
		Then:  "It ends with the old replicas in addition, whose records Kafka's controller would delete. Alarm.",
	}}},
	{"A replica's return to the ISR", []Wait{{
		For:   "The log of a replica is compared with the leader's, if an election has passed it over, or another controller may have.",
		Limit: "`returned.log.measure.timeout.ms`",
		From:  "when its broker has answered its first LeaderAndIsr, or the election",
		Then:  "The replica follows the leader, and its loss is reported as unknown.",
	}, {
		For:   "ISR changes from before a broker's restart have arrived.",
		Limit: duration(LateISRChangeMS) + "; " + duration(DelayedISRChangeMS) + " for each answer to a leader",
		From:  "its registration, or the claim",
		Then:  "Leaders may add the broker to their ISRs.",
	}}},
	{"A stalled leader's ISR shrink below `min.insync.replicas`", []Wait{{
		For:   "The leader replicates again, or is replaced. The shrink would allow no write with `acks=all`, and leave no successor.",
		Limit: duration(StallProofMS) + " and a tick",
		From:  "the last proof of the stall, which Baton renews twice a second",
		Then:  "The leader's next request is accepted.",
	}}},
	{"A request to a broker, or an answer", []Wait{{
		For: "A new leader answers before its followers are sent LeaderAndIsr, and a replaced leader before its successor. " +
			"A slow successor's less urgent requests wait, too, for up to " + duration(SilentBrokerMS) + " after its last response.",
		Limit: duration(SilentBrokerMS) + " and a tick, or up to " + duration(SlowBrokerMS) + " after a slow response. A broker that is " +
			"stalled, or has rejected or lost a request, has only " + duration(2*LeaderFirstMS) + " and a tick.",
		From: "the start of the awaited broker's current request; the shorter limit from the write of the state",
		Then: "The request is sent.",
	}, {
		For:   "Other kinds of requests go first, or more partitions change, so that one UpdateMetadata is enough.",
		Limit: duration(MetadataMS) + ", a tick, the request in flight, and the kinds that have waited longer",
		From:  "the change, or the response to the last request of that kind",
		Then:  "The request is sent. One LeaderAndIsr with new leader epochs may go before each part of an UpdateMetadata.",
	}, {
		For:   "A broker creates 25 logs, or a fortieth of those that wait, before it is sent the next ones. Elections go in between.",
		Limit: duration(PlannedChangesMS),
		From:  "when more than 25 logs began to wait",
		Then:  "Each request has at least 125 logs.",
	}, {
		For: "Brokers confirm one portion of a controlled shutdown, a drain or a large election before the next one is written. " +
			"The old leaders serve meanwhile. A partition waits only while its leader answers, and in a shutdown its whole ISR.",
		Limit: "A leader has " + duration(SlowBrokerMS) + " for a portion. So has every broker in a shutdown, but the one that stops has " +
			duration(SilentBrokerMS) + ". All portions together have " + duration(PlannedChangesMS) +
			", and at most half of the time-out of ElectLeaders.",
		From: "the start of its request, and of the first portion",
		Then: "The next portion is written, or all of them when their common time is up. If a portion of a shutdown has taken " +
			duration(SilentBrokerMS) + ", Baton moves all remaining leaders, and then shrinks all ISRs.",
	}, {
		For:   "The new leaders answer before a broker that shuts down gets its answer.",
		Limit: duration(ShutdownMS) + " and a tick",
		From:  "the write of the states",
		Then:  "The broker gets its answer.",
	}, {
		For: "All connected brokers know new partitions before the client that asked for them gets its answer.",
		Limit: duration(AnswerMS) + ", or half of the time that brokers have needed so far, but at most half of the client's time-out. " +
			"Baton uses all of that half while two of the leaders lack their partitions, and the whole time-out while all brokers do.",
		From: "the last confirmation by a broker of one of them, or of any new log while it lacks one of them",
		Then: "The client gets its answer. That is REQUEST_TIMED_OUT if no broker knows them.",
	}, {
		For:   "A replica that has caught up joins the ISR, while its broker joins others, or while it or the leader is slow to answer Baton.",
		Limit: duration(SlowJoinMS),
		From:  "when Baton has first found the replica late",
		Then:  "The partition gets a new leader epoch, with an alarm.",
	}, {
		For:   "All brokers know a new leader or a deletion before the client that asked for it gets its answer.",
		Limit: duration(AnswerMS) + ", and at most half of the client's time-out",
		From:  "the write of the states",
		Then:  "The client gets its answer.",
	}}},
	{"The end of a reassignment, or the auto leader rebalance", []Wait{{
		For:   "The replicas of the target answer a new request, before the others leave the ISR. Writes go on meanwhile.",
		Limit: duration(StayingReplicasMS) + " for a follower; none for the next leader, without which no write would succeed",
		From:  "when the target is in sync",
		Then: "The ISR shrinks to the target. If a replica has left the ISR instead, the reassignment waits for it, " +
			"as under Kafka's controller.",
	}, {
		For:   "A broker of the target that has returned during a job stays online, before the job removes an in-sync replica.",
		Limit: duration(SteadyMS) + " and a tick; `job cancel` and `handback` end the wait",
		From:  "its registration",
		Then:  "The reassignment ends. If the broker has failed again, it waits for that, as under Kafka's controller.",
	}, {
		For:   "The in-sync replicas answer a new request, before a job ends a step whose target is not in sync.",
		Limit: duration(EarlyEndMS) + " and a tick",
		From:  "the request",
		Then:  "Baton chooses by the replicas that have answered. The step goes on if all are silent, and a cancellation is stored.",
	}, {
		For:   "Baton carries out a stored cancellation, although the copy has caught up since its leader's return.",
		Limit: duration(StepEndMS) + " and a tick, and up to " + duration(NotificationsMS) + " more if `/config/changes` is long",
		From:  "when the copy has joined the ISR",
		Then:  "The reassignment ends with its target.",
	}, {
		For:   "The in-sync replicas that stay have accepted the current leader epoch, before a removed replica is deleted.",
		Limit: duration(StayingReplicasMS) + " if one of them has; otherwise the partition has no working leader either",
		From:  "when the ISR equals the target",
		Then:  "The reassignment ends. The removed logs are deleted when all in-sync replicas have accepted it.",
	}, {
		For:   "An online broker deletes a removed replica.",
		Limit: duration(ReplicaRemovalMS),
		From:  "the request",
		Then:  "The reassignment ends, and the broker is asked again.",
	}, {
		For:   "`/baton/brokers` has what brokers have yet to delete of a topic, before its znodes are deleted.",
		Limit: duration(StoreDeletionMS) + " and one more attempt",
		From:  "the first failed write",
		Then:  "The znodes are deleted, and only the active Baton knows these orders.",
	}, {
		For: "Up to inter-broker protocol 2.8, a [stored deletion](../how/differences.md#stored-deletions) " +
			"that a broker has carried out is removed " +
			"from `/baton/brokers`, before that broker is sent a later partition of the same name.",
		Limit: duration(StoredOrderMS) + ", after which no Baton trusts that znode",
		From:  "the last successful write",
		Then:  "The broker is sent the partition.",
	}, {
		For: "A replica that a job has copied has been without its throttle for " + duration(UnthrottledMS) + ", so that producers do " +
			"not wait for it after the new leader epoch. Elections and the removal of failed replicas do not wait.",
		Limit: duration(StepEndMS) + " and a tick. Both times grow by up to " + duration(NotificationsMS) + " if `/config/changes` is long",
		From:  "when the last new replica has joined the ISR, or the claim, after which the steps have to be read",
		Then:  "The reassignment ends.",
	}, {
		For:   "A broker that has restarted is in sync before it gets its leaders back.",
		Limit: "`leader.rebalance.settled.ms`; ten times that while one of its replicas is not in sync",
		From:  "its registration",
		Then:  "Its preferred leaders are elected, at `leader.rebalance.partitions.per.second`.",
	}}},
	{"The controller role, a login or a permission", []Wait{{
		For:   "Partitions get their leaders by a comparison of logs, before Baton gives up the role because of a broker's setting.",
		Limit: "`log.comparison.wait.ms`, and " + duration(UnmeasuredLogMS) + " more",
		From:  "when Baton has learned of the setting",
		Then:  "Baton gives up the role, and reports a possible loss for each partition that still waits.",
	}, {
		For:   "A better connected controller claims the free role, because this Baton cannot work with the brokers.",
		Limit: duration(FreeRoleMS) + "; " + duration(DeadBatonMS) + " if it could replace a Baton that has ended",
		From:  "when the role is free, or that Baton has ended",
		Then:  "This Baton claims the role.",
	}, {
		For:   "A broker resigns between two events of its controller, in a planned takeover.",
		Limit: duration(ResignationMS),
		From:  "when Baton has replaced `/controller`",
		Then:  "Baton raises the controller epoch, and the plan of `handback` names the broker.",
	}, {
		For:   "The open requests of admin clients end, before a hand-back, a handover or a stop. Brokers are served meanwhile.",
		Limit: duration(OpenCallsMS),
		From:  "when Baton begins to resign",
		Then:  "The role moves. A written change gets its result, and one with an unknown outcome REQUEST_TIMED_OUT.",
	}, {
		For:   "The possible losses of partitions that still wait for a replica are recorded, before Baton releases the role.",
		Limit: duration(LastRecordMS),
		From:  "the end of the open requests",
		Then:  "The role moves, with a warning in the log.",
	}, {
		For:   "The role has moved, before a new request of an admin client gets NOT_CONTROLLER.",
		Limit: duration(NewCallsMS),
		From:  "when Baton begins to resign",
		Then:  "This Baton executes the request.",
	}, {
		For:   "Brokers that reject the active Baton, or that it does not reach, work with it again.",
		Limit: duration(FailingMS) + "; for silent brokers, their session time-out and " + duration(SessionSlackMS),
		From:  "the first failed test",
		Then:  "If no Baton says within " + duration(OtherBatonsMS) + " that it reaches them, a broker gets the role.",
	}, {
		For:   "Brokers answer that have not done so since they registered, while an offline partition needs a comparison of logs.",
		Limit: "`log.comparison.wait.ms`",
		From:  "when this Baton has first seen the registration",
		Then:  "They count as silent brokers, so a broker may get the role. `handback` ends the wait.",
	}, {
		For:   "A leader that reports no ISR changes has given up its last request to the previous controller.",
		Limit: duration(LostRequestMS),
		From:  "the claim",
		Then:  "If the leader still does not connect, the role may move.",
	}, {
		For:   "A leader that does not connect to Baton gets a new Kerberos ticket or OAuth token.",
		Limit: duration(LoginRetryMS),
		From:  "when the KDC or the token endpoint answered again; while a replica stays ready for the ISR, outages only pause it",
		Then:  "If the leader still does not connect, the role may move.",
	}, {
		For:   "A broker that was given the role because of a replica brings that replica back into the ISR.",
		Limit: duration(BrokersTryMS) + "; " + duration(BrokersKeepMS) + " if it succeeds",
		From:  "when Baton released the role",
		Then:  "Baton may claim the role again.",
	}, {
		For:   "The role may move again, or be taken back from a broker. The cluster has a controller meanwhile.",
		Limit: duration(FirstMoveMS) + ", doubled each time up to " + duration(LastMoveMS),
		From:  "the last move",
		Then:  "The role moves if there is still a reason.",
	}, {
		For:   "The ACLs and the brokers' authorizer are known, for a client's request just after a start.",
		Limit: duration(AuthorizationMS),
		From:  "the request",
		Then:  "Baton closes the connection, and the client asks again.",
	}, {
		For: "A broker accepts a login that Baton relays.",
		Limit: duration(RelayedLoginMS) + " for each broker, then 5 s for each silent one, and 30 s for the whole login; " +
			duration(2*RelayedLoginMS) + " in all if Baton can do without a broker",
		From: "the client's first message",
		Then: "Baton verifies the login itself if it can. Otherwise it closes the connection, and the client asks again.",
	}, {
		For: "A broker confirms a password for PLAIN, or a super user.",
		Limit: duration(ConfirmationMS) + "; " + duration(2*RelayedLoginMS) + " if no broker has restarted since the last answer, and " +
			duration(RelayedLoginMS) + " for the requests of brokers",
		From: "the first login or request that needs the answer",
		Then: "The last answer counts, or else Baton's files. After a broker's restart, Baton closes a client's connection instead.",
	}, {
		For:   "With `ask.brokers`, a broker says what a client may do.",
		Limit: duration(BrokerAnswerMS) + " for each broker that is asked",
		From:  "the request",
		Then:  "Baton closes the connection, and the client asks again.",
	}, {
		For:   "A key that the KDC has rejected is sent again, so that the account is not locked.",
		Limit: duration(FirstWrongKeyMS) + ", doubled each time up to " + duration(LastWrongKeyMS),
		From:  "the rejection",
		Then:  "The key is tried once more. A new key is tried at once.",
	}}},
}

// duration prints milliseconds in the largest unit that fits.
func duration(ms int) string {
	for _, u := range []struct {
		ms   int
		name string
	}{{3_600_000, "h"}, {60_000, "min"}, {1_000, "s"}} {
		if ms%u.ms == 0 {
			return fmt.Sprintf("%d %s", ms/u.ms, u.name)
		}
	}
	return fmt.Sprintf("%d ms", ms)
}

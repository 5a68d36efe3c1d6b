package api

import (
	"baton/cluster/unknownlogs"
	"baton/epoch"
	"baton/partition"
	"baton/partition/unclean"
)

// Away is a broker that went offline under this claim and has not registered since.
type Away struct {
	Broker  int32
	Epoch   epoch.Broker // the broker epoch of the registration that ended
	At      Millis
	Leaving bool // it had requested a controlled shutdown
	Watched bool // another controller was active then, so Leaving is unknown
}

// RescueMemory is why log comparison or unclean.recovery.strategy has not elected a leader yet.
type RescueMemory struct {
	Number int32
	// Until is when the wait for members of the ISR ends, 0 if there is none.
	Until Millis
	// Live are the replicas as they were measured last, and At is when; empty if they were not measured yet.
	Live []unclean.Candidate
	At   Millis
	Why  string // why no leader is elected yet; empty while logs are measured or the election is under way
	// Comparing: the in-sync replicas have restarted, and the replicas' logs are compared.
	Comparing bool
	// AfterLoss: some log in the cluster has lost records, so the wait is the long one.
	AfterLoss bool
	// WithoutSample: no Baton has a sample from before the outage, which also makes the wait the long one.
	WithoutSample bool
	// MayLackRecords: nothing shows that an online replica has all records, which also makes the wait the long one.
	MayLackRecords bool
}

// LostLeader is the last leader of a partition that went offline under this claim.
type LostLeader struct {
	Number int32
	Leader int32 // the last leader
	At     Millis
}

// Stats is the health of the cluster, for the metrics and the status.
type Stats struct {
	Topics, Partitions, Offline, UnderReplicated, UnderMinISR int
	// FewReplicas counts partitions that have fewer in-sync replicas than min.insync.replicas because they have too few replicas. Only brokers
	// before 3.7 reject acks=all for them.
	FewReplicas int
	// Led counts partitions with a state, as Kafka's GlobalPartitionCount does.
	Led int
	// Imbalanced counts partitions that their preferred leader does not lead, including offline ones, as Kafka's
	// PreferredReplicaImbalanceCount does.
	Imbalanced int
	Brokers    map[int32]BrokerStats
	Bad        []Bad              // znodes that cannot be parsed
	Deleting   []string           // topics that are being deleted or marked for deletion, and what their deletion waits for
	Deletions  []DeletionProgress // the content of Deleting in structured form
	Inflight   int                // state writes in flight
	// Rejected are the partitions for which brokers reject each LeaderAndIsr.
	Rejected []Rejected
	// Rescues counts the offline partitions that unclean.recovery.strategy handles.
	Rescues RecoveryStats
	// Awaiting counts offline partitions that wait for replicas that may have more records, and AwaitedBrokers has the brokers of these
	// replicas. AwaitedFor is the longest time that one of the partitions still waits.
	Awaiting       int
	AwaitedFor     Millis
	AwaitedBrokers []int32
	// LostRecords are the offline partitions whose in-sync replicas have lost records. An operator has to decide about them.
	LostRecords []partition.ID
	// Unheard has the leaders that probably cannot connect to this Baton, with the reasons. Unreached is the first reason, empty if there is
	// none.
	Unheard   map[int32]string
	Unreached string
	// Stuck has the replicas that are online and do not return to the ISR, one for each partition. Unreported has one of them for each
	// leader in Unheard.
	Stuck, Unreported []StuckReplica
	// Reassigning counts partitions with replicas being added or removed.
	Reassigning int
	OfflineStats
	// Topics and replicas to delete are counted as Kafka does. A deletion that waits for something is ineligible.
	TopicsToDelete, ReplicasToDelete, TopicsIneligible, ReplicasIneligible int
	// Unknown has the logs that ZooKeeper does not account for.
	Unknown unknownlogs.Status
	// Removed are the sorted topics whose znodes were removed without a topic deletion, and whose logs brokers still have.
	Removed []string
}

// RecoveryStats counts offline partitions by what they wait for: an in-sync replica, the measurement of logs, or the next measurement
// because the last one was inconclusive. It is inconclusive if a replica does not answer, or if it is unclear which replica has more
// records.
type RecoveryStats struct{ Waiting, Measuring, Doubtful int }

// BrokerStats is what a broker still has to be sent.
type BrokerStats struct {
	Connected bool
	Untold    int // partitions whose newest state the broker has not confirmed
	Requests  int // requests that are due or in flight
	// Withheld: the partitions in Untold do not wait for the broker, but for something else, such as a valid registration of their leader.
	Withheld bool
	// Suspicion is set if the broker's process has probably ended, although it is registered.
	Suspicion *Suspicion
	// Refusal is set if it accepts no connections, suspected or not.
	Refusal *Refusal
}

// OfflineStats is what an operator can do about offline partitions and brokers.
type OfflineStats struct {
	// OfflineWithLive counts offline partitions that have a live replica. An unclean election can make it the leader.
	OfflineWithLive int
	// NeedsLogs is true if a partition gets its next leader by a comparison of logs, now or when an in-sync replica returns.
	NeedsLogs bool
	// Registered has the registered brokers (true) and the offline brokers that host replicas (false), unless they are forgotten.
	Registered map[int32]bool
	// Forgotten are the brokers of which an operator has said that they will not return.
	Forgotten []ForgottenStatus
}

// StuckReplica is a replica that is online and does not return to the ISR.
type StuckReplica struct {
	Partition        partition.ID
	Follower, Leader int32
	// Behind: the replica lacks records, and its log does not grow. Otherwise it has all records, and a new leader epoch has not helped.
	Behind bool
	// Fetches: the replica has all records, and its log has grown since the new leader epoch.
	Fetches bool
}

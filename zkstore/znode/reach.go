package znode

import "time"

// Reach says how well a Baton can work with the brokers. Each Baton tests it and writes it into its member znode, so that the active one knows
// which standby could replace it.
type Reach struct {
	// Brokers are the registered brokers to which its last connection and login succeeded, in ascending order.
	Brokers []int32 `json:"brokers,omitempty"`
	// Unfit says why it cannot be the controller: it reaches too few brokers, or they cannot connect to it. Empty: it can.
	Unfit string `json:"unfit,omitempty"`
	// Doubt says why brokers may not be able to connect to it.
	Doubt string `json:"doubt,omitempty"`
	// Batons are other Batons to whose addresses for brokers it cannot connect.
	Batons []int32 `json:"batons,omitempty"`
	// Expires is when the first of its certificates expires, in Unix seconds; 0: it has none.
	Expires int64 `json:"expires,omitempty"`
	// BackupsFail: it has a backup.dir, and cannot save complete backups there.
	BackupsFail bool `json:"backupsFail,omitempty"`
	// JournalFails is since when it cannot write its journal, in Unix seconds; 0: it can, or has none.
	JournalFails int64 `json:"journalFails,omitempty"`
	// Limited has the first listeners with clients that cannot reach it, while it is active, without those that its verdict ignores.
	Limited []LimitedListener `json:"limited,omitempty"`
	// Question is set by an active Baton that has a problem. The others test their connections again, and copy it to Answer.
	Question int64 `json:"question,omitempty"`
	Answer   int64 `json:"answer,omitempty"`
	// MovedFor is a replica for which the controller role has moved, and which is still out of sync. The role does not move for it again.
	MovedFor *Replica `json:"movedFor,omitempty"`
	// Starting are the brokers that have not answered since they registered, while elections need a comparison of logs.
	Starting []int32 `json:"starting,omitempty"`
}

// JournalFailsSince returns zero unless a Baton has published that it cannot write its journal.
func (m Member) JournalFailsSince() time.Time {
	if m.Reach == nil || m.Reach.JournalFails == 0 {
		return time.Time{}
	}
	return time.Unix(m.Reach.JournalFails, 0).UTC()
}

// LimitedListener is a listener of the brokers with clients that cannot reach the active Baton.
type LimitedListener struct {
	Name    string `json:"name"`
	Clients string `json:"clients"`
	Reason  string `json:"reason"`
}

// Replica is the replica of a partition on a broker.
type Replica struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Broker    int32  `json:"broker"`
}

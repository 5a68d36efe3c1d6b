package zkstore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"baton/controller/api"
	"baton/partition"
)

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

// OutOfSync reports whether a replica is assigned and not in the ISR. It is not if its znodes are missing or invalid.
func (s *Session) OutOfSync(ctx context.Context, r Replica) (bool, error) {
	both, err := s.getAll(ctx, []string{topicPath(r.Topic), statePath(partition.ID{Topic: r.Topic, Number: r.Partition})}, s.conn.Read)
	if err != nil {
		return false, err
	}
	_, parts, badTopic := decodeTopic(both[0].Data)
	state, badState := decodeState(both[1].Data, 0)
	return badTopic == nil && badState == nil && !state.ISR.Has(r.Broker) && slices.ContainsFunc(parts, func(p api.PartitionRead) bool {
		return p.Number == r.Partition && slices.Contains(p.Assignment.Replicas, r.Broker)
	}), nil
}

// PutMember replaces the content of this Baton's member znode. It does nothing if the znode does not belong to this session any more.
func (s *Session) PutMember(ctx context.Context, m Member) error {
	path, data := idPath(pathBatonMembers, m.ID), encodeMember(m)
	n, err := s.conn.Read(ctx, path)
	if err != nil || !s.owns(n) || string(n.Data) == string(data) {
		return err
	}
	if err := checkOwn(path, n); err != nil {
		return err
	}
	if _, err := s.replace(ctx, path, n, data); err != nil { // not again: another process has replaced it, or the answer was lost
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return nil
}

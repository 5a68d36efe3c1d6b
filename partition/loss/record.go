// Package loss has the record of lost records that stays until an operator confirms them, and the rules by which it changes.
//
// An election is recorded before its state is written, so no failover can come between the two. It says which replicas it has not waited
// for. Such a possible loss ends when the logs of all these replicas have been compared with the leader's. The number of records that it
// has provably lost follows when its state is written.
//
// Debugging: if a loss is unknown or wrong, also read zkstore/election_losses.go, kafka/leaderends, partition/unclean/loss.go and
// kafka/replicalogs/parted.go.
package loss

import (
	"slices"
	"time"

	"baton/partition"
)

// MaxUncompared is how many partitions are listed that only wait for a comparison. A broker that returns late can concern all partitions
// of a cluster, and they must leave room for the proven losses.
const MaxUncompared = 1_000

// Record is the content of /baton/losses.
type Record struct {
	List []Entry `json:"losses"`
	// Incomplete: there were more losses than a znode has room for. The journal has the others.
	Incomplete bool `json:"incomplete,omitempty"`
	// Unlisted has the brokers that elections have passed over in more partitions than the list has.
	Unlisted []Unlisted `json:"unlisted,omitempty"`
	// Restarts are the last outages that are no loss so far, oldest first. A partition that has lost its leader until ShortUntil belongs
	// to an outage in which a log has lost records. Neither is shown, and a confirmation changes neither; see outages.go.
	Restarts   []Restart `json:"restarts,omitempty"`
	ShortUntil time.Time `json:"shortUntil,omitzero"`
}

// HasMore reports whether partitions that are not in the list may have lost records.
func (r Record) HasMore() bool { return r.Incomplete || len(r.Unlisted) > 0 }

// Entry is one loss of a partition's records. Topic, Partition and When identify it.
type Entry struct {
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	When      time.Time `json:"when"`
	Records   int64     `json:"records"` // at least, unless Exact
	Range     Range     `json:"range,omitzero"`
	Exact     bool      `json:"exact,omitempty"`
	Unclean   bool      `json:"unclean,omitempty"` // by an unclean election; otherwise no replica had the records any more
	Who       string    `json:"who,omitempty"`
	Why       string    `json:"why,omitempty"`
	// Flushed: the broker of the short log had shut down in order, so no power failure explains the loss.
	Flushed  bool      `json:"flushed,omitempty"`
	Election *Election `json:"election,omitempty"` // nil for an outage or a loss found later; it is replaced, and never changed
}

// ID returns the partition.
func (e Entry) ID() partition.ID { return partition.ID{Topic: e.Topic, Number: e.Partition} }

// Election is what is still open of the election that has caused a loss.
type Election struct {
	// The czxid of the topic's znode, and the leader epoch of the state that the election replaces, identify it.
	Created     int64 `json:"czxid"`
	LeaderEpoch int32 `json:"leaderEpoch"`
	// Proposed: the state of the election is not known to have been written.
	Proposed bool `json:"proposed,omitempty"`
	// Uncompared are the replicas that may have records which the leader lacks. One moves to Unmeasured if its comparison has
	// failed, or has left open whether records are lost.
	Uncompared []int32 `json:"uncompared,omitempty"`
	Unmeasured []int32 `json:"unmeasured,omitempty"`
	// Ahead are those of Unmeasured that had more records than the leader, above all known high watermarks.
	Ahead []Ahead `json:"ahead,omitempty"`
	// Diverged are those of Unmeasured that had records which the leader lacked at its election, after a restore of ZooKeeper.
	Diverged []int32 `json:"diverged,omitempty"`
	// Vouched is the end of the leader's log if that was in sync. Records that contradict it there were never committed.
	Vouched int64 `json:"vouched,omitempty"`
	// Doubt: no log that was compared is known to be intact, so all of them may lack the same records.
	Doubt bool `json:"doubt,omitempty"`
}

// Ahead is a replica that had records which the leader lacks, above all known high watermarks. They are lost only if acknowledged.
type Ahead struct {
	Broker  int32 `json:"broker"`
	Records int64 `json:"records"`
}

func (e *Election) is(other *Election) bool {
	return e != nil && other != nil && e.Created == other.Created && e.LeaderEpoch == other.LeaderEpoch
}

// onlyAwaitsComparison reports whether nothing speaks for a loss, except that some logs are unknown.
func (e Entry) onlyAwaitsComparison() bool {
	return e.Records == 0 && e.Election != nil && !e.Election.Doubt && len(e.Election.Unmeasured) == 0
}

// Unlisted is a broker whose logs have to be compared, and the first election that is not in the list.
type Unlisted struct {
	Broker int32     `json:"broker"`
	When   time.Time `json:"when"`
	// Unmeasured: the comparison of such a log has failed or has found more records, so only an operator can end the possible loss.
	Unmeasured bool `json:"unmeasured,omitempty"`
}

// WithoutUnmade returns the record without the elections whose states were never written, because their Baton ended before. isCurrent
// reports whether a partition still has the state that an election was to replace.
func (r Record) WithoutUnmade(isCurrent func(partition.ID, Election) bool) Record {
	r.List = slices.DeleteFunc(slices.Clone(r.List), func(e Entry) bool { return e.Election != nil && isCurrent(e.ID(), *e.Election) })
	return r
}

// PassedOver is a replica whose log has yet to be compared. Without a topic in ID, it stands for any replica of the broker.
type PassedOver struct {
	ID       partition.ID
	Broker   int32
	Election Election
	AgeMS    int64 // the time since the election
}

// PassedOver returns these replicas.
func (r Record) PassedOver(now time.Time) (out []PassedOver) {
	age := func(when time.Time) int64 { return max(0, now.Sub(when).Milliseconds()) }
	for _, e := range r.List {
		for i := 0; e.Election != nil && i < len(e.Election.Uncompared); i++ {
			out = append(out, PassedOver{e.ID(), e.Election.Uncompared[i], *e.Election, age(e.When)})
		}
	}
	for _, u := range r.Unlisted {
		out = append(out, PassedOver{Broker: u.Broker, AgeMS: age(u.When)})
	}
	return out
}

// Confirmed returns the record without the losses that an operator was shown. It keeps those that have grown since, and counts them.
func (r Record) Confirmed(shown Record) (_ Record, larger int) {
	type key struct {
		id   partition.ID
		when int64
	}
	seen := map[key]int64{}
	for _, e := range shown.List {
		seen[key{e.ID(), e.When.UnixMilli()}] = e.Records
	}
	if shown.HasMore() {
		r.Incomplete, r.Unlisted = false, nil
	}
	r.List = slices.DeleteFunc(slices.Clone(r.List), func(e Entry) bool {
		records, ok := seen[key{e.ID(), e.When.UnixMilli()}]
		if ok && e.Records > records {
			larger++
		}
		return ok && e.Records <= records
	})
	return r, larger
}

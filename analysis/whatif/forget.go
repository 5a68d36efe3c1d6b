package whatif

import (
	"fmt"
	"maps"
	"slices"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/phrase"
	"baton/partition"
	"baton/partition/loss"
)

// ForgetPlan is what happens if an operator says that a broker will not return. The active Baton makes it, because it depends on when
// replicas were in sync, which a snapshot does not have.
type ForgetPlan struct {
	Broker    int32 `json:"broker"`
	Forgotten bool  `json:"forgotten"` // it is forgotten already
	Replicas  int   `json:"replicas"`  // partitions that stay assigned to it
	// AtStake are the partitions of which only this broker may have some acknowledged records.
	AtStake []Stake `json:"atStake"`
	// GivenUp are the partitions that have got a leader without this broker's log, which may be the last copy of some records.
	GivenUp       []GivenUp `json:"givenUp,omitempty"`
	Deletions     []string  `json:"deletions"`     // topics whose deletion stops waiting for it
	Reassignments []string  `json:"reassignments"` // partitions whose reassignment cannot complete, because its target has the broker
	// Job says what the job still has to do with the broker. Only `baton forget-broker` adds it.
	Job     string `json:"job,omitempty"`
	Emptied bool   `json:"emptiedByJob,omitempty"` // the job moves its replicas to other brokers
}

// Stake is a partition that may lose records.
type Stake struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	LeaderEpoch int32  `json:"leaderEpoch"`
	// Risk is last-records (no log shows a loss), missing-records (the online logs lack records), only-in-sync or only-replica.
	Risk string `json:"risk"`
	// Lacks is how many committed records the best online log lacks, at least.
	Lacks  int64   `json:"lacks,omitempty"`
	Online []int32 `json:"online,omitempty"` // the other replicas that are online
	// NewestBroker is the highest broker epoch of these.
	NewestBroker int64   `json:"newestBrokerEpoch,omitempty"`
	Then         Outcome `json:"then,omitempty"`     // clean-election, best-replica, keeps-leader, waits or stays-offline
	WaitsFor     []int32 `json:"waitsFor,omitempty"` // other offline brokers for which it still waits
}

// GivenUp is a partition that an election has continued without a replica's log.
type GivenUp struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Records   int64  `json:"records"` // how many the leader lacks, at least
}

// AddLosses adds the recorded losses that wait for the broker's log.
func (p *ForgetPlan) AddLosses(entries []loss.Entry) {
	byPartition := map[partition.ID][]loss.Entry{}
	for _, e := range entries {
		if e.Election != nil && slices.Contains(e.Election.Uncompared, p.Broker) {
			byPartition[e.ID()] = append(byPartition[e.ID()], e)
		}
	}
	for _, id := range slices.SortedFunc(maps.Keys(byPartition), partition.Compare) {
		records, _ := loss.Certain(byPartition[id])
		p.GivenUp = append(p.GivenUp, GivenUp{id.Topic, id.Number, records})
	}
}

// Outcome is what becomes of a partition. JSON output has these values, so they do not change.
type Outcome string

// The outcomes.
const (
	CleanElection Outcome = "clean-election" // an online replica leads that has all records as far as the logs show
	BestReplica   Outcome = "best-replica"   // the online replica with the most records leads
	KeepsLeader   Outcome = "keeps-leader"   // its leader has not answered since the broker went offline, and may have failed too
	Waits         Outcome = "waits"          // for other offline brokers
	StaysOffline  Outcome = "stays-offline"  // no other replica is online
)

// ID returns the partition.
func (s *Stake) ID() partition.ID { return partition.ID{Topic: s.Topic, Number: s.Partition} }

// Elects reports whether the partition gets a leader as soon as the broker is forgotten.
func (s *Stake) Elects() bool { return s.Then == CleanElection || s.Then == BestReplica }

// Forget describes the planner's plan.
func Forget(p api.ForgetPlan) *ForgetPlan {
	out := &ForgetPlan{Broker: p.Broker, Forgotten: p.Forgotten, Replicas: p.Replicas, AtStake: make([]Stake, len(p.Stakes)),
		Deletions: append([]string{}, p.Deletions...), Reassignments: phrase.Each(p.Targets, partition.ID.String)}
	for i, s := range p.Stakes {
		out.AtStake[i] = Stake{Topic: s.Partition.Topic, Partition: s.Partition.Number, LeaderEpoch: int32(s.LeaderEpoch),
			Risk: s.Risk.String(), Lacks: s.Lacks, Online: s.Online, NewestBroker: int64(s.NewestBroker),
			Then: outcomeOf(s), WaitsFor: s.WaitsFor}
	}
	return out
}

func outcomeOf(s api.PartitionAtRisk) Outcome {
	switch {
	case s.Led:
		return KeepsLeader
	case len(s.WaitsFor) > 0:
		return Waits
	case len(s.Online) == 0:
		return StaysOffline
	case s.Risk == api.LastRecords:
		return CleanElection
	}
	return BestReplica
}

// Accepted returns the stakes of a plan for api.ForgetBroker.
func Accepted(stakes []Stake) ([]api.PartitionAtRisk, error) {
	out := make([]api.PartitionAtRisk, len(stakes))
	for i, s := range stakes {
		risk, ok := api.ParseRisk(s.Risk)
		if !ok {
			return nil, fmt.Errorf("%v: risk %q: expected the risk that the plan has for it", s.ID(), s.Risk)
		}
		out[i] = api.PartitionAtRisk{Partition: s.ID(), LeaderEpoch: epoch.Leader(s.LeaderEpoch), Risk: risk, Lacks: s.Lacks,
			Online:       s.Online,
			NewestBroker: epoch.Broker(s.NewestBroker)}
	}
	return out, nil
}

package admin

import (
	"cmp"
	"context"

	"baton/partition/unclean"
)

// Paths of the commands that elect a given replica.
const (
	PathMeasure = "/api/v1/measure"
	PathElect   = "/api/v1/elect"
)

// Elector is the part of a Node that elects a given replica.
type Elector interface {
	// Measure measures the logs of an offline partition's online replicas, and returns the replica that it would elect. It changes nothing.
	Measure(ctx context.Context, q Question) (Measurement, error)
	// Elect makes the chosen replica the leader. It refuses that if the partition state or an online replica has changed since the choice.
	Elect(ctx context.Context, c Choice, req Request) (Elected, error)
}

// Question has the partition to measure, and the candidate to elect.
type Question struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Candidate string `json:"candidate"` // longest, first or a broker's id
}

// Choice is a replica to elect, and the state of the partition when it was chosen.
type Choice struct {
	Topic          string `json:"topic"`
	Partition      int32  `json:"partition"`
	Unclean        bool   `json:"unclean"` // an unclean election; otherwise the replica must be in the ISR
	Leader         int32  `json:"leader"`
	PartitionEpoch int32  `json:"partitionEpoch"`
	// Live has the broker epochs of the online replicas by broker id, only for unclean elections.
	Live map[int32]int64 `json:"live,omitempty"`
	// Shown are the online replicas as the operator saw them. They are for the journal, and do not influence the election.
	Shown []Measured `json:"shown,omitempty"`
}

// Measurement has the logs of a partition's replicas, and the replica to elect.
type Measurement struct {
	Topic          string     `json:"topic"`
	Partition      int32      `json:"partition"`
	LeaderEpoch    int32      `json:"leaderEpoch"`
	PartitionEpoch int32      `json:"partitionEpoch"`
	ISR            []int32    `json:"isr"`
	Replicas       []Measured `json:"replicas"` // in preference order
	Leader         int32      `json:"chosen"`   // -1: no replica can be elected
	// Doubts are the reasons why the operator has to accept a loss of records first, or why no replica can be elected.
	Doubts []string `json:"doubts"`
	TookMS int64    `json:"tookMs"`
}

// Measured is a replica with its log.
type Measured struct {
	Broker int32 `json:"broker"`
	InISR  bool  `json:"inIsr"`
	Epoch  int64 `json:"brokerEpoch,omitempty"` // czxid of its registration; absent: the replica is offline
	// Silent is the reason why the log of an online replica could not be measured. Log is absent then, and for offline replicas.
	Silent string       `json:"silent,omitempty"`
	Log    *MeasuredLog `json:"log,omitempty"`
}

// MeasuredLog is a replica's log, and what is lost if the replica becomes leader.
type MeasuredLog struct {
	Start int64 `json:"logStart"`
	End   int64 `json:"logEnd"`
	// The leader epoch of the last record is between these. -1: the log has never had a record.
	EpochMin int32 `json:"lastEpochMin"`
	EpochMax int32 `json:"lastEpochMax"`
	// Follows: the replica still knows a leader, and may fetch more records from it before the election.
	Follows bool `json:"follows,omitempty"`
	// Minimum and maximum number of lost offsets. The maximum is absent if it is unknown, both if there is no log to compare with.
	LossMin *int64 `json:"lossMin,omitempty"`
	LossMax *int64 `json:"lossMax,omitempty"`
	From    string `json:"lossComparedWith,omitempty"`
	// KeepsAcksAll: by min.insync.replicas, none of the lost records was acknowledged with acks=all.
	KeepsAcksAll bool `json:"keepsAcksAll,omitempty"`
	// Epochs are the newest leader epochs of the log, oldest first. They are present if the last leader epochs of the replicas differ.
	Epochs       []EpochEntry `json:"epochs,omitempty"`
	EpochsUnread string       `json:"epochsUnread,omitempty"` // why they could not be read
	// PartsAt is the offset at which the log diverges from that of the chosen replica.
	PartsAt *int64 `json:"partsAt,omitempty"`
}

// Loss returns what is lost if the replica with this log is elected. l may be nil.
func (l *MeasuredLog) Loss() unclean.Loss {
	loss := unclean.Loss{Max: unclean.Unbounded}
	if l != nil && l.LossMin != nil {
		loss.Known, loss.From, loss.Min, loss.Max = true, l.From, *l.LossMin, *cmp.Or(l.LossMax, &loss.Max)
	}
	return loss
}

// EpochEntry is a leader epoch with its first offset in a log.
type EpochEntry struct {
	Epoch int32 `json:"epoch"`
	From  int64 `json:"from"`
}

// Choice returns the Choice of the measured leader, for Elect.
func (m *Measurement) Choice() Choice {
	c := Choice{Topic: m.Topic, Partition: m.Partition, Unclean: true, Leader: m.Leader, PartitionEpoch: m.PartitionEpoch, Live: map[int32]int64{}}
	for _, r := range m.Replicas {
		if r.Epoch != 0 {
			c.Live[r.Broker], c.Shown = r.Epoch, append(c.Shown, r)
		}
	}
	return c
}

// Elected is the result of an election.
type Elected struct {
	Leader int32 `json:"leader"`
	// NotNeeded: the replica was the leader already.
	NotNeeded bool `json:"notNeeded,omitempty"`
}

func (s *Server) measure(ctx context.Context, b body, _ func(string)) (any, error) {
	if b.Question == nil {
		return nil, Usage("the body names no partition")
	}
	return s.node.Measure(ctx, *b.Question)
}

func (s *Server) elect(ctx context.Context, b body, _ func(string)) (any, error) {
	if b.Choice == nil {
		return nil, Usage("the body names no partition")
	}
	return s.node.Elect(ctx, *b.Choice, b.Request)
}

// Measure runs the command.
func (c *Client) Measure(ctx context.Context, q Question, req Request) (Measurement, error) {
	return resultOf[Measurement](ctx, c, PathMeasure, body{Request: req, Question: &q}, nil)
}

// Elect runs the command.
func (c *Client) Elect(ctx context.Context, choice Choice, req Request) (Elected, error) {
	return resultOf[Elected](ctx, c, PathElect, body{Request: req, Choice: &choice}, nil)
}

package unknownlogs

import (
	"encoding/base64"
	"errors"
	"fmt"

	"baton/cluster/topicsettings"
	"baton/partition"
)

// Action is what an operator does about unknown logs.
type Action string

// The actions.
const (
	Adopt       Action = "adopt"
	Discard     Action = "discard"
	StopWaiting Action = "stop-waiting"
)

// Request asks for a plan, or has one carried out.
type Request struct {
	Action  Action `json:"action"`            // adopt, discard or stop-waiting
	Topic   string `json:"topic,omitempty"`   // absent: all topics
	TopicID string `json:"topicId,omitempty"` // from partition.metadata, to adopt a topic that ZooKeeper does not know
	// Settings are all settings of such a topic. An empty object stands for the brokers' defaults.
	Settings map[string]string `json:"settings,omitzero"`
	// Approved is the digest of the plan to carry out. Without it, nothing is changed.
	Approved string `json:"approved,omitempty"`
}

// Plan says what a request does.
type Plan struct {
	AtStake     []Stake      `json:"atStake,omitempty"`     // the partitions whose records an adoption makes unreadable, or may
	Logs        []Log        `json:"logs,omitempty"`        // those that are adopted or deleted
	Assignments []Assignment `json:"assignments,omitempty"` // of the adopted partitions
	Notes       []string     `json:"notes,omitempty"`       // what is left out, and what else follows
	Digest      string       `json:"digest"`                // identifies the plan, apart from sizes
}

// Stake is the records of a partition that an adoption makes unreadable.
type Stake struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Bytes     int64  `json:"bytes"`   // of its largest log
	Certain   bool   `json:"certain"` // false: that depends on which log leads
}

// ID returns the partition.
func (s Stake) ID() partition.ID { return partition.ID{Topic: s.Topic, Number: s.Partition} }

// Assignment is the replicas of a partition after an adoption.
type Assignment struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"`
}

// ID returns the topic id, which is zero if it is absent or invalid.
func (r Request) ID() (id [16]byte) {
	if raw, err := base64.RawURLEncoding.DecodeString(r.TopicID); err == nil && len(raw) == len(id) {
		copy(id[:], raw)
	}
	return id
}

// Check returns an error if the request is invalid in any cluster.
func (r Request) Check() error {
	switch {
	case r.Action != Adopt && r.Action != Discard && r.Action != StopWaiting:
		return fmt.Errorf("action %q: expected adopt, discard or stop-waiting", r.Action)
	case (r.TopicID != "" || r.Settings != nil) && (r.Action != Adopt || r.Topic == ""):
		return errors.New("a topic id and settings are only for the adoption of one topic")
	case r.TopicID != "" && r.ID() == [16]byte{}:
		return fmt.Errorf("topic id %q: expected the 22 characters after topic_id in partition.metadata", r.TopicID)
	case r.Topic == "":
		return nil
	case r.Action == StopWaiting:
		return errors.New("the wait ends for all topics: expected no topic")
	}
	return topicsettings.ValidName(r.Topic)
}

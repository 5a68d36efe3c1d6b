package admin

import (
	"context"
	"time"
)

// PathDrain drains brokers, or ends that.
const PathDrain = "/api/v1/drain"

// The limits of Drain.
const (
	MaxDrainPerSecond = 10_000
	MaxDrainedAtOnce  = 1_000
)

// Drain says which brokers to drain, or to use again.
type Drain struct {
	Brokers []int32 `json:"brokers"`
	// PerSecond is how many leaders move away from each broker in a second. 0: the brokers can lead partitions again.
	PerSecond int `json:"leadersPerSecond"`
}

// Drainer is the part of a Node that drains brokers.
type Drainer interface {
	// Drain records in ZooKeeper that brokers are drained, or no longer. It does not wait until their leaders have moved; Status shows that.
	Drain(ctx context.Context, d Drain, req Request) error
}

// DrainedBroker is a drained broker in a Status.
type DrainedBroker struct {
	ID        int32     `json:"id"`
	Who       string    `json:"who"`
	Why       string    `json:"why,omitempty"`
	Since     time.Time `json:"since"`
	PerSecond int       `json:"leadersPerSecond"`
	// Leaders is the number of partitions that it still leads, and Moving of those that another in-sync replica takes over next.
	Leaders int `json:"leaders"`
	Moving  int `json:"moving"`
	// Staying names some of the others. The broker leads them because no other in-sync replica can.
	Staying []string `json:"staying,omitempty"`
}

func (s *Server) drain(ctx context.Context, b body, _ func(string)) (any, error) {
	switch d := b.Drain; {
	case d == nil || len(d.Brokers) == 0 || len(d.Brokers) > MaxDrainedAtOnce:
		return nil, Usage("drain: expected the ids of 1 to %d brokers", MaxDrainedAtOnce)
	case d.PerSecond < 0 || d.PerSecond > MaxDrainPerSecond:
		return nil, Usage("leadersPerSecond %d: expected 1 to %d, or 0 to end the drain", d.PerSecond, MaxDrainPerSecond)
	default:
		return nil, s.node.Drain(ctx, *d, b.Request)
	}
}

// Drain runs the command.
func (c *Client) Drain(ctx context.Context, d Drain, req Request) error {
	return c.command(ctx, PathDrain, body{Request: req, Drain: &d}, nil, nil)
}

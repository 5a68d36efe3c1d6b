package admin

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"baton/analysis/whatif"
)

// PathForget has the plan for a broker that will not return (GET, with its id), and carries it out (POST).
const PathForget = "/api/v1/forget-broker"

// Forget says that a broker will not return.
type Forget struct {
	Broker *int32 `json:"broker"`
	// Accepted is `atStake` of the plan. It accepts that these partitions lose records. If more is at stake, the command is refused.
	Accepted []whatif.Stake `json:"acceptDataLoss,omitempty"`
}

// Forgetter is the part of a Node that forgets brokers.
type Forgetter interface {
	// ForgetPlan returns what ForgetBroker would do now. The error is of KindRefused if the broker is registered.
	ForgetPlan(ctx context.Context, broker int32) (*whatif.ForgetPlan, error)
	// ForgetBroker records in ZooKeeper that a broker is forgotten. It does not wait for the elections; the next plan shows what is left.
	ForgetBroker(ctx context.Context, broker int32, accepted []whatif.Stake, req Request) error
}

// ForgottenBroker is a forgotten broker in a Status.
type ForgottenBroker struct {
	ID       int32     `json:"id"`
	Who      string    `json:"who"`
	Why      string    `json:"why,omitempty"`
	Since    time.Time `json:"since"`
	Replicas int       `json:"replicas"` // partitions that are still assigned to it
}

func (s *Server) forgetPlan(ctx context.Context, r *http.Request) (*whatif.ForgetPlan, error) {
	ids, err := brokerIDs(r.PathValue("broker"))
	if err != nil || len(ids) != 1 {
		return nil, Usage("%q: expected the id of one broker", r.PathValue("broker"))
	}
	return s.node.ForgetPlan(ctx, ids[0])
}

func (s *Server) forgetBroker(ctx context.Context, b body, _ func(string)) (any, error) {
	if b.Forget == nil || b.Forget.Broker == nil || *b.Forget.Broker < 0 {
		return nil, Usage("forget.broker: expected the id of a broker")
	}
	return nil, s.node.ForgetBroker(ctx, *b.Forget.Broker, b.Forget.Accepted, b.Request)
}

// ForgetPlan returns what ForgetBroker would do now.
func (c *Client) ForgetPlan(ctx context.Context, broker int32) (*whatif.ForgetPlan, error) {
	return fetch[*whatif.ForgetPlan](ctx, c, fmt.Sprintf("%s/%d", PathForget, broker))
}

// ForgetBroker runs the command, and accepts what a plan has at stake.
func (c *Client) ForgetBroker(ctx context.Context, plan *whatif.ForgetPlan, req Request) error {
	f := Forget{Broker: &plan.Broker}
	for _, s := range plan.AtStake {
		s.Then, s.WaitsFor = "", nil // they are not compared, and the size of a request is limited
		f.Accepted = append(f.Accepted, s)
	}
	return c.command(ctx, PathForget, body{Request: req, Forget: &f}, nil, nil)
}

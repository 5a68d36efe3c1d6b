package admin

import (
	"context"
	"net/http"

	"baton/analysis/verdict"
)

// Paths for losses of records.
const (
	PathLosses      = "/api/v1/losses"
	PathConfirmLoss = "/api/v1/confirm-loss"
)

// Losses are losses of records that no operator has confirmed.
type Losses struct {
	Losses []verdict.Loss `json:"losses"` // oldest first
	// Incomplete: there were more, which only the journal has.
	Incomplete bool `json:"incomplete,omitempty"`
}

// LossKeeper is the part of a Node that keeps losses until an operator confirms them.
type LossKeeper interface {
	Losses(ctx context.Context) (Losses, error)
	// ConfirmLosses forgets the losses that an operator has seen, unless they have turned out to be larger.
	ConfirmLosses(ctx context.Context, shown Losses, req Request) error
}

func (s *Server) losses(ctx context.Context, _ *http.Request) (Losses, error) {
	return s.node.Losses(ctx)
}

func (s *Server) confirmLoss(ctx context.Context, b body, _ func(string)) (any, error) {
	if b.Confirm == nil {
		return nil, Usage("confirm: expected losses as %s returns them", PathLosses)
	}
	return nil, s.node.ConfirmLosses(ctx, *b.Confirm, b.Request)
}

// Losses returns the losses that no operator has confirmed.
func (c *Client) Losses(ctx context.Context) (Losses, error) {
	return fetch[Losses](ctx, c, PathLosses)
}

// ConfirmLosses runs the command.
func (c *Client) ConfirmLosses(ctx context.Context, shown Losses, req Request) error {
	return c.command(ctx, PathConfirmLoss, body{Request: req, Confirm: &shown}, nil, nil)
}

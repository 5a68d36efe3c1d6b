package admin

import (
	"context"
	"net/http"
	"slices"
	"time"

	"baton/internal/base/cached"
	"baton/internal/capacity/balance"
	"baton/snapshot"
)

// PathPreview has what `repair` or `balance` would propose without flags.
const PathPreview = "/api/v1/preview"

// Preview is the response of PathPreview.
type Preview struct {
	Taken   time.Time `json:"taken"`             // the time of the cluster state
	Refused bool      `json:"refused,omitempty"` // the command would propose nothing, and the summary says why
	// What the proposal costs, what it improves and what it leaves out, as sentences.
	Summary []string         `json:"summary"`
	Brokers []balance.Broker `json:"brokers,omitempty"`
	Steps   []balance.Step   `json:"steps,omitempty"`        // the first ten
	Omitted int              `json:"omittedSteps,omitempty"` // the number of the others
}

const (
	previewSteps = 10
	// A search can take seconds, and no parameter starts another one. It serves for sharedFactor times as long, within these limits.
	previewMin, previewMax = 5 * time.Second, 5 * time.Minute
)

func (s *Server) newPreview(o balance.Options) *cached.Value[Preview] {
	v := shared(s, inTurn(s, func(ctx context.Context) (Preview, error) {
		o.Preview, o.Progress = true, func(string, int) { s.awaitCalm(ctx) }
		return withSnapshot(ctx, s, nil, func(d *snapshot.Document) (Preview, error) { return previewOf(d, o), nil })
	}))
	v.ValidFor = func(took time.Duration) time.Duration { return min(max(previewMin, sharedFactor*took), previewMax) }
	return v
}

func previewOf(d *snapshot.Document, o balance.Options) Preview {
	p, err := balance.Propose(d, o)
	if err != nil {
		return Preview{Taken: d.Taken, Refused: true, Summary: []string{err.Error()}}
	}
	steps := slices.Clone(p.Steps[:min(len(p.Steps), previewSteps)]) // so that the memory of the others is free
	return Preview{Taken: d.Taken, Summary: p.Summary(), Brokers: p.Brokers, Steps: steps, Omitted: len(p.Steps) - len(steps)}
}

func (s *Server) preview(ctx context.Context, r *http.Request) (Preview, error) {
	v := s.previews[r.PathValue("command")]
	if v == nil {
		return Preview{}, Usage("%q: expected repair or balance", r.PathValue("command"))
	}
	return awaitShared(ctx, v)
}

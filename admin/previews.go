package admin

import (
	"context"
	"net/http"
	"slices"
	"time"

	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/internal/cached"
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
	// A search can take seconds, and no parameter starts another one. It serves for previewFactor times as long, within these limits.
	previewFactor          = 10
	previewMin, previewMax = 2 * time.Second, 2 * time.Minute
	// previewPauses limits how long a search gives way to elections.
	previewPauses = 10 * time.Second
	// previewWait is how long a request waits for the search, which then goes on.
	previewWait = 8 * time.Second
)

func (s *Server) newPreview(o balance.Options) *cached.Value[Preview] {
	var worked time.Duration // without the waits; one search runs at a time
	v := shared(s, inTurn(s, func(ctx context.Context) (Preview, error) {
		begun, giveWay := time.Now(), s.givingWay(previewPauses)
		defer func() { worked = time.Since(begun) }()
		o.Preview, o.Progress = true, func(string, int) {
			paused := time.Now()
			giveWay()
			begun = begun.Add(time.Since(paused))
		}
		return withSnapshot(ctx, s, nil, func(d *snapshot.Document) (Preview, error) { return previewOf(d, o), nil })
	}))
	v.ValidFor = func(time.Duration) time.Duration { return min(max(previewMin, previewFactor*worked), previewMax) }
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
	ctx, cancel := context.WithTimeout(ctx, previewWait)
	defer cancel()
	p, err := v.Get(ctx)
	if err != nil && ctx.Err() != nil {
		err = kindf(KindBusy, "the proposal is still being computed")
	}
	return p, err
}

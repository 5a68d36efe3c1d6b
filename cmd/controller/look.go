package main

import (
	"context"
	"slices"

	"baton/analysis/snapshot"
	"baton/cmd/controller/internal/address"
)

// look reads the cluster at its address, and says what that could not show.
func (a *app) look(ctx context.Context, p address.Purpose, topics ...string) (*address.Look, error) {
	ctx, cancel := a.withTimeout(ctx)
	defer cancel()
	l, err := a.cluster.Read(ctx, topics, p)
	if err != nil {
		return nil, a.withTimeoutHint(ctx, err)
	}
	last := len(l.Notes) - 1
	if !slices.Equal(l.Notes[:last], a.notes[:max(len(a.notes)-1, 0)]) { // --watch and --wait look many times
		a.warnings(l.Notes[:last])
	}
	if a.flags.watch && a.notes == nil { // it has no last line
		a.stderrf("note: %s.", l.Notes[last])
	}
	a.notes = l.Notes
	return l, nil
}

// noteSources ends the output of a command that has looked at a cluster.
func (a *app) noteSources() {
	if len(a.notes) > 0 && !a.flags.watch {
		a.stderrf("note: %s.", a.notes[len(a.notes)-1])
	}
}

func (a *app) warnOfMissing(all []snapshot.Missing) {
	for _, m := range all {
		a.warning("", m.Text())
	}
}

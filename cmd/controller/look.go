package main

import (
	"context"
	"strings"

	"baton/cmd/controller/internal/address"
)

// look reads the cluster at its address, and says what that could not show.
func (a *app) look(ctx context.Context, topics ...string) (*address.Look, error) {
	ctx, cancel := a.withTimeout(ctx)
	defer cancel()
	l, err := a.cluster.Look(ctx, topics)
	if err != nil {
		return nil, a.withTimeoutHint(ctx, err)
	}
	if text := strings.Join(l.Notes, "\n"); text != a.lastNotes { // --watch and --wait look many times
		a.lastNotes = text
		last := len(l.Notes) - 1
		a.warnings(l.Notes[:last])
		a.stderrf("note: %s.", l.Notes[last])
	}
	return l, nil
}

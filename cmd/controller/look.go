package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/cmd/controller/internal/address"
	"baton/internal/sleep"
)

// clusterReader gets the state of the cluster from a file, a Baton or an address, and warns of what it lacks.
type clusterReader struct {
	term    *terminal
	src     *clusterSource
	watcher *watcher

	notes []string // what the command has last said about its look at an address
}

// look reads the cluster at its address, and says what that could not show.
func (r *clusterReader) look(ctx context.Context, p address.Purpose, topics ...string) (*address.Look, error) {
	ctx, cancel := r.src.withTimeout(ctx)
	defer cancel()
	l, err := r.src.cluster.Read(ctx, topics, p)
	if err != nil {
		return nil, r.src.withTimeoutHint(ctx, err)
	}
	last := len(l.Notes) - 1
	if !slices.Equal(l.Notes[:last], r.notes[:max(len(r.notes)-1, 0)]) { // --watch and --wait look many times
		r.term.warnings(l.Notes[:last])
	}
	if r.watcher.repeats && r.notes == nil { // it has no last line
		r.term.stderrf("note: %s.", l.Notes[last])
	}
	r.notes = l.Notes
	return l, nil
}

// noteSources ends the output of a command that has looked at a cluster.
func (r *clusterReader) noteSources() {
	if len(r.notes) > 0 && !r.watcher.repeats {
		r.term.stderrf("note: %s.", r.notes[len(r.notes)-1])
	}
}

// waitFor repeats a check of the cluster state until it returns nothing to wait for, or until the time is over, and reports what it waits for. It returns
// the last result. It also waits while the active Baton is unreachable. For stopping, see takeSnapshotFor.
func (r *clusterReader) waitFor(ctx context.Context, wait time.Duration, stopping []int32,
	check func(*snapshot.Document) (notYet string, err error)) (string, error) {
	begun := time.Now()
	var last string
	var reported time.Time
	for {
		if err := r.src.fallBack(ctx); err != nil {
			return "", err
		}
		start := time.Now()
		var notYet string
		d, err := r.takeSnapshotFor(ctx, stopping) // the Baton may be starting, and have no socket yet
		if err == nil {
			notYet, err = check(d)
		}
		left := wait - time.Since(begun)
		if ctx.Err() != nil || left <= 0 || err == nil && notYet == "" || err != nil && admin.KindOf(err) != admin.KindUnreachable {
			return notYet, err
		}
		text := notYet
		if err != nil {
			text = err.Error()
		}
		if text != last || time.Since(reported) >= reportEvery {
			r.term.progress(fmt.Sprintf("waiting for up to %v: %s", max(left, time.Second).Round(time.Second), text))
			last, reported = text, time.Now()
		}
		sleep.For(ctx, min(left, max(checkEvery, 4*time.Since(start))))
	}
}

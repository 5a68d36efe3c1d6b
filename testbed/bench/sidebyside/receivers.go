package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"baton/kafka/wire"
)

// sentState is a partition's state as a request has it.
type sentState struct {
	by         int32 // id of the controller
	controller int32 // its epoch
	leader     int32
	epoch      int32
	isr        [4]int32
	n          int8
	isNew      bool
}

func (h *sentState) inSync(broker int32) bool { return slices.Contains(h.isr[:h.n], broker) }

// goal is what all stubs have to have been told, and when each was.
type goal struct {
	name string
	// needs says which kinds of requests have to tell a stub of a partition.
	needs func(broker int32, i int) (leaderAndISR, metadata bool)
	met   func(i int, h *sentState) bool

	missing []int       // by stub
	done    [2][][]bool // by kind, stub, partition
	at      []time.Time // by stub: when the last one came
	// sum adds up when each partition was met, since begun, and count says how many were.
	begun time.Time
	sum   time.Duration
	count int
	first time.Time // when the first byte of the first LeaderAndIsr came that meets it for a partition
}

// receivers are all stubs, as a scenario waits for them.
type receivers struct {
	layout *layout
	stubs  []*stub
	// keep has all requests kept until a scenario has gone through them in their order (leadership).
	keep bool
	kept []received
	// metadata is how many UpdateMetadata requests with partitions all stubs were sent: brokers copy all their metadata for each.
	metadata int
}

// received is a request that a stub, by its place among them, was sent.
type received struct {
	stub int
	frame
}

// begin forgets what came before. Goals are nothing for stubs that are absent.
func (a *receivers) begin(absent []*stub, goals ...*goal) {
	a.metadata = 0
	for _, s := range a.stubs {
		s.done(s.take())
		s.mu.Lock()
		s.bytes = 0
		s.mu.Unlock()
	}
	for _, g := range goals {
		g.missing, g.at, g.first = make([]int, len(a.stubs)), make([]time.Time, len(a.stubs)), time.Time{}
		g.begun, g.sum, g.count = time.Now(), 0, 0
		for kind := range g.done {
			g.done[kind] = make([][]bool, len(a.stubs))
			for n := range a.stubs {
				g.done[kind][n] = make([]bool, a.layout.total())
			}
		}
		for n, s := range a.stubs {
			for i := range a.layout.total() {
				lai, um := g.needs(s.id, i)
				if slices.Contains(absent, s) {
					lai, um = false, false
				}
				g.done[0][n][i], g.done[1][n][i] = !lai, !um
				for _, need := range []bool{lai, um} {
					if need {
						g.missing[n]++
					}
				}
			}
		}
	}
}

// quiet is how long nobody may have been told anything before it is looked at what was: looking costs what a controller could use.
const quiet = 200 * time.Millisecond

// wait returns when all goals are met, with the bytes that all stubs were sent.
func (a *receivers) wait(ctx context.Context, goals ...*goal) (sent int64, err error) {
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return 0, fmt.Errorf("%w: %s", ctx.Err(), progress(goals))
		case <-ticker.C:
		}
		idle, news, err := a.idle()
		if err != nil {
			return 0, err
		}
		if !news || !idle {
			continue
		}
		for n, s := range a.stubs {
			frames := s.take()
			for _, f := range frames {
				if err := a.fold(n, &f, goals); err != nil {
					return 0, fmt.Errorf("broker %d was sent what it cannot read: %w", s.id, err)
				}
			}
			a.finished(n, frames)
		}
		if progress(goals) == "" {
			for _, s := range a.stubs {
				s.mu.Lock()
				sent += s.bytes
				s.mu.Unlock()
			}
			return sent, nil
		}
	}
}

// finished gives the memory of requests back, or keeps them.
func (a *receivers) finished(n int, frames []frame) {
	if !a.keep {
		a.stubs[n].done(frames)
		return
	}
	for _, f := range frames {
		a.kept = append(a.kept, received{n, f})
	}
}

func (a *receivers) idle() (idle, news bool, err error) {
	idle = true
	for _, s := range a.stubs {
		s.mu.Lock()
		idle = idle && time.Since(s.last) > quiet
		news = news || len(s.frames) > 0
		err = errors.Join(err, s.err)
		s.mu.Unlock()
	}
	return idle, news, err
}

// progress says what is missing, nothing if all goals are met.
func progress(goals []*goal) (text string) {
	for _, g := range goals {
		if slices.Max(g.missing) > 0 {
			text += fmt.Sprintf(" %s: %v missing", g.name, g.missing)
		}
	}
	return text
}

func (a *receivers) fold(n int, f *frame, goals []*goal) error {
	kind, from, count, topics := 0, 0, 0, 0
	if f.key == wire.UpdateMetadata {
		kind = 1
	}
	err := walk(f.key, f.body, visitor{
		topic: func(name, _ []byte, _ int) {
			from, count = a.layout.find(name)
			topics++
		},
		partition: func(number int32, h sentState) {
			if int(number) < count {
				a.note(n, kind, f, from+int(number), &h, goals)
			}
		},
	})
	if kind == 1 && topics > 0 {
		a.metadata++
	}
	return err
}

func (a *receivers) note(n, kind int, f *frame, i int, h *sentState, goals []*goal) {
	for _, g := range goals {
		if g.done[kind][n][i] || !g.met(i, h) {
			continue
		}
		g.done[kind][n][i] = true
		g.sum, g.count = g.sum+f.at.Sub(g.begun), g.count+1
		if g.missing[n]--; g.missing[n] == 0 {
			g.at[n] = f.at
		}
		if kind == 0 && (g.first.IsZero() || f.begun.Before(g.first)) {
			g.first = f.begun
		}
	}
}

// last is when the last stub had been told.
func (g *goal) last() (last time.Time) {
	for _, at := range g.at {
		if at.After(last) {
			last = at
		}
	}
	return last
}

// mean is when a stub was told of a partition, on average.
func (g *goal) mean() time.Time { return g.begun.Add(g.sum / time.Duration(max(g.count, 1))) }

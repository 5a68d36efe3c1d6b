package dev

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"baton/internal/phrase"
)

func (w *World) restartAll(ctx context.Context) error {
	return w.rollingRestart(ctx, "restart", len(w.brokers))
}

// restartTwo keeps the story short, because each broker takes five seconds.
func (w *World) restartTwo(ctx context.Context) error { return w.rollingRestart(ctx, "restart 1,2", 2) }

// rollingRestart runs `baton restart`. The brokers are in this process, so its shell command asks for each restart with a file.
func (w *World) rollingRestart(ctx context.Context, arguments string, brokers int) error {
	if !w.runsCommands() {
		return errNoCommands
	}
	if err := w.beginScene(ctx, "A rolling restart, while the producer writes"); err != nil {
		return err
	}
	defer w.elections.sumUp()()
	w.out.Say("this demo restarts a broker when a file appears; your command would use ssh or kubectl")
	prefix := filepath.Join(w.dir, "restart-")
	command, cancel := context.WithCancel(ctx)
	defer cancel()
	var ended atomic.Bool
	result := make(chan error, 1)
	go func() {
		defer ended.Store(true)
		result <- w.showCommand(command, arguments+" --yes --pause 0s --command "+quote("touch "+phrase.Quote(prefix)+"{id}"))
	}()
	err := w.restartOnRequest(ctx, prefix, brokers, ended.Load)
	cancel()
	if err := errors.Join(err, <-result); err != nil {
		return err
	}
	w.elections.chapter()
	return w.Progress(ctx)
}

// restartOnRequest restarts each broker whose file appears, until the command has ended.
func (w *World) restartOnRequest(ctx context.Context, prefix string, brokers int, ended func() bool) error {
	limit := 4 * w.o.Patience // between two files, the command waits for a registration, the ISRs, the leaders and the next drain
	for done := range brokers {
		next := -1
		err := w.awaitWithin(ctx, limit, "the next step of the rolling restart", func() bool {
			next = slices.IndexFunc(w.brokers, func(b *broker) bool { return os.Remove(fmt.Sprint(prefix, b.ID())) == nil })
			return next >= 0 || ended()
		})
		if next < 0 {
			return errors.Join(err, fmt.Errorf("the rolling restart has stopped after %d of %d brokers", done, brokers))
		}
		if _, err := w.Stop(ctx, w.brokers[next].ID()); err != nil {
			return err
		}
		if err := w.Restart(ctx, w.brokers[next].ID()); err != nil {
			return err
		}
	}
	return w.awaitWithin(ctx, limit, "the end of the rolling restart", ended)
}

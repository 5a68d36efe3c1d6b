package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/internal/sleep"
)

const clearScreen = "\x1b[H\x1b[2J"

// longestRest limits the pause after a slow look at an address, because that may only have waited for a silent broker.
const longestRest = 15 * time.Second

// watcher owns --watch and --interval, and repeats a command by them.
type watcher struct {
	term *terminal
	src  *clusterSource

	repeats  bool
	interval time.Duration
}

func (wr *watcher) watchFlags(c *cobra.Command) {
	c.Flags().BoolVarP(&wr.repeats, "watch", "w", false, "repeat until interrupted, and print each change")
	c.Flags().DurationVar(&wr.interval, "interval", 2*time.Second, "time between two updates with --watch")
}

// watch prints the output of look once. With --watch it repeats look until it is interrupted, and prints the output when it has
// changed. Errors are printed, too, because the next call may succeed. --timeout applies to each call.
func (wr *watcher) watch(ctx context.Context, look func(ctx context.Context, w io.Writer) error) error {
	once := func(ctx context.Context, w io.Writer) error {
		if wr.repeats {
			if err := wr.src.fallBack(ctx); err != nil {
				return err
			}
		}
		ctx, cancel := wr.src.withTimeout(ctx)
		defer cancel()
		return look(ctx, w)
	}
	if !wr.repeats {
		return once(ctx, wr.term.out)
	}
	if wr.interval <= 0 {
		return admin.Usage("--interval %v: expected more than 0", wr.interval)
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt)
	defer stop()
	ticker := time.NewTicker(wr.interval)
	defer ticker.Stop()
	last := ""
	for {
		var out bytes.Buffer
		begun := time.Now()
		if err := once(ctx, &out); err != nil {
			switch {
			case admin.KindOf(err) == admin.KindUsage:
				return err
			case ctx.Err() != nil:
				return nil // an interrupt ends --watch successfully
			}
			out.Reset()
			_, _ = fmt.Fprintf(wr.term.textWriter(&out), "%s: %v\n", wr.term.paint(red, "error"), err)
		}
		if text := out.String(); text != last {
			last = text
			if wr.term.color {
				text = clearScreen + text
			}
			if _, err := io.WriteString(wr.term.out, text); err != nil {
				return fmt.Errorf("output: %w", err)
			}
		}
		if wr.src.cluster != nil { // each look reads all topics from ZooKeeper, and asks all brokers
			sleep.For(ctx, min(4*time.Since(begun), longestRest))
		}
		if ctx.Err() != nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
	}
}

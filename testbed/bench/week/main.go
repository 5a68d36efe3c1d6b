// Command week plays random weeks on two clusters at the same time, one under Kafka's own controller and one under Baton, and compares what
// clients and operators notice: time without writes, errors, failed connections, warnings of the brokers, lost records, moves of the
// controller role, logs left on disks, and the state in which the cluster ends. A week has ordinary work and incidents, which depend on its
// seed alone.
//
// The exit code is 1 if Baton is clearly worse in a row, and 2 if a week could not be played to its end.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"baton/testbed/bench/seedlist"
	"baton/testbed/e2e/kafka"
)

func main() {
	seeds := flag.String("seeds", "1-3", "the weeks to play, such as 7,21-40; none: only print the table of -results")
	operations := flag.Int("operations", 6, "ordinary operations in a week")
	count := flag.Int("incidents", usualIncidents, "incidents in a week")
	only := flag.String("only", "", "play only these kinds of incidents, in turns, as many as -incidents says: "+strings.Join(names(), ","))
	results := flag.String("results", "", "add the weeks to this file, and print the table of all that are there")
	keep := flag.Bool("keep", false, "keep the logs in testbed/e2e/logs")
	watchFor := flag.Duration("watch", 0, "instead, play weeks under Kafka's controller for this long, from the first seed on, and print what a watching Baton has compared")
	record := flag.String("record", "", "with -watch: write what it sees to this file, for the tests in analysis/compare")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	pairs, err := read(*results)
	if err != nil {
		fail(err)
	}
	numbers, err := seedlist.Parse(*seeds)
	if err != nil {
		fail(err)
	}
	if *watchFor > 0 && len(numbers) > 0 {
		if err := watched(ctx, numbers[0], *watchFor, *record); err != nil {
			fail(err)
		}
		return
	}
	var failed error
	played := weeks{keep: *keep}
	for _, seed := range numbers {
		steps := plan(seed, *operations, *count)
		if *only != "" {
			if steps, err = repeated(*only, *count); err != nil {
				fail(err)
			}
		}
		p, err := played.play(ctx, seed, steps)
		if ctx.Err() != nil {
			played.end(true)
			fail(ctx.Err())
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("seed %d: %w", seed, err))
			say("seed %d: %v", seed, err)
			continue
		}
		pairs = append(pairs, p)
		if err := add(*results, p); err != nil {
			fail(err)
		}
	}
	played.end(false)
	var worse []string
	for _, version := range versions(pairs) {
		text, bad := table(byVersion(pairs)[version])
		fmt.Printf("Kafka %s\n\n%s\n", version, text)
		for _, p := range byVersion(pairs)[version] {
			for _, d := range p.remarks() {
				fmt.Printf("seed %d: %s\n", p.Seed, d)
			}
		}
		worse = append(worse, bad...)
	}
	if len(versions(pairs)) > 1 {
		fmt.Printf("All releases\n\n%s", overview(pairs))
	}
	if failed != nil {
		fail(failed)
	}
	if len(worse) > 0 {
		fmt.Fprintf(os.Stderr, "Baton is clearly worse: %s\n", strings.Join(worse, "; "))
		os.Exit(1)
	}
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, "week:", err)
	os.Exit(2)
}

func say(format string, args ...any) {
	fmt.Fprintf(os.Stderr, time.Now().Format("15:04:05 ")+format+"\n", args...)
}

// weeks plays weeks on two clusters at the same time, so that a busy machine slows down both controllers alike. After a week that could not
// be played to its end, the next one gets new clusters.
type weeks struct {
	sides []*side // Kafka's controller, then Baton
	keep  bool    // the logs
}

// side is the cluster of one controller.
type side struct {
	underBaton bool
	env        *kafka.Run
	world      *world
	last       week
}

func (w *weeks) end(failed bool) {
	for _, s := range w.sides {
		if failed || w.keep {
			s.env.Fail()
		}
		s.env.Close()
	}
	w.sides = nil
}

func (w *weeks) open(ctx context.Context, seed uint64) (err error) {
	if w.sides != nil {
		return nil
	}
	for _, name := range []string{"kafka", "baton"} {
		s := &side{underBaton: name == "baton"}
		if s.env, err = kafka.NewRunIn(kafka.InMemory(), fmt.Sprintf("week-%d-%s", seed, name), say); err != nil {
			return err
		}
		w.sides = append(w.sides, s)
		if s.world, err = open(ctx, s.env, ""); err != nil {
			return err
		}
	}
	return w.sides[1].world.takeOver(ctx) // Building and starting Baton would delay one of the weeks.
}

func (w *weeks) play(ctx context.Context, seed uint64, steps []step) (pair, error) {
	ctx, cancel := context.WithTimeout(ctx, 40*time.Minute)
	defer cancel()
	err := w.open(ctx, seed)
	if err == nil {
		say("seed %d", seed)
		err = atOnce(w.sides, func(s *side) (err error) {
			s.last, err = s.world.play(ctx, steps, s.underBaton)
			return err
		})
	}
	if err != nil {
		w.end(true)
		return pair{}, err
	}
	return newPair(seed, w.sides[0].world.cluster.Version(), steps, w.sides[0].last, w.sides[1].last), nil
}

func repeated(only string, count int) (steps []step, err error) {
	kinds := strings.Split(only, ",")
	for i := range count {
		kind := kinds[i%len(kinds)]
		if !slices.Contains(names(), kind) {
			return nil, fmt.Errorf("no incident %q: want some of %s", kind, strings.Join(names(), ","))
		}
		steps = append(steps, step{incident: kind, broker: 1 + i%brokers})
	}
	return steps, nil
}

// read returns the weeks of earlier runs.
func read(path string) (pairs []pair, err error) {
	if path == "" {
		return nil, nil
	}
	file, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	for in := json.NewDecoder(file); ; {
		var p pair
		if err := in.Decode(&p); errors.Is(err, io.EOF) {
			return pairs, nil
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		pairs = append(pairs, p)
	}
}

func add(path string, p pair) error {
	if path == "" {
		return nil
	}
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(file).Encode(p), file.Close())
}

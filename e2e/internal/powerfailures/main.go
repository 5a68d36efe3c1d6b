package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"baton/e2e/internal/seedlist"
	"baton/e2e/kafka"
)

type options struct {
	seedText    string
	seeds       []uint64
	failures    int
	controllers []string
	wait        time.Duration
	keep        bool
}

func parse(args []string, output io.Writer) (o options, err error) {
	flags := flag.NewFlagSet("powerfailures", flag.ContinueOnError)
	flags.SetOutput(output)
	flags.StringVar(&o.seedText, "seeds", "1-3", "the schedules to play, such as 7,21-40")
	flags.IntVar(&o.failures, "failures", 4, "failures in each seed")
	controllers := flags.String("controllers", "kafka,baton", "the controllers to play them under")
	flags.DurationVar(&o.wait, "wait", 30*time.Second, "how long Baton waits for offline replicas; a broker that needs longer is late")
	flags.BoolVar(&o.keep, "keep", false, "keep the logs in e2e/logs")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	if o.seeds, err = seedlist.Parse(o.seedText); err != nil {
		return o, err
	}
	for name := range strings.SplitSeq(*controllers, ",") {
		controller, ok := map[string]string{"kafka": underKafka, "baton": underBaton}[name]
		if !ok {
			return o, fmt.Errorf("unknown controller %q: want kafka or baton", name)
		}
		o.controllers = append(o.controllers, controller)
	}
	switch {
	case flags.NArg() > 0:
		return o, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case len(o.seeds) == 0 || o.failures < 1:
		return o, errors.New("nothing to play: want at least one seed and one failure")
	case o.wait < time.Second:
		return o, fmt.Errorf("wait %v: want at least 1s", o.wait)
	}
	return o, nil
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run(ctx, os.Args[1:])
	stop()
	os.Exit(code)
}

func run(ctx context.Context, args []string) (code int) {
	o, err := parse(args, os.Stderr)
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "powerfailures:", err)
		return 2
	}
	var columns []column
	for _, controller := range o.controllers {
		columns = append(columns, column{controller: controller})
	}
	for _, seed := range o.seeds {
		for i, c := range columns {
			results, err := playSeed(ctx, o, seed, c.controller)
			if err != nil {
				fmt.Fprintf(os.Stderr, "powerfailures: seed %d under %s: %v\n", seed, c.controller, err)
				return 2
			}
			columns[i].results = append(c.results, results...)
		}
	}
	fmt.Print(table(o.seedText, columns))
	for _, c := range columns {
		for _, fault := range c.faults() {
			fmt.Fprintln(os.Stderr, fault)
			code = 1
		}
	}
	return code
}

func say(format string, args ...any) {
	fmt.Fprintf(os.Stderr, time.Now().Format("15:04:05 ")+format+"\n", args...)
}

// playSeed plays the failures of a seed on a new cluster.
func playSeed(ctx context.Context, o options, seed uint64, controller string) (results []result, err error) {
	env, err := kafka.NewRunIn(kafka.InMemory(), fmt.Sprintf("power-failures-%d-%s", seed, strings.ToLower(controller)), say)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil || o.keep || len(column{controller, results}.faults()) > 0 {
			env.Fail()
		}
		env.Close()
	}()
	s, err := open(ctx, env, controller, o.wait)
	if err != nil {
		return nil, err
	}
	for i, f := range schedule(seed, o.failures) {
		say("seed %d under %s, failure %d: %v", seed, controller, i+1, f)
		r, err := s.play(ctx, f)
		if err != nil {
			return nil, fmt.Errorf("failure %d: %w", i+1, err)
		}
		r.name = fmt.Sprintf("seed %d, failure %d", seed, i+1)
		say("  %v", r)
		results = append(results, r)
	}
	return results, nil
}

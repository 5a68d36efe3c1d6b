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

	"baton/testbed/bench/seedlist"
	"baton/testbed/e2e/kafka"
)

type options struct {
	seedText    string
	seeds       []uint64
	failures    int
	controllers []string
	wait        time.Duration
	chosen      bool
	keep        bool
}

func parse(args []string, output io.Writer) (o options, err error) {
	flags := flag.NewFlagSet("powerfailures", flag.ContinueOnError)
	flags.SetOutput(output)
	flags.StringVar(&o.seedText, "seeds", "1-3", "the schedules to play, such as 7,21-40")
	flags.IntVar(&o.failures, "failures", 4, "failures in each seed")
	controllers := flags.String("controllers", "kafka,kraft,baton", "the controllers to play them under")
	flags.DurationVar(&o.wait, "wait", 2*shortWait, "Baton's long wait for offline replicas; a broker that needs longer is late")
	flags.BoolVar(&o.chosen, "chosen", true, "also play the two failures that have rows of their own")
	flags.BoolVar(&o.keep, "keep", false, "keep the logs in testbed/e2e/logs")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	if o.seeds, err = seedlist.Parse(o.seedText); err != nil {
		return o, err
	}
	for name := range strings.SplitSeq(*controllers, ",") {
		controller, ok := map[string]string{"kafka": underKafka, "kraft": underKRaft, "baton": underBaton}[name]
		if !ok {
			return o, fmt.Errorf("unknown controller %q: want kafka, kraft or baton", name)
		}
		o.controllers = append(o.controllers, controller)
	}
	switch {
	case flags.NArg() > 0:
		return o, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case len(o.seeds) == 0 || o.failures < 1:
		return o, errors.New("nothing to play: want at least one seed and one failure")
	case o.wait <= shortWait:
		return o, fmt.Errorf("wait %v: want more than the short wait of %v", o.wait, shortWait)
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
	columns, err := playAll(ctx, o)
	if err != nil {
		fmt.Fprintln(os.Stderr, "powerfailures:", err)
		return 2
	}
	fmt.Print(table(o.seedText, columns))
	fmt.Printf("\nKafka %s on ZooKeeper, and Kafka %s on KRaft.\n", kafka.SelectedVersion(), kafka.KRaftVersion)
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

func playAll(ctx context.Context, o options) (columns []column, err error) {
	for _, controller := range o.controllers {
		c := column{controller: controller}
		if o.chosen {
			if c.chosen, err = playCluster(ctx, o, "chosen", controller, []failure{withoutSamples(), afterCleanStops()}); err != nil {
				return nil, err
			}
		}
		columns = append(columns, c)
	}
	for _, seed := range o.seeds {
		for i, c := range columns {
			results, err := playCluster(ctx, o, fmt.Sprint("seed ", seed), c.controller, schedule(seed, o.failures))
			if err != nil {
				return nil, err
			}
			columns[i].results = append(c.results, results...)
		}
	}
	return columns, nil
}

// playCluster plays failures on a new cluster.
func playCluster(ctx context.Context, o options, name, controller string, failures []failure) (results []result, err error) {
	dir := strings.ToLower(strings.ReplaceAll("power failures "+name+" "+controller, " ", "-"))
	env, err := kafka.NewRunIn(kafka.InMemory(), dir, say)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil || o.keep || len(column{controller: controller, results: results}.faults()) > 0 {
			env.Fail()
		}
		env.Close()
	}()
	s, err := open(ctx, env, controller, o.wait)
	if err != nil {
		return nil, fmt.Errorf("%s under %s: %w", name, controller, err)
	}
	for i, f := range failures {
		say("%s under %s, failure %d: %v", name, controller, i+1, f)
		r, err := s.play(ctx, f)
		if err != nil {
			return nil, fmt.Errorf("%s under %s: failure %d: %w", name, controller, i+1, err)
		}
		r.name = fmt.Sprintf("%s, failure %d", name, i+1)
		say("  %v", r)
		for _, t := range targets(orders, clicks, payments) {
			if n := r.partitions[t][timelyBroker]; n > 0 {
				say("  %s-%d has lost %d records, markers included, that a timely broker had", t.Topic, t.Partition, n)
			}
		}
		results = append(results, r)
	}
	return results, nil
}

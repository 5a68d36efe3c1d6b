package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// Names of scenarios, for -scenarios and in the table.
const (
	autoRebalance   = "auto-rebalance"
	calm            = "calm"
	creation        = "creation"
	crash           = "crash"
	brokerReturn    = "return"
	rebalance       = "rebalance"
	shutdown        = "shutdown"
	crashInCreation = "crash-in-creation"
	floor           = "floor"
	slowCrash       = "slow-crash"
	slowShutdown    = "slow-shutdown"
)

var (
	usualScenarios = []string{autoRebalance, calm, creation, crash, brokerReturn, rebalance, shutdown, crashInCreation, floor}
	slowScenarios  = []string{slowCrash, slowShutdown}
	allScenarios   = slices.Concat(usualScenarios, slowScenarios)
)

// Names of columns. A Baton of -against has the path of its binary.
const (
	kafkaColumn = "kafka"
	batonColumn = "baton"
	floorColumn = "no controller"
)

type options struct {
	replicas, created, rounds int
	scenarios, controllers    []string
	sets                      map[string]string
	interval, session, delay  time.Duration
	verbose, keep             bool
	json                      string
}

func (o options) wants(scenario string) bool { return slices.Contains(o.scenarios, scenario) }

func parse(args []string, usage io.Writer) (options, error) {
	o := options{sets: map[string]string{}}
	var against []string
	f := flag.NewFlagSet("realbrokers", flag.ContinueOnError)
	f.SetOutput(usage)
	f.IntVar(&o.replicas, "replicas", 4000, "replicas on each broker, which is also the number of partitions")
	f.IntVar(&o.created, "created", 0, "partitions of the large new topic (default: a quarter of -replicas)")
	f.IntVar(&o.rounds, "rounds", 5, "how often each controller plays each scenario")
	scenarios := f.String("scenarios", strings.Join(allScenarios, ","), "the scenarios to measure")
	controllers := f.String("controllers", "kafka,baton", "the controllers to measure; baton is built from this checkout")
	f.Func("against", "also measure the Baton binary at this `path`; repeatable", func(path string) error {
		path, err := filepath.Abs(path)
		if err == nil {
			_, err = os.Stat(path)
		}
		against = append(against, path)
		return err
	})
	f.Func("set", "give every Baton this setting, `key=value`; repeatable", func(text string) error {
		key, value, ok := strings.Cut(text, "=")
		if !ok {
			return errors.New("want key=value")
		}
		o.sets[key] = value
		return nil
	})
	f.DurationVar(&o.interval, "interval", 500*time.Millisecond, "time between two writes to a busy partition")
	f.DurationVar(&o.session, "session", 18*time.Second, "the brokers' ZooKeeper session time-out, under all controllers")
	f.DurationVar(&o.delay, "delay", 2500*time.Millisecond, "the longest delay of a request to the slow broker; the shortest is a fifth")
	f.BoolVar(&o.verbose, "v", false, "print the controller's requests and the long waits of each scenario")
	f.BoolVar(&o.keep, "keep", false, "keep the logs in testbed/e2e/logs")
	f.StringVar(&o.json, "json", "", "also write all figures to this `file`")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	if f.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q", f.Arg(0))
	}
	var errScenarios, errControllers error
	o.scenarios, errScenarios = choose("scenario", *scenarios, allScenarios)
	o.controllers, errControllers = choose("controller", *controllers, []string{kafkaColumn, batonColumn})
	o.controllers = append(o.controllers, against...)
	if o.created == 0 {
		o.created = o.replicas / 4
	}
	if o.replicas < 6 || o.created < 1 || o.rounds < 1 || o.interval <= 0 || o.delay <= 0 || o.session < time.Second {
		return o, errors.New("want at least 6 replicas, 1 new partition, 1 round, a positive interval and delay, and a session of 1s")
	}
	return o, errors.Join(errScenarios, errControllers)
}

// choose splits a list at its commas, and accepts only known names.
func choose(kind, list string, known []string) ([]string, error) {
	names := strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("unknown %s %q: want one of %s", kind, name, strings.Join(known, ", "))
		}
	}
	return names, nil
}

func main() {
	if err := run(); err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "realbrokers:", err)
		os.Exit(1)
	}
}

func run() error {
	o, err := parse(os.Args[1:], os.Stderr)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	begun := time.Now()
	say := func(format string, args ...any) {
		fmt.Fprintf(os.Stderr, "%6.1f %s\n", time.Since(begun).Seconds(), fmt.Sprintf(format, args...))
	}
	env, err := kafka.NewRunIn(kafka.InMemory(), fmt.Sprint("realbrokers-", os.Getpid()), say)
	if err != nil {
		return err
	}
	defer env.Close()
	r, err := measure(ctx, env, o)
	if o.keep || err != nil {
		env.Fail()
	}
	if len(r.Rows) == 0 {
		return err
	}
	// A run that fails or is interrupted still reports what it has measured.
	r.Goals = goals(r)
	fmt.Print(r.markdown())
	if o.json != "" {
		err = errors.Join(err, r.writeJSON(o.json))
	}
	return err
}

// measure plays all rounds on one cluster, which lives until env ends.
func measure(ctx context.Context, env kafka.Env, o options) (*results, error) {
	r := newResults(o)
	if slices.Contains(o.controllers, batonColumn) {
		if _, err := batonproc.Build(ctx); err != nil {
			return r, err
		}
	}
	s, err := startSite(ctx, env, o, r)
	if err != nil {
		return r, err
	}
	for round := 1; round <= o.rounds && slices.ContainsFunc(usualScenarios, o.wants); round++ {
		if o.wants(floor) {
			if err := s.measureFloor(ctx); err != nil {
				return r, fmt.Errorf("round %d, floor: %w", round, err)
			}
		}
		if err := s.playRound(round, func(column string) error { return s.playTurn(ctx, column) }); err != nil {
			return r, err
		}
	}
	if !slices.ContainsFunc(slowScenarios, o.wants) {
		return r, nil
	}
	err = s.addProxy(ctx)
	for round := 1; round <= o.rounds && err == nil; round++ {
		err = s.playRound(round, func(column string) error { return s.playSlowTurn(ctx, column, round) })
	}
	return r, err
}

// playRound gives each controller a turn. The order alternates, so that no controller always has the older cluster.
func (s *site) playRound(round int, turn func(column string) error) error {
	order := slices.Clone(s.controllers)
	if round%2 == 0 {
		slices.Reverse(order)
	}
	for _, column := range order {
		s.env.Logf("round %d of %d: %s", round, s.rounds, column)
		if err := turn(column); err != nil {
			return fmt.Errorf("round %d, %s: %w", round, column, err)
		}
	}
	return nil
}

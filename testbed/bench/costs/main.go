// Command costs runs each command, HTTP path and Kafka request of Baton on clusters of two sizes. It prints their processor time and peak
// memory, the worst growth first. It needs Linux, and no Java: ZooKeeper is the embedded one, and the brokers only answer.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"regexp"
	"slices"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// growth is how many times larger the second cluster is.
const growth = 10

type options struct {
	partitions    int
	seed          uint64
	shapes, rows  *regexp.Regexp
	binary        string
	profiles      string
	readers, show int
	verbose, hung bool
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Args[1:], os.Stdout)
	if stop(); err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "costs:", err)
		os.Exit(1)
	}
}

func parse(args []string) (options, error) {
	o, set := options{shapes: regexp.MustCompile(""), rows: regexp.MustCompile("")}, flag.NewFlagSet("costs", flag.ContinueOnError)
	set.IntVar(&o.partitions, "partitions", 100_000, "of the larger cluster; the other one has a tenth of these, or of the brokers")
	set.Uint64Var(&o.seed, "seed", rand.Uint64N(1_000_000), "for the replicas and the sizes of the logs")
	set.TextVar(o.shapes, "shapes", o.shapes, "`pattern` for the clusters: many-topics, large-topics, many-brokers, sick, full-journal")
	set.TextVar(o.rows, "rows", o.rows, "`pattern` for the rows; one that undoes another needs that one, too")
	set.StringVar(&o.binary, "baton", "", "`path` of Baton; default: built from this checkout")
	set.StringVar(&o.profiles, "profiles", "", "`directory` for a CPU profile of Baton during each row")
	set.IntVar(&o.readers, "readers", 2000, "how many slow readers come at once")
	set.IntVar(&o.show, "show", 30, "how many rows are printed, besides those that miss a goal")
	set.BoolVar(&o.hung, "hung", false, "after Baton's start, one broker keeps its session and answers nothing")
	set.BoolVar(&o.verbose, "v", false, "print each row when it has run")
	err := set.Parse(args)
	return o, err
}

func run(ctx context.Context, args []string, out io.Writer) error {
	o, err := parse(args)
	if err == nil && o.binary == "" {
		o.binary, err = batonproc.Build(ctx)
	}
	if err != nil {
		return err
	}
	all, err := measureAll(ctx, o)
	return errors.Join(err, report(out, o, all))
}

func measureAll(ctx context.Context, o options) (all []comparison, _ error) {
	rows, err := allRows(ctx, o.binary)
	if err != nil {
		return nil, err
	}
	rows = slices.DeleteFunc(rows, func(r row) bool { return !o.rows.MatchString(r.name) })
	for _, sh := range shapes {
		if !o.shapes.MatchString(sh.name) {
			continue
		}
		compared, err := compare(ctx, o, sh, rows)
		all = append(all, compared...)
		if err != nil {
			return all, fmt.Errorf("%s: %w", sh.name, err)
		}
	}
	return all, nil
}

// maxTries is how often a row may run in the larger cluster. Baton's periodic work and a collection of its garbage cost as much as many a
// row, and fall into any.
const maxTries = 3

// compare runs the rows in both clusters of a shape. Those that change it need a new cluster for another try.
func compare(ctx context.Context, o options, sh shape, rows []row) (all []comparison, _ error) {
	small, err := measure(ctx, o, sh.cluster(o.partitions/growth, 1, o.seed), rows, nil)
	if err != nil {
		return nil, err
	}
	large, err := measure(ctx, o, sh.cluster(o.partitions/growth, growth, o.seed), rows, small)
	byRow := map[string]int{}
	for i := range large {
		all, byRow[large[i].row] = append(all, comparison{sh.name, small[i], large[i]}), i
	}
	rows = slices.DeleteFunc(slices.Clone(rows), row.repeatable)
	misses := func(r row) bool { return all[byRow[r.name]].ratio() > maxRatio }
	for try := 1; err == nil && try < maxTries && slices.ContainsFunc(rows, misses); try++ {
		large, err = measure(ctx, o, sh.cluster(o.partitions/growth, growth, o.seed), rows, nil)
		for _, again := range large {
			all[byRow[again.row]].large.addTry(again)
		}
	}
	return all, err
}

// measure starts a Baton on a cluster, and runs the rows in their order. small has the costs in the smaller cluster, unless this is that.
func measure(ctx context.Context, o options, c *cluster, rows []row, small []cost) (all []cost, _ error) {
	fmt.Fprintf(os.Stderr, "%s, %d partitions on %d brokers\n", c.name, c.size, c.online+c.offline)
	env, err := kafka.NewRun("costs", func(string, ...any) {})
	if err != nil {
		return nil, err
	}
	defer env.Close()
	s, started, err := newSite(ctx, env, o, c)
	if err != nil {
		env.Fail()
		return nil, err
	}
	all = append(all, started)
	for _, r := range rows {
		used, err := s.measure(ctx, r)
		misses := func() bool {
			return small != nil && (comparison{small: small[len(all)], large: used}).ratio() > maxRatio
		}
		for try := 1; err == nil && try < maxTries && r.repeatable() && misses(); try++ {
			err = s.measureAgain(ctx, r, &used)
		}
		if err != nil {
			env.Fail()
			return all, fmt.Errorf("%s: %w", r.name, err)
		}
		if all = append(all, used); o.verbose {
			fmt.Fprintf(os.Stderr, "  %s: %.3f s, %d MB, the command %d MB %.100s\n", used.row, used.processor.Seconds(), used.peak/1e6,
				used.commandPeak/1e6, used.refusal)
		}
	}
	return all, nil
}

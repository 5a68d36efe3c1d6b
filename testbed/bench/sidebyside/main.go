// Command sidebyside times Kafka's own controller and Baton at the same work, on the same machine, in the same run: a real
// ZooKeeper, stub brokers that answer at once, and a real broker, which is the controller or sits beside Baton.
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
	"strconv"
	"strings"
	"time"

	"baton/testbed/e2e/kafka"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "sidebyside:", err)
		os.Exit(1)
	}
}

// flags are what is to be played, and where the figures go.
type flags struct {
	sizes, stubs []int
	runs         int
	who          []*controller
	options      options
	from         []string
	json, svg    string
	page         string
}

func parse(args []string) (f flags, err error) {
	set := flag.NewFlagSet("sidebyside", flag.ContinueOnError)
	sizes := set.String("partitions", "10000,100000", "`sizes` of the cluster, multiples of "+strconv.Itoa(perTopic)+"; none: only what -from names is reported")
	stubs := set.String("brokers", "5", "`numbers` of stub brokers")
	who := set.String("contenders", "kafka,tuned,single,job,baton", "who plays, each with a standby, but single: this Baton without one; "+
		"job: this Baton during a job; job plays failover, warm and lost only, and tuned "+strings.Join(controllers[1].only, ", ")+"; "+
		kafkaTLS+" and "+batonTLS+" use TLS")
	names := make([]string, len(scenarios))
	usage := "which scenarios are played:"
	for i, s := range scenarios {
		names[i] = s.name
		usage += fmt.Sprintf("\n%s: %s", s.name, s.what)
	}
	chosen := set.String("scenarios", strings.Join(names, ","), usage)
	set.IntVar(&f.runs, "runs", 3, "how often each controller plays, in turns")
	set.IntVar(&f.options.repeat, "repeat", 1, "how often each scenario is played in a run: without filling ZooKeeper again")
	set.IntVar(&f.options.newTopics, "topics", 10_000, "topics: how many small ones are created; the large one has twice as many partitions")
	set.DurationVar(&f.options.idleTime, "idle", time.Minute, "memory: how long the idle Batons are measured")
	set.IntVar(&f.options.zooKeepers, "zookeepers", 1, "servers of the ensemble, 1 or 3; 0: Baton's own zkserver, to try scenarios without Java. Only -alone")
	set.BoolVar(&f.options.alone, "alone", false, "Batons only, without the idle broker beside them: ZooKeeper is the only JVM. Implied by -against without -contenders")
	other := set.String("against", "", "`path` of another Baton, which plays the same in turns; unless -contenders says otherwise, only the two Batons play")
	own := set.String("baton", "", "`path` of this Baton; built from this checkout if not given. The same path as -against shows the noise of the machine")
	set.StringVar(&f.options.second, "standby", "",
		"`path` of another Baton that begins as the standby of the contender baton; the two change places in warm")
	set.IntVar(&f.options.damaged, "damaged", 0, "restart: in every how many-th partition the preferred replica has lost its newest records; 0: none")
	set.BoolVar(&f.options.realCosts, "real-costs", false, "stubs need as long for each state and each new log as real brokers do")
	from := set.String("from", "", "`files` with figures of earlier runs, which are reported with those of this one")
	set.StringVar(&f.json, "json", "", "`file` for all figures")
	set.StringVar(&f.svg, "svg", "", "`file` for a plot")
	set.StringVar(&f.page, "page", "", "Markdown `file` whose part between the lines "+pageBegin+" and "+pageEnd+" becomes the tables")
	if err := set.Parse(args); err != nil {
		return f, err
	}
	if f.sizes, err = numbers("partitions", *sizes, perTopic); err != nil {
		return f, err
	}
	if f.stubs, err = numbers("brokers", *stubs, 1); err != nil {
		return f, err
	}
	if *other != "" {
		given := false
		set.Visit(func(f *flag.Flag) { given = given || f.Name == "contenders" })
		if !given {
			*who, f.options.alone = "baton", true
		}
		if !slices.Contains(list(*who), against) {
			*who = against + "," + *who
		}
	}
	for _, name := range list(*who) {
		i := slices.IndexFunc(controllers, func(c controller) bool { return c.name == name })
		if i < 0 {
			return f, fmt.Errorf("-contenders %q: expected some of kafka, tuned, single, job, baton, %s and %s", name, kafkaTLS, batonTLS)
		}
		c := controllers[i]
		switch c.name {
		case "baton", single, withJob, batonTLS:
			c.binary = *own
		case against:
			if c.binary = *other; c.binary == "" {
				return f, errors.New("-contenders against: -against names no binary")
			}
		}
		f.who = append(f.who, &c)
	}
	for _, name := range list(*chosen) {
		if !slices.Contains(names, name) {
			return f, fmt.Errorf("-scenarios: there is no scenario %q; expected some of %s", name, strings.Join(names, ", "))
		}
		f.options.scenarios = append(f.options.scenarios, name)
	}
	if f.options.damaged < 0 {
		return f, fmt.Errorf("-damaged %d: expected 0 or more", f.options.damaged)
	}
	if f.options.zooKeepers == 0 && !f.options.alone {
		return f, errors.New("-zookeepers 0 needs -alone: brokers are Java processes")
	}
	if f.options.alone && slices.ContainsFunc(f.who, func(c *controller) bool { return !c.baton }) {
		return f, errors.New("-alone is for -contenders baton")
	}
	f.options.compared = len(f.who) > 1
	f.from = list(*from)
	return f, nil
}

func list(s string) []string {
	return slices.DeleteFunc(strings.Split(s, ","), func(s string) bool { return s == "" || s == "none" })
}

func numbers(name, s string, of int) (out []int, err error) {
	for _, field := range list(s) {
		n, err := strconv.Atoi(field)
		if err != nil || n <= 0 || n%of != 0 {
			return nil, fmt.Errorf("-%s %q: expected multiples of %d", name, field, of)
		}
		out = append(out, n)
	}
	return out, nil
}

func run() error {
	f, err := parse(os.Args[1:])
	if errors.Is(err, flag.ErrHelp) {
		return nil
	}
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	var all []result
	for _, name := range f.from {
		earlier, err := read(name)
		if err != nil {
			return err
		}
		all = append(all, earlier...)
	}
	played := f.play(ctx, func(r result) {
		fmt.Fprintln(os.Stderr, " ", r)
		all = append(all, r)
	})
	// What was measured before something failed is reported all the same.
	return errors.Join(played,
		file(f.json, func(w io.Writer) error { return json.NewEncoder(w).Encode(all) }),
		file(f.svg, func(w io.Writer) error { return plot(w, all) }),
		page(f.page, all),
		text(os.Stdout, report(all)))
}

func read(name string) (all []result, err error) {
	data, err := os.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(data, &all)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return all, nil
}

// file writes one, if it has a name.
func file(name string, write func(io.Writer) error) error {
	if name == "" {
		return nil
	}
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(write(f), f.Close())
}

// play has the controllers take turns.
func (f *flags) play(ctx context.Context, report func(result)) error {
	for _, who := range f.who {
		if err := who.prepare(ctx); err != nil {
			return err
		}
	}
	for _, stubs := range f.stubs {
		for _, partitions := range f.sizes {
			o := f.options
			o.partitions, o.brokers = partitions, stubs
			if err := f.turns(ctx, o, report); err != nil {
				return err
			}
		}
	}
	return nil
}

// turns plays all runs on one size of cluster.
func (f *flags) turns(ctx context.Context, o options, report func(result)) error {
	if len(o.scenarios) == 0 {
		return nil
	}
	size := o.size()
	for n := range f.runs {
		order := slices.Clone(f.who)
		if n%2 == 1 { // nobody is always first
			slices.Reverse(order)
		}
		for _, who := range order {
			load := atWork(ctx)
			fmt.Fprintf(os.Stderr, "%s, run %d of %d: %s (%.2f cores at work)\n", size, n+1, f.runs, who.name, load)
			env, err := kafka.NewRun("sidebyside-"+who.name, func(string, ...any) {})
			if err != nil {
				return err
			}
			err = round(ctx, env, who, o, func(r result) {
				r.Contender, r.Binary, r.Size, r.Run, r.Load = who.name, who.sum, size, n+1, load
				report(r)
			})
			if err != nil {
				env.Fail()
			}
			env.Close()
			if err != nil {
				return fmt.Errorf("%s at %s: %w", who.name, size, err)
			}
		}
	}
	return nil
}

// round is one controller playing all scenarios with stubs.
func round(ctx context.Context, env *kafka.Run, who *controller, o options, report func(result)) error {
	r, err := newRig(ctx, env, who, o, report)
	if err != nil {
		return err
	}
	return r.play(ctx)
}

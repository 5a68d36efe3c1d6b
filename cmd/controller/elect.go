package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/cmd/controller/internal/address"
	"baton/internal/phrase"
	"baton/partition"
)

// elector is a connection to the Kafka cluster for `baton elect`.
type elector interface {
	// Partitions describes the partitions of the given topics, or of all topics if none are given. An unknown topic has none.
	Partitions(topics []string) ([]partitionInfo, error)
	// Elect sends ElectLeaders and returns a result for each partition.
	Elect(unclean bool, ids []partition.ID) ([]electionResult, error)
	Close()
}

// newElector connects to the brokers at some addresses.
type newElector func(addrs []string, c address.Client) (elector, error)

// partitionInfo is a partition's state in a Metadata response.
type partitionInfo struct {
	ID                     partition.ID
	Leader                 int32 // -1: none
	Replicas, ISR, Offline []int32
}

// electionResult is the result of one election.
type electionResult struct {
	ID        partition.ID
	NotNeeded bool
	Error     string // name of Kafka's error code, empty if there is a new leader
	Message   string
}

// electFlags are the flags of kafka-leader-election.
type electFlags struct {
	kind, topic, file, properties string
	partition                     int32
	all                           bool
}

// electOutput is the output of elections by Kafka's protocol.
type electOutput struct {
	Type      string           `json:"type"`
	Elected   []string         `json:"elected"`
	NotNeeded []string         `json:"notNeeded"`
	Failed    []failedElection `json:"failed"`
	// DryRun: nothing was changed. Elected and Moves are the elections that would succeed.
	DryRun bool                `json:"dryRun,omitempty"`
	Moves  []predictedElection `json:"moves,omitempty"`
}

type failedElection struct {
	Partition string `json:"partition"`
	Error     string `json:"error"`
	Message   string `json:"message,omitempty"`
}

// electTime is the default time-out for electing a given replica, including the measurement of logs.
const electTime = time.Minute

// electCommands are the kinds of `elect`.
type electCommands struct {
	term    *terminal
	environ environment
	vars    *flagVariables
	src     *clusterSource
	reader  *clusterReader
	op      *operator
	elector newElector
}

func (g *electCommands) electCommand() *cobra.Command {
	f, n := &electFlags{}, &namedFlags{}
	c := &cobra.Command{
		Use: "elect preferred|unclean|leader [TOPIC-PARTITION]", Short: "Elect partition leaders, like kafka-leader-election", Args: cobra.MaximumNArgs(2),
		ValidArgs: []string{"preferred", "unclean", "leader"},
		Long: "preferred moves leadership to the preferred leader of each partition, if it is online and in sync.\n" +
			"unclean elects a replica outside the ISR where no in-sync replica is online. This loses records, so it lists the\n" +
			"partitions and asks for confirmation. Scripts set --yes --accept-data-loss. With --candidate, it also ends a\n" +
			"partition's wait for offline replicas after an outage.\n\n" +
			"Both accept the options of kafka-leader-election, print the same output and work with any controller. Without\n" +
			"an address, they use the running Baton. If the brokers use TLS or SASL, unclean and an address need the\n" +
			"client properties file of Kafka's tools: --command-config.\n\n" +
			"unclean with --candidate elects the replica that loses the fewest records, or a given one. The active Baton measures\n" +
			"the log of each online replica, and the command shows the logs and the loss, and asks for confirmation. Candidates:\n" +
			"  longest  highest leader epoch in the last record, then highest log end offset\n" +
			"  first    the replica that Kafka's own controller would elect\n" +
			"  ID       the replica on this broker\n" +
			"If another online replica may have more records, --accept-data-loss is always required. If the partition changes before\n" +
			"your confirmation, the logs are measured again.\n\n" +
			"leader moves leadership to the in-sync replica given with --replica.\n\n" +
			"With --dry-run, the command only shows the plan.\n\n" + exitCodes,
		Example: "  baton elect preferred --all-topic-partitions --dry-run\n" +
			"  baton elect preferred --bootstrap-server b1:9092 --path-to-json-file partitions.json -o json\n" +
			"  baton elect preferred --bootstrap-server b1:9093 --command-config admin.properties --topic orders\n" +
			"  baton elect unclean --topic orders --partition 3 --yes --accept-data-loss\n" +
			"  baton elect unclean --offline --candidate longest\n" +
			"  baton elect unclean orders-3 --candidate longest --reason 'disk of broker 1 failed'\n" +
			"  baton elect leader orders-3 --replica 2 --dry-run",
		RunE: func(cmd *cobra.Command, args []string) error {
			g.ignoreOtherKinds(cmd, args)
			byBaton, err := g.isNamed(cmd, n, args)
			switch {
			case err != nil:
				return err
			case n.offline:
				return g.op.withClient(func(cl *admin.Client, req admin.Request) error {
					return g.electOffline(cmd.Context(), cl, req, n, f.topic)
				})
			case byBaton:
				return g.electNamed(cmd.Context(), n, strings.EqualFold(args[0], "unclean"), args[1])
			}
			unclean, err := f.unclean(args)
			if err != nil {
				return err
			}
			named, err := f.named(cmd.Flags().Changed("partition"), g.term.warning)
			if err != nil {
				return err
			}
			cluster, err := g.connectElector(cmd.Context(), f, unclean)
			if err != nil {
				return err
			}
			defer cluster.Close()
			return g.elect(cmd.Context(), cluster, unclean, n, f, named)
		},
	}
	g.src.clientFlags(c, electTime)
	g.src.addressFlags(c)
	g.src.declare(c, brokersFirst)
	fl := c.Flags()
	fl.StringVar(&f.kind, "election-type", "", "`type` of the election, preferred or unclean, instead of the argument")
	fl.StringVar(&f.topic, "topic", "", "elect leaders for all partitions of this topic, or for --partition")
	fl.Int32Var(&f.partition, "partition", 0, "elect a leader for this partition of --topic")
	fl.StringVar(&f.file, "path-to-json-file", "", "JSON `file` with partitions: {\"partitions\":[{\"topic\":\"t\",\"partition\":0}]}")
	fl.BoolVar(&f.all, "all-topic-partitions", false, "elect leaders for all partitions of all topics")
	fl.StringVar(&f.properties, "admin.config", "", "the same as --command-config")
	g.op.yesFlag(c)
	g.namedFlags(c, n)
	return c
}

// unclean parses the type of election, ignoring case.
func (f *electFlags) unclean(args []string) (bool, error) {
	kind := f.kind
	if len(args) > 0 {
		if kind != "" {
			return false, admin.Usage("the type of election is given twice: %s and --election-type %s", args[0], kind)
		}
		kind = args[0]
	}
	switch strings.ToLower(kind) {
	case "preferred":
		return false, nil
	case "unclean":
		return true, nil
	case "":
		return false, admin.Usage("missing type of election: expected elect preferred or elect unclean")
	}
	return false, admin.Usage("type of election %q: expected preferred, unclean or leader", kind)
}

// named returns the partitions that the flags name, or none if the flags select whole topics.
func (f *electFlags) named(withPartition bool, warn func(prefix, text string)) ([]partition.ID, error) {
	given := 0
	for _, g := range []bool{f.topic != "", f.file != "", f.all} {
		if g {
			given++
		}
	}
	switch {
	case given != 1:
		return nil, admin.Usage("expected exactly one of --topic, --path-to-json-file and --all-topic-partitions")
	case withPartition && f.topic == "":
		return nil, admin.Usage("--partition requires --topic")
	case withPartition && f.partition < 0:
		return nil, admin.Usage("--partition %d: expected 0 or more", f.partition)
	case withPartition:
		return []partition.ID{{Topic: f.topic, Number: f.partition}}, nil
	case f.file != "":
		return readElections(f.file, warn)
	}
	return nil, nil
}

// connectElector connects to the brokers of an address, or to those that the running Baton knows. If these need client properties that
// are not given, the Baton itself is asked for preferred elections.
func (g *electCommands) connectElector(ctx context.Context, f *electFlags, unclean bool) (elector, error) {
	if g.src.commandConfig == "" || f.properties != "" && g.vars.has(commandConfigFlag) && !g.vars.has("admin.config") {
		g.src.useCommandConfig(f.properties)
	}
	if g.src.bootstrap+g.src.zooKeeper != "" {
		if err := g.src.setCluster(); err != nil {
			return nil, err
		}
		addrs, err := callWithTimeout(ctx, g.src, g.src.cluster.Brokers)
		if err != nil {
			return nil, err
		}
		return g.elector(addrs, g.src.cluster.Client)
	}
	client, err := g.src.brokerClient()
	if err != nil {
		return nil, err
	}
	cl, err := g.src.client()
	if err != nil {
		return nil, err
	}
	st, err := cl.Status(ctx)
	if err != nil {
		return nil, err
	}
	if st.Secured && !unclean && client.File == "" {
		return batonElector{ctx, g.environ, g.src, cl}, nil
	}
	addrs := brokerAddresses(st, client)
	if len(addrs) == 0 {
		return nil, admin.Unreachable("the Baton at %s knows no broker; set --bootstrap-server", cl)
	}
	return g.elector(addrs, client)
}

func brokerAddresses(st admin.Status, client address.Client) (addrs []string) {
	for _, b := range st.Brokers {
		for _, e := range b.Endpoints {
			if listener, addr, ok := strings.Cut(e, "://"); ok {
				client.SetListener(addr, listener)
				addrs = append(addrs, addr)
			}
		}
	}
	return addrs
}

// elect asks for confirmation if necessary, runs the elections and prints their results.
func (g *electCommands) elect(ctx context.Context, cluster elector, unclean bool, n *namedFlags, f *electFlags,
	named []partition.ID) error {
	ids, dryRun := named, n.dryRun
	var current []partitionInfo
	if unclean || dryRun || len(named) == 0 {
		var err error
		if current, err = cluster.Partitions(topicsOf(f, named)); err != nil {
			return admin.Unreachable("cannot read the partitions: %w", err)
		}
		if len(named) == 0 {
			for _, p := range current {
				ids = append(ids, p.ID)
			}
		}
		if len(ids) == 0 && !f.all {
			if f.topic != "" {
				return fmt.Errorf("unknown topic %s: no partitions found", f.topic)
			}
			return fmt.Errorf("no partitions found")
		}
	}
	out := electOutput{Type: "PREFERRED", Elected: []string{}, NotNeeded: []string{}, Failed: []failedElection{}, DryRun: dryRun}
	var results []electionResult
	var moves []predictedElection
	if unclean {
		results, moves = predict(true, ids, current, g.uncleanAnswers(ctx, offlineAmong(ids, current)))
	} else if dryRun {
		results, moves = predict(false, ids, current, refusalsIn(g.activeSnapshot(ctx, topicsOf(f, named))))
	}
	if unclean && !dryRun && len(ids) > 0 {
		if err := g.confirmUnclean(g.lossOfUnclean(ctx, moves), uncleanPlan(len(ids), offlineAmong(ids, current), moves)); err != nil {
			return err
		}
	}
	var stopped error
	switch {
	case dryRun:
		out.Moves = moves
	case unclean && len(moves) == 0 && !g.op.acceptLoss: // nobody has accepted a loss, and a replica may have returned since the plan
	default:
		if results, stopped = g.runElections(cluster, unclean, ids); stopped != nil && len(results) == 0 {
			return stopped
		}
	}
	if unclean {
		out.Type = "UNCLEAN"
	}
	for _, r := range results {
		switch {
		case r.Error == "":
			out.Elected = append(out.Elected, r.ID.String())
		case !r.NotNeeded:
			out.Failed = append(out.Failed, failedElection{r.ID.String(), r.Error, r.Message})
		case !f.all: // like kafka-leader-election
			out.NotNeeded = append(out.NotNeeded, r.ID.String())
		}
	}
	if err := g.term.print(out, func(w io.Writer) { out.table(w, g.term.color) }); err != nil {
		return err
	}
	return out.result(len(results), len(ids), stopped)
}

// result returns the error of the command. stopped is why only some of all elections were tried.
func (o electOutput) result(tried, all int, stopped error) error {
	switch n := len(o.Failed); {
	case stopped != nil:
		return admin.Partly("stopped after %d of %d partitions: %w", tried, all, stopped)
	case n == 0:
		return nil
	case n < all:
		return admin.Partly("no leader was elected for %d of %d partitions", n, all)
	default:
		return fmt.Errorf("%d replica(s) could not be elected", n) // kafka-leader-election's text
	}
}

// electionsPerRequest is the number of elections per request. The controller responds after a minute, even if it has not finished.
const electionsPerRequest = 5_000

// runElections sends the elections in batches and shows the progress. With an error, it also returns the results so far.
func (g *electCommands) runElections(cluster elector, unclean bool, ids []partition.ID) (results []electionResult, err error) {
	for batch := range slices.Chunk(ids, electionsPerRequest) {
		if len(results) > 0 {
			g.term.progress(fmt.Sprintf("%d of %d partitions", len(results), len(ids)))
		}
		more, err := cluster.Elect(unclean, batch)
		if results = append(results, more...); err != nil {
			return results, err
		}
	}
	return results, nil
}

// topicsOf lists the topics of the elections. None means all topics.
func topicsOf(f *electFlags, named []partition.ID) []string {
	var topics []string
	for _, id := range named {
		topics = append(topics, id.Topic)
	}
	if f.topic != "" {
		topics = append(topics, f.topic)
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// maxShown is the number of partitions that a plan lists.
const maxShown = 20

// offlineAmong returns the requested partitions that have no leader.
func offlineAmong(ids []partition.ID, current []partitionInfo) []partitionInfo {
	requested := map[partition.ID]bool{}
	for _, id := range ids {
		requested[id] = true
	}
	return slices.DeleteFunc(slices.Clone(current), func(p partitionInfo) bool { return !requested[p.ID] || p.Leader >= 0 })
}

// uncleanPlan describes unclean elections: the offline partitions, their new leaders, and which records may be lost.
func uncleanPlan(requested int, offline []partitionInfo, moves []predictedElection) string {
	plan := fmt.Sprintf("Plan: unclean elections for %s, of which %d are offline; the others keep their leaders.\n"+
		"      Records that a new leader does not have are lost permanently, including acknowledged ones: the other\n"+
		"      replicas delete them when they come online.", phrase.Count(requested, "partition"), len(offline))
	for _, p := range offline[:min(len(offline), maxShown)] {
		next := "none"
		if i := slices.IndexFunc(moves, func(m predictedElection) bool { return m.id == p.ID }); i >= 0 {
			next = moves[i].to()
		}
		plan += fmt.Sprintf("\n      %v is offline: ISR %v, replicas %v, offline replicas %v; new leader: %s",
			p.ID, p.ISR, p.Replicas, p.Offline, next)
	}
	if more := len(offline) - maxShown; more > 0 {
		plan += fmt.Sprintf("\n      and %d more", more)
	}
	return plan
}

// table prints the results in the words of kafka-leader-election. Scripts for that tool read each name, so the lists are cut only on a
// terminal.
func (o electOutput) table(w io.Writer, onTerminal bool) {
	line := func(format string, args ...any) { _, _ = fmt.Fprintf(w, format+"\n", args...) }
	limit := math.MaxInt
	if onTerminal {
		limit = maxShown
	}
	if o.DryRun {
		o.plan(w)
	} else if len(o.Elected) > 0 {
		line("Successfully completed leader election (%s) for partitions %s", o.Type, phrase.Some(o.Elected, limit, len(o.Elected)))
	}
	if len(o.NotNeeded) > 0 {
		line("Valid replica already elected for partitions %s", phrase.Some(o.NotNeeded, limit, len(o.NotNeeded)))
	}
	for _, f := range o.Failed[:min(len(o.Failed), limit)] {
		line("Error completing leader election (%s) for partition: %s: %s", o.Type, f.Partition, f.Error+prefixed(": ", f.Message))
	}
	andMore(w, len(o.Failed)-limit, "-o json has all")
}

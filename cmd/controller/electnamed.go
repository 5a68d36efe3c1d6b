package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/explain"
	"baton/internal/phrase"
	"baton/partition"
)

// namedFlags are the flags of elections that name the new leader.
type namedFlags struct {
	candidate string
	replica   int32
	offline   bool
	dryRun    bool
}

// kafkaFlags are the flags of kafka-leader-election, which elections with a named leader do not accept.
var kafkaFlags = []string{"election-type", "topic", "partition", "path-to-json-file", "all-topic-partitions", "admin.config", zooKeeperFlag}

func (g *electCommands) namedFlags(c *cobra.Command, f *namedFlags) {
	fl := c.Flags()
	fl.StringVar(&f.candidate, "candidate", "", "`replica` to elect although it is not in sync: longest, first, or a broker id")
	fl.Int32Var(&f.replica, "replica", -1, "in-sync replica to elect, by its broker `id`")
	g.op.lossFlag(c, "accept that an unclean election loses acknowledged records")
	fl.BoolVar(&f.offline, "offline", false, "elect the --candidate of all offline partitions, or of those of --topic")
	fl.BoolVar(&f.dryRun, "dry-run", false, "show the plan without changing anything")
	g.op.reasonFlag(c, "reason `text`, recorded in the log and the journal; only with --candidate or --replica")
	g.term.completeFlag(c, "candidate", cobra.FixedCompletions([]string{"longest", "first"}, cobra.ShellCompDirectiveNoFileComp))
}

// ignoreOtherKinds resets flags that were set by environment variables and belong to another kind of election: the variables apply
// to all commands. --dry-run stays, because ignoring it would change the cluster.
func (g *electCommands) ignoreOtherKinds(c *cobra.Command, args []string) {
	kind, given := strings.ToLower(strings.Join(args[:min(len(args), 1)], "")), c.Flags().Changed
	g.vars.ignore(c, "offline") // it is meant for partitions or explain
	if kind != "unclean" || len(args) < 2 && !given("offline") {
		g.vars.ignore(c, "candidate")
	}
	if kind != "leader" {
		g.vars.ignore(c, "replica")
	} else {
		g.vars.ignore(c, acceptLossFlag)
	}
	if kind == "leader" || given("candidate") || given("replica") {
		g.vars.ignore(c, kafkaFlags...)
		return
	}
	if g.vars.ignore(c, "reason") {
		g.term.stderrf("The reason is not recorded, because Kafka's ElectLeaders request has no field for it.")
	}
	if kind == "preferred" {
		g.vars.ignore(c, acceptLossFlag)
	}
	if len(args) > 0 {
		g.vars.ignore(c, "election-type")
	}
	for _, name := range []string{"topic", "path-to-json-file", "all-topic-partitions"} {
		if !given(name) || g.vars.has(name) {
			continue
		}
		g.vars.ignore(c, "topic", "path-to-json-file", "all-topic-partitions")
		if name != "topic" {
			g.vars.ignore(c, "partition")
		}
	}
}

// isNamed reports whether the flags name the new leader, and rejects flags that do not belong to this kind of election.
func (g *electCommands) isNamed(c *cobra.Command, f *namedFlags, args []string) (bool, error) {
	kind := strings.ToLower(strings.Join(args[:min(len(args), 1)], ""))
	candidate, replica := c.Flags().Changed("candidate"), c.Flags().Changed("replica")
	if f.offline && (kind != "unclean" || len(args) > 1 || !candidate || replica) {
		return true, admin.Usage("expected elect unclean --offline --candidate longest|first|ID")
	}
	if kind != "leader" && !candidate && !replica {
		if g.op.acceptLoss && kind == "preferred" {
			return false, admin.Usage("--accept-data-loss is only for elect unclean")
		}
		if c.Flags().Changed("reason") {
			return false, admin.Usage("--reason requires --candidate or --replica: Kafka's ElectLeaders request has no field for it")
		}
		if len(args) > 1 {
			return false, g.errMissingReplica(c.Context(), kind, args[1])
		}
		return false, nil
	}
	for _, name := range kafkaFlags {
		if c.Flags().Changed(name) && !(f.offline && name == "topic") {
			return true, admin.Usage("--%s cannot be used with --candidate or --replica", name)
		}
	}
	switch {
	case len(args) != 2 && !f.offline:
		return true, admin.Usage("missing partition: expected elect %s TOPIC-PARTITION", kind)
	case kind == "unclean" && candidate && !replica, kind == "leader" && replica && !candidate && !g.op.acceptLoss:
		return true, nil
	}
	if kind == "leader" && !candidate && !replica {
		return true, admin.Usage("elect leader %s: missing --replica ID, the in-sync replica to elect", args[1])
	}
	return true, admin.Usage("expected elect unclean TOPIC-PARTITION --candidate longest|first|ID, or elect leader TOPIC-PARTITION --replica ID")
}

// errMissingReplica returns the error for a partition without a named leader. It suggests the complete command.
func (g *electCommands) errMissingReplica(ctx context.Context, kind, name string) error {
	topic, number, err := splitPartition(name)
	switch {
	case err != nil:
		return err
	case kind != "unclean":
		return admin.Usage("elect %s %s: expected elect %s --topic %s --partition %d", kind, name, kind, phrase.Quote(topic), number)
	case g.isUnknownTopic(ctx, topic):
		return fmt.Errorf("unknown topic %s", topic)
	}
	return admin.Usage("elect unclean %s: missing --candidate: longest (loses the fewest records), first, or a broker id", name)
}

// isUnknownTopic reports whether a running Baton answers that the topic does not exist.
func (g *electCommands) isUnknownTopic(ctx context.Context, topic string) bool {
	cl, err := g.src.client()
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	d, err := cl.Snapshot(ctx, topic)
	return err == nil && d.Topic(topic) == nil
}

// maxElectionAttempts is how often an election is tried if the partition changes after its logs were measured.
const maxElectionAttempts = 3

// electNamed elects the replica that --candidate or --replica selects.
func (g *electCommands) electNamed(ctx context.Context, f *namedFlags, unclean bool, name string) error {
	topic, number, err := splitPartition(name)
	if err != nil {
		return err
	}
	return g.op.withClient(func(cl *admin.Client, req admin.Request) error {
		choose := func() (admin.Choice, error) { return g.cleanChoice(ctx, f, topic, number) }
		if unclean {
			choose = func() (admin.Choice, error) { return g.uncleanChoice(ctx, cl, req, f, topic, number) }
		}
		var out admin.Elected
		for try := 1; ; try++ {
			choice, err := choose()
			if err != nil || f.dryRun {
				return err
			}
			if out, err = callWithTimeout(ctx, g.src, func(ctx context.Context) (admin.Elected, error) { return cl.Elect(ctx, choice, req) }); err == nil {
				break
			}
			if try == maxElectionAttempts || admin.KindOf(err) != admin.KindRefused {
				return err
			}
			g.term.stderrf("%s Trying again.", err)
		}
		return g.term.print(out, func(w io.Writer) {
			text := "Broker %d is now the leader of %s.\n"
			if out.NotNeeded {
				text = "Broker %d is already the leader of %s.\n"
			}
			_, _ = fmt.Fprintf(w, text, out.Leader, name)
		})
	})
}

func splitPartition(name string) (string, int32, error) {
	i := strings.LastIndexByte(name, '-')
	n, err := strconv.ParseUint(name[i+1:], 10, 31)
	if i <= 0 || err != nil {
		return "", 0, admin.Usage("%q: expected TOPIC-PARTITION", name)
	}
	return name[:i], int32(n), nil
}

// uncleanChoice measures the replicas' logs, shows them and asks for confirmation.
func (g *electCommands) uncleanChoice(ctx context.Context, cl *admin.Client, req admin.Request, f *namedFlags, topic string, number int32) (admin.Choice, error) {
	m, err := callWithTimeout(ctx, g.src, func(ctx context.Context) (admin.Measurement, error) {
		return cl.Measure(ctx, admin.Question{Topic: topic, Partition: number, Candidate: f.candidate}, req)
	})
	if err != nil {
		return admin.Choice{}, err
	}
	to := g.term.errs
	if f.dryRun {
		to = g.term.out // the measurement is the result
	}
	if err := g.term.printTo(to, m, func(w io.Writer) { measuredTable(w, &m) }); err != nil {
		return admin.Choice{}, err
	}
	switch {
	case m.Leader < 0:
		return admin.Choice{}, admin.Refused("no replica can be elected: %s", strings.Join(m.Doubts, "; "))
	case len(m.Doubts) > 0 && !g.op.acceptLoss:
		return admin.Choice{}, admin.Refused("nothing was changed: --accept-data-loss is required: %s", strings.Join(m.Doubts, "; "))
	case f.dryRun:
		return admin.Choice{}, nil
	}
	return m.Choice(), g.confirmUnclean(sumLosses([]admin.Measurement{m}), fmt.Sprintf("Plan: broker %d becomes the leader of %s-%d, as the only in-sync replica. Records that it does not have are lost\n"+
		"      permanently, including acknowledged ones: the other replicas delete them. Nothing is changed if the partition's\n"+
		"      state changes or a replica restarts before the election.", m.Leader, topic, number))
}

// measuredTable prints the log of each replica.
func measuredTable(w io.Writer, m *admin.Measurement) {
	_, _ = fmt.Fprintf(w, "%s-%d is offline: leader epoch %d, ISR %s\n\n", m.Topic, m.Partition, m.LeaderEpoch, ints(m.ISR))
	columns(w, func(line func(...any)) {
		line("REPLICA", "ONLINE", "IN ISR", "LAST EPOCH", "LOG END", "LOST RECORDS", "")
		for _, r := range m.Replicas {
			live, epoch, end, loss, mark := "yes", "?", "?", "unknown", r.Silent
			if r.Epoch == 0 {
				live, epoch, end, loss = "no", "", "", ""
			}
			if l := r.Log; l != nil {
				epoch, end, loss = epochRange(l.EpochMin, l.EpochMax), fmt.Sprint(l.End), l.Loss().String()
			}
			if r.Broker == m.Leader {
				mark = strings.TrimPrefix(mark+"; candidate", "; ")
			}
			line(r.Broker, live, yesNo(r.InISR), epoch, end, loss, mark)
		}
	})
	for _, from := range comparedWith(m) {
		_, _ = fmt.Fprintf(w, "\nLost records: compared with %s\n", from)
	}
	if slices.ContainsFunc(m.Replicas, func(r admin.Measured) bool { return r.Broker == m.Leader && r.Log != nil && r.Log.KeepsAcksAll }) {
		_, _ = fmt.Fprintf(w, "\nBy min.insync.replicas, broker %d has all records that were acknowledged with acks=all, if the online replicas' disks are intact.\n", m.Leader)
	}
	epochHistories(w, m)
	for _, d := range m.Doubts {
		_, _ = fmt.Fprintf(w, "\nWarning: %s\n", d)
	}
}

// epochHistories prints where the logs diverge, if their last leader epochs differ.
func epochHistories(w io.Writer, m *admin.Measurement) {
	if !slices.ContainsFunc(m.Replicas, func(r admin.Measured) bool { return r.Log != nil && len(r.Log.Epochs) > 0 }) {
		return
	}
	nextTable(w, func(line func(...any)) {
		line("REPLICA", "LEADER EPOCHS WITH START OFFSETS", "")
		for _, r := range m.Replicas {
			if l := r.Log; l != nil {
				line(r.Broker, epochHistory(l), divergence(l, m.Leader))
			}
		}
	})
}

func epochHistory(l *admin.MeasuredLog) string {
	var epochs []string
	for _, b := range l.Epochs {
		epochs = append(epochs, fmt.Sprintf("%d from %d", b.Epoch, b.From))
	}
	if l.EpochsUnread != "" {
		epochs = append(epochs, "cannot read: "+l.EpochsUnread)
	}
	return strings.Join(epochs, ", ")
}

// divergence describes how a log differs from the candidate's, and what the replica deletes if the candidate becomes leader.
func divergence(l *admin.MeasuredLog, chosen int32) string {
	switch {
	case l.PartsAt == nil:
		return ""
	case *l.PartsAt == l.End:
		return fmt.Sprintf("same as broker %d up to its end", chosen)
	}
	return fmt.Sprintf("diverges from broker %d at offset %d: deletes %d records", chosen, *l.PartsAt, l.End-*l.PartsAt)
}

func epochRange(lo, hi int32) string {
	if lo == hi {
		return fmt.Sprint(lo)
	}
	return fmt.Sprintf("%d…%d", lo, hi)
}

// comparedWith lists what the logs were compared with, and the replicas if that differs between them.
func comparedWith(m *admin.Measurement) (out []string) {
	of := map[string][]int32{}
	for _, r := range m.Replicas {
		if r.Log != nil && r.Log.LossMin != nil {
			if of[r.Log.From] == nil {
				out = append(out, r.Log.From)
			}
			of[r.Log.From] = append(of[r.Log.From], r.Broker)
		}
	}
	if len(out) > 1 {
		for i, from := range out {
			out[i] = fmt.Sprintf("%s (replicas %s)", from, ints(of[from]))
		}
	}
	return out
}

// cleanChoice checks that the replica is in sync, shows the plan and asks for confirmation.
func (g *electCommands) cleanChoice(ctx context.Context, f *namedFlags, topic string, number int32) (admin.Choice, error) {
	d, err := g.reader.readSnapshot(ctx, "", topic)
	if err != nil {
		return admin.Choice{}, err
	}
	e, err := explain.Partition(d, topic, number)
	if err != nil {
		return admin.Choice{}, err
	}
	i := slices.IndexFunc(e.Replicas, func(r explain.Replica) bool { return r.Broker == f.replica })
	switch {
	case f.replica < 0:
		return admin.Choice{}, admin.Usage("--replica %d: expected a broker id", f.replica)
	case i < 0:
		return admin.Choice{}, admin.Refused("broker %d has no replica of %s-%d", f.replica, topic, number)
	case e.Replicas[i].State != explain.InSync && e.Replicas[i].State != explain.Leads:
		return admin.Choice{}, admin.Refused("broker %d is not in sync: %s", f.replica, e.Replicas[i].Text)
	case e.Leader != f.replica && partition.Gaps(d.Topic(topic).Partition(number).Gaps).Has(f.replica):
		return admin.Choice{}, admin.Refused("replica %d lacks its oldest records, which all replicas would delete if it led", f.replica)
	}
	c := admin.Choice{Topic: topic, Partition: number, Leader: f.replica, PartitionEpoch: d.Topic(topic).Partition(number).PartitionEpoch}
	plan := fmt.Sprintf("Plan: the leader of %s-%d changes from %s to %d, which is in sync. No records are lost.", topic, number, leader(e.Leader), f.replica)
	if f.dryRun {
		return c, g.term.print(c, func(w io.Writer) { _, _ = fmt.Fprintln(w, plan) })
	}
	return c, g.op.confirm(plan)
}

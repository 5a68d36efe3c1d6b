package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/cluster/unknownlogs"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/internal/units"
)

// These limit the lists in a plan. -o json has all entries.
const maxLogLines, maxStakes = 30, 5

func (g *recoverCommands) adoptLogsCommand() *cobra.Command {
	var settings []string
	var defaults, stopWaiting bool
	r := &unknownlogs.Request{Action: unknownlogs.Adopt}
	c := g.logsCommand(r, func() error {
		if stopWaiting {
			r.Action = unknownlogs.StopWaiting
		}
		if defaults && len(settings) > 0 {
			return admin.Usage("expected either --topic-config or --default-config")
		}
		if defaults || len(settings) > 0 {
			r.Settings = map[string]string{}
		}
		for _, s := range settings {
			key, value, ok := strings.Cut(s, "=")
			if !ok {
				return admin.Usage("--topic-config %q: expected KEY=VALUE", s)
			}
			r.Settings[key] = value
		}
		return nil
	})
	c.Use, c.Short = "adopt-logs [TOPIC]", "Continue with logs that ZooKeeper does not know"
	c.Long = "Makes the brokers that have the logs of a partition its replicas, as after a restore of ZooKeeper. The log with the newest\n" +
		"records leads. A deletion or a reassignment from the backup is cancelled. The command shows its plan and asks first.\n" +
		"A topic that ZooKeeper does not know needs its settings, because the default retention could delete its records. From\n" +
		"inter-broker protocol 2.8 on it also needs its id, which is in the file partition.metadata next to each log.\n\n" + exitCodes
	c.Example = "  baton adopt-logs --all\n" +
		"  baton adopt-logs orders --topic-id 3Gk0yVvBQZ2p8cXn1LrT9w --topic-config cleanup.policy=compact"
	c.Flags().StringVar(&r.TopicID, "topic-id", "", "the topic_id in partition.metadata")
	c.Flags().StringArrayVar(&settings, "topic-config", nil, "a setting of the topic, KEY=VALUE; repeatable")
	c.Flags().BoolVar(&defaults, "default-config", false, "give the topic the brokers' default settings")
	c.Flags().BoolVar(&stopWaiting, "stop-waiting", false, "only end the wait for brokers that have not started since a restore")
	return c
}

func (g *recoverCommands) discardLogsCommand() *cobra.Command {
	c := g.logsCommand(&unknownlogs.Request{Action: unknownlogs.Discard}, func() error { return nil })
	c.Use, c.Short = "discard-logs [TOPIC]", "Delete logs that ZooKeeper does not know"
	c.Long = "Has brokers delete the logs of a topic that are no replicas of it, or have another topic id. They may be the only copy of\n" +
		"their records. A deletion or a reassignment from a backup continues. The command shows its plan and asks first.\n\n" + exitCodes
	c.Example = "  baton discard-logs --all --dry-run\n  baton discard-logs orders --reason 'only test data'"
	return c
}

// logsCommand has what both commands share. complete adds the other flags to the request.
func (g *recoverCommands) logsCommand(r *unknownlogs.Request, complete func() error) *cobra.Command {
	var all, dry bool
	c := &cobra.Command{Args: cobra.ArbitraryArgs, RunE: func(cmd *cobra.Command, args []string) error {
		if err := complete(); err != nil {
			return err
		}
		if r.Topic = strings.Join(args, " "); len(args) > 1 || all == (r.Topic != "") && r.Action != unknownlogs.StopWaiting {
			return admin.Usage("expected either one topic or --all")
		}
		if err := r.Check(); err != nil {
			return admin.Usage("%w", err)
		}
		return g.op.withClient(func(cl *admin.Client, req admin.Request) error { return g.resolveLogs(cmd.Context(), cl, req, *r, dry) })
	}}
	c.Flags().BoolVar(&all, "all", false, "the unknown logs of all topics")
	c.Flags().BoolVar(&dry, "dry-run", false, "show the plan without changing anything")
	g.src.clientFlags(c, 3*time.Minute)
	g.op.changeFlags(c)
	g.op.lossFlag(c, "with --yes, accept that the plan deletes records, or makes them unreadable")
	return c
}

func (g *recoverCommands) resolveLogs(ctx context.Context, cl *admin.Client, req admin.Request, r unknownlogs.Request, dry bool) error {
	send := func(ctx context.Context) (unknownlogs.Plan, error) { return cl.ResolveLogs(ctx, r, req) }
	plan, err := callWithTimeout(ctx, g.src, send)
	if err != nil {
		return err
	}
	text, result := logsTexts(r, plan)
	if dry {
		return g.term.print(plan, func(w io.Writer) { _, _ = fmt.Fprintln(w, text) })
	}
	if err := g.op.confirmPlan(text, r.Action != unknownlogs.Adopt || len(plan.AtStake) > 0); err != nil {
		return err
	}
	r.Approved = plan.Digest
	if plan, err = callWithTimeout(ctx, g.src, send); err != nil {
		return err
	}
	return g.term.print(plan, func(w io.Writer) { _, _ = fmt.Fprintln(w, result+" `baton status` shows what is left.") })
}

// logsTexts describes a plan and its result.
func logsTexts(r unknownlogs.Request, p unknownlogs.Plan) (plan, result string) {
	var bytes int64
	for _, l := range p.Logs {
		bytes += l.Bytes
	}
	switch logs := phrase.Many(len(p.Logs), "log") + " with " + units.Size(bytes); r.Action {
	case unknownlogs.Adopt:
		plan, result = "Plan: adopt "+logs+".", "Adopted "+logs+"."
	case unknownlogs.Discard:
		plan, result = "Plan: delete "+logs+". Records that are only there are lost.", "Brokers are deleting "+logs+"."
	case unknownlogs.StopWaiting:
		plan = "Plan: continue with the brokers that have started. Records that only other brokers have become unreadable; their size is unknown."
		result = "The wait has ended."
	}
	lines := append(logStakeLines(p.AtStake), plan)
	lines = append(lines, firstLines(p.Logs, func(l unknownlogs.Log) string {
		return fmt.Sprintf("%v on broker %d, %s: %s", l.ID(), l.Broker, units.Size(l.Bytes), l.Reason.Text())
	})...)
	if len(p.Assignments) > 0 {
		lines = append(lines, "The replica with the most records leads, and the others truncate what contradicts its log:")
		lines = append(lines, firstLines(p.Assignments, func(x unknownlogs.Assignment) string {
			return fmt.Sprintf("%s-%d gets the replicas %v", x.Topic, x.Partition, x.Replicas)
		})...)
	}
	if r.Settings != nil {
		pairs := phrase.Each(ordered.Keys(r.Settings), func(key string) string { return key + "=" + r.Settings[key] })
		lines = append(lines, "Settings: "+cmp.Or(printable(strings.Join(pairs, ", ")), "none")+
			". For all others, the brokers' defaults apply at once, also to the retention of old records.")
	}
	return strings.Join(append(lines, firstLines(p.Notes, func(note string) string { return "Note: " + note })...), "\n"), result
}

// logStakeLines returns the lines with which a plan begins if it makes records unreadable.
func logStakeLines(stakes []unknownlogs.Stake) (lines []string) {
	for _, kind := range []struct {
		certain bool
		text    string
	}{{true, "This plan makes %s of records unreadable, in %s."}, {false, "This plan can make up to %s of records unreadable, in %s."}} {
		var bytes int64
		var names []string
		for _, s := range stakes {
			if s.Certain == kind.certain {
				bytes, names = bytes+s.Bytes, append(names, s.ID().String())
			}
		}
		if len(names) > 0 {
			lines = append(lines, fmt.Sprintf(kind.text, units.Size(bytes), printable(strings.Join(phrase.Few(names, maxStakes), ", "))))
		}
	}
	return lines
}

func firstLines[T any](all []T, text func(T) string) []string {
	lines := phrase.Each(all[:min(len(all), maxLogLines)], func(x T) string { return "  " + printable(text(x)) })
	if more := len(all) - len(lines); more > 0 {
		lines = append(lines, "  and "+phrase.Thousands(more)+" more, which --dry-run -o json lists")
	}
	return lines
}

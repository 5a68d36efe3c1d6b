package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/internal/phrase"
)

func (g *inspectCommands) explainCommand() *cobra.Command {
	var file string
	var offline bool
	number := int32(-1)
	c := &cobra.Command{
		Use: "explain TOPIC[-PARTITION] | --offline", Short: "Explain why a partition has this leader, or no leader", Args: cobra.MaximumNArgs(1),
		Long: "Shows why a partition has its leader or is offline: the state of each replica and its broker, whether unclean leader\n" +
			"election is enabled, and the last leader. For each possible action, it shows the result that the controller's own code\n" +
			"predicts. With a topic, it prints one line per partition; with --offline, one per offline partition of the cluster.\n" +
			"Changes nothing.\n\n" + exitCodes,
		Example: "  baton explain orders-3\n  baton explain orders\n  baton explain --offline\n  baton explain orders-3 --watch\n" +
			"  baton explain a-topic-7 --partition 0   # if the topic name ends in a number",
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case offline && (len(args) > 0 || number >= 0):
				return admin.Usage("--offline cannot be used with a topic or a partition")
			case offline:
				g.noteVerdict(cmd.Context(), file)
				return g.watcher.watch(cmd.Context(), func(ctx context.Context, w io.Writer) error { return g.explainOffline(ctx, w, file) })
			case len(args) == 0:
				return admin.Usage("missing argument: expected TOPIC, TOPIC-PARTITION or --offline")
			}
			g.noteVerdict(cmd.Context(), file)
			return g.watcher.watch(cmd.Context(), func(ctx context.Context, w io.Writer) error { return g.explain(ctx, w, file, args[0], number) })
		},
	}
	c.Flags().Int32Var(&number, "partition", -1, "explain this partition of TOPIC; needed if the topic name ends in a number")
	c.Flags().BoolVar(&offline, "offline", false, "explain all offline partitions")
	g.reader.snapshotFlag(c, &file)
	g.src.clientFlags(c, snapshotTimeout)
	g.watcher.watchFlags(c)
	return c
}

func (g *inspectCommands) explain(ctx context.Context, w io.Writer, file, name string, number int32) error {
	candidates := explain.Candidates(name)
	if number >= 0 {
		candidates = []string{name}
	}
	d, err := g.reader.readZnodes(ctx, file, nil, candidates...)
	if err != nil {
		return err
	}
	topic := name
	if number < 0 {
		var also string
		if topic, number, also, err = explain.Resolve(d, name); err != nil {
			return err
		}
		if also != "" {
			g.term.stderrf("%s", also)
		}
	}
	if number >= 0 {
		e, err := explain.Partition(d, topic, number)
		if err != nil {
			return err
		}
		return g.term.printTo(w, e, func(w io.Writer) { g.explainTable(w, e) })
	}
	list, err := explain.Topic(d, topic)
	if err != nil {
		return err
	}
	return g.term.printTo(w, list, func(w io.Writer) { explainTopic(w, list) })
}

// explainOffline explains the offline partitions.
func (g *inspectCommands) explainOffline(ctx context.Context, w io.Writer, file string) error {
	d, err := g.reader.readZnodes(ctx, file, nil)
	if err == nil {
		err = d.CheckPredictable()
	}
	if err != nil {
		return err
	}
	list := explain.Offline(d)
	return g.term.printTo(w, list, func(w io.Writer) {
		if len(list) == 0 {
			_, _ = fmt.Fprintln(w, "No partition is offline.")
			return
		}
		explainTopic(w, list)
		_, _ = fmt.Fprintf(w, "\nShow possible actions: %s\n", phrase.Explain(fmt.Sprintf("%s-%d", list[0].Topic, list[0].Number)))
	})
}

// explainTopic prints a row for each partition. If there are too many, those that need attention come first.
func explainTopic(w io.Writer, list []*explain.Explanation) {
	more := len(list) - tableRows
	if more > 0 {
		list = slices.SortedStableFunc(slices.Values(list), func(a, b *explain.Explanation) int { return urgency(b) - urgency(a) })[:tableRows]
	}
	columns(w, func(line func(...any)) {
		line("PARTITION", "LEADER", "ISR", "WHY")
		for _, e := range list {
			line(fmt.Sprintf("%s-%d", e.Topic, e.Number), leader(e.Leader), fmt.Sprint(e.ISR), e.Summary+prefixed("; ", e.Job))
		}
	})
	andMore(w, more, "use -o json to show all")
}

func urgency(e *explain.Explanation) int {
	switch {
	case !e.Served:
		return 3
	case e.UnderMinISR:
		return 2
	case len(e.ISR) < len(e.Replicas):
		return 1
	}
	return 0
}

func (g *inspectCommands) explainTable(w io.Writer, e *explain.Explanation) {
	color := green
	if !e.Served {
		color = red
	} else if e.UnderMinISR {
		color = yellow
	}
	_, _ = fmt.Fprintf(w, "%s: %s\n\n", g.term.paint(color, fmt.Sprintf("%s-%d", e.Topic, e.Number)), e.Summary)
	columns(w, func(line func(...any)) {
		line("Leader:", fmt.Sprintf("%s, leader epoch %d", leader(e.Leader), e.LeaderEpoch))
		if l := e.LastLeader; l != nil {
			line("Last leader:", lastLeader(l))
		}
		for _, text := range e.Logs {
			line("Logs:", text)
		}
		line("ISR:", ints(e.ISR))
		if e.Job != "" {
			line("Job:", e.Job)
		}
		line("min.insync.replicas:", minISR(e))
		line("Unclean election:", fmt.Sprintf("%s (%s)", onOff(e.Unclean.Value), e.Unclean.From))
		if r := e.Recovery; r != nil {
			line("Recovery strategy:", fmt.Sprintf("%s (%s)", r.Value, r.From))
		}
		line("Source:", source(e.Controller))
	})
	nextTable(w, func(line func(...any)) {
		line("REPLICA", "STATE", "IN ISR", "")
		for _, r := range e.Replicas {
			line(r.Broker, replicaState(r.State, e.Served), yesNo(r.InISR), r.Text)
		}
	})
	for _, d := range e.Doubts {
		_, _ = fmt.Fprintf(w, "\nWarning: %s\n", d)
	}
	actionList(w, e.Actions, g.term.width())
}

// actionList gives each command a line of its own, which is never wrapped, so that it can be copied. width is that of the terminal, or 0.
func actionList(w io.Writer, actions []explain.Action, width int) {
	const indent = "    "
	if len(actions) > 0 {
		_, _ = fmt.Fprintln(w, "\nActions and events, with their results:")
	}
	for _, x := range actions {
		_, _ = fmt.Fprintf(w, "  %s\n", printable(x.Do))
		lines := wrap(x.Then, room(width, len(indent)))
		for _, text := range append(lines, printable(phrase.ShownCommand(x.Command))) {
			if text != "" {
				_, _ = fmt.Fprintln(w, indent+text)
			}
		}
	}
}

// source names the Baton whose view of the cluster is explained.
func source(c snapshot.Controller) string {
	if c.FromAddress {
		return "ZooKeeper and the brokers, read without a Baton at " + explain.Stamp(c.Since)
	}
	if c.Watching {
		return phrase.Baton(c.ID, c.Name) + ", which is not the active controller and shows what ZooKeeper has"
	}
	return phrase.Baton(c.ID, c.Name) + ", active controller since " + explain.Stamp(c.Since)
}

// replicaState is the state as the table shows it. The values in JSON are fixed.
func replicaState(state string, hasLeader bool) string {
	switch {
	case state == explain.Gone:
		return "offline"
	case state == explain.Catching && !hasLeader:
		return "not in sync"
	}
	return state
}

// minISR is the setting, and the number of in-sync replicas that acks=all really needs if there are fewer replicas.
func minISR(e *explain.Explanation) string {
	text := fmt.Sprintf("%d (%s)", e.MinISR.Value, e.MinISR.From)
	if e.MinISR.From == snapshot.Unknown {
		return fmt.Sprintf("unknown, so %d is assumed", e.MinISR.Value)
	}
	if e.NeededISR < int(e.MinISR.Value) {
		text += fmt.Sprintf("; acks=all needs only %d, because there are no more replicas", e.NeededISR)
	}
	return text
}

func lastLeader(l *explain.LastLeader) string {
	who, when := "unknown", ""
	if l.Broker >= 0 {
		who = fmt.Sprint(l.Broker)
	}
	if !l.Lost.IsZero() {
		when = ", until " + explain.Stamp(l.Lost)
	}
	return fmt.Sprintf("%s%s (%s)", who, when, l.How)
}

func onOff(on bool) string {
	if on {
		return "on"
	}
	return "off"
}

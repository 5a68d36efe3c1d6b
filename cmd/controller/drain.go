package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/internal/phrase"
)

// defaultDrainPace is how many leaders leave a drained broker in a second. Clients need some milliseconds to find each new leader.
const defaultDrainPace = 100

// drainPoll is how often at most `drain` asks how many partitions a broker still leads.
const drainPoll = 500 * time.Millisecond

// drainCommands keep leaders away from a broker, and let them return.
type drainCommands struct {
	term   *terminal
	src    *clusterSource
	reader *clusterReader
	op     *operator
}

func (g *drainCommands) drainCommand() *cobra.Command {
	var perSecond int
	var dry, noWait bool
	c := &cobra.Command{
		Use: "drain BROKER[,BROKER...]", Short: "Move leaders away from a broker, and keep them away", Args: one(brokerID, "3"),
		Long: "Moves the leaders of a broker's partitions to other in-sync replicas, --per-second at a time. Afterwards the broker leads a\n" +
			"partition only if no other in-sync replica is online, until `baton undrain`. Preferred-leader elections do not elect\n" +
			"it. It keeps its replicas, and stays in the ISRs. The drain is recorded in ZooKeeper (/baton/drained), so it continues after\n" +
			"a restart of the broker and under the next active Baton. Kafka's own controller does not know of it.\n" +
			"A stalled broker also leaves the ISRs, all at once. That can lose records with acks=1, and the plan says so.\n" +
			"The command waits until the leaders have moved. If --timeout ends before, the drain continues.\n" +
			"To move the broker's replicas, too, use `baton empty-broker`.\n\n" + exitCodes,
		Example: "  baton drain 3 --reason 'replace a disk'\n  baton drain 3,4 --per-second 20 --yes\n  baton drain 3 --dry-run",
		RunE: func(cmd *cobra.Command, args []string) error {
			ids, err := brokerIDs(args[0])
			if err != nil {
				return err
			}
			if perSecond < 1 || perSecond > admin.MaxDrainPerSecond {
				return admin.Usage("--per-second %d: expected 1 to %d", perSecond, admin.MaxDrainPerSecond)
			}
			return g.op.withClient(func(cl *admin.Client, req admin.Request) error {
				d, err := g.reader.readSnapshot(cmd.Context(), "")
				if err != nil {
					return err
				}
				plan, err := whatif.Drain(d, ids)
				if err != nil {
					return unknownBroker(err)
				}
				if dry {
					return g.term.print(plan, func(w io.Writer) {
						_, _ = fmt.Fprintln(w, drainText(plan, perSecond))
						leaderTable(w, plan.Leaders)
					})
				}
				if err := g.op.confirm(drainText(plan, perSecond)); err != nil {
					return err
				}
				out, err := callWithTimeout(cmd.Context(), g.src, func(ctx context.Context) ([]admin.DrainedBroker, error) {
					if err := cl.Drain(ctx, admin.Drain{Brokers: ids, PerSecond: perSecond}, req); err != nil {
						return nil, err
					}
					return g.awaitDrained(ctx, cl, ids, noWait)
				})
				if err != nil {
					return err
				}
				return g.term.print(out, func(w io.Writer) {
					for _, b := range out {
						_, _ = fmt.Fprintln(w, drainedText(b))
					}
				})
			})
		},
	}
	c.Flags().IntVar(&perSecond, "per-second", defaultDrainPace, "move this `number` of leaders in a second")
	c.Flags().BoolVar(&dry, "dry-run", false, "only print which leaders would move")
	c.Flags().BoolVar(&noWait, "no-wait", false, "do not wait until the leaders have moved")
	g.src.clientFlags(c, 10*time.Minute)
	g.op.changeFlags(c)
	return c
}

// awaitDrained waits until the brokers lead no partition that another in-sync replica can lead.
func (g *drainCommands) awaitDrained(ctx context.Context, cl *admin.Client, ids []int32, noWait bool) ([]admin.DrainedBroker, error) {
	last := -1
	report := func(n int, text string) {
		if n != last {
			g.term.progress(text)
			last = n
		}
	}
	for { // also while the controller role moves to another Baton, which continues
		asked := time.Now()
		st, err := cl.ActiveStatus(ctx)
		var rows []admin.DrainedBroker
		switch {
		case ctx.Err() != nil:
		case err != nil && admin.KindOf(err) != admin.KindUnreachable:
			return nil, err
		case err != nil:
			report(-2, fmt.Sprintf("waiting for the active Baton: %v", err))
		case err == nil && st.Instance.Role != admin.RoleActive && st.Holder != nil && st.Holder.Kind == admin.HolderBroker:
			return nil, admin.Unreachable("%s is the active controller now, which does not drain brokers", activeController(st))
		case err == nil:
			moving := 0
			for _, b := range st.Drained {
				if slices.Contains(ids, b.ID) {
					rows, moving = append(rows, b), moving+b.Moving
				}
			}
			if st.Counts == nil { // still loading, or its event loop does not respond
				report(-3, "waiting for the active Baton, which is loading the cluster state or does not respond")
				break
			}
			if len(rows) < len(ids) {
				return nil, fmt.Errorf("the drain was ended by another command")
			}
			if moving == 0 || noWait {
				return rows, nil
			}
			report(moving, fmt.Sprintf("leaders that still move: %d", moving))
		}
		if !restAfter(ctx, asked, drainPoll) {
			return nil, admin.Partly("the time-out has ended, and the drain continues: see `baton status`")
		}
	}
}

func drainText(p *whatif.DrainPlan, perSecond int) string {
	text := fmt.Sprintf("Plan: drain %s. Leaders: %d, of which %d move to other in-sync replicas, at most %d a second.", brokerList(p.Brokers), p.Leads, p.Moves, perSecond)
	if p.Staying != nil {
		text += fmt.Sprintf("\n      Staying: %s.", p.Staying)
	}
	for _, id := range p.Stalled {
		text += fmt.Sprintf("\n      Broker %d is stalled, so it also leaves the ISRs at once, as far as min.insync.replicas allows.", id) +
			"\n      Records with acks=1 that only it has are lost, and so are those that it acknowledges until it learns of the change." +
			"\n      Records with acks=all are safe. Killing its process (kill -9) is safer, because it then acknowledges nothing."
	}
	if p.Job != "" {
		text += fmt.Sprintf("\n      Note: %s.", p.Job)
	}
	return text
}

// brokerList returns "broker 3" or "brokers 3, 4".
func brokerList(ids []int32) string { return phrase.BrokerList(ids, len(ids)) }

// drainedText describes a drained broker in one sentence.
func drainedText(b admin.DrainedBroker) string {
	switch {
	case b.Leaders == 0:
		return fmt.Sprintf("Broker %d is drained: it leads no partitions.", b.ID)
	case b.Moving > 0:
		return fmt.Sprintf("Broker %d is being drained: %d of its %s still move.", b.ID, b.Moving, phrase.Count(b.Leaders, "leader"))
	}
	return fmt.Sprintf("Broker %d is drained. It still leads %s without another in-sync replica (%s).", b.ID, phrase.Count(b.Leaders, "partition"), names(b.Staying, b.Leaders))
}

// names lists some of n names.
func names(some []string, n int) string {
	text := strings.Join(some, ", ")
	if n > len(some) {
		text += ", …"
	}
	return text
}

func (g *drainCommands) undrainCommand() *cobra.Command {
	var wait time.Duration
	var accept whatif.Accept
	c := &cobra.Command{
		Use: "undrain BROKER[,BROKER...]", Short: "Let a drained broker lead partitions again", Args: one(brokerID, "3"),
		Long: "Ends `baton drain`. The broker can be elected again. With auto.leader.rebalance.enable, preferred leaders return to it\n" +
			"soon; otherwise run `baton elect preferred`. Does nothing if the broker is not drained.\n" +
			"It also lets a broker lead again that Baton has replaced because it was stalled.\n" +
			"With --wait, first waits until the broker is online and its replicas are in sync, for example after a restart. If they are\n" +
			"not in time, the broker stays drained and the exit code is 1. It does not wait for partitions that are offline because other\n" +
			"brokers are, for replicas that a reassignment adds or removes, or for topics with --accept-offline.\n\n" + exitCodes,
		Example: "  baton undrain 3\n  baton undrain 3,4 --wait 20m --yes\n  baton undrain 3 --wait 20m --accept-offline metrics",
		RunE: func(cmd *cobra.Command, args []string) error {
			ids, err := brokerIDs(args[0])
			if err != nil {
				return err
			}
			if wait < 0 {
				return admin.Usage("--wait %v: expected a positive duration", wait)
			}
			return g.op.withClient(func(cl *admin.Client, req admin.Request) error {
				if err := g.op.confirm(fmt.Sprintf("Plan: %s can lead partitions again.", brokerList(ids))); err != nil {
					return err
				}
				if wait > 0 {
					notYet, err := g.reader.waitFor(cmd.Context(), wait, nil, func(d *snapshot.Document) (string, error) {
						if r := whatif.WhyNotInSync(d, ids, accept); r != nil {
							return r.WithFlag(), nil
						}
						return "", nil
					})
					if err != nil {
						return err
					}
					if notYet != "" {
						return fmt.Errorf("nothing was changed: %s; without --wait, the broker can lead partitions at once", notYet)
					}
				}
				start := time.Now()
				_, err := callWithTimeout(cmd.Context(), g.src, func(ctx context.Context) (struct{}, error) {
					return struct{}{}, cl.Drain(ctx, admin.Drain{Brokers: ids}, req)
				})
				if err != nil {
					return err
				}
				out := outcome{Done: fmt.Sprintf("Done: %s can lead partitions again.", brokerList(ids)), TookMS: time.Since(start).Milliseconds()}
				return g.term.print(out, func(w io.Writer) { _, _ = fmt.Fprintln(w, out.Done) })
			})
		},
	}
	c.Flags().DurationVar(&wait, "wait", 0, "first wait up to this `duration` until the broker's replicas are in sync")
	c.Flags().StringArrayVar(&accept.Offline, "accept-offline", nil,
		"with --wait, do not wait for the replicas of these `topics`"+topicsUsage)
	g.src.clientFlags(c, time.Minute)
	g.op.changeFlags(c)
	return c
}

// drainedLines adds the drained brokers to the table of `status`.
func drainedLines(line func(...any), st admin.Status) {
	for _, b := range st.Drained {
		text := fmt.Sprintf("broker %d since %s by %s: %s; leaders: %d", b.ID, explain.Stamp(b.Since), b.Who, cmp.Or(b.Why, "no reason given"), b.Leaders)
		if b.Moving > 0 {
			text += fmt.Sprintf(", of which %d move", b.Moving)
		}
		line("Drained:", wrap(text, 0)[0]) // without control characters in the reason
	}
}

// drainedAtHandback names the drained brokers, because Kafka's own controller elects them again.
func drainedAtHandback(st admin.Status) string {
	if len(st.Drained) == 0 {
		return ""
	}
	ids := phrase.Each(st.Drained, func(b admin.DrainedBroker) string { return fmt.Sprint(b.ID) })
	return fmt.Sprintf("\n      Kafka's own controller may return leaders to the drained brokers: %s.", list(ids))
}

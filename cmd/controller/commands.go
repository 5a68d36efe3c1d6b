package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/cluster/published"
	"baton/internal/phrase"
)

// outcome is the output of a command that changes the controller role.
type outcome struct {
	Done   string                `json:"done"`
	Detail *admin.HandbackResult `json:"detail,omitempty"`
	TookMS int64                 `json:"tookMs"`
}

// change is a command that changes which controller is active.
type change struct {
	use, short, long, example string
	args                      cobra.PositionalArgs
	// plan describes the change for the confirmation prompt. It is empty if there is nothing to change.
	plan func(st admin.Status, args []string) (string, error)
	// losesRecords reports whether the plan may give up records. It is nil for a command that never does.
	losesRecords func(st admin.Status) bool
	// do makes the change that plan has described, and returns the result.
	do func(ctx context.Context, cl *admin.Client, req admin.Request) (outcome, error)
}

// roleCommands move the controller role, or clear the way for a controller.
type roleCommands struct {
	term *terminal
	src  *clusterSource
	op   *operator
}

func (g *roleCommands) changeCommand(ch change) *cobra.Command {
	c := &cobra.Command{
		Use: ch.use, Short: ch.short, Long: ch.long + "\n\n" + exitCodes, Example: ch.example, Args: ch.args,
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.op.withClient(func(cl *admin.Client, req admin.Request) error {
				st, err := callWithTimeout(cmd.Context(), g.src, cl.Status)
				if err != nil {
					return err
				}
				if z := st.ZooKeeper; !z.Connected {
					if z.SessionID == "" && st.Instance.Why != "" { // such as an id that is in use
						return admin.Unreachable("nothing was changed: this Baton has no ZooKeeper session: %s", st.Instance.Why)
					}
					return admin.Unreachable("nothing was changed: this Baton has no connection to ZooKeeper")
				}
				plan, err := ch.plan(st, args)
				if err != nil {
					return err
				}
				if plan != "" { // otherwise there is nothing to confirm
					if err := g.op.confirmPlan(plan, ch.losesRecords != nil && ch.losesRecords(st)); err != nil {
						return err
					}
				}
				start := time.Now()
				out, err := callWithTimeout(cmd.Context(), g.src, func(ctx context.Context) (outcome, error) { return ch.do(ctx, cl, req) })
				if err != nil {
					return err
				}
				out.TookMS = time.Since(start).Milliseconds()
				return g.term.print(out, func(w io.Writer) { _, _ = fmt.Fprintln(w, out.Done) })
			})
		},
	}
	g.src.clientFlags(c, 2*time.Minute)
	g.op.changeFlags(c)
	if ch.losesRecords != nil {
		g.op.lossFlag(c, "with --yes, accept that Kafka's controller may lose the records that the plan names")
	}
	return c
}

// activeController describes the active controller.
func activeController(st admin.Status) string {
	switch {
	case st.Holder == nil:
		return "none"
	case st.Holder.Kind == admin.HolderUnknown:
		return "unknown (/controller is invalid)"
	case st.Holder.Kind == admin.HolderBaton && st.Holder.ID == st.Instance.ID:
		return fmt.Sprintf("this Baton (%d)", st.Holder.ID)
	case st.Holder.Kind == admin.HolderBaton:
		return fmt.Sprintf("Baton %d (%s)", st.Holder.ID, st.Holder.Instance)
	}
	return fmt.Sprintf("broker %d", st.Holder.ID)
}

func (g *roleCommands) takeoverCommand() *cobra.Command {
	return g.changeCommand(change{
		use: "takeover", short: "Make this Baton the active controller", args: cobra.NoArgs,
		long: "Removes /baton/hold and takes the controller role from the broker that has it. Refused while the cluster migrates to\n" +
			"KRaft, if this Baton cannot control the cluster, and for each failure of `baton check` that can do harm. After it, and\n" +
			"until `baton handback`, Batons of any mode take the role back from a broker.",
		example: "  baton takeover --reason 'controller upgrade'\n  baton takeover --socket /run/baton/admin.sock --yes -o json",
		plan: func(st admin.Status, _ []string) (string, error) {
			if h := st.Holder; st.Hold == nil && h != nil && h.Kind == admin.HolderBaton && h.ID == st.Instance.ID && st.Instance.Role == admin.RoleActive {
				return "", nil
			}
			plan := fmt.Sprintf("Plan: this Baton (%d, %s) becomes the active controller.\n      Active controller now: %s, controller epoch %d.", st.Instance.ID, st.Instance.Name, activeController(st), st.Epoch)
			if st.Compared != "" {
				plan += "\n      Compared: " + st.Compared + "."
			}
			for _, line := range clientAddresses(st) {
				plan += "\n      " + printable(line)
			}
			for _, l := range st.ListenerAccess {
				plan += "\n      " + printable(l.String())
			}
			for _, l := range st.LimitedListeners {
				plan += "\n      " + printable(l.String())
			}
			if len(st.LimitedListeners) > 0 {
				plan += "\n      " + published.WithoutController
			}
			if st.Instance.NoBackups {
				plan += "\n      backup.dir is empty, so this Baton saves no backups of ZooKeeper."
			}
			if st.Hold != nil {
				plan += fmt.Sprintf("\n      The znode /baton/hold, set by %s (%s), is removed.", printable(st.Hold.Who),
					printable(cmp.Or(st.Hold.Why, "no reason given")))
			}
			return plan, nil
		},
		do: func(ctx context.Context, cl *admin.Client, req admin.Request) (outcome, error) {
			return outcome{Done: "This Baton is the active controller."}, cl.Takeover(ctx, req, g.term.progress)
		},
	})
}

func (g *roleCommands) handbackCommand() *cobra.Command {
	return g.changeCommand(change{
		use: "handback", short: "Return the controller role to the brokers", args: cobra.NoArgs,
		long: "Sets /baton/hold, which forbids all Batons to claim the controller role until `baton takeover`. Then resigns the\n" +
			"role and waits until a broker has claimed it. Run it before a migration to KRaft, and keep /baton/hold until the\n" +
			"migration is finalized or rolled back. A job is paused first: Baton ends its running steps and removes its\n" +
			"throttles, for ten seconds at most. If Kafka's controller may lose records that Baton would save, the plan says so,\n" +
			"and --yes needs --accept-data-loss.",
		example: "  baton handback --reason 'end of the trial'\n  baton handback --yes",
		plan: func(st admin.Status, _ []string) (string, error) {
			const hold = "\n      /baton/hold is set: no Baton claims the controller role until `baton takeover`."
			if kafkaIsActive(st) {
				return fmt.Sprintf("Plan: %s stays the active controller.", activeController(st)) + hold + interrupted(st), nil
			}
			return fmt.Sprintf("Plan: a broker becomes the active controller. Active controller now: %s.", activeController(st)) + hold + unfinished(st) +
				drainedAtHandback(st) + forgottenAtHandback(st) + jobAtHandback(st) + interrupted(st), nil
		},
		losesRecords: kafkaMayLoseRecords,
		do: func(ctx context.Context, cl *admin.Client, req admin.Request) (outcome, error) {
			h, err := cl.Handback(ctx, req, g.term.progress)
			took := time.Duration(h.TookMS) * time.Millisecond
			return outcome{Done: fmt.Sprintf("Broker %d is the active controller with controller epoch %d, after %v.", h.Broker, h.Epoch, took), Detail: &h}, err
		},
	})
}

func kafkaIsActive(st admin.Status) bool {
	return st.Holder != nil && (st.Holder.Kind == admin.HolderBroker || st.Holder.Kind == admin.HolderKRaft)
}

// kafkaMayLoseRecords reports whether unfinished names a risk. If the active Baton cannot be asked, each offline partition may be one.
func kafkaMayLoseRecords(st admin.Status) bool {
	unknown := st.Holder != nil && st.SourceWhy != "" && (st.Counts == nil || st.Counts.Offline > 0)
	return !kafkaIsActive(st) && (unknown || st.RestoreOpen || len(st.LostRecords)+len(st.WithGaps)+st.Awaiting+st.UncleanByKafka > 0)
}

// interrupted names the brokers whose own controllers may be broken.
func interrupted(st admin.Status) (text string) {
	for _, id := range st.Interrupted {
		text += fmt.Sprintf("\n      Baton has fenced broker %d while it may have been working as controller. Restart broker %[1]d first.", id)
	}
	if text == "" {
		return ""
	}
	return text + "\n      Until its restart, such a broker can fail as controller (KAFKA-12315): its log says \"batch is not empty\",\n" +
		"      restarted brokers do not get in sync, and topic deletions do not end."
}

// unfinished lists the partitions that Baton is still recovering. Kafka's own controller does not wait for their offline replicas, so it can lose
// more records.
func unfinished(st admin.Status) (text string) {
	const maxNames = 10
	if st.Holder != nil && st.SourceWhy != "" {
		text += "\n      It is unknown whether partitions wait for recovery, which Kafka's own controller would end: " + st.SourceWhy + "."
	}
	if st.RestoreOpen {
		text += "\n      ZooKeeper was restored, and brokers may have logs that it does not know. Kafka's own controller elects by the" +
			"\n      assignments and ISRs of the backup, which can lose records. Follow `baton status` first."
	}
	if n := len(st.LostRecords); n > 0 {
		names := phrase.Some(phrase.Few(slices.Clone(st.LostRecords), maxNames), maxNames, n)
		text += "\n      Offline, because the in-sync replicas have lost records: " + names + ".\n" +
			"      Kafka's own controller only elects a leader by an unclean election. Recover them first: " + phrase.Explain(st.LostRecords[0])
	}
	if n := len(st.WithGaps); n > 0 {
		text += "\n      A replica lacks its oldest records in " + phrase.Some(phrase.Few(slices.Clone(st.WithGaps), maxNames), maxNames, n) +
			".\n      Kafka's own controller may elect it within seconds, and then these records are lost. Refill it first: `baton status`" +
			" says how."
	}
	if st.UncleanByKafka > 0 {
		text += "\n      Brokers allow unclean elections. In " + phrase.Count(st.UncleanByKafka, "offline partition") +
			", Kafka's own controller may elect a replica that lacks records."
	}
	if st.Awaiting > 0 {
		wait := "wait"
		if st.Awaiting == 1 {
			wait = "waits"
		}
		text += fmt.Sprintf("\n      %s %s for offline replicas that may have more records. Kafka's own controller does not wait, so these records may be lost.", phrase.Count(st.Awaiting, "partition"), wait)
	}
	return text
}

func (g *roleCommands) handoverCommand() *cobra.Command {
	to := admin.AnyMember
	return g.changeCommand(change{
		use: "handover [ID]", short: "Move the controller role to another Baton", args: cobra.MaximumNArgs(1),
		long:    "Moves the controller role to the Baton with the given id, or to any other Baton. No broker can claim it in between.",
		example: "  baton handover\n  baton handover 2000002 --reason 'host maintenance' --yes",
		plan: func(st admin.Status, args []string) (string, error) {
			if len(args) > 0 {
				n, err := strconv.ParseInt(args[0], 10, 32)
				if err != nil || n < 0 {
					return "", admin.Usage("%q: expected the id of a Baton", args[0])
				}
				to = int32(n)
			}
			return planHandover(st, to)
		},
		do: func(ctx context.Context, cl *admin.Client, req admin.Request) (outcome, error) {
			return outcome{Done: "The controller role has moved."}, cl.Handover(ctx, to, req, g.term.progress)
		},
	})
}

func planHandover(st admin.Status, to int32) (string, error) {
	var names []string
	for _, m := range st.Members {
		isActive := st.Holder != nil && st.Holder.ID == m.ID // the command may also be sent to a standby, with its own id
		if !isActive && (to == admin.AnyMember || m.ID == to) {
			names = append(names, fmt.Sprintf("Baton %d (%s)", m.ID, m.Name))
		}
	}
	switch {
	case len(names) == 0 && to == admin.AnyMember:
		return "", admin.Refused("no other Baton is running")
	case len(names) == 0:
		return "", admin.Refused("Baton %d is not running", to)
	}
	what := names[0]
	if len(names) > 1 {
		what = fmt.Sprintf("one of %d other Batons", len(names))
	}
	return fmt.Sprintf("Plan: the controller role moves from %s to %s.", activeController(st), what) + jobAtHandover(st), nil
}

package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/controller/journal/entry"
	"baton/partition"
)

// maxResultDelay is how long after --at the entries about the write to ZooKeeper and the requests to brokers may follow.
const maxResultDelay = 10 * time.Minute

// currentStateWait is how long why waits for the partition's current state.
const currentStateWait = 3 * time.Second

func (g *journalCommands) whyCommand() *cobra.Command {
	var at string
	c := &cobra.Command{
		Use: "why TOPIC-PARTITION", Short: "Show the decision behind a partition's leader and ISR", Args: one("partition", "orders-0"),
		Long: "Finds the decisions that led to a partition's leader and ISR in the journals of all Batons. For each decision, it shows the\n" +
			"cause, the operator, why each replica was or was not elected, the write to ZooKeeper, and the requests to brokers.\n\n" +
			"Exit code 1 also means that no journal has a decision, for example because Kafka's own controller made it. Exit code 4:\n" +
			"a Baton is unreachable or entries are missing, so there may be a later decision.\n\n" + exitCodes,
		Example: "  baton why orders-3\n  baton why orders-3 --at 2026-11-23T03:00:00Z\n  baton why orders-3 --at 6h -o yaml",
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := entry.ParseID(args[0])
			if err != nil {
				return admin.Usage("%w", err)
			}
			when, err := parseTime("--at", at, time.Now())
			if err != nil {
				return err
			}
			f := entry.Of(id)
			if !when.IsZero() {
				f.Until = when.Add(maxResultDelay)
			}
			answer, err := g.readHistory(cmd.Context(), f)
			if err != nil {
				return err
			}
			found := entry.Why(id, when, answer.Entries)
			answer.Missing = found.WithoutEarlierGaps(answer)
			x := admin.Why{Explanation: found, Gone: answer.Gone, Unreached: answer.Unreached, Missing: answer.Missing}
			if !when.IsZero() {
				x.At = &when
			}
			if err := g.term.print(x, func(w io.Writer) { whyTable(w, x, answer, g.laterState(cmd.Context(), id, x)) }); err != nil {
				return err
			}
			if x.Leader == nil && x.ISR == nil && len(answer.Missing) == 0 {
				return fmt.Errorf("no decision about %v in the available journals", id)
			}
			return incompleteError(answer)
		},
	}
	g.src.clientFlags(c, 30*time.Second)
	c.Flags().StringVar(&at, "at", "", "show the state at this `time`: an age such as 6h, or 2026-11-23T03:00:00Z")
	return c
}

// laterState returns the partition's current state if it has a later leader epoch than the last decision in the journals. It returns nil
// if Baton cannot say that, because the journals are needed most when ZooKeeper is unreachable.
func (g *journalCommands) laterState(ctx context.Context, id partition.ID, x admin.Why) *snapshot.Partition {
	if x.At != nil || x.ISR == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, currentStateWait)
	defer cancel()
	d, err := ask(ctx, g.src, func(ctx context.Context, cl *admin.Client) (*snapshot.Document, error) {
		return cl.Snapshot(ctx, id.Topic)
	})
	if err != nil || d.Topic(id.Topic) == nil {
		return nil
	}
	if p := d.Topic(id.Topic).Partition(id.Number); p != nil && p.LeaderEpoch > x.ISR.To.Epoch {
		return p
	}
	return nil
}

func whyTable(w io.Writer, x admin.Why, answer entry.Answer, later *snapshot.Partition) {
	printLine := func(format string, args ...any) { _, _ = fmt.Fprintf(w, format+"\n", args...) }
	switch {
	case x.ISR == nil:
		printLine("%s: no decision found.", x.Partition)
	case x.Leader == nil:
		printLine("%s: leader %s, ISR %s. The leader was elected before the first journal entry.", x.Partition, leader(x.ISR.To.Leader), commaSeparated(x.ISR.To.ISR))
	default:
		printLine("%s: leader %s, ISR %s, leader epoch %d.", x.Partition, leader(x.ISR.To.Leader), commaSeparated(x.ISR.To.ISR), x.ISR.To.Epoch)
	}
	if later != nil {
		printLine("That state is outdated: the partition now has leader %s, ISR %s and leader epoch %d.",
			leader(later.Leader), commaSeparated(later.ISR), later.LeaderEpoch)
		who := "Kafka's controller may have made it."
		if len(answer.Missing) > 0 {
			who = "It may be among the missing entries."
		}
		printLine("No available journal has that decision. %s", who)
	}
	if x.Others > 0 {
		printLine("Since then, the state has been written %d times by others: by the partition leader (with inter.broker.protocol.version below 2.7-IV2) or by another controller.", x.Others)
	}
	if x.Leader != nil {
		printLine("\nLeader:")
		stepTable(w, x.Leader)
	}
	if x.ISR != nil && x.ISR != x.Leader {
		printLine("\nISR:")
		stepTable(w, x.ISR)
	}
	if len(x.Logs) > 0 {
		printLine("\nReplicas' logs:")
		older := max(len(x.Logs)-maxShown, 0)
		if older > 0 {
			printLine("  %d older notes are left out; -o json has them", older)
		}
		for _, r := range x.Logs[older:] {
			printLine("  %s  %s", timestampMS(r.At), r.Text)
		}
	}
	if len(answer.Gone)+len(answer.Unreached)+len(answer.Missing) > 0 {
		printLine("")
	}
	printIncomplete(w, answer)
}

func stepTable(w io.Writer, s *entry.Step) {
	columns(w, func(line func(...any)) {
		line("  Decided:", fmt.Sprintf("%s by Baton %s, controller epoch %d", timestampMS(s.At), s.Origin, s.Epoch))
		line("  Decision:", s.Strategy+": "+stateChange(s.From, s.To, s.New))
		line("  Cause:", causeText(triggerOf(s.Trigger, s.New), s.Detail, "", "", ""))
		if s.Cause != "" {
			line("  Request:", causeText("", "", s.Cause, s.Who, s.Why))
		}
		if s.Unclean != "" {
			line("  Unclean:", s.Unclean)
		}
		if s.Written != nil {
			line("  Written:", fmt.Sprintf("%s, version %d -> %d, after %d ms", timestampMS(*s.Written), s.To.Version, s.Version, s.MS))
		} else {
			line("  Written:", fmt.Sprintf("version %d, at an unknown time: only later entries show it", s.Version))
		}
	})
	nextTable(w, func(line func(...any)) {
		line("  REPLICA", "IN ISR", "STATE", "RESULT")
		for _, r := range s.Considered {
			inISR, result := slices.Contains(s.To.ISR, r.ID), r.Verdict
			if inISR && result == partition.OutsideISR.String() {
				result = "joins the ISR"
			}
			line(fmt.Sprintf("  %d", r.ID), fmt.Sprintf("%s -> %s", yesNo(r.InISR), yesNo(inISR)), r.Stood, result)
		}
	})
	if len(s.Measured) > 0 {
		nextTable(w, func(line func(...any)) {
			line("  MEASURED", "LAST EPOCH", "LOG END")
			for _, m := range s.Measured {
				line(fmt.Sprintf("  %d", m.ID), epochRange(m.EpochMin, m.EpochMax), m.End)
			}
		})
	}
	if len(s.Told) == 0 {
		return
	}
	nextTable(w, func(line func(...any)) {
		line("  BROKER", "REQUEST", "SENT", "RESPONSE AT", "RESPONSE")
		for _, t := range s.Told {
			when, what := "-", "none recorded"
			if t.Answered != nil {
				when, what = timestampMS(*t.Answered), responseText(t.Code, 0)
			}
			line(fmt.Sprintf("  %d", t.Broker), t.Request, timestampMS(t.Sent), when, what)
		}
	})
}

func errorName(code int16) string {
	if err := kerr.TypedErrorForCode(code); err != nil {
		return err.Message
	}
	return fmt.Sprintf("error %d", code)
}

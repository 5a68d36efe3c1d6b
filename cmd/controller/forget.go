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
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/internal/sleep"
	"baton/isr"
	"baton/partition"
)

// forgetPoll is how often `forget-broker` asks which partitions have no leader yet.
const forgetPoll = 250 * time.Millisecond

// forgetResult is the output of `forget-broker`.
type forgetResult struct {
	Plan    *whatif.ForgetPlan `json:"plan"`
	Elected int                `json:"elected"` // partitions of the plan that have a leader now
	// Pending are those that should have one by the plan, and have none.
	Pending []string `json:"pending"`
	// Actions are for the partitions that stay offline, and that have a log on another broker or none at all.
	Actions []explain.Action `json:"actions,omitempty"`

	duringJob bool               // a job has not ended, so `empty-broker` would be refused
	after     *snapshot.Document // nil: it was not read
}

// forgetPlan is the output of a dry run.
type forgetPlan struct {
	*whatif.ForgetPlan
	// Before are the actions for logs that other brokers have of the partitions at stake.
	Before []explain.Action `json:"before,omitempty"`
}

func (p forgetPlan) text() string {
	if len(p.Before) == 0 {
		return forgetText(p.ForgetPlan)
	}
	return strings.Join(slices.Concat([]string{forgetText(p.ForgetPlan),
		"Warning: brokers without a replica have logs of these partitions. Before you give up records:"}, actionLines(p.Before)), "\n")
}

func actionLines(actions []explain.Action) []string {
	return phrase.Each(actions, func(x explain.Action) string {
		return printable("  " + strings.ToUpper(x.Do[:1]) + x.Do[1:] + ": " + x.Then + "." + prefixed(" -> ", phrase.ShownCommand(x.Command)))
	})
}

// recoverCommands settle what a failure has left open: a lost broker, lost records and unknown logs.
type recoverCommands struct {
	term *terminal
	src  *clusterSource
	op   *operator
}

func (g *recoverCommands) forgetBrokerCommand() *cobra.Command {
	var dry bool
	c := &cobra.Command{
		Use: "forget-broker BROKER", Short: "Stop waiting for a broker that will not return", Args: one("id of a broker", "3"),
		Long: "Says that an offline broker will not return. Elections and topic deletions stop waiting for it, and the verdict stops\n" +
			"asking for its start. The command first shows the partitions of which only this broker may have acknowledged records. If\n" +
			"there are any, it needs --accept-data-loss. If more is at stake when Baton gets the command, nothing is changed.\n" +
			"The broker keeps its place in the assignments until `baton repair` replaces its replicas. The next active Baton\n" +
			"knows that it is forgotten; Kafka's own controller does not. If it returns after all, it is an ordinary broker again: it\n" +
			"deletes its obsolete logs, and Baton reports the records that it has to truncate.\n\n" + exitCodes,
		Example: "  baton forget-broker 3 --dry-run\n  baton forget-broker 3 --accept-data-loss --reason 'the host has burnt'",
		RunE: func(cmd *cobra.Command, args []string) error {
			ids, err := brokerIDs(args[0])
			if err != nil {
				return err
			}
			if len(ids) > 1 {
				return admin.Usage("%q: expected one broker, because the plan for the next one depends on it", args[0])
			}
			return g.op.withClient(func(cl *admin.Client, req admin.Request) error {
				return g.forgetBroker(cmd.Context(), cl, req, ids[0], dry)
			})
		},
	}
	c.Flags().BoolVar(&dry, "dry-run", false, "show the plan without changing anything")
	g.op.lossFlag(c, "accept that the records are lost which only this broker has")
	g.src.clientFlags(c, time.Minute)
	g.op.changeFlags(c)
	return c
}

func (g *recoverCommands) forgetBroker(ctx context.Context, cl *admin.Client, req admin.Request, broker int32, dry bool) error {
	plan, err := callWithTimeout(ctx, g.src, func(ctx context.Context) (forgetPlan, error) { return planToForget(ctx, cl, broker) })
	switch {
	case err != nil:
		return err
	case dry:
		return g.term.print(plan, func(w io.Writer) { _, _ = fmt.Fprintln(w, plan.text()) })
	case len(plan.AtStake) > 0 && !g.op.acceptLoss:
		g.term.stderrf("%s", plan.text())
		return admin.Refused("nothing was changed: acknowledged records may be lost, so --accept-data-loss is required")
	}
	if err := g.op.confirm(plan.text()); err != nil {
		return err
	}
	out, err := callWithTimeout(ctx, g.src, func(ctx context.Context) (forgetResult, error) {
		if err := cl.ForgetBroker(ctx, plan.ForgetPlan, req); err != nil {
			return forgetResult{}, err
		}
		out := awaitLeaders(ctx, cl, plan.ForgetPlan)
		out.duringJob = hasOpenJob(ctx, cl)
		if d := snapshotIf(ctx, cl, len(plan.AtStake) > out.Elected); d != nil {
			outage := outageOf(d, plan.AtStake)
			out.after, out.Actions = d, slices.Concat(oldID(d, broker), outage.UseOtherLogs(), outage.StartEmpty())
		}
		return out, nil
	})
	if err != nil {
		return err
	}
	if err := g.term.print(out, func(w io.Writer) { _, _ = fmt.Fprintln(w, out.text()) }); err != nil || len(out.Pending) == 0 {
		return err
	}
	return admin.Partly("no leader was confirmed for %s (%s): `%s` says why", phrase.Many(len(out.Pending), "partition"),
		firstNames(out.Pending), phrase.Explain(out.Pending[0]))
}

// planToForget returns the plan with the job's part, and with the logs on other brokers.
func planToForget(ctx context.Context, cl *admin.Client, broker int32) (out forgetPlan, err error) {
	if out.ForgetPlan, err = cl.ForgetPlan(ctx, broker); err != nil {
		return out, err
	}
	hasJob := hasOpenJob(ctx, cl)
	if d := snapshotIf(ctx, cl, hasJob || len(out.AtStake) > 0); d != nil {
		if hasJob {
			out.AddJob(d)
		}
		out.Before = append(oldID(d, broker), outageOf(d, out.AtStake).UseOtherLogs()...)
	}
	return out, nil
}

// snapshotIf returns nil if the snapshot is not needed or cannot be read. It only adds advice, so that does not prevent a recovery.
func snapshotIf(ctx context.Context, cl *admin.Client, needed bool) *snapshot.Document {
	if !needed {
		return nil
	}
	d, err := cl.Snapshot(ctx)
	if err != nil {
		return nil
	}
	return d
}

// outageOf returns the partitions at stake that are offline.
func outageOf(d *snapshot.Document, stakes []whatif.Stake) *explain.Outage {
	o := explain.NewOutage(d)
	for _, s := range stakes {
		if t, p := d.Topic(s.Topic), partitionOf(d, s); p != nil && d.Health(t, p).Offline {
			o.Add(t, p)
		}
	}
	return o
}

// oldID returns the action for a broker that has probably returned under a new id.
func oldID(d *snapshot.Document, broker int32) []explain.Action {
	for _, n := range explain.FindNewIDs(d, nil) {
		if n.Old == broker {
			return []explain.Action{n.Action()}
		}
	}
	return nil
}

func hasOpenJob(ctx context.Context, cl *admin.Client) bool {
	st, err := cl.ActiveStatus(ctx)
	return err == nil && st.Job != nil && st.Job.State != job.Ended
}

// awaitLeaders waits for the leaders that the plan has promised, except where logs now show a loss that it did not have.
func awaitLeaders(ctx context.Context, cl *admin.Client, plan *whatif.ForgetPlan) forgetResult {
	promised := map[partition.ID]whatif.Outcome{}
	out := forgetResult{Plan: plan, Pending: []string{}}
	for _, s := range plan.AtStake {
		if s.Elects() {
			promised[s.ID()], out.Pending = s.Then, append(out.Pending, s.ID().String())
		}
	}
	for hopeless := 0; len(out.Pending) > hopeless && sleep.For(ctx, forgetPoll); {
		now, err := cl.ForgetPlan(ctx, plan.Broker)
		if admin.KindOf(err) == admin.KindRefused { // the broker has returned
			break
		} else if err != nil { // the next active Baton continues
			continue
		}
		out.Pending, hopeless = out.Pending[:0], 0
		for _, s := range now.AtStake {
			if then, ok := promised[s.ID()]; ok && s.Then != whatif.KeepsLeader {
				out.Pending = append(out.Pending, s.ID().String())
				if then == whatif.CleanElection && s.Then == whatif.BestReplica {
					hopeless++
				}
			}
		}
	}
	out.Elected = len(promised) - len(out.Pending)
	return out
}

func (r forgetResult) text() string {
	text := fmt.Sprintf("Broker %d is forgotten.", r.Plan.Broker)
	if r.Elected > 0 {
		text += " Partitions that have a leader again: " + phrase.Thousands(r.Elected) + "."
	}
	steps, when := append(r.stepsForOffline(), actionLines(r.Actions)...), "next"
	if len(steps)+len(r.Pending) > 0 {
		when = "when its partitions have leaders"
	}
	if remains := r.Plan.Replicas > 0 && !r.Plan.Emptied; remains && r.duringJob {
		steps = append(steps, "Move its replicas to other brokers "+when+" with `baton repair`, which replaces the job.")
	} else if remains {
		steps = append(steps, fmt.Sprintf("Move its replicas to other brokers %s: baton empty-broker %d", when, r.Plan.Broker))
	}
	return strings.Join(append([]string{text}, steps...), "\n")
}

// stepsForOffline says what to do for the partitions that a plan leaves without a leader.
func (r forgetResult) stepsForOffline() (lines []string) {
	p := r.Plan
	var awaited []int32
	var waiting, offline, single []string
	for _, s := range p.AtStake {
		switch name := s.ID().String(); {
		case s.Then == whatif.Waits:
			waiting, awaited = append(waiting, name), append(awaited, s.WaitsFor...)
		case s.Risk == "only-replica", r.allForgotten(s):
			single = append(single, name)
		case s.Then == whatif.StaysOffline:
			offline = append(offline, name)
		}
	}
	add := func(ids []string, step string) {
		if len(ids) > 0 {
			lines = append(lines, fmt.Sprintf("Still offline: %s (%s).", phrase.Many(len(ids), "partition"), firstNames(ids)), "  "+step)
		}
	}
	if slices.Sort(awaited); len(awaited) > 0 {
		add(waiting, "Start "+brokerList(slices.Compact(awaited))+", for which the election waits.")
	}
	add(offline, fmt.Sprint("Start the brokers with the other replicas (see `baton status`), then repeat: baton forget-broker ",
		p.Broker))
	add(single, "No replica is left. `baton status` has the next step.")
	return lines
}

func (r forgetResult) allForgotten(s whatif.Stake) bool {
	if r.after == nil {
		return false
	}
	p := partitionOf(r.after, s)
	return p != nil && isr.Set(p.Replicas).SubsetOf(r.after.Forgotten)
}

// partitionOf returns nil if the topic was deleted meanwhile.
func partitionOf(d *snapshot.Document, s whatif.Stake) *snapshot.Partition {
	if t := d.Topic(s.Topic); t != nil {
		return t.Partition(s.Partition)
	}
	return nil
}

// riskTexts say which records only the broker may have, worst first.
var riskTexts = []struct{ risk, text string }{
	{"only-replica", "It has the only replica, and so all records."},
	{"only-in-sync", "It has the only in-sync replica, and so the records that were written since the others left the ISR."},
	{"missing-records", "The logs of the online replicas lack records that it may have."},
	{"last-records", "It has more records only if the others have all lost their last ones, as in a power failure."},
}

var outcomeOrder = []whatif.Outcome{whatif.StaysOffline, whatif.BestReplica, whatif.Waits, whatif.CleanElection, whatif.KeepsLeader}

var outcomeTexts = map[whatif.Outcome]string{
	whatif.CleanElection: "An online replica leads, by a clean election.",
	whatif.BestReplica:   "The online replica with the most records leads, and what it lacks is lost.",
	whatif.KeepsLeader:   "The leader stays. It has not answered since the broker went offline, so it may have failed too.",
	whatif.StaysOffline:  "No other replica is online, so there is still no leader.",
}

// givenUpText names the records that are lost to clients already, and that only the broker's disks may still have.
func givenUpText(all []whatif.GivenUp) string {
	var records int64
	names := make([]string, len(all))
	for i, g := range all {
		records, names[i] = records+g.Records, partition.ID{Topic: g.Topic, Number: g.Partition}.String()
	}
	what := "some records"
	if records > 0 {
		what = "at least " + phrase.Many(int(records), "record")
	}
	return fmt.Sprintf("Earlier elections have continued without its logs of %s (%s). Its disks may be the last copy of %s.",
		phrase.Many(len(all), "partition"), firstNames(names), what)
}

func forgetText(p *whatif.ForgetPlan) string {
	lines := []string{fmt.Sprintf("Plan: forget broker %d. Elections and topic deletions stop waiting for it.", p.Broker)}
	if p.Forgotten {
		lines[0] = fmt.Sprintf("Plan: forget broker %d again, with what is at stake now.", p.Broker)
	}
	if len(p.GivenUp) > 0 {
		lines = append(lines, givenUpText(p.GivenUp))
	}
	if len(p.AtStake)+len(p.GivenUp) == 0 {
		lines = append(lines, "No partition has acknowledged records that only this broker may have.")
	} else if len(p.AtStake) > 0 {
		lines = append(lines, "Only this broker may have some acknowledged records of "+phrase.Many(len(p.AtStake), "partition")+":")
	}
	for _, r := range riskTexts {
		for _, then := range outcomeOrder {
			group := slices.DeleteFunc(slices.Clone(p.AtStake), func(s whatif.Stake) bool { return s.Risk != r.risk || s.Then != then })
			lines = append(lines, stakeLines(group, r.text)...)
		}
	}
	if slices.ContainsFunc(p.AtStake, func(s whatif.Stake) bool { return s.Risk == "only-in-sync" && s.Elects() }) {
		lines = append(lines,
			"To see how many records these elections lose: baton elect unclean --offline --candidate longest --dry-run")
	}
	if n := len(p.Deletions); n > 0 {
		lines = append(lines, fmt.Sprintf("The deletion of %s completes without it (%s).", phrase.Many(n, "topic"), firstNames(p.Deletions)))
	}
	if n := len(p.Reassignments); n > 0 {
		lines = append(lines, fmt.Sprintf("The reassignment of %s has it as a target, and cannot complete (%s). Give it another target.",
			phrase.Many(n, "partition"), firstNames(p.Reassignments)))
	}
	if p.Replicas > 0 {
		lines = append(lines, fmt.Sprintf("It stays a replica of %s.", phrase.Many(p.Replicas, "partition")))
	}
	if p.Job != "" {
		lines = append(lines, "Note: "+p.Job+".")
	}
	return strings.Join(lines, "\n")
}

// stakeLines describes partitions with the same risk and the same outcome.
func stakeLines(group []whatif.Stake, risk string) []string {
	if len(group) == 0 {
		return nil
	}
	var lacks int64
	var waitsFor []int32
	for _, s := range group {
		lacks, waitsFor = lacks+s.Lacks, append(waitsFor, s.WaitsFor...)
	}
	if lacks > 0 {
		risk += fmt.Sprintf(" Committed records that are missing: at least %s.", phrase.Thousands(int(lacks)))
	}
	then := outcomeTexts[group[0].Then]
	if slices.Sort(waitsFor); group[0].Then == whatif.Waits {
		then = "The election still waits for " + brokerList(slices.Compact(waitsFor)) + "."
	}
	ids := phrase.Each(group, func(s whatif.Stake) string { return s.ID().String() })
	return []string{fmt.Sprintf("  %s (%s)", phrase.Many(len(group), "partition"), firstNames(ids)), "    " + risk, "    " + then}
}

// firstNames lists the first few names. -o json has all.
func firstNames(all []string) string { return printable(names(all[:min(len(all), 5)], len(all))) }

// forgottenLines adds the forgotten brokers to the table of `status`.
func forgottenLines(line func(...any), st admin.Status) {
	for _, b := range st.Forgotten {
		line("Forgotten:", fmt.Sprintf("broker %d since %s by %s: %s; replicas: %d", b.ID, explain.Stamp(b.Since), b.Who,
			cmp.Or(b.Why, "no reason given"), b.Replicas))
	}
}

// forgottenAtHandback names the forgotten brokers, because Kafka's own controller does not know of them.
func forgottenAtHandback(st admin.Status) string {
	if len(st.Forgotten) == 0 {
		return ""
	}
	ids := phrase.Each(st.Forgotten, func(b admin.ForgottenBroker) string { return fmt.Sprint(b.ID) })
	return fmt.Sprintf("\n      Under Kafka's own controller, topic deletions wait for the forgotten brokers again: %s."+
		"\n      If one of them returns, it keeps its obsolete logs until a Baton is active.", list(ids))
}

package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/cluster/job"
	"baton/internal/phrase"
)

// A cause lists whatever may end it. This file applies the rules that hold for the steps of all causes:
//
//   - A step is advised only if Baton's own check of it passes. One that `can-stop` refuses says so, and follows those that are safe.
//     One that loses records comes last.
//   - A step that needs an active Baton or ZooKeeper appears only with them (knowledge.go).
//   - Silence proves no failure, so the first step for it is to look from another host.
//
// The last rule is in Judge: all is well only without a cause, and each command that makes the cluster safer has one.

// review applies the rules. causes are in their final order.
func (f *Facts) review(r *Report, causes []Cause) {
	check := &stopCheck{f: f, objections: map[int32]string{}}
	noStart := slices.IndexFunc(causes, func(c Cause) bool { return c.noStartBefore != "" })
	for i := range causes {
		c := &causes[i]
		f.doubtSilence(c)
		f.dropImpossible(c)
		if c.Steps = f.fitSteps(c.Steps); len(c.Steps) == 0 {
			c.Steps = f.beforeAnyStep()
		}
		f.awaitNoStuckJob(c)
		f.postponeTakeover(c)
		f.saveLogsBeforeStart(c)
		if i < maxCauses { // the report leaves out the others
			c.Details = append(c.Details, check.review(c)...)
		}
		if noStart >= 0 && c.restarts {
			c.Steps[0].Then = "do not start or restart a broker before " + causes[noStart].noStartBefore
		}
		f.lookForCommand(c)
		f.readLateLog(c)
	}
	for i := range r.Problems {
		solved := Cause{Steps: f.fitSteps(r.Problems[i].Solutions)}
		check.review(&solved)
		r.Problems[i].Solutions = solved.Steps
	}
	r.advisesStop = len(check.objections) > 0
}

// AdvisesStop reports whether a step stops a broker. If Facts.Cluster leaves out partitions, that needs Facts.Objections.
func (r *Report) AdvisesStop() bool { return r.advisesStop }

// doubtSilence rewrites a cause whose only evidence is that something does not answer this Baton.
func (f *Facts) doubtSilence(c *Cause) {
	if c.unreached == "" {
		return
	}
	c.Title, c.summary = f.Control.observer()+" cannot reach "+c.unreached, ""
	for i := range c.Steps {
		c.Steps[i].Do = "If no host can reach it, " + lower(c.Steps[i].Do)
	}
	c.Steps = slices.Insert(c.Steps, 0, explain.Action{Do: "Check from another host whether " + c.unreached + " can be reached",
		Then: "if so, repair the network of this host", Command: checkCommand})
}

// needZooKeeper are the commands that are refused without a session.
var needZooKeeper = []string{"adopt-logs", "balance", "confirm-loss", "discard-logs", "drain", "elect", "forget-broker",
	"job", "repair", "undrain"}

func (f *Facts) dropImpossible(c *Cause) {
	if f.Control == nil || f.Control.NoSession == "" {
		return
	}
	c.Steps = slices.DeleteFunc(c.Steps, func(a explain.Action) bool {
		words := strings.Fields(a.Command)
		return len(words) > 1 && slices.Contains(needZooKeeper, words[1])
	})
	if len(c.Steps) == 0 {
		c.Steps = step("Look again when "+f.Control.self()+" has a ZooKeeper session", "", "")
	}
}

// awaitNoStuckJob replaces a wait for the job with the step that the job needs, if it goes no further by itself.
func (f *Facts) awaitNoStuckJob(c *Cause) {
	j, i := f.openJob(), slices.IndexFunc(c.Steps, func(a explain.Action) bool { return a.Command == awaitEnd.Command })
	if j == nil || j.State != job.Running || i < 0 {
		return
	}
	needs, stuck := f.stuckCopies(j)
	if !stuck && j.Running == 0 {
		needs, stuck = f.waitingJob(j)
	}
	if stuck {
		c.Steps[i] = needs.Steps[0]
	}
}

// stopCheck asks `can-stop` once for each broker.
type stopCheck struct {
	f          *Facts
	cluster    *snapshot.Document // with the facts that Annotate adds
	risky      map[int32][]place
	objections map[int32]string
}

// The ranks of steps, in the order in which they are advised.
const (
	safe = iota
	refusedStop
	losesRecords
)

// review rewrites the steps that `can-stop` refuses, and sorts all steps by their rank. It returns the reasons of `can-stop`.
func (k *stopCheck) review(c *Cause) (reasons []string) {
	k.addOtherHardware(c)
	slices.SortStableFunc(c.Steps, func(a, b explain.Action) int { return cmp.Compare(k.rank(a), k.rank(b)) })
	for i := range c.Steps {
		a := &c.Steps[i]
		if a.Stops == nil {
			continue
		}
		a.Command = phrase.Command("can-stop %d", *a.Stops)
		if why := k.objection(*a.Stops); why != "" {
			a.Do = "When `can-stop` agrees or you accept its reasons, " + lower(strings.Replace(a.Do, " now,", ",", 1))
			if text := fmt.Sprintf("Do not stop broker %d yet: %s.", *a.Stops, why); !slices.Contains(reasons, text) {
				reasons = append(reasons, text)
			}
		}
	}
	return reasons
}

func (k *stopCheck) rank(a explain.Action) int {
	switch {
	case a.Loses:
		return losesRecords
	case a.Stops != nil && k.objection(*a.Stops) != "":
		return refusedStop
	}
	return safe
}

// addOtherHardware names the brokers and disks of other causes before a step that has a price. Their return may save the records or the
// racks that it gives up, or end what `can-stop` objects to.
func (k *stopCheck) addOtherHardware(c *Cause) {
	hasPrice := func(a explain.Action) bool { return k.rank(a) != safe || strings.HasPrefix(a.Command, lessEvenCommand) }
	if i := slices.IndexFunc(c.Steps, hasPrice); i >= 0 {
		c.Steps = slices.Insert(c.Steps, i, c.otherHardware...)
	}
}

// objection returns the first reason why `can-stop` refuses a broker, "" if there is none.
func (k *stopCheck) objection(id int32) string {
	if why, asked := k.objections[id]; asked {
		return why
	}
	f := k.f
	if k.cluster == nil {
		k.cluster = new(*f.Cluster)
		k.cluster.Brokers, k.cluster.Obstacles, k.cluster.Cautions = slices.Clone(f.Cluster.Brokers), slices.Clip(f.Cluster.Obstacles), nil
		f.annotate(k.cluster)
		k.risky = riskyPartitions(k.cluster, func(*snapshot.Partition) bool { return true })
	}
	why := cmp.Or(whyNotStop(k.cluster, id, k.risky[id]), f.Objections[id])
	if why == "" && f.Healthy.Replicas[id] > 0 {
		why = k.doubtHealthy(id)
	}
	if why == "" && f.Restart.Runs() {
		why = "a rolling restart is running, and may stop another broker"
	}
	k.objections[id] = strings.TrimSuffix(phrase.Shorten(why, maxText), ".")
	return k.objections[id]
}

// doubtHealthy returns why Facts.Objections do not prove that the healthy partitions of a broker bear its stop, or "". They know nothing of
// brokers that are silent, stalled or crashing.
func (k *stopCheck) doubtHealthy(id int32) string {
	if k.f.Objections == nil {
		return "this verdict has not checked its healthy partitions"
	}
	for _, b := range k.cluster.Brokers {
		if b.ID != id && k.f.Healthy.Replicas[b.ID] > 0 && !b.State().May(brokerstate.BeCountedOn) {
			return fmt.Sprintf("its partitions may need broker %d, which is not known to work", b.ID)
		}
	}
	return ""
}

// stopping marks a step as one that stops or restarts a running broker.
func stopping(id int32, a explain.Action) explain.Action {
	a.Stops = &id
	return a
}

// postponeTakeover replaces the advice of a takeover while no Baton can work with the brokers, because it would return the role at once.
func (f *Facts) postponeTakeover(c *Cause) {
	if f.Control == nil || f.Cluster == nil || len(f.Cluster.Brokers) == 0 {
		return
	}
	running := slices.DeleteFunc(slices.Clone(f.Control.Batons), func(b Baton) bool { return !b.Offline.IsZero() || b.Unreachable })
	if len(running) == 0 || slices.ContainsFunc(running, func(b Baton) bool { return b.CannotLead == "" }) {
		return
	}
	for i, a := range c.Steps {
		if a.Command == takeoverCommand {
			c.Steps[i] = checkBaton(&running[0], "it cannot work with the brokers. Run `baton takeover` afterwards")[0]
		}
	}
}

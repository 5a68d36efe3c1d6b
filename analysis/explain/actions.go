package explain

import (
	"fmt"
	"slices"

	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/cluster/brokerstate"
	"baton/controller/api"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// Action is something that an operator can do or wait for, and its effect on the partition.
type Action struct {
	Do      string `json:"do"`
	Command string `json:"command,omitempty"` // empty if there is nothing to run
	// Then is the predicted result.
	Then string `json:"then"`
	// Loses: acknowledged records may be lost.
	Loses bool `json:"loses"`
	// Stops is the running broker that the action stops or restarts, or nil. JSON has its `can-stop` as the command instead.
	Stops *int32 `json:"-"`
}

// asker simulates actions on a copy of the cluster that has only this partition.
type asker struct {
	doc *snapshot.Document
	p   *snapshot.Partition
	e   *Explanation
}

func actions(doc *snapshot.Document, t *snapshot.Topic, p *snapshot.Partition, e *Explanation) ([]Action, error) {
	alone := *doc
	topic := *t
	topic.Partitions = []snapshot.Partition{*p}
	alone.Topics = []snapshot.Topic{topic}
	a := asker{&alone, p, e}
	if p.AwaitsLogs {
		return []Action{{Do: "follow the verdict", Command: phrase.Command("status"), Then: "it names the logs or the missing brokers"}}, nil
	}
	if (p.Refusal != "" || p.ConsumerRefusal != "" || p.HangingTransaction != nil) && e.Served {
		return []Action{{Do: "follow the verdict", Command: phrase.Command("status"), Then: "it has the steps"}}, nil
	}
	if p.New || p.Unreadable != "" || t.Held != "" {
		return []Action{}, nil // no action helps
	}
	if e.Served {
		return a.whenLed()
	}
	out, err := a.whenNot()
	outage := NewOutage(doc)
	outage.Add(t, p)
	out = slices.Concat(oldIDs(doc, p), outage.UseOtherLogs(), out, outage.StartEmpty())
	for i := range out { // only all topics show what a stop costs
		if id := out[i].Stops; id != nil {
			out[i].Command = phrase.Command("can-stop %d", *id)
		}
	}
	if !doc.UnderBaton() {
		out = slices.DeleteFunc(out, Action.NeedsBaton)
	}
	harmless := slices.DeleteFunc(slices.Clone(out), func(x Action) bool { return x.Loses })
	return append(harmless, slices.DeleteFunc(out, func(x Action) bool { return !x.Loses })...), err
}

// oldIDs lists the actions for the replicas of a partition that have probably returned under new ids.
func oldIDs(doc *snapshot.Document, p *snapshot.Partition) (out []Action) {
	if len(p.Leftovers) == 0 {
		return nil
	}
	for _, n := range FindNewIDs(doc, nil) {
		if slices.Contains(p.Replicas, n.Old) {
			out = append(out, n.Action())
		}
	}
	return out
}

// try simulates an action and describes the partition afterwards.
func (a asker) try(do func(*whatif.World) error) (*whatif.World, string, error) {
	w, err := whatif.Open(a.doc, whatif.Options{})
	if err != nil {
		return nil, "", fmt.Errorf("simulation failed: %w", err)
	}
	if err := do(w); err != nil {
		return nil, "", fmt.Errorf("simulation failed: %w", err)
	}
	s := w.Partition(a.e.id()).State
	if live := w.Unmeasured(a.e.id()); live != nil {
		return w, fmt.Sprintf("offline until the logs of replicas %s are measured; then the one that loses the fewest records becomes leader", phrase.IDs(live)), nil
	}
	if !w.Led(a.e.id()) {
		return w, "no leader", nil
	}
	return w, fmt.Sprintf("leader %d, ISR %v", s.Leader, []int32(s.ISR)), nil
}

// election simulates an election on demand, and returns the command for it.
func (a asker) election(kind api.ElectionType, name string) (*whatif.World, Action, error) {
	act := Action{Command: phrase.Command("elect %s --topic %s --partition %d", name, phrase.Quote(a.e.Topic), a.e.Number)}
	act.Do = "elect " + name
	w, then, err := a.try(func(w *whatif.World) error { return w.Elect(kind, a.e.id()) })
	act.Then = then
	return w, act, err
}

// whenNot lists the actions for an offline partition: saving the disks of in-sync replicas, waiting for offline brokers, and an unclean election.
func (a asker) whenNot() ([]Action, error) {
	disks := a.lostDisks()
	out := a.bringBack(disks)
	for _, r := range a.e.Replicas {
		if r.State != Gone && r.State != FailedDir || slices.Contains(disks, r.Broker) || a.forgotten(r.Broker) {
			continue
		}
		act, err := a.wait(r)
		if err != nil {
			return nil, err
		}
		out = append(out, act)
	}
	out = append(out, a.forget()...)
	if a.e.leaderSuspected() { // which an unclean election does not replace
		leader := a.e.Leader
		_, then, err := a.try(func(w *whatif.World) error { return w.Fail(leader) })
		return append(out, Action{Do: fmt.Sprintf("wait until the ZooKeeper session of broker %d has expired", leader), Then: then}), err
	}
	w, act, err := a.election(api.Unclean, "unclean")
	if err != nil {
		return nil, err
	}
	// Without a forecast, or while logs are measured, the simulation cannot say which replica leads.
	undecided := isCompared(a.p) && !w.Led(a.e.id()) && len(a.e.ids((*Replica).Live)) > 0
	if undecided {
		act.Then = "an online replica becomes leader, and it is not known yet which one"
	}
	if act.Loses = undecided || w.Why(a.e.id()) == partition.Unclean; act.Loses {
		leader := w.Partition(a.e.id()).State.Leader
		switch others := slices.DeleteFunc(slices.Clone(a.e.ISR), func(id int32) bool { return id == leader }); {
		case len(disks) > 0:
			act.Then += "; records that are only on the old disk of " + phrase.IDs(disks) + " are lost"
		case isCompared(a.p):
			act.Then += "; records that it lacks are lost"
		case len(others) > 0:
			act.Then += "; records that are only on " + phrase.IDs(others) + " are lost"
		default:
			act.Then += "; records that this replica has lost stay lost"
		}
		out = append(out, Action{Do: "elect unclean, by their logs",
			Command: phrase.Command("elect unclean %s --candidate longest", phrase.Quote(a.e.id().String())),
			Then:    "shows the logs of the online replicas and, after confirmation, elects the one that loses the fewest records", Loses: true})
	} else if act.Command = ""; !w.Led(a.e.id()) && len(a.e.ids((*Replica).Live)) == 0 { // there is no replica to elect
		return out, nil
	}
	return append(out, act), nil
}

func (a asker) forgotten(id int32) bool { return a.doc.BrokerState(id).Is(brokerstate.Forgotten) }

func (a asker) offline() isr.Set { return a.e.ids(func(r *Replica) bool { return r.State == Gone }) }

// forget lists the offline brokers that an election waits for, if there is a replica to elect.
func (a asker) forget() (out []Action) {
	if !slices.ContainsFunc(a.p.Replicas, func(id int32) bool { return a.doc.Broker(id) != nil }) {
		return nil
	}
	awaited := a.offline()
	if a.p.Forecast != nil {
		awaited = a.p.Forecast.Awaited
	}
	// A comparison that waits for other brokers does not end if a broker is forgotten again.
	awaitsOthers := isCompared(a.p) && awaited.Any(func(id int32) bool { return !a.forgotten(id) })
	for _, r := range a.e.Replicas {
		waits := isCompared(a.p) && awaited.Has(r.Broker) || !isCompared(a.p) && r.InISR
		if waits && r.State == Gone && !(awaitsOthers && a.forgotten(r.Broker)) {
			out = append(out, Forget(a.doc, r.Broker))
		}
	}
	return out
}

// ifComplete describes the election after a broker has started with the most records. It is empty if the snapshot has no forecast for that.
func (a asker) ifComplete(id int32) (then string, leads bool) {
	if a.p.Forecast == nil {
		return "", false
	}
	for _, r := range a.p.Forecast.Returns {
		switch {
		case r.Broker != id:
		case r.Then.Leader != isr.NoLeader:
			return fmt.Sprint("leader ", r.Then.Leader), true
		case len(r.Then.Awaited) > 0:
			return "the election may first wait for " + phrase.IDs(r.Then.Awaited), false
		default:
			return "an operator still has to elect a replica", false
		}
	}
	return "", false
}

// compared describes the start of a broker while the logs are compared.
func (a asker) compared(id int32) string {
	if then, _ := a.ifComplete(id); then != "" {
		return "its log is compared with the others; if it has all records: " + then
	}
	return "its log is compared with the others"
}

// Forget is the action that ends the waits of offline partitions for an offline broker.
func Forget(doc *snapshot.Document, broker int32) Action {
	do := fmt.Sprintf("if broker %d will not return, forget it", broker)
	if doc.BrokerState(broker).Is(brokerstate.Forgotten) {
		do = fmt.Sprintf("forget broker %d again, to accept elections that its earlier plan did not have", broker)
	}
	return Action{Do: do, Command: phrase.Command("forget-broker %d", broker), Loses: true,
		Then: "then no election waits for it. This command first shows which records only this broker may have, and asks. " +
			"If there are any, it needs --accept-data-loss"}
}

// ForgetAfterStart says what follows the start of a replica that is not in sync, if the in-sync one is forgotten.
func ForgetAfterStart(forgotten int32) string {
	return fmt.Sprintf("where only the forgotten broker %d was in sync, `baton forget-broker %[1]d` then elects a leader", forgotten)
}

// lostDisks returns the in-sync replicas that have lost all their records, as with a new disk: the old disk may still have them. If a log has not
// been measured, it may be such a replica.
func (a asker) lostDisks() (out []int32) {
	if !a.p.LostRecords {
		return nil
	}
	for _, id := range a.p.ISR {
		hasRecords := a.p.Rescue != nil && slices.ContainsFunc(a.p.Rescue.Measured, func(m snapshot.MeasuredReplica) bool { return m.Broker == id && m.End > 0 })
		if !hasRecords {
			out = append(out, id)
		}
	}
	return out
}

// bringBack lists the actions that lose nothing after in-sync replicas have lost their disks.
func (a asker) bringBack(disks []int32) []Action {
	out := []Action{}
	for _, id := range disks {
		start, stops := "restart", &id
		if a.doc.Broker(id) == nil {
			start, stops = "start", nil
		}
		out = append(out, Action{Do: fmt.Sprintf("bring back the old disk of broker %d and %s the broker", id, start), Stops: stops,
			Then: a.compared(id)})
	}
	return out
}

// wait simulates the return of an offline replica.
func (a asker) wait(r Replica) (Action, error) {
	act := Action{Do: fmt.Sprintf("wait for broker %d", r.Broker)}
	if r.State == FailedDir {
		act.Do, act.Stops = fmt.Sprintf("repair the log directory of broker %d and restart the broker", r.Broker), &r.Broker
	}
	if !r.InISR {
		act.Do += " (not in the ISR)"
	}
	if isCompared(a.p) { // the snapshot does not have the log
		act.Then = a.compared(r.Broker)
		return act, nil
	}
	w, then, err := a.try(func(w *whatif.World) error {
		if r.State == FailedDir {
			if err := w.Fail(r.Broker); err != nil {
				return err
			}
		}
		return w.Return(r.Broker)
	})
	if err != nil {
		return act, err
	}
	act.Then, act.Loses = then, w.Why(a.e.id()) == partition.Unclean
	switch restarted, leads := a.ifComplete(r.Broker); {
	case act.Loses:
		act.Then += "; records that only the ISR has are lost"
	case w.Led(a.e.id()) && restarted != "" && !leads:
		act.Then += "; if it has restarted, " + restarted
	case w.Led(a.e.id()) && r.InISR && a.p.Forecast == nil && a.doc.UnderBaton() && len(a.offline()) > 1:
		act.Then += "; only the active Baton knows whether the election first waits for other replicas"
	case w.Led(a.e.id()) && r.InISR:
		act.Then += "; all records in its log are kept"
	case a.doc.UnderBaton() && !w.Led(a.e.id()) && len(a.p.ISR) > 0 &&
		!slices.ContainsFunc(a.p.ISR, func(id int32) bool { return !a.forgotten(id) }):
		act.Then += "; " + ForgetAfterStart(a.p.ISR[0])
	}
	return act, nil
}

// whyNotPreferred describes a preferred replica that cannot be elected, as part of a sentence.
func (a asker) whyNotPreferred() string {
	r := a.e.Replicas[0]
	switch {
	case r.State != InSync:
	case a.e.preferred.Is(brokerstate.Drained):
		return "on a drained broker"
	case !a.e.preferred.May(brokerstate.Lead):
		return "on a broker that " + a.e.preferred.WhyNot(brokerstate.Lead)
	case partition.Gaps(a.p.Gaps).Has(r.Broker):
		return "incomplete"
	}
	return word(r)
}

// whenLed lists the actions for a partition with a leader: a preferred leader election, and what happens if the leader stops.
func (a asker) whenLed() ([]Action, error) {
	out := []Action{}
	leader := a.e.Leader
	if a.e.Replicas[0].Broker != leader {
		w, act, err := a.election(api.Preferred, "preferred")
		if err != nil {
			return nil, err
		}
		if w.Partition(a.e.id()).State.Leader == leader {
			act.Command, act.Then = "", fmt.Sprintf("no change: replica %d is %s", a.e.Replicas[0].Broker, a.whyNotPreferred())
		}
		out = append(out, act)
	}
	for _, stop := range []struct {
		what string
		do   func(*whatif.World) error
	}{
		{fmt.Sprintf("if broker %d shuts down", leader), func(w *whatif.World) error {
			if err := w.ControlledShutdown(leader); err != nil {
				return err
			}
			return w.Fail(leader)
		}},
		{fmt.Sprintf("if broker %d fails", leader), func(w *whatif.World) error { return w.Fail(leader) }},
	} {
		w, then, err := a.try(stop.do)
		if err != nil {
			return nil, err
		}
		act := Action{Do: stop.what, Then: then, Loses: w.Why(a.e.id()) == partition.Unclean}
		if act.Loses {
			act.Then += "; it is not in sync, so records that only the others have are lost"
		}
		if n := len(w.Partition(a.e.id()).State.ISR); w.Led(a.e.id()) && n < a.e.NeededISR {
			act.Then += "; under min.insync.replicas"
		}
		out = append(out, act)
	}
	if behind := a.e.ids(func(r *Replica) bool { return !r.InISR }); len(behind) > 0 {
		out = append(out, Action{Do: "replica " + phrase.IDs(behind) + " catches up", Then: fmt.Sprintf("leader %d adds it to the ISR", leader)})
	}
	return out, nil
}

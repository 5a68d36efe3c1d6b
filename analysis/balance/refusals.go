package balance

import (
	"fmt"
	"slices"
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/cluster/job"
	"baton/internal/phrase"
)

const (
	// maxLoadAge is how much older than its snapshot the load may be.
	maxLoadAge = 10 * time.Minute
	// maxMissingPercent is how many of the replicas' sizes may be unknown.
	maxMissingPercent = 5
)

// checkOptions checks that the options name brokers and topics of this cluster.
func (m *model) checkOptions() error {
	d, o := m.doc, m.options
	if len(d.Only) > 0 {
		return misuse("the snapshot has only some topics: take one of all topics, with `baton snapshot` without arguments")
	}
	for _, id := range slices.Concat(o.Empty, o.To, o.Brokers) {
		switch isBaton := slices.Contains(d.Batons, id); {
		case isBaton && !slices.Contains(o.Empty, id):
			return refuse("%d is a Baton, which has no replicas: name a broker", id)
		case m.broker(id) == nil:
			return m.unknownBroker(id)
		case slices.Contains(o.Empty, id) && slices.Contains(o.To, id):
			return misuse("broker %d cannot receive replicas while it is emptied: remove it from --to", id)
		}
	}
	for _, pattern := range slices.Concat(o.Topics, o.ExcludeTopics) {
		if !slices.ContainsFunc(m.doc.Topics, func(t snapshot.Topic) bool { return matches([]string{pattern}, t.Name) }) {
			return misuse("unknown topic %q: name a topic that `kafka-topics --list` shows", pattern)
		}
	}
	return nil
}

func (m *model) unknownBroker(id int32) error {
	return misuse("unknown broker %d: name one of the %s", id, brokerList(m.ids(func(*broker) bool { return true })))
}

// checkIdle checks that nothing else changes where replicas are. A repair only leaves out the partitions of another tool.
func checkIdle(d *snapshot.Document, repairs bool) error {
	if d.Migration != "" {
		return refuse("a migration to KRaft has begun (%s): finish it or roll it back first", d.Migration)
	}
	if why := d.WhyNoElections(); why != "" {
		return refuse("%s: run `baton finish-rollback` first", why)
	}
	// Under an active Baton, a broker that is not registered is never in sync, even if it runs in KRaft mode.
	if missing := d.MissingState(); len(missing) > 0 && (!d.UnderBaton() || d.BrokersOnly != "") {
		return refuse("%s; %s", missing[0].Text(), missing[0].First)
	}
	if j := d.OpenJob(); j != nil {
		return AnotherJob(j.Head)
	}
	for t, p := range d.AllPartitions() {
		if !repairs && p.Reassigning() && canEnd(d, t, p) {
			return refuse("a reassignment of %s-%d is running: wait until `baton job` shows none, or cancel it with "+
				"kafka-reassign-partitions", t.Name, p.Number)
		}
	}
	return nil
}

// canEnd reports whether a reassignment can end without the return of a replica. One that cannot must not keep other partitions from
// moving. In a topic that is being deleted, it ends only with the deletion, which a failed disk holds up.
func canEnd(d *snapshot.Document, t *snapshot.Topic, p *snapshot.Partition) bool {
	c := d.ConditionOf(t, p)
	return !t.Deleting && c.Leader >= 0 && d.BrokerState(c.Leader).May(brokerstate.BeTrusted) && c.Offline.SubsetOf(p.Removing)
}

// AnotherJob returns the *Error for a job that has not ended.
func AnotherJob(h job.Head) error {
	switch h.State {
	case job.Paused:
		return refuse("%s is paused: continue it with `baton job resume`, or end it with `baton job cancel`", h.Name())
	case job.Cancelling:
		return refuse("%s is being cancelled: wait for its end with `baton job --watch`", h.Name())
	default:
		return refuse("%s is running: wait for its end with `baton job --watch`, or end it with `baton job cancel`", h.Name())
	}
}

// checkFactor checks that the new factor lets producers write.
func (m *model) checkFactor() error {
	for i := range m.doc.Topics {
		t, factor := &m.doc.Topics[i], m.options.Factor
		if factor == 0 || m.whyTopicStays(&topic{Topic: t}) != free {
			continue
		}
		largest := 0
		for _, p := range t.Partitions {
			largest = max(largest, len(p.Replicas))
		}
		if factor < int(t.MinISR.Value) {
			return belowMinISR(t)
		}
		if err := checkMinISR(t, factor, largest); err != nil {
			return err
		}
	}
	return nil
}

// checkMinISR checks that producers can still write to a partition that loses replicas.
func checkMinISR(t *snapshot.Topic, factor, before int) error {
	switch {
	case factor >= before:
	case factor < int(t.MinISR.Value):
		return belowMinISR(t)
	case t.MinISR.From == snapshot.Unknown:
		return refuse("min.insync.replicas of topic %s cannot be read (%s): try again when it can", t.Name, t.MinISR.Unreadable)
	}
	return nil
}

func belowMinISR(t *snapshot.Topic) error {
	return refuse("topic %s would have fewer replicas than its min.insync.replicas, %d: lower that setting first, or choose a "+
		"higher factor", t.Name, t.MinISR.Value)
}

// checkRacks checks that none of the changed partitions gets less even over its racks.
func (m *model) checkRacks(changed []*part) error {
	losers := slices.DeleteFunc(slices.Clone(changed), func(p *part) bool { return !m.lessEven(p.before, p.now) })
	if len(losers) == 0 || m.options.AcceptRacks {
		return nil
	}
	what := "add a broker with room in " + m.lackingRacks(losers)
	if m.options.reviews {
		what = "choose brokers in other racks"
	} else if len(losers[0].now) < len(losers[0].before) {
		what = "wait until all replicas are in sync"
	}
	effect := "be spread less evenly over the racks"
	if m.allLoseARack(losers) {
		effect = "lose a rack"
	}
	return refuse("%s would %s (%s): %s, or accept it with --accept-racks",
		phrase.Many(len(losers), "partition"), effect, names(losers), what)
}

// checkBrokers checks that the brokers can do what the proposal needs of them.
func (m *model) checkBrokers() error {
	o := m.options
	for _, id := range slices.Concat(o.To, o.Brokers) {
		if b := m.broker(id); b.excluded != "" {
			return refuse("broker %d %s, so it cannot receive replicas: %s, or name another broker", id, b.excluded, b.remedy())
		}
	}
	for i := range m.brokers {
		// The partitions of an offline broker are left out. Those of one that is still registered may look healthy.
		b := &m.brokers[i]
		if o.evensOut() && b.down() && !m.doc.BrokerState(b.id).Is(brokerstate.Offline) && b.load[replicaLoad] > 0 {
			return refuse("broker %d %s, and has %s: %s, or has stopped", b.id, b.excluded,
				phrase.Many(int(b.load[replicaLoad]/piece), "replica"), b.remedy())
		}
	}
	if len(m.members) == 0 && o.reviews { // there are no shares to compute
		return refuse("no broker can keep replicas%s: wait until one is online, or undrain one", m.exclusions())
	}
	if len(m.receivers) == 0 && !o.reviews {
		return refuse("no broker can receive replicas%s: start another broker", m.exclusions())
	}
	return nil
}

func (b *broker) down() bool { return isDown(b.info) }

// isDown reports whether a broker is offline, or will be soon.
func isDown(b *snapshot.Broker) bool { return !b.State().May(brokerstate.Work) }

// remedy says what lets an excluded broker receive replicas.
func (b *broker) remedy() string {
	if b.down() {
		return "wait until it is online again"
	}
	return fmt.Sprintf("run `baton undrain %d`", b.id)
}

// exclusions names the brokers that may not receive replicas, in parentheses after a space.
func (m *model) exclusions() string {
	var texts []string
	for i := range m.brokers {
		if b := &m.brokers[i]; b.role == bystander && b.excluded != "" {
			texts = append(texts, fmt.Sprintf("broker %d %s", b.id, b.excluded))
		}
	}
	if len(texts) == 0 {
		return ""
	}
	return " (" + some(texts, len(texts)) + ")"
}

// checkLoad checks that the load is recent and nearly complete.
func (m *model) checkLoad() error {
	const check = "`baton check` shows whether Baton can reach the brokers and may ask for their sizes"
	if m.doc.Load == nil {
		return refuse("the snapshot has no load: take it from a Baton of this release that has run for some seconds, and whose " +
			"load.interval.ms is not 0")
	}
	if age := m.doc.Taken.Sub(m.doc.Load.Taken); age > maxLoadAge {
		return refuse("the load is older than %s (it was measured %s before the snapshot): %s", duration(maxLoadAge), duration(age), check)
	}
	for _, b := range m.receivers {
		switch info := b.info; {
		case info.LoadError != "":
			return refuse("broker %d has not reported its sizes (%s): try again in a minute; %s", b.id, info.LoadError, check)
		case len(info.LogDirs) == 0:
			return refuse("broker %d has not reported its sizes: try again in a minute; %s", b.id, check)
		case !slices.ContainsFunc(info.LogDirs, works):
			return refuse("all log directories of broker %d have failed: repair them, and restart the broker", b.id)
		}
	}
	if m.options.approved || m.options.Repair { // only the sizes of the steps count
		return nil
	}
	all, missing := 0, 0
	for i := range m.parts {
		p := &m.parts[i]
		for j, r := range p.before {
			if b := &m.brokers[r.broker]; b.role == member && p.stays != beingDeleted && !slices.Contains(p.info.Offline, b.id) {
				all, missing = all+1, missing+int(oneIf(p.info.Size(j) == snapshot.UnknownSize))
			}
		}
	}
	if 100*missing > maxMissingPercent*all {
		return refuse("the sizes of %s of %s are missing, which is more than %d %%: try again in a minute; %s", phrase.Thousands(missing),
			phrase.Many(all, "replica"), maxMissingPercent, check)
	}
	return nil
}

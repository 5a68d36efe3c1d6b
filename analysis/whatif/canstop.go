package whatif

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/internal/phrase"
	"baton/internal/topiclist"
	"baton/isr"
	"baton/partition"
)

// Verdict says whether a broker can be shut down safely, and what would change.
type Verdict struct {
	Broker int32 `json:"broker"` // the first one, if there are several
	// Brokers are the brokers if there are several, which stop at the same time.
	Brokers []int32 `json:"brokers,omitempty"`
	OK      bool    `json:"ok"`
	// Gone: the broker is offline already, or all brokers are.
	Gone bool `json:"gone,omitempty"`
	// Reasons are why the broker should not be stopped. Notes do not prevent it.
	Reasons []Reason `json:"reasons"`
	Notes   []Reason `json:"notes"`
	// Leads is the number of partitions that the broker leads, and Hosts of those with a replica on it.
	Leads int `json:"leads"`
	Hosts int `json:"hosts"`
	// Leaders are the brokers with more leaders after the shutdown.
	Leaders []Gain `json:"leaders"`

	accept Accept
	ids    []int32
	// The topics of accept.
	offline, delay, possibleLoss topiclist.Set
}

// UnknownTopicError names a topic that does not exist.
type UnknownTopicError struct{ Topic string }

func (e *UnknownTopicError) Error() string { return "unknown topic " + e.Topic }

// Reason is a reason with the number of affected partitions and some examples.
type Reason struct {
	Text     string   `json:"text"`
	Count    int      `json:"partitions"`
	Examples []string `json:"examples,omitempty"` // some of them
	// Accept is the flag to ignore these partitions, if there is one.
	Accept string `json:"acceptWith,omitempty"`
	// First is what to do first, so that the reason ends.
	First string `json:"first,omitempty"`

	words words
	needs Accept
}

// Needs returns what an operator has to accept for the reason, as Reason.Accept says it in words.
func (r Reason) Needs() Accept { return r.needs }

func (r *Reason) acceptWith(a Accept) { r.needs, r.Accept = a, a.Flags() }

// WithFlag returns the reason with the flag that accepts it.
func (r Reason) WithFlag() string {
	if r.Accept == "" {
		return r.String()
	}
	return fmt.Sprintf("%s; to accept this: %s", r, r.Accept)
}

// WhyNot returns the first reason and the number of the others, "" if there is none.
func (v *Verdict) WhyNot() string {
	switch len(v.Reasons) {
	case 0:
		return ""
	case 1:
		return v.Reasons[0].WithFlag()
	}
	return v.Reasons[0].WithFlag() + ", and " + phrase.Count(len(v.Reasons)-1, "other reason")
}

const maxExamples = 5

func (r *Reason) add(id partition.ID) {
	if r.Count++; r.Count <= maxExamples {
		r.Examples = append(r.Examples, id.String())
	}
}

// Accept is the unavailability that an operator accepts while a broker is shut down. An entry for topics has names or patterns with *,
// separated by commas.
type Accept struct {
	// SingleReplica: partitions whose only replica is on the broker go offline.
	SingleReplica bool
	// Offline are topics whose partitions may go offline or reject acks=all, also topics that were removed from ZooKeeper by hand.
	Offline []string
	// PossibleLoss are topics whose partitions may get a leader with a gap that is only possible.
	PossibleLoss []string
	// Delay are topics whose reassignment or deletion may wait until the broker is online again.
	Delay []string
	// OfflineBrokers are other brokers that may be offline meanwhile, for example because they never return.
	OfflineBrokers []int32
}

// The flags of `baton can-stop` for Accept.
const (
	AcceptSingleReplica = "--accept-single-replica"
	AcceptOffline       = "--accept-offline"
	AcceptPossibleLoss  = "--accept-possible-loss"
	AcceptDelay         = "--accept-delay"
	AcceptOfflineBroker = "--accept-offline-broker"
)

// Known returns a without the topics that do not exist.
func (a Accept) Known(doc *snapshot.Document) Accept {
	for _, list := range []*[]string{&a.Offline, &a.Delay, &a.PossibleLoss} {
		*list, _ = splitTopics(doc, *list)
	}
	return a
}

// Flags returns a as flags for a shell. The list is never shortened, because the operator has to act on all of it.
func (a Accept) Flags() string {
	flags := slices.Concat(topiclist.Flags(AcceptOffline, a.Offline), topiclist.Flags(AcceptPossibleLoss, a.PossibleLoss),
		topiclist.Flags(AcceptDelay, a.Delay),
		topiclist.Flags(AcceptOfflineBroker, phrase.Each(a.OfflineBrokers, func(id int32) string { return fmt.Sprint(id) })))
	if a.SingleReplica {
		flags = append(flags, AcceptSingleReplica)
	}
	return strings.Join(flags, " ")
}

// splitTopics returns the names and patterns in some values that match a topic, and those that match none.
func splitTopics(doc *snapshot.Document, values []string) (known, unknown []string) {
	for _, value := range values {
		if knowsTopic(doc, value) {
			known = append(known, value)
			continue
		}
		for _, item := range topiclist.Items([]string{value}) {
			matches := topiclist.Of(item).Has
			if knowsTopic(doc, item) || slices.ContainsFunc(doc.RemovedTopics, matches) ||
				slices.ContainsFunc(doc.Topics, func(t snapshot.Topic) bool { return matches(t.Name) }) {
				known = append(known, item)
			} else {
				unknown = append(unknown, item)
			}
		}
	}
	return known, unknown
}

// CanStop checks whether a broker can be shut down and restarted safely. Meanwhile, no partition may be offline, under
// min.insync.replicas or led by a replica that is not in sync or not complete, and nothing in progress may need the broker.
func CanStop(doc *snapshot.Document, id int32) (*Verdict, error) {
	return CanStopAccepting(doc, id, Accept{})
}

// CanStopAccepting is CanStop, but ignores partitions that may be unavailable. It never accepts a proven loss of records.
func CanStopAccepting(doc *snapshot.Document, id int32, accept Accept) (*Verdict, error) {
	return CanStopTogether(doc, []int32{id}, accept)
}

// CanStopTogether is CanStopAccepting for brokers that stop at the same time. There must be at least one id.
func CanStopTogether(doc *snapshot.Document, ids []int32, accept Accept) (*Verdict, error) {
	if err := checkBrokerIDs(doc, ids); err != nil {
		return nil, err
	}
	if _, unknown := splitTopics(doc, slices.Concat(accept.Offline, accept.Delay, accept.PossibleLoss)); len(unknown) > 0 {
		return nil, &UnknownTopicError{unknown[0]}
	}
	v := &Verdict{Broker: ids[0], Reasons: []Reason{}, Notes: []Reason{}, Leaders: []Gain{}, accept: accept, ids: ids}
	v.offline, v.delay, v.possibleLoss = topiclist.Of(accept.Offline...), topiclist.Of(accept.Delay...), topiclist.Of(accept.PossibleLoss...)
	if len(ids) > 1 {
		v.Brokers = ids
	}
	online := slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return !isRegistered(doc, id) })
	if len(online) == 0 {
		v.addQuorum(doc)
		v.addDoubts(doc)
		v.OK = len(v.Reasons) == 0
		v.Gone = v.OK
		return v, nil
	}
	r, err := v.simulateStop(doc, online)
	if err != nil {
		return nil, err
	}
	v.Leaders = slices.DeleteFunc(r.Leaders, func(g Gain) bool { return v.stops(g.Broker) })
	v.addLastComplete(doc)
	v.addEffects(r)
	v.addOtherReasons(doc)
	v.OK = len(v.Reasons) == 0
	return v, nil
}

// stops reports whether the broker is one of those to stop.
func (v *Verdict) stops(id int32) bool { return slices.Contains(v.ids, id) }

// addLastComplete adds the partitions in which only a replica without its oldest records could take over. That may also be one of the
// brokers to stop, because they never stop at exactly the same time.
func (v *Verdict) addLastComplete(doc *snapshot.Document) {
	reason := would("lose records").explained(": only a replica without its oldest records could take over")
	reason.First = "refill that replica: `baton status` says how"
	const doubt = "the replica that would take over lacks them, but they may have been deleted on purpose"
	possible := topicReason{Reason: would("possibly lose the oldest records").explained(": " + doubt)}
	possible.First = reason.First
	accepted := would("possibly lose the oldest records (accepted)")
	for t, p := range doc.AllPartitions() {
		gaps := partition.Gaps(p.Gaps)
		if len(gaps) == 0 || t.Deleting || !v.stops(p.Leader) {
			continue
		}
		offline := offlineReplicas(doc, p)
		incomplete := func(id int32) bool { return id != p.Leader && gaps.Has(id) }
		succeeds := func(id int32) bool {
			return !v.stops(id) && !gaps.Has(id) && !slices.Contains(offline, id) && doc.BrokerState(id).May(brokerstate.Work)
		}
		switch id := (partition.ID{Topic: t.Name, Number: p.Number}); {
		case !slices.ContainsFunc(p.ISR, incomplete) || slices.ContainsFunc(p.ISR, succeeds):
		case slices.ContainsFunc(p.ISR, func(b int32) bool { return incomplete(b) && !gaps.Of(b).Possible }):
			reason.add(id)
		case v.possibleLoss.Has(t.Name):
			accepted.add(id)
		default:
			possible.add(id)
		}
	}
	if reason.Count > 0 {
		v.Reasons = append(v.Reasons, reason)
	}
	if possible.Count > 0 {
		possible.acceptTopics(AcceptPossibleLoss, possible.topics)
		v.Reasons = append(v.Reasons, possible.Reason)
	}
	if accepted.Count > 0 {
		v.Notes = append(v.Notes, accepted)
	}
}

// addEffects adds the changes that make a shutdown unsafe. r does not have changes that would also happen without the shutdown.
func (v *Verdict) addEffects(r *Result) {
	texts := []struct {
		effect Effect
		reason Reason
	}{
		{Loss, would("get a leader that is not in sync and lose records, because unclean leader election is enabled")},
		{Offline, would("go offline").explained(": no other replica is online and in sync")},
		{UnderMinISR, would("be under min.insync.replicas").explained(": writes with acks=all would fail")},
		{Thinner, are("under min.insync.replicas already, and would lose another in-sync replica")},
	}
	only := " only replica is on " + v.oneOrMany("this broker", "one of these brokers")
	single := would("go offline").explainedFor(": its"+only, ": their"+only)
	single.acceptWith(Accept{SingleReplica: true})
	single.First = "add a replica with `baton replication-factor TOPIC 2`"
	accepted := would("be offline or reject acks=all until " + v.oneOrMany("the broker is", "the brokers are") + " online again (accepted)")
	handled := map[partition.ID]bool{} // counted in accepted or single
	for i := range r.Changes {
		switch c := &r.Changes[i]; {
		case c.Has(Loss) || !c.Has(Offline) && !c.Has(UnderMinISR) && !c.Has(Thinner):
		case v.accepts(c.Topic, c.Replicas):
			accepted.add(c.ID)
			handled[c.ID] = true
		case c.Has(Offline) && v.hasOnlyReplica(c.Replicas):
			single.add(c.ID)
			handled[c.ID] = true
		}
	}
	if single.Count > 0 {
		v.Reasons = append(v.Reasons, single)
	}
	if accepted.Count > 0 {
		v.Notes = append(v.Notes, accepted)
	}
	for _, t := range texts {
		reason := topicReason{Reason: t.reason}
		for i := range r.Changes {
			if c := &r.Changes[i]; c.Has(t.effect) && !handled[c.ID] {
				reason.add(c.ID)
			}
		}
		if t.effect != Loss {
			reason.acceptTopics(AcceptOffline, reason.topics)
		}
		if reason.Count > 0 {
			v.Reasons = append(v.Reasons, reason.Reason)
		}
	}
}

// hasOnlyReplica reports whether one of the brokers has the only replica of a partition.
func (v *Verdict) hasOnlyReplica(replicas []int32) bool {
	return len(replicas) == 1 && v.stops(replicas[0])
}

func (v *Verdict) accepts(topic string, replicas []int32) bool {
	return v.accept.SingleReplica && v.hasOnlyReplica(replicas) || v.offline.Has(topic)
}

// acceptTopics lets a flag accept the reason for some topics.
func (r *Reason) acceptTopics(flag string, topics map[string]bool) {
	switch names := slices.Sorted(maps.Keys(topics)); flag {
	case AcceptOffline:
		r.acceptWith(Accept{Offline: names})
	case AcceptPossibleLoss:
		r.acceptWith(Accept{PossibleLoss: names})
	case AcceptDelay:
		r.acceptWith(Accept{Delay: names})
	}
}

// topicReason is a reason with the topics that it concerns.
type topicReason struct {
	Reason
	flag   string // accepts it for a topic
	topics map[string]bool
}

func (r *topicReason) add(id partition.ID) {
	r.Reason.add(id)
	if r.topics == nil {
		r.topics = map[string]bool{}
	}
	r.topics[id.Topic] = true
}

// addOtherReasons adds operations in progress that need the broker, other brokers that are offline, and incomplete information.
func (v *Verdict) addOtherReasons(doc *snapshot.Document) {
	v.addObstacles(doc)
	v.addRemovedTopics(doc)
	v.addOperations(doc)
	v.addDoubtedLeaders(doc)
	others := v.addOfflineBrokers(doc)
	if doc.Unread != "" {
		v.Reasons = append(v.Reasons, Reason{Text: "cannot read the topics' min.insync.replicas: " + doc.Unread})
	}
	v.addMissing(doc.MissingMinISR(v.affects))
	v.addController(doc)
	v.addQuorum(doc)
	v.addDoubts(doc)
	v.addOfflineNote(doc, others)
	v.addJobNotes(doc)
}

// addDoubts adds why the document may not show which brokers run, or what they have.
func (v *Verdict) addDoubts(doc *snapshot.Document) {
	if v.addMissing(doc.MissingState()); doc.Doubt != "" {
		v.Reasons = append(v.Reasons, Reason{Text: doc.Doubt})
	}
	if doc.Torn {
		v.Reasons = append(v.Reasons, Reason{Text: "brokers registered or went offline while the snapshot was taken: run the command again"})
	}
}

func (v *Verdict) addMissing(all []snapshot.Missing) {
	for _, m := range all {
		v.Reasons = append(v.Reasons, Reason{Text: m.Text(), First: m.First})
	}
}

// addController adds another broker that is the controller and may not work. The simulation has counted on its elections.
func (v *Verdict) addController(doc *snapshot.Document) {
	for _, b := range doc.Brokers {
		if doc.IsController(b.ID) && !v.stops(b.ID) && !b.State().May(brokerstate.BeTrusted) {
			v.Reasons = append(v.Reasons,
				Reason{Text: fmt.Sprintf("the controller, broker %d, %s", b.ID, whyOffline(doc, b.ID)), First: firstStep(doc, b.ID)})
		}
	}
}

// addObstacles adds why the brokers might not be able to return. No flag accepts that.
func (v *Verdict) addObstacles(doc *snapshot.Document) {
	var first []Reason
	for _, text := range doc.Obstacles {
		first = append(first, Reason{Text: "a broker that stops now may not be able to return. " + text})
	}
	for _, id := range v.ids {
		if b := doc.Broker(id); b != nil && b.NoNewConnection != "" && len(doc.Obstacles) == 0 {
			first = append(first, Reason{First: "repair that: `baton check` says how",
				Text: fmt.Sprintf("Baton could not reach broker %d after its restart, because new connections fail: %s", id, b.NoNewConnection)})
		}
	}
	v.Reasons = slices.Insert(v.Reasons, 0, first...)
	for _, text := range doc.Cautions {
		v.Notes = append(v.Notes, Reason{Text: text})
	}
}

// affects reports whether the partition has a replica on one of the brokers to stop.
func (v *Verdict) affects(p *snapshot.Partition) bool {
	return slices.ContainsFunc(p.Replicas, v.stops) || slices.ContainsFunc(p.ISR, v.stops)
}

// addOperations counts the partitions on the brokers, and adds the reassignments and topic deletions that need one of them. Those that wait for
// something else would not end while the broker runs, so they are only noted.
func (v *Verdict) addOperations(doc *snapshot.Document) {
	moving := topicReason{Reason: are("being reassigned, which needs " + v.thisBroker()), flag: AcceptDelay}
	copied := v.copiesOfJob(doc)
	deleted := topicReason{Reason: are("marked for deletion, which would wait for " + v.thisBroker()), flag: AcceptDelay}
	unreadable := topicReason{Reason: are("unknown").explainedFor(": its znodes are invalid", ": their znodes are invalid"),
		flag: AcceptOffline}
	stuck := are("being reassigned or deleted, which waits for something else (see `baton status`)")
	delayed := are("being reassigned or deleted, which would wait for " + v.thisBroker() + " (accepted)")
	for t, p := range doc.AllPartitions() {
		if !v.affects(p) {
			continue
		}
		v.Hosts++
		if v.stops(p.Leader) {
			v.Leads++
		}
		id, needed := partition.ID{Topic: t.Name, Number: p.Number}, &moving
		switch {
		case t.Marked || t.Deleting:
			if !slices.ContainsFunc(p.Replicas, func(id int32) bool { return v.stops(id) && !slices.Contains(t.DeletedBy, id) }) {
				continue
			}
			needed = &deleted
		case p.Unreadable != "" || t.Unreadable != "":
			if !v.accepts(t.Name, p.Replicas) {
				unreadable.add(id)
			}
			continue
		case !p.Reassigning():
			continue
		case p.Step.Runs():
			needed = &copied
		}
		switch {
		case t.DeletionWaitsFor != "" || needed != &deleted && v.reassignmentWaits(doc, p):
			stuck.add(id)
		case v.delay.Has(t.Name):
			delayed.add(id)
		default:
			needed.add(id)
		}
	}
	for _, r := range []topicReason{copied, moving, deleted, unreadable} {
		if r.Count > 0 {
			r.acceptTopics(r.flag, r.topics)
			v.Reasons = append(v.Reasons, r.Reason)
		}
	}
	for _, r := range []Reason{stuck, delayed} {
		if r.Count > 0 {
			v.Notes = append(v.Notes, r)
		}
	}
}

// reassignmentWaits reports whether a reassignment waits for something that the brokers to stop cannot provide: a leader, or a new replica on another
// broker, which is offline.
func (v *Verdict) reassignmentWaits(doc *snapshot.Document, p *snapshot.Partition) bool {
	if !p.New && p.Leader == isr.NoLeader {
		return !canBeLed(doc, p)
	}
	offline := offlineReplicas(doc, p)
	return slices.ContainsFunc(p.Adding, func(id int32) bool {
		return !slices.Contains(p.ISR, id) && !v.stops(id) && slices.Contains(offline, id)
	})
}

// canBeLed reports whether a partition without a leader has an in-sync replica that can become the leader.
func canBeLed(doc *snapshot.Document, p *snapshot.Partition) bool {
	offline := offlineReplicas(doc, p)
	return !p.LostRecords && p.Unreadable == "" && slices.ContainsFunc(p.ISR, func(id int32) bool { return doc.Broker(id) != nil && !slices.Contains(offline, id) })
}

// addOfflineBrokers adds other offline brokers with replicas of the same partitions, and returns them.
func (v *Verdict) addOfflineBrokers(doc *snapshot.Document) (ids []int32) {
	reasons := map[int32]*topicReason{}
	for t, p := range doc.AllPartitions() {
		if t.Marked || t.Deleting || !v.affects(p) || v.accepts(t.Name, p.Replicas) {
			continue
		}
		works := func(id int32) bool { return v.stops(id) && !slices.Contains(p.FailedDirs, id) }
		if p.Leader == isr.NoLeader && !slices.ContainsFunc(slices.Concat(p.Replicas, p.ISR), works) {
			continue // the partition has nothing to lose, and only a restart brings a failed directory back
		}
		for _, id := range offlineReplicas(doc, p) {
			if v.stops(id) {
				continue
			}
			if reasons[id] == nil {
				replica := fmt.Sprintf("a replica on broker %d, which %s", id, whyOffline(doc, id))
				reasons[id] = &topicReason{Reason: counted("also has", "also have", replica)}
				reasons[id].First = firstStep(doc, id)
			}
			reasons[id].add(partition.ID{Topic: t.Name, Number: p.Number})
		}
	}
	ids = slices.Sorted(maps.Keys(reasons))
	for _, id := range ids {
		r := reasons[id]
		if s := doc.BrokerState(id); s.May(brokerstate.Serve) && !s.May(brokerstate.BeTrusted) {
			// It is still in the ISRs, so the simulation has counted on it. Only whole topics can be given up.
			r.acceptTopics(AcceptOffline, r.topics)
			v.Reasons = append(v.Reasons, r.Reason)
			continue
		}
		if slices.Contains(v.accept.OfflineBrokers, id) {
			r.Reason = r.explained(" (accepted)")
			r.First = ""
			v.Notes = append(v.Notes, r.Reason)
			continue
		}
		r.acceptWith(Accept{OfflineBrokers: []int32{id}}) // the flag for its topics would also accept their outage
		v.Reasons = append(v.Reasons, r.Reason)
	}
	return ids
}

// offlineReplicas returns the offline replicas of a partition, including those on brokers that are suspected, do not answer or keep
// crashing.
func offlineReplicas(doc *snapshot.Document, p *snapshot.Partition) []int32 {
	out := slices.Clone(p.Offline)
	for _, id := range p.Replicas {
		if !doc.BrokerState(id).May(brokerstate.BeCountedOn) && !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out
}

func whyOffline(doc *snapshot.Document, id int32) string {
	switch b := doc.Broker(id); {
	case doc.BrokerState(id).Is(brokerstate.Unreadable):
		return brokerstate.Unreadable.WhyNot(brokerstate.Work)
	case b == nil:
		return "is offline"
	case b.State().Is(brokerstate.ShuttingDown):
		return "is shutting down"
	case b.State().Is(brokerstate.Suspected):
		return "accepts no connections, so its process has probably ended"
	case b.State().Is(brokerstate.Stalled):
		return brokerstate.Stalled.WhyNot(brokerstate.BeTrusted)
	case b.State().Is(brokerstate.Unresponsive):
		return b.Unresponsive
	case b.State().Is(brokerstate.Crashing):
		return brokerstate.Crashing.WhyNot(brokerstate.Last)
	}
	return "has a failed log directory for it"
}

// firstStep says how the offline replicas of a broker get online again.
func firstStep(doc *snapshot.Document, id int32) string {
	switch b := doc.Broker(id); {
	case b == nil && doc.Empties(id):
		return fmt.Sprintf("wait until %s has moved the replicas of broker %d", doc.Job.Name(), id)
	case !doc.BrokerState(id).May(brokerstate.Return):
		return fmt.Sprintf("move the replicas of broker %d with `baton repair`", id)
	case doc.BrokerState(id).Is(brokerstate.Unreadable):
		return fmt.Sprintf("correct the registration of broker %d", id)
	case !b.State().May(brokerstate.Work):
		return fmt.Sprintf("start broker %d", id)
	case !b.State().May(brokerstate.BeTrusted):
		return fmt.Sprintf("repair broker %d: `baton status` says how", id)
	case !b.State().May(brokerstate.Last):
		return fmt.Sprintf("wait until broker %d has run for a minute", id)
	}
	return fmt.Sprintf("repair the disk of broker %d, and restart that broker", id)
}

// addOfflineNote adds a note about offline brokers that have no common partitions, or only accepted ones.
func (v *Verdict) addOfflineNote(doc *snapshot.Document, shared []int32) {
	var list []int32
	for _, a := range doc.Away {
		if !v.stops(a.ID) && !slices.Contains(shared, a.ID) && !doc.BrokerState(a.ID).Is(brokerstate.Forgotten) {
			list = append(list, a.ID)
		}
	}
	for _, b := range doc.Brokers {
		if !b.State().May(brokerstate.Work) && !v.stops(b.ID) && !slices.Contains(shared, b.ID) {
			list = append(list, b.ID)
		}
	}
	if len(list) > 0 {
		v.Notes = append(v.Notes, Reason{Text: "other brokers are offline or shutting down, which does not prevent this: " + phrase.IDs(list)})
	}
}

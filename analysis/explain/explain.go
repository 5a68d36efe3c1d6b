// Package explain says why a partition has its leader or is offline, and what each possible action would do. It reads a snapshot, and
// simulates the actions with package whatif, which uses the controller's own code.
//
// The package is part of the pure core: no I/O, no clock, no goroutine.
package explain

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
	"baton/partition/unclean"
)

// Explanation explains one partition.
type Explanation struct {
	Topic      string              `json:"topic"`
	Number     int32               `json:"partition"`
	Taken      time.Time           `json:"taken"`
	Controller snapshot.Controller `json:"controller"`
	// Summary is the explanation in one sentence.
	Summary     string  `json:"summary"`
	Leader      int32   `json:"leader"` // -1: none
	LeaderEpoch int32   `json:"leaderEpoch"`
	ISR         []int32 `json:"isr"`
	// Served: the leader is registered, its log directory is online, and the topic is not being deleted.
	Served      bool                    `json:"served"`
	UnderMinISR bool                    `json:"underMinIsr"`
	MinISR      snapshot.Setting[int32] `json:"min.insync.replicas"`
	// NeededISR is how many in-sync replicas writes with acks=all need: fewer than MinISR if there are fewer replicas.
	NeededISR int                    `json:"inSyncNeeded"`
	Unclean   snapshot.Setting[bool] `json:"unclean.leader.election.enable"`
	// Recovery is unclean.recovery.strategy, absent if Unclean applies instead. Rescue is the state of the recovery.
	Recovery   *snapshot.Setting[string] `json:"unclean.recovery.strategy,omitempty"`
	Rescue     *snapshot.Rescue          `json:"uncleanRecovery,omitempty"`
	LastLeader *LastLeader               `json:"lastLeader,omitempty"` // only if there is no leader
	Logs       []string                  `json:"logs,omitempty"`       // what Baton knows of the replicas' logs since the last leader was lost, and of the leader's log
	Replicas   []Replica                 `json:"replicas"`             // in preference order
	// Job says what the job does with the partition; absent: nothing.
	Job string `json:"job,omitempty"`
	// Doubts are the reasons why the explanation may be wrong, or why no leader can be elected.
	Doubts  []string `json:"doubts"`
	Actions []Action `json:"actions"`

	preferred  brokerstate.State // of the broker of the first replica
	unfinished []int32           // Baton's copies that have not been in sync
}

// LastLeader is the last leader of an offline partition.
type LastLeader struct {
	// Broker is -1 if it is unknown.
	Broker int32     `json:"broker"`
	Lost   time.Time `json:"lost,omitzero"` // absent: unknown
	How    string    `json:"knownFrom"`
}

// States of a replica. JSON output has these values, so they do not change.
const (
	Leads     = "leader"
	InSync    = "in sync"
	Catching  = "catching up"
	Restarted = "in sync before its restart"
	Leaving   = "shutting down"
	Suspected = "suspected"
	FailedDir = "log directory failed"
	Gone      = "away"
	Unread    = "registration unreadable"
	Deleting  = "being deleted"
)

// Replica is a replica of the partition, or a member of the ISR that is not in the assignment any more.
type Replica struct {
	Broker int32     `json:"broker"`
	State  string    `json:"state"` // for example leader, in sync or away
	InISR  bool      `json:"inIsr"`
	Since  time.Time `json:"since,omitzero"` // time of registration, or of going offline; absent: unknown
	Text   string    `json:"text"`
}

// Live reports whether the replica is online.
func (r *Replica) Live() bool {
	return r.State != Suspected && r.State != Gone && r.State != FailedDir && r.State != Unread
}

// Resolve finds the topic, or the partition if number >= 0, that name means. The document must have the topics of Candidates. If name
// can be both, the topic takes precedence, and also tells the user how to name the partition.
func Resolve(doc *snapshot.Document, name string) (topic string, number int32, also string, err error) {
	prefix, n, ok := split(name)
	whole, part := doc.Topic(name) != nil, ok && doc.Topic(prefix) != nil
	switch {
	case whole && part:
		return name, -1, fmt.Sprintf("%s is a topic; for partition %d of topic %s, use --partition", name, n, prefix), nil
	case whole:
		return name, -1, "", nil
	case part:
		return prefix, n, "", nil
	case ok:
		return "", 0, "", fmt.Errorf("unknown topic %s, and unknown topic %s", name, prefix)
	}
	return "", 0, "", fmt.Errorf("unknown topic %s", name)
}

// Candidates are the topics that name can mean.
func Candidates(name string) []string {
	if prefix, _, ok := split(name); ok {
		return []string{name, prefix}
	}
	return []string{name}
}

func split(name string) (topic string, number int32, ok bool) {
	i := strings.LastIndexByte(name, '-')
	if i <= 0 {
		return "", 0, false
	}
	n, err := strconv.ParseUint(name[i+1:], 10, 31)
	return name[:i], int32(n), err == nil
}

// Partition explains one partition, with the possible actions.
func Partition(doc *snapshot.Document, topic string, number int32) (*Explanation, error) {
	if err := doc.CheckPredictable(); err != nil {
		return nil, err
	}
	t := doc.Topic(topic)
	if t == nil {
		return nil, fmt.Errorf("unknown topic %s", topic)
	}
	p := t.Partition(number)
	if p == nil {
		return nil, fmt.Errorf("topic %s has no partition %d; it has %s", topic, number, phrase.Count(len(t.Partitions), "partition"))
	}
	e := describe(doc, t, p)
	var err error
	e.Actions, err = actions(doc, t, p, e)
	return e, err
}

// Topic explains all partitions of a topic, without the possible actions.
func Topic(doc *snapshot.Document, topic string) ([]*Explanation, error) {
	if err := doc.CheckPredictable(); err != nil {
		return nil, err
	}
	t := doc.Topic(topic)
	if t == nil {
		return nil, fmt.Errorf("unknown topic %s", topic)
	}
	out := make([]*Explanation, 0, len(t.Partitions))
	for i := range t.Partitions {
		out = append(out, describe(doc, t, &t.Partitions[i]))
	}
	return out, nil
}

// Offline explains the offline partitions, without the possible actions. It skips topics that are being deleted.
func Offline(doc *snapshot.Document) []*Explanation {
	out := []*Explanation{}
	for t, p := range doc.AllPartitions() {
		if doc.Health(t, p).Offline {
			out = append(out, describe(doc, t, p))
		}
	}
	return out
}

func describe(doc *snapshot.Document, t *snapshot.Topic, p *snapshot.Partition) *Explanation {
	e := &Explanation{Topic: t.Name, Number: p.Number, Taken: doc.Taken, Controller: doc.Controller, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, ISR: p.ISR, Logs: p.Logs,
		MinISR: t.MinISR, Unclean: t.Unclean, Recovery: t.Recovery, Rescue: p.Rescue, NeededISR: doc.NeededISR(t, p), Actions: []Action{}}
	if e.unfinished = p.UnfinishedCopies; len(p.Replicas) > 0 {
		e.preferred = doc.BrokerState(p.Replicas[0])
	}
	if doc.Static.Assumed != "" && t.MinISR.From == snapshot.FromStatic {
		e.MinISR.From, e.MinISR.Unreadable = snapshot.Unknown, doc.Static.Assumed
	}
	if e.UnderMinISR = doc.Health(t, p).UnderMinISR; t.Deleting {
		e.ISR = []int32{}
	}
	for _, id := range replicas(p) {
		e.Replicas = append(e.Replicas, replica(doc, p, id, t.Deleting))
	}
	i := slices.IndexFunc(e.Replicas, func(r Replica) bool { return r.Broker == p.Leader })
	e.Served = i >= 0 && e.Replicas[i].Live() && !t.Deleting
	switch {
	case p.Leader == isr.NoLeader && !p.New:
		e.LastLeader = lastLeader(doc, p)
	case t.Deleting && !p.New: // the state znode keeps the leader until it is deleted
		e.Leader, e.LastLeader = isr.NoLeader, &LastLeader{Broker: p.Leader, How: "before the deletion"}
	}
	e.Job, e.Doubts = jobStep(doc, t, p), doubts(doc, t, p)
	e.Summary = e.summary(t, p)
	if len(p.Leftovers) > 0 && doc.Health(t, p).Offline {
		e.Summary += "; outside of its replicas, there is the log " + NameLogs(p.Leftovers)
	}
	return e
}

// replicas returns the assigned replicas, then members of the ISR that are not in the assignment.
func replicas(p *snapshot.Partition) []int32 {
	out := slices.Clone(p.Replicas)
	for _, id := range p.ISR {
		if !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out
}

func replica(doc *snapshot.Document, p *snapshot.Partition, id int32, deleting bool) Replica {
	r := Replica{Broker: id, InISR: slices.Contains(p.ISR, id)}
	b := doc.Broker(id)
	switch {
	case doc.BrokerState(id).Is(brokerstate.Unreadable):
		r.State, r.Text = Unread, "its registration in ZooKeeper is invalid: it keeps its leaders, but gets no new ones"
	case b == nil:
		r.State = Gone
		r.Since, r.Text = absent(doc, id)
	default:
		r.Since = b.Since
		r.State, r.Text = present(doc, p, b, r.InISR)
	}
	if deleting { // nothing updates the ISR any more
		if r.InISR = false; r.Live() {
			r.State, r.Text = Deleting, "its topic is being deleted"
		}
	}
	return r
}

// absent describes since when a broker is offline, as far as this Baton knows.
func absent(doc *snapshot.Document, id int32) (time.Time, string) {
	for _, a := range doc.Away {
		if a.ID != id || a.Since.IsZero() {
			continue
		}
		how := "failed, or stopped without a controlled shutdown,"
		if a.InOrder {
			how = "controlled shutdown"
		} else if a.Watched {
			how = "went offline"
		}
		return a.Since, fmt.Sprintf("%s at %s", how, Stamp(a.Since))
	}
	return time.Time{}, "offline since " + unseen(doc)
}

func present(doc *snapshot.Document, p *snapshot.Partition, b *snapshot.Broker, inISR bool) (state, text string) {
	since := "registered " + unseen(doc)
	if !b.Since.IsZero() {
		since = "registered at " + Stamp(b.Since)
	}
	switch {
	case slices.Contains(p.FailedDirs, b.ID):
		return FailedDir, "online, but the log directory of this replica has failed"
	case b.State().Is(brokerstate.ShuttingDown):
		return Leaving, since + "; in a controlled shutdown"
	case b.State().Is(brokerstate.Suspected):
		return Suspected, since + "; it accepts no connections, so its process has probably ended"
	case inISR && p.LostRecords:
		return Restarted, since + "; it was in sync, but has lost records"
	case slices.Contains(p.Lapsed, b.ID):
		return Restarted, since + ", after the ISR was written: its log may have lost its last records"
	case inISR && isCompared(p):
		return Restarted, since + "; its log may have lost its last records"
	case b.ID == p.Leader:
		return Leads, since
	case inISR:
		return InSync, since
	}
	return Catching, since + "; " + copying(p, b.ID)
}

// lastLeader returns the last leader, as far as it is known.
func lastLeader(doc *snapshot.Document, p *snapshot.Partition) *LastLeader {
	switch {
	case p.LastLeader != nil:
		return &LastLeader{Broker: p.LastLeader.Broker, Lost: p.LastLeader.Lost, How: "seen by this Baton"}
	case len(p.ISR) == 1:
		return &LastLeader{Broker: p.ISR[0], Lost: p.Written, How: "the only member of the ISR, which includes the leader"}
	}
	how := "one of the ISR"
	if !doc.Controller.Watching {
		how += ", " + unseen(doc)
	}
	return &LastLeader{Broker: isr.NoLeader, Lost: p.Written, How: how}
}

// unseen names the time of which this Baton knows nothing.
func unseen(doc *snapshot.Document) string {
	if doc.Controller.FromAddress {
		return "before the cluster was read (" + Stamp(doc.Controller.Since) + ")"
	}
	if doc.Controller.Watching {
		return "before this Baton started (" + Stamp(doc.Controller.Since) + ")"
	}
	return "before this Baton became active (" + Stamp(doc.Controller.Since) + ")"
}

func doubts(doc *snapshot.Document, t *snapshot.Topic, p *snapshot.Partition) []string {
	out := []string{}
	add := func(so bool, format string, args ...any) {
		if so {
			out = append(out, fmt.Sprintf(format, args...))
		}
	}
	add(doc.Doubt != "", "%s", doc.Doubt)
	add(!doc.UnderBaton() && doc.Health(t, p).Offline,
		"Kafka's controller compares no logs: an election with --candidate needs a running Baton that is the controller")
	add(doc.Controller.Watching && !doc.Controller.FromAddress && doc.Health(t, p).Offline,
		"this Baton only watches: it may not know of a failed log directory")
	add(doc.Torn, "brokers registered or went offline while the snapshot was taken: run the command again")
	add(t.Held != "", "no leader is elected for this topic any more: %s", t.Held)
	add(t.Marked && t.Held == "", "the topic is marked for deletion, which starts after its reassignment")
	add(t.Unreadable != "", "/brokers/topics/%s is invalid, so its last valid content is used: %s", t.Name, t.Unreadable)
	add(p.Unreadable != "", "/brokers/topics/%s/partitions/%d/state is invalid, so no leader is elected: %s", t.Name, p.Number, p.Unreadable)
	add(t.Unclean.Unreadable != "", "cannot read unclean.leader.election.enable, so unclean elections are not allowed: %s", t.Unclean.Unreadable)
	add(p.Reassigning() && !p.Step.Runs(), "a reassignment is in progress: adding %v, removing %v", p.Adding, p.Removing)
	add(p.Recovering && p.Leader != isr.NoLeader && !t.Deleting, "the leader was elected by an unclean election and is still recovering")
	return out
}

// Stamp formats a time for text output.
func Stamp(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05Z") }

func (e *Explanation) ids(is func(*Replica) bool) (out []int32) {
	for i := range e.Replicas {
		if is(&e.Replicas[i]) {
			out = append(out, e.Replicas[i].Broker)
		}
	}
	return out
}

func (e *Explanation) summary(t *snapshot.Topic, p *snapshot.Partition) string {
	switch {
	case p.Refusal != "" && e.Served:
		return fmt.Sprintf("offline: broker %d should lead, but answers %s", p.Leader, p.Refusal)
	case p.ConsumerRefusal != "" && e.Served:
		return fmt.Sprintf("leader %d, but it answers %s to Java consumers", p.Leader, p.ConsumerRefusal)
	case p.HangingTransaction != nil && e.Served:
		return fmt.Sprintf("leader %d, but a transaction hangs at offset %d, and blocks read_committed", p.Leader, *p.HangingTransaction)
	case p.Unreadable != "" && e.Served:
		return fmt.Sprintf("leader %d; no other leader will be elected: the partition's state znode is invalid", p.Leader)
	case p.Unreadable != "":
		return "no leader is elected: the partition's state znode is invalid"
	case p.AwaitsLogs:
		return "offline: ZooKeeper was restored, and a broker may have a log of it that ZooKeeper does not know"
	case p.New && t.Held != "":
		return "new partition, but no leader is elected: " + t.Held
	case p.New && len(e.ids(func(r *Replica) bool { return r.Live() && r.State != Leaving })) == 0:
		return "new partition, without a leader because no replica is online"
	case p.New:
		return "new partition, the first election is in progress"
	case p.Leader == isr.NoLeader && t.Held != "":
		return "offline, and no leader is elected: " + t.Held
	case isCompared(p):
		return e.comparing(p.LostRecords)
	case p.Leader == isr.NoLeader:
		return e.leaderless()
	case t.Deleting:
		return fmt.Sprintf("no leader: %s; the last leader was %d", t.Held, p.Leader)
	case !e.Served && t.Held != "":
		return fmt.Sprintf("leader %d is offline, and no other leader is elected: %s", p.Leader, t.Held)
	case t.Held != "":
		return fmt.Sprintf("leader %d; no other leader will be elected: %s", p.Leader, t.Held)
	case !e.Served && e.leaderSuspected():
		return e.suspected()
	case !e.Served && e.waitsForSuspect():
		return fmt.Sprintf("leader %d is offline; the other in-sync replicas refuse connections, so the next leader is decided when one answers, or when its ZooKeeper session expires", p.Leader)
	case !e.Served:
		return fmt.Sprintf("leader %d is offline: an election is in progress", p.Leader)
	}
	return e.led(p)
}

// isCompared reports whether the active Baton says that it compares the logs of a partition, or the state says that it has.
func isCompared(p *snapshot.Partition) bool {
	return p.LostRecords || p.Rescue != nil && p.Rescue.Comparing
}

// waitsForSuspect reports whether all registered in-sync replicas refuse connections.
func (e *Explanation) waitsForSuspect() bool {
	suspects := e.ids(func(r *Replica) bool { return r.InISR && r.State == Suspected })
	return len(suspects) > 0 && len(e.ids(func(r *Replica) bool { return r.InISR && r.Live() })) == 0
}

func (e *Explanation) leaderSuspected() bool {
	return slices.Contains(e.ids(func(r *Replica) bool { return r.State == Suspected }), e.Leader)
}

// suspected describes why a broker stays the leader although its process has probably ended.
func (e *Explanation) suspected() string {
	text := fmt.Sprintf("leader %d accepts no connections, so its process has probably ended", e.Leader)
	others := e.ids(func(r *Replica) bool { return r.InISR && r.Live() })
	switch {
	case len(others) == 0:
		return text + "; no other in-sync replica is online, so the next leader is decided when its ZooKeeper session expires"
	case len(others) < e.NeededISR:
		return fmt.Sprintf("%s; without it, the ISR would be smaller than min.insync.replicas (%d), so it stays the leader until its ZooKeeper session expires", text, e.MinISR.Value)
	}
	return text + ": an election is in progress"
}

// comparing describes why no leader is elected although in-sync replicas are online.
func (e *Explanation) comparing(lost bool) string {
	text := fmt.Sprintf("offline: all in-sync replicas %v have restarted or are offline, so the replicas' logs are compared first", e.ISR)
	if len(e.ids(func(r *Replica) bool { return r.InISR && r.Live() })) == 0 {
		text = fmt.Sprintf("offline: the in-sync replicas %v are forgotten, so the other replicas' logs are compared first", e.ISR)
	}
	if lost {
		text = fmt.Sprintf("offline: the in-sync replicas %v have lost records, and other replicas may lack some, too", e.ISR)
	}
	if e.Rescue == nil {
		return text
	}
	if e.Rescue.Why != "" {
		text += ": " + e.Rescue.Why
	}
	if e.Rescue.Until.After(e.Taken) {
		text += fmt.Sprintf("; the election waits until %s at the latest; %s", Stamp(e.Rescue.Until), WhyWait(e.Rescue))
	}
	return text
}

// WhyWait says why an election waits as long as it does.
func WhyWait(r *snapshot.Rescue) string {
	switch {
	case !r.Comparing:
		return "the wait is that long because unclean.recovery.wait.minutes says so"
	case r.AfterLoss:
		return "the wait is the long one (log.comparison.wait.ms), because a log in this cluster has lost records, as after a power " +
			"failure: any online replica may lack records, too, and brokers need minutes to recover their logs"
	case r.WithoutSample:
		return "the wait is the long one (log.comparison.wait.ms), because no Baton has sampled the leader until the outage, as when " +
			"the Batons lose power too: a log that has lost records would look intact"
	case r.MayLackRecords:
		return "the wait is the long one (log.comparison.wait.ms), because nothing shows that an online replica has all records"
	case slices.ContainsFunc(r.Measured, func(m snapshot.MeasuredReplica) bool { return m.Silent != "" }):
		return "an online broker has not reported its log yet, and gets a minute for that"
	}
	return "the wait is the short one (log.comparison.min.wait.ms), because no log shows a loss: brokers that have failed together " +
		"usually return within that time"
}

// leaderless describes why a partition is offline.
func (e *Explanation) leaderless() string {
	if live := e.ids(func(r *Replica) bool { return r.InISR && r.Live() }); len(live) > 0 {
		if e.Controller.Watching {
			return fmt.Sprintf("offline, although %s of the ISR %v is registered: the controller has not elected it yet, or its log directory has failed", phrase.IDs(live), e.ISR)
		}
		return fmt.Sprintf("offline, but %s of the ISR %v can become leader: an election is in progress", phrase.IDs(live), e.ISR)
	}
	if unread := e.ids(func(r *Replica) bool { return r.InISR && r.State == Unread }); len(unread) > 0 {
		return fmt.Sprintf("offline: the registration of %s of the ISR %v is invalid, so no replica is elected until it is corrected or "+
			"its broker stops", phrase.IDs(unread), e.ISR)
	}
	why := fmt.Sprintf("offline: no replica of the ISR %v is online", e.ISR)
	outside := e.ids(func(r *Replica) bool { return r.State == Catching || r.State == Restarted && !r.InISR })
	switch {
	case len(outside) == 0:
		return why + ", nor any other replica"
	case isr.Set(outside).SubsetOf(e.unfinished):
		return fmt.Sprintf("%s; Baton's copy on %s is unfinished, so only `baton elect unclean` elects it", why, phrase.IDs(outside))
	case e.Recovery != nil:
		return fmt.Sprintf("%s; %s could lead, with loss of records: %s", why, phrase.IDs(outside), e.recoveryText())
	case e.Unclean.Value:
		return fmt.Sprintf("%s; %s could lead, with loss of records; unclean election is on (%s), and in progress", why, phrase.IDs(outside), e.Unclean.From)
	}
	return fmt.Sprintf("%s; %s could lead, but with loss of records, and unclean election is off (%s)", why, phrase.IDs(outside), e.Unclean.From)
}

// recoveryText describes what unclean.recovery.strategy does.
func (e *Explanation) recoveryText() string {
	by := fmt.Sprintf("unclean.recovery.strategy=%s (%s)", e.Recovery.Value, e.Recovery.From)
	if !unclean.Strategy(e.Recovery.Value).Measures() {
		return by + " allows it, and an election is in progress"
	}
	text := by + " measures their logs and elects the one that loses the fewest records"
	if e.Rescue == nil {
		return text
	}
	if e.Rescue.Until.After(e.Taken) {
		return fmt.Sprintf("%s waits for the ISR until %s, then measures their logs and elects the one that loses the fewest records", by, Stamp(e.Rescue.Until))
	}
	if e.Rescue.Why != "" {
		text += "; waiting: " + e.Rescue.Why
	}
	return text
}

// led describes why this replica is the leader.
func (e *Explanation) led(p *snapshot.Partition) string {
	preferred := e.Replicas[0]
	var text string
	switch {
	case p.Leader == preferred.Broker:
		text = fmt.Sprintf("leader %d is the preferred leader", p.Leader)
	case !e.preferred.May(brokerstate.Lead):
		text = fmt.Sprintf("leader %d, because the preferred leader %d %s", p.Leader, preferred.Broker, e.preferred.WhyNot(brokerstate.Lead))
	case preferred.State == InSync && partition.Gaps(p.Gaps).Has(preferred.Broker):
		text = fmt.Sprintf("leader %d, because the preferred leader %d lacks its oldest records", p.Leader, preferred.Broker)
	case preferred.State == InSync:
		text = fmt.Sprintf("leader %d; the preferred leader %d is in sync and can be elected", p.Leader, preferred.Broker)
	default:
		text = fmt.Sprintf("leader %d, because the preferred leader %d is %s", p.Leader, preferred.Broker, word(preferred))
	}
	if e.UnderMinISR {
		text += fmt.Sprintf("; the ISR %v is smaller than min.insync.replicas (%d), so writes with acks=all fail", e.ISR, e.MinISR.Value)
	}
	return text
}

// word is a replica's state as part of a sentence.
func word(r Replica) string {
	switch r.State {
	case Gone:
		return "offline"
	case FailedDir:
		return "on a failed log directory"
	case Unread:
		return "registered with invalid data"
	case Catching:
		return "not in the ISR"
	case Suspected:
		return "suspected to have ended"
	case Restarted:
		return "restarted"
	}
	return r.State
}

// id is the partition's id.
func (e *Explanation) id() partition.ID { return partition.ID{Topic: e.Topic, Number: e.Number} }

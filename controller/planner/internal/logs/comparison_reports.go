package logs

import (
	"fmt"
	"slices"
	"strings"

	"baton/cluster"
	"baton/cluster/news"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/loss"
	"baton/partition/unclean"
)

// This file tells operators what comparisons.go waits for, and by which logs it has decided.

// live returns the measured replicas for the record of a decision.
func (c *comparison) live(replicas []int32) (out []unclean.Candidate) {
	for _, b := range replicas {
		if i := slices.IndexFunc(c.logs, func(l comparedLog) bool { return l.ID == b }); i >= 0 {
			out = append(out, c.logs[i].Candidate)
		}
	}
	return out
}

// riskOf returns what the last decision has risked, if it has chosen this leader. Its state may never have been written, and an operator's
// request may have elected another replica since, for which the first one's log vouches nothing.
func (c *comparison) riskOf(leader int32) election.Risk {
	if leader != c.elected {
		return election.Risk{}
	}
	return c.risked
}

// RecordComparison records the logs by which a leader was chosen, unless they all end at the same offset. After a power loss that is so for
// a great many partitions, and explains nothing. The loss of an unclean election is always computed from them.
func (lc *LogComparisons) RecordComparison(d *kernel.Change, replicas []int32) {
	c := lc.work.Of(d.ID).comparison
	if c == nil {
		return
	}
	for i := range c.logs {
		if l := &c.logs[i]; l.Log == nil || l.Log.End != c.logs[0].Log.End || d.Strategy == partition.Unclean && d.Request == nil {
			d.Measured, d.StrategySource = c.live(replicas), c.reason
			return
		}
	}
}

// RecordShownLogs records the logs by which an operator has chosen a leader. That measurement may have overtaken a LeaderAndIsr, too.
func (lc *LogComparisons) RecordShownLogs(d *kernel.Change, p *cluster.Partition, shown []unclean.Candidate) {
	d.Measured = slices.Clone(shown)
	for i, l := range shown {
		d.Measured[i].Follows = l.Follows || lc.env.Outbox.WasSentLeader(l.ID, p.Slot())
	}
}

// awaiting sums up which brokers partitions wait for, so that a power loss causes one log line instead of one for each partition.
type awaiting struct {
	until      api.Millis // the latest end of a wait that this step has found
	offline    []int32
	unanswered []int32 // online brokers that have not answered for a log
	noted      string
}

// noLeaderYet reports why a partition has no leader: in a note of its own if an operator has to act, otherwise in a summary (NoteAwaited).
func (lc *LogComparisons) noLeaderYet(id partition.ID, p *cluster.Partition, c *comparison, d *election.Decision, measuring bool) {
	c.waitUntil, c.waitsFor = 0, d.Awaited
	switch {
	case len(d.Awaited) > 0 && d.End != kernel.Never:
		c.reason, c.waitUntil = d.Why, d.End
		lc.awaiting.until = max(lc.awaiting.until, c.waitUntil)
		for _, b := range d.Awaited {
			list := &lc.awaiting.unanswered
			if lc.env.Image.Broker(b) == nil {
				list = &lc.awaiting.offline
			}
			if !measuring && !slices.Contains(*list, b) {
				*list = append(*list, b)
			}
		}
		return
	case len(d.Awaited) > 0:
		c.reason = d.Why
		return
	}
	if c.reason != d.Why {
		c.reason = d.Why
		lc.env.Note(api.Note{Kind: api.NoteAlarm, Partition: id, Broker: -1, Offline: true,
			Text: fmt.Sprintf("%v has no leader: %s (%s). Bring back the old disk, or accept the loss: "+
				"baton elect unclean %v --candidate longest", id, d.Why, unclean.DescribeLogs(c.live(p.VisibleAssignment().Replicas)),
				phrase.Quote(id.String()))})
	}
}

// noteLapsedAcceptance tells the operator if an election after forget-broker stops. The replica that has stopped may return with fewer
// records than the operator has counted on.
func (lc *LogComparisons) noteLapsedAcceptance(id partition.ID, p *cluster.Partition, c *comparison) {
	if !c.paused && len(p.State.ISR) > 0 && len(p.State.ISR.Filter(lc.env.Image.Forgotten)) == len(p.State.ISR) {
		lc.env.Note(api.Note{Kind: api.NoteAlarm, Partition: id, Broker: -1, Offline: true,
			Text: fmt.Sprintf("%v gets no leader, because a replica has "+
				"stopped since the loss was accepted. Accept it again: baton forget-broker %d", id, p.State.ISR[0])})
	}
}

// NoteAwaited reports which brokers partitions wait for, when these have changed. It follows the decisions of a step, and empties what
// noLeaderYet has collected from them.
func (lc *LogComparisons) NoteAwaited() {
	a := &lc.awaiting
	if lc.count == 0 {
		a.noted = ""
	}
	var who []string
	for _, l := range []struct {
		what string
		ids  []int32
	}{{"offline brokers %v", a.offline}, {"online brokers %v, whose logs are unknown", a.unanswered}} {
		slices.Sort(l.ids)
		if len(l.ids) > 0 {
			who = append(who, fmt.Sprintf(l.what, l.ids))
		}
	}
	if text := strings.Join(who, ", and for "); text != "" && text != a.noted {
		lc.env.Note(api.Note{Kind: api.NoteRescue, Broker: -1, About: &news.About{Brokers: slices.Concat(a.offline, a.unanswered)},
			Text: fmt.Sprintf("elections wait for %s, which may have more records, for at most %d s: "+
				"no in-sync replica of these partitions has kept running", text, (a.until-lc.env.Now+999)/1000)})
		a.noted = text
	}
	a.until, a.offline, a.unanswered = 0, nil, nil
}

// gaveUp sums up the elections since the last tick that have stopped waiting for a replica, so that an outage causes few alarms.
type gaveUp struct {
	unmeasured, without Count    // partitions elected without knowing the leader's log, and without knowing another replica's log
	reasons             []string // why logs are unknown, at most maxReasons
	brokers             []int32  // the brokers that the reasons name
}

// Count is a number of partitions, and the first of them.
type Count struct {
	N     int
	first partition.ID
}

func (c *Count) Add(id partition.ID) {
	c.N++
	if c.N == 1 {
		c.first = id
	}
}

func (c Count) String() string {
	if c.N == 1 {
		return c.first.String()
	}
	return fmt.Sprintf("%v and %d more", c.first, c.N-1)
}

const maxReasons = 8

// noteGaveUp counts an election for the next alarm if it has not compared all logs that it has waited for. It is called when ZooKeeper has
// acknowledged the leader, so that no alarm names an election that has not happened. Forgotten brokers do not count.
func (lc *LogComparisons) noteGaveUp(d *kernel.Change, p *cluster.Partition) {
	c, g := lc.work.Of(d.ID).comparison, &lc.gaveUp
	if c == nil || d.From.Leader != isr.NoLeader || hasOneReplica(p) {
		return
	}
	risk := c.riskOf(d.To.Leader)
	uncompared := isr.Set(risk.Uncompared).Filter(func(b int32) bool {
		return !lc.env.Image.Forgotten(b) && !slices.Contains(risk.NotAwaited, b)
	})
	switch {
	case risk.Unmeasured:
		g.unmeasured.Add(d.ID)
		uncompared = isr.Set(p.Assignment.Replicas).Filter(func(b int32) bool {
			return b == p.State.Leader || uncompared.Has(b) && lc.knownLog(p, c, b) == nil
		})
	case len(uncompared) > 0 && !risk.Unclean:
		g.without.Add(d.ID)
	default:
		return
	}
	for _, b := range uncompared {
		if len(g.brokers) < maxReasons && !slices.Contains(g.brokers, b) {
			g.brokers, g.reasons = append(g.brokers, b), append(g.reasons, lc.whyUnknown(c, b))
		}
	}
}

// LossOf returns what an election has proved and what it has risked, nil if it is neither. An unclean election always risks the records of
// the in-sync replicas. The result is recorded before the state is written. Records counts only what lies below a high watermark, and all
// else is a doubt: a loss must be neither hidden nor called certain without proof.
func (lc *LogComparisons) LossOf(d *kernel.Change) *api.ElectionLoss {
	unclean := d.Strategy == partition.Unclean
	if d.To.Leader == isr.NoLeader || d.From.Leader != isr.NoLeader && !unclean {
		return nil
	}
	var out api.ElectionLoss
	w := lc.work.Of(d.ID)
	if w.comparison != nil {
		r := w.comparison.riskOf(d.To.Leader)
		out.Records, out.End, out.Doubt, out.Uncompared, out.Vouched = r.Lacks, r.End, r.Doubt, r.Uncompared, r.Vouched
		out.Unmeasured, out.Diverged, out.Range.End = r.Diverged, r.Diverged, r.End+r.Lacks
		compared := w.comparison.logs.logOf(d.To.Leader)
		if r.Lacks > 0 {
			countLacked(&out, compared, w.comparison.committed)
		}
		// An earlier unclean election may not have known that these records are lost, or its leader may still have had them.
		out.Doubt = countLacked(&out, compared, w.comparison.givenUp) || out.Doubt
	}
	if unclean {
		inSync := d.From.ISR.Filter(func(b int32) bool { return !slices.Contains(out.Uncompared, b) })
		out.Unclean, out.Doubt, out.Uncompared = true, true, slices.Concat(out.Uncompared, inSync)
		logs, marks := w.measured()
		countLacked(&out, logs.logOf(d.To.Leader), marks.highest())
		for _, l := range d.Measured { // by the operator who has asked for the election
			if l.ID == d.To.Leader {
				countLacked(&out, l.Log, d.From.Committed)
			}
		}
	}
	out.Uncompared = isr.Set(out.Uncompared).Filter(func(b int32) bool { return !d.To.ISR.Has(b) })
	if unclean {
		w.deferProof(&out, d)
	}
	if out.Records == 0 {
		out.Range = loss.Range{}
	}
	if len(out.Uncompared)+len(out.Diverged) == 0 && !out.Doubt {
		return nil
	}
	out.ID, out.Created, out.LeaderEpoch = d.ID, lc.env.Image.Topic(d.ID.Topic).Created, int32(d.From.LeaderEpoch)
	return new(out)
}

// countLacked raises a loss to what a log lacks below a high watermark, and reports whether it has grown.
func countLacked(out *api.ElectionLoss, l *election.Log, c *election.HighWatermark) (grown bool) {
	records, r := loss.Lacked(l, c)
	if grown = records > out.Records; grown || records == out.Records && r.Era > out.Range.Era {
		out.Records, out.End, out.Range = records, r.End-records, r
	}
	return grown
}

// deferProof makes a possible loss of a certain one, if the leader of an unclean election was still a follower when it was measured. Its
// old leader may have only lost its session, or be shutting down, and then goes on to serve its fetches. No comparison may end that
// possible loss, because the uncompared replicas may lack the same records.
func (w *comparisonWork) deferProof(out *api.ElectionLoss, d *kernel.Change) {
	logs, marks := w.measured()
	follows := slices.ContainsFunc(logs, func(l comparedLog) bool { return l.ID == d.To.Leader && l.mayFetch }) ||
		slices.ContainsFunc(d.Measured, func(c unclean.Candidate) bool { return c.ID == d.To.Leader && c.Follows })
	if highest := election.Higher(marks.highest(), d.From.Committed); follows && out.Records > 0 && highest != nil {
		out.End, out.Records, out.Unreached, out.Unmeasured = 0, 0, highest, slices.Concat(out.Unmeasured, out.Uncompared)
	}
}

// AbandonedWaits returns what Kafka's controller risks if it gets the role now: it elects an online in-sync replica at once. That is the
// first one in the assignment, and not kafkasLeader, because the state no longer names the last leader.
func (lc *LogComparisons) AbandonedWaits() (out []api.ElectionLoss) {
	for id, c := range lc.all {
		p := lc.env.Image.Partition(id)
		if c.paused || p == nil || p.State.Leader != isr.NoLeader || p.State.LostRecords {
			continue
		}
		i := slices.IndexFunc(p.Assignment.Replicas, func(b int32) bool { return p.State.ISR.Has(b) && lc.isOnline(p, b) })
		if i < 0 {
			continue
		}
		leader, l := p.Assignment.Replicas[i], api.ElectionLoss{ID: id}
		l.Created, l.LeaderEpoch = lc.env.Image.Topic(id.Topic).Created, int32(p.State.LeaderEpoch)
		l.Uncompared = isr.Set(c.waitsFor).Filter(func(b int32) bool { return b != leader })
		logs, marks := lc.work.Of(id).measured()
		lacks, _ := loss.Lacked(logs.logOf(leader), marks.committed) // that proves no loss, because a better replica may return first
		if l.Doubt = lacks > 0; l.Doubt || len(l.Uncompared) > 0 {
			out = append(out, l)
		}
	}
	return out
}

// measured returns the last measured logs of a partition, and the high watermarks that they have shown.
func (w *comparisonWork) measured() (comparedLogs, highWatermarks) {
	switch {
	case w.live != nil && (w.comparison == nil || w.comparison.paused): // a comparison has newer logs than an unclean recovery before it
		return w.live.logs, w.live.highWatermarks
	case w.comparison != nil:
		return w.comparison.logs, w.comparison.highWatermarks
	}
	return nil, highWatermarks{}
}

// logOf returns the last measured log of a broker, nil if there is none.
func (logs comparedLogs) logOf(broker int32) *election.Log {
	if i := slices.IndexFunc(logs, func(l comparedLog) bool { return l.ID == broker }); i >= 0 {
		return logs[i].Log
	}
	return nil
}

// whyUnknown says for an alarm why a broker's log was not measured.
func (lc *LogComparisons) whyUnknown(c *comparison, b int32) string {
	l := lc.brokers[b]
	if l == nil {
		return fmt.Sprintf("broker %d is offline", b)
	}
	why := kernel.NoAnswer
	if found := c.logs.of(b, l.epoch); found != nil && found.Silent != "" {
		why = found.Silent
	} else if c.acknowledgedAt(l) == kernel.Never {
		why = "it has not acknowledged its replicas"
	}
	return fmt.Sprintf("broker %d: %s", b, why)
}

// reportGaveUp raises one alarm for the elections since the last tick that could measure no log, and one for those that have stopped
// waiting.
func (lc *LogComparisons) reportGaveUp() {
	g := &lc.gaveUp
	reasons := strings.Join(g.reasons, "; ")
	if g.unmeasured.N > 0 {
		lc.env.Note(api.Note{Kind: api.NoteAlarm, Broker: -1, GaveUp: api.GaveUpMeasuring,
			Text: fmt.Sprintf("the logs of %v cannot be measured (%s), so the leader is "+
				"the one that Kafka's controller would elect. If it has lost records, the other replicas delete them too",
				g.unmeasured, reasons)})
	}
	if g.without.N > 0 {
		lc.env.Note(api.Note{Kind: api.NoteAlarm, Broker: -1, GaveUp: api.GaveUpWaiting,
			Text: fmt.Sprintf("the election of %v has stopped waiting for replicas that may have "+
				"more records (%s). Their logs are compared with the leader's before they follow it", g.without, reasons)})
	}
	*g = gaveUp{}
}

// ComparisonStats counts the partitions whose logs are compared: how many wait for offline replicas, until when, and which need an
// operator.
func (lc *LogComparisons) ComparisonStats(st *api.Stats) {
	var until api.Millis
	waiting := 0
	var refused []partition.ID
	for id, c := range lc.all {
		switch p := lc.env.Image.Partition(id); {
		case c.paused && (p == nil || !p.State.LostRecords):
		case c.waitUntil > lc.env.Now:
			waiting++
			until = max(until, c.waitUntil)
			st.Rescues.Waiting++
			for _, b := range c.waitsFor {
				if !slices.Contains(st.AwaitedBrokers, b) {
					st.AwaitedBrokers = append(st.AwaitedBrokers, b)
				}
			}
		case p != nil && p.State.LostRecords:
			refused = append(refused, id)
			st.Rescues.Doubtful++
		default:
			st.Rescues.Measuring++
		}
	}
	st.AwaitedFor = until - lc.env.Now
	st.Awaiting = waiting
	if waiting == 0 {
		st.AwaitedFor = 0
	}
	slices.Sort(st.AwaitedBrokers)
	slices.SortFunc(refused, partition.Compare)
	st.LostRecords = refused
}

// Memory returns why a partition has no leader yet, if its logs are compared.
func (lc *LogComparisons) Memory(id partition.ID, p *cluster.Partition) (api.RescueMemory, bool) {
	c := lc.work.Of(id).comparison
	if c == nil || c.paused {
		return api.RescueMemory{}, false
	}
	return api.RescueMemory{Number: id.Number, Until: c.waitUntil, Live: c.live(p.VisibleAssignment().Replicas), At: c.measuredAt,
		Why: c.reason, Comparing: true, AfterLoss: lc.env.BrokerHistory.LossSeen(), WithoutSample: lc.lacksSample(c),
		MayLackRecords: len(c.mayHaveMissing) > 0 || lc.env.Leaderless.inDoubt(id)}, true
}

// comparisonFindings is what the last decision on a partition has found; see comparison.
type comparisonFindings struct {
	WaitsFor, MayHaveMissing []int32
	Lacks                    int64
}

// Findings returns what a partition's election waits for and what its best log lacks, if its logs are being compared.
func (lc *LogComparisons) Findings(id partition.ID) (comparisonFindings, bool) {
	c := lc.work.Of(id).comparison
	if c == nil || c.paused {
		return comparisonFindings{}, false
	}
	return comparisonFindings{c.waitsFor, c.mayHaveMissing, c.lacks}, true
}

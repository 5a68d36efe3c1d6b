package sim

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"baton/internal/sleep"
	"baton/partition"
	losses "baton/partition/loss"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
)

// This file tells package judge what Baton reports about lost records, and what has become of these records.

// reportsWithin is how long after an election its loss may be unreported: a sample may have to find it, or another log may have to show it.
const reportsWithin = 3 * sampleTime

// reports follows /baton/losses, Baton's marks of damaged logs, and the records that have been committed.
type reports struct {
	*world

	mu        sync.Mutex
	stored    losses.Record
	replaced  []replacedRecord
	shortLogs []time.Time // when Baton has stored that a log has lost records
	lossMS    int64       // the last such time in /baton/brokers
	longWait  time.Time   // when lossMS has last grown

	committed map[partition.ID]map[simbroker.Record]bool // true if the last leader has the record
	lacked    map[partition.ID]int64                     // how many of them a later leader has lacked
	givenUp   map[partition.ID][]givenUp                 // acknowledged records whose report has not been judged yet
}

// replacedRecord is an earlier content of /baton/losses.
type replacedRecord struct {
	losses.Record
	until time.Time
}

// givenUp is an acknowledged record that a rare case has cost.
type givenUp struct {
	simbroker.Record
	row *exemption.Row
	at  time.Time
}

func newReports(w *world) *reports {
	return &reports{world: w, committed: map[partition.ID]map[simbroker.Record]bool{}, lacked: map[partition.ID]int64{},
		givenUp: map[partition.ID][]givenUp{}}
}

func (r *reports) onCommit(id partition.ID, record simbroker.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.committed[id] == nil {
		r.committed[id] = map[simbroker.Record]bool{}
	}
	r.committed[id][record] = true
}

// onLeader is called when a broker begins to lead. An unclean election can bring a record back, and another one can lose it again.
func (r *reports) onLeader(id partition.ID, has func(simbroker.Record) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for record, had := range r.committed[id] {
		if r.committed[id][record] = has(record); had && !r.committed[id][record] {
			r.lacked[id]++
		}
	}
}

func (r *reports) onLoss(id partition.ID, record simbroker.Record, row *exemption.Row) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.givenUp[id] = append(r.givenUp[id], givenUp{record, row, time.Now()})
}

func (r *reports) onState(s zkhistory.State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if isMarked(s) {
		r.trace.add("a state says that a log has lost records: leader epoch %d, ISR %v", s.LeaderEpoch, s.ISR)
		r.shortLogs = append(r.shortLogs, time.Now())
	}
}

func isMarked(s zkhistory.State) bool { return s.LostRecords || len(s.Damaged) > 0 }

func (r *reports) onTxn(x *simzk.Txn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range x.Changes {
		var znode struct {
			Data struct {
				losses.Record
				LossMS int64 `json:"loss_ms"`
			}
		}
		if c.Path != "/baton/losses" && c.Path != "/baton/brokers" {
			continue
		}
		if err := json.Unmarshal(c.Data, &znode); err != nil && len(c.Data) > 0 {
			r.violate(judge.A, "%s is unreadable: %v", c.Path, err)
		}
		if c.Path == "/baton/losses" {
			r.replaced, r.stored = append(r.replaced, replacedRecord{r.stored, time.Now()}), znode.Data.Record
		} else if znode.Data.LossMS > r.lossMS {
			r.trace.add("/baton/brokers says that a log has lost records")
			r.lossMS, r.longWait, r.shortLogs = znode.Data.LossMS, time.Now(), append(r.shortLogs, time.Now())
		}
	}
}

// run judges each partition whose leader has begun to lead, because an election is recorded before that.
func (r *reports) run(ctx context.Context) {
	for sleep.For(ctx, time.Second) {
		r.mu.Lock()
		concerned := slices.Collect(maps.Keys(r.givenUp))
		for _, e := range r.stored.List {
			concerned = append(concerned, e.ID())
		}
		marked := len(r.shortLogs) > 0
		r.mu.Unlock()
		if marked {
			r.keep(judge.Invented("a partition", judge.Fate{LogsIntact: r.areLogsIntact()}, judge.Report{Damaged: true}))
		}
		for _, id := range concerned {
			if p, _ := r.history.Partition(id); r.hasBegunToLead(p) {
				r.judgeClaims(p)
				r.judgeSilence(p)
			}
		}
	}
}

func (w *world) hasBegunToLead(p zkhistory.Partition) bool {
	if !p.Led() || w.machine(p.State.Leader) == nil || w.isPaused(p.State.Leader) {
		return false
	}
	hosted, _ := w.machine(p.State.Leader).b.Replicas()
	return hosted[p.ID].Leads && hosted[p.ID].LeaderEpoch == p.State.LeaderEpoch
}

// areLogsIntact reports whether nothing can make an in-sync log look short. A failed directory and an old state can, too.
func (r *reports) areLogsIntact() bool {
	hasFailed := func(m *machine) bool { return m.dirFailedAt.Load() != 0 }
	if r.records.damaged.Load() || r.records.truncated.Load() || r.history.WasRestored() || slices.ContainsFunc(r.machines, hasFailed) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.lacked) == 0
}

// reportOf returns what a record says about the elections of a partition that have been made. Two in a row can lack the same records.
func reportOf(p zkhistory.Partition, stored losses.Record) judge.Report {
	report := judge.Report{Uncompared: stored.HasMore()}
	for _, e := range stored.List {
		open := e.Election
		if e.ID() != p.ID || open != nil && open.LeaderEpoch >= p.State.LeaderEpoch {
			continue
		}
		report.Certain = max(report.Certain, e.Records)
		if e.Unclean || open != nil && len(open.Uncompared)+len(open.Unmeasured) > 0 {
			report.Uncompared = true
		} else {
			report.Possible = true
		}
	}
	return report
}

func (r *reports) judgeClaims(p zkhistory.Partition) {
	intact := r.areLogsIntact()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.keep(judge.Invented(p.ID.String(), judge.Fate{Committed: r.lacked[p.ID], LogsIntact: intact}, reportOf(p, r.stored)))
}

// judgeSilence judges the records that were given up before the leader's election, as soon as they are reported or should be.
func (r *reports) judgeSilence(p zkhistory.Partition) {
	start := r.logStart(p.State.Leader, p.ID) // oldest_records.go judges the records before it
	r.records.mu.Lock()
	e, offline := r.records.elections[p.ID], r.records.offline[p.ID]
	sampled, hasSample := r.records.sampled[p.ID]
	r.records.mu.Unlock()
	// A sample can show the loss only once the leader answers.
	tooEarly := time.Since(e.at) < reportsWithin || time.Since(r.lastClaim()) < reportsWithin ||
		r.conditions.Was(p.State.Leader, judge.Loading|judge.OpensLogs, time.Now().Add(-reportsWithin))
	r.mu.Lock()
	defer r.mu.Unlock()
	lost := slices.DeleteFunc(r.givenUp[p.ID], func(g givenUp) bool { return g.Offset < start || r.committed[p.ID][g.Record] })
	if r.givenUp[p.ID] = lost; len(lost) == 0 {
		return
	}
	fate, stored := judge.Fate{Acknowledged: int64(len(lost))}, simbroker.Record{Epoch: e.was.CommittedIn, Offset: e.was.Committed - 1}
	for _, g := range lost {
		switch {
		case e.was.Committed > 0 && g.Offset <= stored.Offset && !g.After(stored), hasSample && !g.After(sampled):
			fate.Evidence = judge.BelowHighWatermark
		case slices.Contains([]*exemption.Row{exemption.WaitEnded, exemption.UncleanAllowed, exemption.OnlyForgotten}, g.row):
			fate.Evidence = judge.PassedOver
		}
	}
	inOutage := func(at time.Time) bool { return !at.Before(offline.from) && !at.After(offline.until.Add(decideTime)) }
	// If leftovers lead, the verdict names the newer log instead. A state also marks a restored ISR that is merely behind, so a mark demands
	// a report then only if a log has really lost records, or Baton has begun the long wait.
	onlyNamed := !slices.ContainsFunc(lost, func(g givenUp) bool { return g.row != exemption.LeftoversLead }) &&
		!r.records.damaged.Load() && r.longWait.Before(offline.from)
	if fate.Evidence == judge.NoEvidence && !onlyNamed && e.at.Equal(offline.until) && slices.ContainsFunc(r.shortLogs, inOutage) {
		fate.Evidence = judge.ShortLogSeen
	}
	// An operator may have confirmed the loss already.
	message := judge.Hidden(p.ID.String(), fate, reportOf(p, r.stored))
	wasReported := slices.ContainsFunc(r.replaced, func(old replacedRecord) bool {
		return old.until.After(lost[0].at) && judge.Hidden(p.ID.String(), fate, reportOf(p, old.Record)) == ""
	})
	switch {
	case fate.Evidence == judge.NoEvidence:
		r.count("loss of which Baton had no evidence", 1)
	case message == "" || wasReported:
		r.count("loss that Baton has reported", 1)
	case tooEarly:
		return
	default:
		r.keep(message)
	}
	delete(r.givenUp, p.ID)
}

package report

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"baton/admin"
	"baton/admin/facts"
	"baton/admin/metrics"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/controller/journal"
	"baton/internal/phrase"
	"baton/node/internal/liveness"
	"baton/node/internal/session"
	"baton/node/internal/view"
)

// Problems collects the facts, and returns the verdict on them.
func (r *Reporter) Problems(ctx context.Context, limit int, unasked string) verdict.Report {
	f := r.newFacts()
	c, s := f.Control, r.Role.State().Session
	c.Unasked, c.Lost, c.Backups = unasked, r.Memory.Lost(), r.Backups.Failing()
	var servers sync.WaitGroup
	servers.Go(func() { c.ZooKeeper = admin.Ensemble(r.Ensemble.Servers(ctx, s)) })
	c.NoSession = r.readRecords(ctx, s, &f)
	unhealthy := facts.Selection{Unhealthy: true, Live: true, Leaders: true, Wait: statusWait, NoSession: c.NoSession, AnyRole: true,
		Keep: f.LostPartitions()}
	copied, err := r.View.CopyForVerdict(ctx, unhealthy)
	r.addOwnFacts(ctx, &f)
	if err != nil {
		f.NoCluster = err.Error()
	} else {
		copied.AddTo(&f)
		f.Removal.Backup = r.Memory.BackupBefore(ctx, f.Removal.Since)
		f.TopicsBackup = r.Memory.BackupBefore(ctx, f.TopicsInvalidSince())
		if c.NoSession == "" {
			f.Throttles = r.View.LeftThrottles(ctx, f.Cluster)
			f.Remedy, f.Relieved = r.View.Remedies(ctx, f.Cluster, f.Healthy)
			f.Searching = f.Remedy == nil
		}
	}
	if f.ClusterID = r.View.KnownClusterID(); c.NoSession == "" {
		f.ClusterID = r.View.ClusterID()
	}
	servers.Wait()
	f.Now = time.Now()
	f.Before = r.seen.get(f.Now)
	found := verdict.Judge(&f, limit)
	if found.AdvisesStop() && c.NoSession == "" {
		f.Objections = r.View.Objections(ctx)
		found = verdict.Judge(&f, limit)
	}
	r.seen.put(&found)
	return found
}

// Snapshot returns the state of some topics, or of all if only is nil, with what the verdict knows of brokers and their surroundings.
func (r *Reporter) Snapshot(ctx context.Context, only []string) (*snapshot.Document, error) {
	return r.annotated(ctx, facts.Selection{Only: only, Live: true, Leaders: true, Wait: facts.Wait})
}

// SnapshotFor is Snapshot without the partitions that cannot change when some brokers stop.
func (r *Reporter) SnapshotFor(ctx context.Context, brokers []int32) (*snapshot.Document, error) {
	return r.annotated(ctx, facts.Selection{Unhealthy: true, Stopping: brokers, Live: true, Leaders: true, Wait: facts.Wait})
}

func (r *Reporter) annotated(ctx context.Context, sel facts.Selection) (*snapshot.Document, error) {
	f := r.newFacts()
	var servers sync.WaitGroup
	if sel.Only == nil { // an election asks for single topics, and must not wait for a ZooKeeper server that is silent
		servers.Go(func() { f.Control.ZooKeeper = admin.Ensemble(r.Ensemble.Servers(ctx, r.Role.State().Session)) })
	}
	c, err := r.View.Copy(ctx, sel)
	if servers.Wait(); err != nil {
		return nil, err
	}
	r.addOwnFacts(ctx, &f)
	c.AddTo(&f)
	f.Now = time.Now()
	verdict.Annotate(&f)
	return c.Document, nil
}

// lastSeen keeps the last verdict for which this Baton could see the cluster.
type lastSeen struct {
	mu      sync.Mutex
	verdict *verdict.Report
	used    time.Time // when any verdict was last made
}

// seenFor is how long that verdict counts if no other one is made. A standby makes none for days.
const seenFor = 5 * time.Minute

func (l *lastSeen) get(now time.Time) *verdict.Report {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.used) > seenFor {
		l.verdict = nil
	}
	l.used = now
	return l.verdict
}

func (l *lastSeen) put(r *verdict.Report) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.Sees() {
		l.verdict = &verdict.Report{Taken: r.Taken, Severity: r.Severity, Impact: r.Impact, Summary: r.Summary}
	}
}

// Publish sets the metrics of a verdict. With nil, it removes them.
func (r *Reporter) Publish(found *verdict.Report) {
	if found == nil {
		r.Env.Metrics.SetVerdict(nil)
		return
	}
	v := metrics.Verdict{Severity: string(found.Severity), Impact: string(found.Impact), Summary: found.Summary, Advice: found.Advice,
		Kinds: map[string]string{}, LostRecords: found.Counts.LostRecords, Drained: map[int32]time.Duration{}}
	if found.Step != nil && found.Step.Command != "" {
		v.Advice += " `" + found.Step.Command + "`"
	}
	for kind, impact := range found.Kinds {
		v.Kinds[kind] = string(impact)
	}
	for _, b := range found.Brokers {
		if !b.DrainedSince.IsZero() {
			v.Drained[b.ID] = found.Taken.Sub(b.DrainedSince)
		}
	}
	answers, _ := r.Liveness.AnswerTimes()
	v.Answers = map[int32]time.Duration{}
	for id, a := range answers {
		v.Answers[id] = a.Takes
	}
	v.Stops = map[int32]int{}
	for _, b := range found.Brokers {
		if b.RepeatedStops > 0 {
			v.Stops[b.ID] = b.RepeatedStops
		}
	}
	stalls := r.Stalls()
	v.Stopped, v.Stalled = stalls.Stopped, map[int32]time.Duration{}
	for _, b := range stalls.Stalled {
		v.Stalled[b.ID] = time.Since(b.Since)
	}
	v.Restart, v.Planned = found.Restart, found.Planned
	if found.Job != nil {
		v.Job = found.Job.Progress
	}
	if found.Counted {
		v.UnderMinISR = &found.Counts.UnderMinISR
	}
	r.Env.Metrics.SetVerdict(&v)
}

// readRecords adds the losses and the hosts from ZooKeeper. It returns why ZooKeeper cannot be used, "" if it can.
func (r *Reporter) readRecords(ctx context.Context, s session.Session, f *verdict.Facts) (noSession string) {
	ctx, cancel := context.WithTimeout(ctx, facts.Patience)
	defer cancel()
	switch {
	case s == nil:
		noSession = "this Baton has no ZooKeeper session: " + r.Role.State().Reason
	case !s.Connected():
		s, noSession = nil, "this Baton has lost its connection to ZooKeeper"
	case !s.LeaseValid():
		s, noSession = nil, view.UnconfirmedSession
	}
	if err := facts.AddRecords(ctx, f, s, func() (admin.Losses, error) { return r.Losses.Read(ctx, s) }); err != nil {
		return cmp.Or(noSession, fmt.Sprintf("ZooKeeper has not answered within %v", facts.Patience))
	}
	return noSession
}

// newFacts describes the controller role and the Batons.
func (r *Reporter) newFacts() verdict.Facts {
	st, found := r.Role.State(), r.Liveness.Findings()
	f := facts.ForVerdict(r.Env.Config(), st.View)
	c := f.Control
	f.Started, c.ReplacedByBroker, c.Waits = r.started, st.ReplacedByBroker(), st.Reason
	c.Barred = r.Barred() != ""
	f.ActiveHeard, f.SessionTimeout = r.Liveness.ActiveHeard(), r.Env.Config().ZooKeeperSessionTimeout
	if st.Session != nil {
		f.SessionTimeout = st.Session.Timeout()
	}
	if st.View.Controller == nil {
		c.Since, c.Starting = st.Vacant, !st.Seen && !st.Active
	}
	for _, m := range r.Batons.All(time.Now()) {
		b := facts.Baton(st.View, m.Member, st.TakenOver)
		if b.Offline = m.Offline; m.ID == r.Env.ID() {
			failure := cmp.Or(r.Journal.Failure(), &journal.Failure{})
			b.JournalFails, b.JournalError = failure.Since.UTC(), failure.Why
		}
		switch {
		case m.ID == r.Env.ID() && found.Transfer.Able:
			b.CannotLead = "" // brokers that have ended are no problem of this Baton
		case m.ID == r.Env.ID():
			b.CannotLead = found.Transfer.Why
		case b.CannotLead == "" && !b.Active && slices.Contains(found.Batons, m.ID):
			b.Unreachable, b.Silent = true, slices.Contains(found.Silent, m.ID)
			b.CannotLead = fmt.Sprintf("%s cannot connect to its address for brokers, %s", phrase.Baton(c.SelfID, c.Self), m.Endpoint)
		}
		c.Batons = append(c.Batons, b)
	}
	return f
}

// addOwnFacts adds what only this process knows: its connections to the brokers, and its alarms.
func (r *Reporter) addOwnFacts(ctx context.Context, f *verdict.Facts) {
	for id, b := range r.Brokers.Hosts() {
		f.Brokers[id] = verdict.BrokerFacts{Host: b.Name, Rack: b.Rack}
		f.Remember(id, b.Address, b.Listeners)
	}
	for id, disks := range r.View.Load.WereFull() {
		b := f.Brokers[id]
		b.WasFull = disks
		f.Brokers[id] = b
	}
	f.Emptied = r.View.Load.Emptied()
	now, found := r.Role.State(), r.Liveness.Findings()
	f.Alarms, f.Tickets = r.Alarms.ForVerdict(now.Active), r.Security.Tickets()
	r.Security.AddTokenFacts(f)
	f.AutoRepair = r.Repair.Outlooks()
	f.AccessRisks = r.Access.Risks(ctx)
	f.Stalls, f.CrashLoops = r.Stalls(), r.Crashes.Loops()
	f.Answers, f.Slow = r.Liveness.AnswerTimes()
	addFailures(f, found)
	if !session.BatonIsActive(now.View) {
		r.addWatchedFacts(f)
	}
	if s := r.Brokers.Settings(); s.Denied {
		f.HiddenSettings = &verdict.HiddenSettings{FilesCount: len(s.Config.Unstated()) == 0}
	}
	if now.Active {
		f.Barred = r.Barred()
		f.ConnectionDoubts, f.Listeners = found.Doubts, r.Access.LimitedListeners()
	}
}

// slowTest is after how long a test without a result counts as unanswered. `can-stop` must not wait for all its time-outs.
const slowTest = 3 * time.Second

// addFailures adds the results of the connection tests.
func addFailures(f *verdict.Facts, found liveness.Findings) {
	add := func(id int32, x liveness.Failure, silent bool) {
		b := f.Brokers[id]
		b.New = verdict.Failure{Since: x.Since, Why: x.Why, Refused: x.Sign == liveness.Rejected, NoName: x.NoName, NoPort: x.NoPort}
		if silent {
			b.Silent, b.Why, b.StartsUntil, b.FailsTests = x.Since, x.Why, x.StartsUntil, x.Sign == liveness.Silent || x.TimedOut
		}
		f.Brokers[id] = b
	}
	for id, x := range found.Blocked {
		add(id, x, false)
	}
	// Without a ticket or a token, Baton has not tried. That is no fault of the broker.
	noTicket := f.Tickets != nil && !f.Tickets.Expire.After(time.Now()) || f.Tokens != nil && !f.Tokens.Valid
	for id, x := range found.Failing {
		add(id, x, !noTicket && x.Sign != liveness.NoTicket)
	}
	for id, since := range found.Waiting {
		if b := f.Brokers[id]; b.Silent.IsZero() && !noTicket && time.Since(since) >= slowTest {
			b.Silent, b.FailsTests = since, true
			f.Brokers[id] = b
		}
	}
}

// addWatchedFacts adds what this Baton has seen of the work of Kafka's controller.
func (r *Reporter) addWatchedFacts(f *verdict.Facts) {
	for _, id := range r.Comparison.FailedDirs() {
		b := f.Brokers[id]
		b.FailedDir = true
		f.Brokers[id] = b
	}
	for _, e := range r.Comparison.Risky(time.Now().Add(-verdict.RiskyTime)) {
		f.Risky = append(f.Risky, verdict.RiskyElection(e))
	}
}

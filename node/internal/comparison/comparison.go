// Package comparison compares the decisions of Kafka's controller with Baton's own, while a broker is the controller. The standby cache
// reports them, package compare judges them, and the journal keeps the results.
package comparison

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"baton/analysis/compare"
	"baton/cluster/observed"
	"baton/controller/journal"
	"baton/controller/journal/entry"
	"baton/internal/cached"
	"baton/node/internal/brokers"
	"baton/node/internal/process"
	"baton/node/internal/session"
)

const (
	// compareEvery is how often the observed changes are taken.
	compareEvery = time.Second
	// maxRecords limits the records that this process keeps in memory, for a journal that is off or behind.
	maxRecords = 2_000
	// storedRecordsAge is how old the records from the journals may be in the status.
	storedRecordsAge = time.Minute
	// finishTime limits how long a stop waits for the decisions that are not judged yet.
	finishTime = 2 * time.Second
	// collectAfter is after how many observed or judged changes the garbage is collected. Otherwise the heap would grow to five times what
	// the changes of a lost broker take while they wait: package gcpace saves processor time for the active controller, and comparing is
	// not urgent.
	collectAfter = 15_000
)

// Options are what a Comparison needs.
type Options struct {
	Brokers *brokers.Registry
	Env     process.Env
	Role    session.Source
	Journal *journal.Journal // nil: none is kept
	// TakeRefusals returns when brokers' hosts have begun or ceased to refuse connections since the last call.
	TakeRefusals func() []observed.Change
	// Observe is called with each change. It may be nil.
	Observe func(observed.Change)
}

// Comparison is what this process has compared. It is safe for concurrent use.
type Comparison struct {
	Options
	stored cached.Value[[]compare.Record]

	mu sync.Mutex
	// records has the newest maxRecords, oldest first. The journal may have the same ones.
	records    []compare.Record
	current    *compare.Record // the watch in progress, nil if there is none
	failedDirs []int32         // the brokers that have reported a failed log directory; the slice is never changed
}

// New returns a comparison. Run starts it.
func New(o Options) *Comparison {
	c := &Comparison{Options: o}
	c.stored = cached.Value[[]compare.Record]{Read: c.storedRecords, Timeout: 5 * time.Second, ValidFor: cached.For(storedRecordsAge),
		RetryAfter: 2 * time.Second}
	return c
}

// Run judges what the sessions observe until ctx ends. It has a goroutine of its own, so that no claim waits for it.
func (c *Comparison) Run(ctx context.Context) {
	w := &compare.Watcher{Baton: c.Env.ID()}
	var last session.Session
	handled := 0
	tick := time.NewTicker(compareEvery)
	defer tick.Stop()
	for ctx.Err() == nil {
		var taken int
		last, taken = c.takeChanges(w, last)
		if handled += taken; handled >= collectAfter {
			handled = 0
			runtime.GC()
		}
		if c.step(w) {
			handled += compare.Portion
			continue
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
	w.Add(observed.Change{At: time.Now(), Ended: observed.Stopped})
	for end := time.Now().Add(finishTime); c.step(w) && time.Now().Before(end); {
	}
}

// takeChanges gives the watcher what is new, and returns the current session and the number of changes. last is the session of the call
// before.
func (c *Comparison) takeChanges(w *compare.Watcher, last session.Session) (session.Session, int) {
	settings := c.Brokers.Settings()
	w.SetUnclean(compare.Unclean{Allowed: settings.UncleanLeaderElection, Fixed: settings.UncleanFixed, Unknown: !settings.Known},
		time.Now())
	changes := c.TakeRefusals()
	s := c.Role.Standing().Session
	if last != nil && last != s {
		changes = append(append(changes, last.TakeChanges()...), observed.Change{At: time.Now(), Ended: observed.Disconnected})
	}
	if s != nil {
		changes = append(changes, s.TakeChanges()...)
	}
	for _, change := range changes {
		if w.Add(change); c.Observe != nil {
			c.Observe(change)
		}
	}
	return s, len(changes)
}

// step judges some decisions, and reports whether more are due.
func (c *Comparison) step(w *compare.Watcher) (more bool) {
	now := time.Now()
	r, more := w.Step(now)
	if r != nil {
		c.keepRecord(r)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current, c.failedDirs = w.Current(now), w.FailedDirs(); r != nil {
		c.records = append(c.records[max(0, len(c.records)-maxRecords+1):], *r)
	}
	return more
}

func (c *Comparison) keepRecord(r *compare.Record) {
	t := r.Tally()
	c.Env.Metrics.Compared(t.Same, t.ByLogs, t.Different, t.NotJudged)
	if t.Different > 0 {
		c.Env.Log.Warn("Baton decides differently than Kafka's controller: see `baton compare`", zap.Int("partitions", t.Different))
	}
	text, err := json.Marshal(r)
	if err != nil {
		c.Env.Log.Warn("cannot write a comparison to the journal", zap.Error(err))
		return
	}
	c.Journal.Add(0, entry.Entry{Kind: entry.Compared, Compared: text,
		Text: fmt.Sprintf("compared %d decisions of Kafka's controller", t.Decisions)})
}

// storedRecords reads the records in the journals on this disk, which has copies of the other Batons' journals.
func (c *Comparison) storedRecords(ctx context.Context) (out []compare.Record, _ error) {
	a, err := c.Journal.Select(ctx, entry.Filter{Compared: true})
	if errors.Is(err, journal.ErrOff) {
		return nil, nil
	}
	for _, e := range a.Entries {
		var r compare.Record
		if json.Unmarshal(e.Compared, &r) == nil { // a later release may have another form
			out = append(out, r)
		}
	}
	return out, err
}

// Compare sums up what all Batons have compared.
func (c *Comparison) Compare(ctx context.Context, q compare.Query) (compare.Report, error) {
	stored, err := c.storedRecords(ctx)
	if err != nil {
		return compare.Report{}, err
	}
	return c.report(stored, q), nil
}

// report sums up the stored records, those in memory and the watch in progress.
func (c *Comparison) report(stored []compare.Record, q compare.Query) compare.Report {
	c.mu.Lock()
	all, current := slices.Concat(stored, c.records), c.current
	c.mu.Unlock()
	if current != nil {
		all = append(all, *current)
	}
	r := compare.Summarize(all, q)
	r.Watching = current != nil
	if s := c.Role.Standing().Session; c.Env.Config().StandbyImage != "warm" {
		r.Unable = "standby.image is cold, so this Baton does not see the decisions: set it to warm"
	} else if s != nil && s.Image().Unsupported {
		r.Unable = "ZooKeeper has no persistent watches, so this Baton does not see the decisions: " + s.Image().Why
	}
	return r
}

// Summary returns the line for the status.
func (c *Comparison) Summary() string {
	r := c.report(c.stored.Recent(), compare.Query{})
	if r.Unable != "" && r.Decisions == 0 {
		return "nothing: " + r.Unable
	}
	return r.Summary
}

// FailedDirs returns the online brokers that have reported a failed log directory to Kafka's controller.
func (c *Comparison) FailedDirs() []int32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failedDirs
}

// Risky returns the elections since a time in which Kafka's controller may have lost records, as far as this process has seen them.
func (c *Comparison) Risky(since time.Time) (out []compare.Election) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.records {
		for _, in := range r.Incidents {
			if in.Last.After(since) {
				out = append(out, in.RiskyElections...)
			}
		}
	}
	return out
}

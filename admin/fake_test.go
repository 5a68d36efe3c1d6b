package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"baton/admin/timeline"
	"baton/analysis/compare"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/cluster/restart"
	"baton/controller/journal/entry"
)

// fakeNode is a Node that does what its functions say.
type fakeNode struct {
	Node // nil: the methods that no test needs

	stream   string // what StreamJournal writes; empty: the request, until it is cancelled
	mu       sync.Mutex
	st       Status
	statErr  error
	dead     bool
	notReady string
	takeover func(ctx context.Context, req Request, progress func(string)) error
	handback func(ctx context.Context, req Request, progress func(string)) (Handback, error)
	snapshot func(topics []string) (*snapshot.Document, error)
	asked    []int32
	reqs     []Request
	answer   entry.Answer
	filter   entry.Filter
	local    bool

	measured Measurement
	question Question
	choice   Choice
	elected  error
	drained  []Drain
}

func (f *fakeNode) Measure(_ context.Context, q Question) (Measurement, error) {
	f.question = q
	return f.measured, nil
}

func (f *fakeNode) Elect(_ context.Context, c Choice, req Request) (Elected, error) {
	f.choice, f.reqs = c, append(f.reqs, req)
	return Elected{Leader: c.Leader}, f.elected
}

func (f *fakeNode) Status(context.Context) (Status, error) { return f.st, f.statErr }

func (f *fakeNode) Snapshot(_ context.Context, topics []string) (*snapshot.Document, error) {
	if f.snapshot == nil {
		return nil, Unreachable("this Baton is not active")
	}
	return f.snapshot(topics)
}

func (f *fakeNode) Takeover(ctx context.Context, req Request, progress func(string)) error {
	f.mu.Lock()
	f.reqs = append(f.reqs, req)
	f.mu.Unlock()
	if f.takeover == nil {
		return nil
	}
	return f.takeover(ctx, req, progress)
}

func (f *fakeNode) Handback(ctx context.Context, req Request, progress func(string)) (Handback, error) {
	if f.handback == nil {
		return Handback{Broker: 2, Epoch: 8, Took: 1500 * time.Millisecond}, nil
	}
	return f.handback(ctx, req, progress)
}

func (f *fakeNode) Handover(_ context.Context, to int32, _ Request, _ func(string)) error {
	f.asked = append(f.asked, to)
	return nil
}

func (f *fakeNode) Reload(context.Context, Request) (applied, needsRestart []string, err error) {
	return []string{"log.level"}, nil, nil
}

func (f *fakeNode) Alive() bool           { return !f.dead }
func (f *fakeNode) Ready() (bool, string) { return f.notReady == "", f.notReady }

func (f *fakeNode) History(_ context.Context, filter entry.Filter, local bool) (entry.Answer, error) {
	f.filter, f.local = filter, local
	return f.answer, f.statErr
}

func (f *fakeNode) Journals() ([]entry.Info, error) {
	return []entry.Info{{Origin: "7-1", Last: 3}}, f.statErr
}

func (f *fakeNode) StreamJournal(ctx context.Context, w io.Writer, flush func() error, origin string, from uint64) error {
	if f.statErr != nil {
		return f.statErr
	}
	if f.stream != "" {
		_, err := io.WriteString(w, f.stream)
		return err
	}
	_, err := fmt.Fprintf(w, "%s from %d\n", origin, from)
	if err = errors.Join(err, flush()); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

func (f *fakeNode) MeasureMany(_ context.Context, questions []Question) ([]Measurement, error) {
	return make([]Measurement, len(questions)), nil
}

func (f *fakeNode) ElectMany(_ context.Context, choices []Choice, _ Request) ([]Outcome, error) {
	return make([]Outcome, len(choices)), nil
}

func (f *fakeNode) ElectPreferred(_ context.Context, partitions []Question, _ Request) ([]Outcome, error) {
	return make([]Outcome, len(partitions)), nil
}

func (f *fakeNode) Losses(context.Context) (Losses, error) { return Losses{}, nil }

func (f *fakeNode) ConfirmLosses(context.Context, Losses, Request) error { return nil }

func (f *fakeNode) Compare(_ context.Context, q compare.Query) (compare.Report, error) {
	return compare.Summarize(nil, q), nil
}

func (*fakeNode) Restart(context.Context) (restart.Record, error) { return restart.Record{}, nil }

func (*fakeNode) Settings() Settings {
	return Settings{[]Setting{{Key: "min.insync.replicas", Value: "2", Origin: "brokers"}}}
}

func (*fakeNode) Check(context.Context) (Checked, error) {
	return Checked{Findings: []Finding{{Level: "ok", Item: "brokers", Detail: "3 registered: 1, 2, 3"}}}, nil
}

func (*fakeNode) SaveRestart(context.Context, restart.Record) error { return nil }

func (*fakeNode) Timeline(now time.Time, minutes, step int) timeline.Series {
	return new(timeline.Day).Last(now, minutes, step)
}

func (*fakeNode) AnswerWith(Answerer)                                       {}
func (*fakeNode) Active(bool) (*Peer, error)                                { return nil, nil }
func (*fakeNode) Pass(context.Context, []byte, bool) (io.ReadCloser, error) { return nil, ErrNoRelay }
func (*fakeNode) RecordUnanswered(string, Request, time.Time, error)        {}
func (*fakeNode) IsOpen() bool                                              { return true }
func (*fakeNode) PublicKey() string                                         { return "" }
func (*fakeNode) Identity() Identity                                        { return Identity{} }
func (*fakeNode) Busy() bool                                                { return false }
func (*fakeNode) TakeTurn(context.Context) (func(), error)                  { return func() {}, nil }
func (*fakeNode) MeasureLoad(context.Context)                               {}
func (*fakeNode) Publish(*verdict.Report)                                   {}

func (f *fakeNode) Role() (string, error) { return f.st.Instance.Role, f.statErr }

// AddCluster leaves the status as the test has set it.
func (f *fakeNode) AddCluster(_ context.Context, st *Status) error {
	*st = f.st
	return nil
}

func (f *fakeNode) SnapshotFor(ctx context.Context, _ []int32) (*snapshot.Document, error) {
	return f.Snapshot(ctx, nil)
}

func (f *fakeNode) Partitions(ctx context.Context, states []snapshot.PartitionState, limit int) (*snapshot.PartitionList, error) {
	d, err := f.Snapshot(ctx, nil)
	if err != nil {
		return nil, err
	}
	return d.ListPartitions(states, limit), nil
}

func (f *fakeNode) Problems(ctx context.Context, limit int, unasked string) verdict.Report {
	d, err := f.Snapshot(ctx, nil)
	if err != nil {
		return verdict.Report{Impact: verdict.Unknown, Summary: cmp.Or(unasked, err.Error())}
	}
	return verdict.Judge(&verdict.Facts{Now: d.Taken, ClusterID: d.ClusterID, Cluster: d}, limit)
}

func (f *fakeNode) Events(ctx context.Context, filter entry.Filter, local bool) (entry.EventList, error) {
	all := filter
	all.Limit = 0
	a, err := f.History(ctx, all, local)
	events := filter.Cut(entry.Events(a.Entries))
	return entry.EventList{Events: events, Journals: a.Journals, Unreached: a.Unreached, Missing: a.Missing, Gone: a.Gone}, err
}

package check

import (
	"context"
	"errors"
	"fmt"
	"time"

	"baton/admin"
	"baton/config"
	"baton/explain/problems"
	"baton/internal/status"
	"baton/planner"
	"baton/snapshot"
	"baton/zkstore"
)

// RecordReader is a Reader that also has the topics' configurations, and what Batons have recorded.
type RecordReader interface {
	Records() *zkstore.Session
}

// verdict judges what was read from ZooKeeper without a running Baton.
func verdict(ctx context.Context, c *config.Config, r Reader, st *admin.Status, read *planner.Claimed) (*problems.Report, error) {
	f := problems.Facts{Now: time.Now(), ClusterName: c.ClusterName, Brokers: map[int32]problems.BrokerFacts{}, Work: st.InProgress, Control: control(st)}
	for _, b := range st.BadZnodes {
		f.Invalid = append(f.Invalid, b.Path+": "+b.Reason)
	}
	configs := snapshot.Facts{Taken: f.Now, Claimed: f.Now, Watching: true}
	more, hasRecords := r.(RecordReader)
	if hasRecords {
		if err := errors.Join(readConfigs(ctx, more.Records(), read.Topics, &configs), readRecords(ctx, more.Records(), st, &f)); err != nil {
			return nil, err
		}
	}
	mem, _ := planner.Watched(read)
	f.Cluster = snapshot.Make(mem, configs)
	if hasRecords {
		if err := addJob(ctx, more.Records(), st, &f); err != nil {
			return nil, err
		}
	}
	return new(problems.Judge(&f, 0)), nil
}

// addJob adds the job and the throttles to the facts, and the job to the status.
func addJob(ctx context.Context, s *zkstore.Session, st *admin.Status, f *problems.Facts) error {
	throttled, err := s.ReadThrottled(ctx, false)
	if err != nil {
		return err
	}
	f.Throttles = problems.ThrottlesOf(throttled.Brokers, throttled.Topics)
	j, err := s.ReadJob(ctx)
	if errors.Is(err, zkstore.ErrInvalid) {
		f.Invalid, err = append(f.Invalid, err.Error()), nil
	}
	if j == nil {
		return err
	}
	d := f.Cluster
	d.AddSteps(j)
	d.Job = d.ProgressOf(j, st.Holder != nil && st.Holder.Kind == admin.HolderBaton)
	d.Job.Throttles = throttled.CountOf(j)
	status.AddJob(st, d.Job)
	return nil
}

func control(st *admin.Status) *problems.Control {
	const stopped = "no Baton answers on this host"
	c := &problems.Control{Self: st.Instance.Name, SelfID: st.Instance.ID, Held: st.Hold != nil, Waits: stopped, Unasked: stopped,
		Batons: []problems.Baton{}, ZooKeeper: admin.Ensemble(st.ZooKeeper.Servers)}
	if h := st.Holder; h != nil {
		if c.Active, c.Since = fmt.Sprint("broker ", h.ID), h.Since; h.Kind == admin.HolderBaton {
			c.Active = h.Instance
		}
	}
	for _, m := range st.Members {
		c.Batons = append(c.Batons, problems.Baton{ID: m.ID, Name: m.Name, Host: m.Host, Active: st.Holder != nil && st.Holder.ID == m.ID})
	}
	return c
}

func readConfigs(ctx context.Context, s *zkstore.Session, topics []planner.TopicRead, f *snapshot.Facts) error {
	var want zkstore.FactsWanted
	for _, t := range topics {
		want.Topics = append(want.Topics, t.Name)
	}
	facts, err := s.ReadFacts(ctx, want)
	f.Defaults, f.Config = snapshot.Config(facts.Defaults), map[string]snapshot.Config{}
	for i, name := range want.Topics {
		f.Config[name] = snapshot.Config(facts.Topics[i])
	}
	return err
}

func readRecords(ctx context.Context, s *zkstore.Session, st *admin.Status, f *problems.Facts) error {
	lost, lossErr := s.ReadLosses(ctx)
	for _, l := range lost.List {
		f.Losses = append(f.Losses, problems.Loss(l))
	}
	f.MoreLosses = lost.Incomplete
	hosts, hostErr := s.ReadHosts(ctx)
	for id, h := range hosts {
		f.Brokers[id] = problems.BrokerFacts{Host: h.Name, Rack: h.Rack}
	}
	taken, takenErr := s.TakenOver(ctx)
	f.Control.ReplacedByBroker = taken && st.Holder != nil && st.Holder.Kind == admin.HolderBroker && st.Hold == nil && st.Migration == ""
	for _, err := range []error{lossErr, hostErr, takenErr} {
		if errors.Is(err, zkstore.ErrInvalid) {
			f.Invalid = append(f.Invalid, err.Error())
		} else if err != nil {
			return err
		}
	}
	return nil
}

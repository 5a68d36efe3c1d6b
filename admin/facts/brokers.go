package facts

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/admin/facts/brokerview"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/cluster"
	"baton/cluster/stall"
	"baton/config"
	"baton/controller/planner"
	"baton/kafka/wire"
)

// This file has the second source: what the brokers say.

// KRaftHasRole is why ZooKeeper is not the source during and after a migration.
const KRaftHasRole = "a KRaft controller has the role"

// Answer is what a broker has said about itself.
type Answer struct {
	ID       int32
	Fetch    int16             // the highest version of that request; 0: it has not answered
	Settings map[string]string // the effective ones; nil: it has not shown them
}

// AddAnswers is for a source that has just asked the brokers, so their values include all dynamic ones.
func (s *Source) AddAnswers(answers []Answer, controller snapshot.Controller) {
	s.StrictMinISR, s.Lenient = false, nil
	var settings []config.Answer
	for _, a := range answers {
		if a.Fetch > 0 || a.Settings != nil {
			settings = append(settings, config.Answer{Broker: a.ID, Values: a.Settings})
		}
		if wire.StrictMinISR(a.Fetch) {
			s.StrictMinISR = true
		} else if a.Fetch > 0 {
			s.Lenient = append(s.Lenient, a.ID)
		}
	}
	s.Follow(settings, controller)
}

// fromBrokers reports whether the brokers are the source.
func (s *Source) fromBrokers() bool {
	return s.Term == nil && (s.NoZooKeeper != "" || UnderKRaft(s.Role))
}

// collectFromBrokers is Collect with the brokers as the source.
func (s Source) collectFromBrokers(ctx context.Context, sel Selection) (c Cluster, _ error) {
	why, start := cmp.Or(s.NoZooKeeper, KRaftHasRole), time.Now()
	reading, cancel := context.WithTimeout(ctx, s.ReadWait)
	defer cancel()
	v, err := s.Brokers(reading)
	if err != nil {
		return c, NoBrokersError(why, err)
	}
	holder := snapshot.Controller{Kind: v.Controller}
	if UnderKRaft(s.Role) {
		holder = Holder(s.Role)
	} else if v.ControllerID >= 0 {
		holder.Holder = &v.ControllerID
	}
	var answers []Answer
	for _, n := range v.Brokers {
		answers = append(answers, Answer{ID: n.ID, Fetch: n.Versions[kmsg.Fetch.Int16()], Settings: n.Settings})
	}
	s.AddAnswers(answers, holder)
	mem, _ := planner.Watched(s.asWatched(v.Cluster(sel.Only)))
	f := s.newFacts(sel)
	if f.Doubt, f.Unread = "", ""; f.Migration == "" && v.Migrating {
		f.Migration = "brokers that use ZooKeeper take part in it"
	}
	found := directOf(v).ask(reading, &mem, s.transactions, v.Reread)
	if sel.Unhealthy && sel.Stopping == nil && !s.StrictMinISR { // monitoring must not make the brokers read all settings
		filter := &healthFilter{replicas: 1, leaders: found}
		for i := range mem.Topics {
			filter.trim(mem.Image, &mem.Topics[i])
		}
		c.Healthy = filter.left
	}
	if err := addFacts(reading, v, mem, &f, sel); err != nil {
		f.Unread = err.Error()
	}
	logged, measured := s.Logged()
	hidden := v.FindHidden(reading, logged, measured)
	f.Taken, f.Took, f.ClusterID = time.Now(), time.Since(start), v.ClusterID
	c.Document, c.Registered, c.view = snapshot.Make(mem, f), mem.Image.Brokers(), v
	addLeaders(c.Document, &found, "")
	c.Controller.Kind, c.Controller.Holder, c.BrokersOnly, c.Missing = holder.Kind, holder.Holder, why, v.Unknown
	for _, n := range v.Brokers {
		if n.SettingsErr != nil && !s.Config.States(config.MinISRKey) { // this source does not even have the dynamic default
			c.Static.Assumed = fmt.Sprintf("broker %d: %v", n.ID, n.SettingsErr)
		}
	}
	c.Quorum = v.Quorum
	s.addLoad(c.Document, !sel.Unhealthy && !hidden) // the log of a hidden topic is no leftover
	return c, nil
}

// NoBrokersError is the error if neither source can be used. why says it for ZooKeeper.
func NoBrokersError(why string, err error) error {
	return admin.Unreachable("only the brokers can show the cluster, because %s, and they cannot be asked: %w", why, err)
}

// addView replaces what a process has concluded from ZooKeeper with what the brokers have said.
func (c *Cluster) addView(f *verdict.Facts, v *brokerview.View) {
	f.Stalls = stall.Findings{}
	if f.Control != nil {
		f.Control.Active = c.Controller.HolderName()
	}
	for id, b := range f.Brokers {
		f.Brokers[id] = verdict.BrokerFacts{Host: b.Host, Rack: b.Rack, WasFull: b.WasFull}
	}
	for _, n := range v.Brokers {
		failure := ""
		if n.Err != nil {
			failure = n.Err.Error()
		}
		f.Brokers[n.ID] = c.Asked(n.Broker, failure)
	}
}

// Asked returns the facts about a broker that was asked once. failure is why it has not answered, "" if it has.
func (c *Cluster) Asked(b cluster.Broker, failure string) verdict.BrokerFacts {
	known := verdict.BrokerFacts{Rack: b.Rack}
	if len(b.Endpoints) > 0 {
		known.Host = b.Endpoints[0].Host
	}
	if failure != "" {
		known.Silent, known.Why, known.New = c.Taken, failure, verdict.Failure{Since: c.Taken, Why: failure}
	}
	if info := c.Broker(b.ID); info != nil {
		known.FailedDir = slices.ContainsFunc(info.LogDirs, func(dir snapshot.LogDir) bool { return dir.Error != "" })
	}
	return known
}

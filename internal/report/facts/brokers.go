package facts

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/cluster"
	"baton/explain/problems"
	"baton/internal/model/stall"
	"baton/internal/report/brokerview"
	"baton/planner"
	"baton/snapshot"
	"baton/wire"
)

// This file has the second source: what the brokers say.

// KRaftHasRole is why ZooKeeper is not the source during and after a migration.
const KRaftHasRole = "a KRaft controller has the role"

const minISRKey, uncleanKey = "min.insync.replicas", "unclean.leader.election.enable"

func (s *Source) isNamed(setting string) bool { return s.Named != nil && s.Named(setting) }

// Answer is what a broker has said about itself.
type Answer struct {
	ID       int32
	Fetch    int16             // the highest version of that request; 0: it has not answered
	Settings map[string]string // the effective ones; nil: it has not shown them
}

// AddAnswers lets the brokers' own values replace all defaults. The highest min.insync.replicas counts, because each broker may lead.
// Unclean elections are the controller's choice; if that is no broker, one that allows them counts. A setting in Source.Named counts only
// if it is the more cautious one, because a broker's file lacks the dynamic values.
func (s *Source) AddAnswers(answers []Answer, controller snapshot.Controller) {
	s.StrictMinISR, s.Lenient, s.effective = false, nil, snapshot.Config{}
	decides := func(a Answer) bool {
		return a.Settings != nil && controller.Holder != nil && a.ID == *controller.Holder
	}
	anyDecides, e := slices.ContainsFunc(answers, decides), &s.effective
	for _, a := range answers {
		n, err := strconv.ParseInt(a.Settings[minISRKey], 10, 32)
		if err == nil && (!s.isNamed(minISRKey) || int32(n) >= s.Settings.MinISR) && (e.MinISR == nil || int32(n) > *e.MinISR) {
			e.MinISR, s.Settings.MinISR = new(int32(n)), int32(n)
		}
		value, shown := a.Settings[uncleanKey]
		if allows := strings.EqualFold(value, "true"); shown && (allows || !s.isNamed(uncleanKey)) && (decides(a) || !anyDecides) {
			e.Unclean = new(allows || e.Unclean != nil && *e.Unclean)
			s.Settings.UncleanElection = *e.Unclean
		}
		if wire.StrictMinISR(a.Fetch) {
			s.StrictMinISR = true
		} else if a.Fetch > 0 {
			s.Lenient = append(s.Lenient, a.ID)
		}
	}
}

// LacksMinISR says so if a broker has shown its settings, but no min.insync.replicas, and is "" otherwise. A proxy may leave out keys.
func LacksMinISR(broker int32, settings map[string]string) string {
	if _, err := strconv.ParseInt(settings[minISRKey], 10, 32); err == nil || settings == nil {
		return ""
	}
	return fmt.Sprintf("the settings of broker %d have no number for it", broker)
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
	found := directOf(v).ask(reading, &mem, v.Reread)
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
		if n.SettingsErr != nil && !s.isNamed(minISRKey) { // this source does not even have the dynamic default
			c.Static.Assumed = fmt.Sprintf("broker %d: %v", n.ID, n.SettingsErr)
		} else if !s.isNamed(minISRKey) {
			c.Static.Assumed = cmp.Or(c.Static.Assumed, LacksMinISR(n.ID, n.Settings))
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
func (c *Cluster) addView(f *problems.Facts, v *brokerview.View) {
	f.Stalls = stall.Findings{}
	if f.Control != nil {
		f.Control.Active = c.Controller.HolderName()
	}
	for id, b := range f.Brokers {
		f.Brokers[id] = problems.BrokerFacts{Host: b.Host, Rack: b.Rack, WasFull: b.WasFull}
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
func (c *Cluster) Asked(b cluster.Broker, failure string) problems.BrokerFacts {
	known := problems.BrokerFacts{Rack: b.Rack}
	if len(b.Endpoints) > 0 {
		known.Host = b.Endpoints[0].Host
	}
	if failure != "" {
		known.Silent, known.Why, known.New = c.Taken, failure, problems.Failure{Since: c.Taken, Why: failure}
	}
	if info := c.Broker(b.ID); info != nil {
		known.FailedDir = slices.ContainsFunc(info.LogDirs, func(dir snapshot.LogDir) bool { return dir.Error != "" })
	}
	return known
}

package planner

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"strings"

	"baton/cluster"
	"baton/internal/ordered"
	"baton/recovery"
)

// topicConfigs is the settings of topics, and their defaults, that elections depend on.
type topicConfigs struct {
	base
	read    map[string]topicConfig // the topic settings that were read last
	fresh   map[string]bool        // the topics whose settings were read for this step
	reading map[string]bool        // topics whose settings are being read
	// uncleanDynamic and minISRDynamic are the cluster's dynamic defaults, nil if there are none. defaultsWritten is when they changed.
	uncleanDynamic  *bool
	minISRDynamic   *int32
	defaultsWritten Millis
}

// topicConfig is the settings of a topic, and when they were read.
type topicConfig struct {
	TopicConfigRead
	at Millis
}

// keepConfigs is how long the settings of a topic are used after they were read. They are watched, so the limit only frees memory and ends
// the use of settings whose watch was lost with an earlier topic of the same name.
const keepConfigs Millis = 60_000

func (cf *topicConfigs) reset(m *Machine) {
	*cf = topicConfigs{base: base{m}, read: map[string]topicConfig{}, fresh: map[string]bool{}, reading: map[string]bool{}}
}

func (cf *topicConfigs) forgetTopic(name string) {
	delete(cf.read, name)
	delete(cf.fresh, name)
	delete(cf.reading, name)
}

// of returns the settings of a topic, if they were read for this step.
func (cf *topicConfigs) of(name string) (c TopicConfigRead, ok bool) {
	if !cf.fresh[name] {
		return c, false
	}
	return cf.read[name].TopicConfigRead, true
}

// kept returns the settings of a topic as they were read last. The event about a change may be on its way, and a change of the brokers may
// have overtaken it. So they are good for a decision to wait or to measure, which that event corrects.
func (cf *topicConfigs) kept(name string) (c topicConfig, ok bool) {
	c, ok = cf.read[name]
	return c, ok && (cf.fresh[name] || cf.m.now-c.at < keepConfigs)
}

// keptSettings is kept without the time.
func (cf *topicConfigs) keptSettings(name string) (TopicConfigRead, bool) {
	c, ok := cf.kept(name)
	return c.TopicConfigRead, ok
}

// endStep is called when all pending partitions are decided. From then on, the settings that were read for them only count as kept.
func (cf *topicConfigs) endStep() {
	if len(cf.fresh) > 0 {
		cf.fresh = map[string]bool{} // clearing a map that was large would stay slow
	}
}

// dynamic returns the cluster's dynamic default of unclean.leader.election.enable, nil if there is none.
func (cf *topicConfigs) dynamic() *bool { return cf.uncleanDynamic }

func (cf *topicConfigs) setDynamic(unclean *bool) { cf.uncleanDynamic = unclean }

// TopicConfigRead is the result of a Plan's read of topic settings. After that it also comes whenever these settings change.
type TopicConfigRead struct {
	Topic   string
	Unclean *bool  // the topic's own unclean.leader.election.enable, nil if not set
	MinISR  *int32 // the topic's own min.insync.replicas, nil if not set
	Age     Millis // time since the settings were written
	Bad     string
}

func (TopicConfigRead) event() {}

// DefaultsChanged has the settings of /config/brokers/<default>, the cluster's dynamic defaults, that elections depend on.
type DefaultsChanged struct {
	Unclean *bool  // unclean.leader.election.enable, nil if not set
	MinISR  *int32 // min.insync.replicas, nil if not set
	Age     Millis // time since the defaults were written
	Bad     string
}

func (DefaultsChanged) event() {}

// uncleanAllowed returns whether a topic allows unclean elections, and the source of that setting. As in Kafka, this is the topic's own setting, else
// the cluster's dynamic default, else the static default. Settings that cannot be parsed do not allow unclean elections.
func (cf *topicConfigs) uncleanAllowed(c TopicConfigRead) (allowed bool, who string) {
	switch {
	case c.Bad != "":
		return false, "the topic's configuration, which cannot be parsed"
	case c.Unclean != nil:
		return *c.Unclean, "the topic's configuration"
	case cf.uncleanDynamic != nil:
		return *cf.uncleanDynamic, "the cluster's dynamic default"
	}
	return cf.uncleanDefault(), "this Baton's configuration"
}

// uncleanDefault returns whether topics without a setting of their own allow unclean elections.
func (cf *topicConfigs) uncleanDefault() bool {
	if cf.uncleanDynamic != nil {
		return *cf.uncleanDynamic
	}
	return cf.m.settings.UncleanElection && len(cf.m.unreadable[scopeDefaults]) == 0
}

// defaultsChanged processes the cluster's dynamic defaults. If they cannot be parsed, unclean elections are not allowed by default.
func (cf *topicConfigs) defaultsChanged(e DefaultsChanged) {
	var bad []Bad
	if e.Bad != "" {
		bad = []Bad{{scopeDefaults, e.Bad}}
	}
	cf.m.setUnreadable(scopeDefaults, bad)
	cf.uncleanDynamic, cf.minISRDynamic, cf.defaultsWritten = e.Unclean, e.MinISR, cf.m.now-e.Age
	if cf.uncleanDefault() {
		cf.m.scheduler.recheckLeaderless()
	}
}

func (cf *topicConfigs) readConfig(topic string) {
	if !cf.reading[topic] {
		cf.reading[topic] = true
		cf.m.plan.Reads = append(cf.m.plan.Reads, Read{TopicConfig: topic})
	}
}

func (cf *topicConfigs) topicConfigRead(c TopicConfigRead) {
	delete(cf.reading, c.Topic)
	if cf.m.image.Topic(c.Topic) == nil {
		return // the topic was deleted meanwhile
	}
	cf.read[c.Topic], cf.fresh[c.Topic] = topicConfig{c, cf.m.now}, true
	var bad []Bad
	if c.Bad != "" {
		bad = []Bad{{scopeConfig + c.Topic, c.Bad}}
	}
	cf.m.setUnreadable(scopeConfig+c.Topic, bad)
	cf.m.scheduler.recheckTopic(c.Topic)
}

// provenCopies returns the least number of replicas that have had each acknowledged record: min.insync.replicas, if that setting is older than the
// ISR. 0: unknown.
func (cf *topicConfigs) provenCopies(topic string, p *cluster.Partition) int {
	c, ok := cf.kept(topic)
	if !ok { // the strategy comes from Baton's own settings, so the topic's were not read
		return 0
	}
	n, changed := cf.m.settings.MinISR, Millis(math.MinInt64)
	switch {
	case c.Bad != "":
		return 0
	case c.MinISR != nil:
		n, changed = *c.MinISR, c.at-c.Age
	case cf.minISRDynamic != nil:
		n, changed = *cf.minISRDynamic, cf.defaultsWritten
	}
	if changed > Millis(p.ISRSince+1)*1000 {
		return 0
	}
	return min(int(n), len(p.VisibleAssignment().Replicas))
}

// minISR returns a topic's min.insync.replicas, at most the number of its replicas. If the settings cannot be parsed, no ISR becomes smaller.
func (cf *topicConfigs) minISR(c TopicConfigRead, p *cluster.Partition) int {
	replicas := len(p.VisibleAssignment().Replicas)
	if c.Bad != "" {
		return replicas
	}
	return min(cf.configuredMinISR(c), replicas)
}

// configuredMinISR returns the value of min.insync.replicas that applies to a topic with valid settings.
func (cf *topicConfigs) configuredMinISR(c TopicConfigRead) int {
	return int(*cmp.Or(c.MinISR, cf.minISRDynamic, &cf.m.settings.MinISR))
}

// keptMinISR is minISR with the kept settings. known is false while they are being read.
func (cf *topicConfigs) keptMinISR(topic string, p *cluster.Partition) (n int, known bool) {
	c, ok := cf.kept(topic)
	if !ok {
		cf.readConfig(topic)
		return 0, false
	}
	return cf.minISR(c.TopicConfigRead, p), true
}

// rereadConfigs reads topic settings again that could not be parsed or read. ZooKeeper allows no watch on a znode that may not be read. It
// also drops the settings that are too old.
func (cf *topicConfigs) rereadConfigs() {
	maps.DeleteFunc(cf.read, func(name string, _ topicConfig) bool { _, ok := cf.kept(name); return !ok })
	for _, scope := range ordered.Keys(cf.m.unreadable) {
		if topic, ok := strings.CutPrefix(scope, scopeConfig); ok {
			cf.readConfig(topic)
		}
	}
}

// strategyOf returns the recovery strategy for a partition of a topic that has lost its ISR, and the setting that it comes from. known is false
// while the topic's settings are being read.
//
// Baton's own setting for the topic takes precedence over all of Kafka's. The topic's settings take precedence over Baton's strategy for the
// cluster.
func (cf *topicConfigs) strategyOf(topic string) (s recovery.Strategy, source string, known bool) {
	s, by := cf.m.settings.Recovery.StrategyFor(topic)
	if by != "" && s != recovery.None {
		return s, fmt.Sprintf("unclean.recovery.strategy.topics (%s=%s)", by, s), true
	}
	c, ok := cf.kept(topic)
	if ok && s != recovery.None && c.Bad == "" && c.Unclean == nil {
		source = fmt.Sprintf("unclean.recovery.strategy=%s", s)
	} else {
		var allowed bool
		allowed, source = cf.uncleanAllowed(c.TopicConfigRead)
		if allowed {
			s = recovery.TakeFirst
		} else {
			s = recovery.None
		}
	}
	if !ok || s == recovery.TakeFirst && !cf.fresh[topic] { // the election follows at once, and cannot be undone
		cf.readConfig(topic)
		return recovery.None, "", false
	}
	return s, source, true
}

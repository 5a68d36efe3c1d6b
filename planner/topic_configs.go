package planner

import (
	"fmt"
	"math"
	"strings"

	"baton/cluster"
	"baton/recovery"
)

// topicConfigs is the settings of topics, and their defaults, that elections depend on.
type topicConfigs struct {
	base
	read    map[string]TopicConfigRead // the topic settings that were read for this step
	reading map[string]bool            // topics whose settings are being read
	// uncleanDynamic and minISRDynamic are the cluster's dynamic defaults, nil if there are none. defaultsWritten is when they changed.
	uncleanDynamic  *bool
	minISRDynamic   *int32
	defaultsWritten Millis
}

func (cf *topicConfigs) reset(m *Machine) {
	*cf = topicConfigs{base: base{m}, read: map[string]TopicConfigRead{}, reading: map[string]bool{}}
}

func (cf *topicConfigs) forgetTopic(name string) { delete(cf.reading, name) }

// of returns the settings of a topic, if they were read for this step.
func (cf *topicConfigs) of(name string) (c TopicConfigRead, ok bool) {
	c, ok = cf.read[name]
	return c, ok
}

// endStep forgets the settings that were read. The next step reads them again.
func (cf *topicConfigs) endStep() { clear(cf.read) }

// dynamic returns the cluster's dynamic default of unclean.leader.election.enable, nil if there is none.
func (cf *topicConfigs) dynamic() *bool { return cf.uncleanDynamic }

func (cf *topicConfigs) setDynamic(unclean *bool) { cf.uncleanDynamic = unclean }

// TopicConfigRead is the result of a Plan's read of topic settings. After that it also comes whenever these settings change.
type TopicConfigRead struct {
	Topic   string
	Unclean *bool  // the topic's own unclean.leader.election.enable, nil if not set
	MinISR  *int32 // its own min.insync.replicas, nil if not set
	Age     Millis // time since the settings were written
	Bad     string
}

func (TopicConfigRead) event() {}

// DefaultsChanged has the settings of /config/brokers/<default>, the cluster's dynamic defaults, that elections depend on.
type DefaultsChanged struct {
	Unclean *bool  // unclean.leader.election.enable, nil if not set
	MinISR  *int32 // min.insync.replicas, nil if not set
	Age     Millis // time since they were written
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
	cf.read[c.Topic] = c
	if cf.m.image.Topic(c.Topic) == nil {
		return // the topic was deleted meanwhile
	}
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
	c, ok := cf.read[topic]
	if !ok { // the strategy comes from Baton's own settings, so the topic's were not read
		return 0
	}
	n, changed := cf.m.settings.MinISR, Millis(math.MinInt64)
	switch {
	case c.Bad != "":
		return 0
	case c.MinISR != nil:
		n, changed = *c.MinISR, cf.m.now-c.Age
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
	n := cf.m.settings.MinISR
	switch {
	case c.Bad != "":
		n = math.MaxInt32
	case c.MinISR != nil:
		n = *c.MinISR
	case cf.minISRDynamic != nil:
		n = *cf.minISRDynamic
	}
	return min(int(n), len(p.VisibleAssignment().Replicas))
}

// rereadConfigs reads topic settings again that could not be parsed or read. ZooKeeper allows no watch on a znode that may not be read.
func (cf *topicConfigs) rereadConfigs() {
	for _, scope := range sortedKeys(cf.m.unreadable) {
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
	c, ok := cf.of(topic)
	if !ok {
		cf.readConfig(topic)
		return recovery.None, "", false
	}
	if s != recovery.None && c.Bad == "" && c.Unclean == nil {
		return s, fmt.Sprintf("unclean.recovery.strategy=%s", s), true
	}
	allowed, source := cf.uncleanAllowed(c)
	if allowed {
		return recovery.TakeFirst, source, true
	}
	return recovery.None, source, true
}

package kernel

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"strings"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/partition/unclean"
)

// TopicConfigs is the settings of topics, and their defaults, that elections depend on.
type TopicConfigs struct {
	base
	read    map[string]topicConfig // the topic settings that were read last
	fresh   map[string]bool        // the topics whose settings were read for this step
	reading map[string]bool        // topics whose settings are being read
	// uncleanDynamic and minISRDynamic are the cluster's dynamic defaults, nil if there are none. defaultsWritten is when they changed.
	uncleanDynamic  *bool
	minISRDynamic   *int32
	defaultsWritten api.Millis
	uncleanOf       map[int32]bool // the brokers' own dynamic values in ZooKeeper
	brokerForbids   bool           // see FollowBrokers
}

// topicConfig is the settings of a topic, and when they were read.
type topicConfig struct {
	api.TopicConfigRead
	at api.Millis
}

// keepConfigs is how long the settings of a topic are used after they were read. They are watched, so the limit only frees memory and ends
// the use of settings whose watch was lost with an earlier topic of the same name.
const keepConfigs api.Millis = 60_000

func (cf *TopicConfigs) Reset(ctx *Context) {
	*cf = TopicConfigs{base: base{ctx: ctx}, read: map[string]topicConfig{}, fresh: map[string]bool{}, reading: map[string]bool{}}
}

func (cf *TopicConfigs) ForgetTopic(name string) {
	delete(cf.read, name)
	delete(cf.fresh, name)
	delete(cf.reading, name)
}

// Of returns the settings of a topic, if they were read for this step.
func (cf *TopicConfigs) Of(name string) (c api.TopicConfigRead, ok bool) {
	if !cf.fresh[name] {
		return c, false
	}
	return cf.read[name].TopicConfigRead, true
}

// kept returns the settings of a topic as they were read last. The event about a change may be on its way, and a change of the brokers may
// have overtaken it. So they are good for a decision to wait or to measure, which that event corrects.
func (cf *TopicConfigs) kept(name string) (c topicConfig, ok bool) {
	c, ok = cf.read[name]
	return c, ok && (cf.fresh[name] || cf.ctx.Now-c.at < keepConfigs)
}

// KeptSettings returns the settings of a topic as they were read last. A change may be on its way, so nothing irreversible may depend on
// them.
func (cf *TopicConfigs) KeptSettings(name string) (api.TopicConfigRead, bool) {
	c, ok := cf.kept(name)
	return c.TopicConfigRead, ok
}

// EndStep is called when all pending partitions are decided. From then on, the settings that were read for them only count as kept.
func (cf *TopicConfigs) EndStep() {
	if len(cf.fresh) > 0 {
		cf.fresh = map[string]bool{} // clearing a map that was large would stay slow
	}
}

// Dynamic returns the cluster's dynamic default of unclean.leader.election.enable, nil if there is none.
func (cf *TopicConfigs) Dynamic() *bool { return cf.uncleanDynamic }

func (cf *TopicConfigs) SetDynamic(unclean *bool) { cf.uncleanDynamic = unclean }

// uncleanAllowed returns whether a topic allows unclean elections, and the source of that setting. As in Kafka, this is the topic's own
// setting, else the cluster's dynamic default, else the brokers'. Settings that are unknown or cannot be parsed allow none.
func (cf *TopicConfigs) uncleanAllowed(c api.TopicConfigRead) (allowed bool, who string) {
	switch {
	case c.Bad != "":
		return false, "the topic's configuration, which cannot be parsed"
	case c.Unclean != nil:
		return *c.Unclean, "the topic's configuration"
	case cf.uncleanDynamic != nil && !cf.ctx.Settings.UncleanFixed && !cf.brokerForbids:
		return cf.uncleanDefault(), "the cluster's dynamic default"
	}
	return cf.uncleanDefault(), "the brokers' settings"
}

// uncleanDefault returns whether topics without a setting of their own allow unclean elections.
func (cf *TopicConfigs) uncleanDefault() bool {
	s := &cf.ctx.Settings
	return s.Unclean(cf.uncleanDynamic) && (s.UncleanFixed || len(cf.ctx.Unreadable[ScopeDefaults]) == 0) &&
		!cf.ctx.BrokerSettings.Incomplete() && !cf.brokerForbids
}

// DefaultsChanged processes the cluster's dynamic defaults. If they cannot be parsed, unclean elections are not allowed by default.
func (cf *TopicConfigs) DefaultsChanged(e api.DefaultsChanged) {
	var bad []api.Bad
	if e.Bad != "" {
		bad = []api.Bad{{Path: ScopeDefaults, Reason: e.Bad}}
	}
	cf.ctx.SetUnreadable(ScopeDefaults, bad)
	cf.uncleanDynamic, cf.uncleanOf, cf.minISRDynamic, cf.defaultsWritten = e.Unclean, e.UncleanOf, e.MinISR, cf.ctx.Now-e.Age
	cf.FollowBrokers()
	cf.EndStep() // a topic may have got a false of its own since it was read
	cf.RecheckIfUnclean()
}

// FollowBrokers finds out whether ZooKeeper forbids unclean elections for a registered broker: by a false of its own, or by what it
// inherits without the true that it has reported. Brokers report such a change later than Baton learns of those that follow it, so their
// answers alone could allow an election that the settings have allowed at no moment. It reports whether the last of them has stopped.
func (cf *TopicConfigs) FollowBrokers() (ended bool) {
	forbids := false
	for id, allows := range cf.uncleanOf {
		forbids = forbids || !allows && cf.ctx.Image.Broker(id) != nil
	}
	if a := cf.ctx.Settings.Answers; a != nil {
		for id, inFile := range a.OwnUnclean {
			inherits := *cmp.Or(cf.uncleanDynamic, &inFile) && len(cf.ctx.Unreadable[ScopeDefaults]) == 0
			forbids = forbids || !cf.uncleanOf[id] && !inherits
		}
	}
	ended, cf.brokerForbids = cf.brokerForbids && !forbids, forbids
	return ended
}

// RecheckIfUnclean has the offline partitions decided again if unclean elections are allowed by default.
func (cf *TopicConfigs) RecheckIfUnclean() {
	if cf.uncleanDefault() {
		cf.ctx.Scheduler.RecheckLeaderless()
	}
}

// ReadConfig has the settings of a topic read, unless a read is in flight. Its partitions are decided again afterwards.
func (cf *TopicConfigs) ReadConfig(topic string) {
	if !cf.reading[topic] {
		cf.reading[topic] = true
		cf.ctx.Plan.Reads = append(cf.ctx.Plan.Reads, api.Read{TopicConfig: topic})
	}
}

// TopicConfigRead keeps the settings of a topic, and has its partitions decided while they count as fresh.
func (cf *TopicConfigs) TopicConfigRead(c api.TopicConfigRead) {
	delete(cf.reading, c.Topic)
	if cf.ctx.Image.Topic(c.Topic) == nil {
		return // the topic was deleted meanwhile
	}
	cf.read[c.Topic], cf.fresh[c.Topic] = topicConfig{c, cf.ctx.Now}, true
	var bad []api.Bad
	if c.Bad != "" {
		bad = []api.Bad{{Path: ScopeConfig + c.Topic, Reason: c.Bad}}
	}
	cf.ctx.SetUnreadable(ScopeConfig+c.Topic, bad)
	cf.ctx.Scheduler.RecheckTopic(c.Topic)
}

// ProvenCopies returns the least number of replicas that have had each acknowledged record: min.insync.replicas, if that setting is older
// than the ISR. 0: unknown.
func (cf *TopicConfigs) ProvenCopies(topic string, p *cluster.Partition) int {
	c, ok := cf.kept(topic)
	if !ok { // the strategy comes from Baton's own settings, so the topic's were not read
		return 0
	}
	n, changed := cf.ctx.Settings.MinISR, api.Millis(math.MinInt64)
	switch {
	case c.Bad != "":
		return 0
	case c.MinISR != nil:
		n, changed = *c.MinISR, c.at-c.Age
	case cf.minISRDynamic != nil:
		n, changed = cf.ctx.BrokerSettings.proven(*cf.minISRDynamic, cf.defaultsWritten)
	default:
		n, changed = cf.ctx.BrokerSettings.proven(n, changed)
	}
	if changed > api.Millis(p.ISRSince+1)*1000 {
		return 0
	}
	return min(int(n), len(p.VisibleAssignment().Replicas))
}

// MinISR returns a topic's min.insync.replicas, at most the number of its replicas. If it is unknown, no ISR becomes smaller.
func (cf *TopicConfigs) MinISR(c api.TopicConfigRead, p *cluster.Partition) int {
	replicas := len(p.VisibleAssignment().Replicas)
	if !cf.KnowsMinISR(c) {
		return replicas
	}
	return min(cf.ConfiguredMinISR(c), replicas)
}

// KnowsMinISR reports whether a topic's settings are valid, and have min.insync.replicas unless a broker has reported its default.
func (cf *TopicConfigs) KnowsMinISR(c api.TopicConfigRead) bool {
	return c.Bad == "" && (c.MinISR != nil || !cf.ctx.BrokerSettings.Unknown())
}

// ConfiguredMinISR returns the value of min.insync.replicas that applies to a topic, if KnowsMinISR.
func (cf *TopicConfigs) ConfiguredMinISR(c api.TopicConfigRead) int {
	if c.MinISR != nil {
		return int(*c.MinISR)
	}
	return int(cf.ctx.Settings.MinInsync(cf.minISRDynamic))
}

// KeptMinISR returns a partition's min.insync.replicas by the settings that were read last. If there are none, it has them read, and
// hasSettings is false.
func (cf *TopicConfigs) KeptMinISR(topic string, p *cluster.Partition) (n int, hasSettings bool) {
	c, ok := cf.kept(topic)
	if !ok {
		cf.ReadConfig(topic)
		return 0, false
	}
	return cf.MinISR(c.TopicConfigRead, p), true
}

// RereadConfigs reads topic settings again that could not be parsed or read. ZooKeeper allows no watch on a znode that may not be read. It
// also drops the settings that are too old.
func (cf *TopicConfigs) RereadConfigs() {
	maps.DeleteFunc(cf.read, func(name string, _ topicConfig) bool { _, ok := cf.kept(name); return !ok })
	for _, scope := range ordered.Keys(cf.ctx.Unreadable) {
		if topic, ok := strings.CutPrefix(scope, ScopeConfig); ok {
			cf.ReadConfig(topic)
		}
	}
}

// StrategyOf returns the recovery strategy for a partition of a topic that has lost its ISR, and the setting that it comes from.
// hasSettings is false while the topic's settings are being read.
//
// Baton's own setting for the topic takes precedence over all of Kafka's. The topic's settings take precedence over Baton's strategy for
// the cluster.
func (cf *TopicConfigs) StrategyOf(topic string) (s unclean.Strategy, source string, hasSettings bool) {
	if s, source, hasSettings = cf.KeptStrategy(topic); !hasSettings {
		cf.ReadConfig(topic)
	}
	return s, source, hasSettings
}

// KeptStrategy returns a topic's recovery strategy and its source by the precedence of StrategyOf, but starts no read. hasSettings is false
// without the topic's settings, and also if they allow an unclean election at once but were not read for this step.
func (cf *TopicConfigs) KeptStrategy(topic string) (s unclean.Strategy, source string, hasSettings bool) {
	s, by := cf.ctx.Settings.Recovery.StrategyFor(topic)
	if by != "" && s != unclean.None {
		return s, fmt.Sprintf("unclean.recovery.strategy.topics (%s=%s)", by, s), true
	}
	c, ok := cf.kept(topic)
	if ok && s != unclean.None && c.Bad == "" && c.Unclean == nil {
		source = fmt.Sprintf("unclean.recovery.strategy=%s", s)
	} else {
		var allowed bool
		allowed, source = cf.uncleanAllowed(c.TopicConfigRead)
		if allowed {
			s = unclean.TakeFirst
		} else {
			s = unclean.None
		}
	}
	if !ok || s == unclean.TakeFirst && !cf.fresh[topic] { // the election follows at once, and cannot be undone
		return unclean.None, "", false
	}
	return s, source, true
}

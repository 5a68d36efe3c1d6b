package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"baton/cluster"
	"baton/config"
	"baton/internal/base/ordered"
	"baton/internal/base/phrase"
)

// API keys and versions of control requests.
const (
	apiLeaderAndISR = 4
	// leaderAndISR24 is the highest LeaderAndIsr version of Kafka 2.4, the oldest supported release.
	leaderAndISR24 = 4
)

func (e *evaluation) registrations() {
	ids := e.brokerIDs(func(b Broker) bool { return !b.Baton && !b.Persistent })
	if len(ids) == 0 {
		e.add(Warn, "brokers", "start the brokers, then check again", "no broker is registered")
	} else {
		e.add(OK, "brokers", "", "%d registered: %s", len(ids), joinFirst(ids))
	}
	for _, id := range e.brokerIDs(func(b Broker) bool { return b.Persistent }) {
		e.add(Fail, "/brokers/ids/"+id, "delete it with zookeeper-shell, and then start or restart the broker",
			"is persistent, as after a copy of ZooKeeper: no session holds it, so it never expires, and broker %s cannot register", id)
	}
	for _, b := range e.BadBrokers {
		e.add(Fail, b.Path, "restart this broker: otherwise, Baton treats it as offline after a takeover", "invalid registration: %s", b.Reason)
	}
}

// brokers checks that each broker is reachable on the controller's listener, and uses ZooKeeper.
func (e *evaluation) brokers() {
	listener := e.Config.ControllerListener()
	for _, b := range e.Brokers {
		item := fmt.Sprintf("broker %d", b.ID)
		switch {
		case b.Baton, b.TokenErr != "": // see token
		case b.Persistent && b.Err != "": // see registrations
		case e.OnlyCluster && b.Explained:
			e.add(Warn, item, "", "not checked: %s", b.Err)
		case e.OnlyCluster && (b.Addr == "" || b.Err != ""):
			e.add(Warn, item, "if its listeners use TLS or SASL, set --command-config; otherwise check the network", "not checked: %s",
				cmp.Or(b.Err, "it has no listener with the command's security.protocol"))
		case b.Addr == "":
			e.add(Fail, item, "set inter.broker.listener.name or control.plane.listener.name to the brokers' value",
				"has no endpoint on listener %s, only on %s", listener, joinFirst(phrase.Each(b.Endpoints, func(x cluster.Endpoint) string { return x.Listener })))
		case b.Err != "":
			fix := "make sure that this host can connect to every broker"
			if b.Explained {
				fix = ""
			}
			e.add(Fail, item, fix, "cannot connect to %s (%s): %s", b.Addr, listener, b.Err)
		case isKRaft(b):
			e.add(Fail, item, "Baton supports only brokers that use ZooKeeper", "%s is in KRaft mode", b.Addr)
		case b.Migrating():
			e.add(Fail, item, "finish the migration, or roll it back and restart the brokers without the setting; until then, no Baton claims the role", "zookeeper.metadata.migration.enable=true: the broker is configured to migrate to KRaft")
		case b.APIs[apiLeaderAndISR].Max < leaderAndISR24:
			e.add(Warn, item, "use Kafka 2.4 to 3.9", "%s supports LeaderAndIsr only up to version %d: it is older than 2.4", b.Addr, b.APIs[apiLeaderAndISR].Max)
		case b.Denied: // the missing permission is reported by access()
			e.add(Warn, item, "", "%s is reachable, but does not show its settings to Baton", b.Addr)
		case b.ConfErr != "":
			e.add(Warn, item, "compare the settings manually", "%s is reachable, but its settings cannot be read: %s", b.Addr, b.ConfErr)
		default:
			e.add(OK, item, "", "%s is reachable on %s, inter.broker.protocol.version %s", b.Addr, listener, b.Configs["inter.broker.protocol.version"])
		}
	}
}

// racks checks that all brokers have a rack, or none. Otherwise, neither Baton nor Kafka's own controller can assign replicas.
func (e *evaluation) racks() {
	with := e.brokerIDs(func(b Broker) bool { return !b.Baton && b.HasRack })
	without := e.brokerIDs(func(b Broker) bool { return !b.Baton && !b.HasRack })
	if len(with) > 0 && len(without) > 0 {
		e.add(Warn, "broker.rack", "set broker.rack on all brokers or on none", "brokers %s have a rack, brokers %s have none: replicas cannot be assigned automatically, so topics need a manual assignment and partitions cannot be added",
			joinFirst(with), joinFirst(without))
	}
}

func isKRaft(b Broker) bool {
	_, controlled := b.APIs[apiLeaderAndISR]
	return !controlled || b.Configs["process.roles"] != ""
}

// protocols compares Baton's inter.broker.protocol.version with the lowest one of the brokers, which limits what a controller may write and send.
func (e *evaluation) protocols() {
	const key = "inter.broker.protocol.version"
	byVersion := map[string][]string{}
	lowest, known := config.LatestIBP, false
	for _, b := range e.Brokers {
		text, ok := b.Configs[key]
		if !ok {
			continue
		}
		v, err := config.ParseIBP(text)
		if err != nil {
			e.add(Fail, key, "", "broker %d has %q, which no Kafka release with ZooKeeper supports", b.ID, text)
			continue
		}
		byVersion[v.String()] = append(byVersion[v.String()], fmt.Sprint(b.ID))
		lowest, known = min(lowest, v), true
	}
	if !known {
		return
	}
	ours := e.Config.InterBrokerProtocol
	if len(byVersion) > 1 {
		parts := phrase.Each(ordered.Keys(byVersion), func(v string) string { return v + " on " + joinFirst(byVersion[v]) })
		e.add(Warn, key, "finish the rolling upgrade before the takeover", "the brokers have different versions: %s", strings.Join(parts, "; "))
	}
	switch {
	case !e.Config.Given(key):
		e.add(OK, key, "", "%v, the lowest version of the brokers, because it is not set for Baton", lowest)
	case ours > lowest:
		e.add(Fail, key, "set "+key+"="+lowest.String()+" for Baton", "Baton has %v, the lowest version of a broker is %v, which does not support Baton's requests", ours, lowest)
	case ours < lowest:
		e.add(Warn, key, "set "+key+"="+lowest.String()+" for Baton", "Baton has %v, the lowest version of a broker is %v: newer features would be missing", ours, lowest)
	default:
		e.add(OK, key, "", "%v on Baton, and as the lowest version of the brokers", ours)
	}
}

// settings compares the controller's settings with the brokers', and looks for broker settings that Baton does not support.
func (e *evaluation) settings() {
	e.differences()
	e.fewerServers()
	e.ownUncleanSetting()
	e.policy()
	e.authorizers()
	e.protection()
	e.brokersPolicy()
}

const uncleanKey = "unclean.leader.election.enable"

// ownUncleanSetting reports a dynamic setting that counts only while its broker is the controller.
func (e *evaluation) ownUncleanSetting() {
	for value, ids := range e.brokersBy(func(b Broker) (string, bool) { return b.Configs[uncleanKey], b.dynamic[uncleanKey].own }) {
		e.add(Warn, uncleanKey, "delete it with kafka-configs, or set it with --entity-default, which Baton follows",
			"brokers %s have a dynamic value of their own, %q, which has no effect while Baton is the controller", ids, value)
	}
}

func (e *evaluation) brokersPolicy() {
	for class, ids := range e.brokersBy(func(b Broker) (string, bool) { return b.Configs[policyKey], isSet(b.Configs[policyKey]) }) {
		e.add(Fail, policyKey, "remove the setting, or keep the controller role on the brokers", "%s on brokers %s: %s", class, ids, createPolicyIgnored)
	}
}

const policyKey = "create.topic.policy.class.name"

// Baton cannot run the policy for new topics, so it would create topics that the policy rejects. The policy for configuration changes
// (alter.config.policy.class.name) still applies: Baton forwards such requests to a broker, which runs it.
const createPolicyIgnored = "the policy is not applied to topics created through Baton, because it is a Java class"

// policy checks Baton's own configuration for a policy; settings checks the brokers'.
func (e *evaluation) policy() {
	if class := e.Config.CreateTopicPolicy; isSet(class) {
		e.add(Fail, policyKey, "remove the setting, or keep the controller role on the brokers", "%s in Baton's own configuration: %s", class, createPolicyIgnored)
	}
}

func isSet(v string) bool { return strings.TrimSpace(v) != "" }

// differences reports the cluster-wide settings that differ between Baton and a broker.
func (e *evaluation) differences() {
	type value struct{ ours, theirs string }
	where := map[string]map[value][]string{}
	compared := 0
	for _, b := range e.Brokers {
		if b.Configs == nil {
			continue
		}
		compared++
		for _, d := range e.Config.CompareWithBroker(b.Static()) {
			if d.Key == "inter.broker.protocol.version" {
				continue // checked by protocols()
			}
			if where[d.Key] == nil {
				where[d.Key] = map[value][]string{}
			}
			v := value{d.Ours, d.Theirs}
			where[d.Key][v] = append(where[d.Key][v], fmt.Sprint(b.ID))
		}
	}
	for _, key := range ordered.Keys(where) {
		for _, v := range slices.SortedFunc(maps.Keys(where[key]), func(a, b value) int { return strings.Compare(a.theirs, b.theirs) }) {
			e.add(Warn, key, "set "+key+"="+v.theirs+" for Baton", "Baton has %q, brokers %s have %q", v.ours, joinFirst(where[key][v]), v.theirs)
		}
	}
	if compared > 0 && len(where) == 0 {
		e.add(OK, "settings", "", "Baton has the same cluster-wide settings as the brokers")
	}
}

package check

import (
	"cmp"
	"fmt"
	"strings"

	"baton/cluster"
	"baton/config"
	"baton/internal/ordered"
	"baton/internal/phrase"
)

// API keys and versions of control requests.
const (
	apiLeaderAndISR = 4
	// leaderAndISR24 is the highest LeaderAndIsr version of Kafka 2.4, the oldest supported release.
	leaderAndISR24 = 4
)

func (e *evaluation) registrations() {
	ids := e.brokerIDs(func(b Broker) bool { return !b.Baton && !b.Persistent })
	switch {
	case len(ids) > 0:
		e.add(OK, "brokers", "", "%d registered: %s", len(ids), joinFirst(ids))
	case e.Topics.Count > 0:
		e.add(Warn, "brokers", "start the brokers, then check again", "no broker is registered")
	case e.Backup != "":
		try := phrase.Command("restore %s --zookeeper %s --dry-run", phrase.Quote(e.Backup), phrase.Quote(e.Config.Value("zookeeper.connect")))
		e.add(Warn, "brokers", "do not start or stop a broker yet; check the backup: "+try,
			"ZooKeeper has no topics and no brokers, but this Baton has a backup with topics, so ZooKeeper has probably lost its data")
	default:
		e.add(Warn, "brokers", "if brokers have run with it before, it has lost its data: see docs/backup.md before you start or stop one",
			"ZooKeeper has no topics and no brokers")
	}
	for _, id := range e.brokerIDs(func(b Broker) bool { return b.Persistent }) {
		e.add(Fail, "/brokers/ids/"+id, "delete it with zookeeper-shell, and then start or restart the broker",
			"is persistent, as after a copy of ZooKeeper: no session holds it, so it never expires, and broker %s cannot register", id)
		e.harms(insteadOfWork)
	}
	for _, b := range e.BadBrokers {
		e.add(Fail, b.Path, "restart this broker: otherwise, Baton treats it as offline after a takeover", "invalid registration: %s", b.Reason)
		e.harms(insteadOfWork)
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
			e.harms(insteadOfWork)
		case isKRaft(b):
			e.add(Fail, item, "Baton supports only brokers that use ZooKeeper", "%s is in KRaft mode", b.Addr)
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
	const key = config.ProtocolKey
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
	if len(byVersion) > 1 {
		parts := phrase.Each(ordered.Keys(byVersion), func(v string) string { return v + " on " + joinFirst(byVersion[v]) })
		e.add(Warn, key, "finish the rolling upgrade before the takeover", "the brokers have different versions: %s", strings.Join(parts, "; "))
	}
	if used := e.Config.Protocol(lowest); used < lowest {
		e.add(Warn, key, "remove "+key+" from Baton's file", "Baton has %v, the lowest version of a broker is %v: newer features would be missing",
			used, lowest)
	} else {
		e.add(OK, key, "", "%v, the lowest version of the brokers", lowest)
	}
}

package check

import (
	"slices"
	"strings"

	"baton/cluster"
	"baton/cluster/published"
	"baton/config"
	"baton/internal/ordered"
	"baton/internal/phrase"
)

// listeners checks that brokers and clients can connect to Baton over the listeners that they use.
func (e *evaluation) listeners() {
	e.compareListenerSetting("inter.broker.listener.name", e.Config.InterBrokerListener)
	e.compareListenerSetting("control.plane.listener.name", e.Config.ControlPlaneListener)
	offered := map[string][]int16{}
	for _, b := range e.Brokers {
		if b.Baton {
			continue
		}
		for _, x := range b.Endpoints {
			if !slices.Contains(offered[x.Listener], x.Protocol) {
				offered[x.Listener] = append(offered[x.Listener], x.Protocol)
			}
		}
	}
	for _, name := range ordered.Keys(offered) {
		e.listener(name, offered[name])
	}
	for _, l := range e.Config.AdvertisedListeners {
		if len(offered) > 0 && offered[l.Name] == nil {
			e.add(Warn, "listener "+l.Name, "remove it from Baton's listeners, or add it to the brokers",
				"no registered broker has it, so Baton serves no client there")
		}
	}
}

func (e *evaluation) listener(name string, protocols []int16) {
	item := "listener " + name
	needed := name == e.Config.InterBrokerListener || name == e.Config.ControlPlaneListener
	level := Warn
	if needed {
		level = Fail
	}
	if len(protocols) > 1 {
		e.add(level, item, "use one security protocol per listener name", "the brokers have different protocols for it: %s", protocolList(protocols))
		return
	}
	theirs := cluster.ProtocolName(protocols[0])
	i := slices.IndexFunc(e.Config.AdvertisedListeners, func(l config.Listener) bool { return l.Name == name })
	switch {
	case i < 0 && !needed && slices.Contains(e.Config.IgnoredListeners, name):
		e.add(OK, item, "", "Baton does not publish it, and verdict.ignored.listeners says that its clients need no controller")
	case i < 0 && !needed:
		e.add(level, item, "open a port to all its clients, and add "+name+"://host:port to listeners and advertised.listeners. "+
			"If they need no controller, add "+name+" to verdict.ignored.listeners instead",
			"Baton has no such listener, so clients that use it cannot connect to the controller. %s", published.WithoutController)
	case i < 0:
		e.add(level, item, "add "+name+"://host:port to listeners and advertised.listeners",
			"Baton has no such listener, so clients that use it cannot connect to the controller")
	case unservable(e.Config, name):
		e.add(level, item, "correct the settings that `baton config check` names",
			"Baton does not open it, so its clients cannot reach the controller. %s", published.WithoutController)
	case e.Config.AdvertisedListeners[i].Protocol != theirs:
		e.add(level, item, "correct listener.security.protocol.map", "%s on the brokers, %s on Baton", theirs, e.Config.AdvertisedListeners[i].Protocol)
	default:
		e.logins(name, e.Config.AdvertisedListeners[i].Address())
		e.relays(name)
	}
}

func unservable(c *config.Config, listener string) bool {
	return slices.ContainsFunc(c.Unservable(), func(l config.Listener) bool { return l.Name == listener })
}

// listenerPrefix begins the keys of settings that apply to one listener.
func listenerPrefix(listener string) string {
	return "listener.name." + strings.ToLower(listener) + "."
}

// compareListenerSetting compares a listener setting with the brokers'.
func (e *evaluation) compareListenerSetting(key, ours string) {
	differs := func(b Broker) (string, bool) {
		theirs := strings.ToUpper(b.Configs[key])
		if theirs == "" && key == "inter.broker.listener.name" {
			theirs = strings.ToUpper(b.Configs["security.inter.broker.protocol"])
		}
		return theirs, b.Configs != nil && theirs != ours
	}
	for v, ids := range e.brokersBy(differs) {
		e.add(Fail, key, "set "+key+"="+v+" for Baton", "Baton has %q, brokers %s have %q", ours, ids, v)
	}
}

func protocolList(ps []int16) string {
	names := phrase.Each(ps, cluster.ProtocolName)
	slices.Sort(names)
	return strings.Join(names, ", ")
}

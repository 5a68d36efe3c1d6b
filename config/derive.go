package config

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// derive sets fields that depend on several keys, and checks that keys are consistent with each other. It skips keys with
// an error, so that each mistake is reported once.
func (l *loader) derive() {
	if _, ok := l.raw["zookeeper.connection.timeout.ms"]; !ok {
		l.c.ZooKeeperConnectionTimeout = l.c.ZooKeeperSessionTimeout
	}
	if l.env.noNode {
		l.deriveWithoutNode()
		return
	}
	l.checkIdentity()
	l.checkBrokersListeners()
	l.advertise()
	if !l.failed["listener.security.protocol.map"] {
		l.assignProtocols()
		l.chooseInterBroker()
		l.checkControlPlane()
	}
	if key := "zookeeper.connect"; strings.Contains(l.c.ZooKeeperChroot, ",") {
		l.warn(SeverityWarn, []string{key}, "%s: %s: everything after the first slash is the chroot, as in a broker: %s on %s", l.raw[key].where, key, l.c.ZooKeeperChroot,
			strings.Join(l.c.ZooKeeperServers, ","))
	}
	if l.c.InstanceName == "" {
		l.c.InstanceName = l.env.host
	}
	l.placeState()
	l.warnCopies()
	l.secureListeners()
	l.secureAdmin()
	l.secureZooKeeper()
	l.logIn()
	l.warnJAAS()
	l.warnKeyStores()
	l.warnPrincipals()
	l.warnRecovery()
}

// deriveWithoutNode finds what a connection to ZooKeeper needs. A command that only reads creates no znodes, so it protects none.
func (l *loader) deriveWithoutNode() {
	l.c.NodeID, l.c.Listeners, l.c.AdvertisedListeners, l.c.ControlPlaneListener = math.MaxInt32, nil, nil, ""
	l.c.ZooKeeperSetACL = false
	l.secureZooKeeper()
	l.logIn()
}

func (l *loader) checkIdentity() {
	if l.failed["node.id"] {
		return
	}
	switch id := l.c.NodeID; {
	case id == l.c.BrokerID:
		l.bad("node.id", fmt.Sprintf("an id that differs from every broker's: broker.id is %d in the same file (%s)", id, l.name))
	case id < MinRecommendedID:
		l.warn(SeverityWarn, []string{"node.id"}, "%s: node.id=%d is in the range of broker ids; use %d or higher for a Baton",
			l.raw["node.id"].where, id, MinRecommendedID)
	}
}

// checkBrokersListeners rejects the listeners of a broker's own file, because the broker itself listens on them.
func (l *loader) checkBrokersListeners() {
	if l.ofBroker(l.raw["listeners"]) {
		l.bad("listeners", "separate listeners for Baton (--set listeners=…): this is a broker's file (it has broker.id or log.dirs), and the broker itself uses these listeners")
	}
}

// advertise checks advertised.listeners, or derives them from listeners. Unlike a broker, Baton does not replace an empty
// host by its own host name: if that name cannot be resolved, brokers could not connect to the controller.
func (l *loader) advertise() {
	if l.failed["listeners"] || l.failed["advertised.listeners"] {
		return
	}
	key := "advertised.listeners"
	if _, ok := l.raw[key]; !ok {
		key = "listeners"
		l.c.AdvertisedListeners = append([]Listener(nil), l.c.Listeners...)
	}
	for _, a := range l.c.AdvertisedListeners {
		at, ok := findListener(l.c.Listeners, a.Name)
		switch {
		case !ok:
			l.bad(key, fmt.Sprintf("only names that are in listeners (%s), found %s", listenerNames(l.c.Listeners), a.Name))
		case a.Host == "" || unspecified(a.Host):
			l.bad(key, fmt.Sprintf("a host for %s that brokers and clients can connect to, here or in advertised.listeners", a.Name))
		case a.Port == 0 && at.Port != 0:
			l.bad(key, fmt.Sprintf("a port for %s; 0 is allowed only if the port in listeners is 0, too", a.Name))
		}
	}
}

func (l *loader) assignProtocols() {
	if l.failed["listeners"] {
		return
	}
	for i, ln := range l.c.Listeners {
		p, ok := l.c.ListenerSecurityProtocolMap[ln.Name]
		if !ok {
			names := fmt.Sprintf("listener.security.protocol.map (%s)", strings.Join(slices.Sorted(maps.Keys(l.c.ListenerSecurityProtocolMap)), ", "))
			if use := l.brokersUse(l.interBrokerName()); use != "" {
				l.bad("listeners", fmt.Sprintf("%s; %s is not in %s", use, ln.Name, names))
			}
			l.bad("listeners", fmt.Sprintf("only names that are in %s, found %s", names, ln.Name))
		}
		l.c.Listeners[i].Protocol = p
	}
	for i, ln := range l.c.AdvertisedListeners {
		l.c.AdvertisedListeners[i].Protocol = l.c.ListenerSecurityProtocolMap[ln.Name]
	}
}

// interBrokerName returns the listener over which brokers connect to each other, and to Baton.
func (l *loader) interBrokerName() string {
	return cmp.Or(l.c.InterBrokerListener, l.c.securityInterBrokerProtocol)
}

// brokersUse returns the listener that Baton needs because the broker's file names it, with the reason. It is empty without
// such a file, or if listeners already has this name.
func (l *loader) brokersUse(name string) string {
	if _, known := l.c.ListenerSecurityProtocolMap[name]; !known || len(l.c.Listeners) == 0 || l.brokersPath == "" {
		return ""
	}
	if _, has := findListener(l.c.Listeners, name); has {
		return ""
	}
	first := l.c.Listeners[0]
	if first.Name == l.interBrokerName() || first.Name == l.c.ControlPlaneListener { // it must not be renamed
		return fmt.Sprintf("also a listener %s on another port, because brokers connect over this listener", name)
	}
	first.Name = name
	return fmt.Sprintf("%s, because brokers connect over this listener", first)
}

func (l *loader) chooseInterBroker() {
	const byName, byProtocol = "inter.broker.listener.name", "security.inter.broker.protocol"
	if l.failed[byName] || l.failed[byProtocol] {
		return
	}
	key := byName
	if l.c.InterBrokerListener == "" {
		key = byProtocol
		l.c.InterBrokerListener = l.c.securityInterBrokerProtocol
	} else if _, both := l.raw[byProtocol]; both {
		l.bad(byName, "only one of inter.broker.listener.name and security.inter.broker.protocol")
		return
	}
	l.checkControllerListener(key, l.c.InterBrokerListener)
}

func (l *loader) checkControlPlane() {
	const key = "control.plane.listener.name"
	if l.failed[key] || l.c.ControlPlaneListener == "" {
		return
	}
	if l.c.ControlPlaneListener == l.c.InterBrokerListener {
		l.bad(key, "a different listener than the inter-broker listener")
		return
	}
	l.checkControllerListener(key, l.c.ControlPlaneListener)
}

// checkControllerListener checks that brokers and Baton can connect to each other over the listener that brokers and
// controllers use.
func (l *loader) checkControllerListener(key, name string) {
	_, ok := l.c.ListenerSecurityProtocolMap[name]
	_, given := l.raw[key]
	if !given {
		// The name is the default, so the key to correct is listeners.
		key = "listeners"
	}
	switch {
	case !ok && given:
		l.bad(key, fmt.Sprintf("a name that is in listener.security.protocol.map, found %s", name))
	case l.failed["listeners"] || l.failed["advertised.listeners"]:
	default:
		if _, ok := findListener(l.c.AdvertisedListeners, name); !ok {
			if use := l.brokersUse(name); use != "" && l.raw[key].brokers { // the key is right, and Baton's own listeners are not
				l.bad("listeners", use)
				return
			}
			l.bad(key, fmt.Sprintf("%s among the advertised listeners (%s), because brokers connect to Baton over it; inter.broker.listener.name selects another one",
				name, listenerNames(l.c.AdvertisedListeners)))
		}
	}
}

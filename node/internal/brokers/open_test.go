package brokers

import (
	"testing"
	"time"

	"baton/admin/check"
	"baton/cluster"
	"baton/config"
)

func TestWhenAClusterIsOpen(t *testing.T) {
	const open, closed, unknown = "open", "closed", "unknown"
	state := func(tab *table, now time.Time) string {
		switch isOpen, known := tab.isOpen(now); {
		case !known:
			return unknown
		case isOpen:
			return open
		}
		return closed
	}
	broker := func(id int32, protocol string) cluster.Broker {
		number, _ := cluster.ProtocolNumber(protocol)
		return cluster.Broker{ID: id, Epoch: 1, Endpoints: []cluster.Endpoint{{Listener: "INTERNAL"}, {Listener: "APPS", Protocol: number}}}
	}
	const ofApps = "listener.name.apps.ssl.client.auth"
	for name, c := range map[string]struct {
		protocol       string
		reply          check.Broker
		unanswered, is string
	}{
		"plain":                   {config.Plaintext, check.Broker{Configs: map[string]string{"ssl.client.auth": "required"}}, unknown, open},
		"only encrypted":          {config.SSL, check.Broker{Configs: map[string]string{"ssl.client.auth": "requested"}}, unknown, open},
		"certificates":            {config.SSL, check.Broker{Configs: map[string]string{"ssl.client.auth": "required"}}, unknown, closed},
		"those for one listener":  {config.SSL, check.Broker{Configs: map[string]string{ofApps: "Required"}}, unknown, closed},
		"a login":                 {config.SASLPlaintext, check.Broker{}, closed, closed},
		"an authorizer":           {config.Plaintext, check.Broker{Configs: map[string]string{check.AuthorizerKey: "Own"}}, unknown, closed},
		"one that denies a Baton": {config.Plaintext, check.Broker{Denied: true}, unknown, closed},
	} {
		tab, now, plain := &table{}, time.Now(), broker(1, config.Plaintext)
		c.reply.Broker = broker(2, c.protocol)
		tab.update([]cluster.Broker{plain, c.reply.Broker}, "INTERNAL", now)
		tab.learn(check.Broker{Broker: plain, Configs: map[string]string{}})
		unanswered := state(tab, now)
		tab.learn(c.reply)
		answered := state(tab, now)
		tab.update([]cluster.Broker{plain}, "INTERNAL", now)
		offline, removed := state(tab, now), state(tab, now.Add(countsOffline))
		if unanswered != c.unanswered || answered != c.is || offline != c.is || removed != open {
			t.Errorf("%s: %s before its answer, %s after it, %s while it is offline, and %s later", name, unanswered, answered, offline, removed)
		}
	}
}

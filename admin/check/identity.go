package check

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"

	"baton/config"
	"baton/internal/ordered"
)

// identity checks that node.id is not, was not and will not be the id of a broker.
func (e *evaluation) identity() {
	const item = "node.id"
	id := int32(e.Config.NodeID)
	before := len(e.found)
	if e.registered(id) {
		e.add(Fail, item, "choose an id that no broker has, 2000000 or higher", "%d is the id of a registered broker", id)
	}
	switch m, ok := memberByID(e.Role.Members, id); {
	case !ok:
	case m.Name == e.Config.InstanceName && e.advertises(m.Endpoint):
		e.add(OK, item, "", "%d is in use by the running Baton with this configuration (%s on %s, pid %d)", id, m.Name, cmp.Or(m.Host, "unknown host"), m.PID)
		if e.NotAsked != "" {
			e.add(Warn, "running Baton", "run this command on its host, as a user who may use its admin.socket",
				"only its files are checked, and it may still use older settings: %s", e.NotAsked)
		}
	default:
		e.add(Fail, item, "give each Baton its own id", "%d is in use by a running Baton (%s on %s, pid %d): a second one with this id does not claim the role",
			id, m.Name, cmp.Or(m.Host, "unknown host"), m.PID)
	}
	for _, other := range e.Batons {
		if why := e.whyBrokerID(other); why != "" && other != id {
			e.add(Warn, fmt.Sprintf("/baton/ids/%d", other), "the next Baton that starts removes the znode", "%d is the id of a broker: %s", other, why)
		}
	}
	known := slices.Contains(e.Batons, id) && e.whyBrokerID(id) == ""
	for _, other := range ordered.Keys(e.Topics.OnBatons) {
		topics := e.Topics.OnBatons[other]
		switch {
		case other != id && e.whyBrokerID(other) != "": // its own replicas
		case other == id && !known:
			e.add(Fail, item, "choose an id that no broker has had: Baton would remove these replicas as assigned to a Baton by mistake",
				"%s replicas on %d, which was not a Baton's id: %s", countHave(len(topics), "topic"), id, joinFirst(topics))
		default:
			e.add(Warn, "replicas on Baton ids", "Baton corrects these assignments after a takeover",
				"%s replicas on Baton %d: %s", countHave(len(topics), "topic"), other, joinFirst(topics))
		}
	}
	e.generatedIDs(id)
	if len(e.found) == before {
		e.add(OK, item, "", "%d is not in use", id)
	}
}

// advertises reports whether endpoint is one of the configured advertised listeners. Port 0 matches any port.
func (e *evaluation) advertises(endpoint string) bool {
	return slices.ContainsFunc(e.Config.AdvertisedListeners, func(l config.Listener) bool {
		host, _, err := net.SplitHostPort(endpoint)
		return err == nil && (l.Address() == endpoint || l.Port == 0 && l.Host == host)
	})
}

// whyBrokerID returns why an id in /baton/ids belongs to a broker, empty if it does not.
func (e *evaluation) whyBrokerID(id int32) string {
	switch {
	case e.registered(id):
		return "a broker is registered with it"
	case e.Topics.InSync[id] != "":
		return "it has an in-sync replica of " + e.Topics.InSync[id]
	}
	return ""
}

// generatedIDs checks that a new broker cannot get node.id: with broker.id.generation.enable, it gets the next id above reserved.broker.max.id.
func (e *evaluation) generatedIDs(id int32) {
	if id >= config.MinRecommendedID {
		return
	}
	for _, b := range e.Brokers {
		if b.Configs["broker.id.generation.enable"] != "true" {
			continue
		}
		limit, err := strconv.Atoi(b.Configs["reserved.broker.max.id"])
		if err == nil && int(id) > limit {
			e.add(Warn, "node.id", "choose 2000000 or higher", "%d is above reserved.broker.max.id (%d), so a new broker could get this id", id, limit)
			return
		}
	}
	e.add(Warn, "node.id", "choose 2000000 or higher", "%d is in the range of broker ids", id)
}

package sim

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// This file has the failures of the obeying operator's network and ZooKeeper. They last until a step leads the operator to them.

// link is a way between two hosts on which all packets are dropped.
type link struct {
	ends   [2]string
	since  time.Time
	repair time.Time // it cannot be repaired sooner
}

// unnoticed is how long Baton may need to find that a link is cut: the time between two samples.
const unnoticed = 5 * time.Second

// outage is ZooKeeper's loss of its quorum. Its servers refuse connections, and no session ends.
type outage struct {
	repair time.Time // it cannot be started sooner
	ended  time.Time // zero while it lasts
}

// serversCached is how long a Baton may still describe the servers of ZooKeeper as they were.
const serversCached = 10 * time.Second

// repairTime returns when a failure that begins now can be repaired. Some end before any session does, and others long after.
func (o *obeyer) repairTime() time.Time {
	return time.Now().Add(time.Duration(o.rng.IntN(45)) * time.Second)
}

// cutLink cuts a broker or the active Baton off from ZooKeeper, or a broker from that Baton or from another broker.
func (o *obeyer) cutLink(_ context.Context, h *hardware) {
	b, other := o.active(), o.brokers[o.rng.IntN(len(o.brokers))]
	choices := [][2]string{{h.host, zooKeeper}}
	if other != h.machine {
		choices = append(choices, [2]string{h.host, other.host})
	}
	if b != nil {
		choices = append(choices, [2]string{b.host(), zooKeeper}, [2]string{b.host(), h.host})
	}
	l := link{choices[o.rng.IntN(len(choices))], time.Now(), o.repairTime()}
	o.trace.add("step: the link between %s and %s is cut", l.ends[0], l.ends[1])
	o.links = append(o.links, l)
	o.separate(l.ends[0], l.ends[1], true)
}

// repairLinks repairs the cut links that a step leads to. The operator waits if one cannot be repaired yet.
func (o *obeyer) repairLinks(leadsTo func(link) bool) stepResult {
	result := passed
	o.links = slices.DeleteFunc(o.links, func(l link) bool {
		if !leadsTo(l) {
			return false
		}
		if result = waited; time.Now().Before(l.repair) {
			return false
		}
		o.trace.add("step: the link between %s and %s is repaired", l.ends[0], l.ends[1])
		o.net.Heal(l.ends[0], l.ends[1])
		o.history.ElectionsAreDue()
		return true
	})
	return result
}

func linksOf(hosts ...string) func(link) bool {
	return func(l link) bool { return slices.Contains(hosts, l.ends[0]) || slices.Contains(hosts, l.ends[1]) }
}

// hostsIn returns the hosts that a step names.
func (o *obeyer) hostsIn(text string, named []*hardware) (hosts []string) {
	for _, h := range named {
		hosts = append(hosts, h.host)
	}
	for _, b := range o.batons {
		if strings.Contains(text, "Baton") || strings.Contains(text, "the controller") {
			hosts = append(hosts, b.host())
		}
	}
	if strings.Contains(text, "ZooKeeper") {
		hosts = append(hosts, zooKeeper)
	}
	return hosts
}

// seenInterruption is the name of a count.
const seenInterruption = "broker that has failed while it started or stopped"

// zoneOf returns the brokers in the rack of h, which is about to fail. It is h alone if there are no racks, or if the rest would be a
// single broker. In every third seed, a colleague is just restarting h.
func (o *obeyer) zoneOf(ctx context.Context, h *hardware) []*hardware {
	var zone []*hardware
	others := 0
	for _, m := range o.brokers {
		if x := o.hardware[m.b.ID()]; h.rack != "" && x.rack == h.rack {
			zone = append(zone, x)
		} else if m.runs() {
			others++
		}
	}
	if r := rand.New(rand.NewPCG(o.cfg.Seed, 13)); r.IntN(3) == 0 {
		if o.stop(ctx, h.machine); r.IntN(2) == 0 {
			h.await(ctx, false)
			o.restart(ctx, h.machine)
		}
		time.Sleep(upTo(r, 20*o.mix.latency))
	}
	if len(zone) == 0 || others < 2 {
		return []*hardware{h}
	}
	return zone
}

// vanishZone lets the hosts of a rack vanish without a word, often with the active Baton. Half of the zones never return.
func (o *obeyer) vanishZone(ctx context.Context, h *hardware) {
	forGood := o.rng.IntN(2) == 0
	o.trace.add("step: the zone of %s vanishes; for good: %t", h.host, forGood)
	if b := o.active(); b != nil && !slices.ContainsFunc(o.batons, func(b *baton) bool { return b.node == nil }) && len(o.batons) > 1 {
		o.trace.add("step: %s vanishes", b.host())
		o.isolate(b.host())
		o.endBaton(b)
	}
	for _, x := range o.zoneOf(ctx, h) {
		o.isolate(x.host)
		x.vanished = true
		x.staysAway.Store(forGood || x.destroyed())
		o.killBroker(ctx, x)
	}
}

func (o *obeyer) isolate(host string) {
	for _, other := range append(o.hosts(), client) {
		if other != host {
			o.separate(host, other, true)
		}
	}
}

// reappear connects the host of a broker again, before the operator starts it.
func (o *obeyer) reappear(h *hardware) {
	if !h.vanished {
		return
	}
	h.vanished = false
	gone := func(host string) bool {
		return slices.ContainsFunc(o.brokers, func(m *machine) bool { return m.host == host && o.hardware[m.b.ID()].vanished })
	}
	for _, other := range append(o.hosts(), client) {
		if !gone(other) {
			o.net.Heal(h.host, other)
		}
	}
	if o.hasNoQuorum() {
		o.net.Cut(h.host, zooKeeper)
	}
}

func (o *obeyer) hasNoQuorum() bool { return !o.outage.repair.IsZero() && o.outage.ended.IsZero() }

func (o *obeyer) loseQuorum(context.Context, *hardware) {
	o.trace.add("step: ZooKeeper loses its quorum")
	o.outage = outage{repair: o.repairTime()}
	o.zk.Freeze()
	for _, host := range o.hosts() {
		if host != zooKeeper {
			o.separate(host, zooKeeper, false)
		}
	}
}

// startZooKeeper ends the outage. The operator has to get to the servers, and repairs the links to them on the way.
func (o *obeyer) startZooKeeper() stepResult {
	if time.Now().Before(o.outage.repair) {
		return waited
	}
	o.trace.add("step: ZooKeeper has a quorum again")
	o.outage.ended = time.Now()
	o.history.ElectionsAreDue()
	o.links = slices.DeleteFunc(o.links, linksOf(zooKeeper))
	for _, host := range o.hosts() {
		o.net.Heal(host, zooKeeper)
	}
	o.yardstick.disturb(0)
	o.moves.excuse(0)
	o.zk.Thaw()
	return waited
}

package whatif

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/partition"
)

// Order is an order in which to restart all brokers.
type Order struct {
	Steps []RestartStep `json:"steps"`
	// Offline are brokers with replicas that are offline already. They have to be online before the first step.
	Offline []int32 `json:"offline"`
	// Obstacles say why no broker should be restarted now.
	Obstacles []string `json:"obstacles,omitempty"`
	// Notes name the brokers that a job empties, which may not need a restart.
	Notes []string `json:"notes,omitempty"`
}

// RestartStep has brokers of one rack that can restart at the same time.
type RestartStep struct {
	Brokers []int32 `json:"brokers"`
	Rack    string  `json:"rack,omitempty"`
	Leads   int     `json:"leads"` // partitions that they lead now
	Hosts   int     `json:"hosts"` // partitions with a replica on one of them
	// Single is the number of partitions whose only replica is on one of the brokers. They are offline during the restart.
	Single int    `json:"onlyReplica,omitempty"`
	Why    string `json:"why"`
}

// RestartOrder suggests an order in which to restart the brokers, rack by rack. Brokers of one rack restart together, at most atOnce of them (0: no
// limit), if each partition keeps as many replicas as writes with acks=all need. The rack that leads the fewest partitions is the first one, and so
// is the broker in a rack. The Blockers come before all others. The order assumes
// that all replicas are in sync before each step, which CanStopTogether checks.
func RestartOrder(doc *snapshot.Document, atOnce int) *Order {
	type rack struct {
		name    string
		brokers []int32
		leads   int
	}
	hosted, leads := map[int32][]hostedPartition{}, map[int32]int{}
	for t, p := range doc.AllPartitions() {
		if t.Deleting || t.Marked {
			continue
		}
		leads[p.Leader]++
		for _, id := range p.Replicas {
			hosted[id] = append(hosted[id], hostedPartition{t, p, doc.NeededISR(t, p)})
		}
	}
	out := &Order{Steps: []RestartStep{}, Offline: []int32{}, Obstacles: obstacles(doc, hosted)}
	out.addJob(doc)
	var racks []*rack
	blockers := Blockers(doc)
	for i := range doc.Brokers {
		b := &doc.Brokers[i]
		if why := blockers[b.ID]; why != "" {
			one := RestartStep{Brokers: []int32{b.ID}, Why: "it " + why + ", so the others cannot stop"}
			if why == hasFailedDir {
				one.Why = "it " + why + ", so its partitions lack a replica: repair the disk"
			}
			if one.count(hosted, leads); b.Rack != nil {
				one.Rack = *b.Rack
			}
			out.Steps = append(out.Steps, one)
			continue
		}
		// Without a rack, nothing says that the brokers fail together, so each one is a rack of its own.
		at, name := -1, ""
		if b.Rack != nil && *b.Rack != "" {
			name = *b.Rack
			at = slices.IndexFunc(racks, func(r *rack) bool { return r.name == name })
		}
		if at < 0 {
			racks, at = append(racks, &rack{name: name}), len(racks)
		}
		racks[at].brokers, racks[at].leads = append(racks[at].brokers, b.ID), racks[at].leads+leads[b.ID]
	}
	slices.SortStableFunc(racks, func(a, b *rack) int { return cmp.Compare(a.leads, b.leads) })
	for _, a := range doc.Away {
		if len(hosted[a.ID]) > 0 && doc.BrokerState(a.ID).May(brokerstate.Return) && !doc.Empties(a.ID) { // others will not return
			out.Offline = append(out.Offline, a.ID)
		}
	}
	for n, r := range racks {
		slices.SortStableFunc(r.brokers, func(a, b int32) int { return cmp.Compare(leads[a], leads[b]) })
		why := whyRack(n, len(racks), r.name)
		for left := r.brokers; len(left) > 0; {
			step, rest, conflict := takeTogether(left, atOnce, hosted)
			switch {
			case conflict != "":
				why += "; " + conflict
			case len(step) > 1 && len(step) == len(r.brokers):
				why += "; all its brokers can restart together"
			}
			one := RestartStep{Brokers: step, Rack: r.name, Why: why}
			one.count(hosted, leads)
			out.Steps = append(out.Steps, one)
			left, why = rest, "the rest of rack "+r.name
		}
	}
	return out
}

const hasFailedDir = "has a failed log directory"

// Blockers returns the running brokers because of which `can-stop` refuses others, and whose restart may end that. Each text continues a
// sentence about its broker.
func Blockers(doc *snapshot.Document) map[int32]string {
	out := map[int32]string{}
	for t, p := range doc.AllPartitions() {
		if p.Refusal != "" && out[p.Leader] == "" {
			out[p.Leader] = "refuses to lead " + partition.ID{Topic: t.Name, Number: p.Number}.String()
		}
		for _, id := range p.FailedDirs {
			if !t.Deleting && !t.Marked && slices.Contains(p.Replicas, id) {
				out[id] = hasFailedDir
			}
		}
	}
	for _, b := range doc.Brokers {
		switch {
		case out[b.ID] == hasFailedDir || len(doc.Obstacles) > 0: // an obstacle explains why brokers do not answer
		case !b.State().May(brokerstate.BeCountedOn):
			out[b.ID] = whyOffline(doc, b.ID)
		case b.SilentLeader != "" && b.NoNewConnection == "":
			out[b.ID] = "does not say whether it leads"
		}
	}
	maps.DeleteFunc(out, func(id int32, _ string) bool { return !doc.BrokerState(id).May(brokerstate.Work) })
	return out
}

// obstacles returns why no broker should be restarted now.
func obstacles(doc *snapshot.Document, hosted map[int32][]hostedPartition) []string {
	out := slices.Clone(doc.Obstacles)
	for _, m := range append(doc.MissingState(), doc.MissingMinISR(func(*snapshot.Partition) bool { return true })...) {
		out = append(out, fmt.Sprintf("It is unknown %s: %s.", m.What, m.Why))
	}
	if doc.Unread != "" {
		out = append(out, "The topics' min.insync.replicas cannot be read: "+doc.Unread+".")
	}
	for _, b := range doc.Brokers {
		switch {
		case len(doc.Obstacles) > 0: // they explain the rest
		case !b.State().May(brokerstate.BeTrusted):
			out = append(out, fmt.Sprintf("Broker %d %s.", b.ID, whyOffline(doc, b.ID)))
		case b.NoNewConnection != "":
			out = append(out, fmt.Sprintf("Baton cannot open a new connection to broker %d: %s.", b.ID, b.NoNewConnection))
		}
	}
	for _, id := range doc.Forgotten {
		if len(hosted[id]) > 0 {
			out = append(out, fmt.Sprintf("Broker %d is forgotten, and still has replicas: %s.", id, firstStep(doc, id)))
		}
	}
	return out
}

type hostedPartition struct {
	topic  *snapshot.Topic
	p      *snapshot.Partition
	needed int
}

// takeTogether returns brokers that can restart together, the first one among them, and the others. conflict says why the next broker of the rack has
// to wait, empty if none does or the number is limited.
func takeTogether(ids []int32, atOnce int, hosted map[int32][]hostedPartition) (step, rest []int32, conflict string) {
	step = []int32{ids[0]}
	for _, id := range ids[1:] {
		if atOnce > 0 && len(step) >= atOnce {
			rest = append(rest, id)
			continue
		}
		if why := conflictWith(step, id, hosted[id]); why != "" {
			conflict = cmp.Or(conflict, why)
			rest = append(rest, id)
			continue
		}
		step = append(step, id)
	}
	return step, rest, conflict
}

// conflictWith returns why a broker cannot restart together with others, empty if it can.
func conflictWith(step []int32, id int32, on []hostedPartition) string {
	for _, h := range on {
		remaining, shared := 0, false
		for _, r := range h.p.Replicas {
			if slices.Contains(step, r) {
				shared = true
			} else if r != id {
				remaining++
			}
		}
		if shared && remaining < max(h.needed, 1) {
			return fmt.Sprintf("broker %d has to wait, because %v would have too few in-sync replicas", id, partition.ID{Topic: h.topic.Name, Number: h.p.Number})
		}
	}
	return ""
}

func (s *RestartStep) count(hosted map[int32][]hostedPartition, leads map[int32]int) {
	seen := map[*snapshot.Partition]bool{}
	for _, id := range s.Brokers {
		s.Leads += leads[id]
		for _, h := range hosted[id] {
			if !seen[h.p] {
				seen[h.p] = true
				s.Hosts++
				if len(h.p.Replicas) == 1 {
					s.Single++
				}
			}
		}
	}
}

// whyRack returns why the n-th rack is the next one.
func whyRack(n, racks int, rack string) string {
	what := "this broker"
	if rack != "" {
		what = "rack " + rack
	}
	switch {
	case racks == 1:
		return "there is only one rack, and its brokers with the fewest leaders restart first"
	case n == 0:
		return what + " leads the fewest partitions, so a problem with the restart affects the fewest clients"
	}
	return what + " leads at least as many partitions as those before"
}

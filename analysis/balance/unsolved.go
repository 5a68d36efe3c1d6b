package balance

import (
	"fmt"
	"slices"

	"baton/cluster/disk"
	"baton/internal/phrase"
	"baton/internal/units"
)

// Unsolved is something that is still uneven or unsafe after the steps.
type Unsolved struct {
	Cause   Cause   `json:"cause"`
	Brokers []int32 `json:"brokers,omitempty"`
	Text    string  `json:"text"` // one or two sentences
	// Minor: it follows nearly every proposal, and would hide the others from a reader.
	Minor bool `json:"minor,omitempty"`
}

// Cause is why something stays unsolved.
type Cause string

// The causes.
const (
	Racks          Cause = "racks"           // the racks are of unequal size
	NoRoom         Cause = "no-room"         // a disk is too full
	LargePartition Cause = "large-partition" // one partition is more than a broker should have
	Excluded       Cause = "excluded"        // partitions may not move
	Limit          Cause = "limit"           // --max-bytes, or the effort of the search
	NotWorthIt     Cause = "not-worth-it"    // no change gains enough
	NotAsked       Cause = "not-asked"       // only `balance` evens out the load
)

var loadNames = [loadCount]string{"size of the replicas", "traffic", "number of replicas", "leaders' traffic", "number of leaders"}

func (m *model) unsolved() []Unsolved {
	out := []Unsolved{}
	add := func(cause Cause, ids []int32, format string, args ...any) {
		out = append(out, Unsolved{cause, ids, fmt.Sprintf(format, args...), cause == NotAsked})
	}
	overfull := func(b *broker) bool {
		return slices.ContainsFunc(b.disks, func(v volume) bool { return v.settled().OverLimit() })
	}
	if ids := m.ids(overfull); len(ids) > 0 {
		missing := ""
		if m.options.Repair && !m.limited {
			missing = " A repair relieves disks above 90 % as far as others have room. For more, add a disk or a broker, or delete data."
		}
		add(NoRoom, ids, "A disk of %s stays above %d %%.%s", brokerList(ids), disk.CopyLimit, missing)
	}
	if !m.options.evensOut() {
		if m.outside(allLoads, startDistance) > 0 {
			add(NotAsked, nil, "The load is uneven afterwards. `baton balance` evens it out.")
		}
		return out
	}
	var lacking []*part
	for i := range m.parts {
		if p := &m.parts[i]; p.stays == free && m.isCrowded(p) {
			lacking = append(lacking, p)
		}
	}
	if len(lacking) > 0 && m.limited {
		add(Limit, nil, "%s could be spread more evenly over the racks (%s), but not within --max-bytes.",
			phrase.Many(len(lacking), "partition"), names(lacking))
	} else if len(lacking) > 0 {
		add(NoRoom, nil, "%s could be spread more evenly over the racks (%s), but no broker there can receive them.",
			phrase.Many(len(lacking), "partition"), names(lacking))
	}
	if ids := m.ids(m.burdenedByRack()); len(ids) > 0 {
		add(Racks, ids, "The racks give %s more replicas than others, because each rack keeps its replica of a partition. "+
			"Add brokers to the smaller racks.", brokerList(ids))
	}
	if m.limited {
		add(Limit, nil, "More copies would help, but they do not fit into --max-bytes.")
		return out
	}
	for _, l := range allLoads {
		out = append(out, m.unsolvedLoad(l)...)
	}
	return out
}

// burdenedByRack returns a function that reports whether a broker's share of the replicas is more than a tenth above the mean.
func (m *model) burdenedByRack() func(*broker) bool {
	mean := int64(0)
	for _, b := range m.members {
		mean += b.bands[replicaLoad].share / int64(len(m.members))
	}
	return func(b *broker) bool { return b.bands[replicaLoad].share > mean+mean/10 }
}

// holdings is what a broker has of one load.
type holdings struct {
	heaviest *part
	weight   int64 // of the heaviest
	fixed    int64 // of the partitions that may not change
}

func (m *model) holdings(l load) []holdings {
	out := make([]holdings, len(m.brokers))
	for i := range m.parts {
		p := &m.parts[i]
		for j, r := range p.now {
			if l >= leaderInLoad && int32(j) != p.leader {
				continue
			}
			h, weight := &out[r.broker], amounts{r.size, p.in, piece, p.in, piece}[l]
			if weight > h.weight {
				h.heaviest, h.weight = p, weight
			}
			if p.stays != free || l < leaderInLoad && p.topic.internal {
				h.fixed += weight
			}
		}
	}
	return out
}

// unsolvedLoad names the brokers on which a load stays outside of its band. Those with the same reason share a sentence.
func (m *model) unsolvedLoad(l load) (out []Unsolved) {
	if m.outside([]load{l}, 0) == 0 {
		return nil
	}
	type group struct {
		cause     Cause
		why       string
		above     bool
		ids       []int32
		deviation int64 // the largest
		worse     bool  // the proposal takes one of them further from its band
	}
	var groups []*group
	held := m.holdings(l)
	for _, b := range m.members {
		if b.distance(l) == 0 {
			continue
		}
		deviation := b.bands[l].deviation(b.load[l])
		cause, why := m.whyOutside(b, l, held)
		i := slices.IndexFunc(groups, func(g *group) bool { return g.why == why && g.above == (deviation > 0) })
		if i < 0 {
			i, groups = len(groups), append(groups, &group{cause: cause, why: why, above: deviation > 0})
		}
		groups[i].ids, groups[i].deviation = append(groups[i].ids, b.id), max(groups[i].deviation, deviation, -deviation)
		groups[i].worse = groups[i].worse || b.getsWorse(l)
	}
	for _, g := range groups {
		amount, side := fmt.Sprintf("%d %%", (g.deviation+percent/2)/percent), "below"
		if len(g.ids) > 1 {
			amount = "up to " + amount
		}
		if g.above {
			side = "above"
		}
		verb := "stays"
		if g.worse {
			verb = "will be"
		}
		text := fmt.Sprintf("On %s, the %s %s %s %s the fair share: %s.", brokerList(g.ids), loadNames[l], verb, amount, side, g.why)
		out = append(out, Unsolved{g.cause, g.ids, text, l == leaderInLoad})
	}
	return out
}

func (b *broker) getsWorse(l load) bool { return b.distance(l) > b.bands[l].distance(b.first[l]) }

// whyOutside returns the first reason that explains why a load of a broker is outside of its band.
func (m *model) whyOutside(b *broker, l load, held []holdings) (Cause, string) {
	h, above := held[b.index], b.load[l] > b.bands[l].high
	tooLarge := func(b *broker) bool { return held[b.index].weight > b.bands[l].high }
	otherHasRoom := func(other *broker) bool { return other != b && m.hasRoomForMore(other) }
	switch {
	case above && tooLarge(b) && l == diskLoad:
		return LargePartition, fmt.Sprintf("%s alone has %s, so its topic needs more partitions", h.heaviest.name(), units.Size(h.weight))
	case above && tooLarge(b) && (l == inLoad || l == leaderInLoad):
		return LargePartition, fmt.Sprintf("%s alone gets %s, so its topic needs more partitions", h.heaviest.name(), units.Rate(h.weight))
	case above && h.fixed > b.bands[l].high, !above && m.mostlyFixed(l, held):
		return Excluded, "too much of it belongs to partitions that may not change"
	case l < leaderInLoad && !above && !m.hasRoomForMore(b):
		return NoRoom, fmt.Sprintf("no further replica that matters fits below %d %% of a disk", disk.CopyLimit)
	case l < leaderInLoad && (m.unordered || above && !slices.ContainsFunc(m.receivers, otherHasRoom)):
		return NoRoom, fmt.Sprintf("further copies would fill a disk beyond %d %%", disk.CopyLimit)
	case !above && slices.ContainsFunc(m.members, tooLarge):
		return LargePartition, "single partitions on other brokers have more than a share"
	case m.exhausted:
		return Limit, "the search has reached its limit, and the next proposal continues it"
	case b.distance(l) <= startDistance:
		return NotWorthIt, "that is too little for a further change"
	case l < leaderInLoad && b.getsWorse(l):
		return NotWorthIt, "that is further than today, and the price of the proposal's other gains"
	case l < leaderInLoad:
		return NotWorthIt, "no further copy gains enough for its bytes, because the partitions are few or unequal"
	}
	return NotWorthIt, "other leaders would make another load worse, and no replica is copied for the sake of a leader"
}

// mostlyFixed reports whether more than half of a load belongs to partitions that may not change.
func (m *model) mostlyFixed(l load, held []holdings) bool {
	fixed, all := int64(0), int64(0)
	for _, b := range m.members {
		fixed, all = fixed+held[b.index].fixed, all+b.load[l]
	}
	return fixed > all/2
}

// hasRoomForMore reports whether a broker has room for a replica of the mean size.
func (m *model) hasRoomForMore(b *broker) bool {
	size, count := int64(0), int64(0)
	for _, o := range m.members {
		size, count = size+o.load[diskLoad], count+o.load[replicaLoad]/piece
	}
	mean := size / max(count, 1)
	return b.disks[b.diskFor(mean)].Room() >= mean
}

// notes returns what the proposal could not take into account.
func (m *model) notes() []string {
	out := []string{}
	if m.cancels != nil && (!m.options.Repair || m.options.ForKafkasTool) {
		out = append(out, fmt.Sprintf("This proposal is for the cluster as `baton job cancel` would leave it, because %s has not ended. "+
			"Cancel that job before these steps start.", m.cancels.Name()))
	}
	if ids := m.ids(func(b *broker) bool { return b.role == member && b.capacity == 0 }); len(ids) > 0 {
		out = append(out, fmt.Sprintf("The capacity of %s is unknown, so free space is not checked there, and all disks count as equal. "+
			"Set broker.disk.capacity.", brokerList(ids)))
	}
	assumed := func(b *broker) bool {
		return b.receives && slices.ContainsFunc(b.disks, func(v volume) bool { return v.Assumed })
	}
	if ids := m.ids(assumed); len(ids) > 0 {
		out = append(out, fmt.Sprintf("The equal, nearly empty log directories of %s count as separate disks. If they share one, "+
			"set broker.disk.capacity.", brokerList(ids)))
	}
	if len(m.racks) == 0 && len(m.ids(func(b *broker) bool { return b.info != nil && b.role != leaver && b.rackName != "" })) > 0 {
		out = append(out, "Racks are ignored, because only some brokers have one.")
	}
	withoutRack := func(b *broker) bool { return b.rack == noRack && b.role != leaver && b.load[replicaLoad] > 0 }
	if ids := m.ids(withoutRack); len(m.racks) > 0 && len(ids) > 0 {
		out = append(out, fmt.Sprintf("The rack of %s is unknown, so new replicas may be in the same one.", brokerList(ids)))
	}
	if m.idleTraffic != "" {
		out = append(out, "Traffic chooses among moves and leaders but causes no copies, because "+m.idleTraffic+".")
	}
	if ids := m.ids(func(b *broker) bool { return b.role == bystander && b.excluded == emptied }); len(ids) > 0 {
		out = append(out, fmt.Sprintf("Nothing moves to %s, which the last job has emptied. `baton job cancel` lifts that.",
			brokerList(ids)))
	}
	var losers []*part
	for i := range m.parts {
		if p := &m.parts[i]; p.reassigned() && m.lessEven(p.before, p.now) {
			losers = append(losers, p)
		}
	}
	if len(losers) > 0 {
		effect := "spread less evenly over the racks"
		if m.allLoseARack(losers) {
			effect = "in fewer racks"
		}
		out = append(out, fmt.Sprintf("%s will be %s (%s).", phrase.Many(len(losers), "partition"), effect, names(losers)))
	}
	return append(append(out, m.diskNotes()...), m.leftOutNotes()...)
}

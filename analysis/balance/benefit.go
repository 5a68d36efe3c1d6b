package balance

import (
	"slices"

	"baton/analysis/snapshot"
)

// Benefit is what `balance` would improve.
type Benefit struct {
	Filled      []int32   // the empty brokers that get replicas
	Evened      []int32   // the brokers with a load that is far outside of its band, and gets nearer
	UnevenDisks []int32   // the brokers on which replicas move between disks
	RackRepairs int       // partitions
	Relieved    []DiskID  // the disks that get emptier by at least a hundredth of their size
	Furthest    Deviation // of the loads that put a broker into Evened
}

// Deviation says how far a load of a broker is from its fair share.
type Deviation struct {
	Broker  int32
	Load    string // its name, such as "traffic"
	Percent int64  // negative below the share
	// OfLeaders: the load is that of the partitions whose preferred leader the broker is.
	OfLeaders bool
}

// DiskID names a disk by its first log directory.
type DiskID struct {
	Broker int32
	Path   string
}

// BenefitOf returns what `balance` would improve at least. It makes only the beginning of the search, so a running Baton can afford it.
// There is no benefit in a state that Propose refuses whatever the options are.
func BenefitOf(d *snapshot.Document) (out Benefit) {
	m, err := newModel(d, &Options{Rate: DefaultRate, brief: true})
	if err != nil {
		return out
	}
	before := slices.Clone(m.brokers)
	for i := range before {
		before[i].disks = slices.Clone(before[i].disks)
	}
	order, err := m.place()
	if err != nil {
		return out
	}
	furthest := int64(0)
	for _, b := range m.members {
		old := &before[b.index]
		for i, v := range b.disks {
			if v.Total > 0 && old.disks[i].Used-v.Used >= v.Total/100 {
				out.Relieved = append(out.Relieved, DiskID{b.id, v.path})
			}
		}
		if slices.ContainsFunc(m.diskMoves, func(c diskMove) bool { return c.broker == b }) {
			out.UnevenDisks = append(out.UnevenDisks, b.id)
		}
		if old.load[replicaLoad] == 0 && b.load[replicaLoad] > 0 {
			out.Filled = append(out.Filled, b.id)
		}
		evened := false
		for _, l := range allLoads {
			if old.distance(l) <= max(startDistance, b.distance(l)) {
				continue
			}
			deviation := old.bands[l].deviation(old.load[l])
			if evened = true; max(deviation, -deviation) > furthest {
				furthest = max(deviation, -deviation)
				out.Furthest = Deviation{b.id, loadNames[l], deviation / furthest * ((furthest + percent/2) / percent), l > replicaLoad}
			}
		}
		if evened {
			out.Evened = append(out.Evened, b.id)
		}
	}
	for _, p := range order {
		out.RackRepairs += int(oneIf(p.repaired))
	}
	return out
}

package balance

import (
	"cmp"
	"path"
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/cluster/job"
	"baton/internal/units"
)

// maxTotal limits the sum of all sizes and rates, so that no calculation overflows.
const maxTotal = 1000 * units.PB

// emptied excludes a broker that an operator is about to stop, unless the command names it.
const emptied = "was emptied by the last job"

// newModel builds the model of a snapshot, unless the snapshot or the options rule out a proposal.
func newModel(d *snapshot.Document, o *Options) (*model, error) {
	m := &model{doc: d, options: o, searched: replicaLoads}
	if err := m.addCluster(); err != nil {
		return nil, err
	}
	return m, m.prepare()
}

func (m *model) addCluster() error {
	var deleted []deletedLog
	m.given = m.doc
	if j := m.doc.OpenJob(); j != nil && (m.options.Preview || m.options.repairs()) {
		m.cancels = j
	}
	if m.cancels != nil || m.doc.OpenJob() == nil {
		m.doc, deleted = existing(m.doc, m.options.Empty)
	}
	m.addBrokers()
	m.release(deleted)
	if err := cmp.Or(m.checkOptions(), checkIdle(m.doc, m.options.repairs()), m.checkFactor()); err != nil {
		return err
	}
	return m.addPartitions()
}

// prepare checks the receivers, and computes the shares.
func (m *model) prepare() error {
	if err := cmp.Or(m.checkBrokers(), m.checkLoad(), m.addRacks()); err != nil {
		return err
	}
	m.findFullDisks()
	m.countLeaders()
	m.setBands()
	return nil
}

// addBrokers adds the brokers that the snapshot names anywhere, and gives each its role.
func (m *model) addBrokers() {
	ids := slices.Concat(m.doc.Unreadable, m.doc.Drained, m.doc.Forgotten)
	for _, b := range m.doc.Brokers {
		ids = append(ids, b.ID)
	}
	for _, b := range m.doc.Away {
		ids = append(ids, b.ID)
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	for _, p := range m.given.AllPartitions() {
		for _, id := range p.Replicas {
			if i, found := slices.BinarySearch(ids, id); !found {
				ids = slices.Insert(ids, i, id)
			}
		}
	}
	image, o := m.doc.BrokerImage(), m.options
	// One broker that hangs must not prevent a repair. If none answers, checkLoad says why.
	avoidsSilent := (len(o.Empty) > 0 || o.Repair) && len(o.To) == 0 && !o.reviews &&
		slices.ContainsFunc(m.doc.Brokers, func(b snapshot.Broker) bool { return len(b.LogDirs) > 0 })
	m.brokers = make([]broker, len(ids))
	for i, id := range ids {
		b := &m.brokers[i]
		*b = broker{id: id, index: int32(i), info: m.doc.Broker(id), rack: noRack, rackName: m.doc.RackOf(id)}
		b.addDisks()
		_, b.excluded = image.MayReceive(id, cluster.Proposed)
		if o.evensOut() {
			b.excluded = cmp.Or(b.excluded, b.info.State().WhyNot(brokerstate.Lead))
		}
		if slices.Contains(o.Failing, id) {
			b.excluded = cmp.Or(b.excluded, "does not stay in sync")
		}
		// Automatic repair has no operator who could name the broker, so that is only its last choice.
		named := o.reviews || o.Due != nil || slices.Contains(o.To, id) || slices.Contains(o.Brokers, id)
		if b.excluded == "" && wasEmptied(m.doc, id) && !named {
			b.excluded = emptied
		}
		if o.Repair && avoidsSilent && b.info != nil && !slices.ContainsFunc(b.info.LogDirs, works) {
			b.excluded = cmp.Or(b.excluded, "does not report its sizes")
		}
		if b.info != nil && b.info.LoadError != "" && !slices.Contains(o.Empty, id) {
			m.silent = append(m.silent, id)
			if avoidsSilent {
				b.excluded = cmp.Or(b.excluded, "does not report its sizes")
			}
		}
		switch {
		case slices.Contains(o.Empty, id):
			b.role = leaver
		case b.excluded != "" || len(o.Brokers) > 0 && !slices.Contains(o.Brokers, id):
			b.role = bystander
		default:
			m.members = append(m.members, b)
			if b.receives = len(o.To) == 0 || slices.Contains(o.To, id); b.receives {
				m.receivers = append(m.receivers, b)
			}
		}
	}
	m.addDoubts()
}

func works(dir snapshot.LogDir) bool { return dir.Error == "" }

// broker returns the broker with an id, or nil.
func (m *model) broker(id int32) *broker {
	low, high := 0, len(m.brokers) // slices.BinarySearchFunc would copy each broker that it compares
	for low < high {
		switch mid := (low + high) / 2; {
		case m.brokers[mid].id == id:
			return &m.brokers[mid]
		case m.brokers[mid].id < id:
			low = mid + 1
		default:
			high = mid
		}
	}
	return nil
}

// addRacks numbers the racks. They count only if all registered brokers that stay have one.
func (m *model) addRacks() error {
	var names []string
	var without []int32
	for i := range m.brokers {
		switch b := &m.brokers[i]; {
		case b.info == nil || b.role == leaver:
		case b.rackName == "":
			without = append(without, b.id)
		case !slices.Contains(names, b.rackName):
			names = append(names, b.rackName)
		}
	}
	if len(without) > 0 {
		if len(names) > 0 && !m.options.AcceptRacks {
			return refuse("only some brokers have a rack: set broker.rack on %s, or ignore racks with --accept-racks", brokerList(without))
		}
		return nil
	}
	m.racks = make([]int, len(names))
	for i := range m.brokers {
		b := &m.brokers[i]
		if b.rackName == "" {
			continue
		}
		if !slices.Contains(names, b.rackName) {
			names = append(names, b.rackName)
		}
		b.rack = int32(slices.Index(names, b.rackName))
		if b.info != nil && b.role != leaver {
			m.racks[b.rack]++
		}
	}
	m.allRacks = len(names)
	return nil
}

func (m *model) addPartitions() error {
	count := 0
	for _, p := range m.doc.AllPartitions() {
		count += len(p.Replicas)
	}
	all := make([]replica, 2*count) // one allocation instead of two for each partition
	m.topics, m.parts = make([]topic, len(m.doc.Topics)), make([]part, 0, m.doc.PartitionCount())
	total := int64(0)
	for i := range m.topics {
		t := &m.topics[i]
		t.Topic = &m.doc.Topics[i]
		t.internal = (&job.Step{Topic: t.Name}).Internal()
		stays := m.whyTopicStays(t)
		for j := range t.Partitions {
			info := &t.Partitions[j]
			n := len(info.Replicas)
			if n == 0 {
				continue
			}
			m.parts = append(m.parts, part{topic: t, info: info, in: info.BytesIn, before: all[:n:n], now: all[n : 2*n : 2*n]})
			all = all[2*n:]
			p := &m.parts[len(m.parts)-1]
			p.size, p.stays = max(copySize(info), 0), cmp.Or(stays, m.whyPartitionStays(p))
			if total += mulDiv(int64(max(n, m.options.Factor)), max(largestSize(info), 0)+p.in, 1); total > maxTotal {
				return misuse("the sizes in the snapshot add up to more than %s: take a new one", units.Size(maxTotal))
			}
			m.addReplicas(p)
		}
	}
	m.addLeftovers()
	return nil
}

// addReplicas counts each replica of a partition with the size that it has or will have.
func (m *model) addReplicas(p *part) {
	for i, id := range p.info.Replicas {
		b := m.broker(id)
		r := replica{broker: b.index, size: p.info.Size(i), disk: b.diskWith(p.info.Dir(i)),
			inSync: slices.Contains(p.info.ISR, id) && !slices.Contains(p.info.Offline, id)}
		measured := max(r.size, 0)
		switch unknown := r.size == snapshot.UnknownSize; {
		case slices.Contains(p.info.FailedDirs, id): // it takes no room on the disks that work
			r.size = measured
		case unknown && r.inSync:
			r.size, measured = p.size, p.size
		case unknown:
			r.size, r.disk = p.size, b.diskFor(p.size)
		case !r.inSync: // it is catching up
			r.size = max(r.size, p.size)
		}
		p.before[i], p.now[i] = r, r
		m.account(p, r, 1)
		b.disks[r.disk].discount(measured)
	}
}

// copySize returns the size of the leader's log, or else of the largest one.
func copySize(p *snapshot.Partition) int64 {
	if i := slices.Index(p.Replicas, p.Leader); i >= 0 && p.Size(i) != snapshot.UnknownSize {
		return p.Size(i)
	}
	return largestSize(p)
}

func largestSize(p *snapshot.Partition) int64 {
	if len(p.Sizes) == 0 {
		return snapshot.UnknownSize
	}
	return slices.Max(p.Sizes)
}

func matches(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		is, _ := path.Match(pattern, name) // an invalid pattern matches no topic, which checkOptions reports
		return is
	})
}

package sim

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/admin"
	"baton/internal/units"
	"baton/node"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/simbroker"
)

// This file has the layout of a run with the obeying operator.

const (
	siteDirBytes = units.GB
	// repairDelay is repair.auto.delay.ms.
	repairDelay = 20 * time.Second
	// spareBrokers is how many new brokers can arrive.
	spareBrokers = 3
)

// site is a cluster with the truth about its hardware, which Baton does not know.
type site struct {
	*world
	hardware  map[int32]*hardware
	sizes     map[partition.ID]int64
	automatic bool // repair.auto.enable
	terminals map[*node.Node]*admin.Client
	announced map[partition.ID][]simbroker.Record // the records that may be lost
	shrunk    map[partition.ID]bool               // it has started empty by a step that announces fewer replicas
}

// hardware is the host of a broker.
type hardware struct {
	*machine
	rack     string
	other    []int64 // bytes of other files, by directory
	vanished bool    // nothing reaches its host
	drained  bool    // a colleague has tried to drain it
	// overflow is what has filled its first disk up to the last byte, so that Kafka cannot start. measuredBy has seen it nearly full.
	overflow   int64
	measuredBy *node.Node
	killedIn   int32 // the controller epoch when the broker was last killed
	// failedDir is -1 if both directories work. If dirIsDead, it cannot be repaired. failedLogs were in it.
	failedDir  int
	dirIsDead  bool
	failedLogs []partition.ID
}

func (h *hardware) destroyed() bool { return h.staysAway.Load() }

// hasLost reports whether nothing can bring a replica back.
func (h *hardware) hasLost(id partition.ID) bool {
	if h.destroyed() || !h.dirIsDead || !slices.Contains(h.failedLogs, id) {
		return h.destroyed()
	}
	known, _ := h.b.Knowledge() // after a restart, the broker can create a new replica in its other directory
	return !slices.Contains(known.Logs, id)
}

func newSite(cfg Config) *site {
	rng := rand.New(rand.NewPCG(cfg.Seed, 12))
	w := &world{cfg: cfg, rng: rng, variety: newVariety(cfg.Seed),
		mix: mix{brokers: 3 + rng.IntN(4), batons: 1 + rng.IntN(3)/2, minISR: 1 + rng.IntN(2), latency: 300 * time.Microsecond}}
	if rng.IntN(3) == 0 { // only these brokers move replicas between their disks
		w.variety.releases = []string{"3.9.1"}
	}
	s := &site{world: w, hardware: map[int32]*hardware{}, sizes: map[partition.ID]int64{},
		automatic: cfg.Seed%2 == 1, terminals: map[*node.Node]*admin.Client{}, announced: map[partition.ID][]simbroker.Record{},
		shrunk: map[partition.ID]bool{}}
	w.layout = layout{timing: calmBrokers, waits: judge.Limits{Short: 20 * time.Second, Long: time.Minute}, clients: noProducer,
		created: map[partition.ID][]int32{}, equip: s.equipBroker,
		settings: fmt.Sprintf("load.interval.ms=10000\nrepair.auto.enable=%t\nrepair.auto.delay.ms=%d\n",
			s.automatic, repairDelay.Milliseconds())}
	w.machines = newMachines(w.mix.brokers + spareBrokers)
	racks, tight := []int{0, 2, 3}[rng.IntN(3)], rng.IntN(4) == 0
	for i, m := range w.machines {
		h := &hardware{machine: m, failedDir: -1, other: make([]int64, directories)}
		if racks > 0 {
			h.rack = string(rune('a' + i%racks))
		}
		for dir := range h.other {
			if h.other[dir] = rng.Int64N(100) * units.MB; tight && s.reportsSpace() {
				h.other[dir] += 620 * units.MB
			}
		}
		s.hardware[int32(i+1)] = h
	}
	s.place("t", 4, 3)
	s.place("u", 2, 2)
	if w.mix.minISR == 1 && rng.IntN(4) == 0 {
		s.place("v", 1, 1)
	}
	return s
}

func (s *site) reportsSpace() bool { return s.varies().protocol() >= "3.3" }

// place chooses the sizes and replicas of a topic. Neighbours are in different racks, except for the last and the first broker.
func (s *site) place(topic string, count int32, factor int) {
	for n := range count {
		id, first := partition.ID{Topic: topic, Number: n}, s.rng.IntN(s.mix.brokers)
		s.sizes[id] = (15 + s.rng.Int64N(45)) * units.MB
		for i := range factor {
			s.created[id] = append(s.created[id], int32((first+i)%s.mix.brokers+1))
		}
	}
}

// fill writes to each partition of the new cluster.
func (s *site) fill(ctx context.Context) error {
	for _, m := range s.brokers {
		s.trace.add("step: broker %d in rack %q has other files of %v bytes", m.id, s.hardware[m.id].rack, s.hardware[m.id].other)
	}
	time.Sleep(2 * time.Second)
	s.write(ctx)
	for id := range s.created {
		if _, ok := s.records.newest(id); !ok {
			return judge.C.Errorf("%v has acknowledged no record before the failures", id)
		}
	}
	return nil
}

func (s *site) equipBroker(o *simbroker.Options) {
	h := s.hardware[o.ID]
	for dir, bytes := range h.other {
		o.Disk.Occupy(dir, bytes)
	}
	o.Rack, o.DirBytes = h.rack, siteDirBytes
	o.LogSize = func(p partition.ID, bytes int64) int64 { return s.sizes[p] + bytes }
}

// write offers a record to each partition that can accept one, so that replicas which are not in sync lack some.
func (s *site) write(ctx context.Context) {
	cl, err := kgo.NewClient(append(s.clientOptions(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite(),
		kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	if err != nil {
		s.violate(judge.C, "cannot create a producer: %v", err)
		return
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, 4*time.Second)
	defer cancel()
	for _, p := range s.history.Partitions() {
		if p.Led() && len(p.State.ISR) >= s.mix.minISR {
			cl.Produce(ctx, &kgo.Record{Topic: p.ID.Topic, Partition: p.ID.Number, Value: []byte("record")}, nil)
		}
	}
	_ = cl.Flush(ctx) // only what brokers acknowledge counts
}

// client returns a client of the Baton that the operator uses, nil if none runs.
func (s *site) client() *admin.Client {
	for _, b := range s.batons { // each one has to answer what the others pass on
		if b.node != nil && s.terminals[b.node] == nil {
			s.terminals[b.node] = admin.NewServer(b.node, admin.Options{}).Client()
		}
	}
	return s.terminals[s.used()]
}

// used returns the active Baton, or else any that runs. It is nil if there is none.
func (s *site) used() *node.Node {
	if b := s.active(); b != nil {
		return b.node
	}
	if i := slices.IndexFunc(s.batons, func(b *baton) bool { return b.node != nil }); i >= 0 {
		return s.batons[i].node
	}
	return nil
}

// state describes brokers, partitions, log directories and the job, without epochs and ids. It is the same after a circle.
func (s *site) state() string {
	text := fmt.Sprint("brokers ", slices.Sorted(maps.Keys(s.history.Brokers())))
	if j := s.openJob(); j != nil {
		text += ", job " + j.State
		for _, step := range j.Steps {
			text += fmt.Sprint(" ", step.ID(), step.After)
		}
	}
	for _, p := range s.history.Partitions() {
		text += fmt.Sprintf(", %v %v ISR %v", p.ID, p.Replicas, slices.Sorted(slices.Values(p.State.ISR)))
		for _, id := range p.Replicas {
			text += fmt.Sprint("/", s.hardware[id].b.DirOf(p.ID.Topic, p.ID.Number))
		}
		if !p.Led() {
			text += " offline"
		}
	}
	return text
}

func (s *site) openJob() *zkhistory.Job {
	if j := s.history.Job(); j != nil && !j.Ended() {
		return j
	}
	return nil
}

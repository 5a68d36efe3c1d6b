package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"baton/internal/exemption"
	"baton/internal/units"
	"baton/partition"
	"baton/sim/history"
	"baton/simbroker"
)

// In a run with a job, logs have a size, and in some runs the disks are nearly at their limit. No copy of the job may take a disk beyond
// it. A broker is exempt once something else has decided what is on its disks:
//
//   - Another tool has given it a replica, or has removed one whose files the broker still has and does not report.
//   - It has lost logs, or has restarted during a copy. It then chooses the directories itself.

const (
	// dirBytes is so large that no other operation can fill the part above the limit, which would make the directory fail.
	dirBytes     = 8 * units.GB
	limitPercent = 85
	// growth is more than all logs of a broker grow in a run.
	growth = units.MB
)

// disks has the sizes of logs and disks.
type disks struct {
	*world
	sizes [partitions]int64 // of the old records of a partition with that number, in any topic
	room  []int64           // for each log directory of each broker, the bytes below its limit; nil: the disks are empty

	begun  atomic.Bool // the topics of the job exist
	exempt sync.Map    // the exemption of a broker, by its id
}

func newDisks(w *world, rng *rand.Rand) *disks {
	d := &disks{world: w}
	for n := range d.sizes {
		if d.sizes[n] = (11 + rng.Int64N(8)) * units.MB; rng.IntN(6) == 0 {
			d.sizes[n] = units.MB // it needs no throttle
		}
	}
	if rng.IntN(3) == 0 {
		for range w.mix.brokers * directories {
			d.room = append(d.room, (35+rng.Int64N(55))*units.MB)
		}
	}
	return d
}

// reportsSpace reports whether a broker knows the size of its file systems. For the others, Baton has only broker.disk.capacity.
func (d *disks) reportsSpace(broker int32) bool { return d.varies().release(int(broker)) >= "3.3" }

func (d *disks) roomOf(broker int32) []int64 { return d.room[(broker-1)*directories:][:directories] }

// equip gives a broker its disk and the sizes of its logs.
func (d *disks) equip(o *simbroker.Options) {
	o.DirBytes = dirBytes
	o.LogSize = func(id partition.ID, bytes int64) int64 {
		if id.Topic == topicName && int(id.Number) >= d.varies().busy()+d.varies().idle || id.Topic != topicName && id.Topic != jobTopic {
			return 0
		}
		return d.sizes[id.Number%partitions] + bytes/int64(d.varies().size)
	}
	for dir := range directories {
		switch {
		case !d.reportsSpace(o.ID):
		case d.room != nil:
			o.Disk.Occupy(dir, dirBytes/100*limitPercent-d.roomOf(o.ID)[dir])
		default:
			o.Disk.Occupy(dir, int64(dir)*units.GB) // directories with equal figures count as one file system
		}
	}
}

// settings returns the Batons' broker.disk.capacity.
func (d *disks) settings() string {
	if d.room == nil {
		return ""
	}
	text := "broker.disk.capacity="
	for id := range int32(d.mix.brokers) {
		text += fmt.Sprintf("%d=%dMB,", id+1, d.capacity(id+1)/units.MB)
	}
	return text[:len(text)-1] + "\n"
}

func (d *disks) capacity(broker int32) int64 { return 2 * d.roomOf(broker)[0] }

// fillsDisks exempts brokers from the limit.
func (w *world) fillsDisks(why *exemption.Row, brokers ...int32) {
	for _, id := range brokers {
		if w.jobs != nil && w.jobs.begun.Load() {
			w.jobs.exempt.Store(id, why)
		}
	}
}

// removesReplicas exempts the replicas of a partition that are not in a target, unless their brokers report their free space.
func (w *world) removesReplicas(id partition.ID, target []int32) {
	p, _ := w.history.Partition(id)
	for _, broker := range p.Replicas {
		if w.jobs != nil && target != nil && !w.jobs.reportsSpace(broker) && !slices.Contains(target, broker) {
			w.fillsDisks(exemption.UnreportedFiles, broker)
		}
	}
}

// forgetDeletedFiles exempts the brokers that do not report their free space, because the next job does not know what the last one has
// deleted, and the next term does not know the copies that a hand-back has dropped.
func (d *disks) forgetDeletedFiles() {
	for _, m := range d.brokers {
		if !d.reportsSpace(m.b.ID()) {
			d.fillsDisks(exemption.UnreportedFiles, m.b.ID())
		}
	}
}

func (w *world) isReceiver(broker int32) bool {
	return slices.ContainsFunc(w.history.Partitions(), func(p history.Partition) bool { return slices.Contains(p.Adding, broker) })
}

// run checks the disks of the running copies until the context ends.
func (d *disks) run(ctx context.Context) {
	judged := map[int32]bool{}
	for ; ctx.Err() == nil && d.room != nil; time.Sleep(2 * sampleEvery) {
		for _, p := range d.history.Partitions() {
			for _, broker := range p.Adding {
				if !judged[broker] && int(broker) <= len(d.brokers) {
					judged[broker] = d.check(p.ID, d.brokers[broker-1])
				}
			}
		}
	}
}

// check reports whether the disk of a copy has passed its limit.
func (d *disks) check(id partition.ID, m *machine) bool {
	if m.paused.Load() {
		return false
	}
	dir, space := m.b.DirOf(id.Topic, id.Number), m.b.Space()
	if dir < 0 || space == nil {
		return false
	}
	used, limit := space[dir].Used, space[dir].Total/100*limitPercent
	if !d.reportsSpace(m.b.ID()) {
		used, limit = space[0].Used+space[1].Used, d.capacity(m.b.ID())/100*limitPercent
	}
	if used <= limit+growth {
		return false
	}
	if why, exempt := d.exempt.Load(m.b.ID()); exempt {
		why.(*exemption.Row).Use()
	} else {
		d.violate("the copy of %v has taken directory %d of %s to %d bytes, and its limit is %d", id, dir, m.host, used, limit)
	}
	return true
}

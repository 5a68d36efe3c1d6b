package sim

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"baton/internal/units"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/jobrules"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/simbroker"
)

// In a run with a job, logs have a size, and in some runs the disks are nearly at their limit. No copy of the job may take a disk beyond
// it. The check leaves out only the bytes that the job cannot have planned for:
//
//   - Logs that another tool or a new partition has put there.
//   - Logs that a broker has lost, or was copying when it restarted. It then chooses their directories itself.
//   - Files of deleted logs that a broker does not report, if the job does not know of the deletion.
//
// Only the last ones are left out at 90 %, where the job has to end its step.

const (
	// dirBytes is so large that no other operation can fill the part above the limit, which would make the directory fail.
	dirBytes     = 8 * units.GB
	limitPercent = 85
	// growth is more than all logs of a broker grow in a run.
	growth = units.MB
	// filesStay is how long brokers keep the files of a deleted log, and the time of a hand-back.
	filesStay = time.Minute + 15*time.Second
)

// replicaOn is a partition's replica on a broker.
type replicaOn struct {
	id     partition.ID
	broker int32
}

// removedLog is a log whose files a job cannot know of. If a topic is deleted twice within a minute, a broker has the files of both.
type removedLog struct {
	replicaOn
	created int64 // of its topic
}

// disks has the sizes of logs and disks.
type disks struct {
	*world
	sizes [partitions]int64 // of the old records of a partition with that number, in any topic
	room  []int64           // for each log directory of each broker, the bytes below its limit; nil: the disks are empty

	begun     atomic.Bool  // the topics of the job exist
	unplanned sync.Map     // the exemption of a log, by its replicaOn
	removed   sync.Map     // its keys are the removedLogs
	forgotAt  atomic.Int64 // when Baton has last forgotten which logs it has deleted, in Unix nanoseconds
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

// fillsDisks exempts the logs of a partition on some brokers from the limit.
func (w *world) fillsDisks(why *exemption.Row, id partition.ID, brokers ...int32) {
	for _, broker := range brokers {
		if w.jobs != nil && w.jobs.begun.Load() {
			w.jobs.unplanned.Store(replicaOn{id, broker}, why)
		}
	}
}

// choosesDisks exempts the logs that a broker may create again when it starts.
func (w *world) choosesDisks(broker int32, l loss) {
	for _, p := range w.history.Partitions() {
		if slices.Contains(p.Adding, broker) || l >= directory && slices.Contains(p.Replicas, broker) {
			w.fillsDisks(exemption.BrokerChoosesDisk, p.ID, broker)
		}
	}
}

// removesReplicas exempts the replicas of a partition that are not in a target, unless their brokers report their free space.
func (w *world) removesReplicas(id partition.ID, target []int32) {
	p, _ := w.history.Partition(id)
	for _, broker := range p.Replicas {
		if w.jobs != nil && target != nil && !w.jobs.reportsSpace(broker) && !slices.Contains(target, broker) {
			w.jobs.exemptFiles(replicaOn{id, broker})
		}
	}
}

func (d *disks) exemptFiles(r replicaOn) {
	if d.begun.Load() {
		d.removed.Store(removedLog{r, d.history.Topic(r.id.Topic)}, true)
	}
}

// forgetDeletedFiles exempts the files of all deleted logs for as long as they stay, because the next job does not know what the last one
// has deleted, and the next term does not know the copies that a hand-back has dropped.
func (d *disks) forgetDeletedFiles() { d.forgotAt.Store(time.Now().UnixNano()) }

// exemptUnmeasured exempts the files of the logs that a job removes without knowing their size, as of a topic that has just been created.
func (d *disks) exemptUnmeasured() {
	for _, s := range cmp.Or(d.history.Job(), &zkhistory.Job{}).Steps {
		for _, broker := range s.Before {
			if s.Size == 0 && !slices.Contains(s.After, broker) && !d.reportsSpace(broker) {
				d.exemptFiles(replicaOn{s.ID(), broker})
			}
		}
	}
}

// run checks the disks of the running copies until the context ends.
func (d *disks) run(ctx context.Context) {
	fullSince := map[replicaOn]time.Time{}
	var complete map[replicaOn]bool
	for ; ctx.Err() == nil && d.room != nil; time.Sleep(2 * sampleEvery) {
		d.exemptUnmeasured()
		complete = d.completeReplicas(complete)
		full := map[replicaOn]time.Time{}
		for _, p := range d.history.Partitions() {
			for _, broker := range p.Adding {
				r := replicaOn{p.ID, broker}
				if int(broker) > len(d.brokers) || complete[r] || !d.check(r) || !d.mayEndStep(p, broker) {
					continue
				}
				if full[r] = cmp.Or(fullSince[r], time.Now()); time.Since(full[r]) > jobrules.NoticeTime {
					d.violate(judge.C, "the copy of %v to broker %d goes on, although its disk is above %d %%", p.ID, broker, fullPercent)
				}
			}
		}
		fullSince = full
	}
}

// completeReplicas returns the in-sync replicas that are no copies, given the previous result. A step can add a replica again that was
// still being removed, which takes no room.
func (d *disks) completeReplicas(previous map[replicaOn]bool) map[replicaOn]bool {
	complete := map[replicaOn]bool{}
	for _, p := range d.history.Partitions() {
		for _, broker := range p.State.ISR {
			r := replicaOn{p.ID, broker}
			complete[r] = previous[r] || !slices.Contains(p.Adding, broker)
		}
	}
	return complete
}

// mayEndStep reports whether nothing keeps the active Baton from ending a copy of its job.
func (d *disks) mayEndStep(p zkhistory.Partition, broker int32) bool {
	return d.yardstick.inControl.Load() && p.Led() && !slices.Contains(p.State.ISR, broker) && d.jobs.isOpen() &&
		!d.history.ChangedByOtherTool(p.ID)
}

// check judges the disk of a copy by the limit, and reports whether it is nearly full as far as Baton can know.
func (d *disks) check(r replicaOn) (full bool) {
	m := d.brokers[r.broker-1]
	if d.isPaused(m.id) {
		return false
	}
	dir, all := m.b.DirOf(r.id.Topic, r.id.Number), m.b.Space()
	if dir < 0 || all == nil {
		return false
	}
	space, reported := all[dir], all[dir].Used
	if !d.reportsSpace(r.broker) {
		space = simbroker.Space{Used: all[0].Used + all[1].Used, Deleted: all[0].Deleted + all[1].Deleted, Total: d.capacity(r.broker)}
		reported = space.Used - space.Deleted
	}
	limit := space.Total / 100 * limitPercent
	why, _ := d.unplanned.Load(r)
	isClients := why == exemption.OtherReplicas && d.history.ChangedByOtherTool(r.id) // the limit is only for the copies of jobs
	if excess := space.Used - limit - growth; excess > 0 && !isClients && !d.isUnplanned(m, dir, excess, space.Deleted) {
		d.violate(judge.C, "the copy of %v has taken directory %d of %s to %d bytes, and its limit is %d", r.id, dir, m.host, space.Used, limit)
	}
	return reported > space.Total/100*fullPercent+growth
}

// isUnplanned reports whether a disk has at least some bytes that are exempt. deleted is the size of its deleted logs.
func (d *disks) isUnplanned(m *machine, dir int, bytes, deleted int64) bool {
	oneDisk := !d.reportsSpace(m.b.ID())
	if exemption.UnreportedFiles.If(oneDisk && deleted > 0 && time.Since(time.Unix(0, d.forgotAt.Load())) < filesStay) {
		bytes, deleted = bytes-deleted, 0
	}
	for key := range d.removed.Range {
		if r := key.(removedLog); exemption.UnreportedFiles.If(r.broker == m.b.ID() && deleted > 0) {
			size := min(d.sizes[r.id.Number%partitions], deleted)
			bytes, deleted = bytes-size, deleted-size
		}
	}
	d.unplanned.Range(func(key, value any) bool {
		r, why := key.(replicaOn), value.(*exemption.Row)
		if r.broker != m.b.ID() {
			return true
		}
		size := d.sizes[r.id.Number%partitions]
		if at := m.b.DirOf(r.id.Topic, r.id.Number); at < 0 {
			size = min(size, deleted)
			deleted -= size
		} else if at != dir && !oneDisk {
			size = 0
		}
		if why.If(size > 0) {
			bytes -= size
		}
		return bytes > 0
	})
	return bytes <= 0
}

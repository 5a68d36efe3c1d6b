package coresim

import (
	"cmp"
	"slices"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/units"
	"baton/partition"
)

// In a run with jobs, a broker has two disks, and a partition has old segments that a new replica copies before its records.

const (
	diskBytes = 100 * units.GB
	// networkRate is how fast a copy is without a throttle.
	networkRate      = 20 * units.MB
	fetchesPerSecond = 4
)

var logDirs = []string{"/a", "/b"}

// disks is the state of a broker's log directories.
type disks struct {
	dead     string // the directory that has failed, also after a restart
	full     bool   // other files fill them
	filledAt api.Millis
	chosen   map[partition.ID]string // by AlterReplicaLogDirs
}

// segments is the part of a log that jobs measure.
type segments struct {
	dir     string
	missing int64 // bytes that the replica has yet to copy
	// future is the directory to which the broker is moving the log, and moved is what has arrived there.
	future string
	moved  int64
}

func (s *sim) sizeOf(id partition.ID) int64 {
	r := rng{s.seed<<16 ^ uint64(id.Topic[len(id.Topic)-1])<<8 ^ uint64(id.Number)}
	return pick(&r, []int64{1, 15, 40, 110, 160}) * units.MB
}

func (b *broker) workingDirs() []string {
	return slices.DeleteFunc(slices.Clone(logDirs), func(dir string) bool { return dir == b.disks.dead })
}

// newSegments places a log that the broker creates.
func (b *broker) newSegments(id partition.ID) segments {
	s := b.s
	if s.jobs == nil {
		return segments{}
	}
	out := segments{dir: cmp.Or(b.disks.chosen[id], pick(&s.r, b.workingDirs()))}
	if delete(b.disks.chosen, id); s.isJoining(b.id, id) {
		out.missing = s.sizeOf(id)
	}
	return out
}

// copySegments is one fetch of a replica that lacks old segments. Throttled copies share their broker's rate.
func (p *process) copySegments(id partition.ID) {
	b, rate := p.b, int64(networkRate)
	if throttle := b.s.zk.throttleOf(b.id, id); throttle > 0 {
		var copies int64
		for other, h := range p.parts {
			if h.following && b.logs[other].missing > 0 && b.s.zk.throttleOf(b.id, other) > 0 {
				copies++
			}
		}
		rate = throttle / copies
		b.s.mark("job-throttled-fetch")
	}
	b.logs[id].missing = max(b.logs[id].missing-rate/fetchesPerSecond, 0)
}

// loseDisk takes a log directory offline until it is repaired.
func (b *broker) loseDisk(dir string) {
	b.s.trace("broker %d: the disk %s fails", b.id, dir)
	b.disks.dead, b.disks.chosen = dir, nil
	if b.proc == nil {
		return
	}
	for id, h := range b.proc.parts {
		if b.isOnDeadDisk(id) {
			h.offline, h.leading, h.following, b.failed[id] = true, false, false, true
		}
	}
	b.s.zk.notify(b.id)
}

func (b *broker) isOnDeadDisk(id partition.ID) bool {
	return b.disks.dead != "" && b.logs[id] != nil && b.logs[id].dir == b.disks.dead
}

// lacksDisk reports whether a broker with a failed directory rejects a replica. It creates a log only for a new replica, because another
// one may be in that directory.
func (p *process) lacksDisk(id partition.ID, h *hosted, isNew bool) bool {
	b := p.b
	switch {
	case b.disks.dead == "" || b.logs[id] != nil && !b.isOnDeadDisk(id):
	case isNew && !b.s.was(id).ISR.Has(b.id), isNew && b.logs[id] == nil:
		delete(b.logs, id)
		b.s.logsDiffer = true
	default:
		p.parts[id], h.offline, b.failed[id] = h, true, true
	}
	return h.offline
}

// askLogDirs takes DescribeLogDirs or AlterReplicaLogDirs to a broker, and its answer back.
func (b *baton) askLogDirs(q api.LogDirsRequest) {
	s, gen, to := b.s, b.gen, b.s.broker(q.Broker.ID)
	s.after(s.p.net(s), func() {
		var answer api.Event
		switch lost := to.proc == nil || !s.healed && s.r.n(1000) < s.p.replyLost; {
		case q.Dir == "" && lost:
			answer = api.LogDirsRead{Broker: to.id, Seq: q.Seq, Err: "it has not responded"}
		case q.Dir == "":
			answer = api.LogDirsRead{Broker: to.id, Seq: q.Seq, Load: to.describeLogDirs()}
		case lost || q.Dir == to.disks.dead:
			answer = api.DirChosen{Broker: to.id, ID: q.ID, Dir: q.Dir, Err: "the request has failed"}
		case s.jobs.moves && to.startMove(q.ID, q.Dir):
			answer = api.DirChosen{Broker: to.id, ID: q.ID, Dir: q.Dir}
		default:
			if to.disks.chosen == nil {
				to.disks.chosen = map[partition.ID]string{}
			}
			to.disks.chosen[q.ID], answer = q.Dir, api.DirChosen{Broker: to.id, ID: q.ID, Dir: q.Dir}
		}
		s.after(s.p.net(s), func() {
			if b.gen == gen {
				b.step(answer)
			}
		})
	})
}

func (b *broker) describeLogDirs() *job.Load {
	load := &job.Load{Logs: map[partition.ID]job.Log{}, ReportsFree: true, MovesLogs: b.s.jobs != nil && b.s.jobs.moves}
	for _, dir := range b.workingDirs() {
		var bytes int64
		for id, l := range b.logs {
			if cmp.Or(l.dir, logDirs[0]) == dir && !b.failed[id] {
				load.Logs[id] = job.Log{Dir: dir, Size: b.listedSize(id, l), Future: l.future != "", FutureDir: l.future, FutureSize: l.moved}
				bytes += load.Logs[id].Size
			}
		}
		disk := job.Disk{Dirs: []job.Dir{{Path: dir, Bytes: bytes}}, Total: diskBytes, Used: bytes}
		if b.disks.full {
			disk.Used += diskBytes / 100 * 95
		}
		load.Disks = append(load.Disks, disk)
	}
	return load
}

// listedSize is the size that a broker reports. Jobs need sizes, so in their worlds logs without records have one, too.
func (b *broker) listedSize(id partition.ID, l *plog) int64 {
	if b.s.jobs == nil {
		return int64(len(l.recs))
	}
	return b.s.sizeOf(id) - l.missing
}

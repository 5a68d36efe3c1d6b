package simbroker

import (
	"cmp"
	"slices"
	"time"

	"baton/partition"
)

// deletionDelay is log.segment.delete.delay.ms: how long the files of a deleted replica stay.
const deletionDelay = time.Minute

// deletedLog has the files of a deleted replica.
type deletedLog struct {
	bytes int64
	until time.Time
}

// Space is the file system of a log directory.
type Space struct {
	Used  int64 // with other files, and those of replicas that were deleted in the last minute
	Total int64
	// Deleted is the part of Used that deleted replicas take. DescribeLogDirs lists no logs for it.
	Deleted int64
}

// Space returns the file systems of the log directories, nil if the broker is not running.
func (b *Broker) Space() []Space {
	all, _ := inspect(b, func(p *process) (all []Space) {
		for _, dir := range p.opts.Disk.dirs {
			all = append(all, p.space(dir))
		}
		return all
	})
	return all
}

func (p *process) space(dir *logDir) Space {
	s, now := Space{Used: dir.others, Total: cmp.Or(dir.capacity, p.opts.DirBytes)}, time.Now()
	for id, l := range dir.logs {
		s.Used += p.sizeOf(id, l)
	}
	for _, f := range p.opts.Disk.futures {
		if f.dir == dir {
			s.Used += f.bytes
		}
	}
	dir.deleted = slices.DeleteFunc(dir.deleted, func(d deletedLog) bool { return !now.Before(d.until) })
	for _, d := range dir.deleted {
		s.Used, s.Deleted = s.Used+d.bytes, s.Deleted+d.bytes
	}
	return s
}

// sizeOf returns the bytes that a log takes on its disk.
func (p *process) sizeOf(id partition.ID, l *plog) int64 {
	return max(p.opts.LogSize(id, l.size())-l.missing, 0)
}

// deleteLog deletes a partition's log, unless it is in a failed directory.
func (p *process) deleteLog(id partition.ID) {
	delete(p.opts.Disk.futures, id)
	delete(p.mover.epochs, id)
	for _, dir := range p.opts.Disk.dirs {
		if l := dir.logs[id]; l != nil && !dir.failed {
			dir.deleted = append(dir.deleted, deletedLog{p.sizeOf(id, l), time.Now().Add(deletionDelay)})
			delete(dir.logs, id)
		}
	}
}

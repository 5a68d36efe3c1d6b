package simbroker

import (
	"fmt"
	"maps"
	"slices"

	"baton/partition"
)

// Disk has the log directories, which remain when the broker's process ends. While a broker runs, only its loop may use it.
type Disk struct {
	dirs    []*logDir
	futures map[partition.ID]*futureLog
}

type logDir struct {
	name     string
	failed   bool
	logs     map[partition.ID]*plog
	capacity int64 // 0: Options.DirBytes
	others   int64 // bytes of files that are no logs
	deleted  []deletedLog
}

// NewDisk returns a disk with n empty log directories.
func NewDisk(n int) *Disk { return NewDiskOfSizes(make([]int64, max(n, 1))...) }

// NewDiskOfSizes returns a disk with an empty log directory for each size, on a file system of its own with that many bytes.
func NewDiskOfSizes(sizes ...int64) *Disk {
	d := &Disk{futures: map[partition.ID]*futureLog{}}
	for i, size := range sizes {
		d.dirs = append(d.dirs, &logDir{name: fmt.Sprintf("/data-%d", i), logs: map[partition.ID]*plog{}, capacity: size})
	}
	return d
}

// Occupy sets how many bytes of a directory's file system other files use. It must only be called while no broker runs on the disk.
func (d *Disk) Occupy(dir int, bytes int64) { d.dirs[dir].others = bytes }

// Repair makes failed directories usable after the next start.
func (d *Disk) Repair() {
	for _, dir := range d.dirs {
		dir.failed = false
	}
}

// LoseTail removes the records that were not flushed, from all logs or from those that of selects, like a power loss. A killed process
// loses nothing, because the operating system keeps what was written. LoseTail and Replace must only be called while no broker runs on
// the disk.
func (d *Disk) LoseTail(of func(partition.ID) bool) {
	for _, dir := range d.dirs {
		for id, l := range dir.logs {
			if of != nil && !of(id) {
				continue
			}
			l.truncate(l.flushed)
			l.checkpoint = min(l.checkpoint, l.end())
		}
	}
}

// Replace replaces the directories with these indexes by empty ones, or all directories if none are given.
func (d *Disk) Replace(dirs ...int) {
	for i, dir := range d.dirs {
		if len(dirs) == 0 || slices.Contains(dirs, i) {
			dir.failed, dir.logs, dir.deleted = false, map[partition.ID]*plog{}, nil
			maps.DeleteFunc(d.futures, func(_ partition.ID, f *futureLog) bool { return f.dir == dir })
		}
	}
}

// Remove takes a directory out of log.dirs, so that those after it get a lower index. No broker may run on the disk.
func (d *Disk) Remove(dir int) {
	d.Replace(dir)
	d.dirs = slices.Delete(d.dirs, dir, dir+1)
}

// Logs returns the partitions that have a log, by directory and sorted.
func (d *Disk) Logs() [][]partition.ID {
	out := make([][]partition.ID, len(d.dirs))
	for i, dir := range d.dirs {
		out[i] = slices.SortedFunc(maps.Keys(dir.logs), partition.Compare)
	}
	return out
}

// Has reports whether a readable log has a record.
func (d *Disk) Has(id partition.ID, r Record) bool {
	l, dir := d.find(id)
	return l != nil && !dir.failed && l.has(r)
}

// find returns a partition's log and its directory, nil if there is none.
// After a restart beside a failed directory, a broker can have a second log, and uses that one.
func (d *Disk) find(id partition.ID) (found *plog, in *logDir) {
	for _, dir := range d.dirs {
		if l := dir.logs[id]; l != nil && (in == nil || in.failed && !dir.failed) {
			found, in = l, dir
		}
	}
	return found, in
}

// HasFailedDir reports whether a directory has failed, and is not repaired. The broker must not be running.
func (d *Disk) HasFailedDir() bool { return d.anyFailed() }

func (d *Disk) anyFailed() bool {
	return slices.ContainsFunc(d.dirs, func(dir *logDir) bool { return dir.failed })
}

// usable returns the working directory with the fewest logs, nil if none works.
func (d *Disk) usable() (best *logDir) {
	for _, dir := range d.dirs {
		if !dir.failed && (best == nil || len(dir.logs) < len(best.logs)) {
			best = dir
		}
	}
	return best
}

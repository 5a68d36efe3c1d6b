package disk

import "slices"

// Dir is a log directory as its broker reports it.
type Dir struct {
	Total, Usable int64 // of its file system; 0 before Kafka 3.3
	Logs          int64 // the bytes of its logs
	Failed        bool
}

func (d Dir) used() int64 { return max(d.Total-d.Usable, 0) }

// Disk is a file system with log directories.
type Disk struct {
	Space
	Dirs []int // the indexes of its directories
	// Reported: the broker has reported the space, so Used includes other files. Otherwise Used is the sum of the logs.
	Reported bool
}

// Group returns the disks of a broker, in the order of their first directories. capacity is its broker.disk.capacity, or 0. Each failed
// directory is a disk, and all working ones without figures are one.
func Group(dirs []Dir, capacity int64) (disks []Disk) {
	for i, dir := range dirs {
		at := slices.IndexFunc(disks, func(d Disk) bool { return Alike(dirs[d.Dirs[0]], dir) })
		if at < 0 {
			at, disks = len(disks), append(disks, Disk{})
		}
		disks[at].Dirs = append(disks[at].Dirs, i)
	}
	for i := range disks {
		disks[i].measure(dirs, capacity)
	}
	return disks
}

// Alike reports whether the figures of two directories could be those of one file system.
func Alike(a, b Dir) bool {
	return !a.Failed && !b.Failed && a.Total == b.Total && a.used() == b.used()
}

func (d *Disk) measure(dirs []Dir, capacity int64) {
	switch first := dirs[d.Dirs[0]]; {
	case first.Failed:
		d.Failed = true
	case first.Total > 0:
		d.Total, d.Used, d.Reported = first.Total, first.used(), true
	default:
		d.Total = shareOf(capacity, len(d.Dirs), len(dirs))
		for _, i := range d.Dirs {
			d.Used += dirs[i].Logs
		}
	}
}

// shareOf returns the capacity of some directories. The setting is for all, so those that have failed take their part with them.
func shareOf(capacity int64, some, all int) int64 {
	return capacity - capacity/int64(all)*int64(all-some)
}

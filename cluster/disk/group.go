package disk

import "slices"

// Kafka does not say which directories share a file system. Those with different figures do not. Those with equal figures may, but the
// disks of a new broker look the same.

const (
	// maxDrift is how much may be written to a file system while a broker reads its free space for one directory after the other.
	maxDrift = 16_000_000
	// emptyPercent is how much of an empty file system may be in use: ext4 reserves 5 %, and metadata takes up to 2 %.
	emptyPercent = 8
)

// Dir is a log directory as its broker reports it.
type Dir struct {
	Total, Usable int64 // of its file system; 0 before Kafka 3.3
	Logs          int64 // the bytes of its logs
	Failed        bool
	FileSystem    int // directories with different numbers are known to share none
}

func (d Dir) used() int64 { return max(d.Total-d.Usable, 0) }

func (d Dir) drift() int64 { return min(d.Total/100, maxDrift) }

// Disk is a file system with log directories.
type Disk struct {
	Space
	Dirs []int // the indexes of its directories
	// Reported: the broker has reported the space, so Used includes other files. Otherwise Used is the sum of the logs.
	Reported bool
	// Assumed: other directories have equal figures, and nothing proves that they are on other disks.
	Assumed bool
}

// Group returns the disks of a broker, in the order of their first directories. capacity is its broker.disk.capacity, or 0. Each failed
// directory is a disk, and all working ones without figures are one.
func Group(dirs []Dir, capacity int64) (disks []Disk) {
	sets, working := lookalikes(dirs)
	missing := shareOf(capacity, working, len(dirs)) // what the operator has declared, and no disk explains yet
	for _, set := range sets {
		missing = max(missing-dirs[set[0]].Total, 0)
	}
	for _, set := range sets {
		total, n, assumed := dirs[set[0]].Total, 1, false
		switch exceed, explain := compareLogs(dirs, set); {
		case total == 0 || len(set) == 1:
		case exceed:
			n = len(set)
		case capacity > 0:
			n = int(min(1+(missing+total/2)/total, int64(len(set))))
		case explain:
			n, assumed = len(set), true
		}
		for i := range n {
			d := Disk{Dirs: set[i*len(set)/n : (i+1)*len(set)/n], Assumed: assumed}
			d.measure(dirs, capacity)
			disks = append(disks, d)
			if i > 0 {
				missing = max(missing-total, 0)
			}
		}
	}
	slices.SortFunc(disks, func(a, b Disk) int { return a.Dirs[0] - b.Dirs[0] })
	return disks
}

// lookalikes returns the sets of directories that may share a file system, and the number of working directories.
func lookalikes(dirs []Dir) (sets [][]int, working int) {
	for i, dir := range dirs {
		at := slices.IndexFunc(sets, func(set []int) bool { return Alike(dirs[set[0]], dir) })
		if at < 0 {
			at, sets = len(sets), append(sets, nil)
		}
		sets[at] = append(sets[at], i)
		if !dir.Failed {
			working++
		}
	}
	return sets, working
}

// compareLogs reports whether the logs of some directories together exceed what one file system uses, and whether the logs of each
// directory explain that use alone. On a file system that compresses, even the logs of one directory may exceed it, which proves nothing.
func compareLogs(dirs []Dir, set []int) (exceed, explain bool) {
	first := dirs[set[0]]
	sum, least, most := int64(0), first.Logs, first.Logs
	for _, i := range set {
		sum, least, most = sum+dirs[i].Logs, min(least, dirs[i].Logs), max(most, dirs[i].Logs)
	}
	if most > first.used()+first.drift() {
		return false, false
	}
	return sum > first.used()+first.drift(), most-least <= 2*first.drift() && first.used()-most < first.Total/100*emptyPercent
}

// Alike reports whether the figures of two directories could be those of one file system.
func Alike(a, b Dir) bool {
	return !a.Failed && !b.Failed && a.FileSystem == b.FileSystem && a.Total == b.Total &&
		max(a.used()-b.used(), b.used()-a.used()) <= a.drift()
}

func (d *Disk) measure(dirs []Dir, capacity int64) {
	switch first := dirs[d.Dirs[0]]; {
	case first.Failed:
		d.Failed = true
	case first.Total > 0:
		d.Total, d.Reported = first.Total, true
		for _, i := range d.Dirs { // they may be different disks after all, and a copy has to fit on each
			d.Used = max(d.Used, dirs[i].used())
		}
	default:
		d.Total = shareOf(capacity, len(d.Dirs), len(dirs))
		for _, i := range d.Dirs {
			d.Used += dirs[i].Logs
		}
	}
}

// shareOf returns the capacity of some directories. The setting is for all, so those that have failed take their part with them.
func shareOf(capacity int64, some, all int) int64 {
	return capacity - capacity/int64(max(all, 1))*int64(all-some)
}

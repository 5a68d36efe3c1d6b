package balance

import (
	"cmp"
	"path"
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/disk"
)

// volume is a disk of a broker. Its Used follows the moves.
type volume struct {
	disk.Disk
	path string // of its first log directory
	// unexplained is the part of the measured use that no replica has claimed yet, while the model is built.
	unexplained int64
	leaving     int64 // the part of Used that the broker is about to delete
	wasFull     bool  // it needs relief
}

// addDisks gives the broker at least one disk.
func (b *broker) addDisks() {
	if b.info == nil || len(b.info.LogDirs) == 0 {
		b.disks = []volume{{}}
		if b.info != nil {
			b.capacity, b.disks[0].Total = b.info.CapacityBytes, b.info.CapacityBytes
		}
		return
	}
	b.diskOf = make([]int16, len(b.info.LogDirs))
	for i, d := range b.info.Disks() {
		b.disks = append(b.disks, volume{Disk: d, path: b.info.LogDirs[d.Dirs[0]].Path, unexplained: d.Used})
		b.capacity = min(b.capacity+d.Total, most)
		for _, dir := range d.Dirs {
			b.diskOf[dir] = int16(i)
			b.disks[i].leaving += min(max(b.info.LogDirs[dir].DeletedBytes, 0), d.Used-b.disks[i].leaving)
		}
	}
}

// discount takes a log out of the measured use of a disk, because the model counts its replica itself, or because it is deleted.
func (v *volume) discount(size int64) {
	if !v.Reported { // a snapshot may lack the sum of the logs
		size = min(size, v.unexplained)
	}
	v.Used, v.unexplained = v.Used-size, v.unexplained-size
}

// dirIndex returns the index of a log directory, or -1.
func (b *broker) dirIndex(dir string) int {
	return slices.IndexFunc(b.info.LogDirs, func(d snapshot.LogDir) bool { return path.Clean(d.Path) == path.Clean(dir) })
}

// diskWith returns the index of the disk with a log directory.
func (b *broker) diskWith(dir int) int16 {
	if dir >= len(b.diskOf) {
		return 0
	}
	return b.diskOf[dir]
}

// diskFor returns the index of the disk that a job would choose for a new replica.
func (b *broker) diskFor(size int64) (best int16) {
	for i := 1; i < len(b.disks); i++ {
		d, other := &b.disks[i], &b.disks[best]
		if cmp.Or(cmp.Compare(d.Rank(size), other.Rank(size)), cmp.Compare(other.Room(), d.Room())) < 0 {
			best = int16(i)
		}
	}
	return best
}

// fits reports whether a replica's disk has room for it.
func (m *model) fits(r replica) bool { return r.size <= m.brokers[r.broker].disks[r.disk].Room() }

// NearlyFullDisks returns the disks of a broker that are nearly full, even when it has freed the space of its deleted logs.
func NearlyFullDisks(info *snapshot.Broker) (out []DiskID) {
	b := broker{info: info}
	b.addDisks()
	for i := range b.disks {
		if v := &b.disks[i]; v.settled().IsNearlyFull() {
			out = append(out, DiskID{info.ID, v.path})
		}
	}
	return out
}

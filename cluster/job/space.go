package job

import (
	"slices"

	"baton/cluster/disk"
	"baton/partition"
)

// How full a receiver's disk may be, in percent.
const (
	StartBelow    = disk.CopyLimit  // with a new copy, and with the rest of those that run
	TakeBackAbove = disk.NearlyFull // running copies are taken back
)

// Load is what one broker has answered to DescribeLogDirs. It never changes.
type Load struct {
	Disks []Disk // without failed directories
	Logs  map[partition.ID]Log
	// ReportsFree: Disk.Used comes from the file system. Otherwise it is the sum of the logs, without the files that wait for their deletion.
	ReportsFree bool
	// MovesLogs: the broker has Kafka 3.9, so replicas may move between its disks.
	MovesLogs bool
	// HasFailedDir: one of its log directories has failed. Until its restart, the broker then begins no move between its other disks.
	HasFailedDir bool
}

// Disk is a file system with log directories.
type Disk struct {
	Dirs  []Dir
	Total int64 // 0 if it is unknown; then the space is not checked
	Used  int64
}

// Dir is a log directory.
type Dir struct {
	Path  string
	Bytes int64 // of its logs
}

// Log is the log of a replica.
type Log struct {
	Dir     string
	Size    int64
	Traffic int64 // the bytes that are written to the partition in a second
	Largest int64 // the size of the partition's largest log in the last round of all brokers
	Future  bool  // the broker is moving it to another of its directories
	// FutureDir is that directory, and FutureSize what has arrived there.
	FutureDir  string
	FutureSize int64
}

// Reserved is space that a Load does not show as used. Without Dir it counts on each disk, because the broker chooses the directory.
type Reserved struct {
	Dir   string
	Bytes int64
}

func (d *Disk) has(path string) bool {
	return slices.ContainsFunc(d.Dirs, func(dir Dir) bool { return dir.Path == path })
}

// space returns how full the disk is, with the bytes that are reserved.
func (d *Disk) space(reserved []Reserved) disk.Space {
	n := d.Used
	for _, r := range reserved {
		if r.Dir == "" || d.has(r.Dir) {
			n += r.Bytes
		}
	}
	return disk.Space{Total: d.Total, Used: n}
}

// HasDir reports whether the broker has a working directory.
func (l *Load) HasDir(path string) bool {
	return slices.ContainsFunc(l.Disks, func(d Disk) bool { return d.has(path) })
}

// HasChoice reports whether the broker has several working directories.
func (l *Load) HasChoice() bool {
	return len(l.Disks) > 1 || len(l.Disks) == 1 && len(l.Disks[0].Dirs) > 1
}

// Fits reports whether a new replica fits into a directory. If that is empty, it has to fit on each disk.
func (l *Load) Fits(dir string, size int64, reserved []Reserved) bool {
	return len(l.Disks) > 0 && (dir == "" || l.HasDir(dir)) && !l.anyDisk(dir, size, reserved, disk.Space.OverLimit)
}

// TooFull reports whether the disk of a directory is so full that copies to it are taken back. An empty directory stands for any.
func (l *Load) TooFull(dir string, reserved []Reserved) bool {
	return l.anyDisk(dir, 0, reserved, disk.Space.IsNearlyFull)
}

func (l *Load) anyDisk(dir string, more int64, reserved []Reserved, is func(disk.Space) bool) bool {
	return slices.ContainsFunc(l.Disks, func(d Disk) bool { return (dir == "" || d.has(dir)) && is(d.space(reserved).With(more)) })
}

// Emptiest returns the directory for a new replica: the one with the fewest bytes, on the disk that is least full with it. It returns false
// if the replica fits on no disk.
func (l *Load) Emptiest(size int64, reserved []Reserved) (path string, ok bool) {
	var best [2]int64
	for i := range l.Disks {
		d := &l.Disks[i]
		space := d.space(reserved)
		if size > space.Room() {
			continue
		}
		for _, dir := range d.Dirs {
			alone := Disk{Dirs: []Dir{dir}, Used: dir.Bytes}
			if key := [2]int64{space.Rank(size), alone.space(reserved).Used}; !ok || slices.Compare(key[:], best[:]) < 0 {
				path, best, ok = dir.Path, key, true
			}
		}
	}
	return path, ok
}

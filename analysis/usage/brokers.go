package usage

import (
	"cmp"
	"slices"
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/disk"
	"baton/partition"
)

// Denied is the error of a broker that does not allow DescribeLogDirs. Before Kafka 3.2, it answers with no directories and no error.
const Denied = "it does not allow Baton Describe on the cluster; `baton check` prints the command that grants it"

// maxDirs is the most log directories of a broker. An answer with more counts as invalid, so that the metrics stay bounded.
const maxDirs = 256

// broker is the last valid answer of a broker, without its replicas.
type broker struct {
	current bool          // it is from the last round
	err     string        // why it is not; "" if the broker was not asked
	at      time.Time     // when it arrived
	elapsed time.Duration // since the one before; 0 if there was none
	dirs    []directory
	futures map[partition.ID]future
	bytesIn float64 // of all replicas, as a moving average

	movesLogs bool
}

type directory struct {
	snapshot.LogDir
	// grown is the bytes that its logs have gained since it was first seen, without replicas that were copied or removed.
	grown float64
	curve curve

	deletedAt time.Time // when DeletedBytes last rose
	// working has its last figures without an error. The path is empty if there were none.
	working snapshot.LogDir
}

// deletedWithin is twice the time for which brokers keep the files of a deleted log by default.
const deletedWithin = 2 * time.Minute

// followDeletions finds the bytes that have left the logs and not the file system. Without them, a disk that was just relieved would be
// relieved again.
func (d *directory) followDeletions(old *directory, at time.Time) {
	if old == nil || d.TotalBytes == 0 || old.TotalBytes != d.TotalBytes {
		return
	}
	lost := old.LogBytes - d.LogBytes
	change := min(old.UsableBytes-d.UsableBytes+lost, max(lost, 0)) // of the files that are no logs
	if at.Sub(d.deletedAt) < deletedWithin {
		d.DeletedBytes = old.DeletedBytes
	}
	if d.DeletedBytes = max(d.DeletedBytes+change, 0); change > 0 {
		d.deletedAt = at
	}
}

// future is the log of a move between two directories of a broker.
type future struct {
	dir   int
	size  int64
	since time.Time // since when it has this size
}

// silent returns the broker after a round without its answer. b may be nil.
func (b *broker) silent(why string) *broker {
	if b == nil {
		return &broker{err: why}
	}
	return &broker{err: why, at: b.at, dirs: b.dirs, futures: b.futures}
}

// next returns the broker after an answer. b may be nil.
func (b *broker) next(a Answer) *broker {
	switch {
	case a.Err != "":
		return b.silent(a.Err)
	case len(a.Dirs) == 0:
		return b.silent(Denied)
	case len(a.Dirs) > maxDirs:
		return b.silent("it reports more than 256 log directories")
	}
	out := &broker{current: true, at: a.At, futures: map[partition.ID]future{}, movesLogs: a.MovesLogs && len(a.Dirs) > 1}
	if b = cmp.Or(b, &broker{}); !b.at.IsZero() {
		out.elapsed = a.At.Sub(b.at)
	}
	for i, dir := range a.Dirs {
		var d directory
		if old := b.dir(dir.Path); old != nil && dir.Err == "" {
			d = *old
		}
		d.LogDir = snapshot.LogDir{Path: dir.Path, Error: dir.Err}
		if dir.TotalBytes > 0 && dir.UsableBytes >= 0 {
			d.TotalBytes, d.UsableBytes = dir.TotalBytes, min(dir.UsableBytes, dir.TotalBytes)
		}
		d.FileSystem = out.fileSystemOf(&d, b)
		for _, l := range dir.Logs {
			if d.LogBytes += l.Size; !l.Future {
				continue
			}
			f := future{i, l.Size, a.At}
			if old, ok := b.futures[l.ID]; ok && old.size == f.size {
				f.since = old.since
			}
			out.futures[l.ID] = f
		}
		d.followDeletions(b.dir(dir.Path), a.At)
		if old := b.dir(dir.Path); dir.Err == "" {
			d.working = d.LogDir
		} else if old != nil {
			d.working = old.working
		}
		out.dirs = append(out.dirs, d)
	}
	return out
}

func (b *broker) dir(path string) *directory {
	if i := slices.IndexFunc(b.dirs, func(d directory) bool { return d.Path == path }); i >= 0 {
		return &b.dirs[i]
	}
	return nil
}

// fileSystemOf numbers the file system of the next directory of an answer. Directories that have differed stay apart, until their free
// space changes together: a large deletion between two readings makes one file system differ from itself.
func (b *broker) fileSystemOf(d *directory, before *broker) int {
	alike := func(x, y *directory) bool {
		return disk.Alike(disk.Dir{Total: x.TotalBytes, Usable: x.UsableBytes}, disk.Dir{Total: y.TotalBytes, Usable: y.UsableBytes})
	}
	if d.TotalBytes == 0 {
		return 0
	}
	was := before.dir(d.Path)
	for i := range b.dirs {
		other := &b.dirs[i]
		if !alike(d, other) {
			continue
		}
		otherWas := before.dir(other.Path)
		if was == nil || otherWas == nil || was.FileSystem == otherWas.FileSystem || alike(was, otherWas) && !alike(was, d) {
			return other.FileSystem
		}
	}
	return len(b.dirs)
}

// endRound computes the forecasts, after the growth of all logs was added.
func (b *broker) endRound() {
	if !b.current {
		return
	}
	for i := range b.dirs {
		d := &b.dirs[i]
		d.curve = d.curve.add(b.at, d.grown)
		d.GrowthPerDay = d.curve.perDay(b.at, d.grown)
	}
}

// WereFull returns, by broker, the disks that were nearly full at their last measurement, also if they or their broker have failed since.
// h may be nil.
func (h *History) WereFull(capacity func(broker int32) int64) map[int32][]Disk {
	if h == nil {
		return nil
	}
	out := map[int32][]Disk{}
	for id, b := range h.brokers {
		before := snapshot.Broker{CapacityBytes: capacity(id)}
		for i := range b.dirs {
			if dir := b.dirs[i].working; dir.Path != "" {
				before.LogDirs = append(before.LogDirs, dir)
			}
		}
		for _, d := range Disks(&before) {
			if d.NearlyFull {
				out[id] = append(out[id], d)
			}
		}
	}
	return out
}

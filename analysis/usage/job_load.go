package usage

import (
	"cmp"
	"errors"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/partition"
)

// JobLoad returns what a job needs of one answer, with the traffic that the history knows. capacity is the configured size of the broker's
// disks, or 0.
func (h *History) JobLoad(a Answer, capacity int64) (*job.Load, error) {
	h = cmp.Or(h, &History{})
	b := h.brokers[a.Broker].next(a)
	if !b.current {
		return nil, errors.New(b.err)
	}
	l, dirs, logs := &job.Load{MovesLogs: b.movesLogs}, make([]snapshot.LogDir, len(b.dirs)), 0
	for i := range dirs {
		dirs[i], logs = b.dirs[i].LogDir, logs+len(a.Dirs[i].Logs)
		l.ReportsFree = l.ReportsFree || dirs[i].TotalBytes > 0
	}
	for _, d := range (&snapshot.Broker{LogDirs: dirs, CapacityBytes: capacity}).Disks() {
		disk := job.Disk{Total: d.Total, Used: d.Used}
		for _, i := range d.Dirs {
			disk.Dirs = append(disk.Dirs, job.Dir{Path: dirs[i].Path, Bytes: dirs[i].LogBytes})
		}
		if d.Failed {
			l.HasFailedDir = true
		} else {
			l.Disks = append(l.Disks, disk)
		}
	}
	l.Logs = make(map[partition.ID]job.Log, logs)
	for _, dir := range a.Dirs {
		for _, log := range dir.Logs {
			if f, moves := b.futures[log.ID]; !log.Future {
				traffic, largest := h.partitionLoad(log.ID)
				own := job.Log{Dir: dir.Path, Size: log.Size, Traffic: traffic, Largest: largest, Future: moves}
				if moves {
					own.FutureDir, own.FutureSize = dirs[f.dir].Path, f.size
				}
				l.Logs[log.ID] = own
			}
		}
	}
	return l, nil
}

// partitionLoad returns the bytes that a partition gets in a second, as the recent average, and the size of its largest log on a
// broker that answers. They are 0 if they are unknown.
func (h *History) partitionLoad(id partition.ID) (traffic, largest int64) {
	at := h.find(h.partsOf(id.Topic), id.Number)
	if at < 0 {
		return 0, 0
	}
	for _, r := range h.replicasOf(at) {
		if h.brokers[r.broker].current {
			largest = max(largest, r.size())
		}
	}
	return int64(h.parts[at].recent + 0.5), largest
}

package usage

import (
	"cmp"
	"errors"

	"baton/internal/job"
	"baton/partition"
	"baton/snapshot"
)

// JobLoad returns what a job needs of one answer, with the traffic that the history knows. capacity is the configured size of the broker's
// disks, or 0.
func (h *History) JobLoad(a Answer, capacity int64) (*job.Load, error) {
	h = cmp.Or(h, &History{})
	b := h.brokers[a.Broker].next(a)
	if !b.current {
		return nil, errors.New(b.err)
	}
	l, dirs, logs := &job.Load{}, make([]snapshot.LogDir, len(b.dirs)), 0
	for i := range dirs {
		dirs[i], logs = b.dirs[i].LogDir, logs+len(a.Dirs[i].Logs)
		l.ReportsFree = l.ReportsFree || dirs[i].TotalBytes > 0
	}
	for _, d := range (&snapshot.Broker{LogDirs: dirs, CapacityBytes: capacity}).Disks() {
		disk := job.Disk{Total: d.Total, Used: d.Used}
		for _, i := range d.Dirs {
			disk.Dirs = append(disk.Dirs, job.Dir{Path: dirs[i].Path, Bytes: dirs[i].LogBytes})
		}
		if !d.Failed {
			l.Disks = append(l.Disks, disk)
		}
	}
	l.Logs = make(map[partition.ID]job.Log, logs)
	for _, dir := range a.Dirs {
		for _, log := range dir.Logs {
			if _, moves := b.futures[log.ID]; !log.Future {
				l.Logs[log.ID] = job.Log{Dir: dir.Path, Size: log.Size, Traffic: h.recentTraffic(log.ID), Future: moves}
			}
		}
	}
	return l, nil
}

// recentTraffic returns the bytes that a partition gets in a second, as the mean of five minutes. It is 0 if that is unknown.
func (h *History) recentTraffic(id partition.ID) int64 {
	if at := h.find(h.partsOf(id.Topic), id.Number); at >= 0 {
		return int64(h.parts[at].recent + 0.5)
	}
	return 0
}

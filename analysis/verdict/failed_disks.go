package verdict

import (
	"fmt"
	"slices"
	"strings"

	"baton/analysis/explain"
	"baton/analysis/usage"
	"baton/cluster/brokerstate"
	"baton/cluster/disk"
)

// This file has the advice for log directories that have failed, and for disks that were full before a failure.

const diskIsLost = "If the disk is lost, "

func (s *scan) failedDirectory(c *Cause, id int32, dm *damage) {
	c.Title, c.restarts = fmt.Sprintf("A log directory of broker %d has failed", id), true
	c.Steps = []explain.Action{s.repairDisk(id, s.whichDirectory(id))}
	if len(s.f.fullDisks(id)) > 0 {
		c.Title = fmt.Sprintf("A nearly full disk of broker %d has failed", id)
		c.Details = append(c.Details, s.wereFull(id)...)
	}
	if !dm.internal {
		return
	}
	c.Details = append(c.Details, "The directory has partitions of __transaction_state or __consumer_offsets. The broker may still act "+
		"as their coordinator although it cannot write. Then transactions or consumer groups hang until it is stopped.")
	c.Steps[0].Do = "Stop " + s.place(id) + " now, repair its disk, and start it again"
	if where := s.f.fullPaths(id); where != "" {
		c.Steps[0].Do = "Stop " + s.place(id) + " now, make room in " + where + ", and start it again"
	}
	if c.Impact == Unnoticed {
		c.Impact, c.summary = Unknown, c.Title+". Transactions and groups may hang."
	}
}

// repairDisk is the step that brings back the failed directories of a running broker.
func (s *scan) repairDisk(id int32, then string) explain.Action {
	do := "Repair the disk of " + s.place(id)
	if where := s.f.fullPaths(id); where != "" {
		do = "Make room in " + where + " of " + s.place(id)
	}
	return stopping(id, explain.Action{Do: do + ", and restart Kafka there", Then: then})
}

// makeRoomAndStart says to start a broker, after its full disks have got room.
func (f *Facts) makeRoomAndStart(id int32) string {
	if where := f.fullPaths(id); where != "" {
		return "Make room in " + where + ", and start " + f.place(id)
	}
	return "Start " + f.place(id)
}

// fullDisks returns the disks that were nearly full before a broker or one of its directories has failed. If a running broker has reported
// which directory that is, its other disks do not count.
func (f *Facts) fullDisks(id int32) []usage.Disk {
	disks, failed := f.Brokers[id].WasFull, f.failedPaths(id)
	if len(failed) == 0 || !f.Cluster.BrokerState(id).May(brokerstate.Work) || !f.refusesSince(id).IsZero() {
		return disks
	}
	return slices.DeleteFunc(slices.Clone(disks), func(d usage.Disk) bool {
		return !slices.ContainsFunc(d.Paths, func(path string) bool { return slices.Contains(failed, path) })
	})
}

// fullPaths names the directories of a broker that were nearly full before a failure. It is empty if there are none.
func (f *Facts) fullPaths(id int32) string {
	var paths []string
	for _, d := range f.fullDisks(id) {
		paths = append(paths, d.Paths[0])
	}
	return strings.Join(some(paths), " and ")
}

// wereFull describes the disks that were nearly full before a failure.
func (s *scan) wereFull(ids ...int32) []string {
	var texts []string
	for _, id := range ids {
		for _, d := range s.f.fullDisks(id) {
			texts = append(texts, fmt.Sprintf("Before the failure, %s of broker %d was %d %% full. Make room before you start the broker: "+
				"Kafka cannot run on a full disk, and the records there are probably intact.", d.Paths[0], id, d.Percent()))
		}
	}
	return some(texts)
}

// restartWithoutDisk returns the step that lets a broker copy its lost replicas to its other disks, which keeps them in their rack. There
// is none if these lack the room, or if a partition has no leader to copy from.
func (s *scan) restartWithoutDisk(id int32) []explain.Action {
	needed := int64(0)
	for t, p := range s.d.AllPartitions() {
		if t.Deleting || !slices.Contains(p.FailedDirs, id) || !slices.Contains(p.Replicas, id) {
			continue
		}
		leader := slices.Index(p.Replicas, p.Leader)
		if leader < 0 || !s.d.LeaderOnline(p) {
			return nil
		}
		needed += max(p.Size(leader), 1) // a log of unknown size does not fit on a full disk either
	}
	b := s.d.Broker(id)
	if b == nil || !fitsInto(slices.DeleteFunc(usage.Disks(b), func(d usage.Disk) bool { return d.Error != "" }), needed) {
		return nil
	}
	// The copies could fill the last disk, so the step waits for a measurement. One from before the failure counts the lost disk, too.
	mayLearnRoom := s.f.Searching || slices.ContainsFunc(usage.Disks(b), func(d usage.Disk) bool { return d.TotalBytes > 0 })
	if needed > 0 && mayLearnRoom && len(s.f.failedPaths(id)) == 0 {
		return nil
	}
	a := explain.Action{Do: diskIsLost + "remove it from log.dirs of " + s.place(id) + ", and restart Kafka there"}
	if s.failedDir[id] {
		a.Then = "the broker copies its lost replicas to its other disks, so they stay in their rack"
	}
	return []explain.Action{stopping(id, a)}
}

// fitsInto reports whether working disks have room for some bytes together, as far as that is known.
func fitsInto(disks []usage.Disk, bytes int64) bool {
	for _, d := range disks {
		if d.TotalBytes == 0 {
			return true
		}
		bytes -= max(d.TotalBytes/100*disk.CopyLimit-d.UsedBytes, 0)
	}
	return bytes <= 0 || len(disks) == 0
}

// failedPaths returns the log directories that a broker has reported as failed since its start.
func (f *Facts) failedPaths(id int32) (paths []string) {
	b, load := f.Cluster.Broker(id), f.Cluster.Load
	if b == nil || load != nil && b.Since.After(load.Taken) {
		return nil
	}
	for _, dir := range b.LogDirs {
		if dir.Error != "" {
			paths = append(paths, dir.Path)
		}
	}
	return paths
}

// whichDirectory names the failed log directories of a broker, or says where to find them.
func (s *scan) whichDirectory(id int32) string {
	switch paths := s.f.failedPaths(id); len(paths) {
	case 0:
		return "its log names the directory"
	case 1:
		return "the directory is " + paths[0]
	default:
		return "the directories are " + strings.Join(some(paths), ", ")
	}
}

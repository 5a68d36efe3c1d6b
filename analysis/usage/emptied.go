package usage

import (
	"slices"

	"baton/partition"
)

// EmptyDir is a log directory whose logs a broker has lost.
type EmptyDir struct {
	Path  string
	Logs  int   // that had records
	Bytes int64 // their size
}

// Emptied returns the directories of which a broker's first answer after its start lacks nine tenths of the logs. A power failure costs
// only their ends. A log counts as lacking with less than a tenth of its size, because the broker may have begun to copy it.
func (h *History) Emptied(first Answer) (out []EmptyDir) {
	if h == nil || h.brokers[first.Broker] == nil || first.Err != "" || len(first.Dirs) == 0 {
		return nil
	}
	sizes := map[partition.ID]int64{}
	for _, dir := range first.Dirs {
		for _, l := range dir.Logs {
			sizes[l.ID] = max(sizes[l.ID], l.Size)
		}
	}
	dirs := h.brokers[first.Broker].dirs
	had, lacking := make([]EmptyDir, len(dirs)), make([]int, len(dirs))
	for id, p := range h.all {
		if r := on(h.replicasOf(p), first.Broker); r != nil && r.size() > 0 {
			had[r.dir].Logs, had[r.dir].Bytes = had[r.dir].Logs+1, had[r.dir].Bytes+r.size()
			if 10*sizes[id] < r.size() {
				lacking[r.dir]++
			}
		}
	}
	for i, dir := range had {
		dir.Path = dirs[i].Path
		hasFailed := slices.ContainsFunc(first.Dirs, func(d Dir) bool { return d.Path == dir.Path && d.Err != "" })
		if dir.Logs > 0 && 10*lacking[i] >= 9*dir.Logs && !hasFailed {
			out = append(out, dir)
		}
	}
	return out
}

package usage

import (
	"cmp"
	"fmt"
	"slices"

	"baton/analysis/snapshot"
	"baton/partition"
)

// Directory is a log directory with its replicas.
type Directory struct {
	Path         string        `json:"path"`
	Error        string        `json:"error,omitempty"` // why the broker cannot use it
	Bytes        int64         `json:"bytes"`           // of all its replicas
	ReplicaCount int           `json:"replicaCount"`
	Replicas     []ReplicaLoad `json:"replicas"` // the largest ones, up to the limit
}

// ReplicaLoad is the load of a replica.
type ReplicaLoad struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Bytes     int64  `json:"bytes"`
	BytesIn   int64  `json:"bytesIn"` // a second, as a moving average with a time constant of five minutes
	// The log directory to which the broker is moving it.
	MovesTo string `json:"movesTo,omitempty"`
}

// Directories returns the log directories of a broker, each with at most limit replicas.
func Directories(d *snapshot.Document, b *snapshot.Broker, limit int) ([]Directory, error) {
	switch {
	case d.Load == nil:
		return nil, ErrUnknown
	case len(b.LogDirs) == 0:
		return nil, fmt.Errorf("the sizes on broker %d are unknown: %s", b.ID, cmp.Or(b.LoadError, notAsked))
	}
	dirs := make([]Directory, len(b.LogDirs))
	for i, dir := range b.LogDirs {
		dirs[i] = Directory{Path: dir.Path, Error: dir.Error, Replicas: []ReplicaLoad{}}
	}
	for t, p := range d.AllPartitions() {
		if i := slices.Index(p.Replicas, b.ID); i >= 0 && p.Size(i) != snapshot.UnknownSize && p.Dir(i) < len(dirs) {
			dir := &dirs[p.Dir(i)]
			dir.Bytes, dir.ReplicaCount = dir.Bytes+p.Size(i), dir.ReplicaCount+1
			r := ReplicaLoad{Topic: t.Name, Partition: p.Number, Bytes: p.Size(i), BytesIn: p.RecentBytesIn}
			if f := b.FutureOf(partition.ID{Topic: t.Name, Number: p.Number}); f != nil {
				r.MovesTo = f.Path
			}
			dir.Replicas = append(dir.Replicas, r)
		}
	}
	for i := range dirs {
		slices.SortStableFunc(dirs[i].Replicas, func(a, b ReplicaLoad) int { return cmp.Compare(b.Bytes, a.Bytes) })
		dirs[i].Replicas = dirs[i].Replicas[:min(dirs[i].ReplicaCount, limit)]
	}
	return dirs, nil
}

package snapshot

import (
	"fmt"
	"time"

	"baton/cluster/disk"
)

// UnknownSize stands in Partition.Sizes for a replica whose broker has not reported it.
const UnknownSize = -1

// Load says when the sizes and the traffic in the document were measured.
type Load struct {
	Since time.Time `json:"since"` // since when this Baton has observed the traffic
	Taken time.Time `json:"taken"` // when it last asked the brokers for their sizes
	// The largest 100 logs that belong to no replica, or to a move between directories that has stopped; only if all topics were requested.
	Leftovers     []Leftover `json:"leftovers,omitempty"`
	LeftoverCount int        `json:"leftoverCount,omitempty"` // of all of them
	LeftoverBytes int64      `json:"leftoverBytes,omitempty"` // of all of them
}

// Leftover is a log that a broker had in the last round, and does not need.
type Leftover struct {
	Broker    int32  `json:"broker"`    // its id
	Topic     string `json:"topic"`     // which may no longer exist
	Partition int32  `json:"partition"` // its number
	Path      string `json:"path"`      // of the log directory
	Bytes     int64  `json:"bytes"`     // of the log
	// It is a future replica that has not grown for ten minutes. Otherwise the partition has no replica on the broker.
	Future bool `json:"future,omitempty"`
}

// LogDir is a log directory of a broker.
type LogDir struct {
	Path string `json:"path"` // as in log.dirs
	// The size of its file system; absent before Kafka 3.3. Directories on one file system have equal figures, but so may equal disks.
	TotalBytes  int64  `json:"totalBytes,omitempty"`
	UsableBytes int64  `json:"usableBytes,omitempty"` // the free space of its file system, if `totalBytes` is known
	Error       string `json:"error,omitempty"`       // why the broker cannot use it
	LogBytes    int64  `json:"logBytes,omitempty"`    // of all its logs
	// The bytes that its logs gain in a day, by a straight line through the last day, without copies of replicas; absent in the first hour.
	GrowthPerDay int64 `json:"growthPerDay,omitempty"`
	// The bytes of the logs that have left it in the last two minutes, and whose files the broker has not deleted yet.
	DeletedBytes int64 `json:"deletedBytes,omitempty"`
	// Directories of a broker with different numbers have had different figures, so they are on different file systems.
	FileSystem int `json:"fileSystem,omitempty"`
}

// Disks returns the disks of a broker, none if it has not reported its directories.
func (b *Broker) Disks() []disk.Disk {
	dirs := make([]disk.Dir, len(b.LogDirs))
	for i, d := range b.LogDirs {
		dirs[i] = disk.Dir{Total: d.TotalBytes, Usable: d.UsableBytes, Logs: d.LogBytes, Failed: d.Error != "", FileSystem: d.FileSystem}
	}
	return disk.Group(dirs, b.CapacityBytes)
}

// Size returns the bytes of the partition's replica with index i in Replicas, or UnknownSize.
func (p *Partition) Size(i int) int64 {
	if i >= len(p.Sizes) {
		return UnknownSize
	}
	return p.Sizes[i]
}

// Dir returns the index in its broker's LogDirs of the directory of the replica with index i in Replicas.
func (p *Partition) Dir(i int) int {
	if i >= len(p.Dirs) {
		return 0
	}
	return int(p.Dirs[i])
}

// maxLoad limits each size and rate, at 1 PB, and maxCapacity each disk, at 1 EB. A larger number is a mistake.
const (
	maxLoad     = 1e15
	maxCapacity = 1e18
)

func (b *Broker) validLoad() error {
	if b.CapacityBytes < 0 || b.CapacityBytes > maxCapacity {
		return fmt.Errorf("capacityBytes %d: expected 0 to 1 EB", b.CapacityBytes)
	}
	logs := int64(0)
	for _, dir := range b.LogDirs {
		if dir.LogBytes < 0 || dir.LogBytes > maxCapacity-logs {
			return fmt.Errorf("logDirs %q: logBytes %d: expected 0 to 1 EB for all directories", dir.Path, dir.LogBytes)
		}
		logs += dir.LogBytes
		if min(dir.TotalBytes, dir.UsableBytes) < 0 || max(dir.TotalBytes, dir.UsableBytes) > maxCapacity {
			return fmt.Errorf("logDirs %q: totalBytes %d and usableBytes %d: expected 0 to 1 EB", dir.Path, dir.TotalBytes, dir.UsableBytes)
		}
	}
	return nil
}

func (p *Partition) validLoad() error {
	switch {
	case len(p.Sizes) > 0 && len(p.Sizes) != len(p.Replicas):
		return fmt.Errorf("sizes %v: expected one for each of the replicas %v", p.Sizes, p.Replicas)
	case len(p.Dirs) > 0 && len(p.Dirs) != len(p.Replicas):
		return fmt.Errorf("dirs %v: expected one for each of the replicas %v", p.Dirs, p.Replicas)
	case p.BytesIn < 0 || p.BytesIn > maxLoad:
		return fmt.Errorf("bytesIn %d: expected 0 to 1 PB", p.BytesIn)
	}
	for i := range p.Replicas {
		if size := p.Size(i); size < UnknownSize || size > maxLoad {
			return fmt.Errorf("sizes %v: expected 0 to 1 PB, or -1 for an unknown size", p.Sizes)
		}
		if p.Dir(i) < 0 {
			return fmt.Errorf("dirs %v: expected indexes in logDirs", p.Dirs)
		}
	}
	return nil
}

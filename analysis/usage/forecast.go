package usage

import (
	"slices"
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/disk"
)

const (
	// Horizon: a disk that is full within this time is a problem.
	Horizon = 48 * time.Hour
	// A forecast is a straight line through the points of the last day. Retention deletes whole segments, so a shorter time than
	// shortestCurve may show only growth.
	pointEvery    = 15 * time.Minute
	shortestCurve = time.Hour
	day           = 24 * time.Hour
	// farthest limits a forecast, and keeps it from overflowing.
	farthest = 3650 * day
)

// curve has the growth of a directory at some times, the oldest first. Histories share it, so it is copied when it changes.
type curve []point

type point struct {
	at    uint32 // Unix time
	grown float32
}

func (p point) age(now time.Time) time.Duration { return now.Sub(time.Unix(int64(p.at), 0)) }

func (c curve) add(now time.Time, grown float64) curve {
	if len(c) > 0 && c[len(c)-1].age(now).Abs() < pointEvery {
		return c
	}
	c = slices.DeleteFunc(slices.Clone(c), func(p point) bool { return p.age(now) > day || p.age(now) < 0 })
	return slices.Concat(c, curve{{uint32(now.Unix()), float32(grown)}})
}

// perDay returns the slope of the line of least squares through the curve and the present, 0 if the curve is too short.
func (c curve) perDay(now time.Time, grown float64) int64 {
	if c[0].age(now) < shortestCurve {
		return 0
	}
	var x, y, xx, xy float64 // the present is the origin
	for _, p := range c {
		days, bytes := -float64(p.age(now))/float64(day), float64(p.grown)-float64(float32(grown))
		x, y, xx, xy = x+days, y+bytes, xx+days*days, xy+days*bytes
	}
	n := float64(len(c) + 1)
	return int64((n*xy - x*y) / (n*xx - x*x))
}

// Disk is a file system with log directories of a broker. If the broker does not report them, its working directories count as one.
type Disk struct {
	Paths      []string `json:"paths"`                // of its log directories
	TotalBytes int64    `json:"totalBytes,omitempty"` // absent: unknown
	// With other files, if the broker reports its free space; otherwise only the logs.
	UsedBytes int64 `json:"usedBytes"`
	// How much its logs grow in a day, without copies; absent in the first hour.
	GrowthPerDay int64 `json:"growthPerDay,omitempty"`
	// In how many seconds it is full; absent if it does not grow, or if its size is unknown.
	FullInSeconds *int64 `json:"fullInSeconds,omitempty"`
	Error         string `json:"error,omitempty"`      // why the broker cannot use it
	NearlyFull    bool   `json:"nearlyFull,omitempty"` // at least 90 % are used
}

// Disks returns the disks of a broker with their forecasts, none if it has not reported its directories.
func Disks(b *snapshot.Broker) (disks []Disk) {
	for _, from := range b.Disks() {
		d := Disk{TotalBytes: from.Total, UsedBytes: from.Used, NearlyFull: from.IsNearlyFull()}
		for _, i := range from.Dirs {
			dir := &b.LogDirs[i]
			d.Paths, d.GrowthPerDay, d.Error = append(d.Paths, dir.Path), d.GrowthPerDay+dir.GrowthPerDay, dir.Error
		}
		if d.TotalBytes > 0 && d.GrowthPerDay > 0 {
			days := float64(max(d.TotalBytes-d.UsedBytes, 0)) / float64(d.GrowthPerDay)
			d.FullInSeconds = new(int64(min(days*day.Seconds(), farthest.Seconds())))
		}
		disks = append(disks, d)
	}
	return disks
}

// FullIn returns the time until the disk is full, and false if there is no forecast.
func (d *Disk) FullIn() (time.Duration, bool) {
	if d.FullInSeconds == nil {
		return 0, false
	}
	return time.Duration(*d.FullInSeconds) * time.Second, true
}

// FillsUp reports whether the disk is full within the Horizon.
func (d *Disk) FillsUp() bool {
	in, ok := d.FullIn()
	return ok && in < Horizon
}

// Percent returns how full the disk is, 0 if its size is unknown.
func (d *Disk) Percent() int {
	return int(disk.Space{Total: d.TotalBytes, Used: d.UsedBytes}.Percent())
}

// NeedsRoom reports whether a disk in a snapshot is nearly full, or fills up.
func NeedsRoom(d *snapshot.Document) bool {
	return slices.ContainsFunc(d.Brokers, func(b snapshot.Broker) bool {
		return slices.ContainsFunc(Disks(&b), func(d Disk) bool { return d.NearlyFull || d.FillsUp() })
	})
}

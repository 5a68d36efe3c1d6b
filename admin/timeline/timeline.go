// Package timeline keeps a few figures of the cluster for each minute of the last day. Its memory is the same from the first minute on,
// for a cluster of any size.
package timeline

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

const (
	// Minutes is the length of a Day.
	Minutes = 24 * 60
	// Unknown stands for a figure that was not measured.
	Unknown = -1

	fullestDisks = 3
)

// Point has the highest figures of a minute, or of several. The traffic of several minutes is their mean, so that a pause shows.
type Point struct {
	At              time.Time   `json:"at"`              // its start
	Offline         int64       `json:"offline"`         // partitions without a leader; -1: unknown
	UnderReplicated int64       `json:"underReplicated"` // -1: unknown
	BytesIn         int64       `json:"bytesIn"`         // written in a second, without replication, as measured in that time; -1: unknown
	Disks           []DiskLevel `json:"disks,omitempty"` // the three fullest disks, the fullest first; absent: unknown
}

// DiskLevel is how full a disk is.
type DiskLevel struct {
	Broker     int32 `json:"broker"`
	UsedBytes  int64 `json:"usedBytes"`
	TotalBytes int64 `json:"totalBytes,omitempty"` // absent: unknown
}

func (d DiskLevel) share() float64 {
	if d.TotalBytes <= 0 {
		return 0
	}
	return float64(d.UsedBytes) / float64(d.TotalBytes)
}

func fullerFirst(a, b DiskLevel) int {
	return cmp.Or(cmp.Compare(b.share(), a.share()), cmp.Compare(b.UsedBytes, a.UsedBytes), cmp.Compare(a.Broker, b.Broker))
}

// Counts returns a point that only has the numbers of partitions.
func Counts(at time.Time, offline, underReplicated int) Point {
	return Point{At: at, Offline: int64(offline), UnderReplicated: int64(underReplicated), BytesIn: Unknown}
}

// Load returns a point that only has the traffic and the disks.
func Load(at time.Time, bytesIn int64, disks []DiskLevel) Point {
	disks = slices.SortedFunc(slices.Values(disks), fullerFirst)
	return Point{At: at, Offline: Unknown, UnderReplicated: Unknown, BytesIn: bytesIn, Disks: disks[:min(len(disks), fullestDisks)]}
}

// Traffic returns the points for traffic that was measured between two times: one in the middle, and one for each minute whose middle is
// between them. So a measurement does not spread to a minute that it only touches.
func Traffic(from, until time.Time, bytesIn int64) []Point {
	points := []Point{Load(from.Add(until.Sub(from)/2), bytesIn, nil)}
	middle := until.Add(-time.Minute / 2).Truncate(time.Minute).Add(time.Minute / 2)
	for ; middle.After(from) && len(points) <= Minutes; middle = middle.Add(-time.Minute) {
		points = append(points, Load(middle, bytesIn, nil))
	}
	return points
}

// figures is a Point without a pointer.
type figures struct {
	minute                            int64 // since 1970; 0: there are none
	offline, underReplicated, bytesIn int64
	disks                             [fullestDisks]DiskLevel
	diskCount                         int
}

func minuteOf(t time.Time) int64 { return t.Unix() / 60 }

// add keeps the higher of each figure, so that a short outage shows, and Batons can merge their days in any order.
func (f *figures) add(minute int64, p Point) {
	if f.minute != minute {
		*f = figures{minute: minute, offline: Unknown, underReplicated: Unknown, bytesIn: Unknown}
	}
	f.offline, f.underReplicated, f.bytesIn = max(f.offline, p.Offline), max(f.underReplicated, p.UnderReplicated), max(f.bytesIn, p.BytesIn)
	if len(p.Disks) > 0 && (f.diskCount == 0 || fullerFirst(p.Disks[0], f.disks[0]) < 0) {
		f.diskCount = copy(f.disks[:], p.Disks)
	}
}

func (f *figures) point() Point {
	return Point{time.Unix(60*f.minute, 0).UTC(), f.offline, f.underReplicated, f.bytesIn, slices.Clone(f.disks[:f.diskCount])}
}

// Day is safe for concurrent use. Its zero value is empty.
type Day struct {
	mu      sync.Mutex
	minutes [Minutes]figures
}

// Add ignores points outside the day before now, such as those of a Baton with a wrong clock.
func (d *Day) Add(now time.Time, points ...Point) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range points {
		if m := minuteOf(p.At); m > max(0, minuteOf(now)-Minutes) && m <= minuteOf(now) {
			d.minutes[m%Minutes].add(m, p)
		}
	}
}

// Series is a part of a day.
type Series struct {
	From        time.Time `json:"from"`
	Until       time.Time `json:"until"`
	StepSeconds int       `json:"stepSeconds"` // the length of a point
	Points      []Point   `json:"points"`      // the oldest first; a time without data has none
}

// Last returns at most Minutes before now, with a point for each step of some minutes.
func (d *Day) Last(now time.Time, minutes, step int) Series {
	first := max(1, minuteOf(now)-int64(minutes)+1)
	s := Series{From: time.Unix(60*first, 0).UTC(), Until: now.UTC(), StepSeconds: 60 * step, Points: []Point{}}
	d.mu.Lock()
	all := d.minutes // the event loop adds points, and must not wait for the rest
	d.mu.Unlock()
	var sum figures
	var written, measured int64 // the sum of the step's traffic, and its minutes that have any
	for m := first; m <= minuteOf(now); m++ {
		if f := &all[m%Minutes]; f.minute == m {
			start := max(first, m-m%int64(step))
			if start != sum.minute {
				s.Points, written, measured = append(s.Points, Point{}), 0, 0
			}
			sum.add(start, f.point())
			if f.bytesIn >= 0 {
				written, measured = written+f.bytesIn, measured+1
				sum.bytesIn = written / measured
			}
			s.Points[len(s.Points)-1] = sum.point()
		}
	}
	return s
}

package timeline

import (
	"fmt"
	"reflect"
	"testing"
	"time"
)

var noon = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

func TestAShortOutageShowsAndAGapStays(t *testing.T) {
	var d Day
	now := noon.Add(time.Hour)
	d.Add(now, Counts(noon, 0, 0), Counts(noon.Add(20*time.Second), 7, 30), Counts(noon.Add(22*time.Second), 0, 31),
		Load(noon.Add(time.Minute), 5, []DiskLevel{{1, 9, 100}, {2, 5, 10}, {3, 1, 100}, {4, 30, 100}}), Counts(noon.Add(11*time.Minute), 0, 0),
		Counts(now.Add(time.Minute), 9, 9), Counts(noon.AddDate(0, 0, -1), 9, 9), Counts(time.Time{}, 9, 9))
	for step, want := range map[int]string{
		1: "12:00 7 31 -1 []; 12:01 -1 -1 5 [{2 5 10} {4 30 100} {1 9 100}]; 12:11 0 0 -1 []; ",
		5: "12:00 7 31 5 [{2 5 10} {4 30 100} {1 9 100}]; 12:10 0 0 -1 []; ",
	} {
		var got []byte
		for _, p := range d.Last(now.Add(time.Hour), Minutes, step).Points {
			got = fmt.Appendf(got, "%s %d %d %d %v; ", p.At.Format("15:04"), p.Offline, p.UnderReplicated, p.BytesIn, p.Disks)
		}
		if string(got) != want {
			t.Errorf("step %d: %s", step, got)
		}
	}
}

// A benchmark cannot wait for a day. It need not, because a full day takes no more memory than an empty one.
func TestADayNeverGrows(t *testing.T) {
	var d, copied Day
	p := Load(noon, 1, []DiskLevel{{1, 1, 2}, {2, 1, 2}, {3, 1, 2}})
	allocations := testing.AllocsPerRun(1, func() {
		for range 2 * Minutes {
			p.At = p.At.Add(time.Minute)
			d.Add(p.At, p)
		}
	})
	all := d.Last(p.At, Minutes, 1)
	if size := reflect.TypeFor[Day]().Size(); allocations > 0 || size > 200_000 || len(all.Points) != Minutes {
		t.Errorf("%v allocations, %d bytes, %d points", allocations, size, len(all.Points))
	}
	if copied.Add(p.At, all.Points...); !reflect.DeepEqual(copied.Last(p.At, Minutes, 1), all) {
		t.Error("the copy of another Baton differs")
	}
}

func TestTrafficIsInTheMinutesOfItsMeasurement(t *testing.T) {
	var d Day
	now := noon.Add(time.Hour)
	for _, m := range []struct{ from, until, bytesIn int64 }{{10, 70, 900}, {70, 130, 0}, {130, 140, 30}, {170, 350, 60}} {
		d.Add(now, Traffic(noon.Add(time.Duration(m.from)*time.Second), noon.Add(time.Duration(m.until)*time.Second), m.bytesIn)...)
	}
	for step, want := range map[int]string{1: "00:900 01:0 02:30 03:60 04:60 05:60 ", 5: "00:210 05:60 "} {
		var got []byte
		for _, p := range d.Last(now, Minutes, step).Points {
			got = fmt.Appendf(got, "%s:%d ", p.At.Format("04"), p.BytesIn)
		}
		if string(got) != want {
			t.Errorf("step %d: %s, want %s", step, got, want)
		}
	}
}

package balance

import (
	"testing"
	"time"

	"baton/analysis/snapshot"
)

func TestWhenSizesAreMeasured(t *testing.T) {
	first := func(d *snapshot.Document) *snapshot.Partition { return &d.Topics[0].Partitions[0] }
	for name, c := range map[string]struct {
		change func(*snapshot.Document) // it lasts through all measurements
		want   int
	}{
		"complete":         {func(*snapshot.Document) {}, 0},
		"no load":          {func(d *snapshot.Document) { d.Load = nil }, 1},
		"old load":         {func(d *snapshot.Document) { d.Load.Taken = d.Load.Since }, 1},
		"new broker":       {func(d *snapshot.Document) { d.Brokers[3].LogDirs = nil }, maxMeasurements},
		"new partition":    {func(d *snapshot.Document) { first(d).Sizes = nil }, maxMeasurements},
		"failed directory": {func(d *snapshot.Document) { first(d).FailedDirs = ids{2} }, maxMeasurements},
		"silent receiver":  {func(d *snapshot.Document) { d.Brokers[3].LogDirs, d.Brokers[3].LoadError = nil, "timed out" }, 1},
		"silent leaver":    {func(d *snapshot.Document) { d.Brokers[2].LogDirs, d.Brokers[2].LoadError = nil, "timed out" }, 0},
		"offline replica":  {func(d *snapshot.Document) { first(d).Sizes[1], first(d).Offline = snapshot.UnknownSize, ids{2} }, 0},
	} {
		n := -1
		measure := func() (*snapshot.Document, error) {
			n++
			d := grown().Snapshot()
			d.Load.Taken = d.Load.Taken.Add(time.Duration(n))
			c.change(d)
			return d, nil
		}
		d, _ := measure()
		if _, err := WithSizes(d, ids{3}, measure); err != nil || n != c.want {
			t.Errorf("%s: %d measurements, want %d: %v", name, n, c.want, err)
		}
	}
}

package balance

import (
	"slices"

	"baton/analysis/snapshot"
)

// maxMeasurements limits how often the brokers are asked for one proposal. They may still be creating the logs of a new topic.
const maxMeasurements = 3

// WithSizes returns d if it has the sizes that a proposal needs. Otherwise it returns a snapshot from measure, which asks the brokers.
// The brokers in leaving may be unable to answer, so their silence causes no measurement.
func WithSizes(d *snapshot.Document, leaving []int32, measure func() (*snapshot.Document, error)) (_ *snapshot.Document, err error) {
	for n := 0; n < maxMeasurements && lacksSizes(d, leaving); n++ {
		before := d.Load
		if d, err = measure(); err != nil {
			return nil, err
		}
		unchanged := d.Load == nil || before != nil && d.Load.Taken.Equal(before.Taken)
		if unchanged || slices.ContainsFunc(d.Brokers, func(b snapshot.Broker) bool { return b.LoadError != "" }) {
			break // another attempt would fail in the same way, and may take long
		}
	}
	return d, nil
}

// lacksSizes reports whether the load is old, or a broker, a replica or the failure of a log directory is newer than the load.
func lacksSizes(d *snapshot.Document, leaving []int32) bool {
	if d.Load == nil || d.Taken.Sub(d.Load.Taken) > maxLoadAge {
		return true
	}
	answers := func(b *snapshot.Broker) bool {
		return !isDown(b) && (b.LoadError == "" || !slices.Contains(leaving, b.ID))
	}
	for i := range d.Brokers {
		if b := &d.Brokers[i]; answers(b) && len(b.LogDirs) == 0 {
			return true
		}
	}
	for t, p := range d.AllPartitions() {
		for i, id := range p.Replicas {
			known := p.Size(i) != snapshot.UnknownSize
			isNew := !known && !t.Marked && !t.Deleting && p.Leader >= 0 && !slices.Contains(p.Offline, id)
			if (isNew || known && slices.Contains(p.FailedDirs, id)) && answers(d.Broker(id)) {
				return true
			}
		}
	}
	return false
}

package plannertest

import (
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
)

// TicksOfAJob counts ticks, and questions for the progress, while a job with one step for each partition waits for a receiver with a disk
// of a size.
func TicksOfAJob(disk int64) Workload {
	return func(t *testing.T, partitions int) func() {
		w := NewJobWorld(t, 3)
		w.SetDisks(3, disk)
		w.Brokers[3].Frozen = true
		var steps []job.Step
		for i := range partitions / 10 {
			name := "t" + string(rune('a'+i/26)) + string(rune('a'+i%26))
			w.Topic(name, 10, 50*MB, 1, 2)
			steps = append(steps, w.Moves(name, 1, 3)...)
		}
		w.Start(steps)
		w.Wait(4 * Second)
		return func() {
			for range 20 {
				w.Now += 100
				w.M.Step(w.Now, api.Tick{})
				w.M.Job()
			}
		}
	}
}

// Workload prepares a cluster of a size, and returns the operation whose work is counted.
type Workload func(t *testing.T, size int) (operation func())

package planner

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/epoch"
)

// View is the state that code outside the loop may read, on the loop's goroutine only.
type View struct {
	ControllerID int32
	Fence        epoch.Fence
	Self         cluster.Broker
	Image        *cluster.Image

	starts *kernel.LogStarts
}

// AwaitedStarts returns the replicas that elections wait for. GapsRead ends these waits.
func (v View) AwaitedStarts() []api.AwaitedStart {
	if v.starts == nil {
		return nil
	}
	return v.starts.AllAwaited()
}

// IsStartUnread reports whether GapsRead has to name a replica even if it is complete.
func (v View) IsStartUnread(p *cluster.Partition, broker int32) bool {
	return v.starts != nil && v.starts.IsUnread(p, broker)
}

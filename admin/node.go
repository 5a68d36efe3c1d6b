package admin

import (
	"context"
	"time"

	"baton/admin/timeline"
	"baton/analysis/snapshot"
)

// Node is a running Baton. Its methods may be called from any goroutine. Cancelling ctx ends the wait for the result, but
// does not stop an operation that has started.
type Node interface {
	Status(ctx context.Context) (Status, error)
	// Snapshot returns the cluster state with the named topics, or with all topics if topics is nil. It fails while another Baton is active.
	Snapshot(ctx context.Context, topics []string) (*snapshot.Document, error)
	// Takeover removes /baton/hold and claims the controller role. It returns when this Baton is active and has loaded the cluster state.
	Takeover(ctx context.Context, req Request, progress func(string)) error
	// Handback returns the controller role to the brokers. The result names the broker that claimed it.
	Handback(ctx context.Context, req Request, progress func(string)) (Handback, error)
	// Handover moves the controller role to another Baton. With AnyMember, this can be any Baton that is ready.
	Handover(ctx context.Context, to int32, req Request, progress func(string)) error
	// Reload reads the configuration again. It returns the changed settings that it applied, and those that need a restart.
	Reload(ctx context.Context, req Request) (applied, needsRestart []string, err error)
	// Alive reports whether the event loop has made progress recently.
	Alive() bool
	// Ready reports whether this Baton is active and has loaded the cluster state, or could become active. Otherwise, the text is the reason.
	Ready() (bool, string)
	// Role returns the role without a request to ZooKeeper, because load balancers wait only for a second or two.
	Role() (string, error)
	// Identity names this Baton and its cluster.
	Identity() Identity
	// SnapshotFor leaves the partitions out of a snapshot which cannot change when some brokers stop.
	SnapshotFor(ctx context.Context, brokers []int32) (*snapshot.Document, error)
	// Partitions lists partitions faster than a complete snapshot would.
	Partitions(ctx context.Context, states []snapshot.PartitionState, limit int) (*snapshot.PartitionList, error)
	// MeasureLoad asks the brokers for their sizes at once.
	MeasureLoad(ctx context.Context)
	// Timeline returns this Baton's own figures, so they are available without a controller.
	Timeline(now time.Time, minutes, step int) timeline.Series
	// TakeTurn waits for the one turn of all work on large copies of the cluster.
	TakeTurn(context.Context) (end func(), err error)
	// Busy reports whether a large change is running, such as the elections after a failure.
	Busy() bool
	// HearOfLoss takes another Baton's word for a lost cluster, unless this one remembers a cluster itself.
	HearOfLoss(LostCluster)

	BulkElector
	ClusterReader
	Comparer
	Drainer
	Elector
	EventReader
	Forgetter
	Forwarder
	JobKeeper
	Journal
	Judge
	LogResolver
	LossKeeper
	Relay
	checker
	guard
	restartKeeper
}

// Package facts is the only collector of what operators are told about the cluster: for the active Baton, for a standby, and for a command
// without a Baton. They differ only in their Source. The status, the verdict and each snapshot are made of its result.
//
//	term's image ──┐                            ┌─ verdict.Judge ─ page, alerts
//	standby cache ─┼─ Source.Collect ─ Cluster ─┼─ AddCluster ─ status
//	ZooKeeper ─────┤                            └─ snapshot ─ whatif, explain, balance, load
//	brokers ───────┘
//
// The brokers are the source without ZooKeeper, and under a KRaft controller. The collector records who the controller is and what it could
// not read, and each answer asks analysis/snapshot/knowledge.go for both.
//
// # From ZooKeeper to the page
//
// An operator has forgotten broker 3, so /baton/forgotten/3 exists.
//
//  1. Package zkstore reads it into an api.Claimed: at a claim for the active Baton, and with ReadCluster for a standby or a command
//     without a Baton. Either way it becomes a flag in a cluster.Image.
//  2. Collect copies that image into a snapshot, and adds settings, sizes and the job. For a status or a verdict, it only counts the
//     healthy partitions. node/internal/view, admin/check/status.go and cmd/controller/internal/address only fill in its Source.
//  3. Document.BrokerState(3) is now Offline|Forgotten. Readers ask what the broker May do, and never combine flags themselves.
//  4. node/internal/report adds what only a process knows, such as its alarms and connection tests. verdict.Judge finds the cause
//     broker-forgotten and its first step.
//  5. Package admin serves that as /api/v1/problems, and admin/page/page.js draws it.
//
// TestAnswers in testbed/sim records the answers for the states of a broker, and requires that all three sources agree on what ZooKeeper
// stores.
package facts

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"baton/admin/facts/brokerview"
	"baton/analysis/snapshot"
	"baton/cluster"
	"baton/cluster/job"
	"baton/cluster/leaders"
	"baton/config"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/kafka/consumer"
	"baton/partition"
	"baton/zkstore"
	"baton/zkstore/znode"
)

const (
	// Wait is how long a snapshot waits for ZooKeeper. Without its reply, the snapshot of the active Baton lacks only some details.
	Wait = 20 * time.Second
	// Patience is how long ZooKeeper may take for a read that a report can do without.
	Patience = 2 * time.Second
)

// ErrNoSession means that the process has no session at the moment.
var ErrNoSession = errors.New("not connected to ZooKeeper")

// Source is where facts come from.
type Source struct {
	ZooKeeper    ZooKeeper // nil: there is no session
	Term         Term      // nil: this process is not the active controller
	Role         znode.RoleView
	ID           int32
	Name         string
	Config       *config.Config
	Settings     api.Settings // Follow adds the cluster-wide ones
	settings     snapshot.SettingsFacts
	transactions consumer.Cluster // without the addresses
	Started      time.Time
	ReadWait     time.Duration // how long ZooKeeper may take for all topics

	// Brokers is the source instead of ZooKeeper while a KRaft controller has the role, or if NoZooKeeper says why.
	Brokers     func(context.Context) (*brokerview.View, error)
	NoZooKeeper string
	Logged      func() (topics []string, measured bool) // see brokerview.View.FindHidden; needed with Brokers

	// The word of the leaders comes from one of these two. Unasked is a clause for the headline if it is incomplete.
	Direct  *Direct // only without a Term
	Sampled leaders.Findings
	Unasked string

	// Only a running Baton has the rest.
	Doubt         string // see snapshot.Document
	Cached        bool   // the standby cache is complete
	Seen          map[int32]SeenBroker
	StrictMinISR  bool // see snapshot.Facts
	Lenient       []int32
	HighestMinISR func(context.Context) int32 // of all topics; needed with StrictMinISR
	// SessionLength returns how long a broker stays registered after its end at most, 0 if that is unknown. It is needed with a Term.
	SessionLength func(broker int32) time.Duration
	AddLoad       func(d *snapshot.Document, complete bool)
	OnInvalid     func([]api.Bad)          // is called after each read of all topics from ZooKeeper
	LastJob       *atomic.Pointer[job.Job] // keeps the job from one read to the next
}

// SeenBroker is a broker that this process has seen registered.
type SeenBroker struct {
	Rack    string
	Offline time.Time // since when; zero: it is registered
}

// ZooKeeper is a session, which may have a standby cache.
type ZooKeeper interface {
	ReadCluster(ctx context.Context, only []string) (*api.Claimed, error)
	settingsReader
	ReadRole(ctx context.Context) (znode.RoleView, error)
	ReadRemoval(ctx context.Context, topics []string) (zkstore.Removal, error)
	ReadInvalidTopic(ctx context.Context, name string) (zkstore.InvalidTopic, error)
	ReadHosts(ctx context.Context) (map[int32]znode.Host, error)
	ReadJobHead(ctx context.Context) (*job.Head, error)
	ReadJob(ctx context.Context) (*job.Job, error)
	ReadThrottled(ctx context.Context, always bool) (zkstore.Throttled, error)
}

// settingsReader is either source.
type settingsReader interface {
	ReadFacts(ctx context.Context, want zkstore.FactsWanted) (zkstore.Facts, error)
	ReadClusterID(ctx context.Context) (string, error)
}

// Term is the active controller.
type Term interface {
	Loaded() bool
	Began() time.Time
	Progress() time.Time
	ViewMachine(ctx context.Context, f func(*planner.Machine)) error
	RememberSome(ctx context.Context, only []string, trim func(*cluster.Image, *planner.TopicMemory)) (planner.Memory, bool, error)
	LogNotes(mem *planner.Memory) map[partition.ID][]string
	PendingSince(broker int32) (since time.Time, pending bool)
	JobSteps(ctx context.Context) ([]job.StepStatus, error)
}

func (s *Source) batonIsActive() bool {
	return s.Role.Controller != nil && s.Role.Controller.Baton != nil
}

func (s *Source) addLoad(d *snapshot.Document, complete bool) {
	if s.AddLoad != nil {
		s.AddLoad(d, complete)
	}
}

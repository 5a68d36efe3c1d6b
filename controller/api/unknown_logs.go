package api

import (
	"baton/cluster/unknownlogs"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Restore is what /baton/restored says: ZooKeeper was restored from a backup, so brokers may have logs that it does not know.
type Restore struct {
	// Begun: a Baton has recorded Orders, and dropped the other orders from the backup.
	Begun   bool
	Proved  bool     // no Baton had noticed it, and the brokers' logs have shown it
	Brokers []int32  // the brokers that may have logs
	Cleared []int32  // the brokers that have listed their logs, and have nothing unexpected
	Late    []int32  // the brokers that elections no longer wait for
	Orders  []string // the topics with a deletion or a reassignment from the backup
}

// SaveRestore updates /baton/restored, or deletes it if the restore has ended.
type SaveRestore struct {
	Restore
	Ended bool
	// Creates: the brokers' logs have proved the restore, so the znode does not exist yet.
	Creates bool
}

func (SaveRestore) write() {}

// SetTopicConfig replaces the settings of a topic, which need not exist, and notifies the brokers.
type SetTopicConfig struct {
	Topic   string
	Configs []TopicConfig
}

func (SetTopicConfig) write() {}

// ResolveLogs is an operator's command about unknown logs. The request has to pass its Check.
type ResolveLogs struct{ unknownlogs.Request }

func (ResolveLogs) call() {}

func (ResolveLogs) notController() ReplyBody {
	return ResolveLogsReply{Err: kerr.NotController, Message: "this Baton is not the active controller"}
}

// ResolveLogsReply has the plan. After INVALID_REQUEST and NOT_CONTROLLER, nothing was changed.
type ResolveLogsReply struct {
	Plan    unknownlogs.Plan
	Err     *kerr.Error
	Message string
}

func (ResolveLogsReply) reply() {}

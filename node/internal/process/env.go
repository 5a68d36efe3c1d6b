// Package process has what every part of a node needs: the configuration, the log, the metrics and the network.
package process

import (
	"go.uber.org/zap"

	"baton/admin/metrics"
	"baton/config"
)

// Env is the process in which a part runs.
type Env struct {
	// Config returns the configuration in force. A reload replaces it.
	Config  func() *config.Config
	Log     *zap.Logger
	Metrics *metrics.Set
	Network Network
	// Stopped is closed when the process has left its last ZooKeeper session.
	Stopped <-chan struct{}
}

// ID returns node.id.
func (e Env) ID() int32 { return int32(e.Config().NodeID) }

// Mode returns controller.mode.
func (e Env) Mode() Mode { return Mode(e.Config().Mode) }

// Mode is controller.mode.
type Mode string

const (
	// Standby claims when there is no active controller. Between `takeover` and `handback`, it also takes the role back from a broker.
	Standby Mode = "standby"
	// Active also takes over from a broker, never from another Baton.
	Active Mode = "active"
	// Observe does not claim before an operator has run `takeover` in this cluster. Then it works as Standby.
	Observe Mode = "observe"
)

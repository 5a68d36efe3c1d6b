package session

import (
	"slices"
	"time"

	"baton/node/internal/process"
	"baton/zkstore/znode"
)

// Standing is what the campaign has last published about this Baton and the controller role. It is a copy, and never changes.
type Standing struct {
	Session Session // nil: there is none
	View    znode.RoleView
	// Seen is true if View was read in this session and is still watched.
	Seen bool
	// Active is true while this Baton has a term, even if its lease has expired.
	Active bool
	// TakenOver is true once this Baton knows that an operator has run `takeover` in this cluster.
	TakenOver bool
	// ReplacedAt is when another controller last took the role from this Baton without a handover.
	ReplacedAt time.Time
}

// Source gives the parts below the campaign its Standing.
type Source interface {
	Standing() Standing
	// Changed returns a channel that is closed when there is a newer Standing.
	Changed() <-chan struct{}
}

// Others returns the running Batons that have another id.
func (s Standing) Others(id int32) []znode.Member {
	return slices.DeleteFunc(slices.Clone(s.View.Members), func(m znode.Member) bool { return m.ID == id })
}

// OnlyWatches reports whether a Baton in a mode must not claim the role yet.
func (s Standing) OnlyWatches(mode process.Mode) bool { return mode == process.Observe && !s.TakenOver }

// ReplacedByBroker reports whether a broker is the active controller, although an operator has run `takeover` and has not handed back
// since. This is so until a Baton has taken the role back.
func (s Standing) ReplacedByBroker() bool {
	v := s.View
	return s.TakenOver && v.Controller != nil && v.Controller.Baton == nil && v.Hold == nil && WhyUnsafe(v) == ""
}

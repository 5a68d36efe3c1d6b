package cluster

import (
	"iter"

	"baton/partition"
)

// Earlier names of what this package exports.

// Deprecated: use VisibleAssignment.
func (p *Partition) Told() *partition.Assignment { return p.VisibleAssignment() }

// Deprecated: use RestartedMembers.
func (p *Partition) Lapsed() []int32 { return p.RestartedMembers() }

// Deprecated: use SetRestartedMembers.
func (p *Partition) SetLapsed(ids []int32) { p.SetRestartedMembers(ids) }

// Deprecated: use FailedDirBrokers.
func (p *Partition) Dirs() []int32 { return p.FailedDirBrokers() }

// Deprecated: use SetFailedDirBrokers.
func (p *Partition) SetDirs(ids []int32) { p.SetFailedDirBrokers(ids) }

// Deprecated: use StateError.
func (p *Partition) Broken() string { return p.StateError() }

// Deprecated: use SetStateError.
func (p *Partition) SetBroken(why string) { p.SetStateError(why) }

// Deprecated: use RegistrationCount.
func (im *Image) View() int64 { return im.RegistrationCount() }

// Deprecated: use RegisteredAfter.
func (im *Image) LearnedAfter(view int64, id int32) bool { return im.RegisteredAfter(view, id) }

// Deprecated: use ShuttingDown.
func (im *Image) Leaving(id int32) bool { return im.ShuttingDown(id) }

// Deprecated: use SetShuttingDown.
func (im *Image) SetLeaving(id int32) { im.SetShuttingDown(id) }

// Deprecated: use UnreadableBrokers.
func (im *Image) Unread() []int32 { return im.UnreadableBrokers() }

// Deprecated: use SetUnreadableBrokers.
func (im *Image) SetUnread(ids []int32) (changed []int32) { return im.SetUnreadableBrokers(ids) }

// Deprecated: use ApplyReadState.
func (im *Image) Adopt(p *Partition, s partition.State, zxid int64) { im.ApplyReadState(p, s, zxid) }

// Deprecated: use IndexVisibleReplicas.
func (im *Image) Rehost(p *Partition) { im.IndexVisibleReplicas(p) }

// Deprecated: use InternAssignment.
func (im *Image) Share(a partition.Assignment) *partition.Assignment { return im.InternAssignment(a) }

// Deprecated: use SetFailedDir.
func (im *Image) SetDir(p *Partition, broker int32, failed bool) { im.SetFailedDir(p, broker, failed) }

// Deprecated: use AssignableBrokers.
func (im *Image) Candidates() []int32 { return im.AssignableBrokers() }

// Deprecated: use Intersects.
func (s *Slots) Meets(o *Slots) bool { return s.Intersects(o) }

// Deprecated: use AllExcept.
func (s *Slots) AllBut(o *Slots) iter.Seq[int32] { return s.AllExcept(o) }

// Deprecated: use ReplicaStatus.
func (im *Image) Standing(p *Partition, id int32) partition.ReplicaStatus {
	return im.ReplicaStatus(p, id)
}

package cluster

import (
	"slices"

	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// Partition is one partition with its acknowledged state. There may be a million of them, and many operations go
// through all of them. Fields that few partitions need are therefore behind a pointer.
type Partition struct {
	Number int32
	slot   int32 // see Slot
	// Assignment is never nil in an Image. It is shared, see Image.InternAssignment.
	Assignment *partition.Assignment
	// State is valid only if Known is true. A partition without a state znode is new.
	State partition.State
	Known bool
	// ISRSince is the time of the last known ISR change, in seconds of the planner's clock.
	ISRSince int32
	// Seen is the mzxid of the state znode when the state was read from ZooKeeper, and 0 for states that this
	// controller has only written. A member of the ISR whose broker epoch is higher has restarted since, so its membership says
	// nothing about its log.
	Seen int64
	// Decided is the Image's RegistrationCount when the state was decided or read. A member of the ISR whose
	// registration was added later has restarted since. A zxid would not work here: the brokers' registrations are
	// not read atomically, so a registration that one read missed can have a lower czxid than another one in it.
	Decided int64

	exceptions *exceptions // nil: none
}

// exceptions are the fields that few partitions need. Copies of a partition share them, so they are never changed in
// place.
type exceptions struct {
	restarted   []int32
	stateError  string
	stateLost   bool // see StateLost
	failedDirs  []int32
	gaps        partition.Gaps
	unfinished  []int32
	neverInSync neverInSync
	hosts       []int32 // see hostedBy
}

// Slot returns the partition's number in the image, its bit in sets of partitions (Slots). It stays the same until
// the partition is deleted. Then another partition can get it.
func (p *Partition) Slot() int32 { return p.slot }

// VisibleAssignment returns the assignment that is sent to brokers; see partition.Assignment.VisibleAssignment.
func (p *Partition) VisibleAssignment() *partition.Assignment {
	if a := p.Assignment; !p.Known || !a.Reassigning() && p.State.ISR.SubsetOf(a.Replicas) { // nearly always
		return a
	}
	return p.Assignment.VisibleAssignment(p.State.LeaderAndISR)
}

// IsVisibleOn reports whether a broker is sent the partition as one of its replicas. It is faster than VisibleAssignment.
func (p *Partition) IsVisibleOn(broker int32) bool {
	if a := p.Assignment; !a.Reassigning() && slices.Contains(a.Replicas, broker) {
		return true // without a reassignment, every replica is visible
	}
	return p.Assignment.IsVisibleOn(broker, p.State.LeaderAndISR)
}

// RestartedMembers returns the members of the ISR that had already restarted when the current state was read and
// whose restart it does not account for, because its leader epoch was not new. The list must not be changed.
func (p *Partition) RestartedMembers() []int32 {
	if p.exceptions == nil {
		return nil
	}
	return p.exceptions.restarted
}

// StateError returns why the state znode could not be parsed, or "" if it could. Such a partition is neither changed
// nor given a leader, and it does not count as new.
func (p *Partition) StateError() string {
	if p.exceptions == nil {
		return ""
	}
	return p.exceptions.stateError
}

// HasState reports whether a state znode has been seen, even an unreadable one. Otherwise the partition is new.
func (p *Partition) HasState() bool { return p.Known || p.StateError() != "" }

// FailedDirBrokers returns the brokers whose replica is on a failed log directory (KAFKA_STORAGE_ERROR). The list
// must not be changed.
func (p *Partition) FailedDirBrokers() []int32 {
	if p.exceptions == nil {
		return nil
	}
	return p.exceptions.failedDirs
}

// SetRestartedMembers replaces the list that RestartedMembers returns.
func (p *Partition) SetRestartedMembers(ids []int32) {
	if len(ids)+len(p.RestartedMembers()) > 0 {
		p.updateExceptions(func(r *exceptions) { r.restarted = ids })
	}
}

// SetStateError sets why the state znode could not be parsed. "" means that it could.
func (p *Partition) SetStateError(why string) {
	if why != p.StateError() {
		p.updateExceptions(func(r *exceptions) { r.stateError, r.stateLost = why, false })
	}
}

// SetStateLost is SetStateError for a state znode that was removed, or replaced by one with a lower version.
func (p *Partition) SetStateLost(why string) {
	p.updateExceptions(func(r *exceptions) { r.stateError, r.stateLost = why, true })
}

// StateLost reports whether the StateError is from SetStateLost.
func (p *Partition) StateLost() bool { return p.exceptions != nil && p.exceptions.stateLost }

// SetFailedDirBrokers replaces the list that FailedDirBrokers returns. It is for partitions that are not in an Image
// yet; see Image.SetFailedDir.
func (p *Partition) SetFailedDirBrokers(ids []int32) {
	if len(ids)+len(p.FailedDirBrokers()) > 0 {
		p.updateExceptions(func(r *exceptions) { r.failedDirs = ids })
	}
}

// Gaps returns those of the replicas that lack their oldest records. The list must not be changed.
func (p *Partition) Gaps() partition.Gaps {
	if p.exceptions == nil {
		return nil
	}
	return p.exceptions.gaps
}

// SetGaps replaces the list that Gaps returns.
func (p *Partition) SetGaps(gaps partition.Gaps) {
	if len(gaps)+len(p.Gaps()) > 0 {
		p.updateExceptions(func(r *exceptions) { r.gaps = gaps })
	}
}

// UnfinishedCopies returns the replicas that Baton has added and that have not been in sync yet. The list must not be changed.
func (p *Partition) UnfinishedCopies() []int32 {
	if p.exceptions == nil {
		return nil
	}
	return p.exceptions.unfinished
}

// SetUnfinishedCopies replaces the list that UnfinishedCopies returns.
func (p *Partition) SetUnfinishedCopies(ids []int32) {
	if len(ids)+len(p.UnfinishedCopies()) > 0 {
		p.updateExceptions(func(r *exceptions) { r.unfinished = ids })
		p.FollowNeverInSync()
	}
}

// neverInSync are replicas that were in no ISR up to a version of the state.
type neverInSync struct {
	replicas []int32
	upTo     epoch.Partition
}

// NeverInSync returns the unfinished copies that certainly were in no ISR, because this image has had each state since they were added.
func (p *Partition) NeverInSync() []int32 {
	if p.exceptions == nil || p.exceptions.neverInSync.upTo != p.State.PartitionEpoch {
		return nil
	}
	return p.exceptions.neverInSync.replicas
}

// SetNeverInSync replaces the list that NeverInSync returns. It holds for the current state; see FollowNeverInSync.
func (p *Partition) SetNeverInSync(ids []int32) {
	if p.exceptions != nil {
		ids = isr.Set(ids).Filter(func(b int32) bool { return !p.State.ISR.Has(b) && slices.Contains(p.UnfinishedCopies(), b) })
		if len(ids) == 0 {
			ids = nil
		}
		p.updateExceptions(func(r *exceptions) { r.neverInSync = neverInSync{ids, p.State.PartitionEpoch} })
	}
}

// FollowNeverInSync is called with each new state. If a version was skipped, any replica may have been in sync in it.
func (p *Partition) FollowNeverInSync() {
	if p.exceptions == nil || len(p.exceptions.neverInSync.replicas) == 0 {
		return
	}
	known := p.exceptions.neverInSync
	if p.State.PartitionEpoch != known.upTo && p.State.PartitionEpoch != known.upTo+1 {
		known.replicas = nil
	}
	p.SetNeverInSync(known.replicas)
}

// hostedBy returns the brokers whose index has the partition.
func (p *Partition) hostedBy() []int32 {
	if p.exceptions == nil || p.exceptions.hosts == nil {
		return p.Assignment.Replicas
	}
	return p.exceptions.hosts
}

func (p *Partition) setHosts(ids []int32) {
	if slices.Equal(ids, p.Assignment.Replicas) {
		ids = nil
	}
	if ids != nil || p.exceptions != nil && p.exceptions.hosts != nil {
		p.updateExceptions(func(r *exceptions) { r.hosts = ids })
	}
}

func (p *Partition) updateExceptions(f func(*exceptions)) {
	var r exceptions
	if p.exceptions != nil {
		r = *p.exceptions
	}
	f(&r)
	if p.exceptions = &r; len(r.restarted)+len(r.stateError)+len(r.failedDirs)+len(r.gaps)+len(r.unfinished) == 0 && r.hosts == nil {
		p.exceptions = nil
	}
}

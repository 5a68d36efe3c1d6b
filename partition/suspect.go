package partition

import "slices"

// A suspect is a broker that is still registered, but has closed its connection to the controller and refuses new ones. Usually its process
// has ended, and its registration ends some seconds later, with its ZooKeeper session. It may also be alive, and then it continues to lead and
// to acknowledge records until it is sent a new leader epoch. That is safe, because it needs every in-sync replica for each record.
//
// So a suspect loses only what other replicas can take over: its leadership to a live in-sync replica, and its place in the ISR, for which a
// leader would wait. Where no live replica is in sync, or where the ISR would become smaller than min.insync.replicas, the partition stays as it
// is until the registration has ended or the broker answers again.

// resolveSuspects replaces the status of suspects. They count as Offline if other replicas can take over. Otherwise those in the ISR count as
// Unreadable, which means that they keep what they have and get nothing new, and kept is true.
func (in Input) resolveSuspects() (_ Input, kept bool) {
	if in.Suspect == nil {
		return in, false
	}
	status, suspect, members := in.Standing, in.Suspect, in.Current.ISR
	suspected := func(id int32) bool {
		s := status(id)
		return (s == Alive || s == Restarted) && suspect(id)
	}
	if members.Any(suspected) {
		remaining := members.Filter(func(id int32) bool {
			s := status(id)
			return (s == Alive || s == Unreadable) && !suspected(id)
		})
		canLead := func(id int32) bool { return remaining.Has(id) && status(id) == Alive }
		kept = len(remaining) < in.MinISR || !slices.ContainsFunc(in.Replicas, canLead)
	}
	in.Standing = func(id int32) ReplicaStatus {
		switch {
		case !suspected(id):
			return status(id)
		case kept && members.Has(id) && status(id) == Restarted:
			return Restarted // it leaves the ISR with the next change, suspected or not
		case kept && members.Has(id):
			return Unreadable
		}
		return Offline
	}
	in.Suspect = nil
	return in, kept
}

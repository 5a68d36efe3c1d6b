package reassign

import (
	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/partition"
)

// A broker cannot delete a log in a failed directory. Nothing waits for such a removal, but it is kept, and repeated when the disk works
// again. That takes a restart, which alone proves nothing: a broker that starts while the directory is still broken does not see the log,
// and would confirm its deletion. So each new registration is asked for its directories first. The answer also serves the logs of deleted
// topics (outbox/orphaned_logs.go).

const (
	describeAgainAfter api.Millis = 10_000
	// maxDescribes is after how many failures the deletions are requested anyway. Baton may lack the permission to describe.
	maxDescribes = 6
)

// dirWatch follows a broker that has removed replicas in a failed directory.
type dirWatch struct {
	described int    // the registration whose directories are known
	asked     int    // the registration that was asked last
	seq       uint64 // of the request in flight; 0: none
	failures  int
	retryAt   api.Millis
}

// awaitDir keeps a removal until its directory works. failedIn is the registration that has reported the failure, or 0.
func (rs *Reassignments) awaitDir(id partition.ID, broker int32, x *ReplicaRemoval, failedIn int) {
	x.log = logInFailedDir
	rs.rememberRemoval(id, broker, x)
	if rs.dirs[broker] == nil {
		rs.dirs[broker] = &dirWatch{described: failedIn}
	}
}

// describeDirs sends DescribeLogDirs to the brokers that had a log to delete in a failed directory, and have registered again since. Each
// has one request in flight at most.
func (rs *Reassignments) describeDirs() {
	for _, b := range rs.env.Outbox.RestartedWithOrphans() {
		if rs.dirs[b] == nil {
			rs.dirs[b] = &dirWatch{}
		} else if rs.dirs[b].described == rs.env.Outbox.Registration(b) {
			rs.env.Outbox.DirStillFails(b)
		}
	}
	for _, b := range ordered.Keys(rs.dirs) {
		w, registration := rs.dirs[b], rs.env.Outbox.Registration(b)
		if registration == 0 || registration == w.described {
			continue
		}
		if w.asked != registration {
			*w = dirWatch{asked: registration}
		}
		if w.seq == 0 && rs.env.Now >= w.retryAt {
			rs.env.Seq++
			w.seq = rs.env.Seq
			rs.env.Plan.LogDirs = append(rs.env.Plan.LogDirs, api.LogDirsRequest{Broker: *rs.env.Image.Broker(b), Seq: w.seq})
		}
	}
}

// LogDirsRead handles a broker's answer to describeDirs, and has the logs deleted that no failed directory can hide. After maxDescribes
// failures, it takes all directories for working. The answers to a job's requests arrive here too, and are ignored, like those of an
// earlier registration.
func (rs *Reassignments) LogDirsRead(e api.LogDirsRead) {
	w := rs.dirs[e.Broker]
	if w == nil || w.seq != e.Seq || w.asked != rs.env.Outbox.Registration(e.Broker) {
		return
	}
	if w.seq, w.failures = 0, w.failures+1; e.Load == nil && w.failures < maxDescribes {
		w.retryAt = rs.env.Now + describeAgainAfter
		return
	}
	w.described = w.asked
	rs.repeatRemovals(e.Broker, e.Load)
	if e.Load == nil || !e.Load.HasFailedDir {
		rs.env.Outbox.DirsWork(e.Broker)
		delete(rs.dirs, e.Broker)
	}
}

// repeatRemovals has the logs deleted that no failed directory can hide. l is nil if it is unknown.
func (rs *Reassignments) repeatRemovals(broker int32, l *job.Load) {
	for id, d := range rs.allRemovals {
		x := d.brokers[broker]
		if x == nil || x.log != logInFailedDir {
			continue
		}
		if l != nil && l.HasFailedDir && l.Logs[id].Dir == "" {
			continue
		}
		x.log, x.askedOf = logAwaited, 0
		rs.env.Scheduler.Recheck(id)
	}
}

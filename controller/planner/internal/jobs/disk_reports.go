package jobs

import (
	"slices"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/partition"
)

const (
	// sizesEvery is how often the brokers of running steps and the next receivers are asked for their logs, and idleSizesEvery how often
	// the other brokers of the next steps are. After sizesValid an answer is not used any more. Only answers show that a copy grows, so
	// sizesEvery has to stay well below heldUpAfter. advances and measureMove also take sizesValid for the time in which a copy has to
	// advance.
	sizesEvery     api.Millis = 10_000
	idleSizesEvery api.Millis = 30_000
	sizesValid     api.Millis = 60_000
	// sizesRetry is the pause after a request that has failed.
	sizesRetry api.Millis = 2_000
	// freedAfter is how long the files of a deleted log count as used. Brokers keep them for a minute, and do not report them. Steps wait
	// as long for space before they overtake each other (lanes.endRound).
	freedAfter api.Millis = 120_000
)

// diskReports asks brokers for their logs (DescribeLogDirs), and keeps their last answers. A job checks the space by them, and sees its
// copies grow. A broker is asked only through pollLoad, and its answer arrives between two rounds of the job.
type diskReports struct {
	env      *Env
	byBroker map[int32]*brokerDisks
}

func newDiskReports(env *Env) diskReports {
	return diskReports{env: env, byBroker: map[int32]*brokerDisks{}}
}

// brokerDisks is what a job knows about the disks of one broker.
type brokerDisks struct {
	epoch      epoch.Broker // the registration that was asked
	asking     uint64       // the Seq of the open request, 0 if there is none
	askedAt    api.Millis
	load       *job.Load
	loadAt     api.Millis // when it was requested, so it shows all that the broker has done before; measureMove relies on that
	answeredAt api.Millis // prepareMove needs an answer that has just arrived
	movedAt    api.Millis // when an answer last showed that the moves between its disks have come nearer to their end

	failure      string // why the last request has failed
	failingSince api.Millis

	arrived []arrivedCopy         // the copies that have ended after load was requested
	deleted []deletedLogs         // only if the broker does not report its free space
	behind  []job.Reserved        // what the replicas in load still lack that are catching up, without the copies of the job
	cleared map[partition.ID]bool // the leftover logs in load whose deletion was requested

	refusal      string // why it has refused AlterReplicaLogDirs
	refusedUntil api.Millis
}

type arrivedCopy struct {
	id partition.ID
	job.Reserved
	at api.Millis
}

type deletedLogs struct {
	job.Reserved
	until api.Millis
}

// pollLoad returns the last answer of a broker, or nil if there is no recent one or the broker is offline. It asks again if that is older
// than every. Callers rely on byBroker[id] and its load after a result other than nil. Asking has a price: if the broker keeps failing,
// waitsForLoad may slow the whole job.
func (dr *diskReports) pollLoad(id int32, every api.Millis) *job.Load {
	b := dr.env.Image.Broker(id)
	if b == nil {
		return nil
	}
	x, now := dr.byBroker[id], dr.env.Now
	if x == nil {
		x = &brokerDisks{}
		dr.byBroker[id] = x
	}
	if x.failure != "" {
		every = sizesRetry
	}
	if restarted := x.epoch != b.Epoch; restarted || x.asking == 0 && now-x.askedAt >= every {
		if restarted {
			// It may only have lost its session. The load is too old to start a step, but is compared with the next one.
			*x = brokerDisks{epoch: b.Epoch, deleted: x.deleted, load: x.load, loadAt: now - sizesValid}
		}
		dr.env.Seq++
		x.asking, x.askedAt = dr.env.Seq, now
		dr.env.Plan.LogDirs = append(dr.env.Plan.LogDirs, api.LogDirsRequest{Broker: *b, Seq: x.asking})
	}
	if now-x.loadAt >= sizesValid {
		return nil
	}
	return x.load
}

// pollLog is pollLoad for one log. ok is false without a recent answer, too.
func (dr *diskReports) pollLog(broker int32, id partition.ID, every api.Millis) (l job.Log, ok bool) {
	if load := dr.pollLoad(broker, every); load != nil {
		l, ok = load.Logs[id]
	}
	return l, ok
}

// isAsked reports whether the answer of a broker can be expected soon. makeLanes and deleteLeftovers wait for no other broker, and a repair
// only for its receiver besides.
func (dr *diskReports) isAsked(id int32) bool {
	x := dr.byBroker[id]
	return dr.env.Image.Broker(id) != nil && x != nil && x.failure == ""
}

// hasShown reports whether a log is in the last answer of a broker. If so, keepAnswer will notice its deletion.
func (dr *diskReports) hasShown(broker int32, id partition.ID) (shown bool) {
	if x := dr.byBroker[broker]; x != nil && x.load != nil {
		_, shown = x.load.Logs[id]
	}
	return shown
}

// keepAnswer keeps the answer to a broker's open request, and reports whether it has the logs. If the broker does not report its free
// space, the logs that have vanished since its last answer count as used for freedAfter. The answers to other areas' requests arrive here,
// too, and have another Seq.
func (dr *diskReports) keepAnswer(e api.LogDirsRead) bool {
	x, now := dr.byBroker[e.Broker], dr.env.Now
	if x == nil || x.asking != e.Seq {
		return false
	}
	x.asking = 0
	if e.Load == nil {
		if x.failure == "" {
			x.failingSince = x.askedAt
		}
		x.failure, x.askedAt = e.Err, now
		return false
	}
	x.deleted = slices.DeleteFunc(x.deleted, func(d deletedLogs) bool { return d.until <= now })
	if x.load != nil && !e.Load.ReportsFree {
		byDir := map[string]int64{}
		for id, l := range x.load.Logs {
			if _, exists := e.Load.Logs[id]; !exists && !dr.shouldKeep(e.Broker, id) { // otherwise the log is lost, and has left no files
				byDir[l.Dir] += l.Size
			}
		}
		for _, dir := range ordered.Keys(byDir) {
			x.deleted = append(x.deleted, deletedLogs{job.Reserved{Dir: dir, Bytes: byDir[dir]}, now + freedAfter})
		}
	}
	if x.load != nil && e.Load.Unmoved() < x.load.Unmoved() {
		x.movedAt = now
	}
	x.load, x.loadAt, x.failure, x.cleared = e.Load, x.askedAt, "", nil
	x.arrived = slices.DeleteFunc(x.arrived, func(c arrivedCopy) bool { return c.at < x.loadAt })
	x.answeredAt = now
	return true
}

// outdate drops a broker's last answer, so that no step starts with the space that was found in it. The answer to an open request is
// ignored, and the next pollLoad asks again. The load stays only for comparisons with the next one.
func (dr *diskReports) outdate(broker int32) {
	x := dr.byBroker[broker]
	if x == nil {
		return
	}
	x.asking, x.askedAt, x.loadAt = 0, dr.env.Now-sizesValid, dr.env.Now-sizesValid
}

// noteArrived counts a copy that has ended, until an answer of its broker shows it.
func (dr *diskReports) noteArrived(broker int32, id partition.ID, size job.Reserved) {
	if x := dr.byBroker[broker]; x != nil && size.Bytes > 0 {
		x.arrived = append(x.arrived, arrivedCopy{id, size, dr.env.Now})
	}
}

// markCleared notes that the deletion of a log in a broker's last answer is requested, and reports whether that is the first time.
func (dr *diskReports) markCleared(broker int32, id partition.ID) (first bool) {
	x := dr.byBroker[broker]
	if x.cleared == nil {
		x.cleared = map[partition.ID]bool{}
	}
	first, x.cleared[id] = !x.cleared[id], true
	return first
}

// noteRefusal keeps why a broker has refused AlterReplicaLogDirs, and reports whether that reason is new.
func (dr *diskReports) noteRefusal(broker int32, why string) (isNew bool) {
	x := dr.byBroker[broker]
	isNew = x.refusal != why
	x.refusal, x.refusedUntil = why, dr.env.Now+chooseAgainAfter
	return isNew
}

// shouldKeep reports whether no controller would have a broker delete its log of a partition.
func (dr *diskReports) shouldKeep(broker int32, id partition.ID) bool {
	p := dr.env.Image.Partition(id)
	return p != nil && !dr.env.Image.Topic(id.Topic).Deleting && slices.Contains(p.Assignment.TargetReplicas(), broker)
}

// undeleted returns the files of deleted logs that may still exist.
func (dr *diskReports) undeleted(logs []deletedLogs) (out []job.Reserved) {
	for _, d := range logs {
		if dr.env.Now < d.until {
			out = append(out, d.Reserved)
		}
	}
	return out
}

package restore

import (
	"math"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/logs"
	"baton/controller/planner/internal/outbox"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
)

// After ZooKeeper was restored from an older copy, brokers know newer leader epochs than the partition states. They ignore the old state,
// with the same error code as one that they already have, so the leader in ZooKeeper does not lead. The leaders' log ends are read all the
// time, and such a leader rejects that (FENCED_LEADER_EPOCH). Then the replicas are asked for the newest epoch that they were sent. If they
// confirm that ZooKeeper is outdated, the partition loses its leader, and the election after an outage decides (package logs).
//
// The leader in ZooKeeper may know no newer epoch, because it has restarted or was not a replica any more. Or a new leader epoch of this
// controller may happen to be one that the brokers have. Then a replica shows it, by ignoring an epoch that it is sent for the first time.
//
// Brokers from 3.3 on also ignore a state whose znode has a lower version than they know, which cannot be asked for. So the version is
// raised generously, and more if the leader still has an older epoch after it has accepted the new one. That also happens without a
// restore, if a tool has copied the znode, and then no Java consumer can read the partition.

const (
	// maxRaised is how often this controller raises the epoch of one partition because brokers are ahead. More attempts would mean that
	// something else writes it.
	maxRaised = 4
	// maxEpochsAsked is how many partitions are measured at a time. The others are reported again.
	maxEpochsAsked = 1000
	epochsWait     = 10_000 // how long a measurement waits for the brokers' responses, in milliseconds
)

// NewerEpochs is the partitions for which brokers know a newer leader epoch than ZooKeeper.
type NewerEpochs struct {
	base
	asked  map[partition.ID]struct{} // the partitions whose replicas are being measured
	raised map[partition.ID]int
	// firstDenials has the epochs with which leaders have said once that they do not lead, or have a newer state. They can say so, too, before
	// they have received their first state.
	firstDenials map[partition.ID]denial
	// ahead has the partitions of which a replica has ignored a new epoch. It does so only once, so they are kept until they are raised. The
	// value is how often they were measured.
	ahead      map[partition.ID]int
	askAheadAt api.Millis // when they are measured next
	followers  followerCheck
}

// denial is a leader's first answer that contradicts the state of a leader epoch.
type denial struct {
	epoch epoch.Leader
	at    api.Millis
}

// secondDenialAfter is how long after a leader's first denial a second one counts as proof.
const secondDenialAfter api.Millis = 1_000

// A partition in ahead is measured every askAheadEvery, at most maxAskAhead times.
const (
	askAheadEvery api.Millis = 1_000
	maxAskAhead   int        = 60
)

func (ne *NewerEpochs) Reset(env *Env) {
	*ne = NewerEpochs{base: base{env: env}, asked: map[partition.ID]struct{}{}, raised: map[partition.ID]int{},
		firstDenials: map[partition.ID]denial{}, ahead: map[partition.ID]int{}}
}

func (ne *NewerEpochs) ForgetPartition(id partition.ID, _ *cluster.Partition) {
	delete(ne.asked, id)
	delete(ne.raised, id)
	delete(ne.firstDenials, id)
	delete(ne.ahead, id)
}

// StateApplied counts an election above the epoch of the replicas' records as an attempt, because brokers may ignore its version.
func (ne *NewerEpochs) StateApplied(c *kernel.Change) {
	if c.Above > c.From.LeaderEpoch && ne.raised[c.ID] == 0 {
		ne.raised[c.ID] = 1
	}
}

// unchanged returns the partition if its state is still the one that a broker was asked about, and may be written.
func (ne *NewerEpochs) unchanged(id partition.ID, leader int32, at epoch.Leader) *cluster.Partition {
	t := ne.env.Image.Topic(id.Topic)
	p := t.Partition(id.Number)
	if p == nil || !p.Known || p.StateError() != "" || t.Held != "" || p.State.Leader != leader || p.State.LeaderEpoch != at ||
		ne.env.Scheduler.ChangeOf(p) != nil {
		return nil
	}
	return p
}

// EpochKnown handles a replica that has ignored a new leader epoch. Without topic ids, a follower may have that epoch from an earlier topic
// of the same name, whose log must not win.
func (ne *NewerEpochs) EpochKnown(f outbox.EpochKnown) {
	broker, id := f.Broker, f.ID
	// A late answer says nothing about the raised epoch. A second election would replace a leader that may already acknowledge writes alone.
	if f.Late && ne.raised[id] > 0 {
		return
	}
	t := ne.env.Image.Topic(id.Topic)
	if t.ID.IsZero() && t.Partition(id.Number).State.Leader != broker {
		return
	}
	ne.noteAhead(id)
}

// noteAhead has a partition measured and raised, because a replica knows a newer state than ZooKeeper.
func (ne *NewerEpochs) noteAhead(id partition.ID) {
	if _, isAhead := ne.ahead[id]; !isAhead {
		ne.ahead[id], ne.askAheadAt = 0, 0
	}
}

// LeaderIsAhead handles a leader that has asked to change a state which is newer than ZooKeeper's. If only ISR changes were lost, nothing
// else shows that, because the leader epochs are equal. It has to repeat the request, because a single one may be for a deleted topic.
func (ne *NewerEpochs) LeaderIsAhead(id partition.ID, broker int32) {
	s := ne.env.Image.Partition(id).State
	if s.Leader == broker && !ne.env.StateRewrites.HasLastState(id) && ne.contradictsStill(api.FencedLeader{ID: id, Epoch: s.LeaderEpoch}) {
		ne.noteAhead(id)
	}
}

// AnswerCalls measures the partitions of which a replica is ahead of ZooKeeper. It answers no call, and only uses the end of the step: a
// leader with an old log may be accepting writes, so a tick would be late. Each partition is asked a limited number of times.
func (ne *NewerEpochs) AnswerCalls() {
	ne.checkFollowers()
	if len(ne.ahead) == 0 || ne.env.Now < ne.askAheadAt {
		return
	}
	ne.askAheadAt = ne.env.Now + askAheadEvery
	byLeader := map[int32][]api.FencedLeader{}
	for _, id := range ordered.KeysFunc(ne.ahead, partition.Compare) {
		switch s := ne.env.Image.Partition(id).State; {
		case s.Leader == isr.NoLeader || ne.ahead[id] >= maxAskAhead || ne.raised[id] >= maxRaised:
			delete(ne.ahead, id) // without a leader, the election compares the logs
		case ne.mayAsk(id, s.Leader, s.LeaderEpoch):
			ne.ahead[id]++
			ne.asked[id] = struct{}{}
			byLeader[s.Leader] = append(byLeader[s.Leader], api.FencedLeader{ID: id, Epoch: s.LeaderEpoch})
		}
	}
	for _, leader := range ordered.Keys(byLeader) {
		ne.ask(leader, byLeader[leader])
	}
}

// mayAsk reports whether a partition still has a leader and an epoch, is not being measured, and is within the limits.
func (ne *NewerEpochs) mayAsk(id partition.ID, leader int32, at epoch.Leader) bool {
	_, asked := ne.asked[id]
	return ne.unchanged(id, leader, at) != nil && !asked && len(ne.asked) < maxEpochsAsked && ne.raised[id] < maxRaised
}

// LeadersFenced handles leaders that reject the leader epoch that ZooKeeper has. It only has their replicas asked, and skips each rejection
// that a state on its way can explain: a working partition must not lose its leader on a guess.
func (ne *NewerEpochs) LeadersFenced(e api.LeadersFenced) {
	var some []api.FencedLeader
	for _, f := range e.Partitions {
		if !ne.mayAsk(f.ID, e.Broker, f.Epoch) {
			continue
		}
		p := ne.env.Image.Partition(f.ID)
		// AllUpToDate leaves out a leader without a connection.
		confirmed := ne.env.Outbox.UpToDate(e.Broker, p.Slot()) && ne.env.Outbox.AllUpToDate(p)
		if (f.Unknown || f.Follows) && !confirmed {
			continue // usually the new epoch is on its way
		}
		if (f.Follows || f.Unknown && ne.raised[f.ID] == 0) && !ne.contradictsStill(f) {
			continue
		}
		ne.asked[f.ID] = struct{}{}
		some = append(some, f)
	}
	ne.ask(e.Broker, some)
}

// ask asks the replicas of one leader's partitions for the newest leader epoch that they were sent. The caller has put them into asked, and
// each answer takes its partition out again. The contradicted ones share one alarm, and begin the check of all followers.
func (ne *NewerEpochs) ask(leader int32, some []api.FencedLeader) {
	if len(some) == 0 {
		return
	}
	asked := map[int32][]api.AskedLog{}
	for _, f := range some {
		for _, b := range ne.env.Image.Partition(f.ID).VisibleAssignment().Replicas {
			asked[b] = append(asked[b], api.AskedLog{ID: f.ID, Epoch: math.MaxInt32})
		}
	}
	ne.env.Measurements.Measure(ne.env.Measurements.AsksOf(asked), epochsWait, func(got []api.MeasuredLog) {
		var contradicted logs.Count
		byPartition := kernel.LogsByPartition(got)
		for _, f := range some {
			if delete(ne.asked, f.ID); ne.answered(leader, f, byPartition[f.ID]) {
				contradicted.Add(f.ID)
			}
		}
		if contradicted.N > 0 {
			ne.beginFollowerCheck()
			ne.env.Note(api.Note{Kind: api.NoteAlarm, Broker: leader,
				Text: "brokers know newer leader epochs than ZooKeeper, as after restoring it " +
					"from an older copy: the logs of " + contradicted.String() + " are compared"})
		}
	})
}

// answered handles the answers about a partition, and reports whether it loses its leader. It does if a replica has contradicted the state.
// If the leader has only ignored the version, the same state is written with a higher one. Answers about a state that has changed since the
// question count for nothing.
func (ne *NewerEpochs) answered(leader int32, f api.FencedLeader, answers []api.MeasuredLog) bool {
	var newest epoch.Leader
	ignoresVersion := f.Unknown
	for _, l := range answers {
		newest = max(newest, l.Sent)
		if l.Broker == leader && l.WasSent && l.Sent == f.Epoch {
			ignoresVersion = false // it was asked before the epoch had arrived
		}
	}
	_, isAhead := ne.ahead[f.ID]
	p, contradicted := ne.unchanged(f.ID, leader, f.Epoch), isAhead || f.Follows || newest > f.Epoch
	if p == nil || newest >= math.MaxInt32-1 || !contradicted && !ignoresVersion {
		return false
	}
	if contradicted {
		ne.env.LogComparisons.Contradicted(f.ID, p, newest)
	} else {
		next := *p
		next.State.PartitionEpoch += VersionsAhead(0, ne.raised[f.ID])
		ne.env.StateRewrites.KeepLastState(f.ID, &next)
	}
	delete(ne.ahead, f.ID)
	ne.raised[f.ID]++
	ne.env.Scheduler.RecheckFirst(f.ID)
	return contradicted
}

// contradictsStill notes that a leader contradicts its state, and reports whether it has done so in the same epoch at least
// secondDenialAfter ago.
func (ne *NewerEpochs) contradictsStill(f api.FencedLeader) bool {
	first, denied := ne.firstDenials[f.ID]
	if !denied || first.epoch != f.Epoch {
		ne.firstDenials[f.ID] = denial{f.Epoch, ne.env.Now}
		return false
	}
	if ne.env.Now < first.at+secondDenialAfter {
		return false
	}
	delete(ne.firstDenials, f.ID)
	return true
}

// VersionsAhead returns by how much the version of a state znode is raised that brokers have seen that many leader epochs later. Each
// leader epoch comes with a few ISR changes.
func VersionsAhead(epochs epoch.Leader, attempts int) epoch.Partition {
	return epoch.Partition(min(4*int64(epochs)+16, maxVersionsAhead)) << (3 * attempts)
}

// maxVersionsAhead limits the first attempt. The last one adds 512 times as many.
const maxVersionsAhead = 1000

func (ne *NewerEpochs) Verify(v *kernel.Violations) {
	v.Require(len(ne.asked) <= maxEpochsAsked && kernel.InImage(ne.env.Image, ne.asked) && kernel.InImage(ne.env.Image, ne.raised),
		"NewerEpochs has too many partitions, or one that is not in the image")
}

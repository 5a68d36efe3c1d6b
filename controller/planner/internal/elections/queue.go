package elections

import (
	"fmt"
	"slices"

	"baton/cluster/news"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/internal/phrase"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// maxActive limits the partitions whose requested election is active at the same time. A few transactions can write them, so the writes
	// after the failure of a broker do not wait for 50,000 preferred-leader elections. See roomFor.
	maxActive = 2_000
	// maxChecked limits the partitions in the queues of elections that one step checks.
	maxChecked = 5_000
	// electionTimeout is the time after which a requested election fails. A call with a shorter time-out is answered before.
	electionTimeout api.Millis = 30_000
)

// election is a request to elect leaders for a set of partitions. Only some are active (roomFor). When one has a result, the next
// one of the queue follows.
type election struct {
	kind        api.ElectionType
	named       *api.Candidate // the requested leader, nil: the kind determines it
	cause       string
	asker       api.Asked
	queue       []partition.ID // partitions that are not active yet
	active      int            // the number of active partitions
	undelivered []partition.ID // partitions with a new leader that some brokers may not know yet
	lastElected api.Millis     // when the last leader was elected
	expires     api.Millis     // when the partitions without a result fail

	token    uint64 // the token of the call that requested the election, 0 if no call did
	asked    []partition.ID
	all      bool
	deadline api.Millis
	hurryAt  api.Millis // see Context.HurryAt
	hurries  bool       // hurryAt has passed
	answered bool
	results  map[partition.ID]*kernel.Rejection // the results so far, nil for partitions with a new leader

	reread map[partition.ID]bool // partitions whose state was read again for the election

	elected, unneeded, failed int

	endsDemotion bool // it waits until ZooKeeper has the end of a demotion
	automatic    bool // it belongs to the auto leader rebalance, which has a pace
	large        bool // it elects more preferred leaders than a first portion has
	twoEpochs    bool // each new leader gets a second leader epoch at once, so that producers do not wait for the replaced leader

	strategy partition.Strategy // the strategy of the last change that the election made
	reason   string             // the result of ChangeReason for this strategy

	done func() // called when all partitions have a result; may be nil
}

// ChangeReason returns the reason for a change by the election. It keeps the last one, because nearly all changes have the same.
func (e *election) ChangeReason(s partition.Strategy) string {
	if e.strategy != s {
		e.strategy, e.reason = s, fmt.Sprintf("%s (%s)", s, e.cause)
	}
	return e.reason
}

// electsPreferred reports whether the election is for preferred leaders. Then only the partition's present leader matters.
func (e *election) electsPreferred() bool { return e.kind == api.Preferred && e.named == nil }

func (e *election) open() bool { return len(e.queue)+e.active > 0 }

func (le *LeaderElections) startElection(e *election) {
	e.expires, e.asker.Cause = max(e.deadline, le.env.Now+electionTimeout), e.cause
	e.large = e.electsPreferred() && len(e.queue) > kernel.FirstPortion
	le.elections = append(le.elections, e)
}

// SkipsPortions reports whether a small election is active for a partition, or one whose client would otherwise give up. Its changes then
// wait for no portion (kernel.Pace), whichever request comes first.
func (le *LeaderElections) SkipsPortions(id partition.ID) bool {
	return slices.ContainsFunc(le.work.Of(id).elections, func(e *election) bool { return e.hurries || !e.large && !e.automatic })
}

// ElectPreferred elects the preferred leaders of a job's partitions, and calls done when each has a result.
func (le *LeaderElections) ElectPreferred(ids []partition.ID, asked api.Asked, done func()) {
	le.startElection(&election{kind: api.Preferred, cause: asked.Cause, asker: asked, queue: ids, twoEpochs: true, done: done})
}

// ActivateElections takes partitions from the queues of the elections, up to the limit, and has them decided. Elections of calls go first,
// because their clients wait. One step looks at maxChecked partitions at most, and RequestNextStep asks for the next one.
func (le *LeaderElections) ActivateElections() {
	looks := maxChecked
	for _, calls := range []bool{true, false} {
		for _, e := range le.elections {
			if (e.token != 0) != calls {
				continue
			}
			for ; looks > 0 && le.mayGoOn(e); looks-- {
				id := e.queue[0]
				e.queue = e.queue[1:]
				if e.automatic && !le.stillRebalances(id) || le.settleAtOnce(e, id) {
					continue
				}
				le.activate(id, e)
				le.env.Scheduler.Recheck(id)
			}
		}
	}
}

// mayGoOn reports whether an election has a next partition that may become active now.
func (le *LeaderElections) mayGoOn(e *election) bool {
	return len(e.queue) > 0 && le.roomFor(e) > 0 && !e.endsDemotion && le.paceAllows(e)
}

// roomFor returns how many more partitions may be active. Large elections have a limit of their own, because their partitions stay active
// while they wait for a portion (kernel.Pace), and other elections must not wait behind them. One that hurries has none, or the
// partitions that wait for a silent broker would keep those of all other brokers out until its time-out.
func (le *LeaderElections) roomFor(e *election) int {
	if e.large && e.hurries {
		return maxActive
	}
	if e.large {
		return maxActive - le.active.large
	}
	return maxActive - le.active.others
}

// activeCounts has the sums of the active partitions of elections.
type activeCounts struct {
	large, others int
	notPreferred  int // those of the others that are not for preferred leaders
}

func (c *activeCounts) add(e *election, n int) {
	if e.large {
		c.large += n
	} else {
		c.others += n
	}
	if !e.electsPreferred() {
		c.notPreferred += n
	}
}

// activate makes the election of a partition active. The partition's list and both counts have to change together, as in deactivate.
func (le *LeaderElections) activate(id partition.ID, e *election) {
	w := le.work.Add(id)
	w.elections = append(w.elections, e)
	e.active++
	le.active.add(e, 1)
	if e.automatic {
		le.balance.pace.Take()
	}
	e.expires = max(e.expires, le.env.Now+electionTimeout) // the time-out is for each partition, because the pace may be slow
}

// deactivate removes a partition from the active ones. It reports whether it was active.
func (le *LeaderElections) deactivate(id partition.ID, e *election) bool {
	w := le.work.Of(id)
	i := slices.Index(w.elections, e)
	if i < 0 {
		return false
	}
	w.elections = slices.Delete(w.elections, i, i+1)
	e.active--
	le.active.add(e, -1)
	return true
}

// RequestNextStep requests another step if more partitions can be activated, because an election without a write is not followed by an
// event.
func (le *LeaderElections) RequestNextStep() {
	le.env.Plan.Again = le.env.Plan.Again || slices.ContainsFunc(le.elections, le.mayGoOn)
}

// settleAtOnce settles a partition that has the right leader already, or for which no election is possible. It reports whether it did. A
// partition whose state is being written does not count as having the right leader, because the write may change that.
func (le *LeaderElections) settleAtOnce(e *election, id partition.ID) bool {
	p := le.env.Image.Partition(id)
	if why := le.notElectable(e, id); why != nil {
		le.settleElection(e, id, why)
		return true
	}
	if le.env.Scheduler.ChangeOf(p) == nil && le.notNeeded(e, p) {
		le.settleElection(e, id, &kernel.Rejection{Code: kerr.ElectionNotNeeded, Text: ""})
		return true
	}
	return false
}

// Elected follows the write of a leader that an election has asked for. A small election that a client requests raises the leader epoch
// once, as Kafka's controller does. In a large one, the replaced leaders would nearly always fetch before their successors are ready.
func (le *LeaderElections) Elected(c *kernel.Change) {
	e := Of(c)
	if e.twoEpochs || e.large {
		le.env.Scheduler.NeedSecondEpoch(c)
	}
	le.settleActive(c.ID, e, nil)
}

// settleActive sets the result of an active partition; nil: it has a new leader.
func (le *LeaderElections) settleActive(id partition.ID, e *election, why *kernel.Rejection) {
	if le.deactivate(id, e) { // false after a time-out
		le.settleElection(e, id, why)
	}
}

// settleElection counts the result of a partition that is not active, and keeps it for the reply. why is nil if it has a new leader.
func (le *LeaderElections) settleElection(e *election, id partition.ID, why *kernel.Rejection) {
	if e.token != 0 {
		e.results[id] = why
	}
	switch {
	case why == nil:
		e.elected++
		e.undelivered, e.lastElected = append(e.undelivered, id), le.env.Now
	case why.Code == kerr.ElectionNotNeeded:
		e.unneeded++
	default:
		e.failed++
		le.env.Note(api.Note{Kind: api.NoteNoElection, Partition: id, Broker: -1,
			Text: fmt.Sprintf("%v: election failed (%s): %s", id, e.cause, why.Text)})
	}
}

// timeOut ends an election. Its partitions without a result fail. No partition may keep it as an active election, or a later decision would
// still carry it out.
func (le *LeaderElections) timeOut(e *election) {
	le.env.Note(api.Note{Kind: api.NoteNoElection, Broker: -1,
		Text: fmt.Sprintf("election of %d partitions timed out after %d s (%s)", len(e.queue)+e.active, electionTimeout/1000, e.cause)})
	e.failed += len(e.queue) + e.active
	e.queue = nil
	for id := range le.work.All {
		for le.deactivate(id, e) { //nolint:revive // there may be several
		}
	}
}

// noteResult notes the numbers of elected and other partitions.
func (le *LeaderElections) noteResult(e *election) {
	if e.elected+e.unneeded+e.failed == 0 {
		return // a rebalance without anything to do
	}
	kind := "preferred"
	switch {
	case e.kind == api.Unclean:
		kind = "unclean"
	case e.named != nil:
		kind = "chosen"
	}
	about := &news.About{}
	if e.failed == 0 { // the decisions say the same
		about.Cause = e.cause
	}
	le.env.Note(api.Note{Kind: api.NoteElections, Broker: -1, About: about,
		Text: fmt.Sprintf("%s election (%s): %s elected, %d not needed, %d failed",
			kind, e.cause, phrase.Count(e.elected, "partition"), e.unneeded, e.failed)})
}

// The causes of requested elections, for messages and the journal. If the client or operator is known, " by " and its name follow.
const (
	causeCall    = "requested with ElectLeaders"
	causeNamed   = "requested with baton elect"
	causeZnode   = "requested in /admin/preferred_replica_election"
	causeBalance = "auto leader rebalance"
)

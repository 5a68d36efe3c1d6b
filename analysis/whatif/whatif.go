package whatif

import (
	"fmt"
	"maps"
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/internal/phrase"
	"baton/partition"
	"baton/partition/unclean"
)

// Effect is a change of a partition. JSON output has these values, so they do not change.
type Effect string

// The effects, worst first.
const (
	// Loss: an unclean election: the new leader is not in the ISR.
	Loss Effect = "unclean election"
	// Offline: the partition loses its leader and gets no other.
	Offline Effect = "offline"
	// UnderMinISR: the ISR becomes smaller than min.insync.replicas, so writes with acks=all fail.
	UnderMinISR Effect = "under min ISR"
	// Thinner: the ISR was smaller than min.insync.replicas, and shrinks further.
	Thinner Effect = "further under min ISR"
	// Moves: another replica becomes leader.
	Moves Effect = "leader moves"
	// Led: an offline partition gets a leader.
	Led Effect = "led again"
	// Shrinks: the ISR shrinks, the leader stays.
	Shrinks Effect = "ISR shrinks"
	// Changes is anything else, for example a new leader epoch.
	Changes Effect = "changes"
)

var severity = [...]Effect{Loss, Offline, UnderMinISR, Thinner, Moves, Led, Shrinks, Changes}

// Leadership is a partition's leader and ISR.
type Leadership struct {
	Leader int32   `json:"leader"` // -1: none
	Epoch  int32   `json:"leaderEpoch"`
	ISR    []int32 `json:"isr"`
}

// Change is a partition that changes.
type Change struct {
	ID       partition.ID            `json:"-"`
	Topic    string                  `json:"topic"`
	Number   int32                   `json:"partition"`
	Replicas []int32                 `json:"replicas"`
	Effects  []Effect                `json:"effects"` // worst first
	Before   Leadership              `json:"before"`
	After    Leadership              `json:"after"`
	MinISR   snapshot.Setting[int32] `json:"min.insync.replicas"`
	Strategy partition.Strategy      `json:"strategy"`
	Why      string                  `json:"why"`
}

// Has reports whether the change has an effect.
func (c *Change) Has(e Effect) bool { return slices.Contains(c.Effects, e) }

// Gain is the number of leaders on a broker, before and after.
type Gain struct {
	Broker int32 `json:"broker"`
	Before int   `json:"before"`
	After  int   `json:"after"`
}

// Totals are the numbers of partitions by effect. A partition can have several effects.
type Totals struct {
	Loss    int `json:"uncleanElections"`
	Offline int `json:"offline"`
	Under   int `json:"underMinIsr"`
	Thinner int `json:"furtherUnderMinIsr"`
	Moves   int `json:"leaderMoves"`
	Led     int `json:"ledAgain"`
	Shrinks int `json:"isrShrinks"`
	// Partitions that were in this state before and stay in it.
	StillOffline int `json:"stillOffline"`
	StillUnder   int `json:"stillUnderMinIsr"`
}

// of returns the number for an effect, nil if it has none.
func (t *Totals) of(e Effect) *int {
	return [...]*int{&t.Loss, &t.Offline, &t.Under, &t.Thinner, &t.Moves, &t.Led, &t.Shrinks, nil}[slices.Index(severity[:], e)]
}

// Result is the result of a simulation.
type Result struct {
	Failed     []int32  `json:"failed"`
	Unclean    bool     `json:"uncleanAllowed"` // unclean.leader.election.enable=true was assumed for all topics
	Partitions int      `json:"partitions"`     // in the simulation
	Totals     Totals   `json:"totals"`
	Leaders    []Gain   `json:"leaders"`       // brokers whose number of leaders changes, by id
	Changes    []Change `json:"changes"`       // worst first, then by topic and number
	Job        string   `json:"job,omitempty"` // what the failure means for the job
	Unlisted   int      `json:"-"`             // changes beyond Options.MaxChanges
}

// Fail simulates the simultaneous failure of brokers.
func Fail(doc *snapshot.Document, failed []int32, opts Options) (*Result, error) {
	if err := doc.CheckPredictable(); err != nil {
		return nil, err
	}
	if err := checkBrokerIDs(doc, failed); err != nil {
		return nil, err
	}
	listed := func(_ Effect, before int) bool { return opts.MaxChanges == nil || before < *opts.MaxChanges }
	r, err := simulate(doc, opts, listed, func(w *World) error { return w.Fail(failed...) })
	if err != nil {
		return nil, err
	}
	if most := opts.MaxChanges; most != nil && len(r.Changes) > *most {
		r.Changes, r.Unlisted = r.Changes[:*most], r.Unlisted+len(r.Changes)-*most
	}
	r.Failed, r.Unclean, r.Job = failed, opts.Unclean, jobWithout(doc, failed)
	return r, nil
}

// UnknownBrokerError is returned for a broker id that the snapshot does not have.
type UnknownBrokerError struct{ ID int32 }

func (e *UnknownBrokerError) Error() string {
	return fmt.Sprintf("unknown broker %d: not registered, and without replicas", e.ID)
}

func checkBrokerIDs(doc *snapshot.Document, ids []int32) error {
	for _, id := range ids {
		if o := doc.Omitted; o != nil && !slices.Contains(o.Stopping, id) {
			return fmt.Errorf("the snapshot lacks partitions of broker %d, because it was made for %s", id, phrase.Brokers(o.Stopping))
		}
		if !isRegistered(doc, id) && doc.OfflineBroker(id) == nil {
			return &UnknownBrokerError{id}
		}
	}
	return nil
}

func isRegistered(doc *snapshot.Document, id int32) bool {
	return doc.Broker(id) != nil || doc.BrokerState(id).Is(brokerstate.Unreadable)
}

// leaderChanges lists the brokers whose number of leaders changes, by id. A gain can be negative.
func leaderChanges(before, gains map[int32]int) []Gain {
	out := []Gain{}
	for _, id := range slices.Sorted(maps.Keys(gains)) {
		if id >= 0 && gains[id] != 0 {
			out = append(out, Gain{Broker: id, Before: before[id], After: before[id] + gains[id]})
		}
	}
	return out
}

func (w *World) change(t *snapshot.Topic, p *snapshot.Partition) Change {
	id := partition.ID{Topic: t.Name, Number: p.Number}
	c := Change{ID: id, Topic: t.Name, Number: p.Number, Replicas: p.Replicas, MinISR: t.MinISR, Strategy: w.lastStrategy[id],
		Before: Leadership{Leader: p.Leader, Epoch: p.LeaderEpoch, ISR: p.ISR}, After: leadership(w.Partition(id))}
	add := func(e Effect, so bool) {
		if so {
			c.Effects = append(c.Effects, e)
		}
	}
	wasLed, led := w.doc.LeaderOnline(p), w.Led(id)
	needed := w.doc.NeededISR(t, p)
	wasUnder, under := len(p.ISR) < needed, len(c.After.ISR) < needed
	add(Loss, c.Strategy == partition.Unclean)
	add(Offline, wasLed && !led)
	add(UnderMinISR, !p.New && !wasUnder && under)
	add(Thinner, !p.New && wasUnder && len(c.After.ISR) < len(p.ISR))
	add(Moves, wasLed && led && c.After.Leader != p.Leader)
	add(Led, !wasLed && led)
	add(Shrinks, len(c.Effects) == 0 && len(c.After.ISR) < len(p.ISR))
	add(Changes, len(c.Effects) == 0 && c.After.Epoch != p.LeaderEpoch)
	return c
}

func (r *Result) count(w *World, t *snapshot.Topic, p *snapshot.Partition, c *Change) {
	for _, e := range c.Effects {
		if n := r.Totals.of(e); n != nil {
			*n++
		}
	}
	if !w.doc.LeaderOnline(p) && !w.Led(c.ID) {
		r.Totals.StillOffline++
	}
	if needed := w.doc.NeededISR(t, p); !p.New && len(p.ISR) < needed && len(c.After.ISR) < needed {
		r.Totals.StillUnder++
	}
}

// reason describes why the partition changes.
func (w *World) reason(t *snapshot.Topic, p *snapshot.Partition, c *Change) string {
	switch {
	case t.Held != "":
		return "no leader is elected: " + t.Held
	case p.Unreadable != "":
		return "no leader is elected: its state znode is invalid"
	case c.Has(Moves) && !c.Has(Loss) && partition.Gaps(p.Gaps).Has(c.After.Leader):
		return fmt.Sprintf("no complete replica of the ISR %v is online; %d lacks its oldest records, which are lost",
			c.Before.ISR, c.After.Leader)
	}
	switch c.Strategy {
	case partition.Unclean:
		if w.strategy(t).Measures() {
			return fmt.Sprintf("no replica of the ISR %v is online; %d is the only online replica of %v, and becomes leader after its log is measured (%s)",
				c.Before.ISR, c.After.Leader, p.Replicas, w.allowedBy(t))
		}
		return fmt.Sprintf("no replica of the ISR %v is online; %d is the first online replica of %v, and unclean election is on (%s)",
			c.Before.ISR, c.After.Leader, p.Replicas, w.allowedBy(t))
	case partition.Leaderless:
		return "no replica of the ISR " + fmt.Sprint(c.Before.ISR) + " is online; " + w.onlineOutsideISR(c.ID, t, p, c.After.ISR)
	case partition.OfflineElection, partition.ControlledShutdown:
		return fmt.Sprintf("%d is the first online replica of %v in the ISR %v", c.After.Leader, p.Replicas, c.Before.ISR)
	case partition.Drained:
		return fmt.Sprintf("%d is drained, and %d is the next in-sync replica", c.Before.Leader, c.After.Leader)
	case partition.Shrink:
		removed := slices.DeleteFunc(slices.Clone(c.Before.ISR), func(id int32) bool { return slices.Contains(c.After.ISR, id) })
		return fmt.Sprintf("%d stays leader without %s", c.After.Leader, phrase.IDs(removed))
	case partition.Initial:
		return "new partition: the first online replica becomes leader"
	case partition.Reassign:
		return "its reassignment continues"
	}
	return string(c.Strategy)
}

func (w *World) allowedBy(t *snapshot.Topic) string {
	if w.opts.Unclean {
		return "--unclean"
	}
	if t.Recovery != nil {
		return fmt.Sprintf("unclean.recovery.strategy=%s, %s", t.Recovery.Value, t.Recovery.From)
	}
	return string(t.Unclean.From)
}

// strategy is the topic's unclean.recovery.strategy in the simulation.
func (w *World) strategy(t *snapshot.Topic) unclean.Strategy {
	if t.Recovery == nil || w.opts.Unclean {
		return unclean.None
	}
	return unclean.Strategy(t.Recovery.Value)
}

// onlineOutsideISR describes the online replicas that cannot become leader.
func (w *World) onlineOutsideISR(id partition.ID, t *snapshot.Topic, p *snapshot.Partition, isr []int32) string {
	var live []int32
	for _, b := range p.Replicas {
		if s := w.ReplicaStatus(id, b); !slices.Contains(isr, b) && (s == partition.Alive || s == partition.Restarted) {
			live = append(live, b)
		}
	}
	if len(live) == 0 {
		return "no other replica is online"
	}
	if s := w.strategy(t); s.Measures() {
		then := "their logs are measured, and the one that loses the fewest records becomes leader"
		if s == unclean.WaitThenTakeLongest {
			then = fmt.Sprintf("after waiting %d min for the ISR, %s", w.doc.Static.RecoveryWaitMS/60_000, then)
		}
		return fmt.Sprintf("online, but not in sync: %s; %s (%s)", phrase.IDs(live), then, w.allowedBy(t))
	}
	why := "unclean election is off (" + string(t.Unclean.From) + ")"
	if t.Unclean.Unreadable != "" {
		why = "unclean.leader.election.enable cannot be read: " + t.Unclean.Unreadable
	}
	return fmt.Sprintf("online, but not in sync: %s; %s", phrase.IDs(live), why)
}

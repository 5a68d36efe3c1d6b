// Package zkhistory records the state of a cluster from the transactions of an embedded ZooKeeper. It shares no code with the controller,
// parses the znodes itself, and checks invariants after each transaction (check.go, jobs.go, throttles.go).
package zkhistory

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

// NoLeader means that a partition has no leader, or the cluster no active controller.
const NoLeader = -1

// State is the content of a partition's state znode.
type State struct {
	Leader          int32   `json:"leader"`
	LeaderEpoch     int32   `json:"leader_epoch"`
	ISR             []int32 `json:"isr"`
	ControllerEpoch int32   `json:"controller_epoch"`
	Version         int32   `json:"-"` // of the znode
	// LostRecords: all members of ISR have lost records, so the znode has an empty ISR. The members are in Baton's own key.
	LostRecords bool `json:"-"`

	// Damaged are the in-sync replicas that Baton has taken out of ISR, because they have lost records.
	Damaged []int32 `json:"-"`
	// Committed is the high watermark that Baton has stored in a state without a leader, and CommittedIn its leader epoch.
	Committed        int64 `json:"-"`
	CommittedIn      int32 `json:"-"`
	HasHighWatermark bool  `json:"-"`

	// ByLeader: the partition's leader has written the state.
	ByLeader bool `json:"-"`

	// ElectsCopy: the leader is a copy of a job, and was never in the ISR before this state.
	ElectsCopy bool `json:"-"`

	// Led is when the last state with a leader was written.
	Led time.Time `json:"-"`

	written time.Time
	// restored: an operator has restored an older state, and no later one has a leader in an epoch above all that brokers may know. The
	// brokers' logs decide who leads next, not this ISR.
	restored    bool
	newestEpoch int32 // the highest leader epoch that the partition has had
}

// Partition is a partition with its assignment and state.
type Partition struct {
	ID       partition.ID
	Replicas []int32
	// Adding and Removing are the replicas of a reassignment in progress.
	Adding, Removing []int32
	State            State
	Known            bool // it has a state
}

// IsRestored reports whether brokers may know a newer leader epoch, because an operator has restored an older state.
func (s State) IsRestored() bool { return s.restored }

// Led reports whether the partition has a leader.
func (p Partition) Led() bool { return p.Known && p.State.Leader != NoLeader }

// Broker is a broker's registration.
type Broker struct {
	Epoch   int64 // czxid of the registration
	Session int64
	Version int32 // of the registration; increases when the broker rewrites it
	Since   time.Time
}

// Role is the content of /controller and /controller_epoch.
type Role struct {
	Holder  int32 // NoLeader: /controller does not exist
	Session int64 // the owner of /controller
	Epoch   int32
	Version int32 // of /controller_epoch
	Claimer int64 // the session that last incremented the epoch
	Baton   bool  // the holder is a Baton
}

// Event is a change of a registration or of /controller.
type Event struct {
	Kind   Kind
	Broker int32 // the registered, expired or claiming broker or Baton
	Epoch  int32 // the controller epoch of a claim
}

// Kind of an Event.
type Kind int

// The kinds.
const (
	Registered Kind = iota
	Unregistered
	Claimed
	Released
)

// History is safe for concurrent use. Pass Apply as simzk.Options.OnTxn.
type History struct {
	// OnEvent is called for each Event. Set it before the first transaction. It must not block.
	OnEvent func(Event)
	// Record says what has happened to the brokers. It may be nil. Set it before the first transaction.
	Record *judge.Record
	// Crashed reports whether the process of a broker has ended, and the next one has not registered yet. It is not in sync then, although
	// the ISR may still have it. Crashed and Apart are for worlds without a Record, and may be nil.
	Crashed func(broker int32) bool
	// OnState is called for each state that is written while a Baton is active. Set it before the first transaction. It must not call
	// methods of History.
	OnState func(partition.ID, State)
	// Apart reports whether a controller cannot send requests to a broker.
	Apart func(controller, broker int32) bool
	// Refused reports whether the host of a Baton has refused connections of another one. Set it before the first transaction.
	Refused func(baton int32) bool

	mu              sync.Mutex
	changed         chan struct{} // closed and replaced at each transaction
	zxid            int64
	states          map[partition.ID]State
	replicas        map[partition.ID][]int32
	brokers         map[int32]Broker
	members         map[string]int64 // the sessions of the children of /baton/members, by path
	role            Role
	unclean         map[partition.ID]bool
	leadersWriteISR bool
	fenced          bool
	restoring       bool
	wasRestored     bool
	claims          map[int32]int64 // session of the claim, by controller epoch
	ended           map[int64]bool  // expired sessions
	violations      []string
	writes          int
	operations      operations
	questions       questions
	sentStates      sentStates
	jobs            jobs
}

// New returns the history of an empty cluster.
func New() *History {
	return &History{questions: questions{},
		changed: make(chan struct{}), states: map[partition.ID]State{}, replicas: map[partition.ID][]int32{},
		brokers: map[int32]Broker{}, role: Role{Holder: NoLeader}, claims: map[int32]int64{}, ended: map[int64]bool{},
		unclean: map[partition.ID]bool{},
		members: map[string]int64{}, operations: newOperations(), sentStates: newSentStates(), jobs: newJobs()}
}

// Apply processes a transaction.
func (h *History) Apply(x *simzk.Txn) {
	h.mu.Lock()
	var events []Event
	h.zxid = x.Zxid
	before := h.role
	if x.Op == jute.OpCloseSession {
		h.ended[x.Session] = true
	}
	if h.fenced && !h.restoring {
		h.checkFence(x)
	}
	for i := range x.Changes {
		h.change(x, &x.Changes[i], &events)
		h.questions.note(&x.Changes[i])
	}
	if h.checkRole(x, before); h.role.Epoch != before.Epoch {
		clear(h.questions) // a question is proof only against the claim during which it was asked
	}
	h.checkDeletions(x)
	if h.role.Epoch != before.Epoch {
		h.claims[h.role.Epoch] = h.role.Claimer
	}
	if h.role.Holder != before.Holder || h.role.Epoch != before.Epoch {
		if h.role.Holder == NoLeader {
			events = append(events, Event{Kind: Released, Broker: before.Holder, Epoch: before.Epoch})
		} else if !h.role.Baton || h.role.Epoch != before.Epoch { // otherwise the Baton waits for a broker to resign
			events = append(events, Event{Kind: Claimed, Broker: h.role.Holder, Epoch: h.role.Epoch})
		}
	}
	close(h.changed)
	h.changed = make(chan struct{})
	h.mu.Unlock()
	if h.OnEvent != nil {
		for _, e := range events {
			h.OnEvent(e)
		}
	}
}

func (h *History) change(x *simzk.Txn, c *simzk.Change, events *[]Event) {
	path, removed := c.Path, c.Op == jute.OpDelete
	if c.Op == jute.OpSetACL {
		return
	}
	if h.jobs.checked {
		h.jobChange(x, c, removed)
	}
	switch {
	case path == "/controller":
		h.controller(x, c, removed)
	case strings.HasPrefix(path, "/baton/members/") && c.Op != jute.OpSetData:
		if h.members[path] = c.Owner; removed {
			delete(h.members, path)
		}
	case path == "/controller_epoch":
		n, _ := strconv.Atoi(string(c.Data))
		h.role.Epoch, h.role.Version = int32(n), c.Version
		if c.Op == jute.OpSetData {
			h.role.Claimer = x.Session
		}
	case strings.HasPrefix(path, "/brokers/ids/"):
		if id, err := strconv.Atoi(path[len("/brokers/ids/"):]); err == nil {
			h.broker(x, c, int32(id), removed, events)
		}
	case strings.HasPrefix(path, "/brokers/topics/"):
		h.topic(x, c, strings.Split(path[len("/brokers/topics/"):], "/"), removed)
	default:
		h.operations.change(c, removed)
	}
}

func (h *History) controller(x *simzk.Txn, c *simzk.Change, removed bool) {
	if removed {
		h.role.Holder, h.role.Session, h.role.Baton = NoLeader, 0, false
		return
	}
	var v struct {
		ID    *int32          `json:"brokerid"`
		Baton json.RawMessage `json:"baton"`
	}
	if json.Unmarshal(c.Data, &v) != nil || v.ID == nil {
		h.violate(x, judge.A, "/controller: %q", c.Data)
		return
	}
	h.role.Holder, h.role.Baton = *v.ID, v.Baton != nil
	if c.Op == jute.OpCreate {
		h.role.Session = c.Owner
	}
}

func (h *History) broker(x *simzk.Txn, c *simzk.Change, id int32, removed bool, events *[]Event) {
	if h.jobs.job != nil && !h.jobs.batons[c.Owner] && !h.jobs.batons[h.brokers[id].Session] {
		h.jobs.throttles.elections = time.Now()
	}
	switch {
	case removed:
		delete(h.brokers, id)
		h.operations.unregistered(id)
		*events = append(*events, Event{Kind: Unregistered, Broker: id})
	case c.Op == jute.OpCreate:
		h.brokers[id] = Broker{Epoch: x.Zxid, Session: c.Owner, Since: time.Now()}
		*events = append(*events, Event{Kind: Registered, Broker: id})
	default:
		b := h.brokers[id]
		b.Version = c.Version
		h.brokers[id] = b
	}
}

// topic processes a change below /brokers/topics. parts is the path: the topic, then partitions, number, state.
func (h *History) topic(x *simzk.Txn, c *simzk.Change, parts []string, removed bool) {
	switch {
	case len(parts) == 1:
		h.assign(x, c, parts[0], removed)
	case len(parts) == 4 && parts[3] == "state":
		n, err := strconv.Atoi(parts[2])
		if err != nil {
			return
		}
		id := partition.ID{Topic: parts[0], Number: int32(n)}
		h.sentStates.state(id, c, h.role.Epoch)
		if removed {
			delete(h.states, id)
			return
		}
		var own struct {
			Baton struct {
				ISR, Damaged []int32
				Committed    *int64 `json:"high_watermark"`
				CommittedIn  int32  `json:"high_watermark_epoch"`
			}
		}
		var s State
		if err := errors.Join(json.Unmarshal(c.Data, &s), json.Unmarshal(c.Data, &own)); err != nil {
			h.violate(x, judge.A, "state of %v: %v", id, err)
			return
		}
		if s.Leader == NoLeader && len(s.ISR) == 0 {
			s.ISR, s.LostRecords = own.Baton.ISR, true
		}
		if s.Damaged = own.Baton.Damaged; own.Baton.Committed != nil {
			s.Committed, s.CommittedIn, s.HasHighWatermark = *own.Baton.Committed, own.Baton.CommittedIn, true
		}
		s.Version, s.written, s.ByLeader = c.Version, time.Now(), h.byLeader(x)
		s.newestEpoch = max(h.states[id].newestEpoch, s.LeaderEpoch)
		s.restored = h.restoring || h.states[id].restored && (s.Leader == NoLeader || s.LeaderEpoch <= h.states[id].newestEpoch)
		if was, known := h.states[id]; s.Leader == NoLeader && known {
			s.Led = was.Led
		} else {
			s.Led = s.written
		}
		s.ElectsCopy = h.isUnfinishedCopy(id, s.Leader)
		h.noteInSync(id, s.ISR)
		if !h.restoring {
			h.checkState(x, id, s)
		}
		if h.OnState != nil && h.role.Baton {
			h.OnState(id, s)
		}
		if h.jobs.checked {
			h.jobs.noteState(id, h.states[id], s)
		}
		h.states[id] = s
		h.writes++
	}
}

// Partitions returns all partitions, sorted.
func (h *History) Partitions() []Partition {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := make([]Partition, 0, len(h.replicas))
	for id, replicas := range h.replicas {
		out = append(out, h.partition(id, replicas))
	}
	slices.SortFunc(out, func(a, b Partition) int { return partition.Compare(a.ID, b.ID) })
	return out
}

// Partition returns a partition. ok is false if it does not exist.
func (h *History) Partition(id partition.ID) (p Partition, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	replicas, ok := h.replicas[id]
	return h.partition(id, replicas), ok
}

func (h *History) partition(id partition.ID, replicas []int32) Partition {
	s, known := h.states[id]
	m := h.operations.reassignments[id]
	return Partition{ID: id, Replicas: replicas, Adding: m.adding, Removing: m.removing, State: s, Known: known}
}

// MemberSession returns the session that has /baton/members/<id>, 0 if there is none.
func (h *History) MemberSession(id int32) int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.members["/baton/members/"+strconv.Itoa(int(id))]
}

// Brokers returns the registered brokers.
func (h *History) Brokers() map[int32]Broker {
	h.mu.Lock()
	defer h.mu.Unlock()
	return maps.Clone(h.brokers)
}

// Role returns the current Role.
func (h *History) Role() Role {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.role
}

// Claimer returns the session that claimed a controller epoch, 0 if none has. over is the reason why this session is no longer the
// active controller, if there is one. After a Baton has consented to a handover, it stays active until another one has claimed.
func (h *History) Claimer(epoch int32) (session int64, over string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	session = h.claims[epoch]
	switch {
	case epoch > h.role.Epoch:
		return session, fmt.Sprintf("the controller epoch is %d", h.role.Epoch)
	case h.ended[session]:
		return session, "its session has expired"
	case epoch == h.role.Epoch && h.role.Session != session:
		return session, "it has deleted /controller"
	}
	return session, ""
}

// Writes returns the number of states written.
func (h *History) Writes() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.writes
}

// Changed returns a channel that is closed at the next transaction.
func (h *History) Changed() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.changed
}

// AllowUnclean sets whether a partition may have an unclean election, after which any replica may lead.
func (h *History) AllowUnclean(id partition.ID, yes bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.unclean[id] = yes
}

// Unclean returns what AllowUnclean has set.
func (h *History) Unclean(id partition.ID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.unclean[id]
}

// DemandFence enables rule 6. The transactions must include their checks, and all controllers must be Batons.
func (h *History) DemandFence() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.fenced = true
}

// LeadersWriteISR disables rule 2, because partition leaders write the ISR themselves, as before AlterPartition.
func (h *History) LeadersWriteISR() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.leadersWriteISR = true
}

// Restoring sets whether an operator restores old states. The rules do not apply to that.
func (h *History) Restoring(yes bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.restoring, h.wasRestored = yes, h.wasRestored || yes
}

// WasRestored reports whether an operator has ever restored old states.
func (h *History) WasRestored() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.wasRestored
}

// Violations returns the broken rules.
func (h *History) Violations() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.violations)
}

func (h *History) violate(x *simzk.Txn, class judge.Class, format string, args ...any) {
	if !h.restoring {
		h.violations = judge.Keep(h.violations, fmt.Sprintf("zxid %d: ", x.Zxid)+class.Sprintf(format, args...))
	}
}

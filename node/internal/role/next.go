package role

import (
	"cmp"
	"fmt"
	"slices"

	"baton/internal/phrase"
	"baton/node/internal/liveness"
	"baton/node/internal/process"
	"baton/node/internal/session"
	"baton/zkstore/znode"
)

// This file decides what the campaign does next. It does no I/O and reads no clock.

// pathHold is the key of the hold in znode.RoleView.Bad.
const pathHold = "/baton/hold"

// step is what the campaign does next.
type step int

const (
	idle             step = iota // do nothing, because the role view has not been read
	wait                         // another controller is active, or claiming is not allowed
	refuse                       // claiming would be unsafe; an operator has to act
	later                        // claim after a delay
	leaveToBroker                // do not take over from a broker, because this Baton has failed as controller
	takeFromBroker               // take over from a broker, if Survey allows it
	takeBack                     // take the role back from a broker, with a back-off: an operator has given it to Baton
	claim                        // claim /controller, replacing its owner if there is one
	keep                         // stay the active controller
	resign                       // the controller role is lost: end the term
	consent                      // allow the requesting Baton to take over
	release                      // this session owns /controller and must not: end the term cleanly and delete the znode
	withdraw                     // the Baton that was allowed to take over is offline: withdraw the consent
	handOverToBetter             // hand over to a Baton that is better connected
	returnToBrokers              // return the role to the brokers, because this Baton cannot work with them
)

// obstacle is a kind of reason why this Baton should not lead.
type obstacle int

const (
	brokerSettings obstacle = iota // the settings of registered brokers do not allow it; no claim is made
	failedTerm                     // its last term failed; it takes the role from no broker by itself
	connections                    // it certainly cannot work with the brokers; it lets others go first
	stuckReplica                   // brokers could not connect to it; it leaves the role with them for a while
	obstacles                      // the number of kinds
)

// ownState is the input of next that is not in ZooKeeper.
type ownState struct {
	id      int32
	session int64
	// former are sessions that have ended: earlier ones of this process, and that of the previous process with its id.
	former []int64
	mode   process.Mode
	seen   bool // the role view has been read in this session, and is watched
	taken  bool // an operator has run `takeover` in this cluster
	force  bool // an operator's `takeover` is running on this process

	whyNotLead [obstacles]string // for each kind, "" if it does not apply
	early      bool              // this Baton may not claim yet: a term has failed, the lease has expired, or the ACLs are not read yet
	unasked    bool              // brokers have not reported their settings or been tested yet, or Survey has just failed
	untested   bool              // no broker has been tested yet
	// leavesFreeRole is true while another controller could still take a role that is free.
	leavesFreeRole bool
	ended          int64 // the session of a controller whose process has ended

	holding bool // this Baton is the active controller
	// finishesElections: it keeps the role for now, although the brokers' settings do not allow that.
	finishesElections bool
	version           int32             // the dataVersion of /controller_epoch of its claim
	raising           int32             // the epoch that its term sets instead of the one of the claim; 0: none
	resting           bool              // the role has just moved because of connections
	transfer          liveness.Transfer // what the active controller should do because of its connections
	// cleared is the hold that the claim deleted. The znodes of a role view are read one after another, so it may still contain the hold.
	cleared *znode.Hold
}

// next decides on the next step. The reason is a text for operators.
func next(v znode.RoleView, s ownState) (step, string) {
	switch {
	case !s.seen:
		return idle, ""
	case s.holding:
		return nextOfActive(v, s)
	}
	todo, why := nextOfStandby(v, s)
	if todo != claim {
		return todo, why
	}
	c := v.Controller
	switch {
	case s.early, c == nil && s.untested && s.leavesFreeRole && !s.force:
		return later, ""
	case c == nil || c.Baton != nil || c.Owner == s.session || s.force:
		return claim, why
	case s.whyNotLead[stuckReplica] != "":
		return wait, "not taking over from " + session.Holder(v) + ": " + s.whyNotLead[stuckReplica]
	case s.whyNotLead[failedTerm] != "" && !s.taken:
		return leaveToBroker, fmt.Sprintf("this Baton failed as controller: %s; `baton takeover` retries", s.whyNotLead[failedTerm])
	case s.unasked, s.resting:
		return later, "" // their replies wake the campaign
	case s.mode != process.Active || s.whyNotLead[failedTerm] != "":
		return takeBack, why
	}
	return takeFromBroker, why
}

// ownsZnode reports whether this session owns /controller. The owner counts, even if the content of the znode was overwritten.
func (s ownState) ownsZnode(v znode.RoleView) bool {
	c := v.Controller
	return c != nil && c.Owner == s.session && (c.BrokerID == s.id || v.Bad[session.PathController] != "")
}

// nextOfActive is next for the active controller.
func nextOfActive(v znode.RoleView, s ownState) (step, string) {
	switch {
	case v.EpochVersion < s.version:
		return keep, "" // the view was read before the claim
	case v.Controller == nil: // this view may be old, as after a long pause
		return resign, "lost the controller role: its znode is gone"
	case !s.ownsZnode(v):
		return resign, "lost the controller role: " + session.Holder(v)
	case s.whyNotLead[brokerSettings] != "" && !s.finishesElections:
		return release, s.whyNotLead[brokerSettings]
	case v.Protection != "":
		return release, v.Protection + "; " + v.ProtectionRemedy()
	case v.EpochVersion == s.version+1 && s.raising != 0 && v.Epoch == s.raising:
		return keep, "" // the term waits for the result of this write
	case v.EpochVersion != s.version:
		return resign, fmt.Sprintf("another controller changed /controller_epoch to %d", v.Epoch)
	case v.Hold != nil && !sameHold(v.Hold, s.cleared) && v.Bad[pathHold] == "":
		return release, heldBy(v.Hold) // it was written during the claim
	case v.Handover != nil && v.Handover.To != s.id && v.Handover.Consent == 0 && session.IsMember(v, v.Handover.To):
		return consent, fmt.Sprintf("Baton %d requests the controller role", v.Handover.To)
	case v.Handover != nil && v.Handover.Consent == v.Epoch && !session.IsMember(v, v.Handover.To):
		return withdraw, fmt.Sprintf("Baton %d is offline", v.Handover.To)
	case s.resting:
		return keep, ""
	case s.transfer.To != 0 && session.IsMember(v, s.transfer.To):
		return handOverToBetter, s.transfer.Why
	case s.transfer.Release:
		return returnToBrokers, s.transfer.Why
	}
	return keep, ""
}

// nextOfStandby is next for a standby. It does not decide whether a claim is delayed. What forbids a claim comes first, so that not even a
// handover or a free role overrides it.
func nextOfStandby(v znode.RoleView, s ownState) (step, string) {
	if todo, why := whyNoClaim(v, s); why != "" {
		if s.ownsZnode(v) {
			return release, why // otherwise no other controller could claim until this session ends
		}
		return todo, why
	}
	if todo, why := nextInHandover(v, s); why != "" {
		return todo, why
	}
	switch s.ownerOf(v) {
	case noOwner:
		if s.whyNotLead[connections] != "" && s.leavesFreeRole && !s.force {
			return wait, "no active controller, but this Baton leaves the role to others: " + s.whyNotLead[connections]
		}
		return claim, "no active controller"
	case thisBaton:
		return claim, "/controller was created by an earlier session of this Baton"
	case sameID:
		return wait, "another process with the id of this Baton holds /controller: " + session.Holder(v)
	case endedBaton:
		return claim, session.Holder(v) + " has failed: it has ended, is silent, or has lost ZooKeeper"
	case otherBaton:
		return wait, session.Holder(v)
	default:
		return nextBesideKafka(v, s)
	}
}

// whyNoClaim returns why a standby must not claim the role, whoever has it, and whether that needs an operator. The reason is empty if
// nothing forbids a claim.
func whyNoClaim(v znode.RoleView, s ownState) (step, string) {
	unsafe, held, owns := cmp.Or(session.WhyUnsafe(v), s.whyNotLead[brokerSettings]), v.Hold != nil && !s.force, s.ownsZnode(v)
	switch {
	case unsafe != "" && (owns || !held || v.Bad[pathHold] != ""): // under a valid hold no claim is wanted, so an obstacle is no alarm
		return refuse, unsafe
	case held:
		return wait, heldBy(v.Hold)
	case s.mode == process.Observe && !s.taken && !s.force && !owns:
		return wait, "controller.mode=observe: this Baton only watches until an operator runs `baton takeover`"
	}
	return idle, ""
}

// nextInHandover decides for a standby while the active Baton has consented to a handover. The reason is empty if there is none, or if it
// does not concern this Baton.
func nextInHandover(v znode.RoleView, s ownState) (step, string) {
	switch h := v.Handover; {
	case h == nil || h.Consent != v.Epoch:
	case h.To == s.id && s.whyNotLead[connections] != "" && v.Controller != nil && !s.ownsZnode(v):
		return wait, fmt.Sprintf("not taking over from Baton %d: %s", h.From, s.whyNotLead[connections])
	case h.To == s.id:
		return claim, fmt.Sprintf("Baton %d hands over the controller role", h.From)
	case v.Controller == nil && session.IsMember(v, h.To):
		return wait, fmt.Sprintf("Baton %d is taking over", h.To)
	}
	return idle, ""
}

// owner is who has created /controller, as a standby sees it.
type owner int

const (
	noOwner         owner = iota
	thisBaton             // this session without a term, or one of ownState.former
	sameID                // another process that has the id of this Baton, and may still run
	endedBaton            // a Baton that has failed, and has not consented to a handover
	otherBaton            // any other Baton
	kafkaController       // a broker, or a KRaft controller
)

func (s ownState) ownerOf(v znode.RoleView) owner {
	switch c := v.Controller; {
	case c == nil:
		return noOwner
	case s.ownsZnode(v):
		return thisBaton
	case c.Baton == nil:
		return kafkaController
	case c.BrokerID == s.id && slices.Contains(s.former, c.Owner):
		return thisBaton
	case c.BrokerID == s.id:
		return sameID
	case c.Owner != 0 && c.Owner == s.ended && (v.Handover == nil || v.Handover.Consent != v.Epoch):
		return endedBaton
	}
	return otherBaton
}

// nextBesideKafka decides whether a standby takes the role from Kafka's controller. Only an operator's `takeover` overrides a prepared
// migration.
func nextBesideKafka(v znode.RoleView, s ownState) (step, string) {
	switch {
	case s.force:
		return claim, "taking over from " + session.Holder(v)
	case (s.mode == process.Active || s.taken) && v.Phase() == znode.Provisioned:
		return wait, provisioned + "; not taking over from " + session.Holder(v)
	case s.mode == process.Active:
		return claim, "taking over from " + session.Holder(v)
	case s.taken:
		return claim, "taking the role back from " + session.Holder(v) + ", because an operator has given it to Baton"
	}
	return wait, session.Holder(v)
}

const provisioned = "a migration to KRaft is prepared (/migration exists): run `baton takeover` if Baton should be " +
	"the controller until it begins, or delete /migration if the KRaft controllers were removed permanently"

func heldBy(h *znode.Hold) string {
	return fmt.Sprintf("held since %s by %s: %s", h.When.Format("2006-01-02 15:04:05"), phrase.Printable(h.Who), phrase.Printable(h.Why))
}

func sameHold(a, b *znode.Hold) bool {
	return a != nil && b != nil && a.Who == b.Who && a.Why == b.Why && a.When.Equal(b.When)
}

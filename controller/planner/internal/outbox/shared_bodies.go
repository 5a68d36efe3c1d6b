package outbox

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
)

// sharedBodies keeps the partitions of the last UpdateMetadata requests. After a claim or the loss of a broker, all brokers have to be sent
// the same ones, which are then collected and encoded only once. A body has to be dropped as soon as one of its states is outdated.
type sharedBodies struct {
	kept    []*metadataBody // the oldest first; at most maxBodies
	changes uint64          // counts the events after which the same pending partitions may give another body
}

const maxBodies = 4

// metadataBody is the partitions in an UpdateMetadata request.
type metadataBody struct {
	pending cluster.Slots // the partitions that were pending for a broker when the body was built
	kind    bodyKind
	sent    cluster.Slots // the part of pending that the request contains
	topics  []api.TopicStates
	seq     uint64 // the number of the first request with this body; 0 until there is one
	changes uint64 // the value of sharedBodies.changes when the body was built
}

// bodyKind says which of the pending partitions a body may leave out because their states are about to change.
type bodyKind int

const (
	wholeTopics      bodyKind = iota // only whole topics, because the broker may lack them, and its clients count a topic's partitions
	singlePartitions                 // any, because the broker knows them all
	allPending                       // none, because the broker has just started
)

// builtFor returns the body that was built for the same pending partitions, if nothing has changed since, and otherwise nil.
func (s *sharedBodies) builtFor(pending *cluster.Slots, kind bodyKind) *metadataBody {
	for _, b := range s.kept {
		if b.changes == s.changes && b.kind == kind && b.pending.Equal(pending) {
			return b
		}
	}
	return nil
}

// containing returns a body with exactly the given partitions, or nil. single says whether its kind is singlePartitions.
func (s *sharedBodies) containing(slots []int32, single bool) *metadataBody {
	for _, b := range s.kept {
		lacks := func(slot int32) bool { return !b.sent.Has(slot) }
		if len(slots) > 0 && (b.kind == singlePartitions) == single && b.sent.Len() == len(slots) && !slices.ContainsFunc(slots, lacks) {
			return b
		}
	}
	return nil
}

// keep adds a body that was just built, in place of the oldest one if there is no room.
func (s *sharedBodies) keep(b *metadataBody) {
	if len(s.kept) == maxBodies {
		s.kept = slices.Delete(s.kept, 0, 1)
	}
	b.changes, s.kept = s.changes, append(s.kept, b)
}

// decisionsChanged notes an event after which the same pending partitions may give another body.
func (bu *builder) decisionsChanged() { bu.bodies.changes++ }

// statesChanged drops the bodies that have an earlier state of one of the partitions.
func (bu *builder) statesChanged(slots *cluster.Slots) {
	bu.bodies.changes++
	bu.bodies.kept = slices.DeleteFunc(bu.bodies.kept, func(b *metadataBody) bool { return b.sent.Intersects(slots) })
}

func (bu *builder) dropStateBodies()    { bu.bodies.kept = nil }
func (bu *builder) dropDeletionBodies() { bu.deletionBodies.kept = nil }

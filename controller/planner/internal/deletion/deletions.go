package deletion

import "baton/controller/planner/internal/kernel"

// TopicDeletions is the topics that are marked for deletion, being deleted, or recently deleted.
type TopicDeletions struct {
	base
	deletes         []*deleteCall
	deleting        map[string]bool         // topics with a deletion marker in ZooKeeper, as read last
	deletions       map[string]*deletion    // the deletions that have started, by topic; see delete.go
	toAdvance       map[string]struct{}     // deletions that have to be checked
	advancing       []string                // those that are checked before them, in order
	timed           map[string]struct{}     // deletions that are checked at the next tick, because they may wait for time to pass
	recentlyDeleted map[string]deletedTopic // topics whose deletion has just finished, kept for a short time
	cleaning        int                     // the size of the topics whose znodes are being deleted; see cleanAtOnce
	line            []*deletion             // the deletions that wait for their turn to delete znodes, in order
	change          Change                  // what the last write has changed; empty between steps
}

// Change says that a topic's marker was created or has disappeared or, with Done, that its znodes are deleted.
type Change struct {
	Topic string
	Done  bool
}

// TakeChange returns what the result of a write has changed.
func (td *TopicDeletions) TakeChange() (c Change, ok bool) {
	c, td.change = td.change, Change{}
	return c, c.Topic != ""
}

func (td *TopicDeletions) Reset(env *Env) {
	*td = TopicDeletions{
		base:            base{env: env},
		deleting:        map[string]bool{},
		deletions:       map[string]*deletion{},
		toAdvance:       map[string]struct{}{},
		timed:           map[string]struct{}{},
		recentlyDeleted: map[string]deletedTopic{},
	}
}

func (td *TopicDeletions) Tick() {
	for name := range td.timed {
		td.Recheck(name)
	}
	td.timed = map[string]struct{}{}
	td.forgetRecentlyDeleted()
}

func (td *TopicDeletions) ForgetTopic(name string) { td.topicZnodeRemoved(name) }

// Has reports whether a topic is marked for deletion or being deleted.
func (td *TopicDeletions) Has(name string) bool { return td.deletions[name] != nil }

// Resume continues a deletion from a snapshot.
func (td *TopicDeletions) Resume(name string) {
	td.deleting[name] = true
	td.deletions[name] = &deletion{name: name}
}

func (td *TopicDeletions) Verify(v *kernel.Violations) {
	v.Require(td.change == Change{}, "a change of a deletion was not handled")
	for _, d := range td.deletions {
		v.Require(d.turn == 0 || d.write != 0, "znodes are being deleted without a write")
	}
	v.Require(td.cleaning >= cleanAtOnce || len(td.line) == 0 || len(td.advancing) > 0, "a deletion waits in line for no other")
	for _, t := range td.env.Image.Topics() {
		v.Require(td.Queued(t) == (t.Held == BeingDeleted || t.Held == MarkedForDeletion),
			"the suspension of a topic does not match its deletion")
		v.Require(!t.Deleting || td.Has(t.Name), "a topic is being deleted without a deletion")
	}
}

// The values of cluster.Topic.Held that say why a topic gets no elections during its deletion.
const (
	BeingDeleted      = "it is being deleted"
	MarkedForDeletion = "it is marked for deletion"
)

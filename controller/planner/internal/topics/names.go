package topics

import (
	"slices"

	"baton/cluster/topicsettings"
)

// topicNames finds topics whose names collide with that of a new one, because they differ only in '.' and '_'. It reads the names of all
// topics at the first call, and is used within one step only.
type topicNames struct {
	env    *Env
	folded map[string][]string
}

// colliding returns the other topics whose names collide with a name, sorted. They include topics that are being created or deleted, and
// topics whose znodes cannot be parsed.
func (n *topicNames) colliding(name string) []string {
	if n.folded == nil {
		n.folded = make(map[string][]string, n.env.Image.TopicCount())
		for _, t := range n.env.Image.Topics() {
			n.add(t.Name)
		}
		for other := range n.env.BadTopics {
			n.add(other)
		}
		for other := range n.env.TopicWrites.BeingCreated() {
			n.add(other)
		}
	}
	var others []string
	for _, other := range n.folded[topicsettings.UnifyCollisionChars(name)] {
		if other != name {
			others = append(others, other)
		}
	}
	slices.Sort(others)
	return slices.Compact(others)
}

// add adds a topic that is being created.
func (n *topicNames) add(name string) {
	if n.folded != nil {
		f := topicsettings.UnifyCollisionChars(name)
		n.folded[f] = append(n.folded[f], name)
	}
}

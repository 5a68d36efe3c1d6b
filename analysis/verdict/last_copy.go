package verdict

import (
	"slices"

	"baton/analysis/snapshot"
	"baton/internal/phrase"
	"baton/partition"
)

// lastCopies are the under-replicated partitions whose only in-sync replica is the leader. Clients may notice nothing of that.
type lastCopies struct {
	count    int
	examples []string
}

func (l *lastCopies) note(s *scan, t *snapshot.Topic, p *snapshot.Partition) {
	if slices.ContainsFunc(p.ISR, func(id int32) bool { return id != p.Leader && s.accepts(p, id) }) {
		return
	}
	if l.count++; l.count <= maxNames {
		l.examples = append(l.examples, partition.ID{Topic: t.Name, Number: p.Number}.String())
	}
}

// details names only a few. With more, their number is what matters, and the cause has examples already.
func (l *lastCopies) details() []string {
	switch {
	case l.count == 0:
		return nil
	case l.count > maxNames:
		return []string{phrase.Many(l.count, "partition") + " have one copy left."}
	}
	return []string{phrase.Some(l.examples, maxNames, l.count) + verb(l.count, " is down to its", " are down to their") +
		" last copy: only the leader is in sync."}
}

package job

import (
	"slices"
	"strings"

	"baton/internal/phrase"
)

// maxDroppedReasons limits Dropped.Reasons, because it is a part of the head.
const maxDroppedReasons = 5

// Dropped is the approved steps that a job does not have, because their partitions had changed before its start.
type Dropped struct {
	Deleted int      `json:"deleted"` // steps whose topics were deleted, so that nothing is left to do
	Changed int      `json:"changed"` // the other steps
	Reasons []string `json:"reasons"` // at most five
}

// WithDeleted adds a step whose topic was deleted. d may be nil.
func (d *Dropped) WithDeleted(reason string) *Dropped {
	d = d.with(reason)
	d.Deleted++
	return d
}

// WithChanged adds any other step. The first one is always named, because it needs the operator. d may be nil.
func (d *Dropped) WithChanged(reason string) *Dropped {
	if d != nil && d.Changed == 0 {
		d.Reasons = d.Reasons[:min(len(d.Reasons), maxDroppedReasons-1)]
	}
	d = d.with(reason)
	d.Changed++
	return d
}

func (d *Dropped) with(reason string) *Dropped {
	if d == nil {
		d = &Dropped{}
	}
	if len(d.Reasons) < maxDroppedReasons && !slices.Contains(d.Reasons, reason) {
		d.Reasons = append(d.Reasons, reason)
	}
	return d
}

// String returns a sentence without its full stop.
func (d *Dropped) String() string {
	examples := ""
	if len(d.Reasons) == maxDroppedReasons && d.Deleted+d.Changed > maxDroppedReasons {
		examples = ", for example"
	}
	return "The job leaves out " + phrase.Many(d.Deleted+d.Changed, "step") + " of the proposal" + examples + ": " +
		strings.Join(d.Reasons, "; ")
}

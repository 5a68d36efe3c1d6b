package explain

import (
	"fmt"
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/units"
)

// jobStep says what the job does with a partition, empty if it has no step for it.
func jobStep(doc *snapshot.Document, t *snapshot.Topic, p *snapshot.Partition) string {
	j, s := doc.OpenJob(), p.Step
	if j == nil || s == nil {
		return ""
	}
	move := fmt.Sprintf("from %v to %v", s.Before, s.After)
	text := j.Name()
	switch {
	case s.State == job.StepDone:
		text += " has moved it " + move
	case s.State == job.StepSkipped:
		text += " does not move it " + move + ", because its replicas were changed otherwise"
	case s.Runs() && (j.State == job.Cancelling || j.TakeBack):
		text += " takes back its move " + move + ", but keeps the complete copies that it needs"
	case s.Runs():
		text += " is moving it " + move
	case j.State == job.Cancelling:
		text += " is being cancelled, and will not move it " + move
	case j.State == job.Paused:
		text += " is paused, and will move it " + move + " after `baton job resume`"
	case len(j.Waits) > 0:
		text += " will move it " + move + "; now " + j.Waits[0].Text
	default:
		text += " will move it " + move
	}
	for _, c := range j.Copies {
		if c.Stuck && c.Topic == t.Name && c.Partition == p.Number {
			text += fmt.Sprintf("; the copy to broker %d is stuck", c.To)
		}
	}
	for _, r := range j.Remarks {
		if r.Topic == t.Name && r.Partition == p.Number {
			text += "; " + r.Text
		}
	}
	return text
}

// copying describes an online replica that is not in the ISR.
func copying(p *snapshot.Partition, id int32) string {
	if !slices.Contains(p.Adding, id) {
		return "online, but not in the ISR: it may lack records"
	}
	text := "a new replica that is being copied"
	if all := p.SizeOn(p.Leader); all > 0 {
		text += fmt.Sprintf(": %s of %s", units.Size(min(max(p.SizeOn(id), 0), all)), units.Size(all))
	}
	return text
}

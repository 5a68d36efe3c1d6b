package balance

import (
	"fmt"
	"strings"

	"baton/internal/phrase"
	"baton/internal/units"
)

// Summary says what a proposal costs, what it improves, and what it does not.
func (p *Proposal) Summary() []string {
	lines := []string{p.Cost()}
	if p.RackRepairs > 0 {
		lines = append(lines, phrase.Many(p.RackRepairs, "partition")+" will be spread more evenly over the racks.")
	}
	if p.ObservedSeconds > 0 {
		lines = append(lines, "Traffic was observed for "+phrase.Duration(p.ObservedSeconds)+".")
	} else {
		lines = append(lines, "Traffic is unknown, because the sizes were measured only once.")
	}
	for _, u := range p.Unsolved {
		if !u.Minor {
			lines = append(lines, "Not solved: "+u.Text)
		}
	}
	lines = append(lines, DescribeSkipped(p.Skipped, "Left out: %s, because %s.")...)
	for _, note := range p.Notes {
		lines = append(lines, "Note: "+note)
	}
	return phrase.Each(lines, phrase.Printable)
}

// Cost is the first part of Summary.
func (p *Proposal) Cost() string {
	switch {
	case len(p.Steps) == 0 && len(p.Skipped) > 0:
		return "Nothing can be changed now."
	case len(p.Steps) == 0:
		return "There is nothing to change."
	}
	text := "The proposal has " + phrase.Many(len(p.Steps), "step") + "."
	var does []string
	if p.Copies > 0 {
		does = append(does, "copies "+phrase.Many(p.Copies, "replica"))
	}
	if p.DiskMoves > 0 {
		does = append(does, "moves "+phrase.Many(p.DiskMoves, "replica")+" between the disks of a broker")
	}
	if len(does) > 0 {
		text += fmt.Sprintf(" It %s: %s, about %s at %s.", strings.Join(does, ", and "), units.Size(p.Bytes),
			phrase.Duration(max(p.Seconds, 1)), units.Rate(p.Rate))
	} else {
		text += " It copies nothing."
	}
	if p.Removals > p.Copies {
		text += fmt.Sprintf(" It deletes %s.", phrase.Many(p.Removals, "replica"))
	}
	if p.LeaderChanges > 0 {
		text += fmt.Sprintf(" It changes %s.", phrase.Many(p.LeaderChanges, "preferred leader"))
	}
	return text
}

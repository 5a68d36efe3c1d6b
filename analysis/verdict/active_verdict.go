package verdict

import (
	"maps"
	"slices"

	"baton/analysis/snapshot"
)

// A command with only an address makes its own verdict, because it may see what Baton does not, such as a broker that this host cannot
// reach. This file adds the verdict of the active Baton to that.

// IsComplete reports whether a report from another process has all that a verdict shows.
func (r *Report) IsComplete() bool {
	return r.Headline != "" && slices.Contains(impacts, r.Impact) && (r.Impact == NoImpact) == (len(r.Causes) == 0) &&
		!slices.ContainsFunc(r.Causes, func(c Cause) bool { return len(c.Steps) == 0 })
}

// addActive joins both verdicts. The worse one gives the headline, and of two equal ones that of the Baton, which knows more.
func (r *Report) addActive(active *Report) {
	if active == nil {
		return
	}
	for _, b := range active.Brokers {
		if i := slices.IndexFunc(r.Brokers, func(own Load) bool { return own.ID == b.ID }); i >= 0 && !b.Emptied.IsZero() {
			r.Brokers[i].Emptied = b.Emptied
		}
	}
	first, second := *active, *r
	if compareImpacts(r.Impact, active.Impact) < 0 {
		first, second = second, first
	}
	causes, kinds := append([]Cause{}, first.Causes...), map[string]Impact{}
	maps.Copy(kinds, first.Kinds)
	for _, c := range second.Causes {
		if known, has := first.Kinds[c.Kind]; !has || compareImpacts(c.Impact, known) < 0 {
			causes = append(causes, c)
		}
	}
	for kind, impact := range second.Kinds {
		if known, has := kinds[kind]; !has || compareImpacts(impact, known) < 0 {
			kinds[kind] = impact
		}
	}
	r.Impact, r.Severity, r.Headline = first.Impact, first.Impact.Severity(), first.Headline
	if r.Severity == Critical && first.Severity == Warning && second.Severity != Critical { // see excusePlanned
		r.Severity = Warning
	}
	r.Planned = first.Planned && (second.Planned || second.Impact == NoImpact)
	r.Summary, r.Advice, r.Step, r.Kinds = first.Summary, first.Advice, first.Step, kinds
	r.Causes = causes[:min(len(causes), maxCauses)]
	r.OmittedCauses = first.OmittedCauses + len(causes) - len(r.Causes)
}

// unaskedBaton returns a clause for the headline if the verdict lacks what only the active Baton knows.
func (f *Facts) unaskedBaton() string {
	if f.Control == nil || !f.Control.FromAddress || f.ActiveVerdict != nil || f.Cluster.Controller.Kind != snapshot.BatonController {
		return ""
	}
	return "the active Baton could not be asked"
}

package main

import (
	"cmp"
	"fmt"
	"time"

	"baton/admin"
	"baton/analysis/explain"
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/internal/units"
)

// endedJobShown is how long `status` names a job after its end.
const endedJobShown = 24 * time.Hour

// jobLines adds the job to the table of `status`.
func jobLines(line func(...any), j *job.Progress) {
	if j == nil || j.Result != nil && time.Since(time.UnixMilli(j.Result.Ended)) > endedJobShown {
		return
	}
	state := fmt.Sprintf("%s, %d %%", j.State, j.Percent())
	if j.Result != nil {
		state = "ended at " + explain.Stamp(time.UnixMilli(j.Result.Ended))
	}
	line("Job:", fmt.Sprintf("%s, by %s: %s: %s -> baton job", j.Command, cmp.Or(j.Who, "an operator"), state, j.Summary()))
	for _, w := range j.Waits {
		line("Job waits:", w.Text)
	}
}

// reassignmentLines adds the reassignments of other tools to the table of `status`.
func reassignmentLines(line func(...any), all []admin.Operation) {
	const shown = 10
	n := 0
	for _, o := range all {
		if o.Kind != admin.Reassignment {
			continue
		}
		if n++; n > shown {
			line("Reassignment:", "and more topics -> baton job")
			return
		}
		line("Reassignment:", reassignmentText(o))
	}
}

// reassignmentText says how far the reassignments of a topic are.
func reassignmentText(o admin.Operation) string {
	text := fmt.Sprintf("%s: %d of %s in sync", o.Topic, o.Done, phrase.Many(o.Of, "new replica"))
	if o.Bytes > 0 {
		text += fmt.Sprintf(", %s of %s copied", units.Size(o.CopiedBytes), units.Size(o.Bytes))
	}
	return printable(text + prefixed("; waits for ", o.WaitsFor))
}

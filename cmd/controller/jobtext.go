package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/internal/units"
)

const (
	// barWidth is the length of a progress bar, in characters.
	barWidth = 30
	// listedCopies is how many copies, remarks and reassignments the text of a job lists.
	listedCopies = 10
)

// jobTable prints a job, and the reassignments of other tools. bar: it is for a terminal.
func jobTable(w io.Writer, r jobReport, bar bool) {
	if r.Progress == nil {
		_, _ = fmt.Fprintln(w, "There is no job. `baton balance`, `empty-broker`, `replication-factor` and `reassign` start one.")
	} else {
		columns(w, func(line func(...any)) {
			if jobFacts(line, r.Progress, bar); r.verdict != nil {
				line("First step:", firstStep(r.verdict))
			}
		})
		copiesTable(w, r.Copies)
	}
	owners := "other tools"
	if p := r.Progress; p != nil && (p.Inherited != nil || p.Replaces != "" || p.Result != nil && p.Result.Cancelled) {
		owners += ", or left by a job"
	}
	reassignmentsTable(w, owners, r.Reassignments)
}

func jobFacts(line func(...any), p *job.Progress, bar bool) {
	line("Job:", p.Command+" ("+p.ID+")")
	line("Started:", operatorAndTime(job.Change{Who: p.Who, Why: p.Why, Since: p.Since}))
	line("State:", jobState(p))
	progress := fmt.Sprintf("%d %%: %s", p.Percent(), p.Summary())
	if done := p.Percent() * barWidth / 100; bar {
		progress = "[" + strings.Repeat("#", done) + strings.Repeat("-", barWidth-done) + "] " + progress
	}
	line("Progress:", progress)
	if p.State != job.Ended {
		line("Steps:", fmt.Sprintf("%s running, %s waiting", phrase.Thousands(p.Running), phrase.Thousands(p.Waiting)))
		line("Rate:", jobRate(p))
	}
	for _, wait := range p.Waits {
		text := printable(wait.Text)
		if wait.Seconds > 0 {
			text += " (for " + phrase.Duration(wait.Seconds) + ")"
		}
		line("Waits:", text)
	}
	for _, r := range p.Remarks[:min(len(p.Remarks), listedCopies)] {
		line("Note:", remarkText(r))
	}
	if len(p.Remarks) > listedCopies {
		line("Note:", "-o json and `baton history` have more")
	}
	if p.Replaces != "" {
		line("Replaces:", printable(p.Replaces)+"; "+restOf(p.Replaces))
	}
	if len(p.Leaving) > 0 && p.State == job.Ended {
		line("Emptied:", phrase.IDs(p.Leaving)+": no new partitions are placed there until the broker stops, or until `baton job cancel`")
	}
}

func remarkText(r job.Remark) string {
	return printable(fmt.Sprintf("%s-%d: %s", r.Topic, r.Partition, r.Text))
}

func operatorAndTime(c job.Change) string {
	return printable(fmt.Sprintf("%s by %s%s", jobTime(c.Since), cmp.Or(c.Who, "an operator"), prefixed(": ", c.Why)))
}

func jobTime(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.DateTime) + " UTC" }

func jobState(p *job.Progress) string {
	switch {
	case p.Result != nil:
		return fmt.Sprintf("ended %s, after %s", jobTime(p.Result.Ended), phrase.Duration(max(p.Result.Ended-p.Since, 0)/1000))
	case p.State == job.Running || p.Changed == nil:
		return string(p.State)
	case p.TakeBack:
		return "paused for a hand-back since " + operatorAndTime(*p.Changed)
	}
	return string(p.State) + " since " + operatorAndTime(*p.Changed)
}

func jobRate(p *job.Progress) string {
	switch {
	case p.KeepThrottles && p.RateNow > 0:
		return "up to " + units.Rate(p.RateNow) + " for each receiver, by the operator's own throttles"
	case p.KeepThrottles:
		return "as the operator's own throttles allow"
	case p.RateNow > 0 && p.RateNow != p.Rate:
		return fmt.Sprintf("%s for each receiver, instead of %s", units.Rate(p.RateNow), units.Rate(p.Rate))
	}
	return units.Rate(p.Rate) + " for each receiver"
}

func copiesTable(w io.Writer, copies []job.Copy) {
	if len(copies) == 0 {
		return
	}
	nextTable(w, func(line func(...any)) {
		line("PARTITION", "FROM", "TO", "COPIED")
		for _, c := range copies[:min(len(copies), listedCopies)] {
			copied := units.Size(c.CopiedBytes) + " of " + units.Size(c.Bytes)
			if c.Stuck {
				copied += ", stuck"
			}
			line(fmt.Sprintf("%s-%d", c.Topic, c.Partition), leader(c.From), fmt.Sprint(c.To, prefixed(":", printable(c.LogDir))), copied)
		}
	})
	andMore(w, len(copies)-listedCopies, "-o json lists them")
}

func reassignmentsTable(w io.Writer, owners string, all []snapshot.Reassignment) {
	if len(all) == 0 {
		return
	}
	_, _ = fmt.Fprintln(w, "\nReassignments of "+owners+":")
	columns(w, func(line func(...any)) {
		line("TOPIC", "PARTITIONS", "PROGRESS")
		for _, r := range all[:min(len(all), listedCopies)] {
			line(r.Topic, r.Partitions, reassignmentProgress(r))
		}
	})
	andMore(w, len(all)-listedCopies, "-o json lists all")
}

func reassignmentProgress(r snapshot.Reassignment) string {
	text := fmt.Sprintf("%d of %s in sync", r.InSync, phrase.Many(r.Adding, "new replica"))
	if r.Bytes > 0 {
		text += fmt.Sprintf(", %s of %s copied", units.Size(r.CopiedBytes), units.Size(r.Bytes))
	}
	if len(r.Offline) > 0 {
		text += "; waits for offline brokers: " + phrase.IDs(r.Offline)
	}
	return text
}

// jobScreen prints the changes that `job --watch` sees. A terminal gets the whole table again. A log gets lines, and only news.
type jobScreen struct {
	term *terminal
	last string          // the last table or document
	told map[string]bool // the keys of the last report's lines
}

func (s *jobScreen) show(r jobReport) error {
	var out strings.Builder
	if s.term.format == "table" && !s.term.color {
		s.news(s.term.textWriter(&out), r)
		_, err := io.WriteString(s.term.out, out.String())
		return err
	}
	if err := s.term.printTo(&out, r, func(w io.Writer) { jobTable(w, r, true) }); err != nil || out.String() == s.last {
		return err
	}
	text := out.String()
	if s.last = text; s.term.format == "table" {
		text = clearScreen + text
	}
	_, err := io.WriteString(s.term.out, text)
	return err
}

// news prints the lines that the last report did not have. The bytes and the time left change with each report, so they are no news.
func (s *jobScreen) news(w io.Writer, r jobReport) {
	told := map[string]bool{}
	tell := func(key, text string) {
		if told[key] = true; !s.told[key] {
			_, _ = fmt.Fprintf(w, "%s  %s\n", time.Now().UTC().Format(time.TimeOnly), text)
		}
	}
	if p := r.Progress; p != nil {
		tell(p.ID, fmt.Sprintf("job %s: %s", p.ID, printable(p.Command)))
		tell(fmt.Sprint(p.State, p.Percent(), 100*(p.Done+p.Skipped)/max(p.Steps, 1)),
			fmt.Sprintf("%s, %d %%: %s", p.State, p.Percent(), p.Summary()))
		if p.Replaces != "" && p.State == job.Ended {
			tell("rest", "it has replaced another job; "+restOf(p.Replaces))
		}
		for _, wait := range p.Waits {
			tell(fmt.Sprint(wait.Kind, wait.Brokers, wait.NeedsOperator), "waits: "+printable(wait.Text))
		}
		if v := r.verdict; v != nil && v.Step.Command != phrase.Command("job --watch") { // which is this command
			tell(v.Step.Do, "first step: "+firstStep(v))
		}
		for _, remark := range p.Remarks {
			tell(remarkText(remark), remarkText(remark))
		}
	}
	for _, other := range r.Reassignments {
		tell(fmt.Sprint(other.Topic, " ", other.Partitions, other.InSync, other.Offline, 100*other.CopiedBytes/max(other.Bytes, 1)),
			fmt.Sprintf("another tool reassigns %s: %s", printable(other.Topic), reassignmentProgress(other)))
	}
	if !r.open() && len(r.Reassignments) == 0 {
		tell("idle", "no reassignment is running")
	}
	s.told = told
}

func jobAtHandback(st admin.Status) string {
	if st.Job == nil || st.Job.State == job.Ended {
		return ""
	}
	return "\n      Baton first pauses " + st.Job.Name() + ", ends its running steps and removes its throttles, for ten seconds at most." +
		movesGoOn(st.Job.Head)
}

// movesGoOn is the line of a plan that ends the running steps of a job with moves between disks.
func movesGoOn(h job.Head) string {
	if h.DiskMoves == 0 {
		return ""
	}
	return "\n      Brokers finish running moves between disks without the job's throttle, because cancelling one would stop retention." +
		"\n      To keep the throttle, first let them end with `baton job pause --finish-copies`."
}

func jobAtHandover(st admin.Status) string {
	if st.Job == nil || st.Job.State == job.Ended {
		return ""
	}
	return "\n      The successor continues " + st.Job.Name() + ", unless its release has no jobs."
}

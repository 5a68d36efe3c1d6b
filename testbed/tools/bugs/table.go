package main

import (
	"fmt"
	"io"
	"text/tabwriter"
)

// result is the result of testing one bug.
type result struct {
	patch      patch
	setupError string // why the bug could not be tested, or ""
	detail     string
	outcomes   []outcome // by test level
}

// finder returns the trial of the first level that has found the bug.
func (r *result) finder() (t trial, ok bool) {
	for _, o := range r.outcomes {
		if o.verdict == found {
			return o.finder, true
		}
	}
	return trial{}, false
}

func (r *result) isFound() bool {
	_, ok := r.finder()
	return ok
}

// newHint returns the hint that the patch should have, if it has another one.
func (r *result) newHint() (h hint, ok bool) {
	t, ok := r.finder()
	if !ok || r.patch.file == "" {
		return hint{}, false
	}
	h = hint{t.level.name, t.dir, t.test}
	return h, h != r.patch.hint
}

// summary returns the result for progress messages.
func (r *result) summary() string {
	if r.setupError != "" {
		return r.setupError
	}
	if t, ok := r.finder(); ok {
		return "found by " + t.level.name
	}
	return "not found"
}

// printTable prints all results. It returns whether every bug was found and the unchanged tree passed.
func printTable(w io.Writer, rows []result, levels []*testLevel) bool {
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	line := func(cells ...any) {
		for _, c := range cells {
			_, _ = fmt.Fprintf(tw, "%v\t", c)
		}
		_, _ = fmt.Fprintln(tw)
	}
	head := []any{"bug"}
	for _, g := range levels {
		head = append(head, g.name)
	}
	line(head...)
	bugs, found, sound := 0, 0, true
	for i := range rows {
		r := &rows[i]
		cells := []any{r.patch.name}
		for _, o := range r.outcomes {
			if r.setupError != "" {
				cells = append(cells, r.setupError)
				break
			}
			if r.patch.name == noBug && o.verdict == notFound {
				o.verdict = "passes"
			}
			cells = append(cells, o.word())
		}
		line(cells...)
		if r.patch.name == noBug {
			sound = r.setupError == "" && !r.isFound()
			continue
		}
		bugs++
		if r.setupError == "" && r.isFound() {
			found++
		}
	}
	_ = tw.Flush()
	printDetails(w, rows, levels)
	printReplays(w, rows, levels)
	for i := range rows {
		if h, ok := rows[i].newHint(); ok {
			_, _ = fmt.Fprintf(w, "new hint for %s: %s%s\n", rows[i].patch.name, hintPrefix, h)
		}
	}
	if !sound {
		_, _ = fmt.Fprintln(w, "the unchanged tree fails, so the results above are invalid")
	}
	_, _ = fmt.Fprintf(w, "found %d of %d bugs\n", found, bugs)
	return sound && found == bugs
}

func (o *outcome) word() string {
	if o.timedOut {
		return string(o.verdict) + " (timed out)"
	}
	return string(o.verdict)
}

// printDetails prints the description of each bug and the first failure of each test level.
func printDetails(w io.Writer, rows []result, levels []*testLevel) {
	_, _ = fmt.Fprintln(w)
	for i := range rows {
		r := &rows[i]
		if r.patch.comment != "" {
			_, _ = fmt.Fprintf(w, "%s: %s\n", r.patch.name, r.patch.comment)
		}
		if r.setupError != "" {
			_, _ = fmt.Fprintf(w, "    %s: %s\n", r.setupError, r.detail)
			continue
		}
		for j, o := range r.outcomes {
			if o.verdict == found {
				_, _ = fmt.Fprintf(w, "    %s: %s\n", levels[j].name, o.detail)
			}
		}
	}
}

// printReplays prints how often failing seeds of simulations failed again.
func printReplays(w io.Writer, rows []result, levels []*testLevel) {
	_, _ = fmt.Fprintln(w)
	total, again := 0, 0
	for i := range rows {
		for j, o := range rows[i].outcomes {
			if o.replays > 0 {
				_, _ = fmt.Fprintf(w, "%s, %s seed %s: failed again in %d of %d runs\n", rows[i].patch.name, levels[j].name, o.seed, o.replayFailures, o.replays)
				total, again = total+o.replays, again+o.replayFailures
			}
		}
	}
	if total > 0 {
		_, _ = fmt.Fprintf(w, "failing seeds failed again in %d of %d runs\n", again, total)
	}
}

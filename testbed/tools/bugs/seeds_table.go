package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// printTable prints the results of a measurement or a check as Markdown. It returns false if a check has failed.
func (ss *seedSearch) printTable(w io.Writer, patches []patch, rows [][]seedResult) bool {
	line := func(cells ...string) { _, _ = fmt.Fprintf(w, "| %s |\n", strings.Join(cells, " | ")) }
	head := []string{"bug"}
	for _, s := range ss.simulations {
		if ss.check {
			head = append(head, s.name+" before", s.name+" after")
		} else {
			head = append(head, s.name)
		}
	}
	head = append(head, "replayed")
	line(head...)
	line(slices.Repeat([]string{"---"}, len(head))...)
	var problems []string
	for i, p := range patches {
		line(ss.cells(p, rows[i])...)
		for _, r := range rows[i] {
			for _, text := range r.problems {
				problems = append(problems, p.name+": "+text)
			}
		}
	}
	_, _ = fmt.Fprintln(w)
	for i, s := range ss.simulations {
		_, _ = fmt.Fprintln(w, "-", ss.summary(s, i, rows))
	}
	for _, text := range problems {
		_, _ = fmt.Fprintln(w, "-", text)
	}
	return !ss.check || len(problems) == 0
}

func (ss *seedSearch) cells(p patch, results []seedResult) []string {
	cells := []string{p.name}
	var replayed []string
	for i, r := range results {
		if stored := figuresOf(p.seeds, ss.simulations[i]); ss.check && len(stored) > 0 {
			cells = append(cells, stored[0].cell())
		} else if ss.check {
			cells = append(cells, "-")
		}
		switch {
		case !r.linked:
			cells = append(cells, "not linked")
		case r.figure == figure{}:
			cells = append(cells, "-")
		default:
			cells = append(cells, r.figure.cell())
		}
		for _, f := range r.replayed {
			replayed = append(replayed, f.String())
		}
	}
	return append(cells, strings.Join(replayed, ", "))
}

// summary says how many bugs the simulation of a column has found, and within which limits.
func (ss *seedSearch) summary(s *simulation, column int, rows [][]seedResult) string {
	searched, found := 0, 0
	for _, row := range rows {
		if f := row[column].figure; f != (figure{}) {
			if searched++; f.isFound() {
				found++
			}
		}
	}
	if ss.check {
		return fmt.Sprintf("%s finds %d of the %d bugs that it found before, within twice the seeds", s.name, found, searched)
	}
	var limits []string
	for _, f := range s.families {
		limits = append(limits, fmt.Sprint(f.test, " ", f.limit))
	}
	return fmt.Sprintf("%s finds %d of %d bugs within these limits: %s", s.name, found, searched, strings.Join(limits, ", "))
}

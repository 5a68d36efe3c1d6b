package main

import (
	"fmt"
	"math"
	"slices"
)

// compare sets the two Batons beside each other, with what the machine alone makes them differ.
func compare(all []result) (section, bool) {
	s := section{title: "This Baton (baton) against the other one (against)", head: []string{"cluster", "scenario", "figure", against, "baton", "difference", "noise"}}
	binaries := map[string]string{}
	for _, r := range all {
		binaries[r.Contender] = r.Binary
	}
	s.note = "Medians of all runs. The difference is how much more baton has than against.\n" +
		"The noise is how much a Baton differs from itself: the medians of the first and the second half of its runs, for the Baton where that is more.\n" +
		"A difference that is not clearly larger than the noise says nothing. Noise takes at least four runs of each."
	if binaries[against] == binaries["baton"] {
		s.note += "\nBoth are the same binary: every difference here is noise, too."
	}
	for _, k := range rows(all) {
		for _, c := range columns {
			theirs, ours := values(all, k, against, c), values(all, k, "baton", c)
			a, _, one := middleOf(theirs)
			b, _, two := middleOf(ours)
			if !one || !two || c.short == "" {
				continue
			}
			noise := "-" // too few runs
			if min(len(theirs), len(ours)) >= 4 {
				noise = percent(max(halves(theirs), halves(ours)), "%.1f %%")
			}
			s.rows = append(s.rows, []string{k.size, k.scenario, c.short, fmt.Sprintf(c.format, a), fmt.Sprintf(c.format, b),
				percent(change(a, b), "%+.1f %%"), noise})
		}
	}
	return s, len(s.rows) > 0
}

// change from a to b in per cent; infinite from 0.
func change(a, b float64) float64 {
	if a == b {
		return 0
	}
	return 100 * (b - a) / a
}

func percent(v float64, format string) string {
	if math.IsInf(v, 0) {
		return "-"
	}
	return fmt.Sprintf(format, v)
}

// halves is by how many per cent the medians of the first and the second half of the runs differ.
func halves(v []float64) float64 {
	a, _, _ := middleOf(v[:len(v)/2])
	b, _, _ := middleOf(v[len(v)/2:])
	ab := []float64{a, b}
	return change(slices.Min(ab), slices.Max(ab))
}

package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// longWait is the shortest write that the timeline shows.
const longWait = 400 * time.Millisecond

// timeline lists the controller's requests, a column for each broker, and the long writes of the probe. Times are seconds since zero.
func timeline(zero time.Time, requests []request, histories []history) string {
	type entry struct {
		at     time.Time
		column int
		text   string
	}
	var entries []entry
	for _, r := range requests {
		text := fmt.Sprintf("%s %d", r.kind, r.partitions)
		if r.kind == leaderAndISR {
			text += fmt.Sprintf(" %.3fs", r.took.Seconds())
		}
		entries = append(entries, entry{r.start, r.broker - 1, text})
	}
	for _, h := range histories {
		for _, w := range h.writes {
			if w.took >= longWait {
				text := fmt.Sprintf("%.2fs until %.2f %v, %s", w.took.Seconds(), w.start.Add(w.took).Sub(zero).Seconds(), h.partition, group(h.moved))
				entries = append(entries, entry{w.start, 3, text})
			}
		}
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return a.at.Compare(b.at) })
	const width = 26
	var b strings.Builder
	fmt.Fprintf(&b, "%8s  %-*s%-*s%-*swrites of %v or more", "start", width, "broker 1", width, "broker 2", width, "broker 3", longWait)
	for _, e := range entries {
		fmt.Fprintf(&b, "\n%8.3f  %*s%s", e.at.Sub(zero).Seconds(), e.column*width, "", e.text)
	}
	return b.String()
}

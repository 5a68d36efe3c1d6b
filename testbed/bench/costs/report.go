package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// The goals.
const (
	maxRatio = 15
	// negligible is a processor time whose growth does not matter.
	negligible = 50 * time.Millisecond
	maxPeak    = 512_000_000
)

// cost is what a row has used.
type cost struct {
	row         string
	processor   time.Duration // of Baton and the command
	peak        int64         // Baton's resident bytes
	commandPeak int64
	refusal     string // why Baton has not done it; empty if it has
}

// addTry keeps the lowest processor time of tries with the same outcome, and the highest peak of all.
func (c *cost) addTry(again cost) {
	if again.refusal == c.refusal {
		c.processor = min(c.processor, again.processor)
	}
	c.peak = max(c.peak, again.peak)
}

type comparison struct {
	shape        string
	small, large cost
}

// ratio does not count what the smaller cluster has used below a tenth of negligible, because that is mostly noise.
func (c comparison) ratio() float64 {
	return float64(c.large.processor) / float64(max(c.small.processor, negligible/growth))
}

func (c comparison) misses() bool { return c.ratio() > maxRatio || c.large.peak > maxPeak }

// badness is the larger part of a goal that is used up.
func (c comparison) badness() float64 { return max(c.ratio()/maxRatio, float64(c.large.peak)/maxPeak) }

// report prints the worst rows, and returns an error if any misses a goal.
func report(out io.Writer, o options, all []comparison) error {
	all = slices.SortedStableFunc(slices.Values(all), func(a, b comparison) int { return cmp.Compare(b.badness(), a.badness()) })
	var text strings.Builder
	fmt.Fprintf(&text, "shape\trow\tseconds\tten times the size\tratio\tBaton's MB\tten times\tratio\tthe command's MB\t\n")
	missed := 0
	for i, c := range all {
		if c.misses() {
			missed++
		} else if i >= o.show {
			break
		}
		fmt.Fprintf(&text, "%s\t%s\t%.3f\t%.3f\t%.1f\t%d\t%d\t%.1f\t%d\t%.70s\n", c.shape, c.large.row, c.small.processor.Seconds(),
			c.large.processor.Seconds(), c.ratio(), c.small.peak/1e6, c.large.peak/1e6, float64(c.large.peak)/float64(c.small.peak),
			c.large.commandPeak/1e6, c.large.refusal)
	}
	fmt.Fprintf(&text, "\n%d rows with %d partitions and seed %d.\nRefused in each shape: %s.\nNot run: %s.\n", len(all), o.partitions, o.seed,
		strings.Join(alwaysRefused(all), "; "), strings.Join(notRun, "; "))
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if _, err := io.WriteString(table, text.String()); err != nil {
		return err
	}
	if err := table.Flush(); err != nil || missed == 0 {
		return err
	}
	return fmt.Errorf("%d rows cost more than %d times as much, or take Baton beyond %d MB", missed, maxRatio, maxPeak/1_000_000)
}

// alwaysRefused names the rows of which only a refusal was measured.
func alwaysRefused(all []comparison) (rows []string) {
	for _, c := range all {
		if !slices.ContainsFunc(all, func(other comparison) bool { return other.large.row == c.large.row && other.large.refusal == "" }) {
			rows = append(rows, c.large.row)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(rows)))
}

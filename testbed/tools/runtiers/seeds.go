package main

// This file judges the seeds of a release. No family can do that, because the limit for class C is for all of them together.

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"text/tabwriter"

	"baton/testbed/kit/tier"
)

// seedsStep is the name of the step that runs the range of a release.
const seedsStep = "seeds"

// mostOfClassC is how many seeds may fail with class C in a release.
const mostOfClassC = 20

// familyResult is the result of a family with the name of its test.
type familyResult struct {
	test string
	tier.SeedResult
}

func familiesOf(found *result) (all []familyResult) {
	for _, dir := range slices.Sorted(maps.Keys(found.Packages)) {
		p := found.Packages[dir]
		for _, name := range slices.Sorted(maps.Keys(p.Seeds)) {
			for _, r := range p.Seeds[name] {
				all = append(all, familyResult{fmt.Sprintf("./%s %s", dir, name), r})
			}
		}
	}
	return all
}

// seedCount has numbers of seeds. A seed that fails with two messages of one class counts once.
type seedCount struct {
	ran    int
	failed map[string]int // by class
}

func countSeeds(families []familyResult, among func(tier.World) bool) seedCount {
	c := seedCount{failed: map[string]int{}}
	for _, f := range families {
		if !among(f.World) {
			continue
		}
		c.ran += f.Seeds
		byClass := map[string][]uint64{}
		for _, g := range f.Failures {
			byClass[g.Class] = append(byClass[g.Class], g.Seeds...)
		}
		for class, seeds := range byClass {
			c.failed[class] += len(slices.Compact(slices.Sorted(slices.Values(seeds))))
		}
	}
	return c
}

// judgeSeeds prints the failures of the range by class, and returns whether they allow a release.
func judgeSeeds(out io.Writer, first uint64, found *result) (ok bool) {
	families := familiesOf(cmp.Or(found, &result{}))
	var blocks []string
	fmt.Fprintf(out, "Seeds that have failed, in the range from seed %d:\n", first)
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "world\tseeds\tA\tB\tC")
	for _, w := range tier.Worlds() {
		c := countSeeds(families, func(other tier.World) bool { return other == w })
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%d\n", w, c.ran, c.failed["A"], c.failed["B"], c.failed["C"])
		if c.ran != w.ReleaseSeeds() {
			blocks = append(blocks, fmt.Sprintf("%s has run %d seeds, and a release has %d", w, c.ran, w.ReleaseSeeds()))
		}
	}
	_ = table.Flush()
	var lines []string
	for _, f := range families {
		for _, g := range f.Failures {
			lines = append(lines, fmt.Sprintf("%s  %s  %v  %s", g.Class, f.test, g.Seeds, g.Message))
		}
	}
	for _, line := range slices.Sorted(slices.Values(lines)) {
		fmt.Fprintln(out, line)
	}
	failed := countSeeds(families, func(tier.World) bool { return true }).failed
	if failed["A"]+failed["B"] > 0 {
		blocks = append(blocks, "a seed of class A or B blocks the release")
	}
	if failed["C"] > mostOfClassC {
		blocks = append(blocks, fmt.Sprintf("%d seeds of class C block the release, which may have %d", failed["C"], mostOfClassC))
	}
	for _, why := range blocks {
		fmt.Fprintln(out, "FAIL:", why)
	}
	fmt.Fprintln(out)
	return len(blocks) == 0
}

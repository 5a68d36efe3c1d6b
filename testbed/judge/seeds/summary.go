package seeds

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/internal/ordered"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/kit/tier"
)

// Summary is the result of a search.
type Summary struct {
	Seeds  int
	Counts Counts // the sums of all seeds
	With   Counts // in how many seeds something has happened

	family     Family
	mu         sync.Mutex
	exemptions exemption.Counts
	groups     map[string]*group
}

// group is the seeds that fail in the same way.
type group struct {
	class    judge.Class
	kind     string // the message without its particulars
	open     *judge.OpenFault
	seeds    []uint64
	shortest Outcome
	message  string // of the shortest seed
}

// listedSeeds is how many seeds of a group are printed.
const listedSeeds = 12

func newSummary(f Family) *Summary {
	return &Summary{family: f, Counts: Counts{}, With: Counts{}, groups: map[string]*group{}}
}

// add reports whether the seed has a failure that is no open fault.
func (s *Summary) add(o Outcome) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Seeds++
	s.exemptions.Add(o.Exemptions)
	for name, n := range o.Counts {
		s.Counts[name] += n
		s.With[name] += min(n, 1)
	}
	failed := map[judge.Class]bool{}
	for _, message := range o.Failures {
		class, open, kind := judge.ClassOf(message), judge.OpenFaultOf(message), kindOf(message)
		key := fmt.Sprint(class, " ", kind)
		switch {
		case open != nil:
			key = open.String()
		case failed[class]: // what follows a failure may only be its consequence, but a graver one has to show
			continue
		case failFast(): // few seeds have failed, and a person or a program wants the first one
			key = fmt.Sprint(class, " ", o.Seed)
		}
		g := s.groups[key]
		if g == nil {
			g = &group{class: class, kind: kind, open: open}
			s.groups[key] = g
		}
		if g.seeds == nil || o.Length < g.shortest.Length {
			g.shortest, g.message = o, message
		}
		if !slices.Contains(g.seeds, o.Seed) {
			g.seeds = append(g.seeds, o.Seed)
		}
		if open == nil {
			failed[class] = true
		}
	}
	return len(failed) > 0
}

// particulars are the parts of a message that differ between the seeds of one cause: lists, values, numbers, and names with a number.
var particulars = regexp.MustCompile(`(?s)[{\n].*|\[[^\]]*\]|[\w.-]*\d[\w.]*`)

func kindOf(message string) string {
	return strings.TrimRight(particulars.ReplaceAllString(judge.WithoutClass(message), "…"), "…[ ")
}

// byClass returns a line for each group of failures, the gravest first, and a line with the number of seeds in each class.
func (s *Summary) byClass() string {
	var lines, totals []string
	for _, class := range judge.Classes() {
		seeds := map[uint64]bool{}
		for _, key := range ordered.Keys(s.groups) {
			if g := s.groups[key]; g.class == class {
				slices.Sort(g.seeds)
				lines = append(lines, fmt.Sprintf("%s %6d  %s  %v", class, len(g.seeds), g.kind, g.seeds[:min(len(g.seeds), listedSeeds)]))
				for _, seed := range g.seeds {
					seeds[seed] = true
				}
			}
		}
		totals = append(totals, fmt.Sprint(class, " ", len(seeds)))
	}
	return strings.Join(append(lines, fmt.Sprintf("failures by class in %d seeds: %s", s.Seeds, strings.Join(totals, ", "))), "\n")
}

// result returns what the runner of a release has to know. An open fault counts there like any other failure of its class.
func (s *Summary) result() tier.SeedResult {
	r := tier.SeedResult{World: s.family.World, Seeds: s.Seeds}
	for _, key := range ordered.Keys(s.groups) {
		g := s.groups[key]
		r.Failures = append(r.Failures, tier.SeedFailure{Class: string(g.class), Message: g.kind, Seeds: slices.Sorted(slices.Values(g.seeds))})
	}
	return r
}

func (s *Summary) report(t *testing.T, took time.Duration) {
	t.Helper()
	for _, key := range ordered.Keys(s.groups) {
		g := s.groups[key]
		slices.Sort(g.seeds)
		all := fmt.Sprintf("%d of %d seeds, such as %v", len(g.seeds), s.Seeds, g.seeds[:min(len(g.seeds), listedSeeds)])
		if o := g.shortest; g.open != nil {
			t.Logf("an open fault, %v\n  in %s\n  the shortest says: %s\n  again: %s", g.open, all, g.message, s.family.Again(o.Seed))
		} else if g.class == judge.C && tier.Limited() { // the runner of a release counts these over all families
			t.Logf("seed %d: %s\n  it is the shortest of %s\n  again: %s", o.Seed, g.message, all, s.family.Again(o.Seed))
		} else {
			t.Errorf("seed %d: %s\n  it is the shortest of %s\n  again: %s\n%s", o.Seed, g.message, all, s.family.Again(o.Seed), o.Details)
		}
	}
	if tier.Limited() {
		t.Log(s.result().Line())
	}
	if t.Logf("%d seeds from %d in %v\n%s", s.Seeds, s.family.First, took.Round(time.Millisecond), s.byClass()); !testing.Verbose() {
		return
	}
	var counts strings.Builder
	for _, name := range ordered.Keys(s.Counts) {
		fmt.Fprintf(&counts, "%s: %d in %d seeds\n", name, s.Counts[name], s.With[name])
	}
	t.Logf("what has happened:\n%sexemptions:\n%v", &counts, s.exemptions)
}

// Expect fails the test if something has never happened, although there were enough seeds. A simulation proves nothing about that.
func (s *Summary) Expect(t *testing.T, enough int, names ...string) {
	t.Helper()
	for _, name := range names {
		if s.Seeds >= enough && s.With[name] == 0 {
			t.Errorf("never seen in %d seeds: %s", s.Seeds, name)
		}
	}
}

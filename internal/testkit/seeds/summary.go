package seeds

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/internal/base/ordered"
	"baton/internal/testkit/exemption"
	"baton/internal/testkit/judge"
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
	for _, message := range o.Failures {
		open, key := judge.OpenFaultOf(message), kindOf(message)
		if open != nil {
			key = open.String()
		} else if failFast() { // few seeds have failed, and a person or a program wants the first one
			key = fmt.Sprint(o.Seed)
		}
		g := s.groups[key]
		if g == nil {
			g = &group{open: open}
			s.groups[key] = g
		}
		if g.seeds == nil || o.Length < g.shortest.Length {
			g.shortest, g.message = o, message
		}
		if !slices.Contains(g.seeds, o.Seed) {
			g.seeds = append(g.seeds, o.Seed)
		}
		if open == nil {
			return true // what follows a failure may only be its consequence
		}
	}
	return false
}

// particulars are the parts of a message that differ between the seeds of one cause: lists, values, numbers, and names with a number.
var particulars = regexp.MustCompile(`(?s)[{\n].*|\[[^\]]*\]|[\w.-]*\d[\w.]*`)

func kindOf(message string) string {
	return strings.TrimRight(particulars.ReplaceAllString(message, "…"), "…[ ")
}

func (s *Summary) report(t *testing.T, took time.Duration) {
	t.Helper()
	for _, key := range ordered.Keys(s.groups) {
		g := s.groups[key]
		slices.Sort(g.seeds)
		all := fmt.Sprintf("%d of %d seeds, such as %v", len(g.seeds), s.Seeds, g.seeds[:min(len(g.seeds), listedSeeds)])
		if o := g.shortest; g.open != nil {
			t.Logf("an open fault, %v\n  in %s\n  the shortest says: %s\n  again: %s", g.open, all, g.message, s.family.Again(o.Seed))
		} else {
			t.Errorf("seed %d: %s\n  it is the shortest of %s\n  again: %s\n%s", o.Seed, g.message, all, s.family.Again(o.Seed), o.Details)
		}
	}
	if t.Logf("%d seeds from %d in %v", s.Seeds, s.family.First, took.Round(time.Millisecond)); !testing.Verbose() {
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

package main

import (
	"fmt"
	"slices"
	"testing"
)

func TestStepsOfARelease(t *testing.T) {
	const (
		head = `package p
			import ("os"; "testing"; "baton/help"; families "baton/testbed/judge/seeds"; "baton/testbed/kit/tier")
			var first = flag.Uint64("seed", tier.FirstSeed(), "")
			func (w *world) size() int { return tier.Pick[uint64](1, 2, 3) }
			func ping() { pong() }
			func pong() { ping(); families.Search(t) }
			`
		help = `package help
			import "baton/testbed/kit/tier"
			func Late(t testing.TB) { tier.Need(t, tier.Release) }
			func Start(t testing.TB) { tier.Need(t, tier.CI); if tier.Soaking() || old() { tier.KafkaTooOld(t, "old") } }
			func (c *Cluster) Cut() { if !root() { tier.Unable(c.t, "no root") } }`
		none, tests, stories = "[]", "[release-tests]", "[release-stories]"
	)
	steps, err := choose(allSteps(options{kafkas: []string{"2.4.1"}}), []string{"release"})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ dir, body, want string }{
		{"p", `tier.Need(t, tier.CI); help.Start(t); _ = tier.Has(tier.CI)`, none},
		{"p", `_ = tier.Pick(1, 200/slower, 200/slower)`, none},
		{"p", `_ = tier.Pick(1, 2, 3)`, tests},
		{"p", `_ = tier.Pick(nil, []int{1}, []int{2})`, tests},
		{"p", `_ = tier.Has(b.tier)`, tests},
		{"p", `_ = tier.Limited()`, tests},
		{"p", `_ = tier.Later()`, tests},
		{"p", `w.size()`, tests},
		{"p", `_ = *first`, tests},
		{"p", `first := *first`, tests},
		{"p", `{ first := 1 }; _ = *first`, tests},
		{"p", `first := 1; _ = pair{first: first}.first`, none},
		{"p", `for _, first := range all { _ = first }; _ = func(first int) { _ = first }; var first int; _ = first`, none},
		{"p", `os.Getenv("BATON_WALKS_SEED")`, tests},
		{"p", `help.Late(t)`, tests},
		{"p", `c.Cut()`, tests},
		{"p", `} ; func TestMain(m *testing.M) { _ = *first`, tests},
		{"p", "_ = *first\n//tier:background It has no clock.\n", "[release-simulations]"},
		{"p", `ping(); _ = *first`, "[seeds]"},
		{"p", `tier.Need(t, tier.First, tier.Soak); ping()`, none},
		{"testbed/e2e/p", `help.Start(t); w.size()`, none},
		{"testbed/e2e/p", `tier.Need(t, tier.Release)`, stories},
		{"testbed/e2e/p", `t.Run("old", func(t *testing.T) { tier.Need(t, tier.Release) })`, stories},
		{"testbed/e2e/p", `tier.Need(t, tier.CI); c.Cut()`, stories},
		{"testbed/e2e/p", `tier.Need(t, tier.Release, tier.Soak)`, none},
		{"testbed/e2e/p", `tier.Need(t, tier.Release, tier.Soak, tier.EachKafka)`, "[matrix-2.4.1]"},
	} {
		files, err := readSources(writeFiles(t, map[string]string{
			"help/help.go": help, c.dir + "/p_test.go": head + "func TestA(t *testing.T) {" + c.body + "}"}))
		if err != nil {
			t.Fatal(err)
		}
		p := packagesOf(files)[0]
		taking := slices.DeleteFunc(slices.Clone(steps), func(s step) bool { return !s.takes(p, p.tests[0]) })
		if got := fmt.Sprint(taking); got != c.want {
			t.Errorf("%s: %s: it runs in %s, want %s", c.dir, c.body, got, c.want)
		}
	}
}

// The Makefile and people choose steps by these names.
func TestNamesOfSteps(t *testing.T) {
	for name, want := range map[string]string{
		"release": "[planted-bugs planted-bugs-by-seeds seeds release-simulations release-tests release-stories matrix-2.4.1 java-client " +
			"packages fuzz]",
		"seeds":            "[seeds]",
		"soak":             "[tools long-simulations long-tests long-stories more-race long-benchmarks fuzz]",
		"kafkas-own-tests": "[kafkas-own-tests]",
		"upgrades":         "[upgrades]",
		"zookeeper":        "[zookeeper]",
	} {
		if got, err := choose(allSteps(options{kafkas: []string{"2.4.1"}}), []string{name}); fmt.Sprint(got) != want {
			t.Errorf("%s stands for %v (%v), want %s", name, got, err, want)
		}
	}
}

package main

import (
	"fmt"
	"strings"
	"testing"

	"baton/testbed/kit/tier"
)

// wholeRange returns the body of a test that reports all seeds of a release, with these failures in sim.
func wholeRange(failures ...tier.SeedFailure) string {
	return fmt.Sprintf("if false { seeds.Search() }; t.Log(%q); t.Log(%q)", tier.SeedResult{World: tier.Coresim, Seeds: 100_000}.Line(),
		tier.SeedResult{World: tier.Sim, Seeds: 4_000, Failures: failures}.Line())
}

func failing(class string, from, to uint64) tier.SeedFailure {
	f := tier.SeedFailure{Class: class, Message: "it is late"}
	for seed := from; seed <= to; seed++ {
		f.Seeds = append(f.Seeds, seed)
	}
	return f
}

func TestWhichSeedsBlockARelease(t *testing.T) {
	type failures = []tier.SeedFailure
	for name, c := range map[string]struct {
		coresim, sim failures
		simSeeds     int
		want         string
	}{
		"none":                   {nil, nil, 4000, ""},
		"20 of class C":          {failures{failing("C", 1, 10)}, failures{failing("C", 1, 10)}, 4000, ""},
		"two messages of a seed": {failures{failing("C", 1, 20), failing("C", 1, 5)}, nil, 4000, ""},
		"21 of class C":          {failures{failing("C", 1, 11)}, failures{failing("C", 1, 10)}, 4000, "21 seeds of class C block"},
		"class A":                {failures{failing("A", 3, 3)}, nil, 4000, "class A or B blocks"},
		"class B":                {nil, failures{failing("B", 3, 3)}, 4000, "class A or B blocks"},
		"a family is missing":    {nil, nil, 3600, "sim has run 3600 seeds, and a release has 4000"},
	} {
		found := &result{}
		found.of("a").Seeds["TestA"] = []tier.SeedResult{{World: tier.Coresim, Seeds: 100_000, Failures: c.coresim}}
		found.of("b").Seeds["TestB"] = []tier.SeedResult{{World: tier.Sim, Seeds: c.simSeeds, Failures: c.sim}}
		var out strings.Builder
		if ok := judgeSeeds(&out, 7, found); ok != (c.want == "") || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: the release is allowed: %t, want %q in\n%s", name, ok, c.want, &out)
		}
	}
}

func TestOnlyTheSeedsRun(t *testing.T) {
	tier.Need(t, tier.CI)
	m := newModule(t, map[string]string{"a TestRange": wholeRange(failing("C", 8, 9)), "a TestLong": "tier.Need(t, tier.Release)"})
	out, ran := m.run(nil, "-resume", "-seed", "7", "seeds")
	m.matches(strings.Join(ran, ""), "^TestRange release kafka= seed=7\n$")
	m.matches(out, `from seed 7:\n`, `\ncoresim +100000 +0 +0 +0\nsim +4000 +0 +0 +2\nC  ./a TestRange  \[8 9\]  it is late\n`)

	m = newModule(t, map[string]string{"a TestRange": wholeRange(failing("C", 1, 500))}) // go test -json splits so long a line
	out, _ = m.run(errFailed, "-resume", "-seed", "7", "seeds")
	m.matches(out, "FAIL: 500 seeds of class C block the release")
	if _, ran = m.run(errFailed, "-resume", "-seed", "7", "seeds"); len(ran) > 0 {
		t.Errorf("the resumed run has repeated %v", ran)
	}
}

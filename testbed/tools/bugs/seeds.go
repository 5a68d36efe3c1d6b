package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
)

// runner runs a range with one bug, and returns nil if no seed fails.
type runner func(seedRange) (*finding, error)

// lowestSeed returns the lowest failing seed of some families within their limits, nil if there is none. Most bugs show in the first seeds,
// so all families run the seeds 1 to 2, then 3 to 8, then 9 to 32, and so on.
func (run runner) lowestSeed(families []family) (lowest *finding, _ error) {
	for first, last := uint64(1), uint64(2); ; first, last = last+1, 4*last {
		ran := false
		for _, f := range families {
			r := seedRange{f, first, min(last, f.limit)}
			if lowest != nil {
				r.last = min(r.last, lowest.last-1)
			}
			if r.last < r.first {
				continue
			}
			got, err := run(r)
			if err != nil {
				return nil, err
			}
			if ran = true; got != nil {
				lowest = got
			}
		}
		if lowest != nil || !ran {
			return lowest, nil
		}
	}
}

// withinTwice searches twice the seeds of a stored figure: in its own family, and only then in the others.
func (run runner) withinTwice(s *simulation, stored figure) (*finding, error) {
	var own, others []family
	for _, f := range s.families {
		if f.limit = 2 * stored.seed; f.test == stored.test {
			own = append(own, f)
		} else {
			others = append(others, f)
		}
	}
	if got, err := run.lowestSeed(own); got != nil || err != nil {
		return got, err
	}
	return run.lowestSeed(others)
}

// seedResult is what one simulation has shown for one bug.
type seedResult struct {
	linked  bool   // the simulation links the patched code
	figure  figure // the zero value if no seeds were searched
	message string // of the failing seed
	// replayed are the stored seeds that fail with the bug and pass without it.
	replayed []figure
	problems []string // why the check fails
}

// seedSearch measures how many seeds the simulations need to find each bug, or checks that they still find it.
type seedSearch struct {
	options
	tree        *tree
	imports     imports
	simulations []*simulation
}

// runSeedSearch tests the chosen bugs. The binaries have all bugs in any case, so that the build cache serves each choice.
func (s *search) runSeedSearch(ctx context.Context, o options, all, chosen []patch) (ok bool, err error) {
	ss := seedSearch{options: o, imports: s.imports}
	ss.simulations = slices.DeleteFunc(allSimulations(), func(sim *simulation) bool { return o.level != "" && sim.name != o.level })
	if len(ss.simulations) == 0 {
		return false, fmt.Errorf("no simulation with the name %q", o.level)
	}
	if ss.tree, err = newTree(s.root, s.temp); err != nil {
		return false, err
	}
	if err := ss.tree.plantAll(ctx, all); err != nil {
		return false, err
	}
	for _, sim := range ss.simulations {
		if _, err := ss.tree.build(ctx, sim.dir); err != nil {
			return false, fmt.Errorf("cannot build %s with all bugs: %w", sim.name, err)
		}
		if err := ss.testUnchanged(ctx, sim); err != nil {
			return false, err
		}
	}
	rows, errs := make([][]seedResult, len(chosen)), make([]error, len(chosen))
	concurrently(len(chosen), func(i int) { rows[i], errs[i] = ss.testBug(ctx, chosen[i]) })
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	if err := errors.Join(errs...); err != nil {
		return false, err
	}
	return ss.printTable(os.Stdout, chosen, rows), nil
}

func (ss *seedSearch) runner(ctx context.Context, s *simulation, bug string) runner {
	return func(r seedRange) (*finding, error) { return ss.tree.runSeeds(ctx, s, bug, r) }
}

// testUnchanged runs all seeds of a measurement without a bug, because a seed that always fails would seem to find every bug. A check
// repeats only its failing seeds without the bug, which is cheaper.
func (ss *seedSearch) testUnchanged(ctx context.Context, s *simulation) error {
	if ss.check {
		return nil
	}
	got, err := ss.runner(ctx, s, noBug).lowestSeed(s.families)
	if got != nil {
		return fmt.Errorf("%v fails without a bug: %s", figure{s.name, got.test, got.last}, got.message)
	}
	return err
}

// testBug returns a result for each simulation. It stores each one at once, so that an interrupted measurement keeps its figures.
func (ss *seedSearch) testBug(ctx context.Context, p patch) ([]seedResult, error) {
	results := make([]seedResult, len(ss.simulations))
	for i, s := range ss.simulations {
		r := &results[i]
		if r.linked = slices.ContainsFunc(p.packages, func(dir string) bool { return slices.Contains(ss.imports[s.dir], dir) }); r.linked {
			with, without := ss.runner(ctx, s, p.name), ss.runner(ctx, s, noBug)
			search := r.measure
			if ss.check {
				search = func(s *simulation, with runner) error { return r.check(s, figuresOf(p.seeds, s), with, without) }
			}
			if err := errors.Join(search(s, with), r.replay(s, figuresOf(p.replays, s), with, without)); err != nil {
				return nil, fmt.Errorf("%s: %w", p.name, err)
			}
		} else if slices.ContainsFunc(figuresOf(slices.Concat(p.seeds, p.replays), s), figure.isFound) {
			r.problems = append(r.problems, s.name+" no longer links the patched code")
		}
		if r.figure != (figure{}) {
			fmt.Fprintf(os.Stderr, "%s: %v %.200s\n", p.name, r.figure, r.message)
		}
		if ss.storeHints {
			if err := r.store(p, s); err != nil {
				return nil, err
			}
		}
	}
	return results, nil
}

// note keeps the result of a search. If a test has not named its seed, the end of its range counts.
func (r *seedResult) note(s *simulation, got *finding) {
	if r.figure = (figure{simulation: s.name}); got != nil {
		r.figure, r.message = figure{s.name, got.test, got.last}, got.message
	}
}

func (r *seedResult) measure(s *simulation, with runner) error {
	got, err := with.lowestSeed(s.families)
	r.note(s, got)
	return err
}

// check searches again for a bug that the simulation has found before.
func (r *seedResult) check(s *simulation, stored []figure, with, without runner) error {
	if len(stored) == 0 {
		r.problems = append(r.problems, "it has no figure for "+s.name+"; measure it with -seeds -store-hints")
		return nil
	}
	if !stored[0].isFound() {
		return nil
	}
	got, err := with.withinTwice(s, stored[0])
	if err != nil {
		return err
	}
	if r.note(s, got); got == nil {
		r.problems = append(r.problems, fmt.Sprintf("%s no longer finds it within %d seeds", s.name, 2*stored[0].seed))
		return nil
	}
	always, err := without(got.seedRange)
	if always != nil {
		r.problems = append(r.problems, fmt.Sprintf("%v also fails without the bug: %s", r.figure, always.message))
	}
	return err
}

// replay runs single seeds, which have to fail with the bug and pass without it.
func (r *seedResult) replay(s *simulation, stored []figure, with, without runner) error {
	for _, f := range stored {
		one := seedRange{s.family(f.test), f.seed, f.seed}
		got, err := with(one)
		if err != nil {
			return err
		}
		if got == nil {
			r.problems = append(r.problems, fmt.Sprintf("%v no longer finds it", f))
			continue
		}
		switch always, err := without(one); {
		case err != nil:
			return err
		case always != nil:
			r.problems = append(r.problems, fmt.Sprintf("%v also fails without the bug: %s", f, always.message))
		default:
			r.replayed = append(r.replayed, f)
		}
	}
	return nil
}

// store writes a measurement into the patch, and removes the seeds that prove nothing any more.
func (r *seedResult) store(p patch, s *simulation) error {
	var measured []figure
	if r.linked {
		measured = append(measured, r.figure)
	}
	return errors.Join(p.storeFigures(seedsPrefix, s, measured...), p.storeFigures(replayPrefix, s, r.replayed...))
}

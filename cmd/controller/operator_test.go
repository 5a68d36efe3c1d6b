package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"baton/admin"
	"baton/testbed/judge/seeds"
	"baton/testbed/kit/bubble"
	"baton/testbed/kit/tier"
	"baton/testbed/sim"
)

// The obeying operator of package sim is tested here, because it enters real command lines.

var (
	firstSeed = flag.Uint64("seed", tier.FirstSeed(), "TestObeyingOperator: the first seed")
	seedCount = flag.Int("seeds", 0, "TestObeyingOperator: number of seeds; a single one has a full trace")
)

// usualSeeds are the sample that runs without -seeds. They were chosen for full disks beside a drain, an ISR that has lost a broker and a
// disk, two dead brokers, a deletion that a failed disk holds up, a step that ends between racks, disks that fill in turn, and a cut link.
var usualSeeds = []uint64{23, 1108, 598708243, 5656, 560945676, 560946820, 15416686}

func TestObeyingOperator(t *testing.T) {
	chosen := usualSeeds[:tier.Pick(3, len(usualSeeds), len(usualSeeds))]
	f := seeds.Family{First: *firstSeed, Asked: *seedCount, Chosen: chosen, World: tier.Sim, Percent: 4, OneThread: true,
		Run: func(seed uint64, alone bool) seeds.Outcome { return obey(t, seed, alone) },
		Again: func(seed uint64) string {
			return fmt.Sprintf("go test ./cmd/controller -run TestObeyingOperator -seed %d -seeds 1", seed)
		}}
	seeds.Search(t, f)
}

// obey runs a seed. It writes the trace if that fails, or is the only one.
func obey(t *testing.T, seed uint64, alone bool) seeds.Outcome {
	var r sim.Result
	var commands []string
	bubble.Test(t, func(*testing.T) { commands, r = sim.Obey(sim.Config{Seed: seed, Full: alone}, agreeingTerminal) })
	trace := filepath.Join(os.TempDir(), fmt.Sprintf("baton-%d-operator-%d.trace", os.Getuid(), seed))
	if len(r.Failures) > 0 || alone {
		if err := os.WriteFile(trace, []byte(r.Trace), 0o600); err != nil {
			t.Error(err)
		}
	}
	for _, line := range commands {
		r.Counts["command "+strings.Fields(line)[1]]++
	}
	return seeds.Outcome{Failures: r.Failures, Details: "  trace: " + trace, Length: len(r.Trace), Counts: r.Counts}
}

func agreeingTerminal(ctx context.Context, cl *admin.Client, args []string) (stdout, stderr string, exitCode int) {
	var out, errs strings.Builder
	a := &app{in: strings.NewReader("yes\n"), out: &out, errs: &errs, tty: true, simulated: cl}
	exitCode = a.main(ctx, args)
	return out.String(), errs.String(), exitCode
}

package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"baton/admin"
	"baton/internal/testkit/bubble"
	"baton/internal/testkit/exemption"
	"baton/internal/testkit/tier"
	"baton/sim"
)

// The obeying operator of package sim is tested here, because it enters real command lines.

var (
	firstSeed = flag.Uint64("seed", tier.FirstSeed(), "TestObeyingOperator: the first seed")
	seedCount = flag.Int("seeds", tier.NewSeeds(0, 2000), "TestObeyingOperator: number of seeds; a single one has a full trace")
)

// usualSeeds run without -seeds. They have full disks beside a drain, an ISR that has lost a broker and a disk, two dead brokers,
// a deletion that a failed disk holds up, a step without a leader, a step that ends between racks, disks that fill in turn,
// a last broker that is drained, a step that only has a dead replica left to remove, a repair over a cut link, a
// reassignment to a dead broker that has outlived its job, and an empty receiver that dies with the active Baton.
var usualSeeds = []uint64{23, 1108, 598708243, 5656, 598708161, 560945676, 560946820, 158778406, 625159669, 15416686, 6150282, 8405073,
	7455651}

// maxFailedSeeds ends a batch.
const maxFailedSeeds = 5

func TestObeyingOperator(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // runs are easier to repeat with one thread
	seeds := usualSeeds
	if *seedCount > 0 {
		seeds = nil
		for i := range uint64(*seedCount) {
			seeds = append(seeds, *firstSeed+i)
		}
	}
	var most []string
	exempted := exemption.Counts{}
	failed, hardest, counts := 0, seeds[0], map[string]int{}
	for i, seed := range seeds {
		commands, ok := obey(t, seed)
		for name, uses := range exemption.Take() {
			exempted[name] += min(uses, 1) // the judge looks at the same state many times
		}
		if !ok {
			if failed++; failed == maxFailedSeeds {
				t.Fatalf("stopped after %d seeds", i+1)
			}
		} else if len(commands) > len(most) {
			most, hardest = commands, seed
		}
		for _, line := range commands {
			counts[strings.Fields(line)[1]]++
		}
	}
	t.Logf("%d seeds, %d failed, commands: %v; seed %d has needed most, %d: %q", len(seeds), failed, counts, hardest, len(most), most)
	t.Logf("seeds with an exemption:\n%v", exempted)
}

// obey runs a seed. It writes the trace if that fails, or is the only one.
func obey(t *testing.T, seed uint64) (commands []string, ok bool) {
	var r sim.Result
	bubble.Test(t, func(*testing.T) {
		commands, r = sim.Obey(sim.Config{Seed: seed, Full: *seedCount == 1}, agreeingTerminal)
	})
	trace := filepath.Join(os.TempDir(), fmt.Sprintf("baton-operator-%d.trace", seed))
	if r.Err != nil {
		t.Errorf("seed %d: %v\n  trace: %s\n  again: go test ./cmd/controller -run TestObeyingOperator -seed %[1]d -seeds 1", seed, r.Err, trace)
	}
	if r.Err != nil || *seedCount == 1 {
		if err := os.WriteFile(trace, []byte(r.Trace), 0o600); err != nil {
			t.Error(err)
		}
	}
	return commands, r.Err == nil
}

func agreeingTerminal(ctx context.Context, cl *admin.Client, args []string) (stdout, stderr string, exitCode int) {
	var out, errs strings.Builder
	a := &app{in: strings.NewReader("yes\n"), out: &out, errs: &errs, tty: true, simulated: cl}
	exitCode = a.main(ctx, args)
	return out.String(), errs.String(), exitCode
}

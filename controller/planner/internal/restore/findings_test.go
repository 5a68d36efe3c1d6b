package restore

import (
	"math"
	"testing"

	"baton/controller/planner/internal/kernel"
	"baton/epoch"
	"baton/partition/election"
)

func restoredIn(controllerEpoch epoch.Controller) *Findings {
	return &Findings{base: base{env: &Env{Context: &kernel.Context{Fence: epoch.Fence{Epoch: controllerEpoch}}}}, restored: true}
}

// The same backup is restored every ten seconds. Each time, the partition gets a leader, and then another id and an adoption.
func TestLeaderEpochsGrowOverRestoresInARow(t *testing.T) {
	for _, withRecords := range []int{0, 1, 5} { // how many of the restores are followed by records
		var onDisk, seen epoch.Leader = 7, 20
		for i := range 5 {
			fi := restoredIn(epoch.Controller(1005 + 10*i))
			first := fi.Above(onDisk) + 1
			if first <= seen {
				t.Fatalf("restore %d continues in epoch %d, and clients have seen %d", i+1, first, seen)
			}
			if seen = fi.Above(fi.SkipEpochs(fi.SkipEpochs(first+1))+1) + 1; i < withRecords {
				onDisk = first
			}
		}
	}
}

// Two adoptions come before the first election.
func TestAdoptionsStayBelowTheNextRestore(t *testing.T) {
	fi := restoredIn(1005)
	if seen, next := fi.Above(fi.SkipEpochs(fi.SkipEpochs(1)+1)+1), restoredIn(1015).Above(1); next <= seen {
		t.Errorf("the next restore continues above %d, and clients have seen %d", next, seen)
	}
}

// Elections since the backup have begun eras, and only clients have seen these, because no record was written.
func TestRestoreSkipsUnseenEras(t *testing.T) {
	for _, inBackup := range []int32{7, 300_004, 2_000_000} {
		seen := inBackup
		for range 4 {
			seen = election.NextEra(seen+2) + 3
		}
		if got := restoredIn(1005).Above(epoch.Leader(inBackup)); int32(got) <= seen {
			t.Errorf("epoch %d continues above %d, and clients have seen %d", inBackup, got, seen)
		}
	}
}

func TestSkipIsLongAwayFromTheFloor(t *testing.T) {
	for name, c := range map[string]struct {
		controllerEpoch epoch.Controller
		restored        bool
		newest, want    epoch.Leader
	}{
		"no restore":                          {1005, false, 1_005_001, 1_505_001},
		"the controller epoch has not jumped": {5, true, 3, 500_003},
		"an epoch far above the floor":        {1005, true, 1_200_000, 1_700_000},
		"a floor above its limit":             {20_000_000, true, maxSkippedTo + 1, maxSkippedTo + 500_001},
		"the last epochs":                     {1005, true, math.MaxInt32 - 5, math.MaxInt32 - 1},
	} {
		fi := restoredIn(c.controllerEpoch)
		if fi.restored = c.restored; fi.Above(c.newest) != c.want {
			t.Errorf("%s: got %d, want %d", name, fi.Above(c.newest), c.want)
		}
	}
}

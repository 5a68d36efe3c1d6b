package partition

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

// referenceAssign is Kafka's assignment algorithm with explicit scans instead of formulas.
func referenceAssign(brokers []UsableBroker, racks bool, n, factor, start, shift int) [][]int32 {
	m := len(brokers)
	names := map[string]bool{}
	for _, b := range brokers {
		names[b.Rack] = true
	}
	var out [][]int32
	for p := range n {
		if p > 0 && p%m == 0 {
			shift++
		}
		f := (p + start) % m
		replicas := []int32{brokers[f].ID}
		usedRacks := map[string]bool{brokers[f].Rack: true}
		usedBrokers := map[int32]bool{brokers[f].ID: true}
		k := 0
		for j := range factor - 1 {
			if !racks {
				replicas = append(replicas, brokers[(f+1+(shift+j)%(m-1))%m].ID)
				continue
			}
			for ; ; k++ { // the scan continues from the previous follower
				c := brokers[(f+1+(shift*len(names)+k)%(m-1))%m]
				if (!usedRacks[c.Rack] || len(usedRacks) == len(names)) && (!usedBrokers[c.ID] || len(usedBrokers) == m) {
					replicas = append(replicas, c.ID)
					usedRacks[c.Rack], usedBrokers[c.ID] = true, true
					break
				}
			}
		}
		out = append(out, replicas)
	}
	return out
}

// testBrokers returns m brokers with a varying number of brokers in each rack, or without racks if racks is 0.
// ordered is the same list with racks alternating.
func testBrokers(m, racks int) (given, ordered []UsableBroker) {
	byRack := map[string][]UsableBroker{}
	for i := range m {
		p := UsableBroker{ID: int32(i + 1)}
		if racks > 0 {
			p.Rack, p.HasRack = fmt.Sprintf("r%d", i*i%racks), true
		}
		given = append(given, p)
		byRack[p.Rack] = append(byRack[p.Rack], p)
	}
	if racks == 0 {
		return given, given
	}
	for round := range m {
		for r := range racks {
			if l := byRack[fmt.Sprintf("r%d", r)]; round < len(l) {
				ordered = append(ordered, l[round])
			}
		}
	}
	return given, ordered
}

func TestAssignReplicasAgainstReference(t *testing.T) {
	for m := 1; m <= 7; m++ {
		for racks := range 4 {
			given, ordered := testBrokers(m, racks)
			for factor := 1; factor <= m; factor++ {
				for seed := range m * m {
					got, err := AssignReplicas(given, 15, int16(factor), uint64(seed))
					if err != nil {
						t.Fatal(err)
					}
					want := referenceAssign(ordered, racks > 0, 15, factor, seed%m, seed/m)
					if fmt.Sprint(got) != fmt.Sprint(want) {
						t.Fatalf("%d brokers, %d racks, factor %d, seed %d:\n%v\n%v", m, racks, factor, seed, got, want)
					}
				}
			}
		}
	}
}

// TestAssignReplicasBalance: a partition's replicas are distinct and use as many racks as possible, and each broker
// leads equally many partitions.
func TestAssignReplicasBalance(t *testing.T) {
	for m := 1; m <= 7; m++ {
		for racks := range 4 {
			given, _ := testBrokers(m, racks)
			names := map[string]bool{}
			rackOf := map[int32]string{}
			for _, p := range given {
				names[p.Rack] = true
				rackOf[p.ID] = p.Rack
			}
			for factor := 1; factor <= m; factor++ {
				got, err := AssignReplicas(given, int32(3*m), int16(factor), uint64(5*m+factor))
				if err != nil {
					t.Fatal(err)
				}
				leaders := map[int32]int{}
				for _, l := range got {
					leaders[l[0]]++
					used := map[string]bool{}
					for i, id := range l {
						used[rackOf[id]] = true
						if slices.Contains(l[:i], id) {
							t.Fatalf("%d twice in %v", id, l)
						}
					}
					if racks > 0 && len(used) != min(factor, len(names)) {
						t.Fatalf("%v uses %d of %d racks", l, len(used), len(names))
					}
				}
				for id, n := range leaders {
					if n != 3 {
						t.Fatalf("%d leads %d of %d partitions", id, n, 3*m)
					}
				}
			}
		}
	}
}

func TestAssignReplicasErrors(t *testing.T) {
	given, _ := testBrokers(2, 0)
	for _, c := range []struct {
		n      int32
		factor int16
		want   error
	}{{0, 1, ErrInvalidPartitions}, {1, 0, ErrInvalidReplicationFactor}, {1, 3, ErrTooFewBrokers}} {
		if _, err := AssignReplicas(given, c.n, c.factor, 0); !errors.Is(err, c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// Kafka's controller assigns no replicas if only some brokers have a rack.
func TestMixedRacks(t *testing.T) {
	brokers := []UsableBroker{{ID: 1, Rack: "a", HasRack: true}, {ID: 2, HasRack: true}, {ID: 3}}
	if got, err := AssignReplicas(brokers, 1, 2, 0); !errors.Is(err, ErrMixedRacks) {
		t.Errorf("placed on %v, %v", got, err)
	}
	if got, err := AssignAddedPartitions(brokers, 1, 1, 2, 1); !errors.Is(err, ErrMixedRacks) {
		t.Errorf("placed on %v, %v", got, err)
	}
	if _, err := AssignReplicas(WithoutMixedRacks(brokers), 1, 3, 0); err != nil {
		t.Error(err)
	}
	if _, err := AssignReplicas(brokers[:2], 1, 2, 0); err != nil { // the empty string is a rack
		t.Error(err)
	}
}

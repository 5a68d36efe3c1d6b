package election

import "testing"

// TestBestReplicaDoesNotDependOnTheOrder checks all orders of all small sets of logs, in sync or not. The best log is never certainly
// behind another one, and it is the same log in each order.
func TestBestReplicaDoesNotDependOnTheOrder(t *testing.T) {
	var small []Log
	for lo := range int32(4) {
		for hi := lo; hi < 4; hi++ {
			for end := range int64(3) {
				small = append(small, Log{End: end + 1, Last: Epochs{Min: lo, Max: hi}})
			}
		}
	}
	orders := [][3]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}}
	type member struct {
		log    *Log
		inSync bool
	}
	var all []member
	for i := range small {
		all = append(all, member{&small[i], true}, member{&small[i], false})
	}
	opposite := 0 // cases in which a log of unknown order is between two others
	for i, x := range all {
		for j, y := range all[:i+1] {
			for _, z := range all[:j+1] {
				set := [3]member{x, y, z}
				if Compare(*x.log, *y.log) == Unknown && Compare(*y.log, *z.log) == Unknown && Compare(*x.log, *z.log) != Unknown {
					opposite++
				}
				var first member
				for n, order := range orders {
					logs := Logs{Restored: true}
					var replicas []Replica
					for id, at := range order {
						replicas = append(replicas, replica(int32(id), set[at].inSync).has(set[at].log))
						logs.All = append(logs.All, ReplicaLog{ID: int32(id), Log: *set[at].log, InSync: set[at].inSync})
					}
					best, _ := logs.Best()
					chosen := set[order[best.ID]]
					for _, o := range set {
						if Compare(*chosen.log, *o.log) == Behind {
							t.Fatalf("%+v is chosen among %+v: it is behind %+v", chosen.log, logs.All, o.log)
						}
					}
					if n == 0 {
						first = chosen
					}
					if chosen.log.End != first.log.End || chosen.inSync != first.inSync {
						t.Fatalf("%+v is chosen in one order, %+v in another", first.log, chosen.log)
					}
					p := restarted(replicas...)
					p.Restored = logs.Restored
					if d := Decide(&p); d.Elected >= 0 && set[order[d.Elected]] != chosen {
						t.Fatalf("%+v: replica %d leads, and %+v is the best log", logs.All, d.Elected, chosen.log)
					}
				}
			}
		}
	}
	if opposite == 0 {
		t.Error("no log of unknown order was between two others")
	}
}

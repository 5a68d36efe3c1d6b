package simbroker

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition"
)

const mb = 1_000_000

// on runs f on the loop of a broker.
func on[T any](w *world, id int32, f func(p *process) T) T {
	v, _ := ask(w.procs[id], func() T { return f(w.procs[id]) })
	return v
}

func (w *world) change(id int32, f func(p *process)) {
	on(w, id, func(p *process) bool { f(p); return true })
}

// removeThird deletes the replica of broker 3. From then on, t-0 has old records for this broker.
func (w *world) removeThird(old int64) {
	w.elect(1, 1, 2)
	w.change(3, func(p *process) {
		p.stopOne(t0, epochUnknown, true)
		p.opts.LogSize = func(_ partition.ID, bytes int64) int64 { return old + bytes }
	})
	// The replica may have fetched before it was deleted. The ISR change for that must not arrive after the next election.
	synctest.Wait()
}

func (w *world) throttleThird(rate, list string) {
	w.change(3, func(p *process) {
		p.configure("brokers/3", map[string]string{followerRateKey: rate})
		p.configure("topics/t", map[string]string{followerReplicasKey: list})
	})
}

func (w *world) thirdIsInSync() bool {
	return on(w, 1, func(p *process) bool { return slices.Contains(p.parts[t0].isr, 3) })
}

func (w *world) usedByThird() int64 {
	return on(w, 3, func(p *process) int64 { return p.space(p.opts.Disk.dirs[0]).Used + p.space(p.opts.Disk.dirs[1]).Used })
}

func TestACopyTakesTime(t *testing.T) {
	for _, c := range []struct {
		name, rate, list string
		want             time.Duration
	}{
		{"no throttle", "", "", 3 * time.Second},
		{"a listed replica", "10000000", "1:3,0:3, 0:2", 30 * time.Second},
		{"a space before an own entry", "10000000", "0:3, 1:3", 3 * time.Second},
		{"a space behind any entry", "10000000", "0:2 ,0:3", 3 * time.Second},
		{"all replicas", "20000000", "*", 15 * time.Second},
		{"other replicas", "10000000", "0:2,1:3", 3 * time.Second},
		{"a list without a rate", "", "0:3", 3 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.removeThird(300 * mb)
				w.throttleThird(c.rate, c.list)
				w.elect(1, 1, 2)
				time.Sleep(c.want * 8 / 10)
				if used := w.usedByThird(); w.thirdIsInSync() || used < 200*mb || used >= 300*mb {
					t.Errorf("before the end, the copy has %d bytes; in sync: %v", used, w.thirdIsInSync())
				}
				if time.Sleep(c.want * 3 / 10); !w.thirdIsInSync() || w.usedByThird() != 300*mb {
					t.Errorf("the copy has %d bytes, and has not ended", w.usedByThird())
				}
			})
		})
	}
}

func TestACopyNeedsItsLeaderAndSpace(t *testing.T) {
	inWorld(t, func(w *world) {
		w.removeThird(2000 * mb)
		w.change(3, func(p *process) { p.opts.DirBytes = 1000 * mb })
		cl := w.client()
		defer cl.Close()
		if err := w.produce(cl, 3); err != nil {
			t.Fatal(err)
		}
		w.elect(1, 1, 2)
		time.Sleep(2 * time.Second)
		w.want(3, "end 2 high 2 isr []")
		w.net.Cut("b1", "b3")
		time.Sleep(time.Second)
		before := w.usedByThird()
		if time.Sleep(time.Minute); w.usedByThird() != before || before == 0 {
			t.Errorf("without its leader, the copy has grown from %d to %d bytes", before, w.usedByThird())
		}
		w.net.Heal("b1", "b3")
		if time.Sleep(time.Minute); !on(w, 3, func(p *process) bool { return p.parts[t0].offline }) {
			t.Errorf("the directory works with %d bytes", w.usedByThird())
		}
	})
}

// Another copy has exceeded the rate. A listed replica in the ISR notices that only after a new leader epoch.
func TestANewLeaderEpochHoldsBackAListedReplica(t *testing.T) {
	inWorld(t, func(w *world) {
		cl := w.client()
		defer cl.Close()
		wait := func() time.Duration {
			start := time.Now()
			if err := w.produce(cl, 1); err != nil {
				t.Fatal(err)
			}
			return time.Since(start)
		}
		wait()
		w.throttleThird("1000000", "0:3,1:3")
		w.change(3, func(p *process) { p.throttles.record(partition.ID{Topic: "t", Number: 1}, 4*mb) })
		if d := wait(); d > 100*ms {
			t.Errorf("the producer has waited %v for a replica that knows that it is in sync", d)
		}
		w.elect(1, 1, 2, 3)
		if d := wait(); d < 2*time.Second {
			t.Errorf("after a new leader epoch, the producer has waited only %v", d)
		}
	})
}

func TestDeletedFilesStayForAMinute(t *testing.T) {
	inWorld(t, func(w *world) {
		w.change(3, func(p *process) {
			p.opts.LogSize = func(partition.ID, int64) int64 { return mb }
			p.stopOne(t0, epochUnknown, true)
		})
		for _, want := range []int64{mb, 0} {
			time.Sleep(40 * time.Second)
			dir := on(w, 3, func(p *process) kmsg.DescribeLogDirsResponseDir {
				return p.describeDir(p.opts.Disk.dirs[0], func(partition.ID) bool { return true })
			})
			if len(dir.Topics) > 0 || dir.TotalBytes-dir.UsableBytes != want {
				t.Errorf("%+v, want %d used bytes and no log", dir, want)
			}
		}
	})
}

func TestAlterReplicaLogDirs(t *testing.T) {
	inWorld(t, func(w *world) {
		alter := func(dir string, want *kerr.Error) {
			t.Helper()
			req := &kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
				{Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "t", Partitions: []int32{0}}}}}}
			resp := on(w, 3, func(p *process) kmsg.Response { return alterReplicaLogDirs(p, &request{}, req) })
			if got := resp.(*kmsg.AlterReplicaLogDirsResponse).Topics[0].Partitions[0].ErrorCode; got != code(want) {
				t.Errorf("%s: error %d, want %v", dir, got, want)
			}
		}
		addIn := func(want string) {
			t.Helper()
			w.elect(1, 1, 2)
			if got := on(w, 3, func(p *process) string { return p.parts[t0].dir.name }); got != want {
				t.Errorf("the log is in %s, want %s", got, want)
			}
		}
		futures := func() int { return on(w, 3, func(p *process) int { return len(p.opts.Disk.futures) }) }
		w.removeThird(0)
		alter("/other", kerr.LogDirNotFound)
		alter("/data-1", kerr.ReplicaNotAvailable)
		addIn("/data-1")
		if alter("/data-0", nil); futures() != 1 {
			t.Error("an existing log has no future replica in the other directory")
		}
		if w.removeThird(0); futures() != 0 {
			t.Error("the future replica has outlived the replica")
		}
		w.change(3, func(p *process) { p.opts.Allows = func(a Access) bool { return a.Operation != kmsg.ACLOperationAlter } })
		alter("/data-1", kerr.ClusterAuthorizationFailed)
		addIn("/data-0")
		w.change(3, func(p *process) {
			p.opts.Allows, p.opts.Disk.dirs = nil, append(p.opts.Disk.dirs, &logDir{name: "/data-2", failed: true})
		})
		alter("/data-0", nil)
		if alter("/data-1", kerr.KafkaStorageError); futures() != 0 {
			t.Error("a broker with a failed directory has created a future replica")
		}
	})
}

func TestAReplicaFailsWithItsChosenDirectory(t *testing.T) {
	inWorld(t, func(w *world) {
		w.removeThird(0)
		w.change(3, func(p *process) {
			p.chooseDir(t0, "/data-1")
			p.opts.Disk.dirs[1].failed = true
			if err := p.openLog(&replica{id: t0}, &kmsg.LeaderAndISRRequestTopicPartition{IsNew: true}, [16]byte{}); err != errStorage {
				t.Errorf("got %v, want %v", err, errStorage)
			}
		})
	})
}

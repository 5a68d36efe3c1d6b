package simbroker

import (
	"slices"
	"testing"
	"time"

	"baton/partition"
	"baton/partition/election"
)

// TestLogsAfterARestart: after a restart a replica reports the remaining log, once a LeaderAndIsr has named the partition.
func TestLogsAfterARestart(t *testing.T) {
	for _, c := range []struct {
		name   string
		damage func(*Disk)
		want   election.Log
	}{
		{"kill -9", func(*Disk) {}, election.Log{End: 5, Last: election.KnownEpoch(0)}},
		{"power loss", func(d *Disk) { d.LoseTail(nil) }, election.Log{End: 3, Last: election.KnownEpoch(0)}},
		{"replaced disk", func(d *Disk) { d.Replace() }, election.Log{Last: election.KnownEpoch(election.NoEpoch)}},
		{"replaced directory", func(d *Disk) {
			d.Replace(slices.IndexFunc(d.dirs, func(dir *logDir) bool { return len(dir.logs) > 0 }))
		}, election.Log{Last: election.KnownEpoch(election.NoEpoch)}},
		{"another directory replaced", func(d *Disk) {
			d.Replace(slices.IndexFunc(d.dirs, func(dir *logDir) bool { return len(dir.logs) == 0 }))
		}, election.Log{End: 5, Last: election.KnownEpoch(0)}},
	} {
		t.Run(c.name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				cl := w.client()
				defer cl.Close()
				if err := w.produce(cl, 3); err != nil {
					t.Fatal(err)
				}
				time.Sleep(2500 * time.Millisecond) // the log was flushed half a second ago
				if err := w.produce(cl, 2); err != nil {
					t.Fatal(err)
				}
				w.kill(2)
				c.damage(w.disks[2])
				if has := w.disks[2].Has(t0, Record{Offset: 4}); has != (c.want.End == 5) {
					t.Errorf("the disk has the last record: %v", has)
				}
				w.start(2)
				w.sendUpdateMetadata()
				if got := w.measureAll()[1]; got.Log != nil {
					t.Errorf("the log was measured before a LeaderAndIsr named the partition: %+v", got.Log)
				}
				w.elect(-1, 1, 2, 3)
				if got := w.measureAll()[1]; got.Log == nil || *got.Log != c.want {
					t.Errorf("measured %+v %s, want %+v", got.Log, got.Silent, c.want)
				}
			})
		})
	}
}

// TestAcknowledged: the hooks report the last acknowledged record, and each new leader has it.
func TestAcknowledged(t *testing.T) {
	inWorld(t, func(w *world) {
		var last Record
		led := map[int32]bool{}
		for id, p := range w.procs {
			ask(p, func() bool {
				p.opts.Acknowledged = func(_ partition.ID, r Record) { last = r }
				p.opts.Leading = func(_ partition.ID, _ int32, has func(Record) bool) { led[id] = has(last) && !has(Record{Offset: 9}) }
				return true
			})
		}
		cl := w.client()
		defer cl.Close()
		if err := w.produce(cl, 3); err != nil {
			t.Fatal(err)
		}
		if last != (Record{Offset: 2}) {
			t.Errorf("the last acknowledged record is %+v", last)
		}
		w.elect(2, 1, 2, 3)
		if !led[2] || len(led) != 1 {
			t.Errorf("leaders with the record: %v", led)
		}
	})
}

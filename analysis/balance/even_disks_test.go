package balance

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"baton/analysis/snapshot"
	"baton/testbed/kit/balancetest"
	"baton/testbed/kit/benchsize"
)

// diskSite is a cluster of equal brokers in three racks, which have disks of 1 TB. Each partition has three replicas.
type diskSite struct {
	name                  string
	brokers               int
	full, added           int   // disks of each broker
	logs                  int   // on each full disk
	percent, addedPercent int64 // how full the disks are; the added ones have other files
	spread                int64 // by how many percent the sizes of the logs differ from their mean
	fullRack              bool  // the brokers of one rack have no added disks
	oldBrokers            bool  // they move no logs between disks
}

// diskSites returns a site with full and new disks, and its neighbours.
func diskSites(brokers, logs int) []diskSite {
	variant := func(name string, change func(*diskSite)) diskSite {
		s := diskSite{name: name, brokers: brokers, full: 4, added: 2, logs: logs, percent: 92, spread: 1}
		change(&s)
		return s
	}
	return []diskSite{
		variant("nearly-equal", func(*diskSite) {}),
		variant("equal", func(s *diskSite) { s.spread = 0 }),
		variant("unequal", func(s *diskSite) { s.spread = 99 }),
		variant("fuller", func(s *diskSite) { s.percent = 98 }),
		variant("many-disks", func(s *diskSite) { s.full, s.added, s.logs = 20, 4, logs/5 }),
		variant("too-little-room", func(s *diskSite) { s.addedPercent = 80 }),
		variant("no-room", func(s *diskSite) { s.added = 0 }),
		variant("one-full-rack", func(s *diskSite) { s.fullRack = true }),
		variant("old-brokers", func(s *diskSite) { s.oldBrokers = true }),
	}
}

func (s diskSite) snapshot() *snapshot.Document {
	c, random := &balancetest.Cluster{}, rand.New(rand.NewPCG(1, 1))
	for i := range s.brokers {
		c.Brokers = append(c.Brokers, balancetest.Broker{ID: int32(i + 1), Rack: fmt.Sprint("r", i%3)})
	}
	mean := tb / 100 * s.percent / int64(s.logs)
	for i := range s.brokers * s.full * s.logs / 3 {
		id := func(n int) int32 { return int32((i+n)%s.brokers + 1) }
		size := mean - mean/100*s.spread + random.Int64N(mean/50*s.spread+1)
		c.Partitions = append(c.Partitions, balancetest.Partition{Topic: fmt.Sprintf("t%04d", i/100), Number: int32(i % 100),
			Replicas: ids{id(0), id(1), id(2)}, Size: size})
	}
	d := c.Snapshot()
	for i := range d.Brokers {
		b := &d.Brokers[i]
		b.MovesLogs, b.LogDirs = !s.oldBrokers, nil
		for n := range s.full + s.added*int(oneIf(!s.fullRack || i%3 > 0)) {
			total := tb + int64(n)*mb // so that no two directories look like one disk
			b.LogDirs = append(b.LogDirs, snapshot.LogDir{Path: fmt.Sprint("/disk", n), TotalBytes: total,
				UsableBytes: total - oneIf(n >= s.full)*s.addedPercent*tb/100})
		}
	}
	hosted := make([]int, s.brokers+1)
	for _, p := range d.AllPartitions() {
		for i, id := range p.Replicas {
			n := hosted[id] % s.full
			dir := &d.Broker(id).LogDirs[n]
			dir.LogBytes, dir.UsableBytes = dir.LogBytes+p.Sizes[i], dir.UsableBytes-p.Sizes[i]
			p.Dirs = append(p.Dirs, int32(n))
			hosted[id]++
		}
	}
	return d
}

// bytesAboveLimit returns what has to leave the disks that are nearly full.
func bytesAboveLimit(d *snapshot.Document) (sum int64) {
	for i := range d.Brokers {
		for _, v := range d.Brokers[i].Disks() {
			sum += oneIf(v.IsNearlyFull()) * -v.Room()
		}
	}
	return sum
}

// The work must not depend on how many logs could take the place of the one that moves.
func TestWorkOfARepairGrowsWithItsSteps(t *testing.T) {
	for _, site := range diskSites(6, 1000) {
		d := site.snapshot()
		m, err := newModel(d, &Options{Repair: true, Rate: DefaultRate})
		if err != nil {
			t.Fatal(err)
		}
		order, err := m.place()
		steps := int64(len(order) + len(m.diskMoves))
		if err != nil || m.work > 60*steps+1000 {
			t.Errorf("%s: %d steps took %d evaluations: %v", site.name, steps, m.work, err)
		}
	}
}

func TestRepairCopiesOnlyWhatRelievesTheDisks(t *testing.T) {
	for _, site := range diskSites(6, 500) {
		d, o := site.snapshot(), Options{Repair: true}
		p, needed := propose(t, d, o), bytesAboveLimit(d)
		wantSameJob(t, site.name, d, o, p)
		oneLogEach := int64(site.brokers*site.full) * (tb / int64(site.logs))
		hasRoom := site.added > 0 && site.addedPercent == 0 && !site.fullRack
		if p.Bytes > needed+oneLogEach || hasRoom && p.Bytes < needed {
			t.Errorf("%s: %d bytes are copied where %d are needed", site.name, p.Bytes, needed)
		}
	}
}

func TestBalanceEvensOutManyLogsWithLittleWork(t *testing.T) {
	m, err := newModel(diskSites(3, 1000)[0].snapshot(), &Options{Rate: DefaultRate})
	if err != nil {
		t.Fatal(err)
	}
	moves := m.moveBetweenDisks(most)
	if m.work > 10*int64(len(moves)) {
		t.Errorf("%d moves took %d evaluations", len(moves), m.work)
	}
	for _, v := range m.members[0].disks {
		if v.Percent() < 58 || v.Percent() > 63 {
			t.Errorf("%s is at %d %%", v.path, v.Percent())
		}
	}
}

func TestNextToLeave(t *testing.T) {
	for _, c := range []struct {
		sizes []int64
		want  int64
	}{
		{[]int64{10, 20, 30}, 30},
		{[]int64{69, 72, 90}, 72},
		{[]int64{30, 40, 400}, 40},
		{[]int64{20, 40, 400}, 400},
		{[]int64{400}, 400},
	} {
		var logs sizedLogs
		for _, size := range c.sizes {
			logs = append(logs, sizedLog{size: size})
		}
		if got := c.sizes[logs.nextToLeave(70)]; got != c.want {
			t.Errorf("of %v, the log with %d bytes leaves for 70, want %d", c.sizes, got, c.want)
		}
	}
}

// BenchmarkRelieveDisks reads a snapshot of 30 brokers with 3,000 logs on each full disk, proposes a repair, and makes a job of it.
func BenchmarkRelieveDisks(b *testing.B) {
	// With fewer logs, their random sizes could add up to more than a disk holds.
	for _, site := range diskSites(30, max(benchsize.Of(120_000)/40, 1000)) {
		b.Run(site.name, func(b *testing.B) {
			var text bytes.Buffer
			if err := site.snapshot().Encode(&text); err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			for b.Loop() {
				d, err := snapshot.Decode(bytes.NewReader(text.Bytes()))
				if err != nil {
					b.Fatal(err)
				}
				o := Options{Repair: true}
				p, err := Propose(d, o)
				if err != nil {
					b.Fatal(err)
				}
				if plan := p.Plan(d, o, "repair"); len(plan.Steps) > 0 {
					if _, err := plan.Check(d); err != nil {
						b.Fatal(err)
					}
				}
				b.ReportMetric(float64(len(p.Steps)), "steps")
			}
		})
	}
}

package sim

import (
	"strings"
	"time"

	"baton/analysis/balance"
	"baton/internal/units"
	"baton/partition"
	"baton/testbed/simbroker"
)

var loadSteps = []firstStep{
	{kind: "disk-fills", run: func(c advised) {
		began := time.Now()
		for id, disk := range map[int32]int64{1: 10 * units.TB, 2: units.TB, 3: 10 * units.TB} {
			c.rebuild(id, func(o *simbroker.Options) {
				o.DirBytes, o.CopyRate = disk, units.TB
				o.LogSize = func(partition.ID, int64) int64 { return 900*units.GB + time.Since(began).Milliseconds()*units.KB }
			})
		}
		active, standby := c.settled("load.interval.ms=20000")
		time.Sleep(time.Hour)
		c.must(active.Handover(c.t.Context(), secondBaton, operator, func(string) {}))
		c.says(standby, "baton repair") // it has measured for an hour as a standby
		c.runRepair(standby)
	}},
	{kind: "disk-full", run: func(c advised) {
		for id, disk := range map[int32]int64{1: 10 * units.TB, 2: units.TB, 3: 10 * units.TB} {
			c.rebuild(id, func(o *simbroker.Options) {
				o.DirBytes, o.CopyRate = disk, units.TB
				o.LogSize = func(partition.ID, int64) int64 { return 960 * units.GB }
			})
		}
		active, _ := c.settled("load.interval.ms=20000")
		c.says(active, "baton repair")
		c.runRepair(active)
	}},
}

// runRepair carries out the proposal of a Baton, which has to end the cause.
func (c advised) runRepair(p *process) {
	d, err := p.Snapshot(c.t.Context(), nil)
	c.must(err)
	proposal, err := balance.Propose(d, balance.Options{Repair: true})
	c.must(err)
	var file strings.Builder
	c.must(proposal.WriteKafkaFile(&file))
	c.put("/admin/reassign_partitions", file.String())
	time.Sleep(time.Minute) // the files of a deleted replica stay so long
	c.ends(p)
}

package sim

import (
	"strings"
	"time"

	"baton/admin"
	"baton/analysis/balance"
	"baton/cluster/job"
	"baton/internal/units"
	"baton/partition"
	"baton/testbed/simbroker"
)

var jobSteps = []firstStep{
	{kind: "job-paused", run: func(c advised) {
		active, standby := c.copying()
		c.refusesStop(active, 3, `reassigned by the job "reassign"`)
		c.changeJob(standby, admin.PauseJob)
		c.says(active, "baton job resume")
		c.changeJob(standby, admin.ResumeJob)
		c.ends(active)
		c.finishes(active)
	}},
	{kind: "job-waits", elections: true, run: func(c advised) {
		active, standby := c.copying()
		c.kill(standby)
		c.kill(active)
		c.put("/baton/hold", `{"version":1,"who":"test"}`)
		time.Sleep(30 * time.Second)
		p := c.start()
		c.says(p, "baton takeover")
		if j, err := p.Job(c.t.Context()); err != nil || j.Running != 1 || j.Throttles != 2 {
			c.t.Errorf("without an active Baton, the job should have a running step and two throttles: %+v, %v", j, err)
		}
		c.takeover(p)
		c.ends(p)
		c.finishes(p)
	}},
	{kind: "copy-stuck", run: func(c advised) {
		p, _ := c.copying()
		c.net.Refuse(brokerHost(3), brokerHost(1))
		c.net.End(brokerHost(3), brokerHost(1))
		time.Sleep(10 * time.Minute)
		c.says(p, "its connection to broker 1")
		c.net.Heal(brokerHost(3), brokerHost(1))
		c.ends(p)
		c.finishes(p)
	}},
	{kind: "job-unreadable", run: func(c advised) {
		p, _ := c.settled()
		c.put("/baton/job", `{"version":99}`)
		c.says(p, "delete /baton/job")
		c.must(c.zk.Delete("/baton/job", -1))
		c.well(p)
	}},
	{kind: "throttles-left", run: func(c advised) {
		c.put("/config/brokers/2", `{"version":1,"config":{"follower.replication.throttled.rate":"1000"}}`)
		c.put("/config/topics/t", `{"version":1,"config":{"follower.replication.throttled.replicas":"0:2"}}`)
		p, _ := c.startWithStandby()
		c.says(p, "--entity-name t --delete-config")
		c.put("/config/topics/t", `{"version":1,"config":{}}`)
		c.ends(p)
	}},
}

// copying starts two Batons, and a job that needs a minute to move t-0 from broker 2 to broker 3. It returns while the copy runs,
// which is no problem for the verdict.
func (c advised) copying() (active, standby *process) {
	for id := int32(1); id <= 3; id++ {
		c.rebuild(id, func(o *simbroker.Options) {
			o.LogSize = func(partition.ID, int64) int64 { return 600 * units.MB }
			if c.kind == "job-waits" {
				o.Election = func(simbroker.Elected) {}
			}
		})
	}
	active, standby = c.settled()
	time.Sleep(15 * time.Second) // the sizes are measured
	_, err := active.StartJob(c.t.Context(), balance.Plan{Command: "reassign", Rate: 10 * units.MB,
		Steps: []job.Step{{Topic: "t", Before: []int32{1, 2}, After: []int32{1, 3}}}}, operator)
	c.must(err)
	time.Sleep(15 * time.Second)
	st, err := active.Status(c.t.Context())
	c.must(err)
	if _, all := c.find(active); len(all.Causes) > 0 || all.Job == nil || len(all.Job.Copies) != 1 || all.Job.CopiedBytes == 0 ||
		st.Job == nil || len(st.Operations) > 0 || st.Counts.UnderReplicated > 0 {
		c.t.Fatalf("the copy should run, and be no problem: %+v\n%+v\n%+v", all, all.Job, st)
	}
	return active, standby
}

func (c advised) changeJob(p *process, action admin.JobAction) {
	c.t.Helper()
	_, err := p.ChangeJob(c.t.Context(), action, admin.JobChange{}, operator)
	c.must(err)
}

// finishes waits for the end of the job, and checks that no verdict reports its throttles meanwhile.
func (c advised) finishes(p *process) {
	c.t.Helper()
	if !c.within(5*time.Minute, func() bool {
		time.Sleep(time.Second)
		_, all := c.find(p)
		if _, left := all.Kinds["throttles-left"]; left {
			c.t.Fatalf("%+v", all.Causes)
		}
		return all.Job == nil && strings.Contains(c.get("/brokers/topics/t"), "[1,3]")
	}) {
		c.t.Fatalf("the job has not ended: %s", c.get("/baton/job"))
	}
}

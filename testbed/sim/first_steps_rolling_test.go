package sim

import (
	"strings"
	"time"

	"baton/cluster/restart"
)

var rollingSteps = []firstStep{
	{kind: "rolling-restart", run: func(c advised) {
		active, _ := c.settled()
		c.crash(2)
		c.recordRestart(active, 1, restart.Started)
		c.says(active, "Wait for the rolling restart")
		c.returns(2)
		if c.ends(active); active.Problems(c.t.Context(), 0, "").Restart == nil {
			c.t.Error("the verdict does not show the run any more")
		}
	}},
	{kind: "restart-stopped", run: func(c advised) {
		active, standby := c.settled()
		c.recordRestart(standby, 1, restart.Waiting)
		c.awaitCause(active, false, 0)
		time.Sleep(restart.SilentAfter)
		if cause := c.says(active, "restart --resume"); !strings.Contains(cause.Details[0], "process has ended") {
			c.t.Errorf("%+v", cause)
		}
		c.recordRestart(standby, 2, restart.Done)
		c.ends(active)
	}},
}

// recordRestart writes what `baton restart 2` would.
func (c advised) recordRestart(p *process, sequence int64, phase restart.Phase) {
	c.must(p.SaveRestart(c.t.Context(), restart.Record{Owner: "test", Sequence: sequence, Brokers: []restart.Target{{ID: 2, Phase: phase}}}))
}

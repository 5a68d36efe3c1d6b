package view

import (
	"cmp"
	"context"
	"time"

	"baton/admin/facts"
	"baton/cluster/leaders"
)

// A Baton has the word of the leaders from its samples. While these do not cover each leader, a watching Baton asks as a command without
// a Baton does: after its start, during its claim, and whenever it has no standby cache. The active Baton waits for its first
// round instead, because it does not copy the healthy partitions out of its event loop.

// firstRoundWait is how long each verdict of the active Baton waits for the first answers of the leaders.
const firstRoundWait = 2 * time.Second

func (vw *View) mayAskLeaders() bool { return vw.Env.Config().LeaderLogSampleInterval > 0 }

// direct has a short time-out, because the status and the metrics wait only 7 s for a verdict.
func (vw *View) direct() *facts.Direct {
	return &facts.Direct{Dial: vw.asker.Dial, Listener: vw.asker.Listener, Timeout: leaders.Patience, Hung: vw.Hung}
}

// CopyForVerdict is Copy, but keeps a Baton that has just become active from saying that all is well before it has asked the leaders.
func (vw *View) CopyForVerdict(ctx context.Context, sel facts.Selection) (facts.Cluster, error) {
	st := vw.Role.State()
	if st.Term == nil || !vw.mayAskLeaders() {
		return vw.copyAs(ctx, st, sel)
	}
	waiting, cancel := context.WithTimeout(ctx, firstRoundWait)
	defer cancel()
	vw.Leaders.AwaitFirstRound(waiting)
	asked := vw.Leaders.AskedAll()
	c, err := vw.Copy(ctx, sel)
	if err == nil && !asked {
		c.LeadersUnasked = cmp.Or(c.LeadersUnasked, "some leaders not asked yet")
	}
	return c, err
}

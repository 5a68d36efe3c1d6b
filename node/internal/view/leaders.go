package view

import (
	"context"
	"time"

	"baton/internal/model/leaders"
	"baton/internal/report/facts"
)

// A Baton has the word of the leaders from its samples. While these do not cover each leader, a watching Baton asks as a command without
// a Baton does: after its start, and whenever it has no standby cache. The active Baton waits for its first round instead, because it
// does not copy the healthy partitions out of its event loop.

// firstRoundWait is how long each verdict of the active Baton waits for the first answers of the leaders.
const firstRoundWait = 2 * time.Second

func (vw *View) mayAskLeaders() bool { return vw.Env.Config().LeaderLogSampleInterval > 0 }

// direct has a short time-out, because the status and the metrics wait only 7 s for a verdict.
func (vw *View) direct() *facts.Direct {
	return &facts.Direct{Dial: vw.asker.Dial, Listener: vw.asker.Listener, Timeout: leaders.Patience}
}

// AwaitLeaders keeps a Baton that has just become active from saying that all is well before it has asked the leaders. It returns a
// clause for the headline if it has waited in vain.
func (vw *View) AwaitLeaders(ctx context.Context) (unasked string) {
	if vw.Role.State().Term == nil || !vw.mayAskLeaders() {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, firstRoundWait)
	defer cancel()
	if vw.Leaders.AwaitFirstRound(ctx); vw.Leaders.AskedAll() {
		return ""
	}
	return "some leaders not asked yet"
}

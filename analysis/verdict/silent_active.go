package verdict

import (
	"fmt"
	"strings"
	"time"
)

// This file has what a standby says while the active Baton still has the role, and will probably lose it.

const activeSilent = "active-silent"

// Control.Unasked begins with one of these if the active Baton has not answered in time, or has answered that it has no session.
const (
	NoAnswer        = "the active Baton has not answered"
	ActiveNoSession = "the active Baton has lost its connection to ZooKeeper, while this one has a session"
)

const (
	// heartbeatGap is the time between two answers to a standby's heartbeat, and answerTime how long the next one may take.
	heartbeatGap = time.Second
	answerTime   = 2 * time.Second
	// expiryDelay is how much later than its time-out a session may end.
	expiryDelay = 6 * time.Second
)

// activeIsSilent reports whether the active Baton may have failed. One that has been silent for longer than a session lasts still reaches
// ZooKeeper, so only the way to it is broken.
func (f *Facts) activeIsSilent() bool {
	c, quiet := f.Control, f.Now.Sub(f.ActiveHeard)
	switch timedOut := strings.HasPrefix(c.Unasked, NoAnswer); {
	case c.Unasked == "" || c.FromAddress:
		return false
	case c.Unasked == ActiveNoSession:
		return true
	case f.ActiveHeard.IsZero():
		return timedOut
	case quiet > heartbeatGap+f.SessionTimeout+expiryDelay:
		return false
	default:
		return quiet > heartbeatGap+answerTime || timedOut && quiet > 2*answerTime
	}
}

func (f *Facts) silentActive(active *Baton) Cause {
	c := Cause{Kind: activeSilent, Impact: Unknown, Title: "The active Baton is silent", blocks: true}
	left := f.SessionTimeout
	if f.Control.Unasked == ActiveNoSession {
		c.Impact, c.Title = NoRepair, "The active Baton cannot reach ZooKeeper"
	} else if !f.ActiveHeard.IsZero() {
		left = max(f.ActiveHeard.Add(expiryDelay/2+f.SessionTimeout).Sub(f.Now), time.Second)
	}
	seconds := fmt.Sprintf("%d s", left.Round(time.Second)/time.Second)
	c.summary, c.Until = fmt.Sprintf("%s, and the role moves within %s.", c.Title, seconds), f.Now.Add(left).UTC()
	c.Details = []string{fmt.Sprintf("%s on %s has the role. %s", active.label(), active.Host, sentence(f.Control.Unasked)),
		"Unless it works again, it loses the role to a standby, at the latest when its ZooKeeper session expires. Until then, this " +
			"verdict has only what ZooKeeper shows."}
	c.Steps = step("Look again in "+seconds, "if the role has not moved by then, check "+active.Host+" and the network to it", "")
	return c
}

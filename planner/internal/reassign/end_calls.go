package reassign

import (
	"baton/planner/internal/kernel"

	"github.com/twmb/franz-go/pkg/kerr"
)

// EndCalls answers the calls of which a reassignment is written, or may be.
func (rs *Reassignments) EndCalls(unwritten bool) {
	for _, c := range rs.calls {
		if !rs.mayHaveWritten(c, unwritten) {
			continue
		}
		for _, it := range c.open {
			it.answer(kernel.Refuse(kerr.RequestTimedOut, "The controller has moved before ZooKeeper has acknowledged the reassignment."))
		}
		rs.env.Reply(c.token, c.reply)
	}
}

func (rs *Reassignments) mayHaveWritten(c *reassignmentCall, unwritten bool) bool {
	for i, r := range c.reply.Items {
		if open := c.open[i] != nil; !open && r.Err == nil || open && !unwritten && rs.env.TopicWrites.Writing(r.ID.Topic) {
			return true
		}
	}
	return false
}

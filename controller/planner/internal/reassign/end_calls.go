package reassign

import (
	"baton/controller/planner/internal/kernel"

	"github.com/twmb/franz-go/pkg/kerr"
)

// EndCalls answers the calls that have written a reassignment, or may have, when the term ends. The other calls get NOT_CONTROLLER, which
// promises that nothing was changed. unwritten says that no write in flight has been applied.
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

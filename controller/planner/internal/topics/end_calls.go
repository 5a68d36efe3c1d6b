package topics

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// EndCalls reports the written topics as created, because any next controller gives their partitions leaders. The other open topics time
// out. A call that has certainly written nothing is skipped, and so gets NOT_CONTROLLER, after which the client repeats it.
func (tc *TopicCreations) EndCalls(unwritten bool) {
	for _, c := range tc.creates {
		if len(c.written) == 0 && (unwritten || len(c.waiting) == len(c.Pending)) {
			continue
		}
		for i := range c.Pending {
			if r := &c.reply.Topics[i]; c.written[i] == nil {
				r.Err, r.Message = kerr.RequestTimedOut, ""
			}
		}
		c.reply.Throttle = c.Throttle(tc.env.Now)
		tc.env.Reply(c.Token, c.reply)
	}
}

// EndCalls reports the written partitions as created, because any next controller gives them leaders. The other open topics time out. A
// call that has certainly written nothing is skipped, and so gets NOT_CONTROLLER, after which the client repeats it.
func (pa *PartitionAdditions) EndCalls(unwritten bool) {
	for _, c := range pa.calls {
		if !slices.ContainsFunc(c.topics, addition.isWritten) && (unwritten || c.waiting == len(c.Pending)) {
			continue
		}
		for i := range c.Pending {
			if !c.topics[i].isWritten() {
				c.reply.Topics[i].Err = kerr.RequestTimedOut
			}
		}
		c.reply.Throttle = c.Throttle(pa.env.Now)
		pa.env.Reply(c.Token, c.reply)
	}
}

package deletion

import "github.com/twmb/franz-go/pkg/kerr"

// EndCalls reports the marked topics as deleted, because any next controller resumes their deletion.
func (td *TopicDeletions) EndCalls(unwritten bool) {
	for _, c := range td.deletes {
		if len(c.marked) == 0 && unwritten {
			continue
		}
		for i := range c.Pending {
			if !c.marked[i] || c.unmarked[i] {
				c.reply.Topics[i].Err = kerr.RequestTimedOut
			}
		}
		c.reply.Throttle = c.Throttle(td.env.Now)
		td.env.Reply(c.Token, c.reply)
	}
}

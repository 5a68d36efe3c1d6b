package deletion

import "github.com/twmb/franz-go/pkg/kerr"

// EndCalls answers the calls that may have written a marker when the term ends. Marked topics count as deleted, because any next controller
// resumes their deletion. The other calls get NOT_CONTROLLER, which promises that nothing was changed. unwritten says that no write in
// flight has been applied.
func (td *TopicDeletions) EndCalls(unwritten bool) {
	for _, c := range td.deletes {
		if len(c.markers) == 0 && unwritten {
			continue
		}
		for i := range c.Pending {
			if c.markers[i] != marked {
				c.reply.Topics[i].Err = kerr.RequestTimedOut
			}
		}
		c.reply.Throttle = c.Throttle(td.env.Now)
		td.env.Reply(c.Token, c.reply)
	}
}

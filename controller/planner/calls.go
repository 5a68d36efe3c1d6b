package planner

import (
	"fmt"

	"baton/controller/api"
	"baton/internal/ordered"

	"github.com/twmb/franz-go/pkg/kerr"
)

// call starts a request of a broker, a client or an operator. It is open until its reply. It is noted before its area gets it, which may
// reply at once, so that resign finds exactly the calls that are still open.
func (m *Machine) call(c api.Call) {
	m.ctx.Calls[c.Token] = c.Body
	switch b := c.Body.(type) {
	case api.AlterPartition:
		m.isrChanges.AlterPartition(c.Token, b)
	case api.ControlledShutdown:
		m.shutdowns.ControlledShutdown(c.Token, b)
	case api.AllocateProducerIDs:
		m.producerBlocks.Allocate(c.Token, b)
	case api.CreateTopics:
		m.topicCreations.CreateTopics(c.Token, b)
	case api.ElectLeaders:
		m.leaderElections.ElectLeaders(c.Token, b)
	case api.AlterReassignments:
		m.reassignments.AlterReassignments(c.Token, b)
	case api.DeleteTopics:
		m.topicDeletions.DeleteTopics(c.Token, b)
	case api.CreatePartitions:
		m.partitionAdditions.CreatePartitions(c.Token, b)
	case api.AlterScram:
		m.scramChanges.Alter(c.Token, b)
	case api.ChangeDrained:
		m.drains.Change(c.Token, b)
	case api.ForgetBroker:
		m.forgetCommands.ForgetBroker(c.Token, b)
	case api.ResolveLogs:
		m.logCommands.Resolve(c.Token, b)
	case api.HoldJob:
		m.jobs.Hold(c.Token)
	default:
		panic(fmt.Sprintf("no area handles the call %T", b)) // its caller would wait for ever
	}
}

// resign answers all open calls. After NOT_CONTROLLER for any item, an admin client repeats its whole request, and would be refused its own
// change. So only a call that has changed nothing gets that error. In the others, an item without a result gets REQUEST_TIMED_OUT.
//
// Brokers are always sent to the next controller, because it is safe to repeat their requests.
func (m *Machine) resign(unwritten bool) {
	for _, a := range m.areas {
		a.EndCalls(unwritten)
	}
	const lost = "this Baton has lost the controller role"
	for _, token := range ordered.Keys(m.ctx.Calls) {
		switch call := m.ctx.Calls[token].(type) {
		case api.ChangeDrained: // these two are open only during their writes
			m.ctx.Reply(token, api.ChangeDrainedReply{Err: kerr.RequestTimedOut, Message: lost})
		case api.ForgetBroker:
			m.ctx.Reply(token, api.ForgetBrokerReply{Err: kerr.RequestTimedOut, Message: lost})
		default:
			m.ctx.Reply(token, api.NotControllerReply(call))
		}
	}
}

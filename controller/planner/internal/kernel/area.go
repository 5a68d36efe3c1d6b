package kernel

import (
	"baton/cluster"
	"baton/partition"
)

// Area is one responsibility of the controller. It owns its state, and other code calls its methods. The machine calls these on all areas.
type Area interface {
	Tick()                   // handles the passage of time
	AnswerCalls()            // ends each step, after its decisions; most areas answer calls in it
	ForgetTopic(name string) // the topic was deleted, or another one of its name was created
	ForgetPartition(id partition.ID, p *cluster.Partition)
	// EndCalls answers the open calls that may have changed something, because the term ends. The machine answers the others with
	// NOT_CONTROLLER. unwritten: see api.RoleLost.
	EndCalls(unwritten bool)
	DropBroker(id int32) // the broker is offline and has no replicas, so nothing about it has to be kept
	Verify(*Violations)  // checks what holds between any two steps
}

// Defaults is an Area that does nothing. An area embeds it, and has only the methods that it needs.
type Defaults struct{}

func (Defaults) Tick()                                            {}
func (Defaults) AnswerCalls()                                     {}
func (Defaults) EndCalls(bool)                                    {}
func (Defaults) ForgetTopic(string)                               {}
func (Defaults) ForgetPartition(partition.ID, *cluster.Partition) {}
func (Defaults) DropBroker(int32)                                 {}
func (Defaults) Verify(*Violations)                               {}

// base is embedded in each area of this package.
type base struct {
	Defaults
	ctx *Context
}

// Reset prepares an area that is zero: before a claim, and when the role is lost.
func (b *base) Reset(ctx *Context) { b.ctx = ctx }

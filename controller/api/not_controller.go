package api

import "github.com/twmb/franz-go/pkg/kerr"

// These are the replies of a Baton that is not the active controller, or that loses the role before a call has changed anything.
// CallBody demands the method, so a call without such a reply does not compile.

// NotControllerReply returns the reply to a call that has changed nothing, because this Baton is not the active controller.
func NotControllerReply(call CallBody) ReplyBody { return call.notController() }

func (AlterPartition) notController() ReplyBody {
	return AlterPartitionReply{Err: kerr.NotController}
}

func (ControlledShutdown) notController() ReplyBody {
	// Kafka's controller fails with ControllerMovedException here, which has this error code.
	return ControlledShutdownReply{Err: kerr.StaleControllerEpoch}
}

func (AllocateProducerIDs) notController() ReplyBody {
	return AllocateProducerIDsReply{Err: kerr.NotController}
}

func (b CreateTopics) notController() ReplyBody {
	r := CreateTopicsReply{}
	for _, t := range b.Topics {
		r.Topics = append(r.Topics, NewTopicReply{Name: t.Name, Err: kerr.NotController})
	}
	return r
}

func (ElectLeaders) notController() ReplyBody {
	return ElectLeadersReply{Err: kerr.NotController}
}

func (AlterReassignments) notController() ReplyBody {
	return AlterReassignmentsReply{Err: kerr.NotController}
}

func (b DeleteTopics) notController() ReplyBody {
	r := DeleteTopicsReply{}
	for _, t := range b.Topics {
		r.Topics = append(r.Topics, DeletedTopic{Name: t.Name, ID: t.ID, Err: kerr.NotController})
	}
	return r
}

func (b CreatePartitions) notController() ReplyBody {
	r := CreatePartitionsReply{}
	for _, t := range b.Topics {
		r.Topics = append(r.Topics, CreatePartitionsTopicResult{Name: t.Name, Err: kerr.NotController})
	}
	return r
}

func (ChangeDrained) notController() ReplyBody {
	return ChangeDrainedReply{Err: kerr.NotController, Message: "this Baton is not the active controller"}
}

func (ForgetBroker) notController() ReplyBody {
	return ForgetBrokerReply{Err: kerr.NotController, Message: "this Baton is not the active controller"}
}

func (HoldJob) notController() ReplyBody {
	return HoldJobReply{Err: kerr.NotController, Message: "this Baton is not the active controller"}
}

func (b AlterScram) notController() ReplyBody {
	r := AlterScramReply{}
	for _, user := range b.Users() {
		r.Users = append(r.Users, ScramUser{User: user, Err: kerr.NotController})
	}
	return r
}

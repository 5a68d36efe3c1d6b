package server

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"baton/controller/api"
	"baton/controller/journal/entry"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ElectLeaders, v0-2. v0 has no election type and means preferred. A null list means all partitions, and the response
// then leaves out those that need no election. Each partition has an error code. From v1 on the response has one as
// well. A standby sets NOT_CONTROLLER there, because some clients read only that one, and because a null list names
// no partitions.

func electLeaders(ctx context.Context, r *request, req *kmsg.ElectLeadersRequest) (kmsg.Response, error) {
	call := api.ElectLeaders{Type: api.ElectionType(req.ElectionType), All: req.Topics == nil, Timeout: api.Millis(req.TimeoutMillis)}
	switch {
	case r.acls != nil:
		call.Who = fmt.Sprintf("%s with client id %q", r.principal, r.clientID)
	case r.clientID != "":
		call.Who = entry.ClientWithID + strconv.Quote(r.clientID)
	}
	if req.Version == 0 {
		call.Type = api.Preferred
	}
	if call.Type != api.Preferred && call.Type != api.Unclean {
		return electLeadersError(r, req, kerr.UnknownServerError), nil // as a broker does
	}
	for _, t := range req.Topics {
		for _, n := range t.Partitions {
			call.Partitions = append(call.Partitions, partition.ID{Topic: t.Topic, Number: n})
		}
	}
	reply, failed, err := callTimed[api.ElectLeadersReply](ctx, r, call, call.Timeout)
	switch {
	case failed != nil, reply.Err == kerr.NotController:
		return electLeadersError(r, req, cmp.Or(failed, reply.Err)), nil
	case err != nil:
		return nil, err
	}
	resp := respond[*kmsg.ElectLeadersResponse](req)
	for _, e := range reply.Results {
		addElection(resp, e.ID, e.Err, e.Message)
	}
	return resp, nil
}

// addElection adds the result of a partition. All partitions of a topic have to be added together.
func addElection(resp *kmsg.ElectLeadersResponse, id partition.ID, e *kerr.Error, message string) {
	if n := len(resp.Topics); n == 0 || resp.Topics[n-1].Topic != id.Topic {
		resp.Topics = append(resp.Topics, kmsg.ElectLeadersResponseTopic{Topic: id.Topic})
	}
	p := kmsg.ElectLeadersResponseTopicPartition{Partition: id.Number, ErrorCode: codeOf(e)}
	switch {
	case message != "":
		p.ErrorMessage = &message
	case e == kerr.ElectionNotNeeded:
		p.ErrorMessage = &electionNotNeeded
	}
	last := &resp.Topics[len(resp.Topics)-1]
	last.Partitions = append(last.Partitions, p)
}

// electionNotNeeded is Kafka's message for this error. Kafka has none for the others.
var electionNotNeeded = "Leader election not needed for topic partition."

// electLeadersError returns a response with the same error for the request and for all of its partitions.
func electLeadersError(_ *request, req *kmsg.ElectLeadersRequest, e *kerr.Error) kmsg.Response {
	resp, message := respond[*kmsg.ElectLeadersResponse](req), ""
	if resp.ErrorCode = e.Code; e == kerr.NotController {
		message = standbyMessage
	}
	for _, t := range req.Topics {
		for _, n := range t.Partitions {
			addElection(resp, partition.ID{Topic: t.Topic, Number: n}, e, message)
		}
	}
	return resp
}

package server

import (
	"context"

	"baton/controller/api"
	"baton/epoch"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AllocateProducerIds, v0: assigns the next block of producer ids to a broker. ApiVersions responses must always list
// this API. A broker that does not find it there does not ask again until it restarts.

func allocateProducerIDs(ctx context.Context, r *request, req *kmsg.AllocateProducerIDsRequest) (kmsg.Response, error) {
	call := api.AllocateProducerIDs{Broker: req.BrokerID, BrokerEpoch: epoch.Broker(req.BrokerEpoch)}
	reply, err := callAs[api.AllocateProducerIDsReply](ctx, r, call)
	if err != nil {
		return nil, err
	}
	resp := newAllocateProducerIDs(r, req, reply.Err)
	if reply.Err == nil {
		resp.ProducerIDStart, resp.ProducerIDLen = reply.Start, reply.Length
	}
	return resp, nil
}

func newAllocateProducerIDs(_ *request, req *kmsg.AllocateProducerIDsRequest, e *kerr.Error) *kmsg.AllocateProducerIDsResponse {
	return &kmsg.AllocateProducerIDsResponse{Version: req.Version, ErrorCode: codeOf(e)}
}

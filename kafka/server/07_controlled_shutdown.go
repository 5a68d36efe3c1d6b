package server

import (
	"context"

	"baton/controller/api"
	"baton/epoch"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ControlledShutdown, v1-3. v0 has a different header and is rejected. v2 and later have the broker epoch. A standby
// answers STALE_CONTROLLER_EPOCH, like a broker that is not the controller. The broker then looks for the controller
// again.

func controlledShutdown(ctx context.Context, r *request, req *kmsg.ControlledShutdownRequest) (kmsg.Response, error) {
	call := api.ControlledShutdown{Broker: req.BrokerID, BrokerEpoch: epoch.UnknownBroker}
	if req.Version >= 2 {
		call.BrokerEpoch = epoch.Broker(req.BrokerEpoch)
	}
	reply, err := callAs[api.ControlledShutdownReply](ctx, r, call)
	if err != nil {
		return nil, err
	}
	resp := newControlledShutdown(r, req, reply.Err)
	for _, id := range reply.Remaining {
		resp.PartitionsRemaining = append(resp.PartitionsRemaining, kmsg.ControlledShutdownResponsePartitionsRemaining{Topic: id.Topic, Partition: id.Number})
	}
	return resp, nil
}

func newControlledShutdown(_ *request, req *kmsg.ControlledShutdownRequest, e *kerr.Error) *kmsg.ControlledShutdownResponse {
	if e == kerr.NotController {
		e = kerr.StaleControllerEpoch
	}
	return &kmsg.ControlledShutdownResponse{Version: req.Version, ErrorCode: codeOf(e)}
}

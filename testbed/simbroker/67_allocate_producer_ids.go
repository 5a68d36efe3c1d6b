package simbroker

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AllocateProducerIds, v0. Brokers list it in ApiVersions since 3.0, so a controller can recognize older brokers. Only the controller
// serves it, and a simulated broker is never the controller.
func allocateProducerIDs(_ *process, _ *request, req *kmsg.AllocateProducerIDsRequest) kmsg.Response {
	resp := respond[*kmsg.AllocateProducerIDsResponse](req)
	resp.ErrorCode = kerr.NotController.Code
	return resp
}

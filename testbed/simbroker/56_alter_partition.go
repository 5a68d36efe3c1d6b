package simbroker

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterVersions are also those that a leader sends with each inter-broker protocol.
var alterVersions = growth{v2_7: 0, v3_2: 1, v3_3: 2, v3_5: 3}

// AlterPartition, v0-3. Only the controller serves it, and a simulated broker is never the controller.
func alterPartition(_ *process, _ *request, req *kmsg.AlterPartitionRequest) kmsg.Response {
	resp := respond[*kmsg.AlterPartitionResponse](req)
	resp.ErrorCode = kerr.NotController.Code
	return resp
}

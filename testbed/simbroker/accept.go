package simbroker

import (
	"github.com/twmb/franz-go/pkg/kerr"
)

// Special leader epochs in StopReplica.
const (
	epochDuringDelete int32 = -2
	epochUnknown      int32 = -1
)

// noBrokerEpoch disables the check of a request's broker epoch.
const noBrokerEpoch int64 = -1

// checkControl makes the checks of a whole control request in Kafka's order, and returns the top-level error.
//
// Only epochs are compared, never the controller's id. A controller epoch equal to the highest known one or above is accepted and
// stored, whichever controller sends it.
func (p *process) checkControl(from *request, brokerEpoch int64, controllerEpoch int32, kraft bool) int16 {
	switch {
	case !p.allowsClusterAction(from):
		return kerr.ClusterAuthorizationFailed.Code
	case brokerEpoch == noBrokerEpoch:
	case brokerEpoch > p.epoch && p.kafka < v2_5_1:
		return kerr.UnknownServerError.Code // an IllegalStateException
	case kraft:
		// 3.4+: an IllegalStateException without the migration's configuration.
		return kerr.UnknownServerError.Code
	case brokerEpoch < p.epoch:
		return kerr.StaleBrokerEpoch.Code
	}
	if controllerEpoch < p.controllerEpoch {
		return kerr.StaleControllerEpoch.Code
	}
	p.controllerEpoch = controllerEpoch
	return 0
}

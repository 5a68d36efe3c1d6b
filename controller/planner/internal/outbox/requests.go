package outbox

import "baton/controller/api"

// Response is a broker's response to a Request.
type Response struct {
	Broker     int32
	Conn       uint64
	Seq        uint64
	Kind       api.RequestKind
	Code       int16               // top-level Kafka error code
	Partitions []api.PartitionCode // LeaderAndIsr, StopReplica: the partitions in the response
	Whole      bool                // LeaderAndIsr: partitions that the response does not name have no error
}

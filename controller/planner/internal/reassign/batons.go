package reassign

import (
	"slices"

	"baton/controller/api"
	"baton/controller/planner/internal/kernel"

	"github.com/twmb/franz-go/pkg/kerr"
)

// refuseBatons returns the error for all partitions of a request if any of them names a Baton as a replica, and otherwise nil.
//
// Such a request comes from a tool that takes each node of the metadata for a broker. Kafka refuses partition by partition, which would
// leave a topic with two replication factors here.
func (rs *Reassignments) refuseBatons(request []api.Reassignment) *kernel.Rejection {
	for _, r := range request {
		if i := slices.IndexFunc(r.Replicas, rs.env.Image.IsBaton); i >= 0 {
			return kernel.Refuse(kerr.InvalidReplicaAssignment, "The whole request is refused, because it names node %d, "+
				"a Baton controller that hosts no replicas. Name only brokers, or use `baton replication-factor`.", r.Replicas[i])
		}
	}
	return nil
}

package simbroker

import (
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Access is what a broker asks its authorizer: may the clients of a listener do an operation on a resource?
type Access struct {
	Listener  string
	Operation kmsg.ACLOperation
	Type      kmsg.ACLResourceType
	Name      string // of the topic or the group; "" for the cluster
}

func (p *process) allows(r *request, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	return p.opts.Allows == nil || p.opts.Allows(Access{r.listener, op, kind, name})
}

func (p *process) allowsTopic(r *request, op kmsg.ACLOperation, topic string) bool {
	return p.allows(r, op, kmsg.ACLResourceTypeTopic, topic)
}

// checkTopic makes the checks of Produce, Fetch and DeleteRecords before the broker looks for its replica: the client needs the permission,
// and the metadata cache must have the partition.
func (p *process) checkTopic(r *request, op kmsg.ACLOperation, id partition.ID) *kerr.Error {
	if !p.allowsTopic(r, op, id.Topic) {
		return kerr.TopicAuthorizationFailed
	}
	return p.cache.check(id)
}

// allowsClusterAction reports whether the client may act as a controller or a follower.
func (p *process) allowsClusterAction(r *request) bool {
	return p.allows(r, kmsg.ACLOperationClusterAction, kmsg.ACLResourceTypeCluster, "")
}

// topicOperations returns the operations that the client may do on a topic, as a field of bits.
func (p *process) topicOperations(r *request, topic string) (field int32) {
	for _, op := range []kmsg.ACLOperation{
		kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationCreate, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter,
		kmsg.ACLOperationDescribe, kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs,
	} {
		if p.allowsTopic(r, op, topic) {
			field |= 1 << op
		}
	}
	return field
}

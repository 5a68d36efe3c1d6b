package server

import (
	"cmp"
	"context"
	"slices"

	"baton/cluster"
	"baton/controller/planner"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Metadata, v0-12: answered from the image by the active controller, and by a broker otherwise.
//
//   - The nodes are the brokers with an endpoint on the client's listener, and Baton as the controller.
//   - While no broker is registered, the request is forwarded, which closes the connection. Clients replace their
//     nodes with those of each response. With Baton as their only node, they would never find the brokers again if
//     that Baton stopped.
//   - In v0 an empty list of topics means all of them. From v1 on null means all and an empty list means none.
//   - Before v4 a missing topic may always be created. From v4 on the client decides.
//   - Partitions that never had a leader are left out, because brokers do not know them either. A topic with only
//     such partitions is unknown.
//   - From v12 on, clients may ask by topic id. Before, a topic id is answered with INVALID_REQUEST.
//   - A topic is created as brokers of 2.8 to 3.9 do it. Its error code is then LEADER_NOT_AVAILABLE, because it has
//     no leader yet.
//   - Topics without Describe permission are left out if the client asked for all topics. Otherwise they come last, with
//     TOPIC_AUTHORIZATION_FAILED: by name whether they exist or not, by id without their name.

func metadata(ctx context.Context, r *request, req *kmsg.MetadataRequest) (kmsg.Response, error) {
	resp := respond[*kmsg.MetadataResponse](req)
	if rejectMetadata(req, resp) {
		return resp, nil
	}
	b := metadataBuilder{request: r, resp: resp}
	topics := req.Topics
	if r.acls != nil {
		b.describe = r.describer()
		topics, b.denied = withoutDenied(topics, b.describe)
	}
	alone, needs := false, 0
	build := func(v planner.View) {
		b.View = v
		partitions := b.count(req, topics)
		if needs = partitions * partitionBytes; needs > smallResponse*decodedSize && r.reserved.units == 0 {
			return
		}
		needs, b.ids = 0, make([]int32, 0, min(partitions*idsOfPartition, idsAtOnce))
		resp.Brokers = nodesOf(v, r.listener)
		alone = len(resp.Brokers) > 0 && !slices.ContainsFunc(v.Image.Brokers(), func(b *cluster.Broker) bool { return b.ID != v.Self.ID })
		if requestsAll(req) {
			b.allTopics()
		} else {
			b.topics(topics)
		}
	}
	err := r.view(ctx, build)
	if err == nil && needs > 0 {
		if r.reserved.await(ctx, r.responses.awaited, needs, responseWait) != nil {
			return nil, errForward
		}
		err = r.view(ctx, build)
	}
	if err != nil {
		return nil, err
	}
	if alone {
		return nil, errForward
	}
	if id := r.cfg.ClusterID(); id != "" {
		resp.ClusterID = &id
	}
	resp.ControllerID = r.cfg.ID
	if req.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = r.clusterOperations()
	}
	wanted := (req.Version < 4 || req.AllowAutoTopicCreation) && !requestsByID(req)
	if wanted && len(b.missing) > 0 && r.awaitSettings(ctx, quickAnswer) != nil {
		return nil, errForward // a broker knows its own
	}
	create := wanted && r.cfg.AutoCreate()
	missing, denied := b.missing, b.denied
	if create && r.acls != nil {
		var notCreated []kmsg.MetadataResponseTopic
		missing, notCreated = r.withoutCreateDenied(missing)
		denied = append(notCreated, denied...)
	}
	codes, err := r.createMissingTopics(ctx, missing, create)
	if err != nil {
		return nil, err
	}
	for i, name := range missing {
		t := newMetadataTopic(&missing[i], codes[i])
		t.IsInternal = isInternal(name)
		resp.Topics = append(resp.Topics, t)
	}
	if req.IncludeTopicAuthorizedOperations { // as brokers do, for unknown topics too
		for i := range resp.Topics {
			if t := &resp.Topics[i]; t.Topic != nil {
				t.AuthorizedOperations = r.topicOperations(*t.Topic)
			}
		}
	}
	resp.Topics = append(resp.Topics, denied...)
	return resp, nil
}

// withoutDenied returns the topics that the client may describe, and the results of the others. It does not decide about
// topic ids, because only the image has their names.
func withoutDenied(topics []kmsg.MetadataRequestTopic, describe func(string) bool,
) (allowed []kmsg.MetadataRequestTopic, denied []kmsg.MetadataResponseTopic) {
	seen := map[string]bool{}
	for _, t := range topics {
		switch {
		case t.Topic == nil, t.TopicID != [16]byte{}, describe(*t.Topic):
			allowed = append(allowed, t)
		case !seen[*t.Topic]:
			seen[*t.Topic] = true
			denied = append(denied, newMetadataTopic(t.Topic, kerr.TopicAuthorizationFailed.Code))
		}
	}
	return allowed, denied
}

// withoutCreateDenied returns the missing topics that the client may create, and the results of the others.
func (r *request) withoutCreateDenied(missing []string) (allowed []string, denied []kmsg.MetadataResponseTopic) {
	for _, name := range missing {
		if r.permitsCreate(name) {
			allowed = append(allowed, name)
			continue
		}
		t := newMetadataTopic(&name, kerr.TopicAuthorizationFailed.Code)
		t.IsInternal = isInternal(name)
		denied = append(denied, t)
	}
	return allowed, denied
}

// rejectMetadata answers requests that brokers reject as a whole.
func rejectMetadata(req *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) bool {
	bad := req.Version < 12 && slices.ContainsFunc(req.Topics, func(t kmsg.MetadataRequestTopic) bool {
		return t.Topic == nil || t.TopicID != [16]byte{}
	})
	if !bad {
		return false
	}
	for _, t := range req.Topics {
		out := newMetadataTopic(cmp.Or(t.Topic, new("")), kerr.InvalidRequest.Code)
		out.TopicID = t.TopicID
		resp.Topics = append(resp.Topics, out)
	}
	return true
}

// requestsAll reports whether a request asks for all topics.
func requestsAll(req *kmsg.MetadataRequest) bool {
	return req.Topics == nil || (req.Version == 0 && len(req.Topics) == 0)
}

func requestsByID(req *kmsg.MetadataRequest) bool {
	return slices.ContainsFunc(req.Topics, func(t kmsg.MetadataRequestTopic) bool { return t.TopicID != [16]byte{} })
}

func newMetadataTopic(name *string, code int16) kmsg.MetadataResponseTopic {
	t := kmsg.NewMetadataResponseTopic()
	t.Topic, t.ErrorCode = name, code
	return t
}

// metadataBuilder creates a response on the event loop's goroutine.
type metadataBuilder struct {
	planner.View
	*request
	resp     *kmsg.MetadataResponse
	describe func(topic string) bool // nil without an authorizer
	missing  []string                // requested topics that do not exist
	denied   []kmsg.MetadataResponseTopic
	ids      []int32 // room for the copies of many id lists, because the event loop waits
}

const (
	partitionBytes = 250 // that a partition needs as a struct and as its encoding, about
	idsOfPartition = 6   // usually
	idsAtOnce      = 8 << 10
)

// count returns how many partitions a response has at most.
func (b *metadataBuilder) count(req *kmsg.MetadataRequest, topics []kmsg.MetadataRequestTopic) (partitions int) {
	if requestsAll(req) {
		return b.Image.PartitionCount()
	}
	for _, want := range topics {
		t := b.Image.TopicByID(want.TopicID)
		if want.TopicID == [16]byte{} && want.Topic != nil {
			t = b.Image.Topic(*want.Topic)
		}
		if t != nil {
			partitions += len(t.Partitions)
		}
	}
	return min(partitions, b.Image.PartitionCount())
}

// copyIDs returns a copy that the image does not share. It is never nil.
func (b *metadataBuilder) copyIDs(ids []int32) []int32 {
	if len(b.ids)+len(ids) > cap(b.ids) { // append would copy the earlier lists, whose partitions keep the old array
		b.ids = make([]int32, 0, max(cap(b.ids), len(ids)))
	}
	at := len(b.ids)
	b.ids = append(b.ids, ids...)
	return slices.Clip(b.ids[at:])
}

func (b *metadataBuilder) mayDescribe(t *cluster.Topic) bool {
	return b.describe == nil || b.describe(t.Name)
}

func (b *metadataBuilder) allTopics() {
	for _, t := range b.Image.Topics() {
		if isVisible(t) && b.mayDescribe(t) {
			b.add(t)
		}
	}
}

// topics adds each requested topic once. Names that do not exist go to missing.
func (b *metadataBuilder) topics(topics []kmsg.MetadataRequestTopic) {
	seen := make(map[string]bool, len(topics))
	for _, want := range topics {
		if want.TopicID != [16]byte{} || want.Topic == nil {
			b.byID(want.TopicID, seen)
			continue
		}
		name := *want.Topic
		if seen[name] {
			continue
		}
		seen[name] = true
		if t := b.Image.Topic(name); isVisible(t) {
			b.add(t)
		} else {
			b.missing = append(b.missing, name)
		}
	}
}

// byID adds a topic that was requested by its id, or the error for that id. seen has names and ids.
func (b *metadataBuilder) byID(id cluster.TopicID, seen map[string]bool) {
	t := b.Image.TopicByID(id)
	known := !id.IsZero() && isVisible(t)
	if known && b.mayDescribe(t) {
		if !seen[t.Name] {
			seen[t.Name] = true
			b.add(t)
		}
		return
	}
	if !seen[string(id[:])] {
		seen[string(id[:])] = true
		out := newMetadataTopic(nil, kerr.UnknownTopicID.Code)
		out.TopicID = id
		if known {
			out.ErrorCode = kerr.TopicAuthorizationFailed.Code
			b.denied = append(b.denied, out)
			return
		}
		b.resp.Topics = append(b.resp.Topics, out)
	}
}

// isVisible reports whether brokers know a topic, once they have all metadata.
func isVisible(t *cluster.Topic) bool {
	return t != nil && !t.Deleting && slices.ContainsFunc(t.Partitions, func(p cluster.Partition) bool { return p.Known })
}

func (b *metadataBuilder) add(t *cluster.Topic) {
	name := t.Name
	out := newMetadataTopic(&name, 0)
	out.TopicID, out.IsInternal = t.ID, isInternal(name)
	out.Partitions = make([]kmsg.MetadataResponseTopicPartition, 0, len(t.Partitions))
	for i := range t.Partitions {
		if p := &t.Partitions[i]; p.Known {
			out.Partitions = append(out.Partitions, b.partition(p))
		}
	}
	b.resp.Topics = append(b.resp.Topics, out)
}

func (b *metadataBuilder) partition(p *cluster.Partition) kmsg.MetadataResponseTopicPartition {
	out := kmsg.NewMetadataResponseTopicPartition()
	out.Partition, out.Leader = p.Number, -1
	out.Replicas = b.copyIDs(p.VisibleAssignment().Replicas)
	var room [8]int32
	out.OfflineReplicas = b.copyIDs(b.Image.AppendOfflineReplicas(room[:0], p))
	if p.StateError() != "" {
		out.ErrorCode = kerr.LeaderNotAvailable.Code
		return out
	}
	out.ISR = b.copyIDs(p.State.ISR)
	out.LeaderEpoch = int32(p.State.LeaderEpoch)
	leader := b.Image.Broker(p.State.Leader)
	switch {
	case leader == nil:
		out.ErrorCode = kerr.LeaderNotAvailable.Code
	case !hasListener(leader, b.listener):
		// Older clients do not know LISTENER_NOT_FOUND.
		out.ErrorCode = kerr.LeaderNotAvailable.Code
		if b.version >= 6 {
			out.ErrorCode = kerr.ListenerNotFound.Code
		}
	default:
		out.Leader = leader.ID
	}
	if b.version == 0 {
		filterForV0(&out, func(id int32) bool {
			n := b.Image.Broker(id)
			return n == nil || !hasListener(n, b.listener)
		})
	}
	return out
}

// filterForV0 removes unknown nodes: v0 clients fail on a replica that is not in the list of nodes.
func filterForV0(out *kmsg.MetadataResponseTopicPartition, isUnknown func(id int32) bool) {
	before := len(out.Replicas) + len(out.ISR)
	out.Replicas = slices.DeleteFunc(out.Replicas, isUnknown)
	out.ISR = slices.DeleteFunc(out.ISR, isUnknown)
	if out.ErrorCode == 0 && len(out.Replicas)+len(out.ISR) < before {
		out.ErrorCode = kerr.ReplicaNotAvailable.Code
	}
}

func hasListener(b *cluster.Broker, listener string) bool {
	_, ok := b.Endpoint(listener)
	return ok
}

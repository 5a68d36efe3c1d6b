package server

import (
	"context"
	"fmt"
	"slices"

	"baton/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Metadata and DescribeCluster in a standby or during a takeover. A broker's response has all topics, and Baton's
// authorized operations.

// forwardDescribeCluster replaces the authorized operations. The rest of the response needs no permission.
func forwardDescribeCluster(ctx context.Context, f *forwarding, req *kmsg.DescribeClusterRequest) (kmsg.Response, error) {
	if !req.IncludeClusterAuthorizedOperations {
		return nil, errForward
	}
	resp, err := askAs[*kmsg.DescribeClusterResponse](ctx, f, req)
	if err != nil {
		return nil, err
	}
	if resp.ClusterAuthorizedOperations != acl.OperationsNotRequested {
		resp.ClusterAuthorizedOperations = f.clusterOperations()
	}
	return resp, nil
}

// forwardMetadata removes the topics without the permission Describe from a response for all topics. In other
// responses it replaces them by an error, like a broker, which lists them after the others.
func forwardMetadata(ctx context.Context, f *forwarding, req *kmsg.MetadataRequest) (kmsg.Response, error) {
	if resp := respond[*kmsg.MetadataResponse](req); rejectMetadata(req, resp) {
		return resp, nil
	}
	if requestsAll(req) {
		if err := f.checkSeesAllTopics(ctx); err != nil {
			return nil, err
		}
	}
	if f.acls.IsSuperUser(f.principal) && !requestsOperations(req) {
		return nil, errForward
	}
	m := metadataFilter{forwarding: f, describe: f.describer()}
	var resp *kmsg.MetadataResponse
	var err error
	switch {
	case requestsAll(req):
		part := *req
		part.Topics, part.AllowAutoTopicCreation = nil, false
		if resp, err = m.ask(ctx, &part); err == nil {
			resp.Topics = slices.DeleteFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool { return !m.describes(t.Topic) })
		}
	case requestsByID(req):
		resp, err = m.byID(ctx, req)
	default:
		resp, err = m.byName(ctx, req)
	}
	if err != nil {
		return nil, err
	}
	if req.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = f.clusterOperations()
	}
	for i := range resp.Topics {
		// Denied topics have no operations.
		if t := &resp.Topics[i]; req.IncludeTopicAuthorizedOperations && t.AuthorizedOperations != acl.OperationsNotRequested && t.Topic != nil {
			t.AuthorizedOperations = f.topicOperations(*t.Topic)
		}
	}
	return resp, nil
}

// checkSeesAllTopics returns an error unless a broker shows Baton at least the topics that it shows the client. A broker leaves out those
// that Baton's own principal may not describe, and its response does not say so.
func (f *forwarding) checkSeesAllTopics(ctx context.Context) error {
	if f.cfg.OwnPrincipal == nil {
		return nil
	}
	if err := f.conn.connectBackend(ctx, map[int32]bool{}); err != nil {
		return fmt.Errorf("%w: %w", errBackend, err)
	}
	own, host := f.cfg.OwnPrincipal(f.listener), hostOf(f.conn.backend.nc.LocalAddr())
	if f.relayed {
		own = f.principal
	}
	if d := f.acls.Decider(own, host, acl.Describe, acl.Topic); d.AllowsAll() || own == f.principal && host == f.host {
		return nil
	}
	return fmt.Errorf("%w: a broker may leave out topics, because %q may not describe all of them from Baton's host", errUndecided, own)
}

func requestsOperations(req *kmsg.MetadataRequest) bool {
	return req.IncludeClusterAuthorizedOperations || req.IncludeTopicAuthorizedOperations
}

type metadataFilter struct {
	*forwarding
	describe func(topic string) bool
}

func (m *metadataFilter) describes(name *string) bool { return name != nil && m.describe(*name) }

// byID forwards a request by topic id. Only the response tells the names. Brokers ignore topics without an id then.
// An id is no secret, so a broker returns those of denied topics.
func (m *metadataFilter) byID(ctx context.Context, req *kmsg.MetadataRequest) (*kmsg.MetadataResponse, error) {
	part := *req
	part.AllowAutoTopicCreation = false
	part.Topics = nil
	for _, t := range req.Topics {
		if t.TopicID != [16]byte{} {
			part.Topics = append(part.Topics, kmsg.MetadataRequestTopic{TopicID: t.TopicID})
		}
	}
	resp, err := m.ask(ctx, &part)
	if err != nil {
		return nil, err
	}
	var topics, denied []kmsg.MetadataResponseTopic
	for _, t := range resp.Topics {
		if t.Topic == nil || m.describes(t.Topic) { // without a name, the id is unknown
			topics = append(topics, t)
			continue
		}
		out := newMetadataTopic(nil, kerr.TopicAuthorizationFailed.Code)
		out.TopicID = t.TopicID
		denied = append(denied, out)
	}
	resp.Topics = append(topics, denied...)
	return resp, nil
}

// byName forwards a request for topics with the permission Describe. If the client may not create all of them, none is
// created at first, and then only the missing ones for which it has the permission.
func (m *metadataFilter) byName(ctx context.Context, req *kmsg.MetadataRequest) (*kmsg.MetadataResponse, error) {
	req.Topics = slices.DeleteFunc(req.Topics, func(t kmsg.MetadataRequestTopic) bool { return t.Topic == nil }) // v12 without an id
	topics, denied := withoutDenied(req.Topics, m.describe)
	part := *req
	part.Topics = append([]kmsg.MetadataRequestTopic{}, topics...) // null means all topics
	creation := req.Version < 4 || req.AllowAutoTopicCreation
	part.AllowAutoTopicCreation = creation && m.mayCreate(topics)
	if len(denied) == 0 && part.AllowAutoTopicCreation == creation && !requestsOperations(req) {
		return nil, errForward
	}
	resp, err := m.ask(ctx, &part)
	if err != nil {
		return nil, err
	}
	if creation && !part.AllowAutoTopicCreation {
		if err := m.createMissing(ctx, req, resp); err != nil {
			return nil, err
		}
	}
	resp.Topics = append(resp.Topics, denied...)
	return resp, nil
}

func (m *metadataFilter) mayCreate(topics []kmsg.MetadataRequestTopic) bool {
	return m.granted(acl.Create, acl.Cluster, acl.ClusterName) || !slices.ContainsFunc(topics, func(t kmsg.MetadataRequestTopic) bool {
		return !m.granted(acl.Create, acl.Topic, *t.Topic)
	})
}

// createMissing lets a broker create the missing topics that the client may create. For the others, it sets the error of
// a broker, which lists them after the rest.
func (m *metadataFilter) createMissing(ctx context.Context, req *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) error {
	var missing []string
	found := slices.DeleteFunc(slices.Clone(resp.Topics), func(t kmsg.MetadataResponseTopic) bool {
		absent := t.Topic != nil && (t.ErrorCode == kerr.UnknownTopicOrPartition.Code || t.ErrorCode == kerr.InvalidTopicException.Code)
		if absent {
			missing = append(missing, *t.Topic)
		}
		return absent
	})
	if len(missing) == 0 || !m.cfg.AutoCreate() {
		return nil
	}
	create, denied := m.withoutCreateDenied(missing)
	if len(create) > 0 {
		part := *req
		part.Topics, part.AllowAutoTopicCreation = nil, true
		for _, name := range create {
			part.Topics = append(part.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		}
		created, err := m.ask(ctx, &part)
		if err != nil {
			return err
		}
		found = append(found, created.Topics...)
	}
	resp.Topics = append(found, denied...)
	return nil
}

// ask sends a request to a broker. Versions before 4 cannot prevent the creation of topics, and v0 cannot request the
// brokers only, so they are sent as v4. Its response has the same fields as that to v3.
func (m *metadataFilter) ask(ctx context.Context, req *kmsg.MetadataRequest) (*kmsg.MetadataResponse, error) {
	sent := *req
	sent.Version = max(sent.Version, 4)
	resp, err := askAs[*kmsg.MetadataResponse](ctx, m.forwarding, &sent)
	if err != nil {
		return nil, err
	}
	if resp.SetVersion(req.Version); req.Version == 0 {
		filterMetadataForV0(resp)
	}
	return resp, nil
}

// filterMetadataForV0 removes the nodes that a broker's response does not list.
func filterMetadataForV0(resp *kmsg.MetadataResponse) {
	known := make(map[int32]bool, len(resp.Brokers))
	for _, b := range resp.Brokers {
		known[b.NodeID] = true
	}
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			filterForV0(&t.Partitions[i], func(id int32) bool { return !known[id] })
		}
	}
}

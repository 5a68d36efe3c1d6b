package server

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"baton/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/zap"
)

// Authorizers that only brokers can run. A client whose backend has its own identity gets the broker's answer to all that a broker can
// answer. Before a request that only the controller can answer, Baton asks that broker for the client's authorized operations. The answer
// is used for that one request.
//
// A broker reports no operations on a resource that the client may not describe, so such a client is denied what Kafka's controller may
// allow. The authorizer's own audit log does not have the operation, so Baton logs each decision.

const (
	// questionVersion of Metadata has the authorized operations of both topics and the cluster, and all supported brokers have it.
	questionVersion = 8
	// maxLoggedDenials is for one second.
	maxLoggedDenials = 100
)

// question is what a broker says about the permissions for one request. It is asked when the first one is needed.
type question struct {
	// ask sends a request on the client's backend.
	ask func(*kmsg.MetadataRequest) (*kmsg.MetadataResponse, error)
	// expected are the topics of the request, so that one round trip is enough.
	expected []string
	// operations has the authorized operations of the resources that the broker was asked about.
	operations map[acl.Resource]int32
	err        error
}

// asksBroker reports whether the client's permissions come from a broker. Without Config.AsksBrokers, they do so only for the brokers' own
// user, and for a super user of Baton that another authorizer does not allow everything.
func (c *conn) asksBroker(acls *acl.ACLs, demoted bool) bool {
	wanted := c.cfg.AsksBrokers() || c.facts.OtherAuthorizer && (demoted || c.hasOwnPrincipal() && !acls.IsSuperUser(c.principal))
	return wanted && (c.relayed || c.asSender() != nil)
}

// newQuestion returns the question for one request of the client.
func (c *conn) newQuestion(ctx context.Context) *question {
	return &question{operations: map[acl.Resource]int32{}, ask: func(req *kmsg.MetadataRequest) (*kmsg.MetadataResponse, error) {
		resp, err := c.askOperations(ctx, req)
		if err == nil {
			c.cfg.Metrics.BrokerAsked(c.listener, "answered")
		} else {
			c.cfg.Metrics.BrokerAsked(c.listener, "broken")
		}
		return resp, err
	}}
}

func (c *conn) askOperations(ctx context.Context, req *kmsg.MetadataRequest) (out *kmsg.MetadataResponse, err error) {
	frame, err := ownFrame(req)
	if err != nil {
		return nil, err
	}
	err = c.exchange(ctx, ownCorrelation, frame, true, func(c *conn, start []byte, n int64) (bool, error) {
		release, err := c.reserveResponse(ctx, n)
		if err != nil {
			return false, err
		}
		defer release()
		resp, _, err := c.readDecoded(req.Key(), req.Version, start, n)
		out, _ = resp.(*kmsg.MetadataResponse)
		return false, err
	})
	return out, err
}

// expect notes topics whose permissions will be needed. q can be nil.
func (q *question) expect(topics ...string) {
	if q != nil {
		q.expected = append(q.expected, topics...)
	}
}

// expectTopicsOf is expect for the topics that a request names.
func (q *question) expectTopicsOf(req kmsg.Request) {
	if q == nil {
		return
	}
	switch req := req.(type) {
	case *kmsg.CreateTopicsRequest:
		for _, t := range req.Topics {
			q.expect(t.Topic)
		}
	case *kmsg.CreatePartitionsRequest:
		for _, t := range req.Topics {
			q.expect(t.Topic)
		}
	case *kmsg.DescribeProducersRequest:
		for _, t := range req.Topics {
			q.expect(t.Topic)
		}
	}
}

// allows reports whether the broker's authorizer allows an operation. It is false if the broker has not said, and q.err is set then.
func (q *question) allows(o acl.Operation, r acl.Resource) bool {
	if _, asked := q.operations[r]; !asked && q.err == nil {
		if r.Type == acl.Topic {
			q.expect(r.Name)
		}
		if q.err = q.askExpected(); q.err == nil {
			if _, asked := q.operations[r]; !asked {
				q.err = fmt.Errorf("the broker has not reported the operations on %s %.100q", r.Type, r.Name)
			}
		}
	}
	return q.operations[r]&(1<<o) != 0
}

func (q *question) askExpected() error {
	req := &kmsg.MetadataRequest{Version: questionVersion, Topics: []kmsg.MetadataRequestTopic{},
		IncludeClusterAuthorizedOperations: true, IncludeTopicAuthorizedOperations: true}
	slices.Sort(q.expected)
	for _, name := range slices.Compact(q.expected) {
		if len(name) <= math.MaxInt16 { // this version cannot encode a longer one
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		}
	}
	q.expected = nil
	resp, err := q.ask(req)
	if err != nil {
		return err
	}
	maps.Copy(q.operations, reportedOperations(resp))
	return nil
}

// reportedOperations returns the authorized operations of the resources for which a response has them.
func reportedOperations(resp *kmsg.MetadataResponse) map[acl.Resource]int32 {
	out := map[acl.Resource]int32{}
	if resp.AuthorizedOperations != acl.OperationsNotRequested {
		out[acl.ClusterResource] = resp.AuthorizedOperations
	}
	for _, t := range resp.Topics {
		switch {
		case t.Topic == nil:
		case t.AuthorizedOperations != acl.OperationsNotRequested:
			out[acl.Resource{Type: acl.Topic, Name: *t.Topic}] = t.AuthorizedOperations
		case t.ErrorCode == kerr.TopicAuthorizationFailed.Code:
			out[acl.Resource{Type: acl.Topic, Name: *t.Topic}] = 0
		}
	}
	return out
}

// logDecision logs the broker's decision about an operation. resources are those on which a permission would do, the request's own first.
func (r *request) logDecision(allowed bool, o acl.Operation, resources ...acl.Resource) {
	if r.undecided != nil {
		return
	}
	fields := []zap.Field{zap.String("api", r.key.Name()), zap.String("principal", r.principal), zap.String("host", r.host),
		zap.String("listener", r.listener), zap.Stringer("operation", o), zap.Stringer("resource_type", resources[0].Type),
		zap.String("resource", resources[0].Name)}
	if allowed {
		r.log.Info("the brokers' authorizer allows a request", fields...)
		return
	}
	suppressed, ok := r.decisionLog.admit(maxLoggedDenials)
	if !ok {
		return
	}
	if suppressed > 0 {
		fields = append(fields, zap.Int("suppressed", suppressed))
	}
	var missing []string
	for _, resource := range resources {
		if o != acl.Describe && r.question.operations[resource] == 0 {
			missing = append(missing, fmt.Sprintf("Describe on %s %s", resource.Type, resource.Name))
		}
	}
	if missing == nil {
		r.log.Info("the brokers' authorizer denies a request", fields...)
		return
	}
	r.log.Warn("request denied, because brokers show no permissions on a resource without Describe: if the authorizer allows the "+
		"operation on one of these resources, grant the principal Describe on it, too", append(fields, zap.Strings("missing", missing))...)
}

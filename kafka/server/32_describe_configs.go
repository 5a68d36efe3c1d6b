package server

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"baton/cluster/published"
	"baton/internal/auth/acl"
	"baton/internal/sensitive"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeConfigs, v0-4: Baton answers requests for its own id as a broker, which tools send for every node. All
// others are forwarded to a broker. If a request has both, the other resources get an error, as from a broker that is
// asked about another broker.
//
// It also answers the question of package published, in any role. That needs a login, but no permission: the answer is only about the
// client's own listener, and Metadata gives the same id and address to every client once this Baton is active.

// isBaton reports whether a config resource is Baton itself.
func (r *request) isBaton(kind kmsg.ConfigResourceType, name string) bool {
	return (kind == kmsg.ConfigResourceTypeBroker || kind == kmsg.ConfigResourceTypeBrokerLogger) && name == strconv.Itoa(int(r.cfg.ID))
}

func describeConfigs(_ context.Context, r *request, req *kmsg.DescribeConfigsRequest) (kmsg.Response, error) {
	if q := req.Resources; len(q) == 1 && q[0].ResourceType == kmsg.ConfigResourceTypeBroker && q[0].ResourceName == published.Resource {
		return r.describePublished(req), nil
	}
	if !slices.ContainsFunc(req.Resources, func(q kmsg.DescribeConfigsRequestResource) bool { return r.isBaton(q.ResourceType, q.ResourceName) }) {
		return nil, errForward
	}
	resp := respond[*kmsg.DescribeConfigsResponse](req)
	var denied []kmsg.DescribeConfigsResponseResource // last, as brokers have them
	for _, q := range req.Resources {
		if e, message := r.configsDenied(acl.DescribeConfigs, q.ResourceType, q.ResourceName); e != nil {
			denied = append(denied, undescribed(q, e, message))
			continue
		}
		out := kmsg.DescribeConfigsResponseResource{ResourceType: q.ResourceType, ResourceName: q.ResourceName}
		switch {
		case !r.isBaton(q.ResourceType, q.ResourceName):
			message := "A request for the configs of Baton (node " + strconv.Itoa(int(r.cfg.ID)) + ") cannot have other resources."
			out.ErrorCode, out.ErrorMessage = kerr.InvalidRequest.Code, &message
		case q.ResourceType == kmsg.ConfigResourceTypeBroker:
			out.Configs = ownConfigs(r.cfg.BrokerConfig(), q.ConfigNames)
		}
		resp.Resources = append(resp.Resources, out)
	}
	resp.Resources = append(resp.Resources, denied...)
	return resp, nil
}

// describePublished returns the node that this Baton adds to the metadata of the client's listener while it is active.
func (r *request) describePublished(req *kmsg.DescribeConfigsRequest) kmsg.Response {
	values := map[string]string{published.NodeID: strconv.Itoa(int(r.cfg.ID)), published.Listener: r.listener, published.Address: ""}
	self := r.cfg.Self()
	if e, ok := self.Endpoint(r.listener); ok {
		values[published.Address] = e.Address()
	}
	resp, q := respond[*kmsg.DescribeConfigsResponse](req), req.Resources[0]
	resp.Resources = []kmsg.DescribeConfigsResponseResource{
		{ResourceType: q.ResourceType, ResourceName: q.ResourceName, Configs: ownConfigs(values, q.ConfigNames)}}
	return resp
}

// configsDenied returns the error for a config resource if the client lacks permission for it. The configs of everything but topics
// belong to the cluster.
func (r *request) configsDenied(o acl.Operation, kind kmsg.ConfigResourceType, name string) (*kerr.Error, string) {
	switch {
	case kind == kmsg.ConfigResourceTypeTopic && !r.permits(o, acl.Topic, name):
		return kerr.TopicAuthorizationFailed, topicDeniedMessage
	case kind != kmsg.ConfigResourceTypeTopic && !r.permitsCluster(o):
		return kerr.ClusterAuthorizationFailed, clusterDeniedMessage
	}
	return nil, ""
}

// ownConfigs returns the settings with the given names, sorted. nil means all.
func ownConfigs(all map[string]string, names []string) []kmsg.DescribeConfigsResponseResourceConfig {
	var out []kmsg.DescribeConfigsResponseResourceConfig
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if names != nil && !slices.Contains(names, name) {
			continue
		}
		c := kmsg.DescribeConfigsResponseResourceConfig{Name: name, ReadOnly: true, Source: kmsg.ConfigSourceStaticBrokerConfig, ConfigType: kmsg.ConfigTypeString}
		if c.IsSensitive = sensitive.Name(name); !c.IsSensitive {
			c.Value = new(all[name])
		}
		out = append(out, c)
	}
	return out
}

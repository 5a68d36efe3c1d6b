package simbroker

import "github.com/twmb/franz-go/pkg/kmsg"

// DescribeCluster, v0-1. From 3.7 on the response names a controller only if it is among the nodes.
func describeCluster(p *process, r *request, req *kmsg.DescribeClusterRequest) kmsg.Response {
	resp := respond[*kmsg.DescribeClusterResponse](req)
	resp.ClusterID, resp.ControllerID = p.clusterID, -1
	for _, b := range p.cache.nodes(r.listener) {
		n := kmsg.DescribeClusterResponseBroker{NodeID: b.id, Rack: b.rack}
		n.Host, n.Port = hostPort(b.endpoints[r.listener])
		resp.Brokers = append(resp.Brokers, n)
	}
	if p.cache.address(p.cache.controller, r.listener) != "" {
		resp.ControllerID = p.cache.controller
	}
	return resp
}

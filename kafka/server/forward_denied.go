package server

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"baton/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The messages of Kafka's authorization errors. Those of kerr differ.
const (
	topicDeniedMessage         = "Topic authorization failed."
	groupDeniedMessage         = "Group authorization failed."
	clusterDeniedMessage       = "Cluster authorization failed."
	transactionalDeniedMessage = "Transactional Id authorization failed."
)

// clusterAuthorizationMessage is the error message of brokers for ACL requests and partition reassignments without the required
// permission on the cluster. It is Java's text for the request's object, so its form must equal Kafka's. Brokers keep the bytes of
// requests that they can forward to the controller.
func (r *request) clusterAuthorizationMessage() string {
	ends, buffer := "-", "null"
	if r.connection != nil {
		ends = javaAddress(r.connection.LocalAddr()) + "-" + javaAddress(r.connection.RemoteAddr()) + "-0"
	}
	if n := len(r.frame); r.key != kmsg.DescribeACLs {
		buffer = fmt.Sprintf("java.nio.HeapByteBuffer[pos=%d lim=%d cap=%d]", n, n, n)
	}
	return fmt.Sprintf("Request Request(processor=0, connectionId=%s, session=org.apache.kafka.network.Session@0, "+
		"listenerName=ListenerName(%s), securityProtocol=%s, buffer=%s, envelope=None) is not authorized.", ends, r.listener, r.protocol, buffer)
}

func javaAddress(a net.Addr) string {
	p, err := netip.ParseAddrPort(a.String())
	if err != nil {
		return a.String()
	}
	return fmt.Sprintf("%s:%d", acl.HostText(p.Addr()), p.Port())
}

// hasDenial reports whether a broker's response has an authorization error.
func hasDenial(resp kmsg.Response) bool {
	denied := func(code int16) bool {
		switch code {
		case kerr.TopicAuthorizationFailed.Code, kerr.GroupAuthorizationFailed.Code, kerr.ClusterAuthorizationFailed.Code,
			kerr.TransactionalIDAuthorizationFailed.Code:
			return true
		}
		return false
	}
	switch r := resp.(type) {
	case *kmsg.MetadataResponse:
		return slices.ContainsFunc(r.Topics, func(t kmsg.MetadataResponseTopic) bool { return denied(t.ErrorCode) })
	case *kmsg.FindCoordinatorResponse:
		return denied(r.ErrorCode) || slices.ContainsFunc(r.Coordinators, func(c kmsg.FindCoordinatorResponseCoordinator) bool { return denied(c.ErrorCode) })
	case *kmsg.InitProducerIDResponse:
		return denied(r.ErrorCode)
	case *kmsg.DescribeACLsResponse:
		return denied(r.ErrorCode)
	case *kmsg.CreateACLsResponse:
		return slices.ContainsFunc(r.Results, func(a kmsg.CreateACLsResponseResult) bool { return denied(a.ErrorCode) })
	case *kmsg.DeleteACLsResponse:
		return slices.ContainsFunc(r.Results, func(a kmsg.DeleteACLsResponseResult) bool { return denied(a.ErrorCode) })
	case *kmsg.DescribeConfigsResponse:
		return slices.ContainsFunc(r.Resources, func(q kmsg.DescribeConfigsResponseResource) bool { return denied(q.ErrorCode) })
	case *kmsg.AlterConfigsResponse:
		return slices.ContainsFunc(r.Resources, func(q kmsg.AlterConfigsResponseResource) bool { return denied(q.ErrorCode) })
	case *kmsg.IncrementalAlterConfigsResponse:
		return slices.ContainsFunc(r.Resources, func(q configResult) bool { return denied(q.ErrorCode) })
	case *kmsg.DescribeClientQuotasResponse:
		return denied(r.ErrorCode)
	case *kmsg.AlterClientQuotasResponse:
		return slices.ContainsFunc(r.Entries, func(e kmsg.AlterClientQuotasResponseEntry) bool { return denied(e.ErrorCode) })
	case *kmsg.DescribeUserSCRAMCredentialsResponse:
		return denied(r.ErrorCode)
	}
	return false
}

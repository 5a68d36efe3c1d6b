package server

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"unicode/utf8"

	"baton/internal/acl"

	"go.uber.org/zap"
)

// Authorization. If the brokers have an authorizer, Baton decides like it which requests a client may send, because it forwards
// requests under its own identity, which may do everything. Each handler checks the permissions of its API, with the error codes that
// brokers return.

// errNoACLs: the ACLs could not be read yet. The connection is closed without a response: clients retry then, but give up after an
// authorization error.
var errNoACLs = errors.New("the ACLs are not read yet")

// sender is who sends the requests of a connection, in the form in which ACLs name it.
type sender struct {
	listener  string
	principal string // Type:name
	host      string // the IP address, as Java writes it
	protocol  string // the listener's security protocol
	// connection has the addresses of the connection, for the message of clusterAuthorizationMessage. It can be nil.
	connection net.Conn
}

// The security protocols of listeners.
const (
	plaintext = "PLAINTEXT"
	ssl       = "SSL"
	saslOver  = "SASL_" // prefix of the protocols with SASL
)

func (s *Server) senderOf(listener string, from net.Addr) sender {
	out := sender{listener: listener, principal: s.cfg.Principal(listener), protocol: plaintext}
	if from != nil {
		if a, err := netip.ParseAddrPort(from.String()); err == nil {
			out.host = acl.HostText(withInterfaceNumber(a.Addr()))
		}
	}
	return out
}

// withInterfaceNumber replaces the interface's name in a link-local address by its number, as Java has it.
func withInterfaceNumber(a netip.Addr) netip.Addr {
	if a.Zone() == "" {
		return a
	}
	if i, err := net.InterfaceByName(a.Zone()); err == nil {
		return a.WithZone(strconv.Itoa(i.Index))
	}
	return a
}

// access is what a sender may do. It keeps the ACLs of the moment in which its request arrived.
type access struct {
	sender
	acls *acl.ACLs // nil: the brokers have no authorizer, and everything is allowed
	err  error     // the ACLs are not known
}

func (s *Server) accessOf(from sender) access {
	acls, err := s.cfg.ACLs()
	if err != nil {
		err = fmt.Errorf("%w: %w", errNoACLs, err)
	}
	return access{sender: from, acls: acls, err: err}
}

// allows reports whether the sender may do something with a resource. A name that is not valid UTF-8 is denied, because brokers replace
// the invalid bytes and read another name.
func (a *access) allows(o acl.Operation, t acl.ResourceType, name string) bool {
	return a.err == nil && (a.acls == nil || utf8.ValidString(name) && a.acls.Decide(a.principal, a.host, o, acl.Resource{Type: t, Name: name}))
}

// allowsCluster reports whether the sender may do something with the cluster.
func (a *access) allowsCluster(o acl.Operation) bool {
	return a.allows(o, acl.Cluster, acl.ClusterName)
}

// permits is allows for a request that Baton answers. It logs a denial at debug level, as Kafka's authorizer logs it.
func (r *request) permits(o acl.Operation, t acl.ResourceType, name string) bool {
	if r.allows(o, t, name) {
		return true
	}
	if entry := r.log.Check(zap.DebugLevel, "permission denied"); entry != nil {
		entry.Write(zap.String("api", r.key.Name()), zap.String("principal", r.principal), zap.String("host", r.host),
			zap.String("listener", r.listener), zap.Stringer("operation", o), zap.Stringer("resource_type", t), zap.String("resource", name))
	}
	return false
}

// permitsCluster is permits for the cluster. ClusterAction is the permission of brokers. Without it, ISRs do not change and producers get
// no ids, so a denial is counted, and logged as a warning.
func (r *request) permitsCluster(o acl.Operation) bool {
	if o != acl.ClusterAction {
		return r.permits(o, acl.Cluster, acl.ClusterName)
	}
	if r.allowsCluster(o) {
		return true
	}
	if m, ok := r.cfg.Metrics.(DenialMetrics); ok {
		m.Denied(r.key.Int16())
	}
	r.denialLog.warn(r.log, "broker request denied", zap.String("api", r.key.Name()), zap.String("principal", r.principal),
		zap.String("host", r.host), zap.String("listener", r.listener), zap.String("missing_acl", "ClusterAction on Cluster "+acl.ClusterName))
	return false
}

// decider returns a Decider for a list of resources. There must be an authorizer.
func (a *access) decider(o acl.Operation, t acl.ResourceType) acl.Decider {
	return a.acls.Decider(a.principal, a.host, o, t)
}

// topicOperations returns the authorized operations of a topic.
func (a *access) topicOperations(name string) int32 {
	if a.acls == nil {
		return allTopicOperations
	}
	return a.acls.AuthorizedOperations(a.principal, a.host, acl.Resource{Type: acl.Topic, Name: name})
}

// clusterOperations returns the authorized operations of the cluster. As in Kafka, there are none without Describe.
func (a *access) clusterOperations() int32 {
	switch {
	case a.acls == nil:
		return acl.AllOperations(acl.Cluster)
	case !a.allowsCluster(acl.Describe):
		return 0
	}
	return a.acls.AuthorizedOperations(a.principal, a.host, acl.ClusterResource)
}

var allTopicOperations = acl.AllOperations(acl.Topic)

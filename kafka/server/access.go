package server

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"unicode/utf8"

	"baton/internal/auth/acl"

	"go.uber.org/zap"
)

// Authorization. If the brokers have an authorizer, Baton decides like it which requests a client may send, because it forwards
// requests under its own identity, which may do everything. Each handler checks the permissions of its API, with the error codes that
// brokers return.
//
// Baton never denies on a guess. Each check that fails also finds out whether the brokers would certainly deny the same. If they might not,
// the request is undecided: nothing of it is executed or forwarded, and the connection is closed without a response.

// errNoACLs: the ACLs could not be read yet. The connection is closed without a response: clients retry then, but give up after an
// authorization error.
var errNoACLs = errors.New("the ACLs are not read yet")

// errUndecided: the brokers may allow what Baton cannot. The connection is closed without a response, and the client asks another node.
var errUndecided = errors.New("Baton does not know whether the brokers allow the request") //nolint:staticcheck // a name

// sender is who sends the requests of a connection, in the form in which ACLs name it.
type sender struct {
	listener  string
	principal string // Type:name
	loggedIn  string // the principal of the login or certificate, before Config.MapPrincipal; "" if it is relayed
	relayed   bool   // a broker has verified the login, and the connection to it has the client's identity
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
	return sender{listener: listener, principal: s.cfg.Principal(listener), loggedIn: "User:" + anonymous,
		host: hostOf(from), protocol: plaintext}
}

// hostOf returns the host of an address as ACLs have it, "" if it is no IP address.
func hostOf(addr net.Addr) string {
	if addr != nil {
		if a, err := netip.ParseAddrPort(addr.String()); err == nil {
			return acl.HostText(withInterfaceNumber(a.Addr()))
		} else if ip, err := netip.ParseAddr(addr.String()); err == nil { // simulated networks have no ports for clients
			return acl.HostText(ip)
		}
	}
	return ""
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
	// doubt is the result of Config.Doubt.
	doubt string
	// lenient are the ACLs with allow.everyone.if.no.acl.found if the brokers may have that, and none has said. Otherwise it is nil.
	lenient *acl.ACLs
	// amongBrokers: brokers use the listener, too.
	amongBrokers bool
	// question is not nil if a broker decides about the permissions, see asked.
	question *question
	// undecided wraps errUndecided after the first denial that the brokers might not make.
	undecided error
}

func (s *Server) accessOf(from sender) access {
	read := s.cfg.ACLs
	if s.cfg.ClientACLs != nil && !s.usedByBrokers(from.listener) {
		read = s.cfg.ClientACLs
	}
	acls, err := read()
	if err != nil {
		return access{sender: from, err: fmt.Errorf("%w: %w", errNoACLs, err)}
	}
	out := access{sender: from, acls: acls, amongBrokers: s.usedByBrokers(from.listener)}
	if acls != nil {
		out.doubt = s.cfg.Doubt(from.listener, from.loggedIn)
	}
	return out
}

// granted reports whether the ACLs allow the sender something. Unlike allows, it is for questions whose negative answer denies nothing.
func (a *access) granted(o acl.Operation, t acl.ResourceType, name string) bool {
	if a.asked(o) {
		// The authorizer may know brokers without a login by their addresses, and it sees Baton's.
		return a.question.allows(o, acl.Resource{Type: t, Name: name}) && (o != acl.ClusterAction || a.principal != "User:"+anonymous)
	}
	return a.err == nil && (a.acls == nil || utf8.ValidString(name) && a.acls.Decide(a.principal, a.host, o, acl.Resource{Type: t, Name: name}))
}

// asked reports whether a broker decides about an operation. The ISR changes of known brokers must not depend on another broker.
func (a *access) asked(o acl.Operation) bool {
	return a.question != nil && !(o == acl.ClusterAction && a.amongBrokers && a.acls.Decide(a.principal, a.host, o, acl.ClusterResource))
}

// allows reports whether the sender may do something with a resource.
func (a *access) allows(o acl.Operation, t acl.ResourceType, name string) bool {
	allowed := a.granted(o, t, name)
	if !allowed {
		a.noteDenial(o, t, name)
	}
	return allowed
}

// noteDenial makes the request undecided, unless the brokers would certainly deny the same.
func (a *access) noteDenial(o acl.Operation, t acl.ResourceType, name string) {
	switch {
	case a.asked(o) && a.question.err != nil:
		a.leaveUndecided(o, t, name, a.question.err.Error())
	case a.asked(o) && o == acl.ClusterAction && (a.amongBrokers || a.question.allows(o, acl.ClusterResource)):
		a.leaveUndecided(o, t, name, "Baton does not know it as a broker")
	case a.asked(o):
	case a.doubt != "":
		a.leaveUndecided(o, t, name, a.doubt)
	case a.lenientAllowsMore(o, acl.Resource{Type: t, Name: name}):
		a.leaveUndecided(o, t, name, everyoneUnconfirmed)
	case a.acls.Unreadable(acl.Resource{Type: t, Name: name}):
		a.leaveUndecided(o, t, name, unreadableACLs)
	case !utf8.ValidString(name):
		a.leaveUndecided(o, t, name, "the name is not valid UTF-8, so brokers read another name")
	}
}

const unreadableACLs = "a znode with its ACLs is unreadable"

func (a *access) leaveUndecided(o acl.Operation, t acl.ResourceType, name, why string) {
	if a.undecided == nil {
		a.undecided = fmt.Errorf("%w: %s on %s %.100q for %s: %s", errUndecided, o, t, name, a.principal, why)
	}
}

// allowsAny reports whether the sender may do something with at least one resource of a type. There must be an authorizer.
func (a *access) allowsAny(o acl.Operation, t acl.ResourceType) bool {
	if a.acls.AnyResource(a.principal, a.host, o, t) {
		return true
	}
	if a.lenient != nil && a.lenient.AnyResource(a.principal, a.host, o, t) {
		a.leaveUndecided(o, t, acl.Wildcard, everyoneUnconfirmed)
	} else if a.doubt != "" || a.acls.AnyUnreadable(t) {
		a.leaveUndecided(o, t, acl.Wildcard, cmp.Or(a.doubt, unreadableACLs))
	}
	return false
}

// permitsCreate reports whether the sender may create a topic, by a permission on the cluster or on the topic. One of them is enough,
// whatever is unknown about the other.
func (r *request) permitsCreate(name string) bool {
	if r.question != nil {
		allowed := r.allows(acl.Create, acl.Topic, name) || r.allowsCluster(acl.Create)
		r.logDecision(allowed, acl.Create, acl.Resource{Type: acl.Topic, Name: name}, acl.ClusterResource)
		return allowed
	}
	return r.granted(acl.Create, acl.Cluster, acl.ClusterName) || r.permits(acl.Create, acl.Topic, name) || r.allowsCluster(acl.Create)
}

// allowsCluster reports whether the sender may do something with the cluster.
func (a *access) allowsCluster(o acl.Operation) bool {
	return a.allows(o, acl.Cluster, acl.ClusterName)
}

// permits is allows for a request that Baton answers. It logs a denial at debug level, as Kafka's authorizer logs it.
func (r *request) permits(o acl.Operation, t acl.ResourceType, name string) bool {
	allowed := r.allows(o, t, name)
	if r.asked(o) {
		r.logDecision(allowed, o, acl.Resource{Type: t, Name: name})
		return allowed
	}
	if allowed {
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
	r.cfg.Metrics.Denied(r.key.Int16())
	r.denialLog.warn(r.log, "broker request denied", zap.String("api", r.key.Name()), zap.String("principal", r.principal),
		zap.String("host", r.host), zap.String("listener", r.listener), zap.String("missing_acl", "ClusterAction on Cluster "+acl.ClusterName))
	return false
}

// describer returns a function that is allows for Describe on many topics. There must be an authorizer.
func (a *access) describer() func(topic string) bool {
	d := a.acls.Decider(a.principal, a.host, acl.Describe, acl.Topic)
	return func(topic string) bool {
		allowed := d.Allows(topic)
		if !allowed {
			a.noteDenial(acl.Describe, acl.Topic, topic)
		}
		return allowed
	}
}

// operations returns the authorized operations of a resource. One that is missing counts as a denial. There must be an authorizer.
func (a *access) operations(r acl.Resource) int32 {
	field := a.acls.AuthorizedOperations(a.principal, a.host, r)
	if field != acl.AllOperations(r.Type) {
		a.noteDenial(acl.All, r.Type, r.Name)
	}
	return field
}

// topicOperations returns the authorized operations of a topic.
func (a *access) topicOperations(name string) int32 {
	if a.acls == nil {
		return allTopicOperations
	}
	return a.operations(acl.Resource{Type: acl.Topic, Name: name})
}

// clusterOperations returns the authorized operations of the cluster. As in Kafka, there are none without Describe.
func (a *access) clusterOperations() int32 {
	switch {
	case a.acls == nil:
		return acl.AllOperations(acl.Cluster)
	case !a.allowsCluster(acl.Describe):
		return 0
	}
	return a.operations(acl.ClusterResource)
}

var allTopicOperations = acl.AllOperations(acl.Topic)

package server

// Brokers read allow.everyone.if.no.acl.found when they start, and do not show its value. Operators introduce ACLs with true, and restart
// the brokers with false later. So a client may use a resource without ACLs only if a broker lets its login use one.

import (
	"context"
	"errors"
	"net"

	"baton/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const everyoneUnconfirmed = "it has no ACLs, and no broker has confirmed allow.everyone.if.no.acl.found for this client"

// checkEveryone takes the resources without ACLs from a client that may not use them at the brokers.
func (c *conn) checkEveryone(ctx context.Context, who *access, key kmsg.Key) {
	if c.cfg.BrokerFacts == nil || !who.acls.AllowsEveryone() || who.acls.IsSuperUser(c.principal) {
		return
	}
	strict, ofBroker := who.acls.WithoutEveryone(), c.ofBroker(key)
	if ofBroker && strict.Decide(c.principal, c.host, acl.ClusterAction, acl.ClusterResource) {
		who.acls = strict
		return
	}
	switch c.confirmEveryone(ctx, strict, ofBroker) {
	case confirmed:
	case denied:
		who.acls = strict
	default:
		who.acls, who.lenient = strict, who.acls
	}
}

func (c *conn) confirmEveryone(ctx context.Context, acls *acl.ACLs, ofBroker bool) outcome {
	files := c.facts.Everyone
	listed := files.Allows && (files.OfBroker || ofBroker)
	r, found := acls.Unprotected()
	switch {
	case found && (c.relayed || c.asSender() != nil):
		return c.confirmRight(ctx, right{claim: claim{listener: c.listener, everyone: c.loggedIn}, listed: listed, relayed: &c.login.everyone,
			question: func(net.Conn) kmsg.Request { return unprotectedQuestion(r) },
			holds:    func(resp kmsg.Response, err error) (bool, error) { return allowsUnprotected(r, resp, err) }}, ofBroker)
	case listed:
		return confirmed
	case files.OfBroker, files.Given && !files.Allows:
		return denied
	}
	return unanswered
}

// unprotectedQuestion asks what a client may do with a resource. It creates nothing.
func unprotectedQuestion(r acl.Resource) kmsg.Request {
	switch r.Type {
	case acl.Group:
		return &kmsg.DescribeGroupsRequest{Groups: []string{r.Name}}
	case acl.Topic:
		return &kmsg.MetadataRequest{Version: questionVersion, IncludeTopicAuthorizedOperations: true,
			Topics: []kmsg.MetadataRequestTopic{{Topic: &r.Name}}}
	}
	return &kmsg.MetadataRequest{Version: questionVersion, IncludeClusterAuthorizedOperations: true, Topics: []kmsg.MetadataRequestTopic{}}
}

// allowsUnprotected reads the response to an unprotectedQuestion.
func allowsUnprotected(r acl.Resource, resp kmsg.Response, err error) (bool, error) {
	if groups, ok := resp.(*kmsg.DescribeGroupsResponse); err == nil && ok && len(groups.Groups) == 1 {
		return groups.Groups[0].ErrorCode != kerr.GroupAuthorizationFailed.Code, nil
	}
	if m, ok := resp.(*kmsg.MetadataResponse); err == nil && ok {
		if operations, reported := reportedOperations(m)[r]; reported {
			return operations&acl.AllOperations(r.Type) == acl.AllOperations(r.Type), nil
		}
	}
	return false, errors.Join(errBackend, err)
}

// lenientAllowsMore reports whether an operation that the ACLs deny would be allowed to everyone. acl.All stands for any operation.
func (a *access) lenientAllowsMore(o acl.Operation, r acl.Resource) bool {
	switch {
	case a.lenient == nil:
		return false
	case o == acl.All:
		return a.lenient.AuthorizedOperations(a.principal, a.host, r) != a.acls.AuthorizedOperations(a.principal, a.host, r)
	}
	return a.lenient.Decide(a.principal, a.host, o, r)
}

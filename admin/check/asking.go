package check

// This file reports what it means that the brokers have an authorizer which Baton cannot run.

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/config"
	"baton/internal/auth/acl"
	"baton/kafka/probe"
)

// askBrokers is the remedy for another authorizer.
const askBrokers = "set " + FallbackKey + "=" + config.FallbackAskBrokers + ", so that Baton asks a broker what each client may do. " +
	"That has three limits: Create, Alter and Delete work only with Describe on the same resource, the authorizer's audit log " +
	"misses requests to the controller, and rules about a client's address see Baton's"

// readListedACLs asks one broker for the rules of its authorizer. Many authorizers do not list them, and then nothing is known.
func (f *Facts) readListedACLs(ctx context.Context, p Prober) {
	i := slices.IndexFunc(f.Brokers, func(b Broker) bool { return b.Access != nil && b.Access.Err == "" })
	if i < 0 || !f.Config.AsksBrokers() {
		return
	}
	c, err := p.brokers().Connect(ctx, f.Brokers[i].Addr)
	if err != nil {
		return
	}
	defer c.Close()
	resp, err := probe.Ask[*kmsg.DescribeACLsResponse](c, &kmsg.DescribeACLsRequest{Version: 1, ResourceType: kmsg.ACLResourceTypeAny,
		ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny})
	if err != nil || resp.ErrorCode != 0 {
		return
	}
	for _, r := range resp.Resources {
		if r.ResourceType != kmsg.ACLResourceTypeTopic && r.ResourceType != kmsg.ACLResourceTypeCluster {
			continue
		}
		listed := acl.Change{Pattern: acl.Pattern{Type: acl.ResourceType(r.ResourceType), PatternType: acl.PatternType(r.ResourcePatternType),
			Name: r.ResourceName}}
		for _, a := range r.ACLs {
			listed.Entries = append(listed.Entries, acl.Entry{Principal: a.Principal, Host: a.Host, Operation: acl.Operation(a.Operation),
				Permission: acl.Permission(a.PermissionType)})
		}
		f.ListedACLs = append(f.ListedACLs, listed)
	}
}

// limitsOfAsking names what is different from Kafka's controller if Baton asks a broker for the permissions of clients.
func (e *evaluation) limitsOfAsking() {
	creators := ""
	if found := withoutDescribe(e.ListedACLs, e.Config.SuperUsers); len(found) > 0 {
		creators = ". The authorizer lists no Describe for " + joinFirst(found)
	}
	e.add(Warn, FallbackKey, "allow Describe on the same topics, or on the cluster, to each user who has Create, Alter or Delete on them",
		"Create is invisible without Describe: a broker reports no permissions for a resource that the client may not describe, "+
			"so Baton denies such a client new topics. The same goes for Alter and Delete%s", creators)
	e.add(Warn, FallbackKey, "collect Baton's log with the audit log: it has the principal and the decision of each such request",
		"the authorizer's audit log misses requests to the controller, such as CreateTopics: it sees only Baton's question, which is a "+
			"Metadata request. So rules about the type of a request or its client id do not apply either. Ranger audits the question "+
			"itself, with denials of operations that no client has tried")
	e.add(Warn, FallbackKey, "if the authorizer has such rules, let only the same clients reach Baton's ports, and allow Baton's address",
		"the authorizer sees Baton's address instead of the client's, so rules about addresses can deny more, or allow more")
}

// withoutDescribe names the principals that may create topics by an ACL, but may not describe its resource.
func withoutDescribe(listed []acl.Change, superUsers []string) (out []string) {
	acls := acl.New(acl.Settings{SuperUsers: superUsers}).Apply(listed...)
	for _, l := range listed {
		r, where := acl.Resource{Type: l.Pattern.Type, Name: l.Pattern.Name}, "the cluster"
		if r.Type == acl.Topic {
			if where = "topic " + r.Name; l.Pattern.PatternType == acl.Prefixed {
				where = "topics that begin with " + r.Name
			}
		}
		for _, x := range l.Entries {
			if acls.Decide(x.Principal, x.Host, acl.Create, r) && !acls.Decide(x.Principal, x.Host, acl.Describe, r) {
				out = append(out, x.Principal+" on "+where)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// brokersWithoutAuthorizer checks that Baton will accept the brokers' own requests. Another authorizer may not show that they are allowed.
func (e *evaluation) brokersWithoutAuthorizer() {
	c := e.Config
	if c.AuthorizerFallback != "" && (e.principal() == config.Anonymous || slices.Contains(c.BrokerPrincipals, config.Anonymous)) {
		e.add(Warn, "broker identity", "give the brokers a login or a certificate, or let a firewall admit only brokers to this port of Baton",
			"the brokers are %s, so every client without a login on listener %s counts as a broker, whatever the authorizer says: "+
				"it can move leaders and change ISRs", config.Anonymous, c.ControllerListener())
	}
	for principal, ids := range e.brokersBy(func(b Broker) (string, bool) {
		known := b.Principal == e.principal() || slices.Contains(c.SuperUsers, b.Principal) || slices.Contains(c.BrokerPrincipals, b.Principal)
		return b.Principal, b.Principal != "" && !known
	}) {
		e.add(Warn, "broker permissions", fmt.Sprintf("add %s to controller.broker.principals", principal),
			"brokers %s probably connect as %s, which is not in %s or controller.broker.principals: Baton would reject their ISR changes",
			ids, principal, superUsersKey)
	}
}

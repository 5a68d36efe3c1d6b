package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"baton/config"
	"baton/internal/auth/acl"
	"baton/internal/ordered"
	"baton/internal/phrase"
)

const (
	superUsersKey  = "super.users"
	aclEnsembleKey = "authorizer.zookeeper.url"
	builderKey     = "principal.builder.class"
)

// access checks the permissions of Baton and the brokers, and that Baton decides as the brokers do.
func (e *evaluation) access() {
	for _, bad := range e.BadACLs {
		e.add(Fail, "ACLs", "correct the znode: until then, only super users may use its resources through Baton", "%s", bad)
		e.harms(insteadOfWork)
	}
	if len(e.UnknownACLs) > 0 {
		e.add(Warn, "ACLs", "correct these entries; the brokers ignore them, too", "%s", joinFirst(e.UnknownACLs))
	}
	e.principalBuilders()
	for _, rule := range e.Config.WideRules(e.principal()) {
		e.add(Warn, "controller.principal.map", config.WideRuleAdvice, "%s", rule)
	}
	e.unshownSettings()
	e.allowEveryone()
	e.decisions()
	e.clusterPermissions()
	e.loadPermission()
	e.topicPermissions()
	e.brokerPermissions()
}

// principal is the principal that brokers see when Baton connects to them.
func (f *Facts) principal() string {
	if f.Config.ListenerSecurity(f.Config.ControllerListener()).SASL.OAuth != nil {
		return cmp.Or(f.Principal, "User:NAME") // not every token shows its user
	}
	return cmp.Or(f.Principal, f.Config.OwnPrincipal(), f.Config.Principal(f.Config.ControllerListener()))
}

// principalBuilders checks for brokers that have a Java class of their own to name clients. Baton needs to know its results for the brokers
// and itself, and for the logins that it does not relay.
func (e *evaluation) principalBuilders() {
	c := e.Config
	if len(c.PrincipalMap) > 0 {
		return
	}
	for class, ids := range e.brokersBy(func(b Broker) (string, bool) {
		for _, l := range c.Servable() {
			found := config.BrokerLogins{Unsupported: map[string]string{}}
			c.CompareLogins(&found, l.Name, b.Configs, b.Unshown)
			verified := func(r config.LoginRoute) bool { return r.Way == config.LoginVerified }
			if found.Builder != "" && (!c.ListenerSecurity(l.Name).OnlyClients || slices.ContainsFunc(e.routes(l.Name), verified)) {
				return found.Builder, true
			}
		}
		return "", false
	}) {
		e.add(Fail, builderKey, config.PrincipalMapAdvice(c.ControllerListener()),
			"%s on brokers %s: Baton cannot run Java classes, so it does not know the principals of brokers, and of clients whose logins "+
				"it does not relay", class, ids)
	}
}

// unshownSettings compares which settings of the authorizer are given. Brokers do not show their values.
func (e *evaluation) unshownSettings() {
	for _, key := range []string{superUsersKey, aclEnsembleKey} {
		with := e.brokerIDs(func(b Broker) bool { return b.Configs != nil && b.hasAuthorizer() && slices.Contains(b.Unshown, key) })
		without := e.brokerIDs(func(b Broker) bool { return b.Configs != nil && b.hasAuthorizer() && !slices.Contains(b.Unshown, key) })
		switch given := e.Config.Given(key); {
		case !given && len(with) > 0:
			e.add(Fail, key, "set it for Baton as in the brokers' server.properties", "brokers %s have this setting, Baton does not", joinFirst(with))
		case given && len(without) > 0:
			e.add(Fail, key, "remove it for Baton, or set it for these brokers", "Baton has this setting, brokers %s do not", joinFirst(without))
		}
	}
}

// decisions compares the brokers' decisions about Baton's own principal with those that Baton would make.
func (e *evaluation) decisions() {
	if e.ACLs == nil {
		return
	}
	compared, example, allowsMore := 0, "", false
	for _, b := range e.Brokers {
		a := b.Access
		if a == nil || a.Err != "" || a.Host == "" {
			continue
		}
		compared++
		if other, more := e.otherDecision(a, e.aclsOf(&b)); other != "" && (example == "" || more && !allowsMore) {
			example, allowsMore = fmt.Sprintf("broker %d allows %s at %s %s", b.ID, e.principal(), a.Host, other), more
		}
	}
	if example != "" {
		e.add(Fail, "permissions", "set "+superUsersKey+" and controller.principal.map for Baton so that they match the brokers' "+
			"server.properties", "%s", example)
		if !allowsMore {
			e.harms(insteadOfWork)
		}
	} else if compared > 0 {
		e.add(OK, "permissions", "", "Baton decides about %s as the brokers do", e.principal())
	}
}

// otherDecision describes what a broker allows Baton differently from some ACLs, "" if there is nothing. It prefers an example in which
// the ACLs allow more.
func (e *evaluation) otherDecision(a *Access, acls *acl.ACLs) (example string, allowsMore bool) {
	const describe = int32(1) << acl.Describe
	compare := func(what string, theirs, ours int32) {
		if more := ours&^theirs != 0; ours != theirs && (example == "" || more && !allowsMore) {
			example, allowsMore = fmt.Sprintf("%s on %s, Baton would allow %s", operationNames(theirs), what, operationNames(ours)), more
		}
	}
	principal, group := e.principal(), int32(0)
	if a.AnyGroup {
		group = describe
	}
	compare("a consumer group without ACLs", group,
		acls.AuthorizedOperations(principal, a.Host, acl.Resource{Type: acl.Group, Name: probeGroup})&describe)
	for _, topic := range ordered.Keys(a.Topics) {
		ours := acls.AuthorizedOperations(principal, a.Host, acl.Resource{Type: acl.Topic, Name: topic})
		if ours&describe == 0 {
			ours = 0 // a broker does not say more about such a topic
		}
		compare("topic "+topic, a.Topics[topic], ours)
	}
	return example, allowsMore
}

func operationNames(field int32) string {
	var names []string
	for o := acl.All; o <= acl.DescribeTokens; o++ {
		if field&(1<<o) != 0 {
			names = append(names, o.String())
		}
	}
	return cmp.Or(strings.Join(names, ", "), "nothing")
}

// missing are brokers that deny Baton the same operations on the cluster.
type missing struct{ operations, host string }

// clusterPermissions checks what every controller needs: ClusterAction, and DescribeConfigs for the brokers' settings.
func (e *evaluation) clusterPermissions() {
	found := map[missing][]string{}
	for _, b := range e.Brokers {
		if b.Access == nil {
			continue
		}
		if b.Access.Err != "" {
			e.add(Warn, fmt.Sprintf("broker %d", b.ID), "check again", "cannot find out what it allows to Baton: %s", b.Access.Err)
			continue
		}
		var operations []string
		if !b.Access.ClusterAction {
			operations = append(operations, acl.ClusterAction.String())
		}
		if b.Denied {
			operations = append(operations, acl.DescribeConfigs.String())
		}
		if len(operations) > 0 {
			m := missing{strings.Join(operations, ", "), b.Access.Host}
			found[m] = append(found[m], fmt.Sprint(b.ID))
		}
	}
	for _, m := range slices.SortedFunc(maps.Keys(found), func(a, b missing) int { return strings.Compare(a.operations+a.host, b.operations+b.host) }) {
		brokers := found[m]
		level, why := Fail, "Baton's requests as the controller would be rejected"
		if !strings.Contains(m.operations, acl.ClusterAction.String()) {
			level, why = Warn, "Baton cannot follow their settings, and cannot notice a policy or a migration to KRaft" // see barriers
		}
		e.add(level, "cluster permissions", e.grant([]string{m.host}, strings.Split(m.operations, ", "), "--cluster"), "%s not allow %s at %s %s on the cluster: %s",
			brokersDo(brokers), e.principal(), m.host, m.operations, why)
	}
}

// loadPermission checks that Baton may ask for the sizes of logs. A controller works without that.
func (e *evaluation) loadPermission() {
	var brokers, hosts []string
	for _, b := range e.Brokers {
		if b.Access != nil && b.Access.NoLogDirs && e.Config.LoadInterval > 0 {
			brokers, hosts = append(brokers, fmt.Sprint(b.ID)), append(hosts, b.Access.Host)
		}
	}
	if slices.Sort(hosts); len(brokers) > 0 {
		e.add(Warn, "load permission", e.grant(slices.Compact(hosts), []string{acl.Describe.String()}, "--cluster"),
			"%s not allow %s Describe on the cluster: Baton cannot measure the load, warn of full disks or propose moves",
			brokersDo(brokers), e.principal())
	}
}

func brokersDo(ids []string) string {
	if len(ids) == 1 {
		return "broker " + ids[0] + " does"
	}
	return "brokers " + joinFirst(ids) + " do"
}

// topicPermissions checks what Baton needs to look at the logs of replicas: Describe for their end offsets, Read for their records, and
// DescribeConfigs for the retention that explains where they begin.
func (e *evaluation) topicPermissions() {
	i := slices.IndexFunc(e.Brokers, func(b Broker) bool { return b.Access != nil && b.Access.Err == "" })
	if i < 0 {
		return
	}
	a, broker := e.Brokers[i].Access, e.Brokers[i].ID
	var denied, noConfigs []string
	var acls *acl.ACLs
	if e.ACLs != nil {
		acls = e.aclsOf(&e.Brokers[i])
	}
	for _, topic := range e.Topics.Names {
		operations, asked := a.Topics[topic]
		if !asked && acls != nil {
			operations = acls.AuthorizedOperations(e.principal(), a.Host, acl.Resource{Type: acl.Topic, Name: topic})
		} else if !asked {
			continue
		}
		if operations&(1<<acl.Read) == 0 || operations&(1<<acl.Describe) == 0 {
			denied = append(denied, topic)
		}
		if operations&(1<<acl.DescribeConfigs) == 0 && e.Config.LeaderLogSampleInterval > 0 {
			noConfigs = append(noConfigs, topic)
		}
	}
	if len(denied) > 0 {
		e.add(Fail, "topic permissions", e.grant([]string{a.Host}, []string{acl.Read.String()}, "--topic '*'"),
			"broker %d does not allow %s at %s Describe and Read on %s: Baton could not compare the logs of replicas, so an unclean election could lose more records. Topics: %s",
			broker, e.principal(), a.Host, phrase.Count(len(denied), "topic"), joinFirst(denied))
	}
	if len(noConfigs) > 0 {
		e.add(Warn, "topic permissions", e.grant([]string{a.Host}, []string{acl.DescribeConfigs.String()}, "--topic '*'"),
			"broker %d does not allow %s at %s DescribeConfigs on %s: Baton cannot find replicas that lack their oldest records. Topics: %s",
			broker, e.principal(), a.Host, phrase.Count(len(noConfigs), "topic"), joinFirst(noConfigs))
	}
}

// brokerPermissions checks that Baton will accept the brokers' own requests, such as changes of the ISR.
func (e *evaluation) brokerPermissions() {
	if e.Config.AuthorizerKind() == config.OtherAuthorizer {
		e.brokersWithoutAuthorizer()
	}
	if e.ACLs == nil {
		return
	}
	type group struct{ names, hosts []string }
	denied := map[string]group{}
	for _, b := range e.Brokers {
		principal, found, acls := cmp.Or(b.Principal, e.principal()), e.BrokerHosts[b.ID], e.ACLs
		if principal == e.principal() { // Baton can ask a broker with this login
			acls = e.aclsOf(&b)
		}
		if len(found) == 0 || slices.Contains(e.Config.BrokerPrincipals, principal) ||
			slices.ContainsFunc(found, func(h string) bool { return acls.Decide(principal, h, acl.ClusterAction, acl.ClusterResource) }) {
			continue
		}
		g := denied[principal]
		g.names = append(g.names, fmt.Sprintf("%d (%s)", b.ID, strings.Join(found, ", ")))
		g.hosts = append(g.hosts, found...)
		denied[principal] = g
	}
	for _, principal := range ordered.Keys(denied) {
		g := denied[principal]
		slices.Sort(g.hosts)
		if key := config.AllowEveryoneKey; principal != e.principal() && e.mayAllowEveryone() && !e.Config.States(key) {
			e.add(Fail, key, "set broker.config, or set it for Baton as in the brokers' server.properties",
				"the brokers have this setting, and no ACL allows %s ClusterAction: Baton would reject the ISR changes of brokers %s",
				principal, joinFirst(g.names))
			continue
		}
		e.add(Warn, "broker permissions", e.grantTo(principal, slices.Compact(g.hosts), []string{acl.ClusterAction.String()}, "--cluster"),
			"no ACL allows %s ClusterAction on the cluster at the addresses of brokers %s: if they connect from there, every controller rejects their ISR changes", principal, joinFirst(g.names))
	}
}

// grant returns the command that adds an ACL for Baton.
func (e *evaluation) grant(hosts, operations []string, resource string) string {
	return e.grantTo(e.principal(), hosts, operations, resource)
}

// grantTo returns the command that adds an ACL. It writes to ZooKeeper, so it needs no user who may do that on a broker.
func (e *evaluation) grantTo(principal string, hosts, operations []string, resource string) string {
	c := e.Config
	if e.otherAuthorizer() {
		return fmt.Sprintf("allow %s %s with the tool of the brokers' authorizer (%s)", principal, strings.Join(operations, " and "), resource)
	}
	var b strings.Builder
	if c.ZooKeeperLogin != nil {
		b.WriteString("KAFKA_OPTS=-Djava.security.auth.login.config=" + phrase.Quote(c.JAASFile) + " ")
	}
	fmt.Fprintf(&b, "kafka-acls --authorizer-properties zookeeper.connect=%s --add --allow-principal %s",
		phrase.Quote(strings.Join(c.ZooKeeperServers, ",")+c.ZooKeeperChroot), phrase.Quote(principal))
	if c.ZooKeeperTLS() != nil {
		b.WriteString(" --zk-tls-config-file server.properties")
	}
	for _, h := range hosts {
		if h != "" {
			b.WriteString(" --allow-host " + phrase.Quote(h))
		}
	}
	for _, o := range operations {
		b.WriteString(" --operation " + o)
	}
	return b.String() + " " + resource
}

// otherAuthorizer reports whether Baton or a broker has an authorizer without Kafka's ACLs.
func (e *evaluation) otherAuthorizer() bool {
	return e.Config.AuthorizerKind() == config.OtherAuthorizer || slices.ContainsFunc(e.Brokers, func(b Broker) bool {
		return config.KindOfAuthorizer(b.Configs[AuthorizerKey]) == config.OtherAuthorizer
	})
}

// protection checks that Baton protects znodes exactly if the brokers do.
func (e *evaluation) protection() {
	const key = "zookeeper.set.acl"
	ours := fmt.Sprint(e.Config.ZooKeeperSetACL)
	for v, ids := range e.brokersBy(func(b Broker) (string, bool) { return b.Configs[key], b.Configs[key] != "" && b.Configs[key] != ours }) {
		fix := "set " + key + "=" + v + " for Baton"
		if v == "true" {
			fix += ", and java.security.auth.login.config to the brokers' JAAS file, or zookeeper.ssl.* as on the brokers"
		}
		e.add(Fail, key, fix, "Baton has %s, brokers %s have %s: some znodes would be open, or the brokers could not change them", ours, ids, v)
	}
}

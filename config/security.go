package config

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"baton/internal/auth/acl"
	"baton/internal/phrase"
)

// AuthorizerKind says what authorizer.class.name means for Baton.
type AuthorizerKind string

// The kinds of authorizers.
const (
	// NoAuthorizer: every request is allowed.
	NoAuthorizer AuthorizerKind = "none"
	// KafkaACLs: Kafka's own authorizer. Baton evaluates the same ACLs.
	KafkaACLs AuthorizerKind = "acls"
	// OtherAuthorizer: a Java class that Baton cannot run. controller.authorizer.fallback says whom Baton serves.
	OtherAuthorizer AuthorizerKind = "other"
)

// KindOfAuthorizer is the kind of an authorizer class; "" is a broker without an authorizer.
func KindOfAuthorizer(class string) AuthorizerKind {
	switch trim(class) {
	case "":
		return NoAuthorizer
	case "kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer":
		return KafkaACLs
	}
	return OtherAuthorizer
}

// AuthorizerKind is the kind of authorizer.class.name. ACLs in another ZooKeeper ensemble cannot be evaluated.
func (c *Config) AuthorizerKind() AuthorizerKind {
	kind := KindOfAuthorizer(c.Authorizer)
	if kind == KafkaACLs && c.ACLsElsewhere() {
		return OtherAuthorizer
	}
	return kind
}

// ACLsElsewhere reports whether authorizer.zookeeper.url is another ensemble or chroot than zookeeper.connect.
func (c *Config) ACLsElsewhere() bool {
	if c.ACLZooKeeper == "" {
		return false
	}
	servers, chroot, err := parseConnect(c.ACLZooKeeper)
	sorted := func(s []string) []string { return slices.Sorted(slices.Values(s)) }
	return err != nil || chroot != c.ZooKeeperChroot || !slices.Equal(sorted(servers), sorted(c.ZooKeeperServers))
}

// Anonymous is the principal of a connection without authentication.
const Anonymous = "User:ANONYMOUS"

// PrincipalRule is an entry of controller.principal.map.
type PrincipalRule struct {
	Listener  string // upper case
	Principal string // before the mapping: Type:name, or "*" for every principal
	Result    string // Type:name, or "*" for the same principal
}

func (r PrincipalRule) String() string { return r.Listener + "/" + r.Principal + "=" + r.Result }

// Principal is the principal of a client that connects to the listener without authentication.
func (c *Config) Principal(listener string) string { return c.MapPrincipal(listener, Anonymous) }

// MapPrincipal returns the principal that the brokers' principal.builder.class makes of an authenticated one. Without an entry in
// controller.principal.map, that is the same principal for Kafka's own class, and unknown for any other class.
func (c *Config) MapPrincipal(listener, principal string) string {
	r, mapped := c.principalRule(listener, principal)
	switch {
	case mapped && r.Result != "*":
		return r.Result
	case !mapped && c.customPrincipals(listener):
		return Anonymous
	}
	return principal
}

// principalRule returns the first entry of controller.principal.map for an authenticated principal.
func (c *Config) principalRule(listener, principal string) (PrincipalRule, bool) {
	for _, r := range c.PrincipalMap {
		if strings.EqualFold(r.Listener, listener) && (r.Principal == "*" || r.Principal == principal) {
			return r, true
		}
	}
	return PrincipalRule{}, false
}

// customPrincipals reports whether brokers have a principal builder for the listener that is not Kafka's own.
func (c *Config) customPrincipals(listener string) bool {
	return foreignBuilder(c.ListenerValue(listener, builderKey))
}

func foreignBuilder(class string) bool { return class != "" && !ordinaryPrincipals[class] }

// ordinaryPrincipals are the principal builders with the same results as Kafka's own. Strimzi's differs only for OAuth clients, whose
// logins Baton relays.
var ordinaryPrincipals = map[string]bool{
	"org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder": true,
	"io.strimzi.kafka.oauth.server.OAuthKafkaPrincipalBuilder":                    true,
}

const principalsExpected = "principals of the form Type:name, separated by semicolons, such as User:admin;User:kafka"

func parsePrincipals(v string) ([]string, error) {
	users, err := acl.ParseSuperUsers(trim(v))
	if err != nil {
		return nil, errors.New(principalsExpected)
	}
	return users, nil
}

func formatPrincipals(users []string) string { return strings.Join(users, ";") }

// principalRule matches LISTENER/Type:name=Type:name, where * can stand for each of the two. A distinguished name contains "=", so the first one counts that has Type: after it.
var principalRule = regexp.MustCompile(`^([^/]+)/(\*|[A-Za-z]+:.+?)=(\*|[A-Za-z]+:.+)$`)

func parsePrincipalMap(v string) ([]PrincipalRule, error) {
	var out []PrincipalRule
	for _, item := range items(v, ";") {
		m := principalRule.FindStringSubmatch(item)
		if m == nil || !listenerName.MatchString(strings.ToUpper(trim(m[1]))) {
			return nil, fmt.Errorf("LISTENER/PRINCIPAL=PRINCIPAL, separated by semicolons, such as %s, found %q", ruleExample, item)
		}
		out = append(out, PrincipalRule{strings.ToUpper(trim(m[1])), trim(m[2]), trim(m[3])})
	}
	return out, nil
}

func formatPrincipalMap(rules []PrincipalRule) string {
	return strings.Join(phrase.Each(rules, PrincipalRule.String), ";")
}

// warnPrincipals warns about settings that are valid and probably do not mean what their author wants.
func (l *loader) warnPrincipals() {
	for key, users := range map[string][]string{"super.users": l.c.SuperUsers, "controller.broker.principals": l.c.BrokerPrincipals} {
		if i := slices.IndexFunc(users, severalPrincipals.MatchString); i >= 0 {
			l.warn(SeverityWarn, []string{key}, "%s: %s: %s is one principal, because only semicolons separate principals", l.raw[key].where, key, quote(users[i]))
		}
	}
	const mapKey = "controller.principal.map"
	for _, r := range l.c.PrincipalMap {
		if _, ok := findListener(l.c.Listeners, r.Listener); !ok && !l.failed["listeners"] {
			l.warn(SeverityWarn, []string{mapKey}, "%s: %s: %s has no effect, because %s is not in listeners (%s)", l.raw[mapKey].where, mapKey, r, r.Listener, listenerNames(l.c.Listeners))
		}
	}
}

// severalPrincipals matches User:a,User:b. Distinguished names have commas, too, but no type after them.
var severalPrincipals = regexp.MustCompile(`,\s*(User|Group):`)

func securitySpecs() []spec {
	return []spec{
		word("authorizer.class.name", "", "The brokers' authorizer class. With Kafka's own (AclAuthorizer, SimpleAclAuthorizer), Baton evaluates the same ACLs; for any other class, see "+
			"controller.authorizer.fallback.",
			func(c *Config) *string { return &c.Authorizer }, parseAuthorizer, reload),
		text("authorizer.zookeeper.url", "", "The ZooKeeper ensemble with the ACLs, if the brokers do not keep them in the one of zookeeper.connect. Baton cannot evaluate such ACLs yet, see "+
			"controller.authorizer.fallback.",
			func(c *Config) *string { return &c.ACLZooKeeper }, reload),
		build("super.users", "", "Principals that may do everything, Type:name, separated by semicolons. It must have the same value as on the brokers.",
			func(c *Config) *[]string { return &c.SuperUsers }, parsePrincipals, formatPrincipals, reload),
		boolean(AllowEveryoneKey, "false", "Whether everyone may use a resource that has no ACLs. Baton asks the brokers that, with each client's "+
			"login. Where it cannot, as with certificates, the value in broker.config counts. One in Baton's own file counts only for the "+
			"requests of brokers.",
			func(c *Config) *bool { return &c.AllowEveryoneIfNoACLFound }, reload),
		build("controller.principal.map", "", "Replaces the principals of clients, LISTENER/PRINCIPAL=PRINCIPAL, separated by semicolons. * stands for every principal, or as the result for the same one, and the first match "+
			"counts. For brokers whose principal.builder.class is not Kafka's own. Example: "+ruleExample+".",
			func(c *Config) *[]PrincipalRule { return &c.PrincipalMap }, parsePrincipalMap, formatPrincipalMap, reload),
		build("controller.broker.principals", "", "Principals of brokers, Type:name, separated by semicolons. They may send the requests that brokers send to the controller, even if no ACL "+
			"allows them ClusterAction, but only on the listeners that brokers use.",
			func(c *Config) *[]string { return &c.BrokerPrincipals }, parsePrincipals, formatPrincipals, reload),
		word("controller.authorizer.fallback", "", "What Baton does if the brokers have an authorizer other than Kafka's own, "+
			"which it cannot run. "+
			"ask.brokers: lead the cluster, relay the logins of clients to a broker, and ask that broker what they may do. "+
			"super.users: lead the cluster, and serve only "+
			"super users and brokers; other clients use the brokers, and cannot create, grow or delete topics. Empty: never claim the role. "+
			"Ignored for Kafka's own authorizer.",
			func(c *Config) *string { return &c.AuthorizerFallback }, parseFallback, reload),
		boolean("zookeeper.set.acl", "false", "Whether Baton creates znodes that only the brokers can change. It must have the same value as on the brokers, and needs a login for ZooKeeper.",
			func(c *Config) *bool { return &c.ZooKeeperSetACL }),
		text(jaasKey, "", "The JAAS file of the brokers' JVM, which gets it with -Djava.security.auth.login.config=FILE. Baton logs in to ZooKeeper with "+
			"its context Client, and to brokers with its context KafkaServer if "+loginKey+" is not set.",
			func(c *Config) *string { return &c.JAASFile }),
		boolean("zookeeper.sasl.client", "true", "Whether Baton logs in to ZooKeeper, if the JAAS file has a login for it.",
			func(c *Config) *bool { return &c.ZooKeeperSASL }),
		text("zookeeper.sasl.clientconfig", "Client", "The context of the JAAS file that has the login for ZooKeeper.",
			func(c *Config) *string { return &c.ZooKeeperSASLContext }),
	}
}

// parseAuthorizer rejects the authorizer of KRaft clusters, which a broker with ZooKeeper cannot have: the file is of another cluster.
func parseAuthorizer(v string) (string, error) {
	if v = trim(v); v == "org.apache.kafka.metadata.authorizer.StandardAuthorizer" {
		return "", errors.New("the authorizer of a cluster that uses ZooKeeper, such as kafka.security.authorizer.AclAuthorizer; StandardAuthorizer needs KRaft, so this may be the file of another cluster")
	}
	return v, nil
}

// parseFallback also accepts an empty value, which counts as not set.
func parseFallback(v string) (string, error) {
	if trim(v) == "" {
		return "", nil
	}
	if v, err := parseWord(v, FallbackAskBrokers, FallbackSuperUsers); err == nil {
		return v, nil
	}
	return "", errors.New("ask.brokers, super.users, or an empty value")
}

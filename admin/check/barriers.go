package check

// This file has the one list of the brokers' settings that keep Baton from the role. `check`, `takeover` and the campaign use it.

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/config"
	"baton/internal/auth/acl"
	"baton/internal/ordered"
	"baton/internal/phrase"
)

const (
	// AuthorizerKey names the Java class by which a broker authorizes requests.
	AuthorizerKey = "authorizer.class.name"
	// FallbackKey is Baton's setting for clusters with an authorizer.
	FallbackKey = "controller.authorizer.fallback"
)

// UnknownAuthorizer is the class of an authorizer that rejects Baton's DescribeConfigs request.
const UnknownAuthorizer = "unknown class"

// BarrierKind says what a barrier is about.
type BarrierKind int

// The kinds of barriers.
const (
	// MigrationBarrier: brokers take part in a migration to KRaft. They forward requests to the controller in Envelope requests, which
	// Baton does not serve, and a KRaft controller takes the role as soon as all brokers do.
	MigrationBarrier BarrierKind = iota
	// AuthorizerBarrier: Baton cannot decide like the brokers' authorizer, not even about the requests of brokers.
	AuthorizerBarrier
	// PolicyBarrier: Baton would create topics that the brokers reject, or place differently. The policy for configuration changes is
	// none: Baton forwards such requests to a broker, which runs it.
	PolicyBarrier
	// HiddenBarrier: neither the brokers nor Baton's files tell the cluster-wide settings.
	HiddenBarrier
)

// Barrier is a reason why Baton does not control a cluster.
type Barrier struct {
	Kind           BarrierKind
	Item, Why, Fix string
}

func (b Barrier) String() string { return b.Item + ": " + b.Why + "; " + b.Fix }

// Reported is what brokers have said about their settings.
type Reported struct {
	Brokers []Broker // those that have shown them, or have denied the request
	Denied  bool     // registered brokers deny the request, and none has shown them
	// Principal is Baton's own one, if it comes from its certificate or its token.
	Principal string
}

// Barriers returns all barriers for a Baton.
func (r Reported) Barriers(c *config.Config) (all []Barrier) {
	all = r.migration(c)
	if b := r.AuthorizerBarrier(c); b != nil {
		all = append(all, *b)
	}
	all = append(all, r.policies(c)...)
	if keys := c.Unstated(); r.Denied && len(keys) > 0 {
		e, operation := &evaluation{Facts: &Facts{Config: c, Principal: r.Principal}}, acl.DescribeConfigs.String()
		all = append(all, Barrier{Kind: HiddenBarrier, Item: "settings",
			Why: fmt.Sprintf("the brokers do not allow %s %s on the cluster, and Baton's files do not state %s", e.principal(), operation,
				strings.Join(keys, ", ")),
			Fix: "set broker.config to a broker's server.properties, or allow it: " + e.grant(nil, []string{operation}, "--cluster")})
	}
	return all
}

// where returns the values that a setting has, each with where that is. Baton's files stand for brokers that hide their settings. A broker
// does not show the value of a setting that only a plug-in knows, so that one is "set".
func (r Reported) where(c *config.Config, key string) map[string]string {
	ids := map[string][]int32{}
	for _, b := range r.Brokers {
		if value := strings.TrimSpace(b.Configs[key]); value != "" || slices.Contains(b.Unshown, key) {
			ids[cmp.Or(value, "set")] = append(ids[cmp.Or(value, "set")], b.ID)
		}
	}
	out := map[string]string{}
	if value := c.Unsupported()[key]; r.Denied && value != "" {
		out[value] = "in Baton's files"
	}
	for value := range ids {
		out[value] = onBrokers(ids[value])
	}
	return out
}

func onBrokers(ids []int32) string {
	slices.Sort(ids)
	const named = 10
	return "on " + phrase.BrokerList(ids, named)
}

func (r Reported) migration(c *config.Config) []Barrier {
	found := r.where(c, config.MigrationKey)
	for _, value := range ordered.Keys(found) {
		if strings.EqualFold(value, "true") {
			return []Barrier{{Kind: MigrationBarrier, Item: config.MigrationKey, Why: "true " + found[value] + ": a migration to KRaft has started",
				Fix: "run `baton handback`, so that no Baton claims the role until the migration is finalized or rolled back"}}
		}
	}
	return nil
}

// policy is a rule for new topics that Baton cannot enforce.
type policy struct {
	key, what string
	name      string // in controller.ignored.policies
}

func (r Reported) allPolicies(c *config.Config) (all []policy) {
	classes := r.where(c, config.PolicyKey)
	for _, class := range ordered.Keys(classes) {
		all = append(all, policy{config.PolicyKey, phrase.Printable(class) + " " + classes[class], class})
	}
	if constraints := r.where(c, config.PlacementKey); len(constraints) > 0 {
		all = append(all, policy{config.PlacementKey, "set " + constraints[ordered.Keys(constraints)[0]], config.PlacementKey})
	}
	return all
}

func (r Reported) policies(c *config.Config) (all []Barrier) {
	for _, p := range r.allPolicies(c) {
		if !slices.Contains(c.IgnoredPolicies, p.name) {
			all = append(all, Barrier{Kind: PolicyBarrier, Item: p.key, Why: p.what + ": Baton cannot enforce this rule for new topics",
				Fix: fmt.Sprintf("remove it from the brokers, or give it up with %s=%s for each Baton", config.IgnoredPoliciesKey,
					phrase.Printable(p.name))})
		}
	}
	return all
}

// AuthorizerBarrier returns nil if Baton can decide like the brokers' authorizer. Above all, it needs their super users, which only its own
// configuration has. Without them it would deny the requests of brokers.
func (r Reported) AuthorizerBarrier(c *config.Config) *Barrier {
	found := r.authorizers(c)
	if len(found) > 1 {
		delete(found, "") // while an authorizer is introduced, some brokers have none yet
	}
	for _, class := range ordered.Keys(found) {
		if why, fix := authorizerProblem(c, class); why != "" {
			return &Barrier{Kind: AuthorizerBarrier, Item: AuthorizerKey, Why: cmp.Or(class, "none") + " " + found[class] + ": " + why, Fix: fix}
		}
	}
	return nil
}

// authorizers returns the classes of the authorizers, each with where it is. "" stands for none.
func (r Reported) authorizers(c *config.Config) map[string]string {
	if len(r.Brokers) == 0 { // when the whole cluster starts
		return map[string]string{c.Authorizer: "in Baton's own configuration"}
	}
	ids := map[string][]int32{}
	for i := range r.Brokers {
		class := r.Brokers[i].authorizer()
		ids[class] = append(ids[class], r.Brokers[i].ID)
	}
	out := map[string]string{}
	for class := range ids {
		out[class] = onBrokers(ids[class])
	}
	return out
}

// authorizer returns the broker's authorizer class, "" if it has none.
func (b *Broker) authorizer() string {
	if b.Denied {
		return UnknownAuthorizer
	}
	return strings.TrimSpace(b.Configs[AuthorizerKey])
}

// Migrating reports whether the broker takes part in a migration to KRaft.
func (b *Broker) Migrating() bool { return b.Configs[config.MigrationKey] == "true" }

// hasAuthorizer reports whether the broker authorizes requests.
func (b *Broker) hasAuthorizer() bool { return b.authorizer() != "" }

// denied reports whether DescribeConfigs failed because of ACLs.
func denied(err error) bool { return errors.Is(err, kerr.ClusterAuthorizationFailed) }

// reported returns the answers of the registered brokers.
func (f *Facts) reported() Reported {
	r, shown := Reported{Principal: f.Principal}, false
	for _, b := range f.Brokers {
		if b.Configs != nil || b.Denied {
			r.Brokers, shown = append(r.Brokers, b), shown || !b.Denied
		}
	}
	r.Denied = len(r.Brokers) > 0 && !shown
	return r
}

// barriers reports each barrier, and each policy that an operator has given up.
func (e *evaluation) barriers() {
	r := e.reported()
	for _, b := range r.Barriers(e.Config) {
		if !e.OnlyCluster || b.Kind == MigrationBarrier || b.Kind == PolicyBarrier { // the others depend on a Baton's files
			e.add(Fail, b.Item, b.Fix, "%s", b.Why)
		}
	}
	for _, p := range r.allPolicies(e.Config) {
		if slices.Contains(e.Config.IgnoredPolicies, p.name) {
			e.add(OK, p.key, "", "%s: not enforced while Baton is the controller, as %s accepts", p.what, config.IgnoredPoliciesKey)
		}
	}
}

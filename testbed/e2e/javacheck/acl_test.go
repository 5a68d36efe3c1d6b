package javacheck_test

import (
	_ "embed"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"path"
	"strings"
	"testing"
	"time"

	"baton/internal/auth/acl"
	"baton/testbed/e2e/javaprog"
	"baton/testbed/e2e/kafka"
	"baton/testbed/simzk"

	"github.com/go-zookeeper/zk"
)

//go:embed AclDecisions.java
var aclDecisionsSource []byte

const (
	decisionsPerSet = 100 // then some patterns get other entries
	setsPerLoad     = 250 // then a new authorizer loads all znodes, with other settings
)

// TestACLDecisions compares random decisions with those of Kafka's AclAuthorizer. The few names, principals and hosts make literal
// and prefixed patterns, wildcards, Allow and Deny meet. BATON_ACL_DECISIONS changes the number of decisions, BATON_ACL_SEED
// the seed.
func TestACLDecisions(t *testing.T) {
	decisions, seed := sizeAndSeed(t, 100_000, "BATON_ACL_DECISIONS", "BATON_ACL_SEED")
	c := newACLComparison(t, seed)
	start := time.Now()
	for load := 0; c.decided < decisions; load++ {
		c.load(t, load)
		c.compare(t, min(setsPerLoad, (decisions-c.decided+decisionsPerSet-1)/decisionsPerSet))
	}
	t.Logf("seed %d: %d decisions are the same (%d allowed, %d for any resource, %d without ACLs, %d by super users) in %s",
		seed, c.decided, c.allowed, c.anyResource, c.withoutACLs, c.bySuperUsers, time.Since(start).Round(time.Millisecond))
	for what, n := range map[string]int{"allowed": c.allowed, "denied": c.decided - c.allowed, "for any resource": c.anyResource,
		"without ACLs": c.withoutACLs, "by super users": c.bySuperUsers} {
		if n < c.decided/100 {
			t.Errorf("only %d of %d decisions are %s: the test does not cover them", n, c.decided, what)
		}
	}
}

var (
	aclTypes      = []acl.ResourceType{acl.Topic, acl.Topic, acl.Topic, acl.TransactionalID}
	aclNames      = []string{"*", "a", "ab", "abc", "abd", "b", "a*", "é", "éa", "A"}
	aclResources  = append([]string{"abcd", "z"}, aclNames...)
	aclPrincipals = []string{"User:alice", "User:alice", "User:bob", "User:a:b", "Group:alice", "User:Alice", "User:*"}
	aclClients    = []string{"10.0.0.1", "10.0.0.2", "::1", "::ffff:10.0.0.1", "2001:db8::a:0:1", "fe80::1"}
	aclHosts      = []string{"*", "*", "*", "10.0.0.1", "0:0:0:0:0:0:0:1", "2001:db8:0:0:0:a:0:1", "::1", "10.0.0.0/24", "localhost"}
	aclOperations = []string{"All", "ALL", "Read", "read", "Write", "Create", "Delete", "Alter", "Describe", "describe", "ClusterAction",
		"DescribeConfigs", "ALTERCONFIGS", "IdempotentWrite", "CreateTokens", "DescribeTokens", "CLUSTER_ACTION", "Reed"}
	aclPermissions = []string{"Allow", "allow", "ALLOW", "Allow", "Allow", "Deny", "deny", "Perhaps"}
	aclSuperUsers  = []string{"", "User:root", " User:root ;User:bob;;", "User:*"}
)

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

type aclComparison struct {
	java *javaprog.Program
	addr string // of ZooKeeper
	zk   *zk.Conn
	r    *rand.Rand

	ours    *acl.ACLs
	data    map[acl.Pattern][]byte
	density float64 // how many patterns have entries

	decided, allowed, anyResource, withoutACLs, bySuperUsers int
}

func newACLComparison(t *testing.T, seed uint64) *aclComparison {
	t.Helper()
	c := &aclComparison{r: rand.New(rand.NewPCG(seed, 0)), ours: &acl.ACLs{}, data: map[acl.Pattern][]byte{}}
	c.java = startACLDecisions(t)
	_, addr, err := kafka.EmbeddedZooKeeper(t, simzk.Options{TickTime: time.Second})
	must(t, err)
	c.addr = addr.String()
	if c.zk, _, err = zk.Connect([]string{c.addr}, 20*time.Second, zk.WithLogInfo(false)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.zk.Close)
	return c
}

func startACLDecisions(t *testing.T) *javaprog.Program {
	t.Helper()
	return javaprog.Start(t, kafka.DefaultVersion, "AclDecisions", map[string][]byte{"AclDecisions.java": aclDecisionsSource})
}

func ask(t *testing.T, p *javaprog.Program, format string, args ...any) string {
	t.Helper()
	answer, err := p.Ask(format, args...)
	if err != nil {
		t.Fatalf("%.300s: %v", fmt.Sprintf(format, args...), err)
	}
	return answer
}

func hexOrDash(b []byte) string {
	if len(b) == 0 {
		return "-"
	}
	return hex.EncodeToString(b)
}

// load writes all ACLs to ZooKeeper and lets Kafka read them with other settings.
func (c *aclComparison) load(t *testing.T, n int) {
	t.Helper()
	c.density = pick(c.r, []float64{0.1, 0.3, 0.6})
	for range 20 {
		c.change()
	}
	var znodes []acl.Znode
	for p, data := range c.data {
		c.write(t, p.Path(), data)
		znodes = append(znodes, acl.Znode{Pattern: p, Data: data})
	}
	// Four loads have both values of one setting and all of the other, eight have all pairs.
	superUsers, allowEveryone := aclSuperUsers[n%len(aclSuperUsers)], (n+n/len(aclSuperUsers))%2 == 0
	users, err := acl.ParseSuperUsers(superUsers)
	must(t, err)
	var problems acl.Problems
	c.ours, problems = acl.New(acl.Settings{SuperUsers: users, AllowEveryoneIfNoACLFound: allowEveryone}).Reload(znodes...)
	if len(problems.Unreadable) > 0 {
		t.Fatal(problems.Unreadable)
	}
	ask(t, c.java, "configure %s %t %s", c.addr, allowEveryone, hexOrDash([]byte(superUsers)))
}

func (c *aclComparison) write(t *testing.T, name string, data []byte) {
	t.Helper()
	_, err := c.zk.Set(name, data, -1)
	if err == zk.ErrNoNode {
		if dir := path.Dir(name); dir != "/" {
			if ok, _, err := c.zk.Exists(dir); err != nil {
				t.Fatal(err)
			} else if !ok {
				c.write(t, dir, nil)
			}
		}
		_, err = c.zk.Create(name, data, 0, zk.WorldACL(zk.PermAll))
	}
	if err != nil {
		t.Fatalf("write %s: %v", name, err)
	}
}

// change gives a random pattern other content.
func (c *aclComparison) change() acl.Znode {
	p := acl.Pattern{Type: pick(c.r, aclTypes), PatternType: pick(c.r, []acl.PatternType{acl.Literal, acl.Prefixed}), Name: pick(c.r, aclNames)}
	type entry struct {
		Principal  string `json:"principal"`
		Permission string `json:"permissionType"`
		Operation  string `json:"operation"`
		Host       string `json:"host"`
	}
	content := struct {
		Version int     `json:"version"`
		ACLs    []entry `json:"acls"`
	}{1, []entry{}}
	if c.r.Float64() < c.density {
		for range 1 + c.r.IntN(4) {
			content.ACLs = append(content.ACLs, entry{pick(c.r, aclPrincipals), pick(c.r, aclPermissions), pick(c.r, aclOperations), pick(c.r, aclHosts)})
		}
	}
	data, err := json.Marshal(content)
	if err != nil {
		panic(err)
	}
	if len(content.ACLs) == 0 && c.r.IntN(2) == 0 {
		data = nil
	}
	c.data[p] = data
	return acl.Znode{Pattern: p, Data: data}
}

// aclDecision is one of ours, with the ACLs that it was made with.
type aclDecision struct {
	query   string
	allowed bool
	acls    *acl.ACLs
}

// compare makes decisions with a number of sets of ACLs and asks Kafka for them at once: a question takes longer than a decision.
func (c *aclComparison) compare(t *testing.T, sets int) {
	t.Helper()
	var steps []string
	var decisions []aclDecision
	for range sets {
		for range 1 + c.r.IntN(3) {
			z := c.change()
			var problems acl.Problems
			if c.ours, problems = c.ours.Update(z); len(problems.Unreadable) > 0 {
				t.Fatal(problems.Unreadable)
			}
			steps = append(steps, fmt.Sprintf("=%d/%d/%s/%s", z.Pattern.Type, z.Pattern.PatternType, z.Pattern.Name, hexOrDash(z.Data)))
		}
		for range decisionsPerSet {
			d := c.decide(t)
			decisions, steps = append(decisions, d), append(steps, d.query)
		}
	}
	answer := ask(t, c.java, "decide %s", strings.Join(steps, " "))
	if len(answer) != len(decisions) {
		t.Fatalf("%d answers to %d queries", len(answer), len(decisions))
	}
	for i, d := range decisions {
		if allowed := answer[i] == '1'; allowed != d.allowed {
			t.Fatalf("decision %d, %s: AclAuthorizer %v, ours %v, with the ACLs\n%s", c.decided+i, d.query, allowed, d.allowed, c.describe(d.acls))
		}
	}
	c.decided += len(decisions)
}

func (c *aclComparison) decide(t *testing.T) aclDecision {
	t.Helper()
	principal, client := pick(c.r, aclPrincipals), pick(c.r, aclClients)
	host := acl.HostText(netip.MustParseAddr(client))
	operation, resource := acl.All+acl.Operation(c.r.IntN(13)), acl.Resource{Type: pick(c.r, aclTypes)}
	var allowed bool
	if c.r.IntN(4) == 0 {
		c.anyResource++
		allowed = c.ours.AnyResource(principal, host, operation, resource.Type)
	} else {
		resource.Name = pick(c.r, aclResources)
		allowed = c.ours.Decide(principal, host, operation, resource)
		if d := c.ours.Decider(principal, host, operation, resource.Type); d.Allows(resource.Name) != allowed {
			t.Fatalf("Decider and Decide differ: %s %s %s %v", principal, host, operation, resource)
		}
		if !c.hasACLs(resource) {
			c.withoutACLs++
		}
	}
	if c.ours.IsSuperUser(principal) {
		c.bySuperUsers++
	}
	if allowed {
		c.allowed++
	}
	return aclDecision{fmt.Sprintf("%s/%s/%d/%d/%s", principal, client, operation, resource.Type, resource.Name), allowed, c.ours}
}

func (c *aclComparison) hasACLs(r acl.Resource) bool {
	for p := range c.data {
		applies := p.PatternType == acl.Literal && (p.Name == r.Name || p.Name == acl.Wildcard) || p.PatternType == acl.Prefixed && strings.HasPrefix(r.Name, p.Name)
		if p.Type == r.Type && applies && len(c.ours.Entries(p)) > 0 {
			return true
		}
	}
	return false
}

func (c *aclComparison) describe(a *acl.ACLs) string {
	var b strings.Builder
	for p := range c.data {
		if entries := a.Entries(p); len(entries) > 0 {
			fmt.Fprintf(&b, "%s %v\n", p.Path(), entries)
		}
	}
	return b.String()
}

// TestACLZnodes compares the paths of znodes and the contents of change znodes with Kafka's.
func TestACLZnodes(t *testing.T) {
	java := startACLDecisions(t)
	for _, rt := range acl.ResourceTypes {
		for _, pt := range []acl.PatternType{acl.Literal, acl.Prefixed} {
			for _, name := range []string{"orders", "a:b", "*", "é"} {
				p := acl.Pattern{Type: rt, PatternType: pt, Name: name}
				znode, change, _ := strings.Cut(ask(t, java, "znode %d %d %s", rt, pt, name), " ")
				if znode != p.Path() {
					t.Errorf("%v: path %s, Kafka's is %s", p, p.Path(), znode)
				}
				data, err := hex.DecodeString(change)
				must(t, err)
				if got, err := acl.ParseChange("change", data); err != nil || got != p {
					t.Errorf("%s: %v, %v, want %v", data, got, err, p)
				}
			}
		}
	}
}

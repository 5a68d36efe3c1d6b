package node

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/admin"
	"baton/admin/check"
	"baton/internal/auth/acl"
	"baton/node/internal/process"
	"baton/node/internal/role"
)

const (
	kafkaAuthorizer = "kafka.security.authorizer.AclAuthorizer"
	ownACLs         = check.AuthorizerKey + "=" + kafkaAuthorizer
)

func allowRead(user string) string {
	return `{"version":1,"acls":[{"principal":"` + user + `","permissionType":"Allow","operation":"Read","host":"*"}]}`
}

// allowed asks as the endpoint does. The error is that of ACLs.
func (a *actor) allowed(t *testing.T, user string, o acl.Operation, r acl.Resource) bool {
	t.Helper()
	acls, err := a.parts.access.ACLs()
	if err != nil {
		t.Fatalf("the endpoint closes connections: %v", err)
	}
	return acls == nil || acls.Decide(user, "10.0.0.1", o, r)
}

func (a *actor) closesConnections() bool {
	_, err := a.parts.access.ACLs()
	return err != nil
}

func authorizers(classes ...string) (out map[int32]map[string]string) {
	out = map[int32]map[string]string{}
	for i, class := range classes {
		if out[int32(i+1)] = map[string]string{}; class != "" {
			out[int32(i+1)][check.AuthorizerKey] = class
		}
	}
	return out
}

var orders = acl.Resource{Type: acl.Topic, Name: "orders"}

func TestWithoutAnAuthorizer(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		if !a.leads() || !a.closesConnections() {
			t.Error("without brokers it has to claim, but cannot know whether they have an authorizer")
		}
		w.startTwo(authorizers("", ""))
		time.Sleep(time.Second)
		if acls, err := a.parts.access.ACLs(); acls != nil || err != nil {
			t.Errorf("%v, %v", acls, err)
		}
		if w.reached(beforeWatchACLs) != 0 {
			t.Error("it has read ACLs")
		}
	})
}

// The ACLs decide, and the last known ones while ZooKeeper is offline.
func TestKafkasAuthorizer(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.startTwo(authorizers("", kafkaAuthorizer))
		w.putACL("orders", allowRead("User:alice"))
		a := w.join(t, a1, process.Active, ownACLs, "super.users=User:admin", "controller.broker.principals=User:broker",
			check.FallbackKey+"=super.users")
		expect := func(when, reader string) {
			t.Helper()
			for _, user := range []string{"User:alice", "User:bob", "User:admin", "User:broker"} {
				if got := a.allowed(t, user, acl.Read, orders); got != (user == reader || user == "User:admin") {
					t.Errorf("%s: %s may read: %v", when, user, got)
				}
				if got := a.allowed(t, user, acl.ClusterAction, acl.ClusterResource); got != (user == "User:broker" || user == "User:admin") {
					t.Errorf("%s: %s may do ClusterAction: %v", when, user, got)
				}
			}
		}
		time.Sleep(5 * time.Second)
		if !a.leads() {
			t.Fatalf("it does not lead: %s", a.why())
		}
		expect("at first", "User:alice")
		w.putACL("orders", allowRead("User:bob"))
		time.Sleep(time.Second)
		expect("after a change", "User:bob")
		w.setDown(true)
		time.Sleep(3 * time.Second)
		expect("ZooKeeper is offline", "User:bob")
		w.expire(a)
		time.Sleep(time.Minute)
		expect("the session has expired", "User:bob")
		w.putACL("orders", allowRead("User:alice"))
		w.setDown(false)
		time.Sleep(10 * time.Second)
		expect("a new session", "User:alice")

		// Baton would deny requests that the brokers allow. It leaves the role to them until its own configuration is changed, too.
		w.startTwo(authorizers("", ""))
		time.Sleep(5 * time.Second)
		if a.leads() || !a.closesConnections() {
			t.Error("the brokers have no authorizer any more")
		}
	})
}

// A Baton that cannot decide yet does not claim, and its endpoint closes connections instead of denying requests.
func TestNoClaimBeforeTheACLsAreRead(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.startTwo(authorizers(kafkaAuthorizer, kafkaAuthorizer))
		w.setACLsReadable(false)
		a := w.join(t, a1, process.Standby, ownACLs)
		time.Sleep(time.Minute)
		const why = "cannot read the ACLs in ZooKeeper: list /kafka-acl/Topic: zk: not authenticated"
		if w.claimed() != 0 || !a.closesConnections() || !strings.Contains(a.why(), why) {
			t.Errorf("%d claims, reason %q", w.claimed(), a.why())
		}
		if ready, _ := a.Ready(); ready {
			t.Error("it is ready")
		}
		w.setACLsReadable(true)
		time.Sleep(5 * time.Second)
		if !a.leads() || a.closesConnections() {
			t.Errorf("the ACLs can be read: %q", a.why())
		}
		w.setACLsReadable(false)
		time.Sleep(time.Minute)
		if !a.leads() || a.closesConnections() {
			t.Errorf("the last known ACLs are not used: %q", a.why())
		}
	})
}

// With another authorizer, only super users and brokers are served, if an operator accepts that.
func TestAnotherAuthorizer(t *testing.T) {
	const own = check.AuthorizerKey + "=org.example.Own"
	for _, class := range []string{"org.example.Own", ""} { // "": on one broker only
		inWorld(t, 0, func(t *testing.T, w *world) {
			w.startTwo(authorizers(class, "org.example.Own"))
			a := w.join(t, a1, process.Active, own, "super.users=User:admin", "allow.everyone.if.no.acl.found=true")
			time.Sleep(5 * time.Second)
			if a.leads() || !a.closesConnections() {
				t.Error("an operator has to accept it")
			}
			b := w.join(t, b2, process.Active, own, "super.users=User:admin", "controller.broker.principals=User:broker;User:*",
				check.FallbackKey+"=super.users",
				"allow.everyone.if.no.acl.found=true")
			time.Sleep(5 * time.Second)
			if !b.leads() {
				t.Fatal(b.why())
			}
			for user, want := range map[string][2]bool{"User:admin": {true, true}, "User:broker": {true, false}, "User:ANONYMOUS": {true, false}, "User:alice": {false, false}} {
				if got := b.allowed(t, user, acl.ClusterAction, acl.ClusterResource); got != want[0] {
					t.Errorf("%s may do ClusterAction: %v", user, got)
				}
				if got := b.allowed(t, user, acl.Read, orders); got != want[1] {
					t.Errorf("%s may read: %v", user, got)
				}
			}
			if w.reached(beforeWatchACLs) != 0 {
				t.Error("it has read ACLs")
			}
		})
	}
}

// Super users are in Baton's own configuration only. Without them it would deny the requests of most clusters' brokers.
func TestAnAuthorizerThatBatonDoesNotKnow(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.startTwo(authorizers(kafkaAuthorizer, kafkaAuthorizer))
		a := w.join(t, a1, process.Active)
		time.Sleep(5 * time.Second)
		if a.leads() || !a.closesConnections() || !strings.Contains(a.why(), "set "+check.AuthorizerKey+" and super.users") {
			t.Errorf("it leads, or the reason is unclear: %q", a.why())
		}
	})
}

// Without DescribeConfigs or its files, Baton does not know the settings. It claims when one broker allows it. The active controller keeps
// the role.
func TestNoClaimWhileAllBrokersDenyTheirSettings(t *testing.T) {
	const pastAllTimers = 31 * time.Minute // a node remembers the settings of a broker that has stopped for half an hour
	inWorld(t, 1, func(t *testing.T, w *world) {
		denied := map[int32]map[string]string{1: {"denied": ""}, 2: {"denied": ""}}
		w.startTwo(denied)
		a := w.join(t, a1, process.Active, ownACLs, forHours)
		time.Sleep(pastAllTimers)
		ready, why := a.Ready()
		for _, text := range []string{why, a.why(), fmt.Sprint(alarmTexts(a)), fmt.Sprint(a.Takeover(t.Context(), admin.Request{}, quiet))} {
			if ready || !strings.Contains(text, "--allow-principal User:ANONYMOUS --operation DescribeConfigs --cluster") {
				t.Errorf("ready: %v, the text does not name the missing ACL: %s", ready, text)
			}
		}
		if w.claimed() != 0 {
			t.Error("it has claimed the role")
		}
		w.configure(authorizers(kafkaAuthorizer, kafkaAuthorizer))
		time.Sleep(4*time.Second + role.ResignTime)
		if !a.leads() {
			t.Fatalf("the ACL was added: %s", a.why())
		}
		w.startTwo(denied)
		time.Sleep(pastAllTimers)
		if !a.leads() || w.claimed() != 1 {
			t.Errorf("leads: %v, %d claims: %s", a.leads(), w.claimed(), a.why())
		}
	})
}

// One broker that shows its settings is enough, and so are files that state them.
func TestClaimsAlthoughBrokersDenyTheirSettings(t *testing.T) {
	for settings, configs := range map[string]map[int32]map[string]string{
		ownACLs:                         {1: {"denied": ""}, 2: {check.AuthorizerKey: kafkaAuthorizer}},
		ownACLs + "\n" + statedSettings: {1: {"denied": ""}, 2: {"denied": ""}},
	} {
		inWorld(t, 1, func(t *testing.T, w *world) {
			w.startTwo(configs)
			a := w.join(t, a1, process.Active, settings)
			time.Sleep(5*time.Second + role.ResignTime)
			if !a.leads() {
				t.Errorf("%s: %s", settings, a.why())
			}
		})
	}
}

func alarmTexts(a *actor) (out []string) {
	for _, one := range a.parts.alarms.List() {
		out = append(out, one.Text)
	}
	return out
}

func countAlarms(a *actor, part string) (n int) {
	for _, text := range alarmTexts(a) {
		if strings.Contains(text, part) {
			n++
		}
	}
	return n
}

func TestUnreadableACLs(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		allowing := map[string]string{check.AuthorizerKey: kafkaAuthorizer, "allow.everyone.if.no.acl.found": "true"}
		w.startTwo(map[int32]map[string]string{1: allowing, 2: allowing})
		w.putACL("orders", allowRead("User:alice"))
		w.putACL("bad", `{"version":2}`)
		a := w.join(t, a1, process.Active, ownACLs, "allow.everyone.if.no.acl.found=true")
		time.Sleep(5 * time.Second)
		if !a.allowed(t, "User:alice", acl.Read, orders) || a.allowed(t, "User:alice", acl.Read, acl.Resource{Type: acl.Topic, Name: "bad"}) {
			t.Error("an unreadable znode denies its own topic, and no other")
		}
		w.putACL("orders", "garbage")
		time.Sleep(time.Minute)
		if !a.allowed(t, "User:alice", acl.Read, orders) || a.allowed(t, "User:bob", acl.Read, orders) {
			t.Error("the last known ACLs are not in use")
		}
		for _, part := range []string{"znode /kafka-acl/Topic/bad: version is 2, want {", "znode /kafka-acl/Topic/orders: invalid JSON"} {
			if n := countAlarms(a, part); n != 1 {
				t.Errorf("%d alarms with %q: %q", n, part, alarmTexts(a))
			}
		}
		w.putACL("bad", "")
		time.Sleep(time.Second)
		if !a.allowed(t, "User:alice", acl.Read, acl.Resource{Type: acl.Topic, Name: "bad"}) {
			t.Error("the znode was deleted")
		}
	})
}

// A request waits for a change that is being read, but not for long.
func TestRequestsWaitForNewACLs(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.startTwo(authorizers(kafkaAuthorizer, kafkaAuthorizer))
		a := w.join(t, a1, process.Standby, ownACLs)
		time.Sleep(5 * time.Second)
		w.putACL("other", allowRead("User:bob")) // from now on, the directory of changes exists
		synctest.Wait()
		time.AfterFunc(50*time.Millisecond, w.suspend(a))
		w.putACL("orders", allowRead("User:alice"))
		if synctest.Wait(); !a.allowed(t, "User:alice", acl.Read, orders) {
			t.Error("the new ACL does not count")
		}
		synctest.Wait()
		defer w.suspend(a)()
		w.putACL("other", allowRead("User:alice"))
		synctest.Wait()
		begun := time.Now()
		if !a.allowed(t, "User:alice", acl.Read, orders) || time.Since(begun) != 100*time.Millisecond {
			t.Errorf("waited %v", time.Since(begun))
		}
	})
}

// statedSettings are all that Baton needs to know of brokers that hide theirs.
const statedSettings = "inter.broker.protocol.version=3.9\n" +
	"unclean.leader.election.enable=true\nauto.leader.rebalance.enable=true\nauto.create.topics.enable=true\n" +
	"delete.topic.enable=true\nmin.insync.replicas=2\nnum.partitions=4\ndefault.replication.factor=2"

package check

import (
	"strings"
	"testing"
)

func TestAuthorizerProblem(t *testing.T) {
	const kafka, old, other = "kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer", "org.example.Own"
	for _, x := range []struct{ ours, fallback, url, broker, want string }{
		{want: ""},
		{ours: kafka, want: "so it would reject requests"},
		{ours: kafka, broker: kafka, want: ""},
		{ours: kafka, broker: old, want: ""},
		{ours: kafka, broker: UnknownAuthorizer, want: ""},
		{ours: kafka, broker: kafka, fallback: "super.users", want: ""},
		{broker: kafka, want: "Baton has none in its own"},
		{broker: kafka, fallback: "super.users", want: "Baton has none in its own"},
		{broker: UnknownAuthorizer, want: "Baton has none in its own"},
		{ours: kafka, broker: other, fallback: "super.users", want: "Baton has " + kafka + " in its own"},
		{ours: other, broker: kafka, want: "Baton has org.example.Own in its own"},
		{ours: other, want: "so it would reject requests"},
		{ours: other, broker: other, want: "evaluates only the ACLs of Kafka's own authorizer"},
		{ours: other, broker: UnknownAuthorizer, want: "evaluates only the ACLs of Kafka's own authorizer"},
		{ours: other, broker: other, fallback: "super.users", want: ""},
		{ours: kafka, broker: kafka, url: "zk9:2181", want: "in another ZooKeeper ensemble"},
		{ours: kafka, broker: kafka, url: "zk9:2181", fallback: "super.users", want: ""},
		{ours: kafka, broker: kafka, url: "zk2:2181,zk1:2181/kafka", want: ""},
	} {
		c := parse(t, "authorizer.class.name="+x.ours, FallbackKey+"="+x.fallback, "authorizer.zookeeper.url="+x.url)
		why, fix := authorizerProblem(c, x.broker)
		if (why == "") != (x.want == "") || !strings.Contains(why, x.want) || (why == "") != (fix == "") {
			t.Errorf("%+v: %q, %q", x, why, fix)
		}
	}
}

package stories

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"baton/admin/check"
	"baton/analysis/usage"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Brokers with AclAuthorizer, where ANONYMOUS has ClusterAction and nothing else, as brokers need it among themselves: Baton leaves the role with them
// until it has DescribeConfigs, too. Then it claims, and denies what Kafka's controller denies. A Baton that cannot run the
// authorizer leaves the role with the brokers.
func TestClusterWithAnAuthorizer(t *testing.T) {
	tier.Need(t, tier.CI)
	z := embeddedZooKeeper(t)
	allow(t, z, "ClusterAction")
	s := begin(t, kafka.Options{ExternalZooKeeper: z, Overrides: map[string]string{check.AuthorizerKey: "kafka.security.authorizer.AclAuthorizer"}})
	first := s.embedded()
	denied := func(addr string) {
		t.Helper()
		code := s.create(addr, "denied")
		for end := time.Now().Add(10 * time.Second); code == kerr.NotController.Code && time.Now().Before(end); code = s.create(addr, "denied") {
			time.Sleep(100 * time.Millisecond) // it has claimed the role and still reads the cluster
		}
		if code != kerr.TopicAuthorizationFailed.Code {
			t.Errorf("%s answers %d", addr, code)
		}
	}
	denied(s.cluster.Broker(first).Addr())

	other := s.baton(batonproc.Options{Mode: batonproc.Active, Sets: map[string]string{check.AuthorizerKey: "org.example.Own"}})
	s.must(other.WaitStandby(s.ctx))
	s.checked(other, "another authorizer", 3, nil, row{check.Fail, check.AuthorizerKey, "Baton evaluates only the ACLs of Kafka's own authorizer"},
		row{check.Warn, "cluster permissions", "DescribeConfigs"})
	contains(t, s.cli(other, 3, "takeover", "--yes"), check.FallbackKey+"=super.users")
	s.must(s.cluster.Broker(first).Kill())
	// Any broker takes the role when the session is over. A Baton that did not know of the authorizer would be faster.
	second, err := s.cluster.WaitController(s.ctx, func(id int) bool { return id != first })
	s.must(err)
	if second.BrokerID >= batonproc.FirstID {
		t.Errorf("Baton %d holds the role", second.BrokerID)
	}
	s.must(s.cluster.Broker(first).Restart(s.ctx))

	b := s.baton(batonproc.Options{ID: batonproc.FirstID + 1, Mode: batonproc.Active})
	s.must(b.WaitActive(s.ctx)) // it has a broker's file, which stands for the hidden settings
	s.must(b.WaitReady(s.ctx))
	s.checked(b, "ACLs", 0, nil, row{check.Warn, "cluster permissions", "DescribeConfigs"}, row{check.Warn, "settings", "from its files"},
		row{check.OK, "permissions", "as the brokers do"})
	allow(t, z, "ClusterAction", "DescribeConfigs")
	denied(b.Addr())

	// The brokers do not allow DescribeLogDirs yet, and that does not make them empty.
	s.loadOf(b, "the denials", func(r *usage.Report) bool { return r.Brokers[0].Unknown == usage.Denied })
	contains(t, s.cli(b, 3, "balance"), "Describe on the cluster")
	r, err := b.CLI(s.ctx, "check")
	s.must(err)
	contains(t, r.Stdout, "--operation Describe --cluster")
}

// allow writes the ACLs of the cluster resource. Brokers that are running read them because of the notification.
func allow(t *testing.T, z *kafka.External, operations ...string) {
	t.Helper()
	conn, _, err := zk.Connect([]string{fmt.Sprintf("127.0.0.1:%d", z.Port)}, 10*time.Second, zk.WithLogInfo(false))
	must(t, err)
	defer conn.Close()
	var entries []string
	for _, operation := range operations {
		entries = append(entries, `{"principal":"User:ANONYMOUS","permissionType":"Allow","operation":"`+operation+`","host":"*"}`)
	}
	const cluster = "/kafka-acl/Cluster/kafka-cluster"
	for _, path := range []string{"/kafka-acl", "/kafka-acl/Cluster", cluster, "/kafka-acl-changes"} {
		if _, err := conn.Create(path, nil, 0, zk.WorldACL(zk.PermAll)); err != nil && !errors.Is(err, zk.ErrNodeExists) {
			t.Fatalf("%s: %v", path, err)
		}
	}
	if _, err := conn.Set(cluster, []byte(`{"version":1,"acls":[`+strings.Join(entries, ",")+`]}`), -1); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Create("/kafka-acl-changes/acl_changes_", []byte("Cluster:kafka-cluster"), zk.FlagSequence, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
}

// create asks a node for a topic and returns the error code.
func (s *story) create(addr, topic string) int16 {
	s.Helper()
	req := kafka.CreateTopics(kafka.NewTopic{Name: topic, Partitions: 1, Factor: 1})
	req.Version = 4
	return ask[*kmsg.CreateTopicsResponse](s, addr, req).Topics[0].ErrorCode
}

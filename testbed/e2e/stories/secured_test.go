package stories

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"iter"
	"strings"
	"syscall"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/history"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
	"baton/testbed/kit/tier"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const alice = "ALICE" // the listener of a user who has only the permissions that a test gives her

// TestSecuredCluster: brokers with ACLs and a ZooKeeper that requires a login, with each protocol. A client with few permissions writes and reads
// through takeover, broker failure, rolling restart, a new certificate and hand-back. Afterwards Kafka's controller works with what Baton created,
// because its znodes have the ACLs that Kafka gives them.
func TestSecuredCluster(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka, tier.NewZooKeeper)
	protocols := []string{kafka.SASLSSL}
	if tier.Has(tier.Release) {
		protocols = append(protocols, kafka.SSL, kafka.Plaintext)
	}
	for _, protocol := range protocols {
		t.Run(protocol, func(t *testing.T) { securedCluster(t, protocol) })
	}
}

func securedCluster(t *testing.T, protocol string) {
	overrides := map[string]string{"log.segment.delete.delay.ms": "200"}
	if protocol == kafka.SASLSSL {
		overrides["connections.max.reauth.ms"] = "5000"
	}
	certificates := protocol == kafka.SSL && kafka.AtLeast(kafka.SelectedVersion(), 2, 5)
	s := begin(t, kafka.Options{Protocol: protocol, Authorizer: true, Users: []string{alice}, ZooKeeperLogin: !certificates, ZooKeeperTLS: certificates, Overrides: overrides})
	s.appWorks("orders", "payments")
	b := s.baton(batonproc.Options{Mode: batonproc.Standby})
	s.stands(b)
	s.cli(b, 0, "check")
	s.cli(b, 0, "takeover", "--yes")
	s.leads(b)
	s.must(s.knownAsController(b))

	s.denied(b.Addr(alice), "of-baton")
	s.must(s.cluster.CreateTopic(s.ctx, "of-baton", 3, 3))
	s.grant(b.Addr(), kmsg.ACLResourceTypeTopic, "new-", kmsg.ACLResourcePatternTypePrefixed, kmsg.ACLOperationCreate)
	s.must(kafka.Eventually(s.ctx, "Baton to know the new ACL", func(context.Context) (bool, error) {
		return s.create(b.Addr(alice), "new-topic") == 0, nil
	}))
	if protocol != kafka.Plaintext {
		s.renewCertificate(b)
	}
	s.prompt(s.killed(2))
	s.isBack(2)
	restarted := s.cluster.Brokers
	if !tier.Has(tier.Release) { // TestRollingRestart has them all
		restarted = restarted[:1]
	}
	for _, broker := range restarted {
		s.must(broker.Restart(s.ctx))
		s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
		s.more(20)
	}
	s.cli(b, 0, "handback", "--yes", "--reason", "test")

	controller := s.servingBroker()
	s.must(s.cluster.CreateTopic(s.ctx, "of-kafka", 3, 3))
	for _, topic := range []string{"of-baton", "new-topic"} {
		s.delete(controller.Addr(), topic)
		s.deleted(awhile, topic)
	}
	s.denied(controller.Addr(alice), "denied")
	h := s.finish()
	s.neverLeaderless(h)
	s.znodesAreProtected(h)

	if !certificates {
		conn, _, err := zk.Connect(s.cluster.ZooKeeper.Addrs(), 5*time.Second, zk.WithLogInfo(false))
		s.must(err)
		defer conn.Close()
		if _, _, err := conn.Get("/brokers/topics"); err == nil || errors.Is(err, zk.ErrNoNode) {
			t.Errorf("ZooKeeper answers without a login: %v", err)
		}
	}
}

// renewCertificate replaces the certificate in the key store that Baton uses, too, and waits until Baton uses the new one. Connections of clients stay
// open.
func (s *story) renewCertificate(b *batonproc.Baton) {
	s.Helper()
	renewed, err := s.cluster.Broker(1).RenewCertificate()
	s.must(err)
	s.must(b.Signal(syscall.SIGHUP))
	s.must(kafka.Eventually(s.ctx, "Baton to use the new certificate", func(ctx context.Context) (bool, error) {
		conn, err := kafka.Dial(ctx, b.Addr())
		if err != nil {
			return false, err
		}
		defer func() { _ = conn.Close() }()
		return conn.(*tls.Conn).ConnectionState().PeerCertificates[0].Equal(renewed), nil
	}))
}

// appWorks creates topics, and has a client with the permission to write and read them do so.
func (s *story) appWorks(topics ...string) {
	s.Helper()
	var seeds []string
	for _, b := range s.cluster.Brokers {
		seeds = append(seeds, b.Addr(alice))
	}
	controller := s.servingBroker().Addr()
	s.grant(controller, kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLOperationIdempotentWrite)
	s.grant(controller, kmsg.ACLResourceTypeGroup, "readers", kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLOperationRead)
	for _, topic := range topics {
		s.must(s.cluster.CreateTopic(s.ctx, topic, 6, 3))
		s.grant(controller, kmsg.ACLResourceTypeTopic, topic, kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLOperationRead, kmsg.ACLOperationWrite)
	}
	for _, addr := range seeds { // brokers read the ACLs one after the other: those who know the last one know all
		s.must(kafka.Eventually(s.ctx, "the broker to know the ACLs", func(ctx context.Context) (bool, error) {
			m, err := metadata(ctx, addr, topics[len(topics)-1])
			return err == nil && m.Topics[0].ErrorCode == 0, err
		}))
	}
	s.produce(seeds, 6, topics...)
	var err error
	s.reader, err = load.ReadWith(kafka.ClientOptions(seeds...), "readers", topics...)
	s.must(err)
}

// grant gives alice permissions, through any node.
func (s *story) grant(addr string, kind kmsg.ACLResourceType, name string, pattern kmsg.ACLResourcePatternType, operations ...kmsg.ACLOperation) {
	s.Helper()
	s.must(s.grants(addr, kind, name, pattern, operations...))
}

func (s *story) grants(addr string, kind kmsg.ACLResourceType, name string, pattern kmsg.ACLResourcePatternType, operations ...kmsg.ACLOperation) error {
	req := kmsg.NewPtrCreateACLsRequest()
	req.Version = 1
	for _, o := range operations {
		c := kmsg.NewCreateACLsRequestCreation()
		c.ResourceType, c.ResourceName, c.ResourcePatternType = kind, name, pattern
		c.Principal, c.Host, c.Operation, c.PermissionType = kafka.Principal(alice), "*", o, kmsg.ACLPermissionTypeAllow
		req.Creations = append(req.Creations, c)
	}
	resp, err := at[*kmsg.CreateACLsResponse](s.ctx, addr, req)
	if err != nil {
		return err
	}
	for _, r := range resp.Results {
		err = errors.Join(err, kerr.ErrorForCode(r.ErrorCode))
	}
	return err
}

// denied has a node reject a new topic.
func (s *story) denied(addr, topic string) {
	s.Helper()
	if code := s.create(addr, topic); code != kerr.TopicAuthorizationFailed.Code {
		s.Errorf("%s answers %d to a user who may not create %s", addr, code, topic)
	}
}

// znodesAreProtected compares the ACL of every znode that was ever created, by whomever, with the one that Kafka gives it. Those of Baton below /baton
// have it at the end: the first ones are created before Baton knows the brokers' login.
func (s *story) znodesAreProtected(h *history.History) {
	s.Helper()
	brokers := "31:" + s.cluster.ZooKeeperIdentity()
	wrong := map[string]string{}
	checked := 0
	for _, c := range h.Changes {
		if c.Op != history.Create || strings.HasPrefix(c.Path, "/baton") {
			continue
		}
		want := "1:world:anyone " + brokers
		switch {
		case c.Path == "/consumers":
			want = "31:world:anyone"
		case strings.HasPrefix(c.Path, "/config/users"), strings.HasPrefix(c.Path, "/config/brokers"), strings.HasPrefix(c.Path, "/delegation_token/tokens"):
			want = brokers
		}
		checked++
		if got := kafka.FormatACL(c.ACL); got != want && len(wrong) < 10 {
			wrong[c.Path] = fmt.Sprintf("%s (session %#x), want %s", got, c.Session, want)
		}
	}
	for path := range s.below("/baton") {
		checked++
		got, err := s.cluster.ACL(path)
		if s.must(err); got != "1:world:anyone "+brokers {
			wrong[path] = got
		}
	}
	for path, what := range wrong {
		s.Errorf("the ACL of %s is %s", path, what)
	}
	s.Logf("%d znodes were created with the ACL that Kafka gives them", checked-len(wrong))
}

// below yields a znode and those below it.
func (s *story) below(path string) iter.Seq[string] {
	return func(yield func(string) bool) {
		todo := []string{path}
		for len(todo) > 0 {
			path, todo = todo[0], todo[1:]
			names, _, err := s.cluster.Conn.Children(path)
			if s.must(err); !yield(path) {
				return
			}
			for _, name := range names {
				todo = append(todo, path+"/"+name)
			}
		}
	}
}

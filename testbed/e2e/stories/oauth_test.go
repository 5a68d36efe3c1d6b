package stories

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	kgooauth "github.com/twmb/franz-go/pkg/sasl/oauth"

	"baton/config"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
	"baton/testbed/kit/tier"
)

// storyTokenLife is the lifetime of all tokens. Brokers accept a token for 30 s more by default, so the story sets that to 0.
const storyTokenLife = 20 * time.Second

// TestOAuthCluster: three brokers with OAUTHBEARER everywhere, signed tokens, and an authorizer that Baton cannot run. A producer, a
// consumer and two admin clients work through a takeover, a crashed broker, a rolling restart, a token endpoint that is away for longer
// than a token lives, and the hand-back. The same steps run under Kafka's controller, and the clients have to get the same results.
func TestOAuthCluster(t *testing.T) {
	tier.Need(t, tier.Release, tier.EachKafka)
	var results [2]map[string]string
	t.Run("controller", func(t *testing.T) {
		for i, name := range []string{"Kafka", "Baton"} {
			t.Run(name, func(t *testing.T) { results[i] = oauthSteps(t, name == "Baton") })
		}
	})
	if results[0] == nil || results[1] == nil {
		return // it has failed or was skipped
	}
	for _, step := range slices.Sorted(maps.Keys(results[1])) {
		kafkas, batons := results[0][step], results[1][step]
		t.Logf("%s: Kafka's controller: %s; Baton: %s", step, kafkas, batons)
		if batons != kafkas && (batons != "ok" || strings.Contains(step, "bob")) {
			t.Errorf("%s: the result is %q under Baton, and %q under Kafka's controller", step, batons, kafkas)
		}
	}
}

// oauthStory is one run of TestOAuthCluster.
type oauthStory struct {
	*story
	tokens  *kafka.TokenEndpoint
	baton   *batonproc.Baton // nil under Kafka's controller
	admins  map[string]*kgo.Client
	results map[string]string // of the admin clients, by step, user and request
}

func oauthSteps(t *testing.T, withBaton bool) map[string]string {
	tokens := tokenEndpoint(t, storyTokenLife)
	s := &oauthStory{tokens: tokens, results: map[string]string{}, admins: map[string]*kgo.Client{}}
	s.story = begin(t, kafka.Options{Protocol: kafka.SASLSSL, Tokens: tokens, TwoListeners: true, Plugins: true, Overrides: map[string]string{
		"authorizer.class.name": kafka.TeamsAuthorizer, "super.users": kafka.Principal(kafka.Internal) + ";" + kafka.Principal(kafka.Client),
		"sasl.oauthbearer.clock.skew.seconds": "0", "log.segment.delete.delay.ms": "200"}})
	s.startClients()

	var before tenure
	if withBaton {
		s.baton = s.story.baton(batonproc.Options{Mode: batonproc.Standby,
			Sets: map[string]string{"controller.authorizer.fallback": config.FallbackAskBrokers}})
		s.stands(s.baton)
		s.Log(s.cli(s.baton, 0, "check"))
		s.cli(s.baton, 0, "takeover", "--yes")
		s.leads(s.baton)
		s.must(s.knownAsController(s.baton))
		before = s.tenure()
	}
	s.administer("1 takeover")
	s.tool(s.cluster.Topics, 0, "--create", "--topic", "of-java", "--partitions", "3", "--replication-factor", "3")

	s.killed(2)
	s.must(s.cluster.Broker(2).WaitGone(s.ctx))
	s.administer("2 crashed broker")
	s.isBack(2)

	// Each broker logs in to the controller for its controlled shutdown, and each leader for the ISR changes afterwards.
	for _, b := range s.cluster.Brokers {
		s.must(b.Restart(s.ctx))
		s.shutDownCleanly(b, 1)
		s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
		s.more(50)
	}
	s.administer("3 rolling restart")

	s.outage()
	s.administer("5 after the outage")

	if withBaton {
		if after := s.tenure(); after != before {
			t.Errorf("the role has moved from %+v to %+v", before, after)
		}
		s.cli(s.baton, 0, "handback", "--yes", "--reason", "test")
		s.embedded()
		s.showsNoSecret(s.baton, append(tokens.Issued(), "secret-of-"), s.cli(s.baton, 0, "history"))
	}
	s.administer("6 hand-back")
	s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
	s.finish()
	return s.results
}

// as returns the options of a client. It gets new tokens also while the endpoint is stopped, so that it keeps using the cluster then.
func (s *oauthStory) as(user string) []kgo.Opt {
	login := kgooauth.Oauth(func(context.Context) (kgooauth.Auth, error) {
		return kgooauth.Auth{Token: s.tokens.Issue(user, storyTokenLife)}, nil
	})
	return kafka.ClientOptionsWith(login, s.cluster.Seeds()...)
}

// startClients starts the clients of alice, who may use her own topics, and of bob, who may only read.
func (s *oauthStory) startClients() {
	const topic = "alice-orders"
	s.must(s.cluster.CreateTopic(s.ctx, topic, 6, 3, "min.insync.replicas=2"))
	var err error
	s.topics = []string{topic}
	s.load, err = load.Start(load.Options{Client: s.as("alice"), Targets: load.Partitions(topic, 6), Rate: 60})
	s.must(err)
	s.reader, err = load.ReadWith(s.as("bob"), "readers", topic)
	s.must(err)
	for _, user := range []string{"alice", "bob"} {
		s.admins[user], err = kgo.NewClient(append(s.as(user), kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(100*time.Millisecond),
			kgo.RetryTimeout(awhile))...)
		s.must(err)
		s.Cleanup(s.admins[user].Close)
	}
	s.more(50)
}

// administer lets each admin client create, grow and delete a topic, and records the results.
func (s *oauthStory) administer(step string) {
	for user := range s.admins {
		topic := "alice-" + step[:1] + "-" + user
		create := kafka.CreateTopics(kafka.NewTopic{Name: topic, Partitions: 1, Factor: 2})
		grow := &kmsg.CreatePartitionsRequest{TimeoutMillis: 30_000, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: 2}}}
		remove := &kmsg.DeleteTopicsRequest{TimeoutMillis: 30_000, TopicNames: []string{topic},
			Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &topic}}}
		for _, req := range []kmsg.Request{create, grow, remove} {
			s.record(step, user, req)
		}
	}
}

// record sends a request to the controller that the client finds.
func (s *oauthStory) record(step, user string, req kmsg.Request) {
	resp, err := s.admins[user].Request(s.ctx, req)
	if err == nil {
		switch r := resp.(type) {
		case *kmsg.CreateTopicsResponse:
			err = kerr.ErrorForCode(r.Topics[0].ErrorCode)
		case *kmsg.CreatePartitionsResponse:
			err = kerr.ErrorForCode(r.Topics[0].ErrorCode)
		case *kmsg.DeleteTopicsResponse:
			err = kerr.ErrorForCode(r.Topics[0].ErrorCode)
		}
	}
	result := "ok"
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		result = code.Message
	} else if err != nil {
		result = err.Error()
	}
	s.results[fmt.Sprintf("%s, %s, %s", step, user, kmsg.NameForKey(req.Key()))] = result
}

// outage stops the endpoint until all tokens of the brokers and of Baton have expired. No broker replicates then.
func (s *oauthStory) outage() {
	s.tokens.Stop()
	time.Sleep(storyTokenLife + 2*time.Second) // the end of a token is a time
	if s.baton != nil {
		s.Log(s.statusWith(s.baton, "The token has expired"))
	}
	for user := range s.admins {
		create := kafka.CreateTopics(kafka.NewTopic{Name: "alice-4-" + user, Partitions: 1, Factor: 2})
		create.TimeoutMillis = 5000
		s.record("4 outage", user, create)
	}
	s.must(s.tokens.Start())
	s.more(50)
	s.eventually("the topic of the outage to get a leader", func(ctx context.Context) (bool, error) {
		m, err := metadata(ctx, s.cluster.Broker(1).Addr(), "alice-4-alice")
		return err == nil && m.Topics[0].ErrorCode == 0, err
	})
	s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
	if s.baton != nil {
		s.hasLogged(s.baton, "Baton gets OAuth tokens again", 1)
		if n, err := s.baton.LogCount("Baton gets no new OAuth token"); n != 1 || err != nil {
			s.Errorf("the log reports the outage %d times (%v)", n, err)
		}
	}
}

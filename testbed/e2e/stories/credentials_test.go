package stories

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/javaclient"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/normal"
)

// SCRAM credentials and features are changed through Baton as through Kafka's own controller: the same answers, and in
// ZooKeeper the same content, which brokers read. A topic that is only validated has the same configs. Expired delegation tokens go while Baton leads.
func TestCredentialsFeaturesAndTokens(t *testing.T) {
	s := begin(t, kafka.Options{Brokers: 1, Overrides: map[string]string{"delegation.token.secret.key": "secret",
		"delegation.token.expiry.check.interval.ms": "200"}})
	s.must(s.cluster.CreateTopic(s.ctx, "there", 1, 1, "segment.bytes=1048576"))
	java := javaclient.New(t)
	broker := s.cluster.Broker(1).Addr()
	kafkas := s.credentials(java, broker, broker)
	b := s.baton(batonproc.Options{})
	s.leads(b)
	s.must(s.knownAsController(b))
	batons := s.credentials(java, b.Addr(), broker)
	if !slices.Equal(kafkas, batons) {
		t.Errorf("- under Kafka's controller, + under Baton:\n%s", normal.Diff(strings.Join(kafkas, "\n"), strings.Join(batons, "\n")))
	}
	s.tokenExpires()
	s.must(s.finish().CheckNeverServed(b.ID()))
}

// credentials asks the controller of the moment, and a broker what has become of it. It leaves nothing behind.
func (s *story) credentials(c *javaclient.Client, controller, broker string) (said []string) {
	s.Helper()
	ask := func(addr, question string) {
		words := strings.Fields(question)
		out, err := c.Do(words[0], addr, words[1:]...)
		said = append(said, fmt.Sprintf("%s: %s %v", question, out, err))
	}
	for _, question := range []string{
		"setScram alice SCRAM-SHA-256 4096 pencil salt", "setScram alice SCRAM-SHA-512 8192 pencil pepper",
		"setScram bob SCRAM-SHA-256 4095 pencil salt", "setScram bob SCRAM-SHA-256 16385 pencil salt", "dropScram bob SCRAM-SHA-256",
		"scrams alice", "scrams bob", "scrams alice alice",
	} {
		ask(controller, question)
	}
	s.must(kafka.Eventually(s.ctx, "the broker to know alice", func(context.Context) (bool, error) {
		out, err := c.Do("scrams", broker, "alice")
		return err == nil && strings.Contains(out, "SCRAM_SHA_512"), err
	}))
	ask(broker, "scrams alice")
	said = append(said, s.data("/config/users/alice"))
	ask(controller, "dropScram alice SCRAM-SHA-256")
	said = append(said, s.data("/config/users/alice"))
	ask(controller, "dropScram alice SCRAM-SHA-512")
	said = append(said, s.data("/config/users/alice"))
	for _, question := range []string{
		"scrams alice", "dropScram alice SCRAM-SHA-512",
		"updateFeature metadata.version 3 UPGRADE", "updateFeature metadata.version 3 SAFE_DOWNGRADE", "updateFeature no.such.feature 0 UNSAFE_DOWNGRADE",
	} {
		ask(controller, question)
	}
	return append(append(said, s.data("/feature"), s.finalized(broker)), s.validated(controller)...)
}

// finalized is what a broker has read of /feature.
func (s *story) finalized(broker string) string {
	s.Helper()
	req := kmsg.NewPtrApiVersionsRequest()
	req.Version, req.ClientSoftwareName, req.ClientSoftwareVersion = 3, "story", "1"
	answer := ask[*kmsg.ApiVersionsResponse](s, broker, req)
	return fmt.Sprintf("finalized features %v at epoch %d", answer.FinalizedFeatures, answer.FinalizedFeaturesEpoch)
}

// validated returns the configs that a topic would have, from the controller's response.
func (s *story) validated(controller string) (configs []string) {
	s.Helper()
	req := kafka.CreateTopics(kafka.NewTopic{Name: "would-be", Partitions: 2, Factor: 1, Configs: map[string]*string{"retention.ms": kmsg.StringPtr("60000")}})
	req.Version, req.ValidateOnly = 7, true
	answer := ask[*kmsg.CreateTopicsResponse](s, controller, req)
	if len(answer.Topics) != 1 || answer.Topics[0].ErrorCode != 0 {
		s.Fatalf("%+v", answer)
	}
	for _, c := range answer.Topics[0].Configs {
		text, err := json.Marshal(c)
		s.must(err)
		configs = append(configs, string(text))
	}
	slices.Sort(configs)
	return configs
}

// data is what a znode holds, JSON with its keys in order: Kafka's is that of Scala's hash map.
func (s *story) data(path string) string {
	s.Helper()
	data, _, err := s.cluster.Conn.Get(path)
	if err != nil {
		return fmt.Sprintf("%s: %v", path, err)
	}
	var object map[string]any
	if json.Unmarshal(data, &object) == nil {
		data, err = json.Marshal(object)
		s.must(err)
	}
	return fmt.Sprintf("%s: %s", path, data)
}

// tokenExpires: of two tokens, the expired one is deleted, and the brokers are notified.
func (s *story) tokenExpires() {
	s.Helper()
	now := time.Now().UnixMilli()
	write := func(id string, until int64) {
		token := fmt.Sprintf(`{"version":3,"owner":"User:alice","tokenRequester":"User:alice","renewers":[],"issueTimestamp":%d,"maxTimestamp":%d,"expiryTimestamp":%d,"tokenId":%q}`,
			now-60_000, until, until, id)
		s.znode("/delegation_token/tokens/"+id, token)
	}
	write("good", now+600_000)
	write("expired", now-1)
	s.gone("/delegation_token/tokens/expired")
	s.exists("/delegation_token/tokens/good")
	changes, _, err := s.cluster.Conn.Children("/delegation_token/token_changes")
	s.must(err)
	for _, name := range changes {
		if strings.Contains(s.data("/delegation_token/token_changes/"+name), "expired") {
			return
		}
	}
	s.Errorf("brokers are not told: %v", changes)
}

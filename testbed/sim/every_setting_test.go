package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/analysis/whatif"
	"baton/config"
	"baton/partition"
	"baton/testbed/kit/tier"
)

// settingCase has two values of a cluster-wide setting, and a way to see from the outside by which one Baton behaves.
type settingCase struct {
	loser, winner string // the winner counts while the brokers differ
	wins          func(*following) bool
	others        map[string]string // further settings of the brokers
}

const (
	small, medium, large = "1000", "500000", "900000000"
	tieredStorageKey     = "remote.log.storage.system.enable"
	checkIntervalKey     = "leader.imbalance.check.interval.seconds"
	offsets, states      = "__consumer_offsets", "__transaction_state"
)

var (
	tiered     = map[string]string{tieredStorageKey: "true"}
	everyCheck = map[string]string{checkIntervalKey: "5"}
)

var settingCases = map[string]settingCase{
	config.UncleanKey:                           {"true", "false", not((*following).electsUncleanly), nil},
	config.MinISRKey:                            {"1", "2", not((*following).allowsStop), nil},
	"auto.leader.rebalance.enable":              {"true", "false", not((*following).rebalances), everyCheck},
	checkIntervalKey:                            {"5", "1000000", not((*following).rebalances), nil},
	"leader.imbalance.per.broker.percentage":    {"5", "100", not((*following).rebalances), everyCheck},
	"auto.create.topics.enable":                 {"true", "false", not((*following).createsOnUse), nil},
	"delete.topic.enable":                       {"true", "false", not((*following).deletes), nil},
	"num.partitions":                            {"2", "3", shape("", `"2":[`), nil},
	"default.replication.factor":                {"2", "3", shape("", threeReplicas), nil},
	"controller.quota.window.num":               {"5", "50", not((*following).throttles), nil},
	"controller.quota.window.size.seconds":      {"1", "5", not((*following).throttles), nil},
	"delegation.token.expiry.check.interval.ms": {"10000", large, not((*following).removesTokens), nil},

	tieredStorageKey:                    {"true", "false", not(accepts(remote)), nil},
	"log.cleanup.policy":                {"delete", "compact", not(accepts(remote)), tiered},
	"log.retention.ms":                  {small, large, accepts(remote, "local.retention.ms="+medium), tiered},
	"log.retention.minutes":             {"1", small, accepts(remote, "local.retention.ms="+medium), tiered},
	"log.retention.hours":               {"1", small, accepts(remote, "local.retention.ms="+large), tiered},
	"log.retention.bytes":               {small, large, accepts(remote, "local.retention.bytes="+medium), tiered},
	"log.local.retention.ms":            {small, large, not(accepts(remote, "retention.ms="+medium)), tiered},
	"log.local.retention.bytes":         {small, large, not(accepts(remote, "retention.bytes="+medium)), tiered},
	"log.cleaner.min.compaction.lag.ms": {small, large, not(accepts("max.compaction.lag.ms=" + medium)), nil},
	"log.cleaner.max.compaction.lag.ms": {small, large, accepts("min.compaction.lag.ms=" + medium), nil},

	"offsets.topic.num.partitions":             {"2", "3", shape(offsets, `"2":[`), nil},
	"offsets.topic.replication.factor":         {"2", "3", shape(offsets, threeReplicas), fewPartitions},
	"offsets.topic.segment.bytes":              {medium, large, shape(offsets, `"segment.bytes":"`+large), fewPartitions},
	"transaction.state.log.num.partitions":     {"2", "3", shape(states, `"2":[`), nil},
	"transaction.state.log.replication.factor": {"2", "3", shape(states, threeReplicas), fewPartitions},
	"transaction.state.log.min.isr":            {"1", "3", shape(states, `"min.insync.replicas":"3"`), fewPartitions},
	"transaction.state.log.segment.bytes":      {medium, large, shape(states, `"segment.bytes":"`+large), fewPartitions},
}

var fewPartitions = map[string]string{"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"}

func TestEveryClusterWideSettingHasACase(t *testing.T) {
	for _, s := range config.Settings() {
		if _, has := settingCases[s.Key]; has != s.ClusterWide {
			t.Errorf("%s is cluster-wide: %t, and has a case: %t", s.Key, s.ClusterWide, has)
		}
	}
}

// The brokers change each setting one by one, and change it back. The Batons' files have none of them, and are never reloaded.
func TestEveryClusterWideSetting(t *testing.T) {
	for _, s := range slices.DeleteFunc(config.Settings(), func(s config.Setting) bool { return !s.ClusterWide }) {
		t.Run(s.Key, func(t *testing.T) {
			x, ok := settingCases[s.Key]
			if !ok {
				t.Fatal("the setting has no case")
			}
			if s.Key != config.UncleanKey && s.Key != "delete.topic.enable" {
				tier.Need(t, tier.CI)
			}
			whileFollowing(t, merged(x.others, s.Key, x.loser), nil, func(f *following) { f.goesThrough(s.Key, x) })
		})
	}
}

func (f *following) goesThrough(key string, x settingCase) {
	expect := func(when, want string) {
		f.t.Helper()
		if x.wins(f) != (want == x.winner) {
			f.t.Errorf("%s, Baton does not behave by %s", when, want)
		}
		for _, p := range []*process{f.baton, f.standby} {
			if got := f.shown(p, key); got != want+" from brokers" {
				f.t.Errorf("%s, %s shows %s, want %s", when, p.host, got, want)
			}
		}
	}
	expect("before the change", x.loser)
	f.roll(key, x.winner, 2)
	expect("when one broker has the new value", x.winner)
	f.failOver()
	expect("after a failover during the change", x.winner)
	f.roll(key, x.winner, 1, 3)
	expect("after the change", x.winner)
	f.roll(key, x.loser, 3, 2)
	expect("while one broker has not changed back", x.winner)
	f.roll(key, x.loser, 1)
	expect("when all have changed back", x.loser)
	f.failOver()
	expect("after another failover", x.loser)
}

func not(is func(*following) bool) func(*following) bool {
	return func(f *following) bool { return !is(f) }
}

// electsUncleanly lets the only in-sync replica of a new topic crash.
func (f *following) electsUncleanly() bool {
	topic := f.newTopic(spare, 1)
	f.advised().shutDown(1)
	f.awaitState(fmt.Sprintf(`"isr":[%d]`, spare), topic)
	f.advised().crash(spare)
	f.advised().run(1)
	elected := f.leads(1, topic, 2*time.Minute)
	f.advised().run(spare)
	f.awaitInSync(topic)
	return elected
}

func (f *following) allowsStop() bool {
	topic := f.newTopic(1, 2)
	defer f.delete(topic)
	d, err := f.baton.Snapshot(f.t.Context(), nil)
	f.must(err)
	v, err := whatif.CanStop(d, 2)
	f.must(err)
	return !strings.Contains(fmt.Sprint(v.Reasons), config.MinISRKey)
}

func (f *following) rebalances() bool {
	topic := f.newTopic(1, 2)
	defer f.delete(topic)
	resp, err := f.client.Request(f.t.Context(), reassignRequest([]int32{2, 1}, partition.ID{Topic: topic}))
	f.must(err)
	f.must(kerr.ErrorForCode(reassignCode(resp)))
	return f.leads(2, topic, 3*time.Minute)
}

func (f *following) createsOnUse() bool {
	topic := f.newName()
	f.ask(&kmsg.MetadataRequest{Version: 4, AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}})
	return f.within(5*time.Second, func() bool { return f.exists(topic) })
}

func (f *following) deletes() bool {
	topic := f.newTopic(1, 2)
	if code := f.tryDelete(topic); code != 0 && code != kerr.TopicDeletionDisabled.Code {
		f.t.Fatal(kerr.ErrorForCode(code))
	}
	return f.within(5*time.Second, func() bool { return !f.exists(topic) })
}

// throttles creates more partitions than the smaller window lets a client with a quota save up.
func (f *following) throttles() bool {
	time.Sleep(2 * time.Minute)
	topic := kmsg.CreateTopicsRequestTopic{Topic: f.newName(), NumPartitions: 20, ReplicationFactor: 1}
	req := &kmsg.CreateTopicsRequest{Version: 5, TimeoutMillis: answerWithin, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	resp := f.ask(req).(*kmsg.CreateTopicsResponse)
	f.must(kerr.ErrorForCode(resp.Topics[0].ErrorCode))
	return resp.ThrottleMillis > 0
}

func (f *following) removesTokens() bool {
	path := "/delegation_token/tokens/" + f.newName()
	f.put("/delegation_token/token_changes", "")
	f.put(path, `{"version":3,"maxTimestamp":1,"expiryTimestamp":1}`)
	return f.within(30*time.Second, func() bool { return f.get(path) == "" })
}

const remote = "remote.storage.enable=true"

// accepts validates a topic with some configurations.
func accepts(configs ...string) func(*following) bool {
	return func(f *following) bool {
		req := createRequest(f.newName(), [][]int32{{1}})
		req.Version, req.ValidateOnly = 4, true
		for _, c := range configs {
			key, value, _ := strings.Cut(c, "=")
			req.Topics[0].Configs = append(req.Topics[0].Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
		}
		code := f.ask(req).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode
		if code != 0 && code != kerr.InvalidConfig.Code {
			f.t.Fatal(kerr.ErrorForCode(code))
		}
		return code == 0
	}
}

const threeReplicas = "3 replicas"

// shape has Baton create an internal topic, or one with the defaults, and looks for a text in its description.
func shape(topic, text string) func(*following) bool {
	return func(f *following) bool {
		name := topic
		if name == "" {
			name = f.newName()
			req := createRequest(name, nil)
			req.Version = 4
			f.ask(req)
		} else {
			f.ask(&kmsg.FindCoordinatorRequest{Version: 1, CoordinatorKey: "a", CoordinatorType: map[string]int8{offsets: 0, states: 1}[name]})
		}
		f.awaitState(`"leader"`, name)
		defer f.delete(name)
		znode := f.get("/brokers/topics/" + name)
		_, first, _ := strings.Cut(znode, `"0":[`)
		first, _, _ = strings.Cut(first, "]")
		return strings.Contains(fmt.Sprint(znode, f.get("/config/topics/"+name), strings.Count(first, ",")+1, " replicas"), text)
	}
}

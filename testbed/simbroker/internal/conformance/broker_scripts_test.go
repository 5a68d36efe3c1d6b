package conformance

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func apiVersions(r *run) {
	resp := r.send(r.as(batonUser), &kmsg.ApiVersionsRequest{}).(*kmsg.ApiVersionsResponse)
	for _, key := range []kmsg.Key{
		kmsg.Produce, kmsg.Fetch, kmsg.ListOffsets, kmsg.Metadata, kmsg.LeaderAndISR, kmsg.StopReplica, kmsg.UpdateMetadata,
		kmsg.FindCoordinator, kmsg.DescribeGroups, kmsg.SASLHandshake, kmsg.ApiVersions, kmsg.DeleteRecords, kmsg.InitProducerID,
		kmsg.OffsetForLeaderEpoch, kmsg.DescribeConfigs, kmsg.SASLAuthenticate, kmsg.DescribeCluster, kmsg.AllocateProducerIDs,
		kmsg.AlterPartition, kmsg.DescribeLogDirs,
	} {
		r.note("versions of "+key.Name(), versionsOf(resp, key))
	}
	for _, v := range []int16{3, 4, 99} {
		r.ask(fmt.Sprint("v", v), &kmsg.ApiVersionsRequest{Version: v, ClientSoftwareName: "baton", ClientSoftwareVersion: "1"})
	}
}

func newMetadata(version int16, topics ...string) *kmsg.MetadataRequest {
	req := &kmsg.MetadataRequest{Version: version, Topics: []kmsg.MetadataRequestTopic{}}
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	return req
}

func metadata(r *run) {
	t := topicA("meta")
	r.um("leaders that are alive, offline and missing", t, leads(2, 5, 5), leads(9, 5, 5), on(9, 1), leads(-1, 5, 5), isr(3))
	r.ask("no topics", newMetadata(1))
	r.ask("v8", newMetadata(8, "meta", "unknown"))
	r.ask("v10", newMetadata(10, "meta", "unknown"))
	for _, c := range []struct {
		name    string
		options []option
	}{
		{"an older leader epoch", []option{t, leads(3, 4, 4)}},
		{"another topic id", []option{topicB("meta"), leads(3, 6, 6)}},
		{"the zero id", []option{noID("meta"), leads(3, 6, 6)}},
		{"the first id again", []option{t, leads(3, 6, 6)}},
		{"a version without ids", []option{t, leads(3, 6, 6), inVersion(6)}},
		{"one deleted partition", []option{t, leads(-2, 6, 6)}},
		{"a deleted topic", []option{t, leads(-2, 6, 6), leads(-2, 6, 6), leads(-2, 6, 6)}},
		{"the controller among the brokers", []option{alive(1, controllerID)}},
		{"all brokers", nil},
	} {
		r.um(c.name, c.options...)
		version := int16(10) // the first with topic ids
		if r.updateMetadata < 7 {
			version = 9
		}
		r.ask("after "+c.name, newMetadata(version, "meta"))
	}
}

func describeConfigs(kind kmsg.ConfigResourceType, name string, keys ...string) kmsg.Request {
	return &kmsg.DescribeConfigsRequest{Version: 2,
		Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name, ConfigNames: keys}}}
}

func describeGroup() kmsg.Request {
	return &kmsg.DescribeGroupsRequest{Groups: []string{"baton-check"}}
}

func descriptions(r *run) {
	const broker, topic = kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeTopic
	for _, key := range []string{
		"broker.id", "inter.broker.protocol.version", "inter.broker.listener.name", "min.insync.replicas", "replica.lag.time.max.ms",
		"unclean.leader.election.enable", "delete.topic.enable", "num.partitions", "default.replication.factor", "no.such.key",
	} {
		r.ask(key, describeConfigs(broker, "1", key))
	}
	r.ask("another broker", describeConfigs(broker, "2", "broker.id"))
	r.um("a topic", topicA("described"), leads(1, 0, 0))
	r.askAs(superUser, "a topic", describeConfigs(topic, "described", "min.insync.replicas"))
	r.askAs(superUser, "an unknown topic", describeConfigs(topic, "unknown", "min.insync.replicas"))
	r.askAs(superUser, "an unknown group", describeGroup())
	r.ask("a listener without SASL", &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
	r.ask("a listener without SASL", &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte{}})
}

func permissions(r *run) {
	t, l := topicA("guarded"), logOf{"guarded", 0}
	r.assign(t, leads(1, 0, 0))
	for _, user := range []string{unknownUser, clusterUser, batonUser, superUser} {
		name := "user " + strings.ToLower(user)
		r.askAs(user, name, r.newLeaderAndISR(t, leads(1, 0, 0)))
		r.askAs(user, name, r.newUpdateMetadata())
		r.askAs(user, name, r.newStopReplica(t, stops(7, 0)))
		r.askAs(user, name+", no partitions, broker epoch 0", &kmsg.StopReplicaRequest{Version: 1, ControllerID: -1})
		r.askEach(user, name, l)
		r.askAs(user, name+", as a follower", l.fetchAs(2, 0))
		r.askAs(user, name+", unknown topic", logOf{"unknown", 0}.fetch(0, 1))
		req := newMetadata(8, "guarded", "unknown")
		req.IncludeTopicAuthorizedOperations = true
		r.askAs(user, name, req)
		r.askAs(user, name+", broker", describeConfigs(kmsg.ConfigResourceTypeBroker, "1", "broker.id"))
		r.askAs(user, name+", topic", describeConfigs(kmsg.ConfigResourceTypeTopic, "guarded", "no.such.key"))
		r.askAs(user, name, describeGroup())
		r.askAs(user, name, &kmsg.ApiVersionsRequest{})
		r.askAs(user, name, l.deleteRecords(9))
		r.askAs(user, name, l.produce(1, 1, 1))
	}
}

// quota relies on Kafka's window of 10 to 11 seconds: a response may have ten times the quota, but not thirteen times.
func quota(r *run) {
	r.assign(topicA("quota"), leads(1, 0, 0), leads(1, 0, 0))
	small, large := logOf{"quota", 0}, logOf{"quota", 1}
	r.write(small, 1, bytesPerSecond)
	r.write(large, 1, 13*bytesPerSecond)
	from := client{r.broker.addr(batonUser), throttledClient}
	r.note("Fetch, within the quota", show(r.send(from, small.fetch(0, 1))))
	begun := time.Now()
	resp := r.send(from, large.fetch(0, 1)).(*kmsg.FetchResponse)
	r.note("Fetch, above the quota", show(resp))
	r.note("ListOffsets, after that", show(r.send(from, large.listOffsets(debugging, latest))))
	throttle := time.Duration(resp.ThrottleMillis) * time.Millisecond
	r.note("that request has waited for the throttle time", fmt.Sprint(throttle > 0 && time.Since(begun) > throttle*9/10))
	r.note("Fetch, the dropped response does not count", show(r.send(from, small.fetch(0, 1))))
	r.note("Fetch, the quota is not for followers", show(r.send(from, large.fetchAs(2, 0))))
	r.ask("another client id", large.fetch(0, 1))
}

func failedDirectory(r *run) {
	t, l := topicA("disk"), logOf{"disk", 0}
	r.assign(t, leads(1, 5, 7))
	r.write(l, 1, 1)
	r.broker.failDirOf("disk")
	r.until("the broker to notice the failure", func() bool {
		// A broker takes the replicas offline first, and the directory a moment later. Each probe needs a partition of its own.
		probe := topicA(fmt.Sprint("probe", time.Now().UnixMilli()%1e8))
		return r.answer(l.endOfEpoch(5)) == "KAFKA_STORAGE_ERROR" &&
			strings.Contains(r.answer(r.newLeaderAndISR(probe, leads(1, 0, 0), notNew)), "KAFKA_STORAGE_ERROR")
	})
	r.askEach(batonUser, "failed", l)
	r.askAs(superUser, "failed", l.produce(1, 1, 1))
	r.lai("equal epoch", t, leads(1, 5, 7))
	r.lai("newer epoch", t, leads(1, 6, 8))
	r.lai("older epoch and another id", topicB("disk"), leads(1, 4, 6))
	r.sr("kept", t, stops(0, 7))
	r.sr("deleted", t, deletes(0, -2))
	r.lai("after the deletion", t, leads(1, 8, 10), notNew)
	r.lai("not new, so it may be in the failed directory", topicA("after"), leads(1, 0, 0), notNew)
	r.lai("that again, now new", topicA("after"), leads(1, 1, 1))
	r.lai("new", topicA("fresh"), leads(1, 0, 0), leads(2, 0, 0))
	r.lai("a follower that is not new, and a new leader", topicA("both"), leads(2, 0, 0), notNew, leads(1, 0, 0))
	r.lai("not new, unknown leader", topicA("leaderless"), leads(77, 0, 0), notNew)
	r.um("after the failure")
	r.um("the new topic", topicA("fresh"), leads(1, 0, 0), leads(2, 0, 0))
	r.write(logOf{"fresh", 0}, 1, 1)
	r.askAs(superUser, "after the failure", r.describeDirs("disk", "fresh"))

	r.restart()
	r.askAs(superUser, "after a restart, before LeaderAndIsr", r.describeDirs("disk", "fresh"))
	r.um("after a restart", t, leads(-1, 9, 11))
	r.askEach(batonUser, "after a restart", l)
	r.sr("after a restart, deleted", t, deletes(0, -2))
	r.lai("after a restart, no leader", t, leads(-1, 9, 11), notNew)
	r.askEach(batonUser, "after a restart and LeaderAndIsr", l)
	r.lai("after a restart, a log in the other directory", topicA("fresh"), leads(1, 1, 1), notNew)
}

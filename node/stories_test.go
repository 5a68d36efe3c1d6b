package node_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

const a1, b2 = 2_000_001, 2_000_002

var kim = admin.Request{Who: "kim", Why: "a test"}

func quiet(string) {}

func TestAHealthyCluster(t *testing.T) {
	onSite(t, nil, func(t *testing.T, s *site) {
		a, b := s.join("controller.mode=active"), s.join()
		s.create(a, "t", []int32{1, 2}, []int32{2, 3})
		time.Sleep(6 * time.Second)
		s.shows(a.status(), `"role":"active","ready":true`, `"topics":1,"partitions":2`, `"connected":true,"leaving":false,"told":2,"untold":0`,
			`"alarms":[]`, `"sessionTimeoutMs":6000`, `"workInProgress":[]`, "!offlineBrokers", "!offlinePartitions", `!"secured"`, "!cannotLead",
			"!replacedByBroker", `"address":"10.0.9.1:2181"`)
		s.shows(b.status(), `"role":"standby","ready":true`, `"warm":true,"topics":1,"partitions":2`, "PLAINTEXT://10.0.0.3:9092", `"kind":"baton"`)
		s.measures(a, "baton_role active =1", "baton_lease_valid =1", "baton_can_lead =1", "baton_hold =0", "baton_members active =1",
			"baton_members standby =1", "baton_controller_epoch =1", "baton_broker_connected =3", "baton_control_request_seconds +",
			"baton_claim_phase_seconds claim =0", "baton_loop_last_progress_timestamp_seconds +", "baton_leader_log_samples_total answered +",
			"kafka_controller_kafkacontroller_globalpartitioncount =2", "baton_endpoint_requests_total CreateTopics served =1",
			"baton_alarms_total =0")
		s.measures(b, "baton_role standby =1", "baton_image_warm =1", "baton_leader_log_samples_total answered +")
		s.logs(a, "connected to ZooKeeper", "claimed /controller", "operation finished", "!cannot watch", "!does not serve", "!/brokers/ids")
		s.logs(b, "not claiming")
		s.journals(a, "claimed /controller: no active controller", "create topics t", "LeaderAndIsr")
		for _, x := range []*siteBaton{a, b} {
			s.shows(s.ask(x.host, &kmsg.MetadataRequest{Version: 9}), `"ControllerID":2000001`, `"Topic":"t"`, `!"ClusterID":null`)
		}
		s.shows(s.ask(a.host, &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "t", ClientSoftwareVersion: "1"}),
			`"ApiKey":0,`, `!"FinalizedFeaturesEpoch":-1`)
		report := a.Problems(t.Context(), 10, "")
		s.shows(report, `"severity":"ok"`, `"clusterId":"`, `"active":true`, `"brokers":3`, "!cannotLead", "!noSession", `!"watches"`)
		a.Node.Publish(&report)
		if len(a.Series("baton_verdict")) != 1 {
			t.Error("the verdict is not among the metrics")
		}
		if a.Node.Publish(nil); len(a.Series("baton_verdict")) != 0 {
			t.Error("the verdict stays among the metrics")
		}
		if hosts := s.hosts(); hosts[3].Name != brokerHost(3) {
			t.Errorf("/baton/hosts has %+v", hosts)
		}
		a.Terminate()
		s.within(time.Second, "the standby takes over at a stop", b.isActive)
		time.Sleep(time.Second)
		s.logs(a, "handed over the controller role", "no longer the active controller", "!resigning")
		s.shows(b.Problems(t.Context(), 10, ""), `"offlineSince"`)
	})
}

// The standby confirms that a broker has crashed, and its partitions have new leaders long before its session expires.
func TestABrokerCrashes(t *testing.T) {
	onSite(t, nil, func(t *testing.T, s *site) {
		a, b := s.join(), s.join()
		s.create(a, "t", []int32{1, 2}, []int32{2, 3}, []int32{3, 1})
		s.create(a, "u", []int32{1})
		time.Sleep(3 * time.Second)
		s.crash(1)
		s.within(time.Second, "broker 2 leads", func() bool { return s.partition(a, "t", 0).Leader == 2 })
		time.Sleep(time.Second)
		s.shows(a.status(), `"suspected":true`, "refuses those of Baton 2000002", `"refusesSince"`, `"offlinePartitions":["u-0"]`)
		s.measures(a, "baton_broker_suspicions_total 1 =1", "baton_broker_silence_suspicions_total =0", "baton_broker_loss_seconds =1",
			"baton_elections_total +", "baton_broker_connected =2")
		time.Sleep(2 * siteSession)
		s.shows(a.status(), `"offlineBrokers":[{"id":1,"since":`, `"replicas":3}`, `"offline":1`, `"offlinePartitions":["u-0"]`)
		s.shows(a.Problems(t.Context(), 10, ""), `"severity":"critical"`, brokerHost(1))
		list, err := a.Partitions(t.Context(), []snapshot.PartitionState{snapshot.Offline}, 10)
		s.must(err)
		s.shows(list, `"topic":"u"`)
		s.logs(a, "partition is offline", "partition leader changed")
		s.journals(a, "the log of the former leader 1 ended at 0")
		s.must(a.Handover(t.Context(), admin.AnyMember, kim, quiet))
		time.Sleep(time.Second)
		s.shows(b.status(), `"offlineBrokers":[{"id":1`)
		s.measures(a, "baton_role standby =1", "baton_broker_connected =0")
		s.start(1)
		s.within(20*time.Second, "all replicas are in sync", func() bool {
			c := b.status().Counts
			return c.Offline == 0 && c.UnderReplicated == 0
		})
		s.shows(b.status(), "!offlineBrokers", `"alarms":[]`)
	})
}

func TestAKilledSuccessorIsReplacedAtOnce(t *testing.T) {
	onSite(t, nil, func(t *testing.T, s *site) {
		a, b := s.join(), s.join()
		refuses := func(err error, text string) {
			if t.Helper(); admin.KindOf(err) != admin.KindRefused || !strings.Contains(err.Error(), text) {
				t.Errorf("%v, want a refusal with %q", err, text)
			}
		}
		refuses(a.Handover(t.Context(), a1, kim, quiet), "holds the role already")
		refuses(a.Handover(t.Context(), 9, kim, quiet), "no other live Baton")
		refuses(b.Takeover(t.Context(), kim, quiet), "baton handover")
		var said []string
		s.must(a.Handover(t.Context(), b2, kim, func(text string) { said = append(said, text) }))
		if s.shows(said, "handing over from 2000001 to 2000002", "2000002 holds the role"); a.isActive() {
			t.Error("the command has ended before the term")
		}
		time.Sleep(2 * time.Second)
		s.kill(b)
		s.within(time.Second, "the former controller claims", a.isActive)
		s.journals(a, "handover to 2000002", "is no longer the active controller", "has failed: it has ended")
		s.logs(a, "handover requested")
		time.Sleep(siteSession)
		s.shows(b.status(), `"ready":false`)
		s.shows(b.Problems(t.Context(), 10, ""), `"noSession":"`)
		s.measures(b, "baton_lease_valid =0")
	})
}

// A Baton that is cut off from the brokers hands the role to one that reaches them, and says why.
func TestACutOffBatonHandsOver(t *testing.T) {
	onSite(t, nil, func(t *testing.T, s *site) {
		a, b := s.join(), s.join()
		each := func(do func(a, b string)) {
			for id := range s.brokers {
				do(a.host, brokerHost(id))
			}
			time.Sleep(30 * time.Second)
		}
		each(s.net.Cut)
		if !b.isActive() {
			t.Fatal("the role has not moved")
		}
		s.shows(b.status(), `"alarms":[{`, `"cannotLead":"it reaches no broker`)
		s.shows(a.status(), "this Baton cannot work with all brokers")
		s.shows(b.Problems(t.Context(), 10, ""), `"cannotLead":"it reaches no broker`)
		s.shows(a.Problems(t.Context(), 10, ""), `"cannotLead":"it reaches no broker`)
		s.measures(a, "baton_can_lead =0", "baton_alarms_total +", "baton_broker_suspicions_total =0", "baton_broker_suspicions_prevented_total +")
		s.journals(a, "Baton 2000002 reaches broker")
		s.logs(a, "another Baton is better connected", "!cannot hand over")
		if err := b.Handover(t.Context(), a1, kim, quiet); admin.KindOf(err) != admin.KindRefused {
			t.Errorf("a handover to it: %v", err)
		}
		each(s.net.Heal)
		s.shows(a.status(), `"alarms":[]`)
		s.measures(a, "baton_can_lead =1")
	})
}

// The only Baton returns the role to the brokers if it cannot reach them.
func TestACutOffBatonReleases(t *testing.T) {
	onSite(t, func(o *simbroker.Options) { o.Election = func(simbroker.Elected) {} }, func(t *testing.T, s *site) {
		a := s.join("controller.mode=active")
		s.within(5*time.Second, "it takes over", a.isActive)
		for id := range s.brokers {
			s.net.Cut(a.host, brokerHost(id))
		}
		time.Sleep(50 * time.Second)
		s.shows(a.status(), `"kind":"broker"`, `"text":"not taking over from broker`)
		s.journals(a, "returns the controller role to the brokers")
		s.logs(a, "returning the controller role to the brokers", "releasing /controller")
		for id := range s.brokers {
			s.net.Heal(a.host, brokerHost(id))
		}
		s.within(20*time.Second, "it takes over again", a.isActive)
		s.shows(a.status(), "!not taking over")
	})
}

func TestTakeoverAndHandbackWithBrokers(t *testing.T) {
	onSite(t, func(o *simbroker.Options) { o.Election = func(simbroker.Elected) {} }, func(t *testing.T, s *site) {
		a := s.join()
		var said []string
		say := func(text string) { said = append(said, text) }
		s.shows(a.status(), `"kind":"broker"`, `"compared":"`)
		s.must(a.Takeover(t.Context(), kim, say))
		s.must(a.Takeover(t.Context(), kim, say))
		s.shows(said, "before the takeover: broker", "claimed /controller", "3 brokers, 0 topics", "holds the role already", "!cleared")
		s.create(a, "t", []int32{1, 2})
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second+time.Millisecond)
		defer cancel()
		_, err := a.Handback(ctx, kim, say) // simulated brokers claim the role, but send no UpdateMetadata
		if admin.KindOf(err) != admin.KindPartly || !strings.Contains(err.Error(), "0 of 3 responding brokers") {
			t.Error(err)
		}
		s.shows(said, "hold written", "channels closed", "/controller released", "claimed at epoch")
		s.shows(a.status(), `"role":"held"`, `"who":"kim"`, "!replacedByBroker")
		s.measures(a, "baton_role held =1", "baton_hold =1", "baton_replaced_by_broker =0")
		if role, _ := a.Role(); role != admin.RoleHeld || s.partition(a, "t", 0).Leader != 1 {
			t.Errorf("its role is %s, and it sees %+v", role, s.partition(a, "t", 0))
		}
		out, err := a.ElectPreferred(t.Context(), []admin.Question{{Topic: "t"}, {Topic: "t", Partition: 5}, {Topic: "none"}}, kim)
		if s.must(err); len(out) != 3 || out[0].Error != "ELECTION_NOT_NEEDED" || out[1].Error != "UNKNOWN_TOPIC_OR_PARTITION" || out[2] != out[1] {
			t.Errorf("%+v", out)
		}
		s.must(a.Takeover(t.Context(), kim, say))
		s.shows(said, "hold of kim cleared")
		s.journals(a, `"text":"takeover"`, `"text":"handback"`, "handed back", "2 elections failed")
		s.logs(a, "takeover requested", "handback requested")
	})
}

// An operator measures the replicas of an offline partition, elects one, and learns what was lost.
func TestAnUncleanElection(t *testing.T) {
	onSite(t, nil, func(t *testing.T, s *site) {
		a := s.join("leader.log.sample.interval.ms=1000")
		s.create(a, "t", []int32{1, 2, 3})
		question := admin.Question{Topic: "t", Candidate: "longest"}
		for text, q := range map[string]admin.Question{"is led by 1": question, "no topic u": {Topic: "u", Candidate: "longest"},
			"no partition 1": {Topic: "t", Partition: 1, Candidate: "longest"}, "candidate": {Topic: "t", Candidate: "x"}} {
			if _, err := a.Measure(t.Context(), q); err == nil || !strings.Contains(err.Error(), text) {
				t.Errorf("%+v: %v", q, err)
			}
		}
		for _, id := range []int32{2, 3, 1} { // the logs end at 2, 4 and 6
			s.produce("t", 2)
			time.Sleep(3 * time.Second)
			s.crash(id)
			time.Sleep(siteSession + 2*time.Second)
		}
		s.start(2)
		s.start(3)
		time.Sleep(2 * time.Second)
		m, err := a.Measure(t.Context(), question)
		s.must(err)
		if len(m.Replicas) != 3 || m.Leader != 3 || !m.Replicas[0].InISR || m.Replicas[0].Log != nil || m.Replicas[1].Log.End != 2 ||
			m.Replicas[2].InISR || *m.Replicas[2].Log.LossMin != 2 || m.Replicas[2].Log.KeepsAcksAll || len(m.Replicas[2].Log.Epochs) != 2 ||
			m.Replicas[1].Log.PartsAt == nil || m.Replicas[2].Log.PartsAt != nil || m.LeaderEpoch == 0 {
			s.shows(m, "other results")
		}
		many, err := a.MeasureMany(t.Context(), []admin.Question{question, {Topic: "u", Candidate: "longest"}})
		if s.must(err); len(many) != 2 || many[0].Leader != 3 || many[1].Leader != -1 || len(many[1].Doubts) != 1 {
			t.Errorf("%+v", many)
		}
		choice := admin.Choice{Topic: "t", Unclean: true, Leader: 3, PartitionEpoch: m.PartitionEpoch - 1, Shown: m.Replicas,
			Live: map[int32]int64{2: m.Replicas[1].Epoch, 3: m.Replicas[2].Epoch}}
		if _, err := a.Elect(t.Context(), choice, kim); admin.KindOf(err) != admin.KindRefused {
			t.Errorf("with an outdated measurement: %v", err)
		}
		choice.PartitionEpoch++
		if got, err := a.Elect(t.Context(), choice, kim); err != nil || got != (admin.Elected{Leader: 3}) {
			t.Fatalf("%+v, %v", got, err)
		}
		time.Sleep(2 * time.Second)
		losses, err := a.Losses(t.Context())
		s.must(err)
		s.shows(losses, `"records":2`, `"who":"kim"`, `"unclean":true`, `!"exact":true`)
		s.start(1)
		time.Sleep(15 * time.Second)
		losses, err = a.Losses(t.Context())
		s.must(err)
		s.shows(losses, `"records":2`, `"exact":true`)
		s.shows(s.partition(a, "t", 0), "Z: ")
		s.measures(a, "baton_returned_logs_total measured =1", "baton_lost_records_total =2", "baton_measured_logs_total measured +")
		s.must(a.ConfirmLosses(t.Context(), losses, kim))
		out, err := a.ElectPreferred(t.Context(), []admin.Question{question}, kim)
		if s.must(err); len(out) != 1 || out[0].Error != "" || s.partition(a, "t", 0).Leader != 1 {
			t.Errorf("%+v", out)
		}
		out, err = a.ElectMany(t.Context(), []admin.Choice{{Topic: "t", Leader: 2, PartitionEpoch: s.partition(a, "t", 0).PartitionEpoch}}, kim)
		if s.must(err); len(out) != 1 || out[0].Error != "" || s.partition(a, "t", 0).Leader != 2 {
			t.Errorf("%+v", out)
		}
		s.journals(a, "elect unclean: broker 3 for t-0", "confirm-loss for t-0", "elect preferred for 1 partition",
			"elect chosen replicas for 1 partition", `!"error":"1 election failed"`)
	})
}

// The status shows what operators have begun, and what it waits for.
func TestWorkInProgress(t *testing.T) {
	onSite(t, nil, func(t *testing.T, s *site) {
		a := s.join()
		s.create(a, "t", []int32{1, 2})
		s.create(a, "u", []int32{1})
		s.create(a, "old", []int32{3})
		s.must(a.Drain(t.Context(), admin.Drain{Brokers: []int32{1}, PerSecond: 10}, kim))
		time.Sleep(2 * time.Second)
		if s.shows(a.status().Drained, `"id":1`, `"who":"kim"`, `["u-0"]`); s.partition(a, "t", 0).Leader != 2 {
			t.Error("the drained broker still leads")
		}
		if err := a.Drain(t.Context(), admin.Drain{Brokers: []int32{9}, PerSecond: 10}, kim); admin.KindOf(err) != admin.KindUsage {
			t.Errorf("an unknown broker: %v", err)
		}
		s.must(a.Drain(t.Context(), admin.Drain{Brokers: []int32{1}}, kim))
		if _, err := a.ForgetPlan(t.Context(), 3); admin.KindOf(err) != admin.KindRefused {
			t.Errorf("forgetting a broker that is online: %v", err)
		}
		if err := a.ForgetBroker(t.Context(), 9, nil, kim); admin.KindOf(err) != admin.KindUsage {
			t.Errorf("forgetting an unknown broker: %v", err)
		}
		s.crash(3)
		time.Sleep(time.Second)
		s.shows(a.status(), `"refusesSince"`, "!drainedBrokers")
		s.ask(a.host, &kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: 1000, Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{
			{Topic: "t", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{2, 3}}}}}})
		time.Sleep(siteSession + 2*time.Second)
		s.ask(a.host, &kmsg.DeleteTopicsRequest{Version: 3, TimeoutMillis: 100, TopicNames: []string{"old"}})
		time.Sleep(time.Second)
		s.shows(a.status(), "1 partition being reassigned", `"kind":"topic-deletion","topic":"old"`, `"kind":"reassignment","topic":"t"`,
			"brokers that are offline: 3", "!offlinePartitions")
		s.must(a.ForgetBroker(t.Context(), 3, nil, kim))
		time.Sleep(2 * time.Second)
		s.shows(a.status(), `"forgottenBrokers":[{"id":3`, "!topic-deletion")
		s.journals(a, "drain 1, 10 leaders a second", "undrain 1", `"forget-broker 3"`, "reassign t-0 to [2 3]")
	})
}

// Brokers up to 2.8 look for the controller in /brokers/ids when they shut down.
func TestOldBrokersShutDownCleanly(t *testing.T) {
	onSite(t, func(o *simbroker.Options) { o.Release, o.Protocol = "2.4.1", "2.4" }, func(t *testing.T, s *site) {
		a := s.join()
		s.create(a, "t", []int32{1, 2})
		if clean, err := s.brokers[1].Stop(t.Context()); err != nil || !clean {
			t.Errorf("clean: %v, %v", clean, err)
		}
		time.Sleep(time.Second)
		s.shows(a.status(), `"shutDown":true`)
		s.logs(a, "registered in /brokers/ids", "!inter.broker.protocol.version")
		s.shows(s.ask(a.host, &kmsg.MetadataRequest{Version: 9}), `"Leader":2`)
	})
}

// A failed log directory shows in the status, and its replicas are not offered for an election.
func TestAFailedLogDirectory(t *testing.T) {
	onSite(t, func(o *simbroker.Options) { o.Disk = simbroker.NewDisk(2) }, func(t *testing.T, s *site) {
		a := s.join()
		s.create(a, "t", []int32{1})
		s.must(s.brokers[1].FailDir(s.brokers[1].DirOf("t", 0)))
		time.Sleep(3 * time.Second)
		s.shows(a.status(), `"failedReplicas":1`, `"offlinePartitions":["t-0"]`)
		m, err := a.Measure(t.Context(), admin.Question{Topic: "t", Candidate: "longest"})
		if s.must(err); m.Leader != -1 || m.Replicas[0].Epoch != 0 {
			t.Errorf("%+v", m)
		}
	})
}

// A single Baton that needs more witnesses says why it does not suspect a broker, and when that one's session will have expired.
func TestABrokerThatIsNotSuspected(t *testing.T) {
	timeout := func(o *simbroker.Options) {
		o.Configs, o.MinISR = map[string]string{"zookeeper.session.timeout.ms": "6000"}, 2
	}
	onSite(t, timeout, func(t *testing.T, s *site) {
		a := s.join("broker.loss.witnesses=3")
		s.create(a, "t", []int32{1, 2})
		s.crash(1)
		time.Sleep(2 * time.Second)
		if b := a.status().Brokers[0]; b.Suspected || b.NotSuspected == "" || b.SessionExpiresBy.Sub(b.RefusesSince) != 9*time.Second {
			t.Errorf("%+v", b)
		}
		time.Sleep(2 * siteSession)
		s.shows(a.status().Counts, `"underReplicated":1`)
		s.measures(a, "baton_under_replicated_partitions =1", "baton_under_min_isr_partitions =1", "baton_broker_suspicions_prevented_total 1 +")
	})
}

// A topic keeps its id although an old tool has rewritten its znode while no Baton was active.
func TestATopicIDIsRestored(t *testing.T) {
	onSite(t, nil, func(t *testing.T, s *site) {
		a := s.join()
		s.create(a, "t", []int32{1, 2})
		idOf := func(b *siteBaton) [16]byte {
			return s.ask(b.host, &kmsg.MetadataRequest{Version: 10}).(*kmsg.MetadataResponse).Topics[0].TopicID
		}
		before := idOf(a)
		a.Terminate()
		time.Sleep(time.Second)
		s.set("/brokers/topics/t", `{"version":1,"partitions":{"0":[1,2]}}`)
		b := s.join()
		if s.logs(b, "topic id is missing in ZooKeeper"); idOf(b) != before || before == [16]byte{} {
			t.Errorf("the id was %x, and is %x", before, idOf(b))
		}
	})
}

// Invalid znodes raise one alarm each, and end no term.
func TestInvalidZnodesAreReported(t *testing.T) {
	onSite(t, nil, func(t *testing.T, s *site) {
		a, b := s.join(), s.join()
		s.create(a, "t", []int32{1, 2})
		s.set("/controller", "scribbled")
		time.Sleep(3 * time.Second)
		s.measures(a, "baton_bad_znode_info /controller =1", "baton_alarms_total =1", "baton_role active =1")
		s.measures(b, "baton_bad_znode_info /controller =1", "baton_alarms_total =1")
		s.shows(b.status(), "refusing to claim: /controller is invalid", `"ready":false`)
		s.shows(a.status(), `"path":"/controller"`, `"ready":true`)
	})
}

// A repair may have moved all replicas of a broker that the active Baton has never seen online.
func TestABrokerThatOnlyAnEarlierBatonHasSeenCanBeForgotten(t *testing.T) {
	onSite(t, nil, func(t *testing.T, s *site) {
		a := s.join()
		s.within(time.Minute, "/baton/hosts has broker 3", func() bool { return s.hosts()[3].Name != "" })
		s.crash(3)
		time.Sleep(2 * siteSession)
		b := s.join()
		a.Terminate()
		s.within(time.Minute, "broker 3 can be forgotten", func() bool {
			_, err := b.Node.ForgetPlan(t.Context(), 3)
			return err == nil
		})
		if _, err := b.Node.ForgetPlan(t.Context(), 9); admin.KindOf(err) != admin.KindUsage {
			t.Errorf("a broker that has never existed: %v", err)
		}
		defer s.zk.Inject(simzk.Fault{Op: jute.OpGetData, Do: simzk.CutBefore}).Remove()
		if _, err := b.Node.ForgetPlan(t.Context(), 3); admin.KindOf(err) != admin.KindUnreachable {
			t.Errorf("while ZooKeeper does not answer: %v", err)
		}
	})
}

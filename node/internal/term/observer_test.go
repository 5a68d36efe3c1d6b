package term

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/admin/metrics"
	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/kafka/leaderends"
	"baton/node/internal/brokers"
	"baton/node/internal/liveness"
	"baton/node/internal/process/processtest"
	"baton/node/internal/record"
	"baton/node/internal/security"
	"baton/partition"
)

// observing returns the observer of a term that is not running.
func observing(t *testing.T, settings ...string) (*observer, *processtest.Process) {
	p := processtest.New(t, settings...)
	alarms := record.NewAlarms(p.Env)
	o := newObserver(&Options{Env: p.Env, Alarms: alarms, Losses: record.NewLosses(p.Log, p.Env.Metrics.LostRecords),
		Security: security.Open(p.Env, alarms),
		Brokers:  brokers.New(brokers.Options{Env: p.Env}), BrokersChanged: func() {}, ShuttingDown: func(int32) {}})
	o.Liveness = liveness.New(liveness.Options{Env: p.Env, Alarms: alarms, Security: o.Security})
	o.term = &Term{with: o.Options, observer: o, logNotes: map[partition.ID][]logNote{}, samples: leaderends.New(leaderends.Options{})}
	return o, p
}

func countAlarms(o *observer, part string) (n int) {
	for _, a := range o.Alarms.List() {
		if strings.Contains(a.Text, part) {
			n++
		}
	}
	return n
}

// The journal and dashboards know events by these names.
func TestKafkaStates(t *testing.T) {
	want := map[string]int{"Claimed": 1, "RoleLost": 1, "BrokersChanged": 2, "TopicsChanged": 3, "CreateTopics": 3, "CreatePartitions": 3, "Continue": 6,
		"ElectLeaders": 7, "PreferredRequested": 7, "AlterReassignments": 5, "WorkChanged": 4, "DeleteTopics": 4, "ControlledShutdown": 8, "AlterPartition": 9,
		"BrokerReplied": 10, "Measured": 7, "LogDirFailed": 11, "DefaultsChanged": 13, "TopicConfigRead": 14, "QuotasChanged": 14, "ISRChanged": 9}
	if !maps.Equal(kafkaStates, want) {
		t.Errorf("got %v, want %v", kafkaStates, want)
	}
}

func TestMetricsOfOfflineBrokersAreRemoved(t *testing.T) {
	o, p := observing(t)
	series := func() int { return len(p.Series("", "71")) + len(p.Series("", "72")) }
	o.Stats(api.Stats{Brokers: map[int32]api.BrokerStats{71: {}, 72: {}}})
	both := series()
	o.Stats(api.Stats{Brokers: map[int32]api.BrokerStats{71: {}}})
	one := series()
	o.close()
	if both == 0 || one*2 != both || series() != 0 {
		t.Errorf("%d series with two brokers, %d with one, %d after the term", both, one, series())
	}
}

// Brokers deny the controller's requests until there is an ACL for its principal.
func TestDeniedControllerRequests(t *testing.T) {
	o, _ := observing(t, "controller.principal.map=PLAINTEXT/*=User:kafka")
	answer := func(broker int32, err *kerr.Error) {
		reply := api.BrokerReplied{Broker: broker}
		if err != nil {
			reply.Code = err.Code
		}
		o.Answered(epoch.Fence{}, reply)
	}
	const command = "--add --allow-principal User:kafka --operation ClusterAction --cluster"
	answer(1, nil)
	answer(1, kerr.ClusterAuthorizationFailed)
	answer(2, kerr.ClusterAuthorizationFailed)
	answer(1, kerr.ClusterAuthorizationFailed)
	if n := countAlarms(o, command); n != 1 {
		t.Errorf("%d alarms: %+v", n, o.Alarms.List())
	}
	answer(1, nil)
	if countAlarms(o, command) != 1 {
		t.Error("broker 2 still denies them")
	}
	answer(2, nil)
	if countAlarms(o, command) != 0 {
		t.Error("the alarm is kept")
	}
}

// `baton explain` shows remarks about logs only while they are true.
func TestOutdatedLogNotes(t *testing.T) {
	o, _ := observing(t)
	x := o.term
	id := partition.ID{Topic: "t"}
	const former = "the log of the former leader 2 ended at 100"
	// shown returns the remarks while the partition has this leader. Broker 2 has this registration.
	shown := func(leader int32, online bool, registration epoch.Broker) []string {
		mem := planner.Memory{Image: cluster.NewImage(nil), Topics: []planner.TopicMemory{{Topic: cluster.Topic{Name: "t",
			Partitions: []cluster.Partition{{Known: true, State: partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: leader}}}}}}}}
		if online {
			mem.Image.PutBroker(cluster.Broker{ID: 2, Epoch: registration})
		} else {
			mem.Away = []api.Away{{Broker: 2, Epoch: registration}}
		}
		return x.LogNotes(&mem)[id]
	}
	x.logNote(id, logNote{former, 2, 11})
	for _, c := range []struct {
		name   string
		leader int32
		online bool
		epoch  epoch.Broker
		want   bool
	}{
		{"offline", isr.NoLeader, false, 11, true},
		{"offline, and the log of 2 is compared with others", isr.NoLeader, true, 12, true},
		{"another leader", 1, false, 11, true},
		{"another leader, and the log directory of 2 has failed", 1, true, 11, true},
		{"2 leads again", 2, true, 12, false},
		{"2 follows", 1, true, 12, false},
		{"2 has followed, and is offline again", 1, false, 12, false},
	} {
		if got := slices.Contains(shown(c.leader, c.online, c.epoch), former); got != c.want {
			t.Errorf("%s: shown %v", c.name, got)
		}
	}

	state := func(leader int32, e epoch.Leader) partition.State {
		return partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: leader, LeaderEpoch: e, ISR: isr.Set{1}}}
	}
	x.logNote(id, logNoteNow("5 records are lost"))
	o.moved(epoch.Fence{}, api.Note{Partition: id, From: state(isr.NoLeader, 4), To: state(1, 5)})
	if got := shown(1, true, 12); len(got) != 1 || !strings.HasSuffix(got[0], "Z: 5 records are lost") {
		t.Errorf("after the election of 1: %q", got)
	}
	o.moved(epoch.Fence{}, api.Note{Partition: id, From: state(1, 5), To: state(isr.NoLeader, 6)})
	if got := shown(isr.NoLeader, true, 12); len(got) > 0 {
		t.Errorf("of an earlier failure: %q", got)
	}
	x.logNote(id, logNoteNow("5 records are lost"))
	o.moved(epoch.Fence{}, api.Note{Partition: id, To: state(1, 0)})
	if got := shown(1, true, 12); len(got) > 0 {
		t.Errorf("of a deleted topic of the same name: %q", got)
	}
}

func TestTheLoopAndTheChannelsFeedTheirMetrics(t *testing.T) {
	const state = "kafka_controller_kafkacontroller_controllerstate"
	o, p := observing(t)
	o.Env.Metrics.SetRole(metrics.Active)
	o.Handling(brokersChanged)
	during := p.Metric(state)
	o.Event(brokersChanged, 0, 0)
	if after := p.Metric(state); during != metrics.StateBrokerChange || after != metrics.StateIdle {
		t.Errorf("the state is %v during an event, and %v after it", during, after)
	}
	for _, again := range []bool{false, true} {
		channelMetrics{o.Options}.Sending(71, api.StopReplica, time.Second, again)
	}
	waits := p.Series("kafka_controller_controllerchannelmanager_requestrateandqueuetimems", "71")
	if retries := p.Metric("baton_control_request_retries_total"); retries != 1 || len(waits) == 0 {
		t.Errorf("%v retries, and the waits %v", retries, waits)
	}
}

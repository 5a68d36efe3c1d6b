package metrics

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

const (
	controllerGauges = "kafka_controller_kafkacontroller_"
	controllerStats  = "kafka_controller_controllerstats_"
)

// TestRecentUncleanElections: an alert on this metric clears five minutes after the last unclean election.
func TestRecentUncleanElections(t *testing.T) {
	s, reg := newSet(t, nil)
	now := time.Unix(1000, 0)
	s.now = func() time.Time { return now }
	const recent = controllerStats + "uncleanleaderelectionspersec"
	if _, ok := value(t, reg, recent); ok {
		t.Error("a standby exports 0, which hides the brokers' series from expressions that read A or B")
	}
	s.SetRole(Active)
	wantValue(t, reg, 0, recent)
	s.Election("offline")
	wantValue(t, reg, 0, recent)
	s.Election("unclean")
	now = now.Add(4 * time.Minute)
	s.Election("unclean")
	wantValue(t, reg, 2, recent)
	s.SetRole(Standby)
	now = now.Add(uncleanFor - 1)
	wantValue(t, reg, 2, recent) // whoever is active now does not know of them
	s.SetRole(Active)
	now = now.Add(1)
	wantValue(t, reg, 0, recent)
	s.Election("unclean")
	wantValue(t, reg, 1, recent)
	wantValue(t, reg, 3, controllerStats+"uncleanleaderelections_total")
	for _, same := range []string{"_count", "_total"} {
		wantValue(t, reg, 3, recent+same)
	}
}

func TestNamesOfOtherExporters(t *testing.T) {
	s, reg := newSet(t, nil)
	z := s.ZooKeeper()
	z.SyncConnected()
	z.SyncConnected()
	z.Expired()
	const session = "kafka_server_sessionexpirelistener_zookeeper"
	wantValue(t, reg, 2, session+"syncconnectspersec")
	wantValue(t, reg, 1, session+"expirespersec")
	wantValue(t, reg, 0, session+"disconnectspersec")
	wantValue(t, reg, 0, session+"authfailurespersec")
	values := []string{"activecontrollercount", "offlinepartitionscount", "preferredreplicaimbalancecount", "globaltopiccount", "globalpartitioncount", "activebrokercount"}
	for _, name := range values {
		if _, ok := value(t, reg, controllerGauges+name+"_value"); ok {
			t.Errorf("a standby exports %s_value, which hides the brokers' series", name)
		}
	}
	s.SetRole(Active)
	s.SetCounts(Counts{Offline: 1, PreferredImbalance: 2, Topics: 3, Partitions: 4, Brokers: 5})
	for i, name := range values {
		want := []float64{1, 1, 2, 3, 4, 5}[i]
		wantValue(t, reg, want, controllerGauges+name)
		wantValue(t, reg, want, controllerGauges+name+"_value")
	}
}

// TestLatencies: no series is NaN, because one NaN makes a sum over all instances NaN, and the quantiles have the labels of brokers' exporters.
func TestLatencies(t *testing.T) {
	s, reg := newSet(t, nil)
	const latency = "kafka_server_zookeeperclientmetrics_zookeeperrequestlatencyms"
	quantiles := []string{"0.5", "0.50", "0.75", "0.95", "0.98", "0.99", "0.999"}
	for _, q := range quantiles {
		wantValue(t, reg, 0, latency, "quantile="+q)
	}
	s.ZooKeeper().RequestLatency(3 * time.Millisecond)
	s.RequestQueueTime(2, 7*time.Millisecond)
	for _, q := range quantiles {
		wantValue(t, reg, 3, latency, "quantile="+q)
		wantValue(t, reg, 7, "kafka_controller_controllerchannelmanager_requestrateandqueuetimems", "quantile="+q, "broker_id=2")
	}
	wantValue(t, reg, 1, latency+"_count")
	wantValue(t, reg, 3, latency+"_sum")
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if math.IsNaN(number(m)) {
				t.Errorf("%s is NaN", f.GetName())
			}
		}
	}
}

func TestRegisteredBrokers(t *testing.T) {
	s, reg := newSet(t, nil)
	s.SetRole(Active)
	s.SetCounts(Counts{Registered: map[int32]bool{1: true, 2: false, 3: true}, OfflineWithLive: 4})
	wantValue(t, reg, 1, "baton_broker_registered", "broker=1")
	wantValue(t, reg, 0, "baton_broker_registered", "broker=2")
	wantValue(t, reg, 4, "baton_offline_with_live_replica_partitions")
	s.ForgetBroker(2)
	wantValue(t, reg, 0, "baton_broker_registered", "broker=2")
	s.SetCounts(Counts{Registered: map[int32]bool{1: true, 2: true}})
	wantValue(t, reg, 1, "baton_broker_registered", "broker=2")
	if n := testutil.CollectAndCount(s.own.registered); n != 2 {
		t.Errorf("%d series, want 2: broker 3 hosts nothing any more", n)
	}
	s.SetRole(Standby)
	if n := testutil.CollectAndCount(s.own.registered); n != 0 {
		t.Errorf("a standby has %d series", n)
	}
}

// TestLint does what promtool check metrics does.
func TestLint(t *testing.T) {
	s, reg := newSet(t, nil)
	s.SetRole(Active)
	s.RequestQueueTime(1, time.Millisecond)
	problems, err := testutil.GatherAndLint(reg)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range slices.Compact(problems) {
		t.Errorf("%s: %s", p.Metric, p.Text)
	}
}

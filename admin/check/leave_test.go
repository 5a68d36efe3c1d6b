package check

import (
	"context"
	"strings"
	"testing"
	"time"

	"baton/kafka/probe"
	"baton/zkstore/znode"
)

// The phases of a migration, as `check --leave` shows them.
func TestLeavePhases(t *testing.T) {
	kraft := &znode.Registration{BrokerID: 3000, KRaftEpoch: 5}
	loaded := &znode.Migration{ControllerID: 3000, ControllerEpoch: 5, Offset: 81}
	for _, c := range []struct {
		name       string
		controller *znode.Registration
		migration  *znode.Migration
		registered bool
		still      bool
		fails      int
		want       string
	}{
		{"prepared", nil, &znode.Migration{ControllerID: -1, ControllerEpoch: -1, Offset: -1}, true, false, 0,
			"have not taken the controller role"},
		{"loading", kraft, &znode.Migration{ControllerID: 3000, ControllerEpoch: 5, Offset: -1}, true, false, 0, "loads the metadata"},
		{"brokers in ZooKeeper mode", kraft, loaded, true, false, 0, "KRaft controller 3000 leads the cluster; brokers in ZooKeeper mode: 1, 2"},
		{"brokers in KRaft mode", kraft, loaded, false, false, 0, "the migration can be finalized"},
		{"finalized", kraft, loaded, false, true, 0, "the migration is finalized, or the KRaft controllers are offline"},
		{"KRaft controllers stopped", kraft, loaded, true, true, 1, "no KRaft controller has written to ZooKeeper for 10s, and brokers 1, 2 are in ZooKeeper mode"},
	} {
		f := healthy(t)
		f.Role.KRaft, f.Leave = c.migration, &LeaveFacts{Still: c.still}
		if c.controller != nil {
			f.Role.Controller = c.controller
		}
		f.Role.Migration = f.Role.ActiveMigration()
		for i := range f.Brokers {
			f.Brokers[i].APIs[apiFetch], f.Brokers[i].APIs[apiListOffsets] = probe.Range{Max: fetch39}, probe.Range{Max: listOffsets39}
		}
		if !c.registered {
			f.Brokers, f.Leave.Absent = nil, map[int32]Replicas{1: {6, []string{"orders"}}, 2: {6, []string{"orders"}}}
		}
		r := EvaluateLeave(f)
		if r.Failures != c.fails || len(r.Findings) == 0 || !strings.Contains(r.Findings[0].Detail, c.want) {
			t.Errorf("%s: %+v", c.name, r)
		}
	}
}

func TestLeaveOldBroker(t *testing.T) {
	f := healthy(t) // its brokers support Fetch and ListOffsets only in old versions
	f.Leave = &LeaveFacts{}
	if r := EvaluateLeave(f); r.Failures != 2 || !strings.Contains(r.Findings[3].Detail, "is older than Kafka 3.9") {
		t.Errorf("%+v", r)
	}
}

// KRaft controllers that run change the version of /migration.
func TestIsStill(t *testing.T) {
	view := func(version int32) znode.RoleView {
		return znode.RoleView{KRaft: &znode.Migration{Version: version}}
	}
	for now, want := range map[int32]bool{7: true, 8: false} {
		still, err := isStill(t.Context(), &fakeReader{role: view(now)}, view(7), time.Millisecond)
		if still != want || err != nil {
			t.Errorf("version %d: %v, %v", now, still, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := isStill(ctx, &fakeReader{role: view(7)}, view(7), time.Minute); err == nil {
		t.Error("no error")
	}
}

package batons

import (
	"testing"
	"time"

	"baton/node/internal/process/processtest"
	"baton/zkstore/znode"
)

// A Baton that is offline is remembered for a day.
func TestOfflineBatonsAreRemembered(t *testing.T) {
	bs, now := New(processtest.New(t).Env, nil), time.Now()
	bs.Saw([]znode.Member{{ID: 2}, {ID: 1}}, now.Add(-time.Hour))
	bs.Saw([]znode.Member{{ID: 2}}, now)
	bs.Saw([]znode.Member{{ID: 2}}, now.Add(time.Hour))
	if all := bs.All(now.Add(remembered)); len(all) != 2 || all[0].Offline != now || !all[1].Offline.IsZero() {
		t.Errorf("within a day: %+v", all)
	}
	if all := bs.All(now.Add(remembered + 1)); len(all) != 1 || all[0].ID != 2 {
		t.Errorf("after a day: %+v", all)
	}
}

// Other hosts cannot connect to an address that means "all interfaces".
func TestThePublishedAdminAddress(t *testing.T) {
	const host = "baton-0.baton.kafka.svc"
	for bound, want := range map[string]string{":1": host + ":1", "0.0.0.0:1": host + ":1", "[::]:1": host + ":1", "10.0.0.1:1": "10.0.0.1:1",
		"h:1": "h:1", "": ""} {
		if got := published(bound, []string{host, "baton-0"}); got != want {
			t.Errorf("%q: %q, want %q", bound, got, want)
		}
	}
}

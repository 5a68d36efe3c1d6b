package zkstore

import (
	"strings"
	"testing"

	"baton/epoch"
)

func TestMigrationFacts(t *testing.T) {
	tr, st := newTree(t, Config{}, pathReassign)
	for path, data := range map[string]string{
		pathBrokerConfigs + "/1":           configJSON(`"a.ssl.key.password":"x","b.ssl.keystore.password":"y"`),
		pathBrokerConfigs + "/2":           configJSON(`"log.cleaner.threads":"2"`),
		pathBrokerConfigs + "/3":           "{",
		alicePath:                          configJSON(`"SCRAM-SHA-256":"salt","consumer_byte_rate":" 1e3 ","request_percentage":"many"`),
		pathUserConfigs + "/bob":           "",
		pathClientConfigs + "/c":           "{",
		pathIPConfigs + "/1.2.3.4":         configJSON(`"connection_creation_rate":"1e999"`), // Java reads it as infinity
		pathUserConfigs + "/bob/clients/c": configJSON(`"producer_byte_rate":7`),
	} {
		tr.put(path, data)
	}
	tr.nodes[pathUserConfigs+"/bob"].stat.NumChildren = 1
	f, err := st.s.ReadMigrationFacts(t.Context())
	got := text(f.Requests, f.Passwords, pathsOf(f.BadQuotas))
	want := "[/admin/reassign_partitions] [/config/brokers/1] [/config/users/alice /config/clients/c /config/users/bob/clients/c]"
	if err != nil || got != want || f.BadQuotas[0].Reason != `expected request_percentage to be a number, found "many"` {
		t.Errorf("%+v, %v", f, err)
	}
}

// The active controller is replaced only if it is a KRaft controller, or if its epoch is too low.
func TestFinishRollback(t *testing.T) {
	broker, kraft := &Registration{KRaftEpoch: -1}, &Registration{KRaftEpoch: 1}
	const replaced = "-/controller ~/controller_epoch -/migration"
	for name, c := range map[string]struct {
		Rollback
		epoch, changes, err string
	}{
		"the controller stays":    {Rollback{Controller: broker, Migration: &Migration{ControllerEpoch: 5}, Highest: 5}, "5", "-/migration", ""},
		"a KRaft controller":      {Rollback{Controller: kraft, Migration: &Migration{}}, "5", replaced, ""},
		"a state's higher epoch":  {Rollback{Controller: broker, Migration: &Migration{ControllerEpoch: 6}, Highest: 7}, "7", replaced, ""},
		"the quorum's higher one": {Rollback{Controller: broker, Migration: &Migration{ControllerEpoch: 8}, Highest: 7}, "8", replaced, ""},
		"only the epoch is left":  {Rollback{Highest: epoch.MaxController}, text(int32(epoch.MaxController)), "~/controller_epoch", ""},
		"nothing is left":         {Rollback{}, "5", "", ""},
		"too high":                {Rollback{Highest: epoch.MaxController + 1}, "5", "", "too high"},
		"another claim":           {Rollback{EpochVersion: 1, Migration: &Migration{}}, "5", "", ErrChanged.Error()},
		"the quorum still writes": {Rollback{Controller: kraft, Migration: &Migration{Version: 1}}, "5", "", ErrChanged.Error()},
	} {
		tr, st := newTree(t, Config{}, pathController, pathMigration)
		before := tr.stats()
		c.Epoch = 5
		checkBad(t, name, st.s.FinishRollback(t.Context(), c.Rollback), c.err)
		if got, value := tr.changesSince(before), string(tr.nodes[pathControllerEpoch].data); got != c.changes || value != c.epoch {
			t.Errorf("%s: changes %q, epoch %s", name, got, value)
		}
	}
}

func TestMigrationText(t *testing.T) {
	for want, v := range map[string]RoleView{
		"":                                      {},
		"loads":                                 {Migration: "loads", KRaft: &Migration{ControllerID: 3000}},
		"prepared, not begun":                   {KRaft: &Migration{ControllerID: -1}},
		"creates it; before the next migration": {KRaft: &Migration{Empty: true}},
		"offset 1); before the next migration, stop the KRaft controllers and run `baton finish-rollback`": {
			KRaft: &Migration{Offset: 1}, Controller: &Registration{}},
	} {
		if got := v.MigrationText(); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%q, want %q", got, want)
		}
	}
	if v := (RoleView{KRaft: &Migration{}}); v.Phase() != Loading {
		t.Errorf("controller 0 at offset 0 is in phase %d", v.Phase())
	}
}

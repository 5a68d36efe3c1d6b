package zkstore

import (
	"testing"

	"baton/epoch"
	"baton/zkstore/znode"
)

func TestMigrationFacts(t *testing.T) {
	tr, st := newTree(t, Config{}, znode.PathReassign)
	for path, data := range map[string]string{
		znode.PathBrokerConfigs + "/1":           configJSON(`"a.ssl.key.password":"x","b.ssl.keystore.password":"y"`),
		znode.PathBrokerConfigs + "/2":           configJSON(`"log.cleaner.threads":"2"`),
		znode.PathBrokerConfigs + "/3":           "{",
		alicePath:                                configJSON(`"SCRAM-SHA-256":"salt","consumer_byte_rate":" 1e3 ","request_percentage":"many"`),
		znode.PathUserConfigs + "/bob":           "",
		znode.PathClientConfigs + "/c":           "{",
		znode.PathIPConfigs + "/1.2.3.4":         configJSON(`"connection_creation_rate":"1e999"`), // Java reads it as infinity
		znode.PathUserConfigs + "/bob/clients/c": configJSON(`"producer_byte_rate":7`),
	} {
		tr.put(path, data)
	}
	tr.nodes[znode.PathUserConfigs+"/bob"].stat.NumChildren = 1
	f, err := st.s.ReadMigrationFacts(t.Context())
	got := text(f.Requests, f.Passwords, pathsOf(f.BadQuotas))
	want := "[/admin/reassign_partitions] [/config/brokers/1] [/config/users/alice /config/clients/c /config/users/bob/clients/c]"
	if err != nil || got != want || f.BadQuotas[0].Reason != `expected request_percentage to be a number, found "many"` {
		t.Errorf("%+v, %v", f, err)
	}
}

// The active controller is replaced only if it is a KRaft controller, or if its epoch is too low.
func TestFinishRollback(t *testing.T) {
	broker, kraft := &znode.Registration{KRaftEpoch: -1}, &znode.Registration{KRaftEpoch: 1}
	const replaced = "-/controller ~/controller_epoch -/migration"
	for name, c := range map[string]struct {
		Rollback
		epoch, changes, err string
	}{
		"the controller stays": {Rollback{Controller: broker, Migration: &znode.Migration{ControllerEpoch: 5}, Highest: 5}, "5", "-/migration",
			""},
		"a KRaft controller":      {Rollback{Controller: kraft, Migration: &znode.Migration{}}, "5", replaced, ""},
		"a state's higher epoch":  {Rollback{Controller: broker, Migration: &znode.Migration{ControllerEpoch: 6}, Highest: 7}, "7", replaced, ""},
		"the quorum's higher one": {Rollback{Controller: broker, Migration: &znode.Migration{ControllerEpoch: 8}, Highest: 7}, "8", replaced, ""},
		"only the epoch is left":  {Rollback{Highest: epoch.MaxController}, text(int32(epoch.MaxController)), "~/controller_epoch", ""},
		"nothing is left":         {Rollback{}, "5", "", ""},
		"too high":                {Rollback{Highest: epoch.MaxController + 1}, "5", "", "too high"},
		"another claim":           {Rollback{EpochVersion: 1, Migration: &znode.Migration{}}, "5", "", ErrChanged.Error()},
		"the quorum still writes": {Rollback{Controller: kraft, Migration: &znode.Migration{Version: 1}}, "5", "", ErrChanged.Error()},
	} {
		tr, st := newTree(t, Config{}, znode.PathController, znode.PathMigration)
		before := tr.stats()
		c.Epoch = 5
		checkBad(t, name, st.s.Role.FinishRollback(t.Context(), c.Rollback), c.err)
		if got, value := tr.changesSince(before), string(tr.nodes[znode.PathControllerEpoch].data); got != c.changes || value != c.epoch {
			t.Errorf("%s: changes %q, epoch %s", name, got, value)
		}
	}
}

package znode

import (
	"strings"
	"testing"
)

func TestPhase(t *testing.T) {
	for data, want := range map[string]Phase{
		"":   EmptyZnode,
		"\n": EmptyZnode,
		`{"version":0,"kraft_metadata_offset":-1,"kraft_controller_id":-1,"kraft_metadata_epoch":-1,"kraft_controller_epoch":-1}`:  Provisioned,
		`{"version":0,"kraft_metadata_offset":-1,"kraft_controller_id":3000,"kraft_metadata_epoch":-1,"kraft_controller_epoch":5}`: Loading,
		`{"version":0,"kraft_metadata_offset":334,"kraft_controller_id":3000,"kraft_metadata_epoch":5,"kraft_controller_epoch":5}`: RolledBack,
	} {
		m, err := decodeMigration([]byte(data))
		v := RoleView{KRaft: m}
		left, _ := v.Leftover()
		if err != nil || v.Phase() != want || (v.ActiveMigration() != "") != (want == Loading) || (left != "") != (want == RolledBack || want == EmptyZnode) {
			t.Errorf("%q: phase %d, %v", data, v.Phase(), err)
		}
		v.Controller = &Registration{BrokerID: 3000, KRaftEpoch: 5}
		if want == RolledBack && (v.Phase() != Migrated || v.ActiveMigration() == "") {
			t.Errorf("%q, with a KRaft controller: phase %d", data, v.Phase())
		}
	}
	if _, err := decodeMigration([]byte("{")); err == nil {
		t.Error("garbage is taken for a migration")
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

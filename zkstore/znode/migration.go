package znode

import (
	"bytes"
	"fmt"
)

// Migration is the content of /migration, which the KRaft controllers write when a cluster migrates from ZooKeeper.
type Migration struct {
	ControllerID    int32 // -1: no KRaft controller has claimed yet
	ControllerEpoch int32
	MetadataEpoch   int32
	Offset          int64 // offset of the metadata log that ZooKeeper has; 0 or less: nothing was migrated
	// Empty: the znode has no content. zookeeper-security-migration creates it so, unless it is run with --enable.path.check.
	Empty   bool
	Version int32 // dataVersion of the znode; KRaft controllers write it about twice a second
}

// Phase is the phase of a migration to KRaft, as /migration and /controller show it.
type Phase int

// The phases. Only Loading and Migrated forbid Baton to claim. Whether brokers are in migration mode is in their settings, not in
// ZooKeeper.
const (
	NotStarted  Phase = iota // there is no /migration
	EmptyZnode               // /migration has no content, and counts as absent
	Provisioned              // the quorum runs or has run; no KRaft controller has claimed
	Loading                  // a KRaft controller loads the metadata, or has failed to
	Migrated                 // a KRaft controller leads the cluster
	RolledBack               // no KRaft controller owns /controller any more: ZooKeeper-based controllers lead again
)

// Phase returns the phase of a migration to KRaft.
func (v *RoleView) Phase() Phase {
	switch m := v.KRaft; {
	case m == nil:
		return NotStarted
	case m.Empty:
		return EmptyZnode
	case m.ControllerID < 0:
		return Provisioned
	case m.Offset <= 0:
		return Loading
	case v.Controller != nil && v.Controller.KRaftEpoch > 0:
		return Migrated
	}
	return RolledBack
}

// ActiveMigration describes an active migration, "" if there is none.
func (v *RoleView) ActiveMigration() string {
	switch m := v.KRaft; v.Phase() {
	case Loading:
		return fmt.Sprintf("KRaft controller %d with epoch %d loads the metadata, or has failed to", m.ControllerID, m.ControllerEpoch)
	case Migrated:
		return fmt.Sprintf("KRaft controller %d with epoch %d", m.ControllerID, m.ControllerEpoch)
	}
	return ""
}

// Leftover describes a /migration znode that is not used any more, and how to remove it; empty if there is none. It does not affect
// the controller, but the next migration would fail.
func (v *RoleView) Leftover() (what, remedy string) {
	remedy = "before the next migration, stop the KRaft controllers and delete the znode: zookeeper-shell HOST:PORT delete /migration"
	switch m := v.KRaft; v.Phase() {
	case RolledBack: // /controller_epoch may be too low, too
		return fmt.Sprintf("/migration is left from a migration to KRaft that was rolled back (KRaft controller %d, epoch %d, offset %d)",
			m.ControllerID, m.ControllerEpoch, m.Offset), "before the next migration, stop the KRaft controllers and run `baton finish-rollback`"
	case EmptyZnode:
		return "/migration is empty and counts as absent; zookeeper-security-migration without --enable.path.check creates it", remedy
	}
	return "", ""
}

// MigrationText describes the phase of a migration to KRaft for operators; empty if there is none.
func (v *RoleView) MigrationText() string {
	if v.Migration != "" {
		return v.Migration
	}
	if v.Phase() == Provisioned {
		return "prepared, not begun"
	}
	what, remedy := v.Leftover()
	if what == "" {
		return ""
	}
	return what + "; " + remedy
}

// decodeMigration decodes the content that KRaft controllers write.
func decodeMigration(data []byte) (*Migration, error) {
	if len(bytes.TrimSpace(data)) == 0 {
		return &Migration{ControllerID: -1, ControllerEpoch: -1, MetadataEpoch: -1, Offset: -1, Empty: true}, nil
	}
	d := versioned(data, 0, 0)
	return decoded(d, &Migration{
		ControllerID:    d.number("kraft_controller_id"),
		ControllerEpoch: d.number("kraft_controller_epoch"),
		MetadataEpoch:   optional[int32](d, "kraft_metadata_epoch", kindInt, -1),
		Offset:          optional[int64](d, "kraft_metadata_offset", kindInt, -1),
	})
}

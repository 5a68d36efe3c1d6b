package znode

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"baton/internal/ordered"
	"baton/zkstore/jute"
)

// Registration is the content of /controller with the znode's metadata.
type Registration struct {
	BrokerID   int32
	KRaftEpoch int32      // kraftControllerEpoch, -1 if absent
	Baton      *BatonInfo // the key `baton`; nil if the controller is a broker
	Version    int32      // dataVersion of the znode
	Czxid      int64
	Owner      int64 // session that owns the ephemeral znode; 0 if it is persistent
	Claimed    time.Time
}

// BatonInfo is the key `baton` in /controller and the content of /baton/members/<id>.
type BatonInfo struct {
	Name    string `json:"name"`    // instance name
	Version string `json:"version"` // of the binary
}

// Member is a running Baton, a child of /baton/members.
type Member struct {
	ID int32
	BatonInfo
	Mode string // controller.mode
	Host string
	PID  int
	// Admin is the address of its admin endpoints for other Batons, host:port; empty if there is none.
	Admin string
	// AdminProtocol is https if Admin uses TLS, otherwise empty.
	AdminProtocol string
	// PublicKey verifies its requests to the admin endpoints of other Batons; empty for release 1.0.0.
	PublicKey string
	// Backup is its newest backup; the path is empty if it has none.
	Backup MemberBackup
	// Socket is the absolute path of its admin.socket; empty if there is none.
	Socket string
	// Endpoint is its address for brokers, host:port.
	Endpoint string
	// Listeners has the addresses that it gives to clients while it is active, as in advertised.listeners.
	Listeners string

	Reach *Reach // nil: unknown
	Owner int64  // session that owns the znode, as read
}

// MemberBackup describes a backup on a Baton's host. The other Batons remember it, because ZooKeeper is empty when they need to know.
type MemberBackup struct {
	Path       string    `json:"path"`
	ClusterID  string    `json:"clusterId"`
	Saved      time.Time `json:"saved"`
	Restored   time.Time `json:"restored,omitzero"`
	Zxid       int64     `json:"zxid"`
	Topics     int       `json:"topics"`
	Partitions int       `json:"partitions"`
	Incomplete bool      `json:"incomplete,omitempty"`
}

// Hold is the content of /baton/hold: no Baton claims while it exists.
type Hold struct {
	Who  string    `json:"who"`
	When time.Time `json:"when"`
	Why  string    `json:"why"`
}

// Handover is the content of /baton/handover. First it is the request of a successor. When the active controller has set Consent to
// its epoch, the successor may claim.
type Handover struct {
	From    int32     `json:"from"`
	To      int32     `json:"to"`
	When    time.Time `json:"when"`
	Consent int32     `json:"consent"` // the active controller's epoch; 0 before it consents
	// Moves is how often the role has moved in a row because of the connections between Batons and brokers; 0: an operator has moved it, or the
	// active Baton stops.
	Moves   int    `json:"moves,omitempty"`
	Why     string `json:"why,omitempty"` // the problem with the connections, if Moves is not 0
	Version int32  `json:"-"`
	// Ephemeral makes a request end with its session. Otherwise one that its Baton could not withdraw may move the role days later.
	Ephemeral bool `json:"-"`
}

// RoleView is everything that decides which controller is active and which may claim, as it was last read. An unreadable znode is in
// Bad, by its path, and forbids claiming.
type RoleView struct {
	Controller   *Registration // nil: there is no active controller
	Epoch        int32         // value of /controller_epoch; 0 if absent
	EpochVersion int32         // its dataVersion, -1 if absent
	Hold         *Hold
	Handover     *Handover
	// Migration describes an active migration to KRaft; empty if there is none.
	Migration string
	KRaft     *Migration // the content of /migration; nil: there is none
	Members   []Member
	Bad       map[string]string
	// Protection says why ACLs of znodes prevent Baton from leading the cluster: it could not write them, or the brokers could not write those
	// that it creates. Empty: nothing prevents it.
	Protection string
	// Remedy is what an operator can do about Protection. Empty: ProtectionFix.
	Remedy string
}

// ProtectionRemedy returns what an operator can do about Protection.
func (v *RoleView) ProtectionRemedy() string { return cmp.Or(v.Remedy, ProtectionFix) }

// HasPersistentController reports whether /controller belongs to no session, and so to no controller. That of KRaft is always persistent.
func (v *RoleView) HasPersistentController() bool {
	c := v.Controller
	return c != nil && c.Owner == 0 && c.KRaftEpoch <= 0 && c.Czxid != 0 // a znode that may not be read shows no owner
}

// ProtectionFix is what an operator can do about RoleView.Protection if Baton has no login for ZooKeeper.
const ProtectionFix = "give Baton the JAAS file of the brokers (java.security.auth.login.config) and their zookeeper.set.acl, or run `zookeeper-security-migration --zookeeper.acl unsecure --enable.path.check`; " +
	"without the last option, the tool creates an empty /migration, which a later migration to KRaft cannot read"

// RolePaths are the znodes of a RoleView, besides the children of /baton/members.
var RolePaths = []string{PathController, PathControllerEpoch, PathHold, PathHandover, PathMigration, PathBatonMembers}

// IsRolePath reports whether a change of the path changes the view.
func IsRolePath(path string) bool {
	return slices.Contains(RolePaths, path) || strings.HasPrefix(path, PathBatonMembers+"/")
}

// Add decodes a znode. An unreadable controller or hold still counts as one: nil would mean that there is none.
func (v *RoleView) Add(path string, n jute.Znode) {
	if !n.Exists {
		return
	}
	var err error
	switch path {
	case PathControllerEpoch:
		v.EpochVersion = n.Stat.Version
		v.Epoch, err = DecodeEpoch(n.Data)
	case PathController:
		if v.Controller, err = DecodeController(n.Data, n.Stat); err != nil {
			v.Controller = &Registration{BrokerID: -1, KRaftEpoch: -1, Version: n.Stat.Version, Czxid: n.Stat.Czxid, Owner: n.Stat.EphemeralOwner}
		}
	case PathHold:
		if v.Hold, err = decodeHold(n.Data); err != nil {
			v.Hold = &Hold{Why: "the content of " + PathHold + " is unreadable"}
		}
	case PathHandover:
		v.Handover, err = decodeHandover(n.Data, n.Stat.Version)
	case PathMigration:
		if v.KRaft, err = decodeMigration(n.Data); err == nil {
			v.KRaft.Version = n.Stat.Version
		}
	default:
		err = v.addMember(LastElement(path), n)
	}
	switch {
	case err == nil:
	case OwnRow(path) != nil:
		v.Bad[path] = (&unreadableError{path, cmp.Or(n.Refused, err)}).reason()
	default:
		v.Bad[path] = err.Error()
	}
}

func (v *RoleView) addMember(name string, n jute.Znode) error {
	m, err := DecodeMember(n.Data)
	if err != nil {
		return err
	}
	id, ok := ParseID(name)
	if !ok {
		return errors.New(NotABatonID(name))
	}
	m.ID, m.Owner = id, n.Stat.EphemeralOwner
	v.Members = append(v.Members, m)
	return nil
}

// HasAllMembers reports whether the registration of each Baton could be read.
func (v *RoleView) HasAllMembers() bool {
	return !slices.ContainsFunc(ordered.Keys(v.Bad), func(path string) bool {
		return path == PathBatonMembers || IsBelow(path, PathBatonMembers)
	})
}

func NotABatonID(name string) string {
	return "expected a Baton's id as the znode's name, found " + Excerpt([]byte(name))
}

// Takeover is the content of /baton/takeover: an operator has run `takeover` in this cluster. It stays when the role is handed back.
// Only its existence matters; older releases ignore it.
type Takeover struct {
	Who  string    `json:"who"`
	When time.Time `json:"when"`
	Why  string    `json:"why"`
}

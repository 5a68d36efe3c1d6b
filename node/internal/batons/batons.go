// Package batons knows how this Baton presents itself to brokers and to other Batons, where the others run, and how to reach them.
package batons

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"baton/admin"
	"baton/node/internal/process"
	"baton/node/internal/security"
	"baton/zkstore/znode"
)

// remembered is how long a Baton that is offline is remembered.
const remembered = 24 * time.Hour

// Batons is safe for concurrent use.
type Batons struct {
	env      process.Env
	security *security.Security
	key      *admin.Key

	// These are set before the process runs.
	adminAt string       // the address of the admin endpoints for other Batons, "" if they cannot connect
	peerTLS admin.Secure // connects to other Batons' admin endpoints over TLS; nil if those of this Baton do not use TLS

	mu      sync.Mutex
	ports   map[string]int // the port of each listener, once they are bound; the map is never changed
	seen    map[int32]Seen
	backup  znode.MemberBackup
	changed process.Signal // of seen
}

// Seen is a Baton that runs or has run. ZooKeeper forgets where it ran just when an operator needs to know.
type Seen struct {
	znode.Member
	Offline time.Time // since when it is offline; zero: it is running
}

// New returns a record that knows no other Baton yet.
func New(env process.Env, s *security.Security) *Batons {
	return &Batons{env: env, security: s, key: admin.NewKey(), seen: map[int32]Seen{}}
}

// Saw stores the running Batons.
func (bs *Batons) Saw(members []znode.Member, now time.Time) {
	defer bs.changed.Notify()
	bs.mu.Lock()
	defer bs.mu.Unlock()
	for id, b := range bs.seen {
		b.Offline = cmp.Or(b.Offline, now)
		bs.seen[id] = b
	}
	for _, m := range members {
		bs.seen[m.ID] = Seen{Member: m}
	}
}

// All returns the Batons that run or have run recently, by id.
func (bs *Batons) All(now time.Time) []Seen {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	maps.DeleteFunc(bs.seen, func(_ int32, b Seen) bool { return !b.Offline.IsZero() && now.Sub(b.Offline) > remembered })
	return slices.SortedFunc(maps.Values(bs.seen), func(a, b Seen) int { return cmp.Compare(a.ID, b.ID) })
}

// Label names a Baton for operators.
func Label(m znode.Member) string { return fmt.Sprintf("Baton %d (%s)", m.ID, m.Name) }

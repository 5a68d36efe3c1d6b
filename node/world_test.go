package node

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"baton/cluster"
	"baton/internal/auth/acl"
	"baton/node/internal/liveness"
	"baton/zkstore"
)

// world simulates the controller znodes for several nodes. It checks the conditions of zkstore's transactions.
type world struct {
	mu       sync.Mutex
	view     zkstore.RoleView
	changed  chan struct{}
	down     bool // ZooKeeper is offline
	sessions int64
	claims   int
	gaps     int            // how often there was no controller
	during   func()         // runs once in the middle of the next claim
	offering func()         // runs before each offer of a handover is written
	fail     map[string]int // operation → how often it will fail
	load     func(context.Context) error
	loads    int
	asBroker []int32 // Batons in /brokers/ids
	looks    int     // for expired tokens

	takeover *zkstore.Takeover // an operator has run `takeover`
	returns  zkstore.Returns
	losses   zkstore.Losses

	taken   error          // a broker has the id
	dead    map[int64]bool // sessions whose process was killed
	brokers []cluster.Broker
	configs map[int32]map[string]string // the settings of the brokers; a missing one does not reply
	// refusing are the pairs of a Baton and a broker that it cannot work with.
	refusing map[[2]int32]failure
	unfit    error // the result of Survey

	acls     []acl.Znode // all there are
	aclErr   error       // the result of WatchACLs
	aclReads int
	// aclsReading is what the last WatchACLs was given.
	aclsReading func(bool)
}

func newWorld() *world {
	return &world{changed: make(chan struct{}), fail: map[string]int{}, dead: map[int64]bool{}, configs: map[int32]map[string]string{},
		view: zkstore.RoleView{Epoch: 5, EpochVersion: 5, Bad: map[string]string{}}}
}

// failure is the result of a test that fails.
type failure struct {
	sign liveness.Sign
	error
}

var errTest = errors.New("for the test")

// change changes the world and notifies all watches.
func (w *world) change(f func(v *zkstore.RoleView)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.view.Controller
	f(&w.view)
	if before != nil && w.view.Controller == nil {
		w.gaps++
	}
	close(w.changed)
	w.changed = make(chan struct{})
}

func (w *world) now() zkstore.RoleView {
	w.mu.Lock()
	defer w.mu.Unlock()
	v := w.view
	v.Members, v.Bad = slices.Clone(v.Members), maps.Clone(v.Bad)
	return v
}

func (w *world) setDown(on bool) {
	w.mu.Lock()
	w.down = on
	w.mu.Unlock()
	w.change(func(*zkstore.RoleView) {})
}

// failing makes an operation fail a number of times.
func (w *world) failing(op string, times int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fail[op] = times
}

// gapCount returns how often /controller was deleted.
func (w *world) gapCount() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.gaps
}

func (w *world) claimed() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.claims
}

// brokerClaims makes a broker the controller, with the next epoch.
func (w *world) brokerClaims(id int32) {
	w.change(func(v *zkstore.RoleView) {
		v.Controller = &zkstore.Registration{BrokerID: id, KRaftEpoch: -1, Owner: 77}
		v.Epoch, v.EpochVersion = v.Epoch+1, v.EpochVersion+1
	})
}

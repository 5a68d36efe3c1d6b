package node

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"baton/internal/auth/acl"
	"baton/testbed/kit/bubble"
	"baton/testbed/kit/testcluster"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
	"baton/zkstore"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
	"go.uber.org/zap"
)

const zooKeeperHost, toolHost = "10.0.9.1", "10.0.8.1"

// world is an embedded ZooKeeper in fake time, for the campaigns of several nodes. Its brokers are only znodes: the test registers them,
// makes them the controller, and chooses their replies.
type world struct {
	t      *testing.T
	net    *simbroker.Memory
	server *simzk.Server
	conn   *zk.Conn         // writes znodes as brokers and tools do
	store  *zkstore.Session // reads and writes Baton's znodes
	hosts  []string         // of the nodes
	hooks

	claims atomic.Int32 // how often a Baton has created /controller
	gaps   atomic.Int32 // how often a transaction has left no /controller

	mu      sync.Mutex
	configs map[int32]map[string]string // the settings of the brokers; a missing one does not reply
	// rejected is the Baton whose logins all brokers reject, 0 if there is none.
	rejected int32
}

// inWorld runs a test in a cluster at controller epoch 5. Then the broker becomes the controller, unless it is 0.
func inWorld(t *testing.T, broker int32, test func(*testing.T, *world)) {
	inWorldWith(t, "", broker, test)
}

// inWorldWith is inWorld with a ZooKeeper that keeps its data in a file.
func inWorldWith(t *testing.T, file string, broker int32, test func(*testing.T, *world)) {
	bubble.Test(t, func(t *testing.T) {
		w := &world{t: t, net: simbroker.NewMemory()}
		w.startZooKeeper(file)
		w.conn = testcluster.ConnectInFakeTime(t, w.net, zooKeeperHost, toolHost)
		var err error
		w.store, err = zkstore.Connect(context.Background(), zkstore.Config{Servers: []string{zooKeeperHost + ":2181"},
			SessionTimeout: longSession, Log: zap.NewNop(), Dialer: simbroker.ZooKeeperDialer(w.net.Host(toolHost))})
		w.must(err)
		t.Cleanup(w.store.Close)
		w.put("/cluster/id", `{"version":"1","id":"c"}`)
		w.put("/controller_epoch", "5")
		if broker != 0 {
			w.brokerClaims(broker)
		}
		test(t, w)
	})
}

// longSession is the session time-out of clients that should rarely renew their lease, because a test lets hours pass.
const longSession = 10 * time.Minute

func (w *world) startZooKeeper(file string) {
	w.server = testcluster.ServeOnHost(w.t, w.net, zooKeeperHost,
		simzk.Options{TickTime: time.Second, MaxSession: longSession, SnapshotFile: file, OnTxn: w.count})
}

// count notes what a transaction does to /controller.
func (w *world) count(x *simzk.Txn) {
	vacant := false
	for _, c := range x.Changes {
		if c.Path != "/controller" {
			continue
		}
		if vacant = c.Op == jute.OpDelete; c.Op == jute.OpCreate && strings.Contains(string(c.Data), `"baton"`) {
			w.claims.Add(1)
		}
	}
	if vacant {
		w.gaps.Add(1)
	}
}

func (w *world) claimed() int  { return int(w.claims.Load()) }
func (w *world) gapCount() int { return int(w.gaps.Load()) }

// must may be called from any goroutine.
func (w *world) must(err error) {
	if w.t.Helper(); err != nil {
		w.t.Error(err)
	}
}

func (w *world) now() znode.RoleView {
	v, err := w.store.Role.ReadRole(context.Background())
	w.must(err)
	return v
}

// setDown cuts all nodes off from ZooKeeper, or ends that. Their sessions expire after their time-outs.
func (w *world) setDown(down bool) {
	for _, host := range w.hosts {
		if down {
			w.net.Cut(host, zooKeeperHost)
		} else {
			w.net.Heal(host, zooKeeperHost)
		}
	}
}

// suspend makes ZooKeeper serve no request of a node until resume is called. The node still gets its watch events.
func (w *world) suspend(a *actor) (resume func()) {
	return w.server.Inject(simzk.Fault{Session: a.session().ID(), Do: simzk.Hold}).Remove
}

func (w *world) expire(a *actor) { w.server.Expire(a.session().ID()) }

var openACL = zk.WorldACL(zk.PermAll)

func (w *world) put(path, data string) { testcluster.Put(w.t, w.conn, path, data) }

func (w *world) get(path string) string {
	data, _, err := w.conn.Get(path)
	w.must(err)
	return string(data)
}

func (w *world) remove(path string) { w.must(w.conn.Delete(path, -1)) }

// setReadable allows or forbids all clients to read a znode.
func (w *world) setReadable(path string, readable bool) {
	allowed := openACL
	if !readable {
		allowed = zk.WorldACL(zk.PermAll &^ zk.PermRead)
	}
	_, err := w.conn.SetACL(path, allowed, -1)
	w.must(err)
}

// replace creates an ephemeral znode instead of the one that may exist, in one transaction with more operations.
func (w *world) replace(path, data string, more ...any) {
	exists, _, err := w.conn.Exists(path)
	if exists {
		more = append(more, &zk.DeleteRequest{Path: path, Version: -1})
	}
	_, multiErr := w.conn.Multi(append(more, &zk.CreateRequest{Path: path, Data: []byte(data), Acl: openACL, Flags: zk.FlagEphemeral})...)
	w.must(errors.Join(err, multiErr))
}

// brokerClaims makes a broker the controller, with the next epoch.
func (w *world) brokerClaims(id int32) {
	w.replace("/controller", fmt.Sprintf(`{"version":1,"brokerid":%d,"timestamp":"0"}`, id),
		&zk.SetDataRequest{Path: "/controller_epoch", Data: []byte(strconv.Itoa(int(w.now().Epoch) + 1)), Version: -1})
}

func (w *world) putHold(who string) {
	w.must(w.store.Role.PutHold(context.Background(), znode.Hold{Who: who}))
}

// idleMember is the id of a Baton that registers, but never claims.
const idleMember = 9

func (w *world) startIdleMember() {
	w.replace(fmt.Sprint("/baton/members/", idleMember), `{"name":"idle"}`)
}
func (w *world) stopIdleMember() { w.remove(fmt.Sprint("/baton/members/", idleMember)) }

// register starts brokers. Those that are online restart, and so get a higher broker epoch.
func (w *world) register(ids ...int32) {
	for _, id := range ids {
		w.registerListener(id, "PLAINTEXT", "PLAINTEXT")
	}
}

// registerListener is register for a broker with another listener.
func (w *world) registerListener(id int32, listener, protocol string) {
	if exists, _, _ := w.conn.Exists("/brokers/ids"); !exists { // put reports an error of the connection
		w.put("/brokers/ids", "")
	}
	w.replace(fmt.Sprint("/brokers/ids/", id), fmt.Sprintf(
		`{"version":4,"endpoints":["%[1]s://broker-%[2]d:9092"],"listener_security_protocol_map":{"%[1]s":"%[3]s"}}`, listener, id, protocol))
}

func (w *world) unregister(id int32) { w.remove(fmt.Sprint("/brokers/ids/", id)) }

// configure sets the replies of all brokers to a request for their settings. A node asks once for each registration, until it has a reply.
func (w *world) configure(configs map[int32]map[string]string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.configs = configs
}

// startTwo starts or restarts the brokers 1 and 2 with their settings.
func (w *world) startTwo(configs map[int32]map[string]string) {
	w.configure(configs)
	w.register(1, 2)
}

// reject makes all brokers reject the logins of one Baton, and accept those of the others.
func (w *world) reject(baton int32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rejected = baton
}

var topicACLs = acl.Directory(acl.Literal, acl.Topic)

// putACL writes the ACLs of a topic as Kafka's authorizer does. Without data, it deletes them.
func (w *world) putACL(topic, data string) {
	if data == "" {
		w.remove(topicACLs + "/" + topic)
	} else {
		w.put(topicACLs+"/"+topic, data)
	}
	w.notifyACLs("Topic:" + topic)
}

func (w *world) notifyACLs(change string) {
	if exists, _, _ := w.conn.Exists(acl.LiteralChanges); !exists { // put reports an error of the connection
		w.put(acl.LiteralChanges, "")
	}
	_, err := w.conn.Create(acl.LiteralChanges+"/acl_changes_", []byte(change), zk.FlagSequence, openACL)
	w.must(err)
}

// setACLsReadable allows or forbids listing the ACLs of topics. An invalid notification then makes the nodes read all ACLs again.
func (w *world) setACLsReadable(readable bool) {
	w.put(topicACLs, "")
	w.setReadable(topicACLs, readable)
	w.notifyACLs("invalid")
}

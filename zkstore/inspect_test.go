package zkstore

import (
	"errors"
	"fmt"
	"math"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/epoch"
	"baton/internal/ordered"
	"baton/partition"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

// The reads without a claim tell a znode that is missing from one that is invalid.
func TestMissingAndInvalidZnodes(t *testing.T) {
	for _, c := range []struct{ operation, path, data, result, err string }{
		{"ReadClusterID", znode.PathClusterID, "", "", ""},
		{"ReadClusterID", znode.PathClusterID, "{}", "", "/cluster/id: expected"},
		{"ReadClusterID", znode.PathClusterID, `{"id":"a","id":7}`, "", "/cluster/id: expected"},
		{"ReadFeatures", znode.PathFeature, "", "0 false", ""},
		{"ReadFeatures", znode.PathFeature, `{"version":1,"status":0}`, "1 false", ""},
		{"ReadFeatures", znode.PathFeature, "{", "0 false", "/feature: expected"},
		{"HighestMinISR", znode.TopicConfigPath("t"), "{", "2", ""},
		{"Scram", alicePath, "", "", ""},
		{"Scram", alicePath, "{", "", "alice: expected"},
		{"ReadConsumerQuota", alicePath, configJSON(`"consumer_byte_rate":"x"`), "{ 0 false}",
			"alice: expected consumer_byte_rate to be a number"},
		{"OutOfSync", znode.TopicPath("t"), "{", "false", ""},
		{"OutOfSync", znode.TopicPath("t"), topicText("3", "1"), "false", ""},
		{"OutOfSync", znode.StatePath(pid(0)), "", "false", ""},
		{"OutOfSync", znode.StatePath(pid(0)), stateText(1), "false", ""},
		{"Survey", znode.StatePath(pid(0)), strings.Replace(stateText(1), ":7", text(":", int32(epoch.MaxController)), 1), "", ""},
		{"Survey", znode.StatePath(pid(0)), strings.Replace(stateText(1), ":7", ":2147483647", 1), "",
			stateOfT0 + " has controller epoch 2147483647"},
		{"VerifyFence", znode.PathController, "", "", "it does not exist"},
		{"VerifyFence", znode.PathControllerEpoch, "", "", epoch.ErrFenced.Error()},
	} {
		tr, st := smallCluster(t)
		if tr.put(c.path, c.data); c.data == "" {
			delete(tr.nodes, c.path)
		}
		result, err := readOperations[c.operation].run(t.Context(), st)
		if checkBad(t, c.operation+" "+c.data, err, c.err); result != c.result {
			t.Errorf("%s %s: %q, want %q", c.operation, c.data, result, c.result)
		}
	}
}

// A read that an ACL forbids is no error where the znode can be reported or left out.
func TestForbiddenZnodesOfKafka(t *testing.T) {
	tr, st := smallCluster(t)
	tr.unreadable = map[string]error{}
	for _, path := range []string{znode.PathBrokerIDs + "/1", znode.PathBrokerDefaults, znode.TopicConfigPath("t"), znode.StatePath(pid(0)),
		znode.PathReassign,
		znode.PathFeature} {
		tr.unreadable[path] = zk.ErrNoAuth
	}
	f, err := st.s.Reader.ReadFacts(t.Context(), FactsWanted{Topics: []string{"t"}, States: []partition.ID{pid(0)}})
	if err != nil || f.Defaults.Bad == "" || f.Topics[0].Bad == "" || len(f.Registered) != 1 || !f.States[0].IsZero() {
		t.Errorf("%+v, %v", f, err)
	}
	c, err := st.Load(t.Context())
	if err != nil || text(c.BadIDs, c.Defaults.Age, c.Reassigning.Exists) != "[1] 0 false" || c.Defaults.Bad == "" || c.States[0].Bad == "" {
		t.Errorf("%+v, %v", c, err)
	}
	if result, err := writeOperations["EnableFeatures"].run(t.Context(), st); err != nil || result != "get /feature: zk: not authenticated" {
		t.Errorf("%q, %v", result, err)
	}
}

func TestChroot(t *testing.T) {
	addr, chroot := servertest.Shared(t)
	for chroot, want := range map[string]bool{chroot: false, "/": true} {
		s, err := Connect(t.Context(), Config{Servers: []string{addr}, Chroot: chroot})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		if has, err := s.Reader.HasRoot(t.Context()); has != want || err != nil || s.tree.Abs("/a") != path.Join(chroot, "a") {
			t.Errorf("%s exists: %t, %v", chroot, has, err)
		}
		if s.Timeout() != 18*time.Second {
			t.Errorf("the default session timeout is %v, not that of Kafka", s.Timeout())
		}
	}
}

func TestLoginIsPrintedWithoutItsPassword(t *testing.T) {
	l := Login{User: "kafka", Password: "secret"}
	if got := fmt.Sprintf("%v %#v %s %v", l, l, znode.MustJSON(l), client.Login(l)); got != `kafka kafka {"User":"kafka","Context":""} kafka` {
		t.Error(got)
	}
}

// A request waits for an earlier one, and returns the states when the controller has deleted it.
func TestElectPreferred(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr, st := smallCluster(t)
		var requests []string
		go func() {
			for range 2 {
				time.Sleep(time.Second)
				tr.change(func() {
					requests = append(requests, string(tr.nodes[znode.PathPreferred].data))
					delete(tr.nodes, znode.PathPreferred)
				})
			}
		}()
		states, err := st.s.ElectPreferred(t.Context(), []partition.ID{pid(1), pid(0)})
		want := `{"partitions":[{"partition":1,"topic":"t"},{"partition":0,"topic":"t"}],"version":1}`
		if err != nil || len(requests) != 2 || requests[1] != want || states[0].Exists || states[1].State.Leader != 3 {
			t.Errorf("%+v after %q, %v", states, requests, err)
		}
		if _, err := st.s.ElectPreferred(t.Context(), make([]partition.ID, znode.MaxSize/20)); !errors.Is(err, errTooLarge) {
			t.Errorf("too many partitions: %v", err)
		}
		st.s.Close()
		if _, err := st.s.ElectPreferred(t.Context(), nil); !errors.Is(err, ErrSession) {
			t.Errorf("without a session: %v", err)
		}
	})
}

// No claim leaves the next controller without a higher epoch, and the first one of a cluster yields to a broker that is faster.
func TestClaimsThatAreNotSent(t *testing.T) {
	for want, c := range map[string]Claim{
		"has reached the largest value":  {EpochValue: math.MaxInt32},
		"too close to the largest value": {Above: epoch.MaxController + 1},
		"/controller_epoch was created":  {EpochVersion: -1},
	} {
		_, st := newTree(t, Config{}, znode.PathBaton)
		_, err := st.s.Role.Claim(t.Context(), c)
		checkBad(t, want, err, want)
	}
}

// After a lost reply, a claim counts only if /controller is of this session and has its id, and the epoch is the one that it has written.
func TestClaimIsReadBackExactly(t *testing.T) {
	for name, change := range map[string]func(*tree){
		"another session": func(tr *tree) { tr.nodes[znode.PathController].stat.EphemeralOwner++ },
		"another id":      func(tr *tree) { tr.nodes[znode.PathController].data = znode.EncodeController(1, info, time.Time{}) },
		"garbage":         func(tr *tree) { tr.nodes[znode.PathController].data = nil },
		"another epoch":   func(tr *tree) { tr.nodes[znode.PathControllerEpoch].data = []byte("10") },
	} {
		for _, operation := range []string{"Claim", "Raise"} {
			tr, st := smallCluster(t)
			tr.lose = func(int) string { return "after" }
			tr.fail = func(jute.Op, string) error {
				if len(tr.multis) > 0 {
					tr.fail = nil
					change(tr)
				}
				return nil
			}
			_, err := writeOperations[operation].run(t.Context(), st)
			if accepted := operation == "Raise" && (name == "another id" || name == "garbage"); (err == nil) != accepted {
				t.Errorf("%s, %s: %v", operation, name, err)
			}
		}
	}
}

func TestMembersAreSortedAndChecked(t *testing.T) {
	tr, st := smallCluster(t)
	for _, name := range []string{"30", "4", "x"} {
		tr.put(znode.ChildPath(znode.PathBatonMembers, name), string(znode.EncodeMember(member(name)))).stat.EphemeralOwner = 9
	}
	tr.put(znode.PathHold, "{")
	tr.put(znode.PathMigration, "")
	tr.put(znode.PathMigration, "")
	v, err := st.s.Role.ReadRole(t.Context())
	got := convert.All(v.Members, func(m znode.Member) string { return text(m.ID, m.Name, m.Owner) })
	if err != nil || text(got, ordered.Keys(v.Bad)) != "[4 4 9 30 30 9 2000001 one 7] [/baton/hold /baton/members/x]" || v.Hold == nil ||
		v.KRaft.Version != 1 || !v.Controller.Claimed.Equal(time.Time{}) || v.Controller.Baton == nil {
		t.Errorf("%+v, %v", v, err)
	}
}

// /baton/hosts begins again when brokers have had too many ids.
func TestHostsAreLimited(t *testing.T) {
	_, st := newTree(t, Config{}, znode.PathBaton)
	many := map[int32]znode.Host{}
	for id := range int32(maxHosts) {
		many[id] = znode.Host{}
	}
	for i, add := range []map[int32]znode.Host{many, {-1: {}}, {-2: {}}} {
		err := st.s.Records.AddHosts(t.Context(), add)
		if got, _ := st.s.Records.ReadHosts(t.Context()); err != nil || len(got) != []int{maxHosts, maxHosts + 1, 1}[i] {
			t.Errorf("step %d: %d hosts, %v", i, len(got), err)
		}
	}
}

func TestReadClusterHasTheBrokersThatItsStatesName(t *testing.T) {
	tr, st := newTree(t, Config{}, znode.PathBrokerIDs, znode.PathTopics)
	var lists []string
	tr.fail = func(_ jute.Op, path string) error {
		if path == znode.PathBrokerIDs || path == znode.PathTopics {
			lists = append(lists, path)
		}
		return nil
	}
	if _, err := st.s.ReadCluster(t.Context(), nil); err != nil || len(lists) < 2 || lists[len(lists)-1] != znode.PathBrokerIDs {
		t.Errorf("read in the order %v: %v", lists, err)
	}
}

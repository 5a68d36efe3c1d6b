package zkstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/cluster"
	"baton/cluster/crashloop"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/partition"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

// These tests run each operation of a session once without a fault, and then with a fault at each of its requests.

func configJSON(settings string) string { return `{"version":1,"config":{` + settings + `}}` }

// smallCluster has some of everything, and a claim of this session. Topic t has the partitions 0 and 1, of which only 0 has a state.
func smallCluster(t *testing.T) (*tree, *Store) {
	t.Helper()
	tr, st := newTree(t, Config{InFlight: 1},
		append([]string{znode.StatePath(pid(0)), znode.MarkerPath("t"), znode.PathClusterID, znode.PathTokens, znode.PathTokenChanges},
			access.PersistentPaths...)...)
	tr.put(znode.PathController, string(znode.EncodeController(2000001, info, time.Time{}))).stat.EphemeralOwner = treeSession
	tr.put(znode.PathBatonMembers+"/2000001", string(znode.EncodeMember(member("one")))).stat.EphemeralOwner = treeSession
	tr.put(znode.PathBrokerIDs+"/2000001", `{"baton":{}}`).stat.EphemeralOwner = treeSession
	tr.put(znode.TopicPath("t"), topicText("3,1", "1,3")).stat.NumChildren = 1
	for _, z := range [][2]string{
		{znode.PathBatonIDs + "/2000001", string(znode.EncodeID(info))},
		{znode.PathBrokerIDs + "/1", brokerJSON},
		{znode.PathBrokerDefaults, configJSON(`"min.insync.replicas":"2","unclean.leader.election.enable":"true"`)},
		{znode.TopicConfigPath("t"), configJSON(`"min.insync.replicas":"3"`)},
		{alicePath, configJSON(`"SCRAM-SHA-256":"salt","consumer_byte_rate":"9","controller_mutation_rate":"2"`)},
		{znode.PathReassign, `{"version":1,"partitions":[{"topic":"t","partition":1,"replicas":[1]}]}`},
		{znode.PathPreferred, `{"version":1,"partitions":[{"topic":"t","partition":0}]}`},
		{znode.PathLogDirEvents + "/e1", `{"version":1,"broker":1,"event":1}`},
		{znode.PathISRChanges + "/c1", `{"version":1,"partitions":[{"topic":"t","partition":0}]}`},
		{znode.PathClusterID, `{"version":"1","id":"abc"}`},
		{znode.PathFeature, `{"version":1,"status":1,"features":{}}`},
		{znode.PathHandover, string(znode.MustJSON(znode.Handover{From: 2000001, To: 2000002}))},
		{znode.PathDrained, string(znode.EncodeDrained([]api.DrainedBroker{{ID: 3, PerSecond: 1}}))},
		{znode.PathBrokers, string(znode.EncodeBrokerHistory(api.BrokerHistory{ControllerEpoch: 4}))},
		{znode.PathHosts, `{"version":1,"data":{"3":{"host":"h3"}}}`},
		{znode.PathReturns, `{"version":1,"data":{"count":2}}`},
		{znode.PathLosses, `{"version":2}`},
	} {
		tr.put(z[0], z[1])
	}
	return tr, st
}

// An operation returns its result as text. changes are the znodes that it creates (+), writes (~) and deletes (-).
type operation struct {
	run             func(context.Context, *Store) (string, error)
	result, changes string
}

func text(values ...any) string { return strings.TrimSpace(fmt.Sprintln(values...)) }

func pathsOf(bad []api.Bad) []string {
	return convert.All(bad, func(b api.Bad) string { return b.Path })
}

func describeClaimed(c *api.Claimed, err error) (string, error) {
	if err != nil {
		return "", err
	}
	return text("brokers", len(c.Brokers), "topics", len(c.Topics), "states", len(c.States), "Batons", c.Batons, "deleting", c.Deleting,
		"min", *c.Defaults.MinISR, "reassigning", len(c.Reassigning.Items), "drained", len(c.Drained), "history", c.History != nil,
		"bad", pathsOf(c.BadOwn)), nil
}

var readOperations = map[string]operation{
	"Load": {result: "brokers 1 topics 1 states 1 Batons [2000001] deleting [t] min 2 reassigning 1 drained 1 history true bad []",
		changes: "+/baton/registrations",
		run:     func(ctx context.Context, st *Store) (string, error) { return describeClaimed(st.Load(ctx)) }},
	"ReadCluster": {result: "brokers 1 topics 1 states 1 Batons [2000001] deleting [t] min 2 reassigning 0 drained 1 history false " +
		"bad [/baton/losses]",
		run: func(ctx context.Context, st *Store) (string, error) {
			return describeClaimed(st.s.ReadCluster(ctx, nil))
		}},
	"ReadCluster of another topic": {result: "brokers 1 topics 0 states 0 Batons [2000001] deleting [t] min 2 reassigning 0 drained 0 " +
		"history false bad []",
		run: func(ctx context.Context, st *Store) (string, error) {
			return describeClaimed(st.s.ReadCluster(ctx, []string{"u"}))
		}},
	"the first step of Run": {result: "BrokersChanged DefaultsChanged TopicConfigRead PreferredRequested WorkChanged BatonsChanged " +
		"LogDirFailed ISRChanged BatonsChanged TopicsChanged QuotasChanged",
		run: func(ctx context.Context, st *Store) (string, error) {
			var kinds []string
			r := newRunner(st, func(ev api.Event) { kinds = append(kinds, reflect.TypeOf(ev).Name()) })
			st.event(client.Event{Type: client.Reconnected})
			st.RereadBrokers()
			st.WatchTopicConfig("t")
			err := r.step(ctx, st.takePending())
			if err == nil {
				err = r.readQuotas(ctx) // the step has listed the users
			}
			return strings.Join(kinds, " "), err
		}},
	"VerifyFence": {run: func(ctx context.Context, st *Store) (string, error) { return "", st.VerifyFence(ctx) }},
	"Survey":      {run: func(ctx context.Context, st *Store) (string, error) { return "", st.s.survey(ctx) }},
	"ReadRole": {result: "5 0 1 true true 0", run: func(ctx context.Context, st *Store) (string, error) {
		v, err := st.s.Role.ReadRole(ctx)
		return text(v.Epoch, v.EpochVersion, len(v.Members), v.Controller != nil, v.Handover != nil, len(v.Bad)), err
	}},
	"ReadTopics": {result: "1 1", run: func(ctx context.Context, st *Store) (string, error) {
		topics, states, err := st.s.ReadTopics(ctx)
		return text(len(topics), len(states)), err
	}},
	"ReadFacts": {result: "true true 2 1", run: func(ctx context.Context, st *Store) (string, error) {
		f, err := st.s.Reader.ReadFacts(ctx, FactsWanted{Topics: []string{"t"}, States: []partition.ID{pid(0)}})
		return text(f.Defaults.Unclean != nil, f.Topics[0].MinISR != nil, len(f.Registered), len(f.States)), err
	}},
	"ReadMigrationFacts": {result: "{[] [/admin/reassign_partitions /admin/preferred_replica_election] [] <nil>  {map[] map[]}}",
		run: func(ctx context.Context, st *Store) (string, error) { return described(st.s.ReadMigrationFacts(ctx)) }},
	"ReadFeatures": {result: "0 true", run: func(ctx context.Context, st *Store) (string, error) {
		version, enabled, err := st.s.Reader.ReadFeatures(ctx)
		return text(version, enabled), err
	}},
	"HighestMinISR": {result: "3", run: func(ctx context.Context, st *Store) (string, error) {
		return described(st.s.Configs.HighestMinISR(ctx))
	}},
	"ReadClusterID": {result: "abc", run: func(ctx context.Context, st *Store) (string, error) { return st.s.Reader.ReadClusterID(ctx) }},
	"ReadHosts": {result: "map[3:{h3   []}]", run: func(ctx context.Context, st *Store) (string,
		error) {
		return described(st.s.Records.ReadHosts(ctx))
	}},
	"ReadReturns": {result: "2", run: func(ctx context.Context, st *Store) (string, error) {
		r, err := st.s.Records.ReadReturns(ctx)
		return text(r.Count), err
	}},
	"Scram": {result: "salt", run: func(ctx context.Context, st *Store) (string, error) {
		return st.s.Configs.Scram(ctx, "SCRAM-SHA-256", "alice")
	}},
	"ReadConsumerQuota": {result: "{/config/users/alice 9 true}",
		run: func(ctx context.Context, st *Store) (string, error) {
			return described(st.s.Configs.ReadConsumerQuota(ctx, "alice", "c"))
		}},
	"OutOfSync": {result: "true",
		run: func(ctx context.Context, st *Store) (string, error) {
			return described(st.s.Reader.OutOfSync(ctx, znode.Replica{Topic: "t", Partition: 0, Broker: 1}))
		}},
}

func described[T any](v T, err error) (string, error) { return text(v), err }

// doing is an operation without a result.
func doing(changes string, run func(context.Context, *Store) error) operation {
	return operation{changes: changes, run: func(ctx context.Context, st *Store) (string, error) { return "", run(ctx, st) }}
}

// committing is a write of the planner. Its result is "applied" with the version, or "conflict".
func committing(w api.WriteBody, result, changes string) operation {
	return operation{result: result, changes: changes, run: func(ctx context.Context, st *Store) (got string, err error) {
		err = st.Commit(ctx, []api.Write{{Body: w}}, func(rs []api.Result) {
			got += map[api.Outcome]string{api.Applied: text("applied", rs[0].Version), api.Conflict: "conflict",
				api.Failed: rs[0].Reason}[rs[0].Outcome]
		})
		return got, err
	}}
}

func oneReplica(broker int32) []api.PartitionRead {
	return []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{broker}}}}
}

const stateOfT0, stateOfT1 = "/brokers/topics/t/partitions/0/state", "/brokers/topics/t/partitions/1/state"

var writeOperations = map[string]operation{
	"Claim": {result: "{9 1}", changes: "-/baton/handover +/controller ~/controller_epoch",
		run: func(ctx context.Context, st *Store) (string, error) {
			f, err := st.s.Role.Claim(ctx, Claim{ID: 2000002, Info: info, Replace: &znode.Registration{}, EpochValue: 5, Above: 8, Handover: true})
			return fmt.Sprintf("{%d %d}", f.Epoch, f.Version), err
		}},
	"Raise": {result: "{9 1}", changes: "~/controller_epoch", run: func(ctx context.Context, st *Store) (string, error) {
		f, err := st.Raise(ctx, 9)
		return fmt.Sprintf("{%d %d}", f.Epoch, f.Version), err
	}},
	"Release": doing("-/controller", func(ctx context.Context, st *Store) error { return st.s.Role.Release(ctx, st.fence) }),
	"PutHold": doing("+/baton/hold", func(ctx context.Context, st *Store) error { return st.s.Role.PutHold(ctx, znode.Hold{}) }),
	"PutHandover": doing("~/baton/handover", func(ctx context.Context, st *Store) error {
		return st.s.Role.PutHandover(ctx, znode.Handover{To: 3})
	}),
	"ClearHandover": doing("-/baton/handover", func(ctx context.Context, st *Store) error { return st.s.Role.ClearHandover(ctx) }),
	"RecordTakeover": doing("+/baton/takeover", func(ctx context.Context, st *Store) error {
		return st.s.Records.RecordTakeover(ctx, znode.Takeover{})
	}),
	"PutHandoverConsent": doing("~/baton/handover",
		func(ctx context.Context, st *Store) error {
			return st.s.Role.PutHandoverConsent(ctx, st.fence, znode.Handover{Consent: 5})
		}),
	"OfferHandover": doing("~/baton/handover",
		func(ctx context.Context, st *Store) error {
			return st.s.Role.OfferHandover(ctx, st.fence, znode.Handover{Consent: 5})
		}),
	"PutMember": doing("~/baton/members/2000001",
		func(ctx context.Context, st *Store) error { return st.s.Batons.PutMember(ctx, member("two")) }),
	"PutMember without a change": doing("", func(ctx context.Context, st *Store) error { return st.s.Batons.PutMember(ctx, member("one")) }),
	"PutMember of another id": doing("", func(ctx context.Context, st *Store) error {
		return st.s.Batons.PutMember(ctx, znode.Member{ID: 5})
	}),
	"RegisterBroker": doing("+/brokers/ids/2000002",
		func(ctx context.Context, st *Store) error {
			return st.s.Role.RegisterBroker(ctx, st.fence, cluster.Broker{ID: 2000002}, info)
		}),
	"UnregisterBroker": doing("-/brokers/ids/2000001",
		func(ctx context.Context, st *Store) error { return st.s.Role.UnregisterBroker(ctx, 2000001) }),
	"AddCrashes": doing("+/baton/crashes", func(ctx context.Context, st *Store) error {
		return st.s.Records.AddCrashes(ctx, crashloop.Log{{Broker: 1, At: time.Now().Truncate(time.Hour).Add(time.Hour / 2)}})
	}),
	"AddHosts": doing("~/baton/hosts", func(ctx context.Context, st *Store) error {
		return st.s.Records.AddHosts(ctx,
			map[int32]znode.Host{1: {}})
	}),
	"AddHosts without a change": doing("",
		func(ctx context.Context, st *Store) error {
			return st.s.Records.AddHosts(ctx, map[int32]znode.Host{3: {Name: "h3"}})
		}),
	"a new id": doing("+/baton/ids/2000002", func(ctx context.Context, st *Store) error {
		return st.s.Batons.reviewIDs(ctx, &znode.Member{ID: 2000002})
	}),

	"SetState":                  committing(api.SetState{ID: pid(0), State: stateOf(1, 0, 1)}, "applied 1", "~"+stateOfT0),
	"SetState, a wrong version": committing(api.SetState{ID: pid(0), State: stateOf(3, 5, 3)}, "conflict", ""),
	"SetState, no znode":        committing(api.SetState{ID: pid(1), State: stateOf(1, 0, 1)}, "conflict", ""),
	"CreateState": committing(api.CreateState{ID: pid(1), State: stateOf(1, 0, 1)}, "applied 0",
		"+"+znode.ParentOf(stateOfT1)+" +"+stateOfT1),
	"CreateState, it exists": committing(api.CreateState{ID: pid(0), State: stateOf(1, 0, 1)}, "conflict", ""),
	"RestoreState":           committing(api.RestoreState{ID: pid(0), State: stateOf(1, 0, 1), Least: 1}, "applied 1", "~"+stateOfT0),
	"RestoreState, a new one": committing(api.RestoreState{ID: pid(1), State: stateOf(1, 0, 1), New: true, Least: 3}, "applied 3",
		"+"+znode.ParentOf(stateOfT1)+" +"+stateOfT1),
	"RestoreState, a wrong version": committing(api.RestoreState{ID: pid(0), State: stateOf(3, 2, 3), Least: 9}, "conflict", ""),
	"SetTopic": committing(api.SetTopic{Name: "t", Version: 1, Partitions: oneReplica(1)}, "applied 2",
		"~/brokers/topics/t"),
	"SetTopic, a wrong version": committing(api.SetTopic{Name: "t", Partitions: oneReplica(1)}, "conflict", ""),
	"CreateTopic": committing(api.CreateTopic{Name: "u", ID: cluster.TopicID{1}, Partitions: oneReplica(1)}, "applied 0",
		"+/brokers/topics/u +/config/topics/u"),
	"CreateTopic without an id": committing(api.CreateTopic{Name: "u", Partitions: oneReplica(1)}, "applied 0",
		"+/brokers/topics/u +/config/topics/u"),
	"CreateTopic, it exists": committing(api.CreateTopic{Name: "t", Partitions: oneReplica(1)}, "conflict", ""),
	"DeleteTopic": committing(api.DeleteTopic{Name: "t", Version: 1}, "applied 0", "-/admin/delete_topics/t -/brokers/topics/t "+
		"-/brokers/topics/t/partitions -"+znode.ParentOf(stateOfT0)+" -"+stateOfT0+" -/config/topics/t"),
	"DropMarker":    committing(api.DropMarker{Topic: "t"}, "conflict", ""),
	"ConfirmMarker": committing(api.ConfirmMarker{Topic: "t"}, "applied 0", ""),
	"DeleteNotifications": committing(api.DeleteNotifications{Paths: []string{"/none", znode.PathPreferred}}, "applied 0",
		"-"+znode.PathPreferred),
	"fewer reassignments": committing(api.SetLegacyReassignments{Left: []api.Reassignment{{ID: pid(0)}}}, "applied 1",
		"~"+znode.PathReassign),
	"no reassignments": committing(api.SetLegacyReassignments{}, "applied 1", "-"+znode.PathReassign),
	"EnableFeatures":   committing(api.EnableFeatures{Version: 2}, "applied 0", "~/feature"),
	"SaveDemoted":      committing(api.SaveDemoted{Brokers: []api.DemotedBroker{{ID: 3, Epoch: 1}}}, "applied 0", "+/baton/demoted"),
	"SaveDrained":      committing(api.SaveDrained{}, "applied 0", "-/baton/drained"),
}

func (t *tree) stats() map[string]zk.Stat {
	out := map[string]zk.Stat{}
	for path, n := range t.nodes {
		out[path] = n.stat
	}
	return out
}

// changesSince describes how the znodes differ from an earlier result of stats. A znode has one ~ for each write.
func (t *tree) changesSince(before map[string]zk.Stat) string {
	var changes []string
	all := maps.Clone(before)
	maps.Copy(all, t.stats())
	for _, path := range ordered.Keys(all) {
		switch was, n := before[path], t.nodes[path]; {
		case n == nil:
			changes = append(changes, "-"+path)
		case n.stat.Czxid != was.Czxid:
			changes = append(changes, "+"+path)
		case n.stat.Version != was.Version:
			changes = append(changes, strings.Repeat("~", int(n.stat.Version-was.Version))+path)
		}
	}
	return strings.Join(changes, " ")
}

// runWithFault runs an operation of which one request, counted from 1, gets an error. With applied, that request is a multi whose reply
// is lost. hit is false if the operation has fewer requests.
func runWithFault(t *testing.T, op operation, request int, fault error, applied bool) (result, changes string, hit bool, err error) {
	tr, st := smallCluster(t)
	before, n := tr.stats(), 0
	if applied {
		tr.lose = func(n int) string { return map[bool]string{true: "after"}[n == request] }
	} else {
		tr.fail = func(jute.Op, string) error {
			n++
			return map[bool]error{true: fault}[n == request]
		}
	}
	result, err = op.run(t.Context(), st)
	tr.change(func() { changes, hit = tr.changesSince(before), applied && len(tr.multis) >= request || n >= request })
	return result, changes, hit, err
}

// A lost connection changes neither the result of an operation nor what it writes. The end of the session is always an error: no
// operation takes it for a znode that does not exist.
func TestFaultAtEachRequest(t *testing.T) {
	operations := maps.Clone(readOperations)
	maps.Copy(operations, writeOperations)
	for name, op := range operations {
		for _, f := range []struct {
			err     error
			applied bool
		}{{zk.ErrConnectionClosed, false}, {zk.ErrConnectionClosed, true}, {zk.ErrNoServer, false}, {zk.ErrSessionExpired, false}} {
			if _, reads := readOperations[name]; reads && f.err != zk.ErrSessionExpired {
				continue // the client repeats reads
			}
			for request, hit := 1, true; hit; request++ {
				var result, changes string
				var err error
				result, changes, hit, err = runWithFault(t, op, request, f.err, f.applied)
				ok := err == nil && result == op.result && changes == op.changes
				switch {
				case hit && f.err == zk.ErrSessionExpired:
					ok = errors.Is(err, ErrSession)
				case hit && name == "Claim" && f.err == zk.ErrConnectionClosed && !f.applied: // the caller reads the role again first
					ok = errors.Is(err, ErrTaken) && changes == ""
				}
				if !ok {
					t.Errorf("%s, request %d (%v, hit %t): %q, changes %q, %v", name, request, f, hit, result, changes, err)
				}
			}
		}
	}
}

// After another controller has claimed, no write that belongs to a claim changes anything.
func TestWritesAreFenced(t *testing.T) {
	unfenced := regexp.MustCompile(
		`^(PutHold|PutHandover|ClearHandover|RecordTakeover|PutMember|UnregisterBroker|AddHosts|AddCrashes|a new id)$`)
	for name, op := range writeOperations {
		tr, st := smallCluster(t)
		tr.put(znode.PathControllerEpoch, "6")
		zxid := tr.zxid
		_, err := op.run(t.Context(), st)
		if fenced := errors.Is(err, epoch.ErrFenced) || errors.Is(err, ErrTaken); op.changes != "" && !unfenced.MatchString(name) &&
			(!fenced || tr.zxid != zxid) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A write that ZooKeeper refuses, or that loses the connection each time, fails and names its znode. It is not repeated for ever.
func TestWritesThatKeepFailing(t *testing.T) {
	for name, op := range writeOperations {
		if !strings.HasPrefix(op.result, "applied") || op.changes == "" {
			continue
		}
		for cause, spoil := range map[string]func(*tree){
			"not authenticated": func(tr *tree) {
				tr.unwritable = map[string]error{}
				for change := range strings.FieldsSeq(op.changes) {
					tr.unwritable[change[1:]] = zk.ErrNoAuth
				}
			},
			"buffer too small": func(tr *tree) {
				tr.fail = func(op jute.Op, _ string) error { return map[jute.Op]error{jute.OpMulti: zk.ErrShortBuffer}[op] }
			},
			"connection": func(tr *tree) { tr.lose = func(int) string { return "before" } },
		} {
			tr, st := smallCluster(t)
			spoil(tr)
			result, err := op.run(t.Context(), st)
			if err != nil || !strings.HasPrefix(result, "/") || !strings.Contains(result, cause) || len(tr.multis) > maxAttempts+2 {
				t.Errorf("%s, %s: %q, %v after %d multis", name, cause, result, err, len(tr.multis))
			}
		}
	}
}

// A server with a small jute.maxbuffer drops the connection for a large batch. The batch is halved until it passes.
func TestBatchesThatLoseTheConnectionAreHalved(t *testing.T) {
	paths, setting := sets(8)
	creating := convert.All(setting, func(w api.WriteBody) api.WriteBody { return api.CreateState(w.(api.SetState)) })
	for name, c := range map[string]struct {
		paths  []string
		writes []api.WriteBody
		limit  int
		first  []int // the sizes of the first multis
	}{
		"set":    {paths, setting, 3, []int{9, 9, 9, 5}},
		"create": {[]string{znode.TopicPath("t")}, creating, 10, []int{18, 18, 18, 9}},
	} {
		tr, st := newTree(t, Config{}, c.paths...)
		tr.lose = func(n int) string { return map[bool]string{true: "before"}[tr.multis[n-1] > c.limit] }
		got, err := commitAll(t, st, c.writes...)
		for _, r := range got {
			if r.Outcome != api.Applied {
				t.Errorf("%s: %+v", name, r)
			}
		}
		if err != nil || !slices.Equal(tr.multis[:4], c.first) {
			t.Errorf("%s: multis of %v operations, %v", name, tr.multis, err)
		}
	}
}

// A znode that ZooKeeper refuses does not keep the other states of its batch from being written.
func TestOneRefusedStateInABatch(t *testing.T) {
	tr, st := newTree(t, Config{}, znode.TopicPath("t"), znode.TopicPath("u"))
	u := func(n int32) partition.ID { return partition.ID{Topic: "u", Number: n} }
	tr.unwritable = map[string]error{znode.StatePath(pid(1)): zk.ErrNoAuth, znode.PartitionsPath("u"): zk.ErrNoAuth}
	ids := []partition.ID{pid(0), pid(1), pid(2), u(0), u(1)}
	got, err := commitAll(t, st, convert.All(ids, func(id partition.ID) api.WriteBody {
		return api.CreateState{ID: id, State: stateOf(1, 0, 1)}
	})...)
	for i, want := range []bool{true, false, true, false, false} {
		r := got[uint64(i)]
		if err != nil || (r.Outcome == api.Applied) != want || (tr.nodes[znode.StatePath(ids[i])] != nil) != want || r.Gone {
			t.Errorf("%v: %+v, %v", ids[i], r, err)
		}
	}
}

// A commit that is cancelled returns the cause, and leaves the capacity for multis to later ones.
func TestCancelledCommit(t *testing.T) {
	paths, writes := sets(1)
	_, st := newTree(t, Config{InFlight: 1}, paths...)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 20 {
		if err := st.Commit(ctx, []api.Write{{Body: writes[0]}}, nil); !errors.Is(err, context.Canceled) || len(st.slots) > 0 {
			t.Fatalf("%v, and %d slots are in use", err, len(st.slots))
		}
	}
}

func TestWhatIsTooLargeIsNotSent(t *testing.T) {
	large := strings.Repeat("x", znode.MaxSize)
	for _, w := range []api.WriteBody{
		api.CreateTopic{Name: "u", Partitions: oneReplica(1), Configs: []api.TopicConfig{{Name: "x", Value: &large}}},
		api.SaveDrained{Brokers: []api.DrainedBroker{{Why: large}}},
	} {
		tr, st := smallCluster(t)
		if got, err := commitAll(t, st, w); err != nil || !strings.Contains(got[0].Reason, "too large for a znode") || len(tr.multis) > 0 {
			t.Errorf("%T: %+v, %v", w, got[0], err)
		}
	}
}

// A topic with the same assignment and no id is this write's only if a reply was lost. Otherwise a broker has created it.
func TestEqualTopicOfABroker(t *testing.T) {
	tr, st := smallCluster(t)
	tr.put(znode.TopicPath("u"), topicText("1"))
	if got, err := commitAll(t, st, api.CreateTopic{Name: "u", Partitions: oneReplica(1)}); err != nil ||
		got[0].Outcome != api.Conflict {
		t.Errorf("%+v, %v", got[0], err)
	}
}

// A new topic replaces a configuration that is left of an earlier one, also if that is deleted meanwhile.
func TestNewTopicReplacesAnOldConfiguration(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		tr, st := smallCluster(t)
		tr.put(znode.TopicConfigPath("u"), configJSON(`"old":"1"`))
		tr.lose = func(n int) string {
			if n == 2 && deleted {
				delete(tr.nodes, znode.TopicConfigPath("u"))
			}
			return ""
		}
		got, err := commitAll(t, st, api.CreateTopic{Name: "u", Partitions: oneReplica(1),
			Configs: []api.TopicConfig{{Name: "new", Value: new("2")}, {Name: "null"}}})
		if err != nil || got[0].Outcome != api.Applied || string(tr.nodes[znode.TopicConfigPath("u")].data) != configJSON(`"new":"2"`) {
			t.Errorf("deleted %t: %+v, %v", deleted, got[0], err)
		}
	}
}

// However many unexpected children a topic has, no multi of its deletion is much larger than a batch.
func TestTopicWithManyUnexpectedChildren(t *testing.T) {
	paths := doomed(1)
	for i := range 35 {
		paths = append(paths, fmt.Sprint(znode.TopicPath("t"), "/other", i))
	}
	tr, st := newTree(t, Config{MaxBatch: 10}, paths...)
	if n := deleteAll(t, st, 0); n != 4 || slices.Max(tr.multis) > 20 || tr.nodes[znode.TopicPath("t")] != nil {
		t.Errorf("%d steps, multis of %v operations", n, tr.multis)
	}
}

// After a lost request, the next version of the znode is this write's only if it has its content.
func TestAnotherWriterAfterALostRequest(t *testing.T) {
	otherID := string(znode.EncodeTopic(cluster.TopicID{9}, oneReplica(1), 0))
	for _, c := range []struct{ operation, path, data string }{
		{"SetTopic", znode.TopicPath("t"), topicText("2")},
		{"SetTopic", znode.TopicPath("t"), otherID},
		{"SetTopic", znode.TopicPath("t"), "{"},
		{"CreateTopic", znode.TopicPath("u"), otherID},
		{"CreateTopic without an id", znode.TopicPath("u"), topicText("2")},
		{"CreateState", stateOfT1, stateText(1)},
		{"CreateState", stateOfT1, "{"},
		{"RestoreState", stateOfT0, stateText(1)},
		{"RestoreState, a new one", stateOfT1, "{"},
		{"fewer reassignments", znode.PathReassign, "{}"},
		{"no reassignments", znode.PathReassign, "{}"},
		{"DeleteTopic", znode.TopicPath("t"), topicText("2")},
		{"PutHandoverConsent", znode.PathHandover, "{}"},
	} {
		tr, st := smallCluster(t)
		tr.lose = func(int) string {
			n := cmp.Or(tr.nodes[c.path], &treeNode{stat: zk.Stat{Version: -1}})
			n.data, n.stat.Version, tr.nodes[c.path], tr.lose = []byte(c.data), n.stat.Version+1, n, nil
			return "before"
		}
		result, err := writeOperations[c.operation].run(t.Context(), st)
		if result != "conflict" && client.Classify(err) != client.BadVersion || string(tr.nodes[c.path].data) != c.data {
			t.Errorf("%s over %s: %q, %v", c.operation, c.data, result, err)
		}
	}
}

// Without a lost reply, an equal znode is another writer's, unless it is a state with the epoch of this claim.
func TestEqualContentWithoutALostReply(t *testing.T) {
	earlier := stateOf(3, 0, 3)
	earlier.ControllerEpoch--
	for _, c := range []struct {
		path, data string
		write      api.WriteBody
		want       string
	}{
		{stateOfT0, string(znode.EncodeState(stateOf(3, 0, 3))), api.CreateState{ID: pid(0), State: stateOf(3, 0, 3)}, "applied 1"},
		{stateOfT0, string(znode.EncodeState(earlier)), api.CreateState{ID: pid(0), State: earlier}, "conflict"},
		{stateOfT0, string(znode.EncodeState(earlier)), api.RestoreState{ID: pid(0), State: earlier}, "conflict"},
		{znode.PathReassign, string(znode.EncodeReassign([]api.Reassignment{{}})), api.SetLegacyReassignments{Left: []api.Reassignment{{}}},
			"conflict"},
	} {
		tr, st := smallCluster(t)
		tr.put(c.path, c.data)
		if got, err := committing(c.write, "", "").run(t.Context(), st); got != c.want || err != nil {
			t.Errorf("%+v: %q, %v", c.write, got, err)
		}
	}
}

// A restore that needs more multis than a write has attempts is finished, although replies are lost.
func TestLongRestore(t *testing.T) {
	const least = (maxAttempts + 2) * setsOfRewrite
	tr, st := smallCluster(t)
	tr.lose = func(n int) string { return map[int]string{2: "before", 4: "after"}[n] }
	got, err := committing(api.RestoreState{ID: pid(0), State: stateOf(1, 0, 1), Least: least}, "", "").run(t.Context(), st)
	if got != text("applied", least) || err != nil || len(tr.multis) != maxAttempts+3 {
		t.Errorf("%q after %d multis, %v", got, len(tr.multis), err)
	}
}

// The states of new topics are created topic by topic, in as few multis as their number allows.
func TestNewStatesAreGroupedByTopic(t *testing.T) {
	tr, st := newTree(t, Config{MaxBatch: 5, InFlight: 1}, znode.TopicPath("a"), znode.TopicPath("b"), znode.TopicPath("c"),
		znode.TopicPath("d"))
	var writes []api.WriteBody
	for i := range 8 {
		writes = append(writes, api.CreateState{ID: partition.ID{Topic: "abcd"[i%4:][:1], Number: int32(i / 4)}, State: stateOf(1, 0, 1)})
	}
	if _, err := commitAll(t, st, writes...); err != nil || !slices.Equal(tr.multis, []int{11, 11}) {
		t.Errorf("multis of %v operations, %v", tr.multis, err)
	}
}

func TestMissingParentIsAnError(t *testing.T) {
	_, st := newTree(t, Config{})
	checkBad(t, "a hold", st.s.Role.PutHold(t.Context(), znode.Hold{}), "/baton/hold: zk: node does not exist")
}

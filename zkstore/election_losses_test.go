package zkstore

import (
	"reflect"
	"testing"
	"time"

	"baton/controller/api"
	"baton/partition/loss"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

// electWithLoss commits an election of broker 1 in t-0 that has not waited for broker 3, and checks that its state is written.
func electWithLoss(t *testing.T, tr *tree, st *Store) loss.Election {
	t.Helper()
	election := loss.Election{Created: tr.nodes[znode.TopicPath("t")].stat.Czxid, LeaderEpoch: 1, Uncompared: []int32{3}, Vouched: 20}
	state := stateOf(1, 0, 1)
	state.LeaderEpoch++
	w := api.Write{Body: api.SetState{ID: pid(0), State: state},
		Loss: &api.ElectionLoss{ID: pid(0), Election: election, Records: 4}}
	r := &results{m: map[uint64]api.Result{}}
	if err := st.Commit(t.Context(), []api.Write{w}, r.done); err != nil || len(r.m) != 1 || r.m[0].Outcome != api.Applied {
		t.Fatalf("the election: %+v, %v", r.m, err)
	}
	if n, err := st.s.get(t.Context(), znode.StatePath(pid(0))); err != nil || string(n.data) != string(znode.EncodeState(state)) {
		t.Fatalf("the state is %s, %v", n.data, err)
	}
	return election
}

// withoutLosses is smallCluster without /baton/losses.
func withoutLosses(t *testing.T) (*tree, *Store) {
	tr, st := smallCluster(t)
	delete(tr.nodes, znode.PathLosses)
	return tr, st
}

func TestLossIsRecordedBeforeTheState(t *testing.T) {
	for name, fate := range map[string]string{"no fault": "", "the request is lost": "before", "the reply is lost": "after"} {
		t.Run(name, func(t *testing.T) {
			servertest.InFakeTime(t, func(t *testing.T) {
				tr, st := withoutLosses(t)
				tr.lose = func(n int) string { return map[int]string{1: fate}[n] }
				now := time.Now().UTC()
				election := electWithLoss(t, tr, st)
				election.Proposed, election.Doubt, election.Unmeasured = true, true, election.Uncompared
				want := loss.Record{List: []loss.Entry{{Topic: "t", When: now, Election: &election}}}
				if got, err := st.s.Records.ReadLosses(t.Context()); err != nil || !reflect.DeepEqual(got, want) {
					t.Fatalf("got %s, %v; want %s", znode.MustJSON(got), err, znode.MustJSON(want))
				}
				if record, state := tr.nodes[znode.PathLosses].stat.Mzxid, tr.nodes[znode.StatePath(pid(0))].stat.Mzxid; record >= state {
					t.Errorf("the loss has zxid %d, and the state %d", record, state)
				}
			})
		})
	}
}

func TestOrdinaryElectionDoesNotReadTheLosses(t *testing.T) {
	tr, st := withoutLosses(t)
	tr.fail = func(op jute.Op, path string) error {
		if path == znode.PathLosses {
			t.Errorf("%v of %s", op, path)
		}
		return nil
	}
	if _, err := commitAll(t, st, api.SetState{ID: pid(0), State: stateOf(1, 0, 1)}); err != nil || len(tr.multis) != 1 {
		t.Errorf("%d writes, %v", len(tr.multis), err)
	}
}

// A record that cannot be written keeps no partition offline, and is not overwritten.
func TestElectionDoesNotDependOnItsRecord(t *testing.T) {
	const empty = `{"version":1,"data":{"losses":[]}}`
	for name, c := range map[string]struct {
		content               string
		unreadable, unwritten error
	}{
		"no JSON":                {content: `{oops`},
		"a newer version":        {content: `{"version":2}`},
		"no permission to read":  {content: empty, unreadable: zk.ErrNoAuth},
		"no permission to write": {content: empty, unwritten: zk.ErrNoAuth},
	} {
		t.Run(name, func(t *testing.T) {
			servertest.InFakeTime(t, func(t *testing.T) {
				tr, st := smallCluster(t)
				tr.put(znode.PathLosses, c.content)
				tr.unreadable, tr.unwritable = map[string]error{znode.PathLosses: c.unreadable}, map[string]error{znode.PathLosses: c.unwritten}
				begun := time.Now()
				electWithLoss(t, tr, st)
				if took, after := time.Since(begun), string(tr.nodes[znode.PathLosses].data); took >= recordWait || after != c.content {
					t.Errorf("the election took %v; the record is %s", took, after)
				}
			})
		})
	}
}

func TestElectionWaitsForItsRecordForALimitedTime(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		tr, st := withoutLosses(t)
		tr.fail = func(_ jute.Op, path string) error {
			if path == znode.PathLosses { // only this request gets no reply
				tr.mu.Unlock()
				defer tr.mu.Lock()
				<-t.Context().Done()
			}
			return nil
		}
		begun := time.Now()
		if electWithLoss(t, tr, st); time.Since(begun) != recordWait {
			t.Errorf("the election took %v, want %v", time.Since(begun), recordWait)
		}
	})
}

// The next Baton compares the replicas that an election has passed over, and forgets an election whose state was never written.
func TestClaimContinuesRecordedElections(t *testing.T) {
	unwritten := func(tr *tree) { tr.put(znode.StatePath(pid(0)), string(znode.EncodeState(stateOf(3, 0, 3)))) }
	for name, c := range map[string]struct {
		then               func(*tree)
		passedOver, listed int // listed is -1 if the record is invalid
	}{
		"the state was written":     {func(*tree) {}, 1, 1},
		"the state was not written": {unwritten, 0, 0},
		"the entry cannot be removed": {func(tr *tree) {
			unwritten(tr)
			tr.unwritable = map[string]error{znode.PathLosses: zk.ErrNoAuth}
		}, 0, 1},
		"a recreated topic has the old epoch": {func(tr *tree) {
			unwritten(tr)
			tr.nodes[znode.TopicPath("t")].stat.Czxid++
		}, 1, 1},
		"the state is invalid":  {func(tr *tree) { tr.put(znode.StatePath(pid(0)), `{oops`) }, 1, 1},
		"the record is invalid": {func(tr *tree) { tr.put(znode.PathLosses, `{oops`) }, 0, -1},
	} {
		t.Run(name, func(t *testing.T) {
			servertest.InFakeTime(t, func(t *testing.T) {
				tr, st := withoutLosses(t)
				election := electWithLoss(t, tr, st)
				election.Proposed, election.Doubt, election.Unmeasured = true, true, election.Uncompared
				c.then(tr)
				claimed, err := st.Load(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				want := []api.PassedOverReplica{{ID: pid(0), Broker: 3, Election: election}}[:c.passedOver]
				if got := claimed.PassedOver; len(got) != len(want) || len(got) > 0 && !reflect.DeepEqual(got, want) {
					t.Errorf("passed over: %+v, want %+v", got, want)
				}
				if l, err := st.s.Records.ReadLosses(t.Context()); (err != nil) != (c.listed < 0) || len(l.List) != max(c.listed, 0) {
					t.Errorf("the record is %s, %v; want %d entries", znode.MustJSON(l), err, c.listed)
				}
			})
		})
	}
}

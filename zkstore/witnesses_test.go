package zkstore

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// answering starts a Baton that answers questions.
func answering(s *Session, id int32, says ProbeResult) {
	go s.Peers.AnswerProbes(id, func(context.Context, Refusal) ProbeResult { return says })
}

func TestWitnesses(t *testing.T) {
	addr, chroot := servertest.Shared(t)
	cfg := Config{Servers: []string{addr}, Chroot: chroot, SessionTimeout: 10 * time.Second}
	asker, b, c := open(t, cfg), open(t, cfg), open(t, cfg)
	answering(asker, 1, Accepted) // it does not answer itself
	answering(b, 2, Refused)
	answering(c, 3, Silent)
	r := Refusal{Broker: 7, Epoch: 1234567890123, Asker: 1}
	got, err := asker.Peers.AskWitnesses(t.Context(), r, func(got map[int32]ProbeResult) bool { return len(got) == 2 })
	if err != nil || len(got) != 2 || got[2] != Refused || got[3] != Silent {
		t.Fatalf("%v, %v", got, err)
	}
	for { // the question and its answers are deleted
		left, err := b.tree.Children(t.Context(), znode.PathWitnesses)
		if err != nil {
			t.Fatal(err)
		}
		if len(left) == 0 {
			break
		}
	}
	// A Baton that ends gives no answer.
	c.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r.Epoch++
	got, err = asker.Peers.AskWitnesses(ctx, r, func(got map[int32]ProbeResult) bool {
		if len(got) == 1 {
			cancel() // the time for answers ends after the first one
		}
		return len(got) == 2
	})
	if err != nil || got[2] != Refused || got[3] != "" {
		t.Errorf("%v, %v", got, err)
	}
}

func TestWitnessNames(t *testing.T) {
	r := Refusal{Broker: 7, Epoch: 1234567890123}
	if got, word, baton, ok := parseRefusalName(r.name("refused", 2000001)); !ok || got != r || word != "refused" || baton != 2000001 {
		t.Errorf("%+v %s %d %v", got, word, baton, ok)
	}
	for _, name := range []string{"", "x", "7-1-ask", "7-1-ask-x", "x-1-ask-2", "7-1-ask-2-3"} {
		if _, _, _, ok := parseRefusalName(name); ok {
			t.Errorf("%q is valid", name)
		}
	}
	if slices.Contains(access.PersistentPaths, znode.PathWitnesses) == false {
		t.Error("nothing creates " + znode.PathWitnesses)
	}
}

// Only answers of other Batons about the same registration count.
func TestWhichAnswersCount(t *testing.T) {
	tr, st := newTree(t, Config{}, znode.PathWitnesses)
	for _, name := range []string{"7-5-refused-2", "7-5-ask-3", "7-5-accepted-1", "7-4-accepted-4", "8-5-accepted-5", "7-5-accepted-x"} {
		tr.put(znode.ChildPath(znode.PathWitnesses, name), "")
	}
	got, err := st.s.Peers.AskWitnesses(t.Context(), Refusal{Broker: 7, Epoch: 5, Asker: 1}, func(map[int32]ProbeResult) bool { return true })
	if err != nil || text(got) != "map[2:refused]" {
		t.Errorf("%v, %v", got, err)
	}
}

// Each question is answered by one new probe, also if it is the same as an earlier one.
func TestEachQuestionIsProbedOnce(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		asker, witness := pair(t)
		logged, logs := observer.New(zap.WarnLevel)
		witness.tree.Log = zap.New(logged)
		results := make(chan ProbeResult, 1)
		go witness.Peers.AnswerProbes(2, func(context.Context, Refusal) ProbeResult { return <-results })
		for _, want := range []ProbeResult{Accepted, Refused} {
			results <- want
			got, err := asker.Peers.AskWitnesses(t.Context(), Refusal{Broker: 7, Asker: 1}, func(got map[int32]ProbeResult) bool {
				return len(got) > 0
			})
			if synctest.Wait(); err != nil || got[2] != want || logs.Len() > 0 {
				t.Errorf("%v, %v, log %v", got, err, logs.All())
			}
		}
	})
}

// A caller waits for a moment only. Its question and the answers are removed also if ZooKeeper takes much longer.
func TestQuestionsAreRemovedAfterAFailure(t *testing.T) {
	for name, fault := range map[string]simzk.Fault{
		"a slow creation":   {Do: simzk.DelayRequest, Delay: 2 * time.Second},
		"a slow reply":      {Do: simzk.DelayReply, Delay: 2 * time.Second},
		"a lost reply":      {Do: simzk.CutAfter},
		"removals are lost": {Do: simzk.CutBefore, Skip: 1, Times: 3},
	} {
		t.Run(name, func(t *testing.T) {
			servertest.InFakeTime(t, func(t *testing.T) {
				z, cfg := ownServer(t, nil)
				cfg.SessionTimeout = 20 * time.Second
				asker, witness := open(t, cfg), open(t, cfg)
				answering(witness, 2, Refused)
				fault.Session, fault.Op, fault.Times = asker.ID(), jute.OpMulti, max(fault.Times, 1)
				z.Inject(fault)
				for range 2 { // the second question finds the first one unfinished
					ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
					asker.Peers.AskWitnesses(ctx, Refusal{Broker: 7, Asker: 1}, func(map[int32]ProbeResult) bool { return false })
					cancel()
				}
				time.Sleep(15 * time.Second)
				if left, err := asker.tree.Children(t.Context(), znode.PathWitnesses); len(left) > 0 || err != nil {
					t.Errorf("%v are left, %v", left, err)
				}
			})
		})
	}
}

package node

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/admin"
	"baton/controller"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/node/internal/process"
	"baton/zkstore"
)

const a1, b2 = 2_000_001, 2_000_002

func quiet(string) {}

func holds(w *world, id int32) bool {
	c := w.now().Controller
	return c != nil && c.BrokerID == id
}

func TestClaiming(t *testing.T) {
	for name, c := range map[string]struct {
		broker int32
		mode   process.Mode
		claims int
	}{
		"a standby claims when there is no controller": {0, process.Standby, 1},
		"a standby leaves a broker alone":              {1, process.Standby, 0},
		"an active one takes over":                     {1, process.Active, 1},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, c.broker, func(t *testing.T, w *world) {
				a := w.join(t, a1, c.mode)
				time.Sleep(10 * time.Second)
				if w.claimed() != c.claims || a.leads() != (c.claims > 0) {
					t.Errorf("%d claims, leads: %v", w.claimed(), a.leads())
				}
				if ready, why := a.Ready(); !ready {
					t.Error(why)
				}
			})
		})
	}
}

func TestTwoActiveOnesLeaveEachOtherAlone(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		a, b := w.join(t, a1, process.Active), w.join(t, b2, process.Active)
		time.Sleep(time.Minute)
		if w.claimed() != 1 || a.leads() == b.leads() {
			t.Errorf("%d claims; %v, %v", w.claimed(), a.leads(), b.leads())
		}
	})
}

func TestAnExpiredSessionMakesAStandby(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		first := a.current()
		if first == nil {
			t.Fatal("does not lead")
		}
		s := a.session()
		w.expire(a)
		w.brokerClaims(1)
		if time.Sleep(5 * time.Second); w.claimed() != 1 {
			t.Error("the expired session claimed")
		}
		if a.leads() || !holds(w, 1) || a.session() == s {
			t.Errorf("leads: %v", a.leads())
		}
		select {
		case <-first.Done():
		default:
			t.Error("the term has not ended")
		}
		if first.Open() {
			t.Error("the gate is open")
		}
	})
}

// KAFKA-8532: the session expires while a write waits for ZooKeeper. Kafka's event thread waits for the response, and the expiry waits for
// the event thread, so the broker is neither active nor does it resign.
func TestASessionThatEndsWhileAWriteWaits(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		first := a.current()
		answered := make(chan api.ReplyBody, 1)
		w.suspend(a)
		go func() {
			b, _ := first.Call(context.Background(), api.AlterScram{Deletions: []api.ScramDeletion{{User: "u", Mechanism: 1}}})
			answered <- b
		}()
		synctest.Wait()
		w.expire(a)
		if b, ok := (<-answered).(api.AlterScramReply); !ok || b.Users[0].Err != kerr.RequestTimedOut {
			t.Errorf("answered %+v", b)
		}
		<-first.Done()
		time.Sleep(10 * time.Second)
		if next := a.current(); next == nil || next == first {
			t.Error("never claimed again")
		}
	})
}

// KAFKA-13407: a claim succeeds, but the process receives an error. Then /controller names a controller that does nothing until its session
// ends. Kafka's controller does not correct this, because the znode has its own id.
func TestNoGhostController(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		w.on(afterClaim, 1, func(context.Context) error { return zkstore.ErrTaken })
		a := w.join(t, a1, process.Active)
		time.Sleep(10 * time.Second)
		if !a.leads() || !holds(w, a1) {
			t.Errorf("it holds: %v, it leads: %v", holds(w, a1), a.leads())
		}
	})
}

// A claim that was in progress when the hold was written must fail, or be reverted.
func TestAHoldWrittenDuringAClaimIsObeyed(t *testing.T) {
	for when, claims := range map[moment]int{beforeClaim: 0, afterClaim: 1} {
		inWorld(t, 0, func(t *testing.T, w *world) {
			w.once(when, func() { w.putHold("x") })
			a := w.join(t, a1, process.Active)
			time.Sleep(5 * time.Second)
			if w.claimed() != claims || w.now().Controller != nil || a.leads() {
				t.Errorf("%d claims, want %d; %+v", w.claimed(), claims, w.now().Controller)
			}
		})
	}
}

func TestAClaimUnderWayDoesNotSurviveAHandback(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		answer := make(chan struct{})
		w.once(beforeClaim, func() { <-answer })
		w.remove("/controller")
		synctest.Wait() // the claim is in progress
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		go func() { time.Sleep(time.Second); close(answer) }()
		_, err := a.Handback(ctx, admin.Request{Who: "x"}, quiet)
		time.Sleep(time.Second)
		if w.now().Controller != nil || a.leads() {
			t.Errorf("it holds after the handback (%v)", err)
		}
	})
}

func TestHandbackThenTakeover(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		go func() { time.Sleep(time.Second); w.brokerClaims(1) }()
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		var said []string
		out, err := a.Handback(ctx, admin.Request{Who: "x"}, func(s string) { said = append(said, s) })
		// No broker exists that could return the controller.
		if out.Broker != 1 || out.Epoch != 8 || admin.KindOf(err) != admin.KindOf(admin.Partly("")) {
			t.Errorf("%+v, %v", out, err)
		}
		if got := strings.Join(said, "; "); !strings.Contains(got, "writes in flight finished") || !strings.Contains(got, "broker 1 claimed at epoch 8 (ours was 7)") {
			t.Error(got)
		}
		a.stop()
		<-a.over
		again := w.join(t, a1, process.Active) // a hold remains after restarts
		time.Sleep(5 * time.Second)
		if !holds(w, 1) {
			t.Fatal("the hold was not obeyed")
		}
		said = nil
		if err := again.Takeover(context.Background(), admin.Request{Who: "x"}, func(s string) { said = append(said, s) }); err != nil {
			t.Error(err)
		}
		if got := strings.Join(said, "; "); !strings.Contains(got, "leading at epoch 9") || !again.leads() {
			t.Error(got)
		}
	})
}

// The process that runs `takeover` becomes the controller, even if another active one waits for the end of the same hold.
func TestTakeoverOverAHoldIsNotRaced(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		b := w.join(t, b2, process.Active)
		time.Sleep(time.Second)
		go func() { time.Sleep(time.Second); w.brokerClaims(1) }()
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		if _, err := a.Handback(ctx, admin.Request{Who: "x"}, quiet); admin.KindOf(err) != admin.KindOf(admin.Partly("")) {
			t.Fatal(err) // no broker exists that could return the controller
		}
		if err := b.Takeover(context.Background(), admin.Request{Who: "x"}, quiet); err != nil {
			t.Error(err)
		}
		time.Sleep(5 * time.Second)
		if !b.leads() || a.leads() || w.now().Hold != nil {
			t.Errorf("%+v", w.now())
		}
	})
}

// Deleting /controller failed. While the session exists, no other controller could claim.
func TestAFailedReleaseIsTriedAgain(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		w.failing(beforeRelease, 3)
		if _, err := a.Handback(context.Background(), admin.Request{Who: "x"}, quiet); !errors.Is(err, errTest) {
			t.Errorf("%v", err)
		}
		time.Sleep(5 * time.Second)
		if w.now().Controller != nil || a.leads() || w.claimed() != 1 {
			t.Errorf("%+v, %d claims", w.now().Controller, w.claimed())
		}
	})
}

func TestASessionThatEndsDuringAHandback(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		w.setDown(true)
		go func() { time.Sleep(time.Second); w.expire(a); w.setDown(false); w.brokerClaims(1) }()
		_, err := a.Handback(context.Background(), admin.Request{Who: "x"}, quiet)
		if err == nil {
			t.Error("no error, although the hold was not written")
		}
		time.Sleep(5 * time.Second)
		if !a.leads() {
			t.Errorf("it does not take the role in a new session: %s", a.why())
		}
	})
}

// A term that fails releases /controller. The next claims are delayed.
func TestFaultsBackOff(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.failing(beforeLoad, always)
		a := w.join(t, a1, process.Active)
		time.Sleep(10*time.Second + 50*time.Millisecond)
		if n := w.claimed(); n < 3 || n > 6 { // after 0.5, 1, 2, 4 s
			t.Errorf("%d claims in 10 s", n)
		}
		if w.now().Controller != nil {
			t.Error("it holds without leading")
		}
		w.failing(beforeLoad, 0)
		time.Sleep(time.Minute)
		if !a.leads() {
			t.Error("does not lead after the cure")
		}
	})
}

func TestReclaimBacksOffAndKeepsTheZnode(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		gaps, before := w.gapCount(), w.claimed()
		a.session().endTerm <- controller.ErrReclaim
		synctest.Wait()
		if w.claimed() != before {
			t.Error("claimed again at once")
		}
		time.Sleep(2 * time.Second)
		if w.claimed() != before+1 || w.gapCount() != gaps || !a.leads() {
			t.Errorf("%d claims, %d gaps, leads: %v", w.claimed()-before, w.gapCount()-gaps, a.leads())
		}
	})
}

// Baton does not claim again if that would be unsafe. Then a broker must be able to claim.
func TestARefusedReclaimGivesTheRoleUp(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		w.put("/baton/handover", "x")
		time.Sleep(time.Second)
		if !a.leads() {
			t.Fatal("what cannot be read ended a term")
		}
		a.session().endTerm <- controller.ErrReclaim
		time.Sleep(2 * time.Second)
		if w.now().Controller != nil {
			t.Error("it holds without leading")
		}
	})
}

// ZooKeeper keeps its sessions when it restarts, however long that takes.
func TestZooKeeperAwayAndBack(t *testing.T) {
	file := filepath.Join(t.TempDir(), "snapshot")
	inWorldWith(t, file, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		first := a.current()
		w.must(w.server.Close())
		time.Sleep(time.Minute)
		if a.leads() {
			t.Error("acts without a valid lease")
		}
		if ready, _ := a.Ready(); ready {
			t.Error("ready without a valid lease")
		}
		w.startZooKeeper(file)
		time.Sleep(5 * time.Second)
		if a.current() != first || w.claimed() != 1 {
			t.Errorf("another term, %d claims", w.claimed())
		}
	})
}

func TestAStopEnds(t *testing.T) {
	for name, before := range map[string]func(*world){
		"while leading":                  func(*world) {},
		"with ZooKeeper offline":         func(w *world) { w.setDown(true) },
		"when the release fails":         func(w *world) { w.failing(beforeRelease, always) },
		"with a member that never takes": (*world).startIdleMember,
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 0, func(t *testing.T, w *world) {
				a := w.join(t, a1, process.Standby)
				time.Sleep(time.Second)
				before(w)
				begun := time.Now()
				a.stop()
				<-a.over
				if took := time.Since(begun); took > 15*time.Second || w.now().Controller != nil {
					t.Errorf("took %v, %+v", took, w.now().Controller)
				}
			})
		})
	}
}

func TestAStopDoesNotWaitForAClaimOrALoad(t *testing.T) {
	t.Run("claim", func(t *testing.T) {
		inWorld(t, 0, func(t *testing.T, w *world) {
			w.once(beforeClaim, func() { w.setDown(true) })
			a := w.join(t, a1, process.Standby)
			time.Sleep(time.Minute)
			a.stop()
			begun := time.Now()
			<-a.over
			if took := time.Since(begun); took > time.Second {
				t.Errorf("took %v", took)
			}
		})
	})
	t.Run("load", func(t *testing.T) {
		inWorld(t, 0, func(t *testing.T, w *world) {
			w.on(beforeLoad, always, func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() })
			a := w.join(t, a1, process.Standby)
			time.Sleep(time.Minute)
			a.stop()
			begun := time.Now()
			<-a.over
			if took := time.Since(begun); took > time.Second || w.now().Controller != nil {
				t.Errorf("took %v, %+v", took, w.now().Controller)
			}
		})
	})
}

func TestAPlannedStopHandsOverWithoutAGap(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		b := w.join(t, b2, process.Standby)
		time.Sleep(time.Second)
		first := a.current()
		a.stop()
		<-a.over
		time.Sleep(time.Second)
		if !b.leads() || w.gapCount() != 0 || w.now().Handover != nil {
			t.Errorf("b leads: %v, %d gaps, handover %+v", b.leads(), w.gapCount(), w.now().Handover)
		}
		if first.Open() {
			t.Error("the gate of the one that stopped is open")
		}
	})
}

func TestHandover(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		b := w.join(t, b2, process.Standby)
		time.Sleep(time.Second)
		if err := b.Handover(context.Background(), admin.AnyMember, admin.Request{}, quiet); err != nil { // requested by the successor
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if !b.leads() || a.leads() || w.gapCount() != 0 {
			t.Errorf("a leads: %v, b leads: %v, %d gaps", a.leads(), b.leads(), w.gapCount())
		}
		if err := b.Handover(context.Background(), a1, admin.Request{}, quiet); err != nil { // by the active controller
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if b.leads() || !a.leads() || w.gapCount() != 0 {
			t.Errorf("a leads: %v, b leads: %v, %d gaps", a.leads(), b.leads(), w.gapCount())
		}
	})
}

func TestARequestAfterTheSuccessorsClaimIsRemoved(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		b := w.join(t, b2, process.Active)
		time.Sleep(time.Second)
		campaign := b.parts.campaign
		if err := campaign.HandOver(t.Context(), campaign.Published.State().Session, a1, b2); err != nil || w.now().Handover != nil {
			t.Errorf("got %v, and the request %+v", err, w.now().Handover)
		}
	})
}

func TestAHandoverToAMemberThatNeverClaims(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		w.startIdleMember()
		time.Sleep(time.Second)
		first := a.current()
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		if err := a.Handover(ctx, idleMember, admin.Request{}, quiet); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v", err)
		}
		if a.current() != first || w.now().Handover != nil {
			t.Errorf("the handover is still there: %+v", w.now().Handover)
		}
	})
}

func TestCommandsEndWithTheProcess(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		ended := make(chan error, 1)
		go func() {
			_, err := a.Handback(context.Background(), admin.Request{}, quiet) // no broker will ever claim
			ended <- err
		}()
		time.Sleep(time.Second)
		a.stop()
		if err := <-ended; err == nil {
			t.Error("no error")
		}
	})
}

func TestARoleThatCannotBeReadIsReadAgain(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		w.put("/migration", "")
		w.setReadable("/migration", false)
		a := w.join(t, a1, process.Active)
		time.Sleep(1500 * time.Millisecond)
		if w.claimed() != 0 {
			t.Error("claimed without knowing the role")
		}
		if why := a.why(); !strings.Contains(why, "cannot read the controller znodes") {
			t.Error(why)
		}
		w.remove("/migration")
		time.Sleep(10 * time.Second)
		if !a.leads() {
			t.Error("never read it again")
		}
	})
}

func TestStatusOfAStuckLoop(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		free := make(chan struct{})
		go func() { _ = a.current().View(context.Background(), func(planner.View) { <-free }) }()
		synctest.Wait()
		st, err := a.Status(context.Background())
		if err != nil || st.Instance.Ready || !strings.Contains(st.Instance.Why, "does not respond") || st.Instance.Role != admin.RoleActive {
			t.Errorf("%+v, %v", st.Instance, err)
		}
		time.Sleep(2 * time.Minute)
		if a.Alive() {
			t.Error("alive")
		}
		close(free)
		time.Sleep(time.Second)
		if st, err := a.Status(context.Background()); err != nil || !st.Instance.Ready || st.Counts == nil || !a.Alive() {
			t.Errorf("%+v, %v", st.Instance, err)
		}
	})
}

// `baton handover` uses the status right after another Baton has started.
func TestStatusKnowsABatonThatHasJustStarted(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		w.failing(beforeRoleView, always) // the watch has not reported it yet
		w.startIdleMember()
		if st, err := a.Status(context.Background()); err != nil || len(st.Members) != 2 {
			t.Errorf("%+v, %v", st.Members, err)
		}
	})
}

func TestTheDirectoryDoesNotQueueUpItsReaders(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		a.view.OnlineBrokers()
		w.setDown(true)
		time.Sleep(time.Minute)
		begun := time.Now()
		done := make(chan struct{})
		for range 10 {
			go func() { a.view.OnlineBrokers(); done <- struct{}{} }()
		}
		for range 10 {
			<-done
		}
		if took := time.Since(begun); took > 6*time.Second {
			t.Errorf("ten readers took %v", took)
		}
		w.setDown(false)
	})
}

// A client that sends a request just after the first brokers have registered must not receive an empty list.
func TestTheDirectoryOfALeaderHasNewBrokersAtOnce(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		if e := a.view.Endpoints("PLAINTEXT"); len(e) > 0 {
			t.Fatalf("%+v", e)
		}
		w.register(1)
		synctest.Wait()
		if e := a.view.Endpoints("PLAINTEXT"); len(e) != 1 || e[0].Addr != "broker-1:9092" {
			t.Errorf("%+v", e)
		}
	})
}

// The brokers reject one Baton after the other. The role moves within ten seconds at first, and then after growing pauses.
func TestTheRoleFollowsTheConnections(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.startTwo(map[int32]map[string]string{1: {}, 2: {}})
		w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		w.join(t, b2, process.Standby)
		time.Sleep(time.Minute)
		holder, next := int32(a1), int32(b2)
		for i, want := range []struct{ least, most time.Duration }{{0, 10 * time.Second}, {15 * time.Second, 25 * time.Second}, {30 * time.Second, 40 * time.Second}} {
			begun := time.Now()
			w.reject(holder)
			for !holds(w, next) && time.Since(begun) < time.Minute {
				time.Sleep(100 * time.Millisecond)
			}
			if took := time.Since(begun); took < want.least-time.Second || took > want.most {
				t.Errorf("move %d after %v, want %v to %v", i+1, took, want.least, want.most)
			}
			holder, next = next, holder
		}
		if w.gapCount() != 0 {
			t.Errorf("there was no controller %d times", w.gapCount())
		}
	})
}

package role

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"baton/node/internal/process/processtest"
	"baton/node/internal/session"
	"baton/zkstore/znode"
)

// The pause grows while one move follows another, and starts again after a calm time.
func TestMovesPause(t *testing.T) {
	m, at := roleMoves{}, time.Now()
	for i, want := range []time.Duration{15 * time.Second, 30 * time.Second, time.Minute, 2 * time.Minute, 4 * time.Minute, 8 * time.Minute, 16 * time.Minute, 32 * time.Minute, time.Hour, time.Hour} {
		if m = m.next(at); m.until.Sub(at) != want {
			t.Errorf("move %d: pause %v, want %v", i+1, m.until.Sub(at), want)
		}
		at = m.until
	}
	if m = m.next(at.Add(movesForgotten + 1)); m.count != 1 {
		t.Errorf("%+v", m)
	}
}

// returnsSession has /baton/returns.
type returnsSession struct {
	session.Session
	returns znode.Returns
}

func (*returnsSession) Timeout() time.Duration { return time.Second }

func (s *returnsSession) ReadReturns(context.Context) (znode.Returns, error) { return s.returns, nil }

func (s *returnsSession) PutReturns(_ context.Context, r znode.Returns) error {
	s.returns = r
	return nil
}

// The pause counts from when Baton first sees a time in the future, however often it reads that afterwards.
func TestReturnAfterAClockThatRanAhead(t *testing.T) {
	for _, ahead := range []time.Duration{time.Second, 5 * time.Minute, returnsForgotten} {
		synctest.Test(t, func(t *testing.T) {
			s := &returnsSession{returns: znode.Returns{Count: 1, Last: time.Now().Add(ahead)}}
			a := NewCampaign(Options{Env: processtest.New(t).Env, Published: NewPublished()})
			v := znode.RoleView{Controller: &znode.Registration{BrokerID: 1}}
			for range afterMove.First / time.Second {
				if a.mayTakeBack(t.Context(), s, v) {
					t.Fatalf("%s ahead: there is no pause", ahead)
				}
				time.Sleep(time.Second)
			}
			if due, _ := nextReturn(s.returns, time.Now()); !due.Equal(time.Now()) {
				t.Errorf("%s ahead: the pause lasts for another %s", ahead, time.Until(due))
			}
		})
	}
}

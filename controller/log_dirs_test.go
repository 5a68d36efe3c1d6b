package controller

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"baton/controller/api"
)

// slowLogDirs answers each request after a second.
type slowLogDirs struct{ asked atomic.Int32 }

func (l *slowLogDirs) AskLogDirs(ctx context.Context, q api.LogDirsRequest) api.Event {
	l.asked.Add(1)
	select {
	case <-ctx.Done():
	case <-time.After(time.Second):
	}
	return api.LogDirsRead{Seq: q.Seq}
}

func TestLogDirRequestsAreBoundedAndEndWithTheTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, brokers := newRig(t), &slowLogDirs{}
		r.SetLogDirs(brokers)
		r.start(t)
		if err := r.exec.carryOut(api.Plan{LogDirs: make([]api.LogDirsRequest, 3*logDirsAtOnce)}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(1500 * time.Millisecond)
		synctest.Wait()
		if asked, answered := brokers.asked.Load(), r.observer.count("LogDirsRead"); asked != 2*logDirsAtOnce || answered != logDirsAtOnce {
			t.Errorf("%d requests, %d answers", asked, answered)
		}
		stop(r)
		_ = r.ended()
	})
}

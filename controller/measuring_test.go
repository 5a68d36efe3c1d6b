package controller

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/partition"
	"baton/partition/election"
)

func question1(token uint64) api.Measure {
	return api.Measure{Token: token, Within: 5000, Asks: []api.Ask{{Broker: cluster.Broker{ID: 1, Epoch: 10},
		Logs: []api.AskedLog{{ID: partition.ID{Topic: "t"}, Epoch: 3}}}}}
}

// TestMeasuringIsBounded: a limited number of measurements is concurrent, the others wait. Those that have waited too long fail without a request. The
// results return as events.
func TestMeasuringIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		var silent atomic.Bool
		silent.Store(true)
		r.measurer.answer = func(ctx context.Context, q api.Measure) []api.MeasuredLog {
			if silent.Load() {
				<-ctx.Done()
			}
			return []api.MeasuredLog{{Broker: 1, ID: q.Asks[0].Logs[0].ID, Log: &election.Log{End: 7}}}
		}
		r.start(t)
		var qs []api.Measure
		for n := range uint64(measuresAtOnce + 2) {
			qs = append(qs, question1(n))
		}
		start := time.Now()
		r.measuring.ask(qs)
		time.Sleep(4 * time.Second)
		synctest.Wait()
		if _, most := r.measurer.underWay(); most != measuresAtOnce || len(r.observer.measurements()) > 0 {
			t.Fatalf("%d at once, %d answered", most, len(r.observer.measurements()))
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if n := r.observer.count("Measured"); n != len(qs) || time.Since(start) > 7*time.Second {
			t.Errorf("%d of %d came back", n, len(qs))
		}
		for _, m := range r.observer.measurements() {
			if m.Token >= measuresAtOnce && len(m.logs) > 0 {
				t.Errorf("%d was measured after its time-out", m.Token)
			}
		}
		silent.Store(false)
		r.measuring.ask([]api.Measure{question1(99)})
		synctest.Wait()
		if got := r.observer.measurements()[len(qs)]; got.Token != 99 || len(got.logs) != 1 || got.logs[0].Log.End != 7 {
			t.Errorf("%+v", got)
		}
		stop(r)
		_ = r.ended()
	})
}

// TestMeasuringEndsWithTheTerm: the open requests are cancelled.
func TestMeasuringEndsWithTheTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.measurer.answer = func(ctx context.Context, _ api.Measure) []api.MeasuredLog {
			<-ctx.Done()
			return nil
		}
		r.start(t)
		r.measuring.ask([]api.Measure{question1(1)})
		synctest.Wait()
		begun := time.Now()
		stop(r)
		_ = r.ended()
		if now, _ := r.measurer.underWay(); time.Since(begun) > 0 || now != 0 {
			t.Errorf("%d still under way after %s", now, time.Since(begun))
		}
	})
}

// TestTermWaitsForMeasuring: no measurement outlives its term, even if it is slow to end.
func TestTermWaitsForMeasuring(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.measurer.answer = func(ctx context.Context, _ api.Measure) []api.MeasuredLog {
			<-ctx.Done()
			time.Sleep(time.Second)
			return nil
		}
		r.start(t)
		r.measuring.ask([]api.Measure{question1(1)})
		synctest.Wait()
		stop(r)
		_ = r.ended()
		if now, _ := r.measurer.underWay(); now != 0 {
			t.Errorf("%d still under way", now)
		}
	})
}

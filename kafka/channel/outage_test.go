package channel

import (
	"testing"
	"testing/synctest"
	"time"

	"baton/controller/api"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// logged returns the logged failures of a channel by level.
func logged(logs *observer.ObservedLogs) map[string]int {
	n := map[string]int{}
	for _, l := range logs.TakeAll() {
		if l.Message == "disconnected from broker" {
			n[l.Level.String()]++
		}
	}
	return n
}

func logTest(t *testing.T, f func(*harness, *observer.ObservedLogs)) {
	core, logs := observer.New(zap.InfoLevel)
	run(t, func(h *harness) { f(h, logs) }, func(c *Config) { c.Log = zap.New(core) })
}

// Brokers close connections that nobody uses, in a quiet cluster every ten minutes.
func TestIdleConnectionIsNoWarning(t *testing.T) {
	logTest(t, func(h *harness, logs *observer.ObservedLogs) {
		h.up(10)
		logs.TakeAll()
		for range 3 {
			time.Sleep(10 * time.Minute)
			h.broker.hangUp()
			time.Sleep(time.Second)
			synctest.Wait()
		}
		if all := logs.TakeAll(); len(all) > 0 || len(h.broker.dials) != 4 {
			t.Errorf("%d connections, logged %v", len(h.broker.dials), all)
		}
	})
}

// A restart is no warning, a broker that does not return is one, once.
func TestOnlyLongOutagesAreWarnings(t *testing.T) {
	logTest(t, func(h *harness, logs *observer.ObservedLogs) {
		h.up(10)
		time.Sleep(time.Minute)
		h.broker.set(func() { h.broker.refuse = true })
		h.broker.hangUp()
		time.Sleep(ordinaryOutage - time.Second)
		if n := logged(logs); n["warn"] != 0 || n["info"] != 1 {
			t.Errorf("after a short time: %v", n)
		}
		time.Sleep(time.Hour)
		if n := logged(logs); n["warn"] != 1 || n["info"] != 0 {
			t.Errorf("after an hour: %v", n)
		}
	})
}

// A broker that closes the connection instead of answering may have stopped. If it accepts the next one, it rejects the request, for example because
// it is too large.
func TestUnansweredRequestIsAWarning(t *testing.T) {
	for _, stops := range []bool{true, false} {
		logTest(t, func(h *harness, logs *observer.ObservedLogs) {
			conn := h.up(10)
			h.Send(request(api.UpdateMetadata, conn, 1))
			h.take()
			h.broker.set(func() { h.broker.handle, h.broker.refuse = hangUp, stops })
			h.Send(request(api.LeaderAndISR, conn, 2))
			time.Sleep(time.Second)
			synctest.Wait()
			if n := logs.FilterLevelExact(zap.WarnLevel).Len(); (n == 0) != stops || n > 1 {
				t.Errorf("the broker stops: %v, %d warnings", stops, n)
			}
		})
	}
}

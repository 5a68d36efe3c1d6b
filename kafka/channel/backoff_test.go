package channel

import (
	"testing"
	"time"

	"baton/controller/api"
)

// After a working connection, the next attempt follows soon. If connections are lost immediately each time, the pauses grow.
func TestBackOffAfterAConnection(t *testing.T) {
	run(t, func(h *harness) {
		h.broker.handle = hangUp
		conn := h.up(10)
		again := func() time.Duration { // from ChannelDown to the next ChannelUp
			one[api.ChannelDown](h)
			start := time.Now()
			for {
				time.Sleep(time.Millisecond)
				for _, e := range h.take() {
					conn = e.(api.ChannelUp).Conn
					return time.Since(start) / time.Millisecond
				}
			}
		}
		for _, base := range []time.Duration{100, 200, 400, 800, 1000} {
			h.Send(request(api.LeaderAndISR, conn, 1))
			if d := again(); d < base || d > base*6/5+1 {
				t.Errorf("made again after %d ms, want %d", d, base)
			}
		}
		h.broker.set(func() { h.broker.handle = ok })
		h.Send(request(api.LeaderAndISR, conn, 2))
		one[api.BrokerReplied](h)
		h.broker.hangUp()
		if d := again(); d > 121 {
			t.Errorf("made again after %d ms", d)
		}
		time.Sleep(2 * time.Second) // long enough to count as working
		h.broker.hangUp()
		if d := again(); d > 121 {
			t.Errorf("made again after %d ms", d)
		}
	})
}

// A broker registers before it opens its port, and then needs its metadata at once. A port that stays closed is tried less often.
func TestClosedPort(t *testing.T) {
	run(t, func(h *harness) {
		h.broker.refuse = true
		h.Apply([]api.ChannelChange{{Broker: registered(10)}})
		time.Sleep(startTime + 5*time.Second)
		h.none()
		d := h.broker.dials
		for i := range len(d) - 1 {
			least, most := portPause, portPause*6/5
			if d[i].Sub(d[0]) >= startTime {
				least, most = time.Second, time.Second*6/5
			}
			if gap := d[i+1].Sub(d[i]); gap < least || gap > most {
				t.Fatalf("attempt %d came after %v, want %v to %v", i+1, gap, least, most)
			}
		}
		if got := len(d); got < 2000 || got > 2500 {
			t.Errorf("%d attempts", got)
		}
	})
}

// Other failures may leave a line in the broker's log each time, so the pauses grow.
func TestRejectedConnections(t *testing.T) {
	run(t, func(h *harness) {
		h.broker.versions = map[int16][2]int16{18: {0, 4}} // not a broker of a ZooKeeper cluster
		h.Apply([]api.ChannelChange{{Broker: registered(10)}})
		time.Sleep(5 * time.Second)
		h.none()
		d := h.broker.dials
		for i, base := range []time.Duration{100, 200, 400, 800, 1000} {
			if gap := d[i+1].Sub(d[i]) / time.Millisecond; gap < base || gap > base*6/5 {
				t.Errorf("attempt %d came after %d ms", i+1, gap)
			}
		}
	})
}

package probe

import (
	"context"
	"net"
	"testing"
	"time"

	"baton/testbed/kit/bubble"
)

func TestProbeOfAFrozenBrokerEndsWithItsContext(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		own, frozen := net.Pipe()
		defer frozen.Close()
		p := Prober{Dial: func(context.Context, string) (net.Conn, error) { return own, nil }}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		time.AfterFunc(time.Second, cancel)
		began := time.Now()
		if err := p.Ping(ctx, "broker:9092"); err == nil || time.Since(began) != time.Second {
			t.Errorf("after %v of simulated time: %v", time.Since(began), err)
		}
	})
}

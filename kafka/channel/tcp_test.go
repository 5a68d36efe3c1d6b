package channel

import (
	"net"
	"runtime"
	"testing"

	"baton/controller/api"
)

// The default dialer with real sockets and real time, which differ from net.Pipe.
func TestOverTCP(t *testing.T) {
	before := runtime.NumGoroutine()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f := &fakeBroker{versions: zkVersions(), handle: ok}
	accepted := make(chan struct{})
	go func() {
		defer close(accepted)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			f.set(func() { f.conns = append(f.conns, c) })
			go f.serve(c)
		}
	}()
	events := make(chan api.Event, 100)
	m := NewManager(Config{
		ControllerID: 2000001, Listener: "INTERNAL", InterBrokerListener: "INTERNAL", Backoff: 1,
		Versions: newestVersions,
	}, func(e api.Event) { events <- e })
	b := registered(10)
	b.Endpoints[1].Host, b.Endpoints[1].Port = "127.0.0.1", int32(l.Addr().(*net.TCPAddr).Port)
	m.Apply([]api.ChannelChange{{Broker: b}})

	up := (<-events).(api.ChannelUp)
	r := large(api.LeaderAndISR, 10000) // far more than a socket's buffers hold
	r.Conn, r.Seq = up.Conn, 1
	m.Send(r)
	if got := (<-events).(api.BrokerReplied); got.Seq != 1 || got.Conn != up.Conn || !got.Whole || len(got.Partitions) != 0 {
		t.Errorf("%+v", got)
	}
	f.hangUp()
	if got := (<-events).(api.ChannelDown); got.Conn != up.Conn {
		t.Errorf("%+v", got)
	}
	if again := (<-events).(api.ChannelUp); again.Conn == up.Conn {
		t.Error("the connection's number is used twice")
	}
	m.Close()
	l.Close()
	<-accepted
	// Close has waited for the manager's goroutines. Those of the fake broker end by themselves.
	for runtime.NumGoroutine() > before {
		runtime.Gosched()
	}
	if len(events) != 0 {
		t.Errorf("reported %+v", <-events)
	}
}

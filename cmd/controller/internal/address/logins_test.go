package address

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/kafka/sasl"
	"baton/kafka/wire"
)

// logInAtTwelve returns how many of twelve simultaneous logins send the password. Each one takes a second. A thirteenth broker is frozen.
func logInAtTwelve(t *testing.T, c Client, outcome error) int32 {
	g := c.logins.gate("")
	go g.pass(t.Context(), func(func() error) error { <-t.Context().Done(); return io.EOF })
	synctest.Wait()
	var sent atomic.Int32
	var all sync.WaitGroup
	for range 12 {
		all.Go(func() {
			err := g.pass(t.Context(), func(turn func() error) error {
				if err := turn(); err != nil {
					return err
				}
				sent.Add(1)
				time.Sleep(time.Second)
				return outcome
			})
			if !errors.Is(err, outcome) {
				t.Errorf("the login ends with %v, want %v", err, outcome)
			}
		})
	}
	all.Wait()
	return sent.Load()
}

func TestFirstLoginGoesAlone(t *testing.T) {
	rejected := &sasl.LoginError{Rejected: true, Cause: kerr.SaslAuthenticationFailed}
	for outcome, want := range map[error]int32{rejected: 1, io.EOF: maxUnanswered} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := ReadClient("", nil, nil)
			began := time.Now()
			if n := logInAtTwelve(t, c, nil); n != 12 || time.Since(began) != 2*time.Second {
				t.Errorf("%d logins with the right password in %v", n, time.Since(began))
			}
			for _, want := range []int32{want, 0} { // the password is changed during --watch
				c.logins.doubt()
				if n := logInAtTwelve(t, c, outcome); n != want {
					t.Errorf("%v: the password was sent %d times, want %d", outcome, n, want)
				}
			}
		})
	}
}

func TestTLSAlertIsRecognized(t *testing.T) {
	got := Client{Protocol: "PLAINTEXT"}.howFar(&wire.RequestError{Cause: &wire.FrameSizeError{Size: 352518912}})
	if !strings.HasPrefix(got, "the server answers with TLS") || strings.Contains(got, "ZooKeeper") {
		t.Error(got)
	}
}

func TestAdvertisedNameThatDoesNotResolve(t *testing.T) {
	c := Client{Network: func(context.Context, string, string) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Err: &net.DNSError{Name: "kafka-0", Err: "no such host"}}
	}}
	if _, err := c.dial(t.Context(), "kafka-0:9092"); err == nil || !strings.Contains(err.Error(), "advertised.listeners") {
		t.Error(err)
	}
}

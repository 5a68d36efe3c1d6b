package client

import (
	"errors"
	"fmt"
	"net"
	"testing"

	"baton/zkstore/jute"

	"github.com/go-zookeeper/zk"
)

func TestClassify(t *testing.T) {
	for _, c := range []struct {
		err  error
		want Class
	}{
		{nil, OK}, {zk.ErrNoNode, NoNode}, {zk.ErrNodeExists, NodeExists}, {zk.ErrBadVersion, BadVersion},
		{zk.ErrNoServer, NotSent}, {zk.ErrSessionMoved, NotSent},
		{zk.ErrConnectionClosed, Unknown}, {zk.ErrClosing, Unknown}, {net.ErrClosed, Unknown},
		{zk.ErrSessionExpired, Ended}, {ErrSession, Ended},
		{zk.ErrNoAuth, Refused}, {zk.ErrShortBuffer, Refused}, {errors.New("unknown error: -6"), Refused},
	} {
		if got := Classify(c.err); got != c.want {
			t.Errorf("%v: class %d, want %d", c.err, got, c.want)
		}
		if c.err != nil && Classify(fmt.Errorf("get /x: %w", c.err)) != c.want {
			t.Errorf("%v: another class when wrapped", c.err)
		}
	}
}

// Every code that a server can send for a request is an answer, so the outcome of the request is known.
func TestCodesOfServersAreDefinite(t *testing.T) {
	for code := range codeErrors {
		if c := Classify(codeError(code)); c == Unknown && code != jute.ReconfigDisabled { // Baton sends no reconfig
			t.Errorf("the outcome after %v is unknown", code)
		}
	}
	for err, want := range map[error]Class{
		zk.ErrInvalidPath: Refused, zk.ErrInvalidFlags: Refused, zk.ErrAPIError: Refused, codeError(jute.Throttled): NotSent,
		explained(codeError(jute.LoginRequired)): Refused,
	} {
		if Classify(err) != want || Unless(want, err) != nil || Unless(NoNode, err) == nil {
			t.Errorf("%v has class %d", err, Classify(err))
		}
	}
}

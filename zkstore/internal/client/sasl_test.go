package client

import (
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore/internal/zktest"
	"baton/zkstore/jute"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

func TestLoginIsRejected(t *testing.T) {
	for name, c := range map[string]struct {
		server simzk.Options
		login  Login
		want   string
	}{
		"wrong password": {simzk.Options{}, Login{User: "kafka", Password: "hidden"},
			`the server rejected the login of user "kafka": wrong user name or password in the JAAS context Client`},
		"login required": {simzk.Options{RequireLogin: true}, Login{User: "kafka", Password: "hidden"},
			`the server rejected the login of user "kafka"`},
		"no logins at all": {simzk.Options{Users: map[string]string{}}, Login{User: "kafka", Password: "hidden", Context: "ZkClient"},
			`the server does not support logins, so user "kafka" of the JAAS context ZkClient`},
	} {
		addr, _ := zktest.Server(t, c.server)
		logged, logs := observer.New(zap.DebugLevel)
		cfg := testConfig(10*time.Second, addr)
		cfg.Login, cfg.Log = &c.login, zap.New(logged)
		var dials atomic.Int32
		cfg.Dialer = func(network, address string, timeout time.Duration) (net.Conn, error) {
			dials.Add(1)
			return net.DialTimeout(network, address, timeout)
		}
		for range 3 {
			begun := time.Now()
			_, err := Connect(t.Context(), cfg)
			if err == nil || !strings.Contains(err.Error(), "no ZooKeeper server accepts the login ("+addr+": "+c.want) {
				t.Errorf("%s: got %v, want %s", name, err, c.want)
			}
			if time.Since(begun) > cfg.ConnectTimeout/2 {
				t.Errorf("%s: waited for %v, although all servers have answered", name, time.Since(begun))
			}
		}
		if n := dials.Load(); n > 2 { // the second one if the client library took a second to close
			t.Errorf("%s: %d attempts to log in", name, n)
		}
		if n := logs.FilterMessage("cannot connect to a ZooKeeper server").Len(); n != 1 {
			t.Errorf("%s: %d log lines", name, n)
		}
		for _, line := range logs.All() {
			if text := line.Message + " " + strings.TrimSpace(textOf(line.ContextMap())); strings.Contains(text, c.login.Password) {
				t.Errorf("%s: the log has the password: %s", name, text)
			}
		}
	}
}

func textOf(fields map[string]any) (text string) {
	for k, v := range fields {
		if s, ok := v.(string); ok {
			text += k + "=" + s + " "
		}
	}
	return text
}

func TestLoginPausesGrow(t *testing.T) {
	p := loginPauses{pauses: map[loginAttempt]loginPause{}}
	l := &Login{User: "kafka", Password: "x"}
	rejected := l.rejected()
	for _, want := range []time.Duration{1, 2, 4, 8, 10, 10} {
		p.note("a:1", l, rejected)
		p.note("a:1", l, rejected) // the error of an attempt that was not made
		key := loginAttempt{"a:1", *l}
		last := p.pauses[key]
		if last.length != want*time.Second || p.check("a:1", l) == nil {
			t.Errorf("paused for %v, want %ds", last.length, want)
		}
		last.until = time.Now()
		p.pauses[key] = last
		if p.check("a:1", l) != nil || p.check("b:1", l) != nil || p.check("a:1", nil) != nil {
			t.Error("still paused")
		}
	}
	p.note("a:1", l, nil)
	if len(p.pauses) != 0 {
		t.Error("a login does not end the pauses")
	}
}

// The login ends with the time limit of the handshake, whatever the server sends.
func TestLoginWithBadServers(t *testing.T) {
	hello := jute.AppendFrame(nil, &jute.ConnectResponse{Timeout: 10000, SessionID: 1, Password: make([]byte, 16)})
	answer := func(xid int32, code jute.Code, token string) []byte {
		return jute.AppendFrame(nil, &jute.ReplyHeader{Xid: xid, Err: code}, &jute.SASLToken{Token: []byte(token)})
	}
	challenge := answer(1, 0, `realm="r",nonce="n",charset=utf-8,algorithm=md5-sess`)
	for name, c := range map[string]struct {
		send []byte
		want string
	}{
		"silence":          {nil, `no answer to the login of user "kafka": `},
		"an endless frame": {[]byte{0x7f, 0, 0, 0}, "frame too large"},
		"a short frame":    {[]byte{0, 0, 0, 1, 0}, "payload too short"},
		"another answer":   {answer(7, 0, ""), "unexpected answer to request 7"},
		"an error":         {answer(1, jute.Unimplemented, ""), "unimplemented"},
		"no challenge":     {answer(1, 0, "x"), `cannot log in as user "kafka": the server's challenge: expected name=value`},
		"no proof":         {append(challenge[:len(challenge):len(challenge)], answer(2, 0, "rspauth=0")...), "does not know the password"},
		"a kept failed login": {append(challenge[:len(challenge):len(challenge)],
			jute.AppendFrame(nil, &jute.ReplyHeader{Xid: 2}, &jute.SASLToken{})...), "rejected the login"},
	} {
		synctest.Test(t, func(t *testing.T) {
			client, server := net.Pipe()
			go func() {
				_, _ = jute.ReadFrame(server, 1000)
				go func() { _, _ = io.Copy(io.Discard, server) }()
				_, _ = server.Write(append(hello[:len(hello):len(hello)], c.send...))
			}()
			_, err := openSession(client, "", &jute.ConnectRequest{Password: make([]byte, 16)}, &Login{User: "kafka", Password: "hidden"},
				300*time.Millisecond)
			if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hidden") {
				t.Errorf("%s: got %v, want %s", name, err, c.want)
			}
			_ = client.Close()
			_ = server.Close()
		})
	}
}

// Logins are counted and logged with their user, and rejected ones are counted, too.
func TestLoginsAreCounted(t *testing.T) {
	withServer(t, nil, func(t *testing.T, _ *simzk.Server, n *network, cfg Config) {
		z, err := simzk.New(simzk.Options{Users: map[string]string{"counted": "right"}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = z.Close() })
		n.at["10.0.0.2:2181"] = z.ServeConn
		logged, logs := observer.New(zap.InfoLevel)
		cfg.Log, cfg.Login = zap.New(logged), &Login{User: "counted", Password: "right"}
		open(t, cfg)
		cfg.Login = &Login{User: "counted", Password: "wrong"}
		defer pauses.note("10.0.0.2:2181", cfg.Login, nil)
		_, err = Connect(t.Context(), cfg)
		m := cfg.Metrics.(*counts)
		if err == nil || m.logins.Load() != 1 || m.rejections.Load() != 1 || logs.FilterField(zap.String("user", "counted")).Len() != 1 {
			t.Errorf("%v, metrics %+v, log %v", err, m, logs.All())
		}
	})
}

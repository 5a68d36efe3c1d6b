package server_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"baton/config"
	"baton/controller/api"
	"baton/internal/auth/acl"
	"baton/kafka/sasl"
	"baton/kafka/server"
	"baton/kafka/server/servertest"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	franz "github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// scramUsers has the users alice, broker and admin, with their names as passwords. Reading the credentials of the user "unreadable"
// fails.
type scramUsers struct{}

func (scramUsers) Scram(_ context.Context, mechanism, user string) (string, error) {
	switch user {
	case "alice", "broker", "admin":
		return sasl.NewScram(mechanism, user, []byte("salt"), 4096)
	case "unreadable":
		return "", errors.New("ZooKeeper does not respond")
	}
	return "", nil
}

func saslSettings() config.SASL {
	s := config.SASL{Enabled: append(sasl.Mechanisms(), "GSSAPI"), Users: map[string]config.Secret{}, FailureDelay: time.Millisecond, MaxReauth: map[string]time.Duration{}}
	for _, user := range []string{"alice", "broker", "admin"} {
		s.Users[user] = config.NewSecret(user)
	}
	return s
}

// newSASLEndpoint requires a login.
func newSASLEndpoint(t *testing.T, s config.SASL, change func(*server.Config)) *testEndpoint {
	login := sasl.NewServer(s, scramUsers{})
	return newTestEndpoint(t, 1, func(c *server.Config) {
		c.SASL = func(string) *sasl.Server { return login }
		if change != nil {
			change(c)
		}
	})
}

func (r *testEndpoint) logIn(t *testing.T, mechanism, user, password string) (*peer, error) {
	p := r.dial(t)
	nc, err := sasl.Login(t.Context(), p.nc, config.SASL{Mechanism: mechanism, User: user, Password: config.NewSecret(password)})
	if err != nil {
		return p, err
	}
	return newPeer(t, nc), nil
}

func TestLoginAtEndpoint(t *testing.T) {
	r := newSASLEndpoint(t, saslSettings(), nil)
	for _, mechanism := range sasl.Mechanisms() {
		p, err := r.logIn(t, mechanism, "alice", "alice")
		if err != nil {
			t.Fatal(err)
		}
		p.checkServed()
		for _, user := range []string{"alice", "bob"} {
			p, err = r.logIn(t, mechanism, user, "wrong")
			var login *sasl.LoginError
			if !errors.As(err, &login) || !login.Rejected {
				t.Errorf("%s, %s: %v", mechanism, user, err)
			}
			p.expectClosed()
		}
	}
}

// Clients give up after an error, but try again or connect to a broker after a disconnect.
func TestNoResponseIfCredentialsAreUnknown(t *testing.T) {
	r := newSASLEndpoint(t, saslSettings(), nil)
	for mechanism, user := range map[string]string{sasl.ScramSHA512: "unreadable", "GSSAPI": "alice"} {
		p := r.dial(t)
		hello := kmsg.NewPtrSASLHandshakeRequest()
		hello.Mechanism = mechanism
		if mechanism == "GSSAPI" {
			p.send(hello)
			p.expectClosed()
			continue
		}
		p, err := r.logIn(t, mechanism, user, "x")
		var login *sasl.LoginError
		if !errors.As(err, &login) || login.Rejected {
			t.Errorf("%s: %v", mechanism, err)
		}
		p.expectClosed()
	}
}

// A client can ask for the versions before it logs in, and for nothing else.
func TestRequestsBeforeLogin(t *testing.T) {
	r := newSASLEndpoint(t, saslSettings(), nil)
	p := r.dial(t)
	if v := ask[*kmsg.ApiVersionsResponse](p, kmsg.NewPtrApiVersionsRequest()); v.ErrorCode != 0 || !slices.ContainsFunc(v.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == 36 && k.MaxVersion == 2 }) {
		t.Errorf("versions: %+v", v)
	}
	p.send(kmsg.NewPtrListGroupsRequest())
	p.expectClosed()
	if n := len(r.ctl.Calls()) + len(r.brokers[0].Frames()); n > 0 {
		t.Errorf("%d requests were served", n)
	}
}

// Clients without a principal of their own cannot have delegation tokens. Those of other clients would belong to Baton.
func TestDelegationTokens(t *testing.T) {
	secured := func(c *server.Config) { c.ACLs = func() (*acl.ACLs, error) { return testACLs(), nil } }
	plain, authorized := newTestEndpoint(t, 1, nil), newTestEndpoint(t, 1, secured)
	for _, r := range []*testEndpoint{newSASLEndpoint(t, saslSettings(), nil), newSASLEndpoint(t, saslSettings(), secured), plain, authorized} {
		r.setAllVersions()
		for key := int16(38); key <= 41; key++ {
			req := kmsg.RequestForKey(key)
			if r == plain {
				r.dial(t).ask(req) // forwarded: the brokers reject it, too
				continue
			}
			if r == authorized {
				resp := r.dial(t).ask(req)
				if got := reflect.ValueOf(resp).Elem().FieldByName("ErrorCode").Int(); got != 64 {
					t.Errorf("key %d: error %d", key, got)
				}
				continue
			}
			p, err := r.logIn(t, sasl.Plain, "admin", "admin")
			if err != nil {
				t.Fatal(err)
			}
			p.send(req)
			p.expectClosed()
		}
		if want := map[bool]int{true: 4}[r == plain]; len(r.brokers[0].Frames()) != want {
			t.Errorf("%d requests were forwarded, want %d", len(r.brokers[0].Frames()), want)
		}
	}
	create := &kmsg.CreateDelegationTokenRequest{Version: 3, OwnerPrincipalType: ptr("User"), OwnerPrincipalName: ptr("alice")}
	want := `{ErrorCode:64 PrincipalType:"User" PrincipalName:"alice" TokenRequesterPrincipalType:"User" TokenRequesterPrincipalName:"ANONYMOUS" IssueTimestamp:-1 ExpiryTimestamp:-1 MaxTimestamp:-1}`
	if got := textOf(authorized.dial(t).ask(create)); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// scramText has the credentials of users in Kafka's text format.
type scramText map[string]string

func (s scramText) Scram(_ context.Context, _, user string) (string, error) { return s[user], nil }

// franzClient connects like an ordinary client: it asks for the versions, logs in, and renews its session.
func franzClient(t *testing.T, addr, mechanism, user string) *kgo.Client {
	auth := scram.Auth{User: user, Pass: user}
	m := map[string]franz.Mechanism{sasl.Plain: plain.Auth{User: user, Pass: user}.AsMechanism(), sasl.ScramSHA256: auth.AsSha256Mechanism(), sasl.ScramSHA512: auth.AsSha512Mechanism()}[mechanism]
	c, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.SASL(m), kgo.RetryTimeout(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// loginCounter counts logins.
type loginCounter struct {
	server.NoMetrics
	first, again, failed atomic.Int32
}

func (c *loginCounter) AuthenticationFailed(string, bool) { c.failed.Add(1) }

func (c *loginCounter) Authenticated(_ string, again bool) {
	if again {
		c.again.Add(1)
	} else {
		c.first.Add(1)
	}
}

// Clients renew their session on the same connection.
func TestClientsRenewTheirSession(t *testing.T) {
	for _, mechanism := range sasl.Mechanisms() {
		t.Run(mechanism, func(t *testing.T) {
			t.Parallel()
			s, counter := saslSettings(), &loginCounter{}
			s.MaxReauth[mechanism] = 4 * time.Second // franz-go wants to renew it 2.5 s before its end
			r := newSASLEndpoint(t, s, func(c *server.Config) { c.Metrics = counter })
			c := franzClient(t, r.Addr(listener).String(), mechanism, "alice")
			for counter.again.Load() < 2 {
				if _, err := c.SeedBrokers()[0].Request(t.Context(), kmsg.NewPtrListGroupsRequest()); err != nil {
					t.Fatal(err)
				}
				time.Sleep(10 * time.Millisecond)
			}
			if n := counter.failed.Load(); n > 0 {
				t.Errorf("%d logins failed", n)
			}
		})
	}
}

// Requests are authorized, and quotas applied, for the user who has logged in.
func TestRequestsOfAuthenticatedUsers(t *testing.T) {
	r := newSASLEndpoint(t, saslSettings(), func(c *server.Config) {
		c.ACLs = func() (*acl.ACLs, error) { return testACLs(), nil }
		c.MapPrincipal = func(name, principal string) string {
			if name != listener {
				t.Errorf("listener %s", name)
			}
			return strings.Replace(principal, "User:broker", "User:bob", 1)
		}
	})
	for user, want := range map[string]int16{"admin": 0, "alice": 29, "broker": 29} {
		p, err := r.logIn(t, sasl.ScramSHA512, user, user)
		if err != nil {
			t.Fatal(err)
		}
		create := &kmsg.CreateTopicsRequest{Version: 6, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "x", NumPartitions: 1, ReplicationFactor: 1}}}
		if got := ask[*kmsg.CreateTopicsResponse](p, create).Topics[0].ErrorCode; got != want {
			t.Errorf("%s: error %d, want %d", user, got, want)
		}
	}
	calls := r.ctl.Calls()
	if len(calls) != 1 || calls[0].(api.CreateTopics).Caller.User != "admin" {
		t.Errorf("%+v", calls)
	}
}

// A slow TLS handshake delays no other connection.
func TestTLSHandshakesRunAtTheSameTime(t *testing.T) {
	var n atomic.Int32
	second := make(chan struct{})
	r := newTestEndpoint(t, 1, func(c *server.Config) {
		c.Secure = func(ctx context.Context, nc net.Conn, _ string) (net.Conn, string, error) {
			if n.Add(1) == 1 {
				select {
				case <-second:
				case <-ctx.Done():
				}
				return nil, "", errors.New("no certificate")
			}
			return struct{ net.Conn }{nc}, "User:CN=alice", nil
		}
	})
	slow := r.dial(t)
	_, _ = slow.nc.Write([]byte{22})
	for n.Load() == 0 {
		time.Sleep(time.Millisecond)
	}
	r.dial(t).checkServed()
	close(second)
	slow.expectClosed()
}

// pipes is a listener whose connections are pipes, so that a test can run in fake time.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if c, ok := <-p; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) Close() error   { close(p); return nil }
func (p pipes) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9290} }

// failureCount counts what an operator could take for a problem.
type failureCount struct {
	server.NoMetrics
	dropped, failed atomic.Int32
}

func (f *failureCount) Dropped(string)                    { f.dropped.Add(1) }
func (f *failureCount) AuthenticationFailed(string, bool) { f.failed.Add(1) }

// TestSilentPeerIsNoFailure: a peer that connects and sends nothing only wants to know whether the port is open.
func TestSilentPeerIsNoFailure(t *testing.T) {
	for name, secure := range map[string]func(*server.Config){
		"TLS": func(c *server.Config) {
			c.Secure = func(ctx context.Context, nc net.Conn, _ string) (net.Conn, string, error) {
				s := tls.Server(nc, &tls.Config{MinVersion: tls.VersionTLS12})
				return s, "", s.HandshakeContext(ctx)
			}
		},
		"SASL": func(c *server.Config) {
			c.SASL = func(string) *sasl.Server { return sasl.NewServer(config.SASL{Enabled: []string{"PLAIN"}}, nil) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				core, logs := observer.New(zap.WarnLevel)
				ln, counted := make(pipes), &failureCount{}
				c := server.Config{ID: servertest.BatonID, Listeners: []server.Listener{{Name: "L"}}, Metrics: counted, Log: zap.New(core),
					Listen: func(string) (net.Listener, error) { return ln, nil }}
				secure(&c)
				s := server.New(c, servertest.NewController(servertest.ViewFor(servertest.Full)), servertest.Brokers{})
				if err := s.Listen(); err != nil {
					t.Fatal(err)
				}
				ctx, stop := context.WithCancel(t.Context())
				served := make(chan error)
				go func() { served <- s.Serve(ctx) }()
				silent, at := net.Pipe()
				ln <- at
				if _, err := silent.Read(make([]byte, 1)); err == nil {
					t.Error("it has received something")
				}
				speaks, at := net.Pipe()
				ln <- at
				if _, err := speaks.Write([]byte{22}); err != nil { // the beginning of a TLS handshake, but no more
					t.Error(err)
				}
				if logs.Len()+int(counted.dropped.Load()+counted.failed.Load()) > 0 {
					t.Errorf("logged %v, dropped %d, failed %d", logs.All(), counted.dropped.Load(), counted.failed.Load())
				}
				_, _ = io.Copy(io.Discard, speaks)
				synctest.Wait()
				if logs.Len() != 1 || counted.dropped.Load() != 1 {
					t.Errorf("an incomplete login is not reported: %v, dropped %d", logs.All(), counted.dropped.Load())
				}
				stop()
				<-served
			})
		})
	}
}

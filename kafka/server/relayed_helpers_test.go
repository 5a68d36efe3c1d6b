package server_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"baton/config"
	"baton/internal/auth/acl"
	"baton/kafka/sasl"
	"baton/kafka/server"
	"baton/kafka/server/servertest"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"baton/kafka/wire/wiretest"
)

// The mechanisms that only the brokers of these tests have. ownMechanism has a last answer that is not empty.
const oauthBearer, ownMechanism = "OAUTHBEARER", "OWN"

// secretOf is the message with which a user logs in to a loginBroker.
func secretOf(user string) string { return "secret:" + user }

// loginBroker is a broker with a session for each connection. It accepts secretOf(user) with any mechanism, and the first message of SCRAM
// and PLAIN. It answers the message "expired" without an error and waits for more, as Kafka does, and never answers "hang".
type loginBroker struct {
	silent, down atomic.Bool
	lifetime     time.Duration
	// change can replace the response to a request.
	change func(kmsg.Response) kmsg.Response

	mu       sync.Mutex
	conns    []net.Conn
	open     int
	requests []string // after the login: the user, and the name of the API
	messages int      // of logins
	acls     *acl.ACLs
}

func (b *loginBroker) locked(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

func (b *loginBroker) connections() (open int) {
	synctest.Wait()
	b.locked(func() { open = b.open })
	return open
}

// received returns the requests since the last call.
func (b *loginBroker) received() (all string) {
	synctest.Wait()
	b.locked(func() { all, b.requests = strings.Join(b.requests, ", "), nil })
	return all
}

func (b *loginBroker) kill() {
	b.down.Store(true)
	b.locked(func() {
		for _, nc := range b.conns {
			_ = nc.Close()
		}
	})
}

// dial opens a connection that has the identity of a user, "" before a login.
func (b *loginBroker) dial(user string) (net.Conn, error) {
	if b.down.Load() {
		return nil, fmt.Errorf("connection refused")
	}
	near, far := net.Pipe()
	b.locked(func() { b.conns, b.open = append(b.conns, far), b.open+1 })
	go func() {
		defer b.locked(func() { b.open-- })
		defer far.Close()
		for s := (&brokerSession{broker: b, user: user}); ; {
			frame, err := wire.ReadFrame(far, nil, wire.MaxFrame)
			if err != nil {
				return
			}
			h, body, _ := wire.ParseRequestHeader(frame)
			req := kmsg.RequestForKey(h.Key)
			if req.SetVersion(h.Version); req.ReadFrom(body) != nil {
				return
			}
			if resp := s.answer(req); resp != nil && !b.silent.Load() {
				if b.change != nil {
					resp = b.change(resp)
				}
				_, _ = far.Write(wire.AppendResponse(nil, h.CorrelationID, resp))
			}
		}
	}()
	return near, nil
}

type brokerSession struct {
	broker          *loginBroker
	mechanism, user string
}

func (s *brokerSession) answer(req kmsg.Request) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.SASLHandshakeRequest:
		s.mechanism, s.user = req.Mechanism, ""
		return req.ResponseKind()
	case *kmsg.SASLAuthenticateRequest:
		s.broker.locked(func() { s.broker.messages++ })
		return s.authenticate(req)
	case *kmsg.CreateDelegationTokenRequest:
		resp := &kmsg.CreateDelegationTokenResponse{Version: req.Version, PrincipalType: "User", PrincipalName: s.user}
		switch {
		case s.user == "":
			resp.ErrorCode, resp.PrincipalName = kerr.IllegalSaslState.Code, "ANONYMOUS"
			return resp
		case len(req.Renewers) > 0 && req.Renewers[0].PrincipalType != "User":
			resp.ErrorCode = kerr.InvalidPrincipalType.Code
			return resp
		}
		s.note(req)
		return resp
	case *kmsg.MetadataRequest:
		s.note(req)
		return s.metadata(req)
	}
	s.note(req)
	return req.ResponseKind()
}

func (s *brokerSession) note(req kmsg.Request) {
	s.broker.locked(func() { s.broker.requests = append(s.broker.requests, s.user+" "+kmsg.NameForKey(req.Key())) })
}

func (s *brokerSession) authenticate(req *kmsg.SASLAuthenticateRequest) kmsg.Response {
	resp, message := &kmsg.SASLAuthenticateResponse{Version: req.Version}, string(req.SASLAuthBytes)
	switch user, ok := strings.CutPrefix(message, secretOf("")); {
	case message == "hang":
		return nil
	case message == "expired":
		resp.SASLAuthBytes = []byte(`{"status":"invalid_token"}`)
		return resp
	case strings.HasPrefix(message, "n,,n="):
		s.user, _, _ = strings.Cut(message[len("n,,n="):], ",")
		resp.SASLAuthBytes = []byte("v=by the broker")
	case strings.HasPrefix(message, "\x00"):
		s.user = strings.Split(message, "\x00")[1]
	case !ok:
		resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, new("the broker rejects "+message)
		return resp
	case s.mechanism == ownMechanism:
		s.user, resp.SASLAuthBytes = user, []byte("welcome")
	default:
		s.user = user
	}
	resp.SessionLifetimeMillis = s.broker.lifetime.Milliseconds()
	return resp
}

// metadata has the authorized operations, which a broker shows only with Describe.
func (s *brokerSession) metadata(req *kmsg.MetadataRequest) kmsg.Response {
	resp := kmsg.NewPtrMetadataResponse()
	resp.Version = req.Version
	var acls *acl.ACLs
	s.broker.locked(func() { acls = s.broker.acls })
	operations := func(r acl.Resource) int32 {
		if !acls.Decide("User:"+s.user, "127.0.0.1", acl.Describe, r) {
			return 0
		}
		return acls.AuthorizedOperations("User:"+s.user, "127.0.0.1", r)
	}
	resp.AuthorizedOperations = operations(acl.ClusterResource)
	for _, t := range req.Topics {
		out := kmsg.NewMetadataResponseTopic()
		out.Topic, out.ErrorCode = new(strings.ToValidUTF8(*t.Topic, "?")), kerr.TopicAuthorizationFailed.Code
		if field := operations(acl.Resource{Type: acl.Topic, Name: *out.Topic}); field != 0 {
			out.ErrorCode, out.AuthorizedOperations = kerr.UnknownTopicOrPartition.Code, field
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// relayingEndpoint is an endpoint with the routes of a real configuration, in fake time. Its brokers have the ACLs of testACLs.
type relayingEndpoint struct {
	t       *testing.T
	config  *config.Config
	ln      pipes
	ctl     *servertest.Controller
	brokers []*loginBroker
	logs    *observer.ObservedLogs
	counted sync.Map // result → *atomic.Int32
	failureCount
}

func (r *relayingEndpoint) Request(int16, bool, time.Duration) {}
func (r *relayingEndpoint) LoginRelayed(_, result string)      { r.counter(result).Add(1) }
func (r *relayingEndpoint) BrokerAsked(_, result string)       { r.counter("question " + result).Add(1) }

func (r *relayingEndpoint) counter(name string) *atomic.Int32 {
	n, _ := r.counted.LoadOrStore(name, new(atomic.Int32))
	return n.(*atomic.Int32)
}

func (r *relayingEndpoint) Route(mechanism string) config.LoginRoute {
	return r.config.LoginRoute(listener, mechanism, r.config.BrokerLogins(listener))
}

func (r *relayingEndpoint) RelaysUser(mechanism, user string) (relay, verify bool) {
	return r.config.RelaysUser(listener, mechanism, user, r.config.BrokerLogins(listener))
}

// The settings of brokers in these tests, besides their mechanisms.
const (
	withACLs       = "authorizer.class.name=kafka.security.authorizer.AclAuthorizer"
	withAuthorizer = "authorizer.class.name=org.example.A\ncontroller.authorizer.fallback=ask.brokers"
	withTokens     = "delegation.token.secret.key=k"
)

// relaying runs a test with an endpoint and n brokers. The brokers log in with PLAIN, as the user broker.
func relaying(t *testing.T, n int, settings string, change func(*server.Config), test func(*testing.T, *relayingEndpoint)) {
	t.Helper()
	c, _, err := config.Parse(strings.NewReader(fmt.Sprintf(`node.id=2000000
zookeeper.connect=zk:2181
listeners=%[1]s://h:1
listener.security.protocol.map=%[1]s:SASL_PLAINTEXT
inter.broker.listener.name=%[1]s
sasl.mechanism.inter.broker.protocol=PLAIN
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,OAUTHBEARER,OWN
listener.name.%[2]s.plain.sasl.jaas.config=a.PlainLoginModule required username=broker password=broker user_broker=broker user_alice=alice;
%[3]s`, listener, strings.ToLower(listener), settings)), "test", nil)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		core, logs := observer.New(zap.DebugLevel)
		r := &relayingEndpoint{t: t, config: c, ln: make(pipes), logs: logs, ctl: servertest.NewController(servertest.ViewFor(servertest.Full))}
		var live servertest.Brokers
		for i := range n {
			r.brokers = append(r.brokers, &loginBroker{acls: testACLs()})
			live = append(live, server.Endpoint{ID: int32(i), Addr: fmt.Sprint("h", i, ":1")})
		}
		broker := func(addr string) *loginBroker {
			return r.brokers[slices.IndexFunc(live, func(e server.Endpoint) bool { return e.Addr == addr })]
		}
		login := sasl.NewServer(c.ListenerSecurity(listener).SASL, scramUsers{}).Relaying(r)
		cfg := server.Config{ID: servertest.BatonID, Listeners: []server.Listener{{Name: listener}}, Metrics: r, Log: zap.New(core),
			Listen:       func(string) (net.Listener, error) { return r.ln, nil },
			SASL:         func(string) *sasl.Server { return login },
			AsksBrokers:  c.AsksBrokers,
			Dial:         func(_ context.Context, _, addr string) (net.Conn, error) { return broker(addr).dial("baton") },
			DialAsClient: func(_ context.Context, _, addr string, _ bool) (net.Conn, error) { return broker(addr).dial("") },
		}
		switch c.AuthorizerKind() {
		case config.KafkaACLs:
			cfg.ACLs = func() (*acl.ACLs, error) { return testACLs(), nil }
		case config.OtherAuthorizer:
			doubtful(&cfg)
			cfg.ACLs = func() (*acl.ACLs, error) {
				return acl.New(acl.Settings{SuperUsers: []string{"User:broker", "User:root"}}), nil
			}
		}
		if change != nil {
			change(&cfg)
		}
		s := server.New(cfg, r.ctl, live)
		if err := s.Listen(); err != nil {
			t.Fatal(err)
		}
		serveUntilCleanup(t, s)
		test(t, r)
		for _, e := range logs.All() {
			if text := fmt.Sprint(e.Message, e.ContextMap()); strings.Contains(text, secretOf("")) || strings.Contains(text, "wrong secret") {
				t.Errorf("a secret is in the log: %s", text)
			}
		}
	})
}

// fromLoopback is a pipe with the address that testACLs has.
type fromLoopback struct{ net.Conn }

func (fromLoopback) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} }

func (r *relayingEndpoint) dial() *peer {
	near, far := net.Pipe()
	r.ln <- fromLoopback{far}
	r.t.Cleanup(func() { _ = near.Close() })
	p := newPeer(r.t, near)
	_ = near.SetDeadline(time.Now().Add(time.Hour))
	return p
}

// try returns the response to a request, nil if the connection is closed.
func try[T kmsg.Response](p *peer, req kmsg.Request) (none T) {
	p.id++
	resp, err := wiretest.Ask(p.nc, p.br, p.client, p.id, req)
	if err != nil {
		return none
	}
	return resp.(T)
}

// authenticate begins a login, and returns the response to its first message.
func (p *peer) authenticate(mechanism, message string) *kmsg.SASLAuthenticateResponse {
	try[*kmsg.SASLHandshakeResponse](p, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism})
	return try[*kmsg.SASLAuthenticateResponse](p, &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte(message)})
}

func (r *relayingEndpoint) as(user string) *peer {
	r.t.Helper()
	p := r.dial()
	if resp := p.authenticate(oauthBearer, secretOf(user)); resp == nil || resp.ErrorCode != 0 {
		r.t.Fatalf("%s cannot log in: %+v", user, resp)
	}
	return p
}

// creates returns the error codes for new topics, or closed.
func (p *peer) creates(topics ...string) string {
	req := &kmsg.CreateTopicsRequest{Version: 4}
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 1})
	}
	resp := try[*kmsg.CreateTopicsResponse](p, req)
	if resp == nil {
		return closed
	}
	var codes []string
	for _, t := range resp.Topics {
		codes = append(codes, fmt.Sprint(t.ErrorCode))
	}
	return strings.Join(codes, " ")
}

func (p *peer) changesISR() bool {
	resp := try[*kmsg.AlterPartitionResponse](p, servertest.Request(kmsg.AlterPartition.Int16(), 0, servertest.Full))
	return resp != nil && resp.ErrorCode == 0
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

// serveUntilCleanup waits for the server at the end of a test. It may still sleep then, and the clock of a bubble stops with its test.
func serveUntilCleanup(t *testing.T, s *server.Server) {
	served := make(chan error, 1)
	go func() { served <- s.Serve(t.Context()) }()
	t.Cleanup(func() { <-served })
}

// Package server is Baton's Kafka endpoint. Brokers send their controller requests to it, and clients connect to it
// because the metadata lists Baton as a node.
//
// It makes no decisions. It answers a request with the Controller's reply, forwards it unchanged to a live broker
// (proxy.go), or rejects it with an error code that the sender understands. A client must not fail because it picked
// Baton from the metadata. If the brokers have an authorizer, only the authorized parts of a request are forwarded
// (forward_authorized.go). If Baton does not know whether the brokers would deny a request, it closes the connection (access.go).
// A broker verifies the logins that Baton cannot (relayed.go), and runs the authorizers that Baton cannot (asked.go).
// What the brokers have withdrawn by a restart ends here, too (withdrawn.go).
//
// One goroutine serves each connection: it reads a request, answers it and reads the next one, as brokers do. Clients
// rely on that order. dispatch.go has the table of APIs, and each API has its own file, NN_name.go.
//
// Baton asks for a delegation token to learn who a client is. After a relayed login, it sends a request that a broker always refuses. The
// refusal names the principal, and is the only proof of the login: brokers answer an expired OAuth token without an error.
//
// Debugging:
//
//   - A client is denied or disconnected: access.go, internal/auth/acl and node/internal/access. admission.go has the limits, and idle.go
//     says which idle connections end early.
//   - A login is relayed, or another authorizer denies: config/loginroutes.go decides. kafka/sasl/relay.go, relayed.go and asked.go do it,
//     and admin/check/logins.go describes it.
//   - A removed user still works, or a new password does not: withdrawn.go and confirmation.go. node/internal/access/follow.go applies the
//     files, and node/internal/security/passwords.go has Baton's own login.
package server

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/internal/auth/acl"
	"baton/kafka/sasl"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/zap"
)

// Controller is the part of the controller that the endpoint uses.
type Controller interface {
	Active() bool
	// Call passes a request to the planner and waits for its reply.
	Call(ctx context.Context, body api.CallBody) (api.ReplyBody, error)
	// View runs f on the event loop's goroutine. The loop waits for f, so f should only copy data.
	View(ctx context.Context, f func(planner.View)) error
}

// Endpoint is the address of a live broker.
type Endpoint struct {
	ID   int32
	Addr string
}

// Brokers returns the live brokers. It works in a standby too.
type Brokers interface {
	Endpoints(listener string) []Endpoint
}

// Metrics counts requests and connections. If Config.Metrics is nil, nothing is counted.
type Metrics interface {
	// Request is called for each answered request. proxied tells whether a broker answered it.
	Request(key int16, proxied bool, took time.Duration)
	// Dropped is called for each connection that the server closes, unless its peer closed it first or it was idle.
	Dropped(reason string)
	// Connections is called with +1 for an opened and -1 for a closed connection.
	Connections(delta int)
	// Throttled is called for each request whose client exceeds its quota and is throttled.
	Throttled(key int16)
	// Denied is called for each broker request that is rejected because its principal lacks ClusterAction.
	Denied(key int16)
	// Authenticated and AuthenticationFailed count logins. again tells that the client had already authenticated on the connection.
	Authenticated(listener string, again bool)
	AuthenticationFailed(listener string, again bool)
	// SessionExpired is called for each connection that is closed because its session has ended.
	SessionExpired(listener string)
	// LoginRelayed is called for each login that Baton passes on to a broker, or tries to. result is ok, failed, no_broker or broken.
	LoginRelayed(listener, result string)
	// BrokerAsked is called for each request about whose permissions a broker is asked. result is answered or broken.
	BrokerAsked(listener, result string)
}

// Listener is an address to listen on. Name is a listener name of the brokers.
type Listener struct{ Name, Bind string }

// InternalTopic has the settings for one of Kafka's internal topics, as brokers have them.
type InternalTopic struct {
	Partitions   int32
	Factor       int16
	SegmentBytes int32
	MinISR       int32 // transaction.state.log.min.isr; not used for offsets
}

// Config has the settings that do not change while the server runs, and functions for those that can. A limit of zero
// means the default that is given here.
type Config struct {
	ID           int32
	ClusterID    func() string // can be empty until it is read from ZooKeeper
	FeatureEpoch func() int64  // the version of /feature, or -1 if it does not exist or is not enabled
	Listeners    []Listener
	// AwaitSettings returns when the cluster-wide settings are those of a registered broker. nil means that they always are.
	AwaitSettings func(context.Context) error
	AutoCreate    func() bool          // auto.create.topics.enable
	DeleteTopics  func() bool          // delete.topic.enable
	Features      func() bool          // whether the inter-broker protocol version is 2.7-IV0 or later
	Offsets       func() InternalTopic // current offsets.topic.* settings; defaults 50, 3, 100 MiB
	Transactions  func() InternalTopic // transaction.state.log.*; defaults 50, 3, 100 MiB, 2

	MaxFrame       int           // socket.request.max.bytes: 100 MiB
	MaxConnections int           // max.connections: limited only by open files
	IdleTimeout    time.Duration // connections.max.idle.ms: 10 min; negative: no limit. Java producers and consumers: see idle.go
	CallTimeout    time.Duration // 30 s: how long a request waits for the controller

	// ConnectionLimit replaces MaxConnections if the limit can change or be 0.
	ConnectionLimit func() int
	// BrokerListeners are the listeners over which brokers connect to their controller. If there are other listeners
	// too, a connection over one of these counts as a broker's, whatever its address.
	BrokerListeners []string

	Log     *zap.Logger
	Metrics Metrics
	// BrokerConfig returns Baton's settings, for DescribeConfigs requests with its own id.
	BrokerConfig func() map[string]string
	// Listen opens a listener's socket. nil means TCP.
	Listen func(addr string) (net.Listener, error)
	// ACLs returns the current ACLs, or nil if the brokers have no authorizer. An error means that they could not be read yet.
	ACLs func() (*acl.ACLs, error)
	// Principal returns the principal of the connections over a listener. nil means User:ANONYMOUS.
	Principal func(listener string) string
	// Dial opens a connection to a broker. nil means plain TCP.
	Dial func(ctx context.Context, listener, addr string) (net.Conn, error)

	// Secure does the TLS handshake of an accepted connection and returns the client's principal. It returns nc itself for a listener
	// without TLS. nil means that no listener uses TLS.
	Secure func(ctx context.Context, nc net.Conn, listener string) (_ net.Conn, principal string, _ error)
	// SASL returns what authenticates the clients of a listener, or nil for a listener without SASL. nil means that no listener uses
	// SASL.
	SASL func(listener string) *sasl.Server
	// MapPrincipal returns the principal for which ACLs and quotas of a client are looked up (controller.principal.map). nil means the
	// principal itself.
	MapPrincipal func(listener, principal string) string
	// Doubt returns why the brokers may allow a client what the ACLs deny it, "" if they would deny it, too. principal is the one before
	// MapPrincipal, or "" for a relayed login. nil means that the ACLs are those of the brokers.
	Doubt func(listener, principal string) string
	// OwnPrincipal returns the principal with which Baton forwards requests to a listener of the brokers, "" if it is unknown. nil means one
	// that may do everything.
	OwnPrincipal func(listener string) string
	// DialAsClient opens a connection to a broker without a login. It presents Baton's certificate only if certificate is true: the client
	// has presented one, and a login follows. nil means plain TCP.
	DialAsClient func(ctx context.Context, listener, addr string, certificate bool) (net.Conn, error)
	// OnOwnHost reports whether a broker's host on a listener is Baton's. Kerberos logins are relayed only to it. nil means every host.
	OnOwnHost func(listener, host string) bool
	// AsksBrokers reports whether brokers are asked what clients may do. ACLs then has only the brokers and super users. nil means no.
	AsksBrokers func() bool
	// ControllerListener is the listener on which Baton has a login of its own. Empty means that of each client.
	ControllerListener string
	// OptionalListeners names the listeners that are left out if they cannot be bound. Addr returns nil for them then.
	OptionalListeners []string
	// FromBroker is called with the first request of a connection that only brokers send, and the time when the connection was opened. It may be nil.
	FromBroker func(opened time.Time)
	// LostZooKeeper reports whether ZooKeeper has stopped answering this Baton. Standbys learn that from their heartbeats. It may be nil.
	LostZooKeeper func() bool
	// ClientACLs replaces ACLs on the listeners that are not among BrokerListeners, where no principal counts as a broker. It may be nil.
	ClientACLs func() (*acl.ACLs, error)
	// BrokerFacts lets brokers confirm passwords for PLAIN and super users. nil means that SASL and ACLs decide alone.
	BrokerFacts func(listener string) BrokerFacts
	// Self returns the node that this Baton is in the metadata while it is active. nil means one without endpoints.
	Self func() cluster.Broker
}

// noTimeout is long enough never to be reached.
const noTimeout = 100 * 365 * 24 * time.Hour

// Server is the endpoint. It starts with Listen and Serve.
type Server struct {
	cfg            Config
	ctl            Controller
	brokers        Brokers
	log            *zap.Logger
	logLimiter     logLimiter
	denialLog      logLimiter           // separate, so that it is not suppressed by other warnings
	apis           map[kmsg.Key]*ownAPI // apiTable, to which a handler cannot refer
	brokerVersions supportedVersions
	changing       atomic.Int32 // requests for the controller whose responses are not written yet
	fileLimits     fileLimits
	brokerAddrs    brokerAddrs
	// brokerChecks limits how many connections beyond the limit are checked at a time for whether a broker opened
	// them.
	brokerChecks chan struct{}
	// Separate, so that large requests of brokers do not wait for those of clients.
	brokerMemory, clientMemory requestMemory
	responses                  responseMemory
	forwardMemory              requestMemory // see forward_authorized.go
	changeLog                  logLimiter
	loginLog                   logLimiter
	doubtLog                   logLimiter
	decisionLog                logLimiter
	silent                     silentBrokers
	logins                     map[string]*loginLimit // by listener
	openings                   map[string]*budget     // by listener, see maxOpenings
	failures                   failures
	confirmations              confirmations
	serving                    context.Context // of Serve, for the work that connections share

	mu        sync.Mutex
	listeners []net.Listener // in the order of cfg.Listeners; nil for one that is left out
	// conns has the admitted connections, and with nil those to brokers on behalf of clients. Nothing is added once closed is true, so closeAll ends all of them.
	conns map[net.Conn]*client
	// clients is always the number of conns that are not nil.
	clients int
	closed  bool
	wg      sync.WaitGroup
}

// New returns a server that does not listen yet.
func New(cfg Config, c Controller, b Brokers) *Server {
	cfg.setDefaults()
	s := &Server{
		cfg: cfg, ctl: c, brokers: b, log: cfg.Log,
		apis: apiTable, conns: map[net.Conn]*client{}, fileLimits: readFileLimits(), brokerChecks: make(chan struct{}, maxBrokerChecks),
		brokerMemory: newRequestMemory(cfg.MaxFrame), clientMemory: newRequestMemory(cfg.MaxFrame),
		responses:     responseMemory{newBudget(awaitedBytes), newBudget(otherBytes)},
		forwardMemory: newRequestMemory(cfg.MaxFrame), logins: map[string]*loginLimit{}, openings: map[string]*budget{},
	}
	for _, l := range cfg.Listeners {
		s.logins[l.Name], s.openings[l.Name] = newLoginLimit(maxLogins), newBudget(maxOpenings)
	}
	s.confirmations.all = map[claim]*confirmation{}
	s.brokerVersions.byBroker = map[int32]map[int16][2]int16{}
	return s
}

func (c *Config) setDefaults() {
	c.Listeners = slices.Clone(c.Listeners)
	for i := range c.Listeners {
		c.Listeners[i].Name = strings.ToUpper(c.Listeners[i].Name) // as in znodes and requests
	}
	if c.MaxFrame <= 0 {
		c.MaxFrame = 100 << 20
	}
	if c.MaxConnections <= 0 {
		c.MaxConnections = math.MaxInt32
	}
	c.BrokerListeners = slices.Clone(c.BrokerListeners)
	for i := range c.BrokerListeners {
		c.BrokerListeners[i] = strings.ToUpper(c.BrokerListeners[i])
	}
	switch {
	case c.IdleTimeout == 0:
		c.IdleTimeout = 10 * time.Minute
	case c.IdleTimeout < 0:
		c.IdleTimeout = noTimeout
	}
	if c.CallTimeout <= 0 {
		c.CallTimeout = 30 * time.Second
	}
	setDefault(&c.ConnectionLimit, c.MaxConnections)
	setDefault(&c.ClusterID, "")
	setDefault(&c.FeatureEpoch, -1)
	setDefault(&c.AutoCreate, true)
	setDefault(&c.DeleteTopics, true)
	setDefault(&c.Features, true)
	setDefault(&c.BrokerConfig, nil)
	setDefault(&c.Self, cluster.Broker{ID: c.ID})
	if c.AwaitSettings == nil {
		c.AwaitSettings = func(context.Context) error { return nil }
	}
	if c.ACLs == nil {
		c.ACLs = func() (*acl.ACLs, error) { return nil, nil } // there is no authorizer
	}
	if c.Principal == nil {
		c.Principal = func(string) string { return "User:" + anonymous }
	}
	if c.MapPrincipal == nil {
		c.MapPrincipal = func(_, principal string) string { return principal }
	}
	if c.Doubt == nil {
		c.Doubt = func(_, _ string) string { return "" }
	}
	c.Log = cmp.Or(c.Log, zap.NewNop())
	c.Metrics = cmp.Or[Metrics](c.Metrics, noMetrics{})
	if c.Listen == nil {
		c.Listen = func(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }
	}
	var d net.Dialer
	if c.Dial == nil {
		c.Dial = func(ctx context.Context, _, addr string) (net.Conn, error) { return d.DialContext(ctx, "tcp", addr) }
	}
	if c.DialAsClient == nil {
		c.DialAsClient = func(ctx context.Context, _, addr string, _ bool) (net.Conn, error) {
			return d.DialContext(ctx, "tcp", addr)
		}
	}
	if c.OnOwnHost == nil {
		c.OnOwnHost = func(_, _ string) bool { return true }
	}
	setDefault(&c.AsksBrokers, false)
	c.Offsets = withTopicDefaults(c.Offsets, InternalTopic{Partitions: 50, Factor: 3, SegmentBytes: 100 << 20})
	c.Transactions = withTopicDefaults(c.Transactions, InternalTopic{Partitions: 50, Factor: 3, SegmentBytes: 100 << 20, MinISR: 2})
}

// setDefault makes a function that is nil return a constant.
func setDefault[T any](f *func() T, value T) {
	if *f == nil {
		*f = func() T { return value }
	}
}

func withTopicDefaults(now func() InternalTopic, d InternalTopic) func() InternalTopic {
	setDefault(&now, d)
	return func() InternalTopic {
		t := now()
		return InternalTopic{cmp.Or(t.Partitions, d.Partitions), cmp.Or(t.Factor, d.Factor), cmp.Or(t.SegmentBytes, d.SegmentBytes), cmp.Or(t.MinISR, d.MinISR)}
	}
}

type noMetrics struct{}

func (noMetrics) Request(int16, bool, time.Duration) {}
func (noMetrics) Dropped(string)                     {}
func (noMetrics) Connections(int)                    {}
func (noMetrics) Throttled(int16)                    {}
func (noMetrics) Denied(int16)                       {}
func (noMetrics) Authenticated(string, bool)         {}
func (noMetrics) AuthenticationFailed(string, bool)  {}
func (noMetrics) SessionExpired(string)              {}
func (noMetrics) LoginRelayed(string, string)        {}
func (noMetrics) BrokerAsked(string, string)         {}

// Listen binds all listeners, or none if one fails that is not optional. Connections wait in the kernel until Serve.
func (s *Server) Listen() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.cfg.Listeners {
		ln, err := s.cfg.Listen(l.Bind)
		if err != nil && slices.Contains(s.cfg.OptionalListeners, l.Name) {
			s.log.Error("cannot open a listener, so its clients cannot reach the controller: correct listeners, and restart Baton",
				zap.String("listener", l.Name), zap.Error(err))
			ln = nil
		} else if err != nil {
			s.closeListeners()
			s.listeners = nil
			return fmt.Errorf("listen %s on %s: %w", l.Name, l.Bind, err)
		}
		s.listeners = append(s.listeners, ln)
	}
	return nil
}

// Addr returns the address that a listener is bound to, or nil.
func (s *Server) Addr(name string) net.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, l := range s.cfg.Listeners {
		if strings.EqualFold(l.Name, name) && i < len(s.listeners) && s.listeners[i] != nil {
			return s.listeners[i].Addr()
		}
	}
	return nil
}

// Serve accepts and serves connections until ctx ends or a listener is closed. Then it closes all listeners and
// connections, and returns when they have ended. A Server can serve only once.
func (s *Server) Serve(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.serving = ctx
	s.mu.Lock()
	listeners := append([]net.Listener(nil), s.listeners...)
	s.mu.Unlock()
	for i, ln := range listeners {
		if ln == nil {
			continue
		}
		s.wg.Go(func() {
			defer cancel()
			s.accept(ctx, ln, s.cfg.Listeners[i].Name)
		})
	}
	<-ctx.Done()
	s.awaitResponses()
	s.closeAll()
	s.wg.Wait()
	return nil
}

// lastResponses limits how long a server that stops writes the controller's last replies.
const lastResponses = time.Second

// awaitResponses waits until these are written. A client whose connection is closed instead repeats a change that has succeeded.
func (s *Server) awaitResponses() {
	for end := time.Now().Add(lastResponses); s.changing.Load() > 0 && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
}

// closeListeners needs s.mu.
func (s *Server) closeListeners() {
	for _, ln := range s.listeners {
		if ln != nil {
			_ = ln.Close()
		}
	}
}

func (s *Server) closeAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.closeListeners()
	for nc := range s.conns {
		_ = nc.Close()
	}
}

// trackBackend registers a connection to a broker on behalf of a client, so closeAll can close it.
func (s *Server) trackBackend(nc net.Conn) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return net.ErrClosed
	case len(s.conns) >= s.fileLimits.brokers:
		return errTooManyConnections
	}
	s.conns[nc] = nil
	return nil
}

func (s *Server) untrack(nc net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conns[nc] != nil {
		s.clients--
	}
	delete(s.conns, nc)
}

// SetBrokerVersions sets the API versions of a broker, from its ApiVersions response. nil removes those of a broker that is offline.
func (s *Server) SetBrokerVersions(broker int32, keys map[int16][2]int16) {
	s.brokerVersions.set(broker, keys)
}

// Package channel sends control requests to brokers. There is one channel for each online broker, with one request in flight. Responses return
// as events. It is Kafka's ControllerChannelManager without the queue: the planner decides what to send next and what to send again. It
// receives every response and every lost connection.
//
// The package guarantees:
//
//   - A request is sent on the connection for which it was made, or not at all. A request without a response when its connection ends is
//     not repeated here. The ChannelDown of that connection means that the request has to be sent again.
//   - ChannelUp comes before the first response of a connection, and ChannelDown after the last one. The ChannelDown of a replaced channel
//     comes before the ChannelUp of its successor.
//   - Config.Gate is called immediately before every frame. A frame that was started is completed, or its connection is closed.
//   - When Close has returned, nothing more is written, no goroutine is left, and the sink is not called again. Close reports no ChannelDown.
//
// A broker that hangs, rejects requests, sends invalid responses or has no endpoint for the listener affects only its own channel.
//
// Debugging: session.go is one connection, encode.go the content of requests, body.go the part that the requests to several brokers share,
// answer.go the parsing of responses.
package channel

import (
	"cmp"
	"context"
	"net"
	"strconv"
	"sync"
	"time"
	"weak"

	"baton/cluster"
	"baton/controller/api"
	"baton/kafka/wire"

	"go.uber.org/zap"
)

// Versions are the request versions of the inter-broker protocol. A broker with a lower maximum is sent its maximum.
type Versions struct{ LeaderAndISR, UpdateMetadata, StopReplica int16 }

// Metrics receives measurements. Its methods are called from several goroutines.
type Metrics interface {
	// Sending: a request is about to be written. again means that the last one of its kind got no response, or an error for all of it.
	Sending(broker int32, kind api.RequestKind, waited time.Duration, again bool)
	// RoundTrip: the response arrived after d.
	RoundTrip(broker int32, kind api.RequestKind, d time.Duration)
	// Connected: a channel was connected or disconnected.
	Connected(broker int32, up bool)
}

// Config configures a Manager. Durations, Dial, Gate, Log and Metrics have defaults.
type Config struct {
	ControllerID        int32           // the client id is its decimal string, as Kafka's is
	Listener            string          // the control plane listener if configured, else the inter-broker listener
	InterBrokerListener string          // the listener whose addresses LeaderAndIsr gives for the live leaders
	Versions            func() Versions // is called for each request, because the protocol changes during an upgrade
	RequestTimeout      time.Duration   // the limit from the first byte written to the response; 30 s by default
	ConnectTimeout      time.Duration   // the limit for opening a connection; 10 s by default
	Backoff             time.Duration   // the pause after a failure, doubled with each one in a row; 100 ms by default
	MaxBackoff          time.Duration   // the longest pause after a failure; 1 s by default
	// Gate is called immediately before a frame is written. False means that this process may have lost its ZooKeeper session. Then the frame
	// is not started and the connection is closed. It is opened again when Gate returns true.
	Gate func() bool
	// Dial must return when its context ends, because Close waits for it.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// AwaitLoss is called when a channel begins, and while it has no connection. It returns when the broker seems to have ended, with the
	// evidence or with the guard that prevents the suspicion, or when its context ends. It may be nil.
	AwaitLoss func(context.Context, cluster.Broker) api.BrokerRefused
	// OnVersions receives the API versions of a broker (api key → minimum, maximum) before the ChannelUp of that connection.
	OnVersions func(broker int32, keys map[int16][2]int16)
	Log        *zap.Logger
	Metrics    Metrics
}

const keepAlive = 15 * time.Second

func (c Config) withDefaults() Config {
	def := func(d *time.Duration, v time.Duration) {
		if *d <= 0 {
			*d = v
		}
	}
	def(&c.RequestTimeout, 30*time.Second)
	def(&c.ConnectTimeout, 10*time.Second)
	def(&c.Backoff, 100*time.Millisecond)
	def(&c.MaxBackoff, time.Second)
	c.MaxBackoff = max(c.MaxBackoff, c.Backoff)
	if c.Gate == nil {
		c.Gate = func() bool { return true }
	}
	if c.Dial == nil {
		d := &net.Dialer{KeepAlive: keepAlive}
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) { return d.DialContext(ctx, "tcp", addr) }
	}
	if c.OnVersions == nil {
		c.OnVersions = func(int32, map[int16][2]int16) {}
	}
	c.Log = cmp.Or(c.Log, zap.NewNop())
	c.Metrics = cmp.Or[Metrics](c.Metrics, noMetrics{})
	return c
}

// version returns the request version for a broker with the given maximum.
func (c *Config) version(kind api.RequestKind, brokerMax int16) int16 {
	v := c.Versions()
	configured := [...]int16{v.LeaderAndISR, v.UpdateMetadata, v.StopReplica}
	return wire.SendVersion(apiKeys[kind], configured[kind], brokerMax)
}

// Manager holds the channels of one claim of the controller role.
type Manager struct {
	cfg      Config
	clientID string
	sink     func(api.Event)
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	encoders sync.Pool // holds *encoder: the large buffers are shared, because few channels send at the same time
	bodies   bodies

	mu sync.Mutex
	// closed stays true, and no channel is opened then.
	closed bool
	// channels has the newest channel of each broker. One that is removed is cancelled, and its successor does not connect before it has ended.
	channels map[int32]*channel
	running  sync.WaitGroup
}

// NewManager returns a Manager without channels. The sink receives ChannelUp, ChannelDown and BrokerReplied from several goroutines, in order
// for each broker. It must not block, and must not call Close, which waits for it.
func NewManager(cfg Config, sink func(api.Event)) *Manager {
	m := &Manager{
		cfg: cfg.withDefaults(), clientID: strconv.Itoa(int(cfg.ControllerID)),
		sink: sink, channels: map[int32]*channel{}, bodies: bodies{m: map[bodyKey]weak.Pointer[body]{}},
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.encoders.New = func() any { return new(encoder) }
	return m
}

// Apply opens, replaces and closes channels. It does not wait for the network. The connection of a closed channel may still be open when Apply
// returns, but sends no more requests.
func (m *Manager) Apply(changes []api.ChannelChange) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return
	}
	for _, change := range changes {
		id := change.Broker.ID
		old := m.channels[id]
		delete(m.channels, id)
		var before <-chan struct{}
		if old != nil {
			old.cancel()
			before = old.done
		}
		if change.Close {
			continue
		}
		c := newChannel(m, change.Broker)
		m.channels[id] = c
		m.running.Go(func() { c.run(before) })
	}
}

// Send passes a request to the channel of its broker and returns immediately. The request is dropped if r.Conn is not the current connection of
// the channel: the ChannelDown of r.Conn was reported or will be. At most one request may be in flight to each broker.
//
// The channel's goroutine encodes the request later, and compares the response with it. So the memory of the request must not be changed
// after Send.
func (m *Manager) Send(r api.Request) {
	m.mu.Lock()
	c := m.channels[r.Broker]
	m.mu.Unlock()
	if c != nil {
		c.send(r)
	}
}

// Close closes all channels and waits for them. It may be called several times.
func (m *Manager) Close() {
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	m.cancel()
	m.running.Wait()
}

type noMetrics struct{}

func (noMetrics) Sending(int32, api.RequestKind, time.Duration, bool) {}
func (noMetrics) RoundTrip(int32, api.RequestKind, time.Duration)     {}
func (noMetrics) Connected(int32, bool)                               {}

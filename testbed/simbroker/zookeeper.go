package simbroker

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/config"
	"baton/internal/sleep"
)

// persistentPaths are the znodes that a 3.9 broker creates at startup.
var persistentPaths = []string{
	"/consumers", "/brokers/ids", "/brokers/topics", "/config/changes", "/admin/delete_topics", "/brokers/seqid",
	"/isr_change_notification", "/latest_producer_id_block", "/log_dir_event_notification",
	"/config/topics", "/config/clients", "/config/users", "/config/brokers", "/config/ips",
}

const registerPause = 250 * ms // between two tries to register

// session is a broker's connection to ZooKeeper. The library opens a new session when one has expired. The broker registers again in
// each session.
type session struct {
	p    *process
	conn *zk.Conn
	wake chan struct{} // has one slot; signals that there may be a new session

	once    sync.Once
	closing atomic.Bool
}

// hosts keeps the library from resolving host names. The dialer does that.
type hosts struct {
	mu      sync.Mutex
	servers []string
	at      int
	last    int
}

func (h *hosts) Init([]string) error { return nil }
func (h *hosts) Len() int            { return len(h.servers) }

func (h *hosts) Next() (string, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.at = (h.at + 1) % len(h.servers)
	// true: all servers were tried, and the library waits for a second.
	round := h.at == h.last
	h.last = max(h.last, 0)
	return h.servers[h.at], round
}

func (h *hosts) Connected() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last = h.at
}

type quiet struct{}

func (quiet) Printf(string, ...any) {}

// openZooKeeper starts the ZooKeeper client, which connects in the background.
func (p *process) openZooKeeper() error {
	if len(p.opts.ZooKeeper.Servers) == 0 {
		return errors.New("no ZooKeeper servers")
	}
	s := &session{p: p, wake: make(chan struct{}, 1)}
	conn, _, err := zk.Connect(p.opts.ZooKeeper.Servers, p.opts.ZooKeeper.SessionTimeout,
		zk.WithHostProvider(&hosts{servers: p.opts.ZooKeeper.Servers, at: -1, last: -1}), zk.WithDialer(s.dial),
		zk.WithLogger(quiet{}), zk.WithEventCallback(s.onEvent), zk.WithMaxBufferSize(64<<10), zk.WithMaxConnBufferSize(64<<10))
	if err != nil {
		return err
	}
	s.conn = conn
	p.zk = s
	return nil
}

// join creates the persistent znodes, registers the broker and starts to take part in controller elections.
func (p *process) join(ctx context.Context) error {
	s, registered := p.zk, make(chan error, 1)
	p.spawn(func() { s.run(registered) })
	select {
	case err := <-registered:
		if err == nil && p.opts.Election != nil {
			p.spawn(s.runElections)
		}
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *session) dial(network, addr string, timeout time.Duration) (net.Conn, error) {
	if s.p.ctx.Err() != nil || !s.p.gate.Wait(s.p.ctx.Done()) {
		return nil, net.ErrClosed
	}
	c, err := s.p.opts.ZooKeeper.Dialer(network, addr, timeout)
	if err != nil {
		return nil, err
	}
	return &loginConn{Conn: s.p.guard(c), user: s.p.opts.ZooKeeper.User, password: s.p.opts.ZooKeeper.Password}, nil
}

// onEvent runs on the library's goroutine.
func (s *session) onEvent(e zk.Event) {
	if e.State == zk.StateHasSession {
		sleep.Wake(s.wake)
	}
}

// run registers the broker once in each session. registered gets the first result.
func (s *session) run(registered chan<- error) {
	var done, last int64
	var newestChange string
	for {
		select {
		case <-s.wake:
		case <-s.p.ctx.Done():
			return
		}
		for s.p.ctx.Err() == nil && s.conn.SessionID() != done {
			id := s.conn.SessionID()
			err := s.prepare()
			if err == nil && last == 0 {
				newestChange, err = s.readConfigs()
			}
			if err == nil {
				err = s.register(id, last)
			}
			if err == nil {
				done, last = id, id
				s.once.Do(func() {
					s.p.spawn(func() { s.followChanges(newestChange) })
					registered <- nil
				})
				break
			}
			s.p.logf("registration: %v", err)
			if !s.p.sleep(registerPause) {
				return
			}
		}
	}
}

func (s *session) path(p string) string { return s.p.opts.ZooKeeper.Chroot + p }

// prepare creates missing persistent znodes and the cluster id.
func (s *session) prepare() error {
	for _, p := range persistentPaths {
		if err := s.ensure(s.path(p), nil); err != nil {
			return err
		}
	}
	var id [16]byte
	_, _ = rand.Read(id[:])
	fresh, _ := json.Marshal(map[string]string{"version": "1", "id": base64.RawURLEncoding.EncodeToString(id[:])})
	if err := s.ensure(s.path("/cluster/id"), fresh); err != nil {
		return err
	}
	data, _, err := s.conn.Get(s.path("/cluster/id"))
	if err != nil {
		return err
	}
	var cluster struct{ ID string }
	if err := json.Unmarshal(data, &cluster); err != nil {
		return err
	}
	s.p.post(func() { s.p.clusterID = cluster.ID })
	return nil
}

func (s *session) ensure(path string, data []byte) error {
	_, err := s.conn.Create(path, data, 0, s.acl(path))
	if errors.Is(err, zk.ErrNoNode) {
		if err := s.ensure(path[:strings.LastIndexByte(path, '/')], nil); err != nil {
			return err
		}
		_, err = s.conn.Create(path, data, 0, s.acl(path))
	}
	if errors.Is(err, zk.ErrNodeExists) {
		return nil
	}
	return err
}

// register creates /brokers/ids/<id>. The znode's czxid is the broker epoch. It replaces a registration from an earlier session of this
// process. A registration from before a restart must expire first (Kafka then refuses to start, but here Start waits).
func (s *session) register(id, last int64) error {
	path := s.path("/brokers/ids/" + strconv.Itoa(int(s.p.opts.ID)))
	_, err := s.conn.Create(path, s.registration(), zk.FlagEphemeral, s.acl(path))
	if err != nil && !errors.Is(err, zk.ErrNodeExists) {
		return err
	}
	_, stat, err := s.conn.Get(path)
	switch {
	case err != nil:
		return err
	case stat.EphemeralOwner == last && last != 0 && last != id:
		if err := s.conn.Delete(path, stat.Version); err != nil && !errors.Is(err, zk.ErrNoNode) {
			return err
		}
		return fmt.Errorf("replacing the registration of the expired session %x", last)
	case stat.EphemeralOwner != id:
		return fmt.Errorf("%s is held by session %x", path, stat.EphemeralOwner)
	}
	if !s.p.post(func() { s.p.epoch = stat.Czxid }) {
		return net.ErrClosed
	}
	s.p.logf("registered with epoch %d", stat.Czxid)
	return nil
}

// registration returns the registration in Kafka's JSON format, version 5 (2.7+).
func (s *session) registration() []byte {
	o := s.p.opts
	r := map[string]any{
		"version": 5, "features": map[string]any{}, "jmx_port": -1, "host": nil, "port": -1,
		"timestamp": strconv.FormatInt(time.Now().UnixMilli(), 10),
	}
	protocols, endpoints := map[string]string{}, []string{}
	for _, l := range o.Listeners {
		protocols[l.Name] = s.p.protocol(l.Name)
		endpoints = append(endpoints, l.Name+"://"+l.Addr)
		if r["host"] == nil && protocols[l.Name] == config.Plaintext {
			r["host"], r["port"] = hostPort(l.Addr)
		}
	}
	r["listener_security_protocol_map"], r["endpoints"] = protocols, endpoints
	if o.Rack != "" {
		r["rack"] = o.Rack
	}
	data, _ := json.Marshal(r)
	return data
}

// closeZooKeeper ends the session, which also removes the registration. A second caller does not wait for the first, because
// the wait for a mutex stops fake time, which the first one may need.
func (p *process) closeZooKeeper() {
	if p.zk != nil && p.zk.conn != nil && !p.zk.closing.Swap(true) {
		p.zk.conn.Close()
	}
}

// abandonZooKeeper ends the library's goroutines without ending the session, because the process's connections are already closed. It
// does not wait for the library, which may take a second to notice that: a process dies at once.
func (p *process) abandonZooKeeper() { go p.closeZooKeeper() }

// notifyLogDir creates a notification for the controller about the failed log directory.
func (p *process) notifyLogDir() {
	p.notify("/log_dir_event_notification/log_dir_event_", fmt.Appendf(nil, `{"version":1,"broker":%d,"event":1}`, p.opts.ID))
}

// notify creates a sequential znode that the controller watches for.
func (p *process) notify(prefix string, data []byte) {
	if p.zk == nil {
		return
	}
	path := p.zk.path(prefix)
	for p.ctx.Err() == nil {
		_, err := p.zk.conn.Create(path, data, zk.FlagSequence, p.zk.acl(path))
		if err == nil || !p.sleep(registerPause) {
			return
		}
	}
}

// readTopicConfig reads a topic's min.insync.replicas when this broker becomes the leader of one of its partitions. Until then the
// broker's own setting applies.
func (p *process) readTopicConfig(topic string) {
	if p.zk == nil || p.reading[topic] {
		return
	}
	p.reading[topic] = true
	p.spawn(func() {
		n := p.zk.minISR(topic)
		p.post(func() {
			delete(p.reading, topic)
			p.setMinISR("topics/"+topic, n)
		})
	})
}

// minISR returns 0 if the topic does not set min.insync.replicas.
func (s *session) minISR(topic string) int {
	text, _ := s.setting("/config/topics/"+topic, "min.insync.replicas")
	n, _ := strconv.Atoi(text)
	return n
}

// setting reads a setting of a topic or a user. It is "" if the znode or the setting does not exist, and after an error.
func (s *session) setting(path, key string) (string, error) {
	data, _, err := s.conn.Get(s.path(path))
	if errors.Is(err, zk.ErrNoNode) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	var entity struct{ Config map[string]string }
	if err := json.Unmarshal(data, &entity); err != nil {
		return "", err
	}
	return entity.Config[key], nil
}

package main

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire"
	"baton/testbed/e2e/kafka"
	"baton/testbed/simbroker"
)

// stub is a broker that does nothing but what a controller sees: it is registered, and answers what it is told with success, at
// once unless it has costs. When the first and the last byte of a request came is noted; what it says is looked into later, when nobody
// is being timed.
type stub struct {
	id       int32
	servers  []string
	listener net.Listener
	port     int
	protocol string
	session  *zk.Conn
	epoch    atomic.Int64 // broker epoch: the czxid of the registration
	newest   atomic.Int32 // the highest controller epoch that it was sent
	logs     replicaLogs
	costs    simbroker.Costs

	mu     sync.Mutex
	conns  map[net.Conn]struct{} // nil while the broker is stopped
	frames []frame
	free   [][]byte // memory of frames that have been looked into
	bytes  int64
	last   time.Time
	err    error // the first request that it could not answer
	// busyUntil is when the stub will have processed the requests that it has received.
	busyUntil time.Time
}

// frame is a request of a controller: the newest version that it may have, or it would have been refused.
type frame struct {
	begun time.Time // when its first bytes came
	at    time.Time // when its last one came, or when a stub with costs had processed it
	key   int16
	raw   []byte
	body  []byte // of raw, without its header
}

// newStub starts a stub that uses TLS, if there is an authority.
func newStub(id int32, servers []string, l *layout, authority *kafka.Authority, costs simbroker.Costs) (*stub, error) {
	s := &stub{id: id, servers: servers, conns: map[net.Conn]struct{}{}, logs: replicaLogs{layout: l, id: id}, protocol: kafka.Plaintext}
	s.costs = costs
	var err error
	if s.listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		return nil, err
	}
	s.port = s.listener.Addr().(*net.TCPAddr).Port
	if authority != nil {
		config, err := authority.Server("broker")
		if err != nil {
			return nil, errors.Join(err, s.listener.Close())
		}
		s.listener, s.protocol = tls.NewListener(s.listener, config), kafka.SSL
	}
	go s.accept()
	return s, nil
}

type silent struct{}

func (silent) Printf(string, ...any) {}

// register begins a session and a life of the broker.
func (s *stub) register() error {
	conn, _, err := zk.Connect(s.servers, session, zk.WithLogger(silent{}))
	if err != nil {
		return err
	}
	data := fmt.Appendf(nil, `{"listener_security_protocol_map":{"INTERNAL":%q},"endpoints":["INTERNAL://127.0.0.1:%d"],"jmx_port":-1,`+
		`"features":{},"host":null,"timestamp":"%d","port":-1,"version":5}`, s.protocol, s.port, time.Now().UnixMilli())
	path := fmt.Sprint("/brokers/ids/", s.id)
	for n := 0; ; n++ {
		// After an outage the earlier session may end a little later than the new one begins.
		if _, err = conn.Create(path, data, zk.FlagEphemeral, open); !errors.Is(err, zk.ErrNodeExists) || n == 100 {
			break
		}
		time.Sleep(50 * time.Millisecond)
	}
	if err != nil {
		conn.Close()
		return err
	}
	_, stat, err := conn.Exists(path)
	if err != nil {
		conn.Close()
		return err
	}
	s.session = conn
	s.epoch.Store(stat.Czxid)
	return nil
}

// leave closes the session, as a broker that stops does. The process goes on answering.
func (s *stub) leave() { s.session.Close() }

// crash ends the process and its session. Its port stays reserved, and closes each connection until restart.
func (s *stub) crash() {
	s.mu.Lock()
	for c := range s.conns {
		_ = c.Close()
	}
	s.conns, s.busyUntil = nil, time.Time{}
	s.mu.Unlock()
	s.leave()
}

// restart begins a new process, which knows no partition.
func (s *stub) restart(damaged int) error {
	s.logs.restart(damaged)
	s.mu.Lock()
	s.conns = map[net.Conn]struct{}{}
	s.mu.Unlock()
	return s.register()
}

// connected keeps track of connections; it refuses one of a stopped broker.
func (s *stub) connected(c net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conns == nil {
		return false
	}
	s.conns[c] = struct{}{}
	return true
}

func (s *stub) disconnected(c net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

func (s *stub) accept() {
	for {
		c, err := s.listener.Accept()
		if err != nil {
			return
		}
		go func() { _ = s.serve(c) }()
	}
}

func (s *stub) serve(c net.Conn) error {
	defer func() { _ = c.Close() }()
	if !s.connected(c) {
		return nil
	}
	defer s.disconnected(c)
	in := bufio.NewReaderSize(c, 1<<20)
	for {
		if _, err := in.Peek(1); err != nil {
			return err
		}
		begun := time.Now()
		size, err := in.Peek(4)
		if err != nil {
			return err
		}
		raw, err := wire.ReadFrame(in, s.room(binary.BigEndian.Uint32(size)), wire.MaxFrame)
		if err != nil {
			return err
		}
		at := time.Now()
		h, body, err := wire.ParseRequestHeader(raw)
		if err != nil {
			return err
		}
		if cost := s.costOf(h, body); cost > 0 {
			if !s.work(c, cost) {
				return nil
			}
			at = time.Now()
		}
		answer, current, err := s.answerTo(h, body)
		if err != nil {
			s.fail(fmt.Errorf("%s v%d: %w", kmsg.NameForKey(h.Key), h.Version, err))
			return err
		}
		if answer == nil {
			return nil
		}
		if current {
			s.mu.Lock()
			s.frames = append(s.frames, frame{begun, at, h.Key, raw, body})
			s.mu.Unlock()
		} else {
			s.done([]frame{{raw: raw}})
		}
		// Baton samples logs, measures the load and tests its connections all the time.
		if !slices.Contains([]int16{listOffsets, fetch, offsetForLeaderEpoch, describeLogDirs, wire.ApiVersions}, h.Key) {
			s.mu.Lock()
			s.bytes, s.last = s.bytes+int64(len(raw)), at
			s.mu.Unlock()
		}
		if _, err := c.Write(answer); err != nil {
			return err
		}
	}
}

// room is memory for a frame of so many bytes, nil if none is free: new memory costs time that a controller could use.
func (s *stub) room(size uint32) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	best := -1
	for i, b := range s.free {
		if cap(b) >= int(size) && (best < 0 || cap(b) < cap(s.free[best])) {
			best = i
		}
	}
	if best < 0 {
		return nil
	}
	b := s.free[best]
	s.free = slices.Delete(s.free, best, best+1)
	return b
}

// done takes back what take has handed out.
func (s *stub) done(frames []frame) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range frames {
		s.free = append(s.free, f.raw)
	}
}

// fail keeps the first request that could not be answered: who waits for the stub is told of it.
func (s *stub) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.err = fmt.Errorf("stub %d: %w", s.id, err)
	}
}

// answerTo answers with success. Current says that the request is a LeaderAndIsr or an UpdateMetadata that the broker has taken in:
// it refuses those for an earlier registration, and those of a controller that has been replaced, as every broker does.
func (s *stub) answerTo(h wire.RequestHeader, body []byte) (answer []byte, current bool, err error) {
	if want, ok := versions[h.Key]; ok && h.Version != want && (h.Key == wire.LeaderAndIsr || h.Key == wire.UpdateMetadata) {
		return nil, false, fmt.Errorf("expected version %d", want)
	}
	var refusal byte
	if h.Key == wire.LeaderAndIsr || h.Key == wire.UpdateMetadata {
		refusal = s.refusal(body)
		current = refusal == 0
	}
	switch {
	case h.Key == wire.LeaderAndIsr && current:
		s.logs.mu.Lock()
		defer s.logs.mu.Unlock()
		answer, err = acceptLeaderAndISR(body, s.logs.opening())
		answer = framed(h.CorrelationID, answer)
	case h.Key == wire.LeaderAndIsr:
		answer = framed(h.CorrelationID, []byte{0, refusal, 1, 0}) // no topics, no tagged fields
	case h.Key == wire.UpdateMetadata && current:
		answer = framed(h.CorrelationID, []byte{0, 0, 0}) // no error, no tagged fields
	case h.Key == wire.UpdateMetadata:
		answer = framed(h.CorrelationID, []byte{0, refusal, 0})
	default:
		answer, err = s.answerOther(h, body)
	}
	return answer, current && err == nil, err
}

const staleControllerEpoch, staleBrokerEpoch = 11, 77

// refusal returns the error code for a LeaderAndIsr or an UpdateMetadata. After an outage of ZooKeeper, the idle broker may win the role
// for a moment. It needs seconds to read the states, and sends them although Baton has replaced it by then.
func (s *stub) refusal(body []byte) byte {
	controller, broker := epochsOf(body)
	if broker >= 0 && broker < s.epoch.Load() {
		return staleBrokerEpoch
	}
	for {
		switch newest := s.newest.Load(); {
		case controller < newest:
			return staleControllerEpoch
		case s.newest.CompareAndSwap(newest, controller):
			return 0
		}
	}
}

// versions are the newest ones that stubs know.
var versions = map[int16]int16{wire.LeaderAndIsr: leaderAndISRVersion, wire.UpdateMetadata: updateMetadataVersion, wire.StopReplica: stopReplicaVersion,
	wire.ApiVersions: 3, listOffsets: 8, fetch: 12, offsetForLeaderEpoch: 4, describeConfigs: 3, describeLogDirs: 4}

// answerOther answers what is not timed. Requests that Baton sends to any broker, and that have no part in a scenario, go unanswered.
func (s *stub) answerOther(h wire.RequestHeader, body []byte) ([]byte, error) {
	switch h.Key {
	case wire.ApiVersions:
		r := kmsg.NewPtrApiVersionsResponse()
		r.Version = h.Version
		for key, most := range versions {
			r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: most})
		}
		return wire.AppendResponse(nil, h.CorrelationID, r), nil
	case describeConfigs: // Baton asks whether the brokers have an authorizer before it answers them
		req := kmsg.DescribeConfigsRequest{Version: h.Version}
		if err := req.ReadFrom(body); err != nil {
			return nil, err
		}
		r := kmsg.NewPtrDescribeConfigsResponse()
		r.Version = h.Version
		for _, q := range req.Resources {
			out := kmsg.NewDescribeConfigsResponseResource()
			out.ResourceType, out.ResourceName = q.ResourceType, q.ResourceName
			r.Resources = append(r.Resources, out)
		}
		return wire.AppendResponse(nil, h.CorrelationID, r), nil
	case listOffsets:
		return s.logs.listOffsets(h, body)
	case fetch:
		return s.logs.fetch(h, body)
	case offsetForLeaderEpoch:
		return s.logs.offsetForLeaderEpoch(h, body)
	case describeLogDirs:
		return s.logs.describeLogDirs(h), nil
	case wire.StopReplica:
		req, err := wire.DecodeRequest(h.Key, h.Version, body)
		if err != nil {
			return nil, err
		}
		r := kmsg.NewPtrStopReplicaResponse()
		r.Version = h.Version
		topics := req.(*kmsg.StopReplicaRequest).Topics
		for i := range topics {
			for _, p := range topics[i].PartitionStates {
				r.Partitions = append(r.Partitions, kmsg.StopReplicaResponsePartition{Topic: topics[i].Topic, Partition: p.Partition})
				if p.Delete {
					s.logs.deleted(topics[i].Topic, p.Partition)
				}
			}
		}
		return wire.AppendResponse(nil, h.CorrelationID, r), nil
	}
	return nil, nil
}

const fetch, listOffsets, offsetForLeaderEpoch, describeConfigs, describeLogDirs = 1, 2, 23, 32, 35

// framed puts the length and a flexible response header before a body.
func framed(correlation int32, body []byte) []byte {
	out := binary.BigEndian.AppendUint32(make([]byte, 0, 9+len(body)), uint32(5+len(body)))
	out = append(binary.BigEndian.AppendUint32(out, uint32(correlation)), 0)
	return append(out, body...)
}

// take hands out what has come since the last time.
func (s *stub) take() []frame {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := s.frames
	s.frames = nil
	return out
}

func (s *stub) close() error {
	if s.session != nil {
		s.session.Close()
	}
	return errors.Join(s.listener.Close())
}

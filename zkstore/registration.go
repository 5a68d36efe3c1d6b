package zkstore

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"baton/cluster"
	"baton/epoch"
	"baton/zkstore/jute"
)

// RegisterBroker registers Baton in /brokers/ids, in an ephemeral znode and conditional on the controller epoch: brokers up to 2.8
// look up the controller there when they shut down. The key `baton`, which Kafka ignores, marks it as a Baton's. RegisterBroker
// replaces the registration of an earlier session of a Baton, but not that of a broker.
func (s *Session) RegisterBroker(ctx context.Context, fence epoch.Fence, b cluster.Broker, info BatonInfo) error {
	path, data := idPath(pathBrokerIDs, b.ID), encodeRegistration(b, info, time.Now())
	return s.updateFenced(ctx, "registering as a broker", fence, path, func(n znode) ([]jute.MultiOp, error) {
		create := s.opCreate(path, data, jute.FlagEphemeral)
		switch {
		case !n.Exists:
			return []jute.MultiOp{create}, nil
		case s.owns(n):
			return nil, nil // created earlier; the answer was lost
		case !isBatonRegistration(n.Data):
			return nil, fmt.Errorf("%s belongs to a broker: %s", path, excerpt(n.Data))
		}
		return []jute.MultiOp{s.opDelete(path, n.Stat.Version), create}, nil
	})
}

// UnregisterBroker removes the registration that RegisterBroker has created in this session. It does not check the controller epoch,
// because no other process writes that znode.
func (s *Session) UnregisterBroker(ctx context.Context, id int32) error {
	path := idPath(pathBrokerIDs, id)
	n, err := s.conn.Read(ctx, path)
	if s.owns(n) {
		err = s.remove(ctx, path)
	}
	if err != nil {
		return fmt.Errorf("removing %s: %w", path, err)
	}
	return nil
}

// encodeRegistration encodes version 4, which brokers since 2.3 can read.
func encodeRegistration(b cluster.Broker, info BatonInfo, now time.Time) []byte {
	r := struct {
		Version   int               `json:"version"`
		Host      string            `json:"host"`
		Port      int32             `json:"port"`
		JMXPort   int               `json:"jmx_port"`
		Timestamp string            `json:"timestamp"`
		Endpoints []string          `json:"endpoints"`
		Protocols map[string]string `json:"listener_security_protocol_map"`
		Rack      *string           `json:"rack,omitempty"`
		Baton     BatonInfo         `json:"baton"`
	}{Version: 4, Port: -1, JMXPort: -1, Timestamp: strconv.FormatInt(now.UnixMilli(), 10), Endpoints: []string{}, Protocols: map[string]string{}, Baton: info}
	for _, e := range b.Endpoints {
		r.Endpoints = append(r.Endpoints, e.Listener+"://"+net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
		r.Protocols[e.Listener] = cluster.ProtocolName(e.Protocol)
		if r.Port < 0 && e.Protocol == cluster.Plaintext {
			r.Host, r.Port = e.Host, e.Port // as brokers do, for old clients
		}
	}
	if b.HasRack {
		r.Rack = &b.Rack
	}
	return mustJSON(r)
}

// isBatonRegistration reports whether a registration belongs to a Baton.
func isBatonRegistration(data []byte) bool { return newDecoder(data).object["baton"] != nil }

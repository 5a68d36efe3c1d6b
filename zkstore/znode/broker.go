package znode

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"baton/cluster"
)

// DecodeBroker decodes a registration. The caller sets ID and Epoch. Versions above 5 are accepted, as by Kafka.
func DecodeBroker(data []byte) (b cluster.Broker, err error) {
	d := newDecoder(data)
	version := d.number("version")
	d.expect(version >= 1, "a version of 1 and more, found %d", version)
	b.Rack, b.HasRack = field[string](d, "rack", kindString)
	if version == 1 {
		host, port := d.text("host"), d.number("port")
		d.expect(host != "" && port >= 1 && port <= 65535, "a host and a port, found %q and %d", host, port)
		b.Endpoints = []cluster.Endpoint{{Listener: "PLAINTEXT", Protocol: cluster.Plaintext, Host: host, Port: port}}
	} else {
		b.Endpoints = endpoints(d)
	}
	return decoded(d, b)
}

// endpoints decodes the listeners of a registration of version 2 or higher.
func endpoints(d *decoder) []cluster.Endpoint {
	list := required[[]string](d, "endpoints", kindStrings)
	d.expect(len(list) > 0, "at least one endpoint, found none")
	given := optional[map[string]string](d, "listener_security_protocol_map", "an object of strings", nil)
	byName := make(map[string]string, len(given))
	for name, p := range given {
		byName[strings.ToUpper(name)] = p
	}
	out := make([]cluster.Endpoint, 0, len(list))
	for _, text := range list {
		e, err := parseEndpoint(text)
		d.fail(err)
		name, ok := byName[e.Listener]
		if !ok && given == nil {
			name = e.Listener // before the map existed, a listener's name was its protocol
		}
		e.Protocol, ok = cluster.ProtocolNumber(strings.ToUpper(name))
		d.expect(ok, "a security protocol for listener %s, found %q", e.Listener, name)
		out = append(out, e)
	}
	return out
}

// parseEndpoint parses NAME://host:port.
func parseEndpoint(text string) (e cluster.Endpoint, err error) {
	bad := fmt.Errorf("expected an endpoint NAME://host:port, found %s", Excerpt([]byte(text)))
	name, address, ok := strings.Cut(text, "://")
	if !ok || name == "" {
		return e, bad
	}
	host, portText, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return e, bad
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil || port == 0 {
		return e, bad
	}
	return cluster.Endpoint{Listener: strings.ToUpper(name), Host: host, Port: int32(port)}, nil
}

// EncodeRegistration encodes version 4, which brokers since 2.3 can read.
func EncodeRegistration(b cluster.Broker, info BatonInfo, now time.Time) []byte {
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
	return MustJSON(r)
}

// IsBatonRegistration reports whether a registration belongs to a Baton.
func IsBatonRegistration(data []byte) bool { return newDecoder(data).Object["baton"] != nil }

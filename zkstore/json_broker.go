package zkstore

import (
	"fmt"
	"net"
	"strconv"
	"strings"

	"baton/cluster"
)

// decodeBroker decodes a registration. The caller sets ID and Epoch. Versions above 5 are accepted, as by Kafka.
func decodeBroker(data []byte) (b cluster.Broker, err error) {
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
	bad := fmt.Errorf("expected an endpoint NAME://host:port, found %s", excerpt([]byte(text)))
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

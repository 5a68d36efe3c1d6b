package config

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"

	"baton/internal/loopback"
	"baton/internal/phrase"
)

// Kafka's security protocols.
const (
	Plaintext     = "PLAINTEXT"
	SSL           = "SSL"
	SASLPlaintext = "SASL_PLAINTEXT"
	SASLSSL       = "SASL_SSL"
)

var protocols = []string{Plaintext, SSL, SASLPlaintext, SASLSSL}

// Listener is one entry of listeners or advertised.listeners.
type Listener struct {
	Name     string // upper case, as Kafka publishes it
	Protocol string // from listener.security.protocol.map
	Host     string // "" = all interfaces (listeners only); IPv6 without brackets
	Port     int    // 0 = any free port
}

// Address is the listener's address for net.Listen and net.Dial.
func (l Listener) Address() string { return net.JoinHostPort(l.Host, strconv.Itoa(l.Port)) }

// String returns the listener in Kafka's syntax, NAME://host:port.
func (l Listener) String() string {
	return l.Name + "://" + l.Address()
}

func formatListeners(ls []Listener) string {
	return strings.Join(phrase.Each(ls, Listener.String), ",")
}

func findListener(ls []Listener, name string) (Listener, bool) {
	i := slices.IndexFunc(ls, func(l Listener) bool { return l.Name == name })
	if i < 0 {
		return Listener{}, false
	}
	return ls[i], true
}

func listenerNames(ls []Listener) string {
	return strings.Join(phrase.Each(ls, func(l Listener) string { return l.Name }), ", ")
}

// listenerName allows only names that can be a metric label and part of a properties key.
var listenerName = regexp.MustCompile(`^[A-Z0-9._\-]+$`)

// parseListeners reads "NAME://host:port,…" and converts names to upper case. Names must differ; ports must differ unless
// they are 0 or on different hosts. assignProtocols adds the protocols later.
func parseListeners(s string) ([]Listener, error) {
	var out []Listener
	for _, item := range items(s, ",") {
		name, rest, ok := strings.Cut(item, "://")
		name = strings.ToUpper(name)
		host, port, err := splitHostPort(rest, "")
		if !ok || !listenerName.MatchString(name) || err != nil {
			return nil, fmt.Errorf("NAME://host:port, comma-separated, found %q", item)
		}
		l := Listener{Name: name, Host: host, Port: port}
		for _, o := range out {
			if o.Name == l.Name {
				return nil, fmt.Errorf("each listener name once; %s is given twice", name)
			}
			if o.Port == l.Port && o.Host == l.Host && l.Port != 0 {
				return nil, fmt.Errorf("a different port for each listener; %s and %s both have %d", o.Name, l.Name, l.Port)
			}
		}
		out = append(out, l)
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("at least one listener as NAME://host:port")
	}
	return out, nil
}

// parseProtocolMap reads listener.security.protocol.map. As in a broker, it replaces the whole default map.
func parseProtocolMap(s string) (map[string]string, error) {
	out := make(map[string]string)
	for _, item := range items(s, ",") {
		i := strings.LastIndexByte(item, ':')
		if i < 0 {
			return nil, fmt.Errorf("NAME:PROTOCOL, comma-separated, found %q", item)
		}
		name, protocol := strings.ToUpper(trim(item[:i])), strings.ToUpper(trim(item[i+1:]))
		if !listenerName.MatchString(name) {
			return nil, fmt.Errorf("NAME:PROTOCOL, comma-separated, found %q", item)
		}
		if !slices.Contains(protocols, protocol) {
			return nil, fmt.Errorf("one of the protocols %s, found %q", strings.Join(protocols, ", "), item)
		}
		if _, dup := out[name]; dup {
			return nil, fmt.Errorf("each listener name once; %s is given twice", name)
		}
		out[name] = protocol
	}
	return out, nil
}

func formatProtocolMap(m map[string]string) string {
	parts := make([]string, 0, len(m))
	for name, protocol := range m {
		parts = append(parts, name+":"+protocol)
	}
	sort.Strings(parts)
	return strings.Join(parts, ",")
}

// unspecified reports an address such as 0.0.0.0: a server can listen on it, but clients cannot connect to it.
func unspecified(host string) bool {
	a, err := netip.ParseAddr(host)
	return err == nil && a.IsUnspecified()
}

// Unservable lists the configured listeners whose settings for TLS or SASL Baton does not support. Baton neither opens nor advertises them;
// warnings say why.
func (c *Config) Unservable() []Listener {
	return filterListeners(c.Listeners, func(l Listener) bool { return slices.Contains(c.unserved, l.Name) })
}

// Servable lists the configured listeners that Baton opens.
func (c *Config) Servable() []Listener { return filterListeners(c.Listeners, c.servable) }

func (c *Config) servable(l Listener) bool { return !slices.Contains(c.unserved, l.Name) }

func filterListeners(ls []Listener, keep func(Listener) bool) []Listener {
	var out []Listener
	for _, l := range ls {
		if keep(l) {
			out = append(out, l)
		}
	}
	return out
}

// Publishable lists the advertised listeners that Baton opens. A port of 0 is replaced by the port that the listener got: bound
// maps listener names to ports. A name that bound lacks keeps port 0, which must not be published.
func (c *Config) Publishable(bound map[string]int) []Listener {
	out := filterListeners(c.AdvertisedListeners, c.servable)
	for i := range out {
		if out[i].Port == 0 {
			out[i].Port = bound[out[i].Name]
		}
	}
	return out
}

// Hosts returns the names and addresses of this Baton's host. The first one is the most likely to work for other hosts: they have to reach
// the advertised listeners anyway, whereas only the host itself may know its own name, as in a pod of Kubernetes.
func (c *Config) Hosts() []string {
	var controller, others, local []string
	for _, l := range c.Publishable(nil) {
		switch {
		case l.Host == "":
		case loopback.Is(l.Host):
			local = append(local, l.Host)
		case l.Name == c.ControllerListener():
			controller = append(controller, l.Host)
		default:
			others = append(others, l.Host)
		}
	}
	if name, err := os.Hostname(); err == nil {
		others = append(others, name)
	}
	return slices.Concat(controller, others, local)
}

// ControllerListener is the name of the listener for communication between brokers and controller:
// control.plane.listener.name if it is set, otherwise the inter-broker listener.
func (c *Config) ControllerListener() string {
	return cmp.Or(c.ControlPlaneListener, c.InterBrokerListener)
}

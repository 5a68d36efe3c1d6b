package server

// Kafka's Java producers and consumers ask the node with the fewest requests in flight for metadata, and prefer an open connection.
// Baton has no partitions, so a busy client always chooses an idle connection to it. If Baton's host has vanished together with a broker's,
// the client waits request.timeout.ms for the broker, and then as long for Baton. So the active Baton closes these connections early. The
// client notices that by itself, reports no error, and prefers its connections to brokers from then on.
//
// All other connections stay for connections.max.idle.ms:
//
//   - sarama notices a closed connection only when the next request fails, and its admin client asks the controller even for metadata.
//   - librdkafka reports an error if a connection is closed within a minute of its last request. It prefers the one that it used last.
//   - franz-go closes idle connections itself. Neither it nor sarama prefers a node to which it is connected.
//   - Brokers and admin clients need the controller, and would connect again.
//   - A standby is not among the nodes. A client uses it only to bootstrap, which may take long if the client polls rarely.

import (
	"bytes"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// javaIdleTimeout is how long a Java producer or consumer keeps an idle connection. A slow client needs that time between two requests.
// It must not be longer: the client asks for metadata after each disconnect, and connects to Baton again if all its connections to
// brokers are full and no broker answers within reconnect.backoff.ms. So a producer with slow brokers may need several rounds to leave.
const javaIdleTimeout = time.Second

var (
	// javaSoftware begins an ApiVersions request of Kafka's Java clients since 2.4: their software name as a compact string.
	javaSoftware = []byte("\x12apache-kafka-java")
	// controllerClientID matches the client ids that Kafka gives to brokers and, by default, to admin clients.
	controllerClientID = regexp.MustCompile(`^(adminclient-)?\d+$`)
	// anyNodeAPIs are the APIs that producers and consumers send to a node of their choice, besides those of a login.
	anyNodeAPIs = []kmsg.Key{kmsg.ApiVersions, kmsg.Metadata, kmsg.FindCoordinator, kmsg.InitProducerID}
)

// clientKind is what the requests on a connection have shown about its client.
type clientKind int

const (
	unknownClient clientKind = iota
	javaClient               // a Java producer or consumer, or an admin client that has behaved like one
	otherClient
)

// after returns the kind of a client after its next request.
func (k clientKind) after(h header, body []byte) clientKind {
	switch {
	case k == otherClient || !slices.Contains(anyNodeAPIs, h.key):
		return otherClient
	case h.key == kmsg.ApiVersions && bytes.HasPrefix(body, javaSoftware) && !controllerClientID.MatchString(h.clientID):
		return javaClient
	}
	return k
}

// idleTimeout is how long the connection stays open without a request.
func (c *conn) idleTimeout() time.Duration {
	if c.kind == javaClient && c.ctl.Active() {
		return min(javaIdleTimeout, c.cfg.IdleTimeout)
	}
	return c.cfg.IdleTimeout
}

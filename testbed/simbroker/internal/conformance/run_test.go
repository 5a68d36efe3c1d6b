package conformance

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire"
	"baton/testbed/simbroker"
)

// release is a Kafka release, with the versions of control requests that Baton sends to it.
type release struct {
	name                                      string
	leaderAndISR, updateMetadata, stopReplica int16
	describeLogDirs                           int16 // the highest version
}

var releases = []release{{"2.4.1", 4, 6, 2, 1}, {"2.8.2", 5, 7, 3, 2}, {"3.3.2", 6, 7, 3, 4}, {"3.9.1", 7, 8, 3, 4}}

// Each listener of the broker has a user of its own.
const (
	superUser   = "CLIENT"
	batonUser   = "INTERNAL" // has ClusterAction, Describe and DescribeConfigs on the cluster, and Read on all topics
	clusterUser = "CLUSTER"  // has only ClusterAction
	unknownUser = "UNKNOWN"  // has no permission
)

var listeners = []string{superUser, clusterUser, unknownUser, batonUser}

// Settings of both kinds of brokers.
const (
	minISR          = 2
	lagTime         = time.Hour // so that no ISR shrinks during a run
	throttledClient = "throttled"
	bytesPerSecond  = 1000 // the quota of throttledClient
)

const (
	controllerID = 2000001
	peerID       = 4
	patience     = time.Minute // for one answer or state, on an overloaded machine
)

// broker is the broker under test. Its id is 1, and it has two log directories.
type broker interface {
	addr(listener string) string
	epoch() int64
	hasLog(topic string, number int32) bool
	// restart stops the broker cleanly and starts it again.
	restart()
	// failDirOf makes the directory with partition 0 of a topic fail, also for later starts. The broker may notice that later.
	failDirOf(topic string)
}

// line is an answer, and the script and step that it belongs to.
type line struct{ script, step, answer string }

func (l line) key() string { return l.script + ": " + l.step }

// run is one pass of all scripts.
type run struct {
	*testing.T
	release
	broker broker
	dial   func(addr string) (net.Conn, error)
	// peer is a simulated broker that leads when the broker under test has to replicate. All other brokers have the address silent, which
	// refuses connections.
	peer   *simbroker.Broker
	silent string

	controllerEpoch int32
	script          string
	lines           []line
	conns           map[client]*connection
}

// client is an address, and the client id of the requests to it.
type client struct{ addr, id string }

type connection struct {
	net.Conn
	in *bufio.Reader
}

// play runs all scripts and returns the answers.
func (r *run) play() []line {
	r.controllerEpoch, r.conns = 10, map[client]*connection{}
	defer r.disconnect()
	for _, s := range []struct {
		name string
		play func(*run)
	}{
		{"broker epochs", brokerEpochs}, {"leaders", leaders}, {"followers", followers}, {"topic ids", topicIDs},
		{"StopReplica", stoppedReplicas}, {"old versions", oldVersions}, {"controller epochs", controllerEpochs},
		{"ApiVersions", apiVersions}, {"Metadata", metadata}, {"descriptions", descriptions},
		{"leader epochs of clients", clientEpochs}, {"unknown partitions", unknownPartitions}, {"high watermark", highWatermark},
		{"fetch limits", fetchLimits}, {"truncation", truncation}, {"purged leader", purgedLeader}, {"logs", logs},
		{"restart", restarted}, {"permissions", permissions}, {"quota", quota}, {"log directories", logDirectories},
		{"failed directory", failedDirectory},
	} {
		r.script = s.name
		s.play(r)
	}
	return r.lines
}

func (r *run) note(step, answer string) { r.lines = append(r.lines, line{r.script, step, answer}) }

func (r *run) as(listener string) client { return client{r.broker.addr(listener), "baton"} }

// ask sends a request as Baton's user, and notes the answer.
func (r *run) ask(step string, req kmsg.Request) { r.askAs(batonUser, step, req) }

func (r *run) askAs(listener, step string, req kmsg.Request) {
	r.note(kmsg.NameForKey(req.Key())+", "+step, show(r.send(r.as(listener), req)))
}

// answer returns the answer that Baton's user gets, without noting it.
func (r *run) answer(req kmsg.Request) string { return show(r.send(r.as(batonUser), req)) }

// until waits for a state that the broker reaches in the background.
func (r *run) until(state string, reached func() bool) {
	for end := time.Now().Add(patience); !reached(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			r.Fatalf("%s: waited in vain for %s", r.script, state)
		}
	}
}

func (r *run) restart() {
	r.disconnect()
	r.broker.restart()
}

func (r *run) disconnect() {
	for _, c := range r.conns {
		c.Close()
	}
	clear(r.conns)
}

// send returns the response, or nil if the broker closes the connection instead.
func (r *run) send(from client, req kmsg.Request) kmsg.Response {
	r.Helper()
	c := r.conns[from]
	if c == nil {
		conn, err := r.dial(from.addr)
		must(r.T, err)
		c = &connection{conn, bufio.NewReader(conn)}
		r.conns[from] = c
	}
	must(r.T, c.SetDeadline(time.Now().Add(patience)))
	_, err := c.Write(encode(from.id, req))
	must(r.T, err)
	frame, err := wire.ReadFrame(c.in, nil, wire.MaxFrame)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		r.Fatalf("%s: no response to %s", r.script, kmsg.NameForKey(req.Key()))
	}
	if err != nil {
		c.Close()
		delete(r.conns, from)
		return nil
	}
	key, version := req.Key(), req.GetVersion()
	_, body, err := wire.ParseResponseHeader(frame, key, version)
	must(r.T, err)
	if key == wire.ApiVersions && binary.BigEndian.Uint16(body) != 0 {
		version = 0 // UNSUPPORTED_VERSION always comes in v0
	}
	resp, err := wire.DecodeResponse(key, version, body)
	if err != nil {
		must(r.T, fmt.Errorf("%s: %w", r.script, err))
	}
	return resp
}

func encode(clientID string, req kmsg.Request) []byte {
	header := wire.RequestHeader{Key: req.Key(), Version: req.GetVersion(), CorrelationID: 1, ClientID: &clientID}
	frame := wire.AppendRequestHeader(wire.BeginFrame(nil), header)
	at := len(frame)
	frame = req.AppendTo(frame)
	if header.Key == wire.StopReplica && header.Version == 4 {
		// kmsg writes isKRaftController after the controller epoch, Kafka before it.
		kraft := frame[at+8]
		copy(frame[at+5:at+9], frame[at+4:at+8])
		frame[at+4] = kraft
	}
	return wire.EndFrame(frame, 0)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

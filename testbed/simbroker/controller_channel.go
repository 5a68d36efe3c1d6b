package simbroker

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	ms = time.Millisecond

	controllerLookup = 100 * ms // between two lookups in the metadata cache
	controllerPause  = 50 * ms  // after a failure
)

// versionsOf selects the version of a request: the broker's own highest, or the controller's if that is lower. false: the controller
// does not support the request.
type versionsOf func(key, ours int16) (int16, bool)

// controllerCall is a request to the active controller.
type controllerCall struct {
	build func(versionsOf) (kmsg.Request, bool)
	// notController reports whether the response says that another controller is active now.
	notController func(kmsg.Response) bool
	done          func(kmsg.Response) // on the loop
}

// controllerChannel sends requests to the controller, one at a time, and repeats each until it is answered
// (NodeToControllerChannelManager, 3.0-3.9). A broker has two: one for AlterPartition, one for the other requests.
//
// The controller's address is looked up only in the metadata cache, on the inter-broker listener. The connection is kept until a
// failure or NOT_CONTROLLER.
type controllerChannel struct {
	link
	calls    chan controllerCall
	versions map[int16]kmsg.ApiVersionsResponseApiKey // that the controller of the link supports
	addr     atomic.Pointer[string]                   // of that controller
	busy     atomic.Bool                              // a request waits for its answer
}

func newControllerChannel(p *process) *controllerChannel {
	// Each caller has one request at a time, so the loop never blocks here.
	return &controllerChannel{link: link{p: p}, calls: make(chan controllerCall, 1)}
}

// send must be called on the loop.
func (c *controllerChannel) send(call controllerCall) { c.calls <- call }

func (c *controllerChannel) run() {
	defer c.disconnect()
	for {
		select {
		case call := <-c.calls:
			if !c.deliver(call) {
				return
			}
		case <-c.p.ctx.Done():
			return
		}
	}
}

// deliver returns false when the process has ended.
func (c *controllerChannel) deliver(call controllerCall) bool {
	c.busy.Store(true)
	defer c.busy.Store(false)
	for {
		if c.conn == nil && !c.find() {
			return false
		}
		resp, err := c.try(call)
		if err == nil && !call.notController(resp) {
			return c.p.post(func() { call.done(resp) })
		}
		if err == nil {
			err = kerr.NotController
		}
		c.p.logf("controller: %v", err)
		c.disconnect()
		if !c.p.sleep(controllerPause) {
			return false
		}
	}
}

// find waits until the metadata cache has the controller's address and a connection succeeds.
func (c *controllerChannel) find() bool {
	for {
		addr, ok := ask(c.p, c.p.controllerAddr)
		if !ok {
			return false
		}
		if addr != "" {
			err := c.connect(addr)
			if err == nil {
				return true
			}
			c.p.logf("controller at %s: %v", addr, err)
			c.disconnect()
		}
		if !c.p.sleep(controllerLookup) {
			return false
		}
	}
}

// AskedController returns the host of the controller whose answer to AlterPartition the broker waits for, "" if it waits for none.
func (b *Broker) AskedController() (host string) {
	if p, err := b.running(); err == nil && p.alters.busy.Load() && p.alters.addr.Load() != nil {
		host, _ = hostPort(*p.alters.addr.Load())
	}
	return host
}

// controllerAddr returns the controller's address on the inter-broker listener, "" if it is unknown.
func (p *process) controllerAddr() string {
	return p.cache.address(p.cache.controller, p.opts.InterBroker)
}

// connect first sends ApiVersions v4, and v3 if the controller does not support v4 [observed 3.9.1].
func (c *controllerChannel) connect(addr string) (err error) {
	c.addr.Store(&addr)
	if c.conn, err = c.p.dial(addr); err != nil {
		return err
	}
	for _, v := range []int16{4, 3} {
		req := kmsg.NewPtrApiVersionsRequest()
		req.Version, req.ClientSoftwareName, req.ClientSoftwareVersion = v, "apache-kafka-java", "3.9.1"
		resp, err := c.exchange(req)
		if err != nil {
			return err
		}
		av := resp.(*kmsg.ApiVersionsResponse)
		if av.ErrorCode == kerr.UnsupportedVersion.Code {
			continue
		}
		c.versions = map[int16]kmsg.ApiVersionsResponseApiKey{}
		for _, k := range av.ApiKeys {
			c.versions[k.ApiKey] = k
		}
		return nil
	}
	return errors.New("no common version of ApiVersions")
}

func (c *controllerChannel) try(call controllerCall) (kmsg.Response, error) {
	req, ok := call.build(func(key, ours int16) (int16, bool) {
		k, ok := c.versions[key]
		return min(ours, k.MaxVersion), ok && k.MinVersion <= ours
	})
	if !ok {
		return nil, fmt.Errorf("the controller does not support %s", kmsg.NameForKey(req.Key()))
	}
	return c.exchange(req)
}

// link is a connection to another broker or to the controller. One goroutine uses it.
type link struct {
	p    *process
	conn net.Conn // nil while it is not connected
	seq  int32    // the last correlation id
}

func (l *link) disconnect() {
	if l.conn != nil {
		_ = l.conn.Close()
		l.conn = nil
	}
}

// exchange sends one request and reads its response.
func (l *link) exchange(req kmsg.Request) (kmsg.Response, error) {
	l.seq++
	client := strconv.Itoa(int(l.p.opts.ID))
	frame, err := wire.AppendRequest(nil, &client, l.seq, req)
	if err != nil {
		return nil, err
	}
	if err := l.conn.SetDeadline(time.Now().Add(l.p.opts.RequestTimeout)); err != nil {
		return nil, err
	}
	if _, err := l.conn.Write(frame); err != nil {
		return nil, err
	}
	in, err := wire.ReadFrame(l.conn, nil, wire.MaxFrame)
	if err != nil {
		return nil, err
	}
	key, version := req.Key(), req.GetVersion()
	id, body, err := wire.ParseResponseHeader(in, key, version)
	if err != nil {
		return nil, err
	}
	if id != l.seq {
		return nil, fmt.Errorf("response has correlation id %d, want %d", id, l.seq)
	}
	// The response to an unsupported ApiVersions version is v0. The error code is the first field in all versions.
	if key == wire.ApiVersions && len(body) >= 2 && int16(uint16(body[0])<<8|uint16(body[1])) == kerr.UnsupportedVersion.Code {
		version = 0
	}
	return wire.DecodeResponse(key, version, body)
}

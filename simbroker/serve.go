package simbroker

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"baton/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// portWait limits how long a broker waits for its port.
const portWait = 30 * time.Second

// request is a request's header and the listener that received it.
type request struct {
	wire.RequestHeader
	listener string
}

// api is a supported request with the version range of Kafka 3.9. handle runs on the loop and calls reply once, immediately or later.
// nil means no response.
type api struct {
	key, min, max int16
	handle        func(p *process, r *request, req kmsg.Request, reply func(kmsg.Response))
}

// now returns an api that is answered immediately.
func now[Req kmsg.Request](key, first, last int16, f func(p *process, r *request, req Req) kmsg.Response) api {
	return api{key, first, last, func(p *process, r *request, req kmsg.Request, reply func(kmsg.Response)) {
		reply(f(p, r, req.(Req)))
	}}
}

// later returns an api that may be answered later.
func later[Req kmsg.Request](key, first, last int16, f func(p *process, r *request, req Req, reply func(kmsg.Response))) api {
	return api{key, first, last, func(p *process, r *request, req kmsg.Request, reply func(kmsg.Response)) {
		f(p, r, req.(Req), reply)
	}}
}

const (
	keyProduce             int16 = 0
	keyFetch               int16 = 1
	keyListOffsets         int16 = 2
	keyOffsetForEpoch      int16 = 23
	keyDescribeConfigs     int16 = 32
	keySASLHandshake       int16 = 17
	keySASLAuthenticate    int16 = 36
	batchesOfFormat2Fetch  int16 = 4
	batchesOfFormat2Append int16 = 3
)

// apis is sorted by key.
func apis() []api {
	return []api{
		later(keyProduce, batchesOfFormat2Append, 11, produce),
		later(keyFetch, batchesOfFormat2Fetch, 17, fetch),
		now(keyListOffsets, 1, 9, listOffsets),
		now(wire.Metadata, 0, 12, metadata),
		now(wire.LeaderAndIsr, 0, 7, leaderAndISR),
		now(wire.StopReplica, 0, 4, stopReplica),
		now(wire.UpdateMetadata, 0, 8, updateMetadata),
		now(wire.FindCoordinator, 0, 6, findCoordinator),
		now(keySASLHandshake, 0, 1, saslHandshake),
		now(wire.ApiVersions, 0, 4, apiVersions),
		now(wire.InitProducerID, 0, 5, initProducerID),
		now(keyOffsetForEpoch, 2, 4, offsetForLeaderEpoch),
		now(keyDescribeConfigs, 0, 4, describeConfigs),
		now(keySASLAuthenticate, 0, 2, saslAuthenticate),
		now(wire.DescribeCluster, 0, 1, describeCluster),
		now(wire.AllocateProducerIDs, 0, 0, allocateProducerIDs),
	}
}

// served has the apis by key. It is filled in init, because the ApiVersions handler refers to it.
var served map[int16]api

func init() {
	served = map[int16]api{}
	for _, a := range apis() {
		served[a.key] = a
	}
}

// listen opens the listeners. A selected port is kept for restarts. accept starts to accept connections.
func (p *process) listen() (accept func(), err error) {
	var open []net.Listener
	for i := range p.opts.Listeners {
		l := &p.opts.Listeners[i]
		ln, err := p.bind(l.Addr)
		if err != nil {
			return nil, err
		}
		l.Addr = ln.Addr().String()
		open = append(open, ln)
		p.spawn(func() {
			<-p.ctx.Done()
			_ = ln.Close()
		})
	}
	return func() {
		for i, ln := range open {
			p.spawn(func() { p.accept(ln, p.opts.Listeners[i].Name) })
		}
	}, nil
}

// bind waits while another process has the port: the kernel may have selected it for another listener while this broker was down.
func (p *process) bind(addr string) (net.Listener, error) {
	for end := time.Now().Add(portWait); ; {
		ln, err := p.opts.Network.Listen(addr)
		if !errors.Is(err, syscall.EADDRINUSE) || time.Now().After(end) || !p.sleep(100*time.Millisecond) {
			return ln, err
		}
	}
}

func (p *process) accept(ln net.Listener, listener string) {
	for {
		c, err := ln.Accept()
		if err != nil {
			return
		}
		g := p.guard(c)
		p.spawn(func() { p.serve(g, listener) })
	}
}

// serve answers the requests of one connection, one after the other like Kafka. It closes the connection after a request that it cannot
// parse or does not support.
func (p *process) serve(nc net.Conn, listener string) {
	defer nc.Close()
	c, login, err := p.secureServer(nc, listener)
	if err != nil {
		p.logf("listener %s: %v", listener, err)
		return
	}
	for {
		frame, err := wire.ReadFrame(c, nil, p.maxFrame(listener, login))
		if err != nil {
			return
		}
		handled, err := p.authenticate(c, login, frame)
		if err != nil {
			p.logf("listener %s: %v", listener, err)
			return
		}
		if handled {
			continue
		}
		h, body, err := wire.ParseRequestHeader(frame)
		a, ok := served[h.Key]
		if !ok {
			p.logf("unsupported request %d on listener %s", h.Key, listener)
			return
		}
		resp := kmsg.Response(nil)
		switch {
		case h.Key == wire.ApiVersions && h.Version > a.max:
			resp = unsupportedApiVersions()
		case err != nil || h.Version < a.min || h.Version > a.max:
			return
		default:
			req, err := decode(h, body)
			if err != nil {
				p.logf("%v", err)
				return
			}
			if resp, ok = await(p, func(reply func(kmsg.Response)) { a.handle(p, &request{h, listener}, req, reply) }); !ok {
				return
			}
		}
		if resp == nil {
			continue
		}
		if login != nil && h.Key == wire.ApiVersions && h.Version <= a.max {
			login.VersionsSent()
		}
		if _, err := c.Write(wire.AppendResponse(nil, h.CorrelationID, resp)); err != nil {
			return
		}
	}
}

// decode parses a request. Package wire checks the layout of the requests that Baton supports. Others are not checked, because only
// simulated clusters and tests send them.
func decode(h wire.RequestHeader, body []byte) (req kmsg.Request, err error) {
	if _, ok := wire.ServedRange(h.Key); ok {
		return wire.DecodeRequest(h.Key, h.Version, body)
	}
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("key %d v%d: %v", h.Key, h.Version, r)
		}
	}()
	req = kmsg.RequestForKey(h.Key)
	req.SetVersion(h.Version)
	return req, req.ReadFrom(body)
}

// respond returns an empty response with the request's type and version.
func respond[Resp kmsg.Response](req kmsg.Request) Resp {
	resp := req.ResponseKind().(Resp)
	resp.SetVersion(req.GetVersion())
	return resp
}

func code(e *kerr.Error) int16 {
	if e == nil {
		return 0
	}
	return e.Code
}

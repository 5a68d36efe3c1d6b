package simbroker

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"baton/kafka/wire"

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

// api is a supported request. handle runs on the loop and calls reply once, immediately or later. nil means no response.
type api struct {
	key, min int16
	max      growth
	handle   func(p *process, r *request, req kmsg.Request, reply func(kmsg.Response))
}

// now returns an api that is answered immediately.
func now[Req kmsg.Request](key kmsg.Key, first int16, last growth, f func(p *process, r *request, req Req) kmsg.Response) api {
	return api{key.Int16(), first, last, func(p *process, r *request, req kmsg.Request, reply func(kmsg.Response)) {
		reply(f(p, r, req.(Req)))
	}}
}

// later returns an api that may be answered later.
func later[Req kmsg.Request](key kmsg.Key, first int16, last growth, f func(*process, *request, Req, func(kmsg.Response))) api {
	return api{key.Int16(), first, last, func(p *process, r *request, req kmsg.Request, reply func(kmsg.Response)) {
		f(p, r, req.(Req), reply)
	}}
}

// The first versions with record batches of format v2.
const batchesOfFormat2Fetch, batchesOfFormat2Append int16 = 4, 3

// fetchVersions are also those that a follower sends with each inter-broker protocol.
var fetchVersions = growth{v2_4: 11, v2_7: 12, v3_1: 13, v3_5: 15, v3_7: 16, v3_9: 17}

// apis is sorted by key.
func apis() []api {
	return []api{
		later(kmsg.Produce, batchesOfFormat2Append, growth{v2_4: 8, v2_8: 9, v3_7: 10, v3_8: 11}, produce),
		later(kmsg.Fetch, batchesOfFormat2Fetch, fetchVersions, fetch),
		now(kmsg.ListOffsets, 1, growth{v2_4: 5, v2_8: 6, v3_0: 7, v3_5: 8, v3_9: 9}, listOffsets),
		now(kmsg.Metadata, 0, growth{v2_4: 9, v2_8: 11, v3_1: 12}, metadata),
		now(kmsg.LeaderAndISR, 0, growth{v2_4: 4, v2_8: 5, v3_2: 6, v3_4: 7}, leaderAndISR),
		now(kmsg.StopReplica, 0, growth{v2_4: 2, v2_6: 3, v3_4: 4}, stopReplica),
		now(kmsg.UpdateMetadata, 0, growth{v2_4: 6, v2_8: 7, v3_4: 8}, updateMetadata),
		now(kmsg.FindCoordinator, 0, growth{v2_4: 3, v3_0: 4, v3_8: 5, v3_9: 6}, findCoordinator),
		now(kmsg.DescribeGroups, 0, growth{v2_4: 5}, describeGroups),
		now(kmsg.SASLHandshake, 0, growth{v2_4: 1}, saslHandshake),
		now(kmsg.ApiVersions, 0, growth{v2_4: 3, v3_9: 4}, apiVersions),
		now(kmsg.DeleteRecords, 0, growth{v2_4: 1, v2_6: 2}, deleteRecords),
		now(kmsg.InitProducerID, 0, growth{v2_4: 2, v2_5: 3, v2_7: 4, v3_8: 5}, initProducerID),
		now(kmsg.OffsetForLeaderEpoch, 0, growth{v2_4: 3, v2_8: 4}, offsetForLeaderEpoch),
		now(kmsg.WriteTxnMarkers, 0, growth{v2_4: 0, v2_8: 1}, writeTxnMarkers),
		now(kmsg.DescribeConfigs, 0, growth{v2_4: 2, v2_6: 3, v2_8: 4}, describeConfigs),
		now(kmsg.AlterReplicaLogDirs, 0, growth{v2_4: 1, v2_8: 2}, alterReplicaLogDirs),
		now(kmsg.DescribeLogDirs, 0, growth{v2_4: 1, v2_6: 2, v3_2: 3, v3_3: 4}, describeLogDirs),
		now(kmsg.SASLAuthenticate, 0, growth{v2_4: 1, v2_5: 2}, saslAuthenticate),
		now(kmsg.ListPartitionReassignments, 0, growth{v2_4: 0}, listReassignments),
		now(kmsg.AlterPartition, 0, alterVersions, alterPartition),
		now(kmsg.DescribeCluster, 0, growth{v2_8: 0, v3_7: 1}, describeCluster),
		now(kmsg.DescribeProducers, 0, growth{v2_8: 0}, describeProducers),
		now(kmsg.DescribeTransactions, 0, growth{v3_0: 0}, describeTransactions),
		now(kmsg.ListTransactions, 0, growth{v3_0: 0, v3_8: 1}, listTransactions),
		now(kmsg.AllocateProducerIDs, 0, growth{v3_0: 0}, allocateProducerIDs),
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
	if first := p.opts.FirstConnection; first != nil && !p.sleep(first()) {
		return
	}
	p.note(func(c *Condition) { c.Accepts = true })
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
		resp, highest := kmsg.Response(nil), a.max.in(p.kafka)
		handle := func() (ok bool) {
			switch {
			case h.Key == wire.ApiVersions && h.Version > highest:
				resp = p.unsupportedApiVersions()
				return true
			case err != nil || h.Version < a.min || h.Version > highest:
				return false
			}
			req, err := decode(h, body)
			if err != nil {
				p.logf("%v", err)
				return false
			}
			resp, ok = await(p, func(reply func(kmsg.Response)) {
				p.inTurn(req, func() { a.handle(p, &request{h, listener}, req, reply) })
			})
			return ok
		}
		if !p.inHandler(kmsg.Key(h.Key), handle) {
			return
		}
		if resp == nil {
			continue
		}
		if login != nil && h.Key == wire.ApiVersions && h.Version <= highest {
			login.VersionsSent()
		}
		if _, err := c.Write(wire.AppendResponse(nil, h.CorrelationID, resp)); err != nil {
			return
		}
		// A broker does not read from a client's connection while the client is throttled.
		if f, ok := resp.(*kmsg.FetchResponse); ok && f.ThrottleMillis > 0 && !p.sleep(time.Duration(f.ThrottleMillis)*ms) {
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

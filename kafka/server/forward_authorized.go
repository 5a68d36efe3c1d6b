package server

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"baton/internal/auth/acl"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Forwarding on a cluster with an authorizer. A broker executes a forwarded request with Baton's permissions, which
// are all. So Baton authorizes every part of the request first, rejects the denied parts with the errors of a broker,
// and sends only the rest. What a broker receives is encoded from the fields that were authorized: bytes that Baton
// and a broker could read differently never reach a broker.

// forwarding is a request that a broker has to answer, on a cluster with an authorizer.
type forwarding struct {
	*request
	conn    *conn
	proxied bool   // a broker received a part of the request
	release func() // releases the memory of a large response; nil if there was none
}

// forwardHandler authorizes a decoded request. It sends the authorized parts to a broker with ask, and returns the
// client's response. errForward means that everything is authorized and the broker's response needs no change.
type forwardHandler func(ctx context.Context, f *forwarding, req kmsg.Request) (kmsg.Response, error)

// forwardHandlers has the APIs whose requests are forwarded. For all others, the connection is closed:
//
//   - Only a leader or coordinator can answer Produce, Fetch, OffsetCommit and others. No metadata lists Baton as one,
//     so a client that sends such a request to Baton has outdated metadata, and renews it after a disconnection.
//   - Requests for delegation tokens: see tokenResponse.
var forwardHandlers = map[kmsg.Key]forwardHandler{
	kmsg.Metadata:                     typed(forwardMetadata),
	kmsg.FindCoordinator:              typed(forwardFindCoordinator),
	kmsg.InitProducerID:               typed(forwardInitProducerID),
	kmsg.DescribeACLs:                 forwardIf(acl.Describe, describeACLsDenied),
	kmsg.CreateACLs:                   forwardIf(acl.Alter, createACLsDenied),
	kmsg.DeleteACLs:                   forwardIf(acl.Alter, deleteACLsDenied),
	kmsg.DescribeConfigs:              typed(forwardDescribeConfigs),
	kmsg.AlterConfigs:                 typed(forwardAlterConfigs),
	kmsg.IncrementalAlterConfigs:      typed(forwardIncrementalAlterConfigs),
	kmsg.DescribeClientQuotas:         forwardIf(acl.DescribeConfigs, describeClientQuotasDenied),
	kmsg.AlterClientQuotas:            forwardIf(acl.AlterConfigs, alterClientQuotasDenied),
	kmsg.DescribeUserSCRAMCredentials: forwardIf(acl.Describe, describeUserSCRAMDenied),
	kmsg.DescribeCluster:              typed(forwardDescribeCluster),
}

// forwardIf returns the handler of an API that needs an operation on the cluster, and nothing else.
func forwardIf[R kmsg.Request](o acl.Operation, denied func(*forwarding, R) kmsg.Response) forwardHandler {
	return typed(func(_ context.Context, f *forwarding, req R) (kmsg.Response, error) {
		if f.permitsCluster(o) {
			return nil, errForward
		}
		return denied(f, req), nil
	})
}

// forwardAuthorized answers a request that a broker has to answer, on a cluster with an authorizer. proxied tells
// whether a broker received at least a part of it.
func (c *conn) forwardAuthorized(ctx context.Context, who access, h header, frame []byte) (proxied bool, err error) {
	handle := forwardHandlers[h.key]
	if handle == nil {
		return false, fmt.Errorf("%w: requests with API key %d are not forwarded on a cluster with an authorizer", errBackend, h.key)
	}
	f := &forwarding{request: &request{Server: c.Server, header: h, access: who, frame: frame, reserved: &c.reserved}, conn: c}
	authorized, err := f.answer(ctx, handle)
	switch {
	case err != nil:
		return f.proxied, err
	case authorized != nil:
		return true, c.exchange(ctx, h.correlation, authorized, canRetry(h, frame), f.copyUnlessDenied(ctx))
	}
	return f.proxied, c.respond(h.key, c.out)
}

// answer encodes the client's response into conn.out. If everything is authorized and the broker's response needs no
// change, it returns the frame for the broker instead. The memory of the decoded messages is free afterwards, so a
// slow client does not occupy it.
func (f *forwarding) answer(ctx context.Context, handle forwardHandler) (authorized []byte, err error) {
	end, err := f.forwardMemory.startDecoding(ctx, len(f.frame), f.cfg.CallTimeout)
	if err != nil {
		return nil, err
	}
	defer end()
	defer f.releaseResponse()
	_, served := wire.ServedRange(f.key.Int16())
	req, err := decode(f.header, f.frame[f.body:], !served)
	if err != nil {
		return nil, err
	}
	resp, err := handle(ctx, f, req)
	if f.undecided != nil {
		return nil, f.undecided
	}
	if errors.Is(err, errForward) {
		f.logChange(req)
		return f.encode(req), nil
	}
	if err != nil {
		return nil, err
	}
	f.conn.out = wire.AppendResponse(f.conn.out[:0], f.correlation, resp)
	return nil, nil
}

// encode returns the frame of a request to a broker. It has the header of the client's request, so brokers apply the
// quotas of its client id.
func (f *forwarding) encode(req kmsg.Request) []byte {
	frame := slices.Clone(f.frame[:f.body])
	binary.BigEndian.PutUint16(frame[2:], uint16(req.GetVersion()))
	return req.AppendTo(frame)
}

// ask sends a request of the same API to a broker and returns its response. Every part of the request must be
// authorized. The version can differ from the client's if both versions have the same header.
func (f *forwarding) ask(ctx context.Context, req kmsg.Request) (resp kmsg.Response, err error) {
	if f.undecided != nil { // the client gets no response, so it must not have changed anything
		return nil, f.undecided
	}
	f.logChange(req)
	f.proxied = true
	read := func(c *conn, start []byte, n int64) (bool, error) {
		resp, _, err = f.readResponse(ctx, req.GetVersion(), start, n)
		return false, err
	}
	err = f.conn.exchange(ctx, f.correlation, f.encode(req), canRetry(f.header, f.frame), read)
	return resp, err
}

// askAs is ask for a response type.
func askAs[T kmsg.Response](ctx context.Context, f *forwarding, req kmsg.Request) (T, error) {
	resp, err := f.ask(ctx, req)
	t, ok := resp.(T)
	if err == nil && !ok {
		err = fmt.Errorf("response to API key %d is decoded as %T", req.Key(), resp)
	}
	return t, err
}

// decodedSize is how many times larger a decoded response is than its frame, about.
const decodedSize = 4

// readResponse reads a response of n bytes after start, which has its size and correlation id. It returns it decoded and as a frame.
// A denial in it is an error. The memory of all large responses together is limited: the others wait.
func (f *forwarding) readResponse(ctx context.Context, version int16, start []byte, n int64) (kmsg.Response, []byte, error) {
	if n > smallResponse && f.reserved.units == 0 { // twice, because its encoding grows in steps
		if err := f.reserved.await(ctx, f.responses.awaited, 2*int(min(n, awaitedBytes)), f.cfg.CallTimeout); err != nil {
			return nil, nil, err
		}
	}
	// Memory is reserved once for each request: a second response would wait for the first one.
	if n > int64(f.cfg.MaxFrame) || n > largeBody && f.release == nil {
		release, err := f.reserveResponse(ctx, n)
		if err != nil {
			return nil, nil, err
		}
		f.release = release
	}
	resp, frame, err := f.conn.readDecoded(f.key.Int16(), version, start, n)
	if err == nil && hasDenial(resp) {
		if err = errDeniedByBroker; f.relayed {
			err = errDeniedFromBatonsHost
		}
	}
	return resp, frame, err
}

// reserveResponse waits for the memory to decode a broker's response of n bytes.
func (s *Server) reserveResponse(ctx context.Context, n int64) (release func(), err error) {
	switch {
	case n > int64(s.cfg.MaxFrame):
		return nil, fmt.Errorf("response of %d bytes exceeds socket.request.max.bytes, %d", n, s.cfg.MaxFrame)
	case n <= largeBody:
		return func() {}, nil
	}
	return s.forwardMemory.frames.acquireWithin(ctx, int(n)*decodedSize, s.cfg.CallTimeout)
}

// releaseResponse releases the memory of a large response.
func (f *forwarding) releaseResponse() {
	if f.release != nil {
		f.release()
		f.release = nil
	}
}

func decodeResponse(frame []byte, key, version int16) (kmsg.Response, error) {
	_, body, err := wire.ParseResponseHeader(frame, key, version)
	if err != nil {
		return nil, err
	}
	return wire.DecodeResponse(key, version, body)
}

// errDeniedByBroker: a broker denied an authorized request. Either Baton's own principal lacks a permission, or the
// broker does not know a new ACL yet. The client would take that error for its own and give up. Without a response, it
// asks another node.
var errDeniedByBroker = errors.New("a broker denied a request of an authorized client: does Baton's principal have all permissions?")

// errDeniedFromBatonsHost is errDeniedByBroker on a connection with the client's own login.
var errDeniedFromBatonsHost = errors.New("a broker denied a request of an authorized client, which it sees with Baton's address")

// copyUnlessDenied returns a receiver that sends the broker's response to the client, unless the broker denied something in it.
func (f *forwarding) copyUnlessDenied(ctx context.Context) receiver {
	return func(c *conn, start []byte, n int64) (started bool, err error) {
		_, frame, err := f.readResponse(ctx, f.version, start, n)
		f.releaseResponse() // a slow client must not keep others waiting
		if err != nil {
			return false, err
		}
		return true, c.respond(f.key, frame)
	}
}

package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"baton/controller/api"
	"baton/internal/auth/acl"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	// errForward: the request has to be forwarded to a broker.
	errForward = errors.New("request has to be forwarded to a broker")
	// errMalformed: the request is invalid, or its version is not supported.
	errMalformed = errors.New("malformed request")
)

// standbyMessage is Kafka's message for NOT_CONTROLLER and must equal it.
const standbyMessage = "This is not the correct controller for this cluster."

// header is a request's header. body is the offset of the request's body in the frame.
type header struct {
	key         kmsg.Key
	version     int16
	correlation int32
	body        int
	clientID    string // empty if the request has none
}

// request is a request while it is handled.
type request struct {
	*Server
	header
	access
	frame    []byte
	reserved *reservation // for its response
}

// handler answers a decoded request. errForward forwards it to a broker; any other error closes the connection.
type handler func(ctx context.Context, r *request, req kmsg.Request) (kmsg.Response, error)

// ownAPI is an API that Baton answers itself, at least for some requests. Its file describes it.
type ownAPI struct {
	min, max int16
	// handle answers a request. If it is nil, the response is that of withError, without an error.
	handle handler
	// withError returns a handler whose response has one error for the whole request.
	withError func(*kerr.Error) handler
	standby   standbyRule
	// requires is an operation on the cluster, or zero. Without permission for it, the error is CLUSTER_AUTHORIZATION_FAILED, whether this process is the
	// active controller or not.
	requires acl.Operation
	// commonVersions: advertise the versions that all brokers support, because some requests are forwarded to one.
	commonVersions bool
	// partly: Baton answers only requests about itself, so they are decoded by wire.InspectRequest.
	partly bool
	// bySettings: the result depends on the cluster-wide settings.
	bySettings bool
}

// standbyRule is what happens to a request while this process is not the active controller.
type standbyRule int

const (
	answers  standbyRule = iota // as the active controller does
	forwards                    // to a broker
	rejects                     // with NOT_CONTROLLER, also if the role is lost during the request
)

// apiTable has the APIs that Baton answers itself.
var apiTable = map[kmsg.Key]*ownAPI{
	kmsg.Metadata:           {max: 12, handle: typed(metadata), standby: forwards},
	kmsg.LeaderAndISR:       {max: 7, withError: typedError(leaderAndISR), requires: acl.ClusterAction},
	kmsg.StopReplica:        {max: 4, withError: typedError(stopReplica), requires: acl.ClusterAction},
	kmsg.UpdateMetadata:     {max: 8, withError: typedError(updateMetadata), requires: acl.ClusterAction},
	kmsg.ControlledShutdown: {min: 1, max: 3, handle: typed(controlledShutdown), withError: typedError(newControlledShutdown), standby: rejects, requires: acl.ClusterAction},
	kmsg.FindCoordinator:    {max: 6, handle: typed(findCoordinator), standby: forwards},
	kmsg.ListGroups:         {max: 5, handle: typed(listGroups), partly: true},
	kmsg.ApiVersions:        {max: 4, handle: typed(apiVersions)},
	kmsg.CreateTopics: {max: 7, handle: typed(createTopics), withError: typedError(createTopicsError),
		standby: rejects, bySettings: true},
	kmsg.DeleteTopics: {max: 6, handle: typed(deleteTopics), withError: typedError(deleteTopicsResult),
		standby: rejects, bySettings: true},
	kmsg.DescribeConfigs:     {max: 4, handle: typed(describeConfigs), partly: true, commonVersions: true},
	kmsg.AlterConfigs:        {max: 2, handle: typed(alterConfigs), partly: true, commonVersions: true},
	kmsg.AlterReplicaLogDirs: {max: 2, withError: typedError(alterReplicaLogDirs), requires: acl.Alter, partly: true},
	kmsg.DescribeLogDirs:     {max: 4, withError: typedError(describeLogDirs), requires: acl.Describe, partly: true},
	kmsg.CreatePartitions: {max: 3, handle: typed(createPartitions), withError: typedError(createPartitionsError),
		standby: rejects, bySettings: true},
	kmsg.ElectLeaders:               {max: 2, handle: typed(electLeaders), withError: typedError(electLeadersError), standby: rejects, requires: acl.Alter},
	kmsg.IncrementalAlterConfigs:    {max: 1, handle: typed(incrementalAlterConfigs), partly: true, commonVersions: true},
	kmsg.AlterPartitionAssignments:  {handle: typed(alterReassignments), withError: typedError(alterReassignmentsError), standby: rejects, requires: acl.Alter},
	kmsg.ListPartitionReassignments: {handle: typed(listReassignments), withError: typedError(listReassignmentsError), standby: rejects, requires: acl.Describe},
	kmsg.AlterUserSCRAMCredentials:  {handle: typed(alterUserSCRAM), withError: typedError(alterUserSCRAMError), standby: rejects},
	kmsg.AlterPartition:             {max: 3, handle: typed(alterPartition), withError: typedError(newAlterPartition), standby: rejects, requires: acl.ClusterAction},
	kmsg.UpdateFeatures:             {max: 1, handle: typed(updateFeatures), withError: typedError(updateFeaturesError), standby: rejects, requires: acl.Alter},
	kmsg.DescribeCluster:            {max: 1, handle: typed(describeCluster), standby: forwards},
	kmsg.DescribeProducers:          {handle: typed(describeProducers), partly: true},
	kmsg.ListTransactions:           {max: 1, handle: typed(listTransactions), partly: true},
	kmsg.AllocateProducerIDs:        {handle: typed(allocateProducerIDs), withError: typedError(newAllocateProducerIDs), standby: rejects, requires: acl.ClusterAction},
}

// Served returns the newest version of each API that Baton answers itself.
func Served() map[kmsg.Key]int16 {
	all := map[kmsg.Key]int16{}
	for key, a := range apiTable {
		all[key] = a.max
	}
	return all
}

// answer returns the response to one frame. If the error is errForward, the header is complete.
func (s *Server) answer(ctx context.Context, who access, frame []byte, reserved *reservation) (header, kmsg.Response, error) {
	rh, body, err := wire.ParseRequestHeader(frame)
	h := header{key: kmsg.Key(rh.Key), version: rh.Version, correlation: rh.CorrelationID, body: len(frame) - len(body)}
	if rh.ClientID != nil {
		h.clientID = *rh.ClientID
	}
	a := s.apis[h.key]
	if len(frame) >= 8 && h.key == kmsg.ApiVersions && (h.version < 0 || h.version > a.max) {
		// The rest of such a header is unknown, but the client has to learn the supported versions.
		return h, unsupportedAPIVersions(a), nil
	}
	if err != nil {
		return h, nil, fmt.Errorf("%w: %w", errMalformed, err)
	}
	if who.err != nil && h.key != kmsg.ApiVersions {
		return h, nil, who.err
	}
	active := s.ctl.Active()
	if a == nil || a.standby == forwards && (!active || who.question != nil) {
		return h, nil, s.checkForward(h)
	}
	if h.version < a.min || h.version > a.max {
		return h, nil, fmt.Errorf("%w: API key %d has no version %d", errMalformed, h.key, h.version)
	}
	if a.bySettings && active {
		if err := s.awaitSettings(ctx, s.cfg.CallTimeout); err != nil {
			return h, nil, err
		}
	}
	r := &request{Server: s, header: h, access: who, frame: frame, reserved: reserved}
	resp, err := s.handle(ctx, a, active, r)
	switch {
	case errors.Is(err, errForward):
		err = s.checkForward(h)
	case err == nil && r.undecided != nil:
		return h, nil, r.undecided
	}
	return h, resp, err
}

// awaitSettings waits for the brokers' settings. After an error, the client has to try again.
func (s *Server) awaitSettings(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err := s.cfg.AwaitSettings(ctx); err != nil {
		return fmt.Errorf("no registered broker has reported its settings: %w", err)
	}
	return nil
}

// checkForward returns errForward, or the reason why the request cannot be forwarded.
func (s *Server) checkForward(h header) error {
	if r, ok := s.brokerVersions.forwarded()[h.key]; ok && h.version >= r[0] && h.version <= r[1] {
		return errForward
	}
	// A client keeps the versions that it was offered, also when the brokers that had them are offline.
	if a, ok := forwardedAPIs[h.key]; ok && h.version >= 0 && h.version <= a.newest {
		return fmt.Errorf("%w: cannot forward %s version %d: no broker is online, or not all of them support it", errBackend,
			h.key.Name(), h.version)
	}
	return fmt.Errorf("%w: API key %d version %d is not supported", errMalformed, h.key, h.version)
}

// handle decodes a request and answers it. It occupies the memory for decoding until then.
func (s *Server) handle(ctx context.Context, a *ownAPI, active bool, r *request) (kmsg.Response, error) {
	body := r.frame[r.body:]
	end, err := s.memoryFor(r.key).startDecoding(ctx, len(body), s.cfg.CallTimeout)
	if err != nil {
		return nil, err
	}
	defer end()
	req, err := decode(r.header, body, a.partly)
	if err != nil {
		return nil, err
	}
	r.question.expectTopicsOf(req)
	switch {
	case a.requires != 0 && !r.permitsCluster(a.requires):
		return a.withError(kerr.ClusterAuthorizationFailed)(ctx, r, req)
	case a.handle == nil:
		return a.withError(nil)(ctx, r, req)
	case active || a.standby != rejects:
		if resp, err := a.handle(ctx, r, req); a.standby != rejects || !errors.Is(err, api.ErrNotActive) {
			return resp, err
		}
	}
	return a.withError(kerr.NotController)(ctx, r, req)
}

func decode(h header, body []byte, partly bool) (kmsg.Request, error) {
	read := wire.DecodeRequest
	if partly {
		read = wire.InspectRequest
	}
	req, err := read(h.key.Int16(), h.version, body)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errMalformed, err)
	}
	return req, nil
}

// Handle answers one frame (without its length) like a connection, and returns the whole response frame. It is for
// checkers and fuzz tests. A request that would be forwarded to a broker is an error here.
func (s *Server) Handle(ctx context.Context, listener string, frame []byte) ([]byte, error) {
	var reserved reservation
	defer reserved.shrink(0)
	h, resp, err := s.answer(ctx, s.accessOf(s.senderOf(listener, nil)), frame, &reserved)
	if err != nil {
		return nil, err
	}
	return wire.AppendResponse(nil, h.correlation, resp), nil
}

// typed converts a handler for one request type. The type always matches, because requests are created by their key.
// A mismatch would be a bug in a table of handlers and closes the connection.
func typed[C any, R kmsg.Request](f func(context.Context, C, R) (kmsg.Response, error)) func(context.Context, C, kmsg.Request) (kmsg.Response, error) {
	return func(ctx context.Context, c C, req kmsg.Request) (kmsg.Response, error) {
		t, ok := req.(R)
		if !ok {
			return nil, fmt.Errorf("API key %d is decoded as %T", req.Key(), req)
		}
		return f(ctx, c, t)
	}
}

// typedError is typed for ownAPI.withError.
func typedError[R kmsg.Request, T kmsg.Response](f func(*request, R, *kerr.Error) T) func(*kerr.Error) handler {
	return func(e *kerr.Error) handler {
		return typed(func(_ context.Context, r *request, req R) (kmsg.Response, error) { return f(r, req, e), nil })
	}
}

// respond returns the response for a request, with the same version and default values.
func respond[T kmsg.Response](req kmsg.Request) T {
	t, _ := req.ResponseKind().(T)
	return t
}

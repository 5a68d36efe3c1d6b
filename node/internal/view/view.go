// Package view shows the cluster in any role: from the image of the term on the active controller, and from ZooKeeper and the standby cache
// on a standby.
package view

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"baton/admin/facts"
	"baton/admin/facts/brokerview"
	"baton/analysis/verdict"
	"baton/cluster"
	"baton/cluster/job"
	"baton/cluster/leaders"
	"baton/controller/planner"
	"baton/internal/cached"
	"baton/kafka/consumer"
	"baton/kafka/server"
	"baton/node/internal/brokers"
	"baton/node/internal/load"
	"baton/node/internal/process"
	"baton/node/internal/role"
	"baton/node/internal/session"
)

// Options are what a View needs.
type Options struct {
	Env     process.Env
	Role    *role.Published
	Brokers *brokers.Registry
	Load    *load.Monitor
	Leaders Leaders
	Hung    *consumer.Hung
}

// Leaders is what the samples say of the leaders.
type Leaders interface {
	Findings() leaders.Findings
	AskedAll() bool
	Settled() bool
	AwaitFirstRound(context.Context)
}

const (
	// listAge is how long the list of brokers is cached. An outdated entry costs a client one failed proxy attempt.
	listAge = 2 * time.Second
	// readTimeout limits a read of a cached value.
	readTimeout = 5 * time.Second
	// noFeatures is the features epoch while /feature is missing or disabled.
	noFeatures = -1
)

// View is safe for concurrent use.
type View struct {
	Options
	started time.Time

	online        *cached.Value[[]cluster.Broker]
	clusterID     *cached.Value[string]
	clusterErr    string // why the cluster's id could not be read, as logged last; only its read uses it
	features      *cached.Value[int64]
	highestMinISR *cached.Value[int32]
	throttles     *cached.Value[verdict.Throttles]
	badZnodes     *cached.Value[struct{}] // its read sets metrics
	remedies      *cached.Value[remedies]
	objections    *cached.Value[map[int32]string]
	turn          chan struct{} // see TakeTurn
	asker         brokerview.Reader
	listed        atomic.Pointer[[]string] // the addresses in the brokers' last list
	lastJob       atomic.Pointer[job.Job]  // as it was last read from ZooKeeper
}

// New returns a view that has read nothing yet.
func New(o Options) *View {
	vw := &View{Options: o, started: time.Now(), turn: make(chan struct{}, 1)}
	vw.asker.Listener = o.Env.Config().InterBrokerListener
	vw.asker.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		return o.Load.Dial(vw.asker.Listener)(ctx, addr)
	}
	vw.online = fromSession(vw, listAge, vw.readBrokers)
	vw.clusterID = fromSession(vw, math.MaxInt64, vw.readClusterID) // it never changes
	vw.features = fromSession(vw, listAge, vw.readFeatures)
	vw.features.Initial = noFeatures
	vw.highestMinISR = fromSession(vw, time.Minute, func(ctx context.Context, s session.Session) (int32, error) {
		return s.HighestMinISR(ctx)
	})
	vw.badZnodes = fromSession(vw, badZnodesAge, vw.readBadZnodes)
	vw.throttles = fromSession(vw, throttlesAge, readThrottles)
	vw.remedies, vw.objections = vw.newRemedies(), vw.newObjections()
	return vw
}

// fromSession caches a read that needs a session. After a failure, nothing is read for a while: otherwise each client would wait while
// ZooKeeper is offline.
func fromSession[T any](vw *View, valid time.Duration, read func(context.Context, session.Session) (T, error)) *cached.Value[T] {
	return &cached.Value[T]{Timeout: readTimeout, ValidFor: cached.For(valid), RetryAfter: listAge,
		Read: func(ctx context.Context) (none T, _ error) {
			if s := vw.Role.State().Session; s != nil {
				return read(ctx, s)
			}
			return none, facts.ErrNoSession
		}}
}

// OnlineBrokers returns the online brokers: from the image of an active controller, from ZooKeeper on a standby. Unlike the registry, it
// has the addresses that a running broker has changed.
func (vw *View) OnlineBrokers() []cluster.Broker { return vw.online.Recent() }

// BrokersChanged reports that the image of the active controller has other brokers now. They are read again at the next call, because
// clients send their first requests within seconds of a broker's start.
func (vw *View) BrokersChanged() { vw.online.Outdate() }

// ReadFirstBrokers reads the brokers at the start of a session, so that the last valid registration of a broker is known if it becomes
// invalid later.
func (vw *View) ReadFirstBrokers(context.Context, session.Session) { go vw.OnlineBrokers() }

func (vw *View) readBrokers(ctx context.Context, s session.Session) (out []cluster.Broker, err error) {
	if t := vw.Role.State().Current(); t != nil {
		err = t.View(ctx, func(v planner.View) {
			for _, b := range v.Image.Brokers() {
				out = append(out, *b)
			}
		})
	} else {
		out, _, err = s.ReadBrokers(ctx)
	}
	if err != nil {
		vw.Env.Log.Debug("cannot read the registered brokers", zap.Error(err))
		return nil, err
	}
	return out, nil
}

// Endpoints implements server.Brokers. A client whose metadata still has this Baton as the controller is then served by a broker.
func (vw *View) Endpoints(listener string) []server.Endpoint {
	var out []server.Endpoint
	for _, b := range vw.OnlineBrokers() {
		if e, ok := b.Endpoint(listener); ok {
			out = append(out, server.Endpoint{ID: b.ID, Addr: e.Address()})
		}
	}
	return out
}

// ClusterID returns the id in /cluster/id, or "" if it could not be read yet.
func (vw *View) ClusterID() string {
	if vw.Role.State().Session == nil {
		return "" // a failed read would delay the next one when there is a session
	}
	return vw.clusterID.Recent()
}

// KnownClusterID returns the cluster's id if it was read before. It does not wait for ZooKeeper.
func (vw *View) KnownClusterID() string { return vw.clusterID.Last() }

func (vw *View) readClusterID(ctx context.Context, s session.Session) (string, error) {
	id, err := s.ReadClusterID(ctx)
	if err != nil && err.Error() != vw.clusterErr {
		vw.clusterErr = err.Error()
		vw.Env.Log.Error("cannot read /cluster/id; metadata responses omit the cluster id", zap.Error(err))
	}
	if id == "" {
		return "", cmp.Or(err, errors.New("no broker has started yet"))
	}
	return id, nil
}

// FeatureEpoch returns the version of /feature, as brokers return it in ApiVersions.
func (vw *View) FeatureEpoch() int64 {
	if !vw.HasFeatures() || vw.Role.State().Session == nil {
		return noFeatures // a failed read would delay the next one when there is a session
	}
	return vw.features.Recent()
}

// HasFeatures reports whether the inter-broker protocol of the cluster has /feature.
func (vw *View) HasFeatures() bool { return vw.Brokers.Protocols().Cluster.FeatureNode() > 0 }

func (vw *View) readFeatures(ctx context.Context, s session.Session) (int64, error) {
	featureEpoch, enabled, err := s.ReadFeatures(ctx)
	if err != nil {
		vw.Env.Log.Debug("cannot read /feature", zap.Error(err))
	}
	if !enabled {
		return noFeatures, err
	}
	return int64(featureEpoch), err
}

// Package endpoint connects the server for brokers and clients to the other parts of a node.
package endpoint

import (
	"context"
	"errors"
	"net"
	"time"

	"baton/cluster"
	"baton/config"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/kafka/server"
	"baton/node/internal/access"
	"baton/node/internal/brokers"
	"baton/node/internal/process"
	"baton/node/internal/record"
	"baton/node/internal/role"
	"baton/node/internal/security"
	"baton/node/internal/view"
)

// zooKeeperPatience is enough to connect to another server of ZooKeeper, even after the client library's pause of a second.
const zooKeeperPatience = 2 * time.Second

// Options are what the endpoint needs.
type Options struct {
	Env      process.Env
	Role     *role.Published
	Journal  record.Journal
	Security *security.Security
	Access   *access.Access
	Brokers  *brokers.Registry
	View     *view.View
	// Self returns this Baton as a node of the metadata.
	Self func() cluster.Broker
	// FromBroker is told when a connection was opened on which a broker has sent a request that only brokers send.
	FromBroker func(opened time.Time)
}

// New returns the server. It does not listen yet.
func New(o Options) *server.Server {
	return server.New(serverConfig(o), currentTerm{o.Role, o.Journal, o.Brokers}, o.View)
}

// serverConfig is the configuration of the endpoint.
func serverConfig(o Options) server.Config {
	c := o.Env.Config()
	out := server.Config{
		ID: o.Env.ID(), ClusterID: o.View.ClusterID, Self: o.Self,
		AwaitSettings: o.Brokers.AwaitSettings,
		AutoCreate:    func() bool { return o.Brokers.Settings().AutoCreateTopics },
		DeleteTopics:  func() bool { return o.Brokers.Settings().DeleteTopic },
		Features:      o.View.HasFeatures,
		FeatureEpoch:  o.View.FeatureEpoch,
		Offsets:       func() server.InternalTopic { return internalTopic(o.Brokers.Settings().OffsetsTopic, 0) },
		Transactions: func() server.InternalTopic {
			s := o.Brokers.Settings()
			return internalTopic(s.TransactionTopic, s.TransactionMinISR)
		},
		Listen: o.Env.Network.Listen,
		Dial: func(ctx context.Context, listener, addr string) (net.Conn, error) {
			return o.Security.Dial(listener)(ctx, addr)
		},
		DialAsClient:       o.Security.DialAsClient,
		OnOwnHost:          func(listener, host string) bool { return o.Env.Config().OnOwnHost(listener, host) },
		AsksBrokers:        o.Access.AsksBrokers,
		ControllerListener: c.ControllerListener(),

		MaxFrame: c.SocketRequestMaxBytes, IdleTimeout: c.ConnectionsMaxIdle,
		ConnectionLimit: func() int { return o.Env.Config().MaxConnections },
		BrokerListeners: []string{c.InterBrokerListener, c.ControllerListener()},
		Log:             o.Env.Log.Named("endpoint"), Metrics: endpointMetrics{o.Env.Metrics},
		ACLs: o.Access.ACLs, Principal: func(listener string) string { return o.Env.Config().Principal(listener) },
		MapPrincipal: func(listener, principal string) string { return o.Env.Config().MapPrincipal(listener, principal) },
		ClientACLs:   o.Access.ClientACLs,
		BrokerFacts:  o.Access.BrokerFacts,
		Doubt:        o.Access.PermissionDoubt,
		OwnPrincipal: func(listener string) string { return o.Security.OwnPrincipalOn(o.Env.Config(), listener) },
		SASL:         o.Access.Logins(),
		FromBroker:   o.FromBroker,
		LostZooKeeper: func() bool {
			s := o.Role.State().Session
			return s == nil || s.Unanswered() >= zooKeeperPatience
		},
		BrokerConfig: func() map[string]string {
			m, s := map[string]string{}, o.Brokers.Settings()
			for _, e := range s.Config.Effective(s.Cluster) {
				m[e.Key] = e.Value
			}
			return m
		},
	}
	for _, l := range c.Servable() {
		if l.Protocol == config.SSL || l.Protocol == config.SASLSSL {
			out.Secure = o.Security.Accept
		}
		if c.OptionalListener(l.Name) {
			out.OptionalListeners = append(out.OptionalListeners, l.Name)
		}
		out.Listeners = append(out.Listeners, server.Listener{Name: l.Name, Bind: l.Address()})
	}
	return out
}

func internalTopic(t config.InternalTopic, minISR int) server.InternalTopic {
	return server.InternalTopic{Partitions: int32(t.Partitions), Factor: int16(t.ReplicationFactor),
		SegmentBytes: int32(t.SegmentBytes), MinISR: int32(minISR)}
}

// currentTerm forwards calls of the endpoint to the current term.
type currentTerm struct {
	role    *role.Published
	journal record.Journal
	brokers *brokers.Registry
}

// Active implements server.Controller.
func (e currentTerm) Active() bool { return e.role.State().Current() != nil }

// Call implements server.Controller.
func (e currentTerm) Call(ctx context.Context, body api.CallBody) (api.ReplyBody, error) {
	t := e.role.State().Current()
	if t == nil {
		return nil, api.ErrNotActive
	}
	switch body.(type) {
	case api.CreateTopics, api.CreatePartitions:
		if e.brokers.HasPolicy() { // the role is about to go to a broker, which enforces it
			return nil, api.ErrNotActive
		}
		t.FollowSettings()
	case api.DeleteTopics:
		t.FollowSettings()
	}
	begun := time.Now()
	r, err := t.Call(ctx, body)
	if !errors.Is(err, api.ErrNotActive) {
		e.journal.ClientRequest(body, r, begun, err)
	}
	return r, err
}

// View implements server.Controller.
func (e currentTerm) View(ctx context.Context, f func(planner.View)) error {
	t := e.role.State().Current()
	if t == nil || !t.Loaded() {
		return api.ErrNotActive // until the cluster is loaded, the endpoint forwards the request to a broker
	}
	return t.View(ctx, f)
}

package endpoint

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin/metrics"
)

// endpointMetrics implements server.Metrics.
type endpointMetrics struct{ m *metrics.Set }

// Request implements server.Metrics.
func (e endpointMetrics) Request(key int16, proxied bool, took time.Duration) {
	how := "served"
	if proxied {
		how = "proxied"
	}
	e.m.EndpointRequest(kmsg.NameForKey(key), how, took)
}

// Dropped implements server.Metrics.
func (e endpointMetrics) Dropped(reason string) { e.m.EndpointRequest("none", "dropped: "+reason, 0) }

// Throttled implements server.Metrics.
func (e endpointMetrics) Throttled(key int16) { e.m.Throttled(kmsg.NameForKey(key)) }

// Denied implements server.Metrics.
func (e endpointMetrics) Denied(key int16) { e.m.DeniedBrokerRequest(kmsg.NameForKey(key)) }

// Connections implements server.Metrics.
func (e endpointMetrics) Connections(delta int) { e.m.EndpointConnections(delta) }

// Authenticated implements server.Metrics.
func (e endpointMetrics) Authenticated(listener string, again bool) {
	e.m.ClientLogin(listener, loginResult(again, "ok", "again"))
}

// AuthenticationFailed implements server.Metrics.
func (e endpointMetrics) AuthenticationFailed(listener string, again bool) {
	e.m.ClientLogin(listener, loginResult(again, "failed", "again_failed"))
}

// SessionExpired implements server.Metrics.
func (e endpointMetrics) SessionExpired(listener string) { e.m.ClientLogin(listener, "expired") }

// LoginRelayed implements server.Metrics.
func (e endpointMetrics) LoginRelayed(listener, result string) { e.m.RelayedLogin(listener, result) }

// BrokerAsked implements server.Metrics.
func (e endpointMetrics) BrokerAsked(listener, result string) {
	e.m.AuthorizerQuestion(listener, result)
}

func loginResult(again bool, first, later string) string {
	if again {
		return later
	}
	return first
}

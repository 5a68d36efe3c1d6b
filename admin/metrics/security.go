package metrics

import (
	"maps"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

type securityMetrics struct {
	expiry, token *remainingTime
	handshakes    *prometheus.CounterVec
	logins        *prometheus.CounterVec
	ownLogins     *prometheus.CounterVec
	relayed       *prometheus.CounterVec
	questions     *prometheus.CounterVec
}

func newSecurityMetrics(s *Set) securityMetrics {
	const expiry, token = "baton_certificate_remaining_days", "baton_oauth_token_remaining_seconds"
	s.checkLabels(expiry, "listener")
	s.checkLabels(token, "listener")
	return securityMetrics{
		expiry: register(s, &remainingTime{unit: 24 * time.Hour, desc: prometheus.NewDesc(expiry,
			"Days until the TLS certificate that Baton uses for the listener expires. Negative if it has expired.", []string{"listener"}, nil)}),
		token: register(s, &remainingTime{unit: time.Second, desc: prometheus.NewDesc(token,
			"Seconds until the OAuth token with which Baton logs in to the listener expires. Negative if it has expired.",
			[]string{"listener"}, nil)}),
		handshakes: s.counters("baton_tls_handshake_failures_total", "Failed TLS handshakes with clients and brokers that connected to Baton (peer client), and with brokers "+
			"to which Baton connected (peer server), by reason: certificate, protocol, closed or other.", "listener", "peer", "reason"),
		logins: s.counters("baton_client_logins_total", "Clients and brokers that have authenticated at Baton with TLS or SASL, by result: ok, failed, again (the client has renewed its SASL login), "+
			"again_failed, or expired (the client did not renew its login in time).", "listener", "result"),
		relayed: s.counters("baton_relayed_logins_total", "First and renewed SASL logins that Baton relays to a broker, by result: ok, "+
			"failed (the broker has rejected it), no_broker (none has accepted the connection), or broken (the broker has not answered).",
			"listener", "result"),
		questions: s.counters("baton_authorizer_questions_total", "Questions to brokers about the permissions of a client "+
			"(controller.authorizer.fallback=ask.brokers), by result: answered or broken.", "listener", "result"),
		ownLogins: s.counters("baton_login_failures_total", "Failed SASL logins of Baton at brokers.", "listener"),
	}
}

// remainingTime reads for each scrape when the certificates or tokens of the listeners expire.
type remainingTime struct {
	unit time.Duration
	desc *prometheus.Desc
	read atomic.Pointer[func() map[string]time.Time]
}

// Describe implements prometheus.Collector.
func (c *remainingTime) Describe(out chan<- *prometheus.Desc) { out <- c.desc }

// Collect implements prometheus.Collector.
func (c *remainingTime) Collect(out chan<- prometheus.Metric) {
	read := c.read.Load()
	if read == nil {
		return
	}
	for listener, at := range (*read)() {
		out <- prometheus.MustNewConstMetric(c.desc, prometheus.GaugeValue, time.Until(at).Seconds()/c.unit.Seconds(), listener)
	}
}

// CertificateExpiry adds a function that returns when the certificates of some listeners expire.
func (s *Set) CertificateExpiry(read func() map[string]time.Time) {
	if before := s.own.expiry.read.Load(); before != nil {
		added := read
		read = func() map[string]time.Time {
			all := (*before)()
			maps.Copy(all, added())
			return all
		}
	}
	s.own.expiry.read.Store(&read)
}

// TokenExpiry sets the function that returns when the OAuth tokens of the listeners expire.
func (s *Set) TokenExpiry(read func() map[string]time.Time) { s.own.token.read.Store(&read) }

// HandshakeFailed counts a failed TLS handshake. peer is client or server.
func (s *Set) HandshakeFailed(listener, peer, reason string) {
	s.own.handshakes.WithLabelValues(listener, peer, reason).Inc()
}

// ClientLogin counts a SASL login of a client by its result.
func (s *Set) ClientLogin(listener, result string) {
	s.own.logins.WithLabelValues(listener, result).Inc()
}

// RelayedLogin counts a login that Baton relays to a broker, by its result.
func (s *Set) RelayedLogin(listener, result string) {
	s.own.relayed.WithLabelValues(listener, result).Inc()
}

// AuthorizerQuestion counts a question to a broker about the permissions of a client, by its result.
func (s *Set) AuthorizerQuestion(listener, result string) {
	s.own.questions.WithLabelValues(listener, result).Inc()
}

// LoginFailed counts a failed SASL login of Baton at a broker.
func (s *Set) LoginFailed(listener string) { s.own.ownLogins.WithLabelValues(listener).Inc() }

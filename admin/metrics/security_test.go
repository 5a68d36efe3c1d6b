package metrics

import (
	"math"
	"testing"
	"time"
)

func TestSecurityMetrics(t *testing.T) {
	s, reg := newSet(t, nil)
	if _, ok := value(t, reg, "baton_certificate_remaining_days"); ok {
		t.Error("a certificate without TLS")
	}
	s.CertificateExpiry(func() map[string]time.Time { return map[string]time.Time{"A": time.Now().Add(48 * time.Hour)} })
	if days, _ := value(t, reg, "baton_certificate_remaining_days", "listener=A"); math.Abs(days-2) > 0.1 {
		t.Errorf("%v days", days)
	}
	s.HandshakeFailed("A", "client", "certificate")
	wantValue(t, reg, 1, "baton_tls_handshake_failures_total", "listener=A", "peer=client", "reason=certificate")
	s.ClientLogin("A", "again")
	wantValue(t, reg, 1, "baton_client_logins_total", "listener=A", "result=again")
	s.LoginFailed("A")
	wantValue(t, reg, 1, "baton_login_failures_total", "listener=A")
}

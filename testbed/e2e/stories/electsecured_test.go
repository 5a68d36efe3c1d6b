package stories

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// TestElectOnSecuredBroker: `baton elect` connects to a real broker with TLS and a login, with the client properties of Kafka's tools.
func TestElectOnSecuredBroker(t *testing.T) {
	for _, mechanism := range []string{"SCRAM-SHA-512", "PLAIN"} {
		t.Run(mechanism, func(t *testing.T) {
			s := begin(t, kafka.Options{Brokers: 1, Protocol: kafka.SASLSSL, Mechanism: mechanism})
			s.must(s.cluster.CreateTopic(s.ctx, "orders", 1, 1))
			addr := s.cluster.Broker(1).Addr(kafka.Internal)
			properties, err := os.ReadFile(kafka.ClientFile(addr))
			s.must(err)
			wrong := filepath.Join(t.TempDir(), "wrong.properties")
			s.must(os.WriteFile(wrong, regexp.MustCompile(`password\\?="[^"]*"`).ReplaceAll(properties, []byte(`password="wrong"`)), 0o600))
			for file, want := range map[string]string{
				kafka.ClientFile(addr): "Valid replica already elected for partitions orders-0",
				wrong:                  "or the password, with sasl.mechanism=" + mechanism,
			} {
				r, err := batonproc.Run(s.ctx, s.binary(), "elect", "preferred", "--topic", "orders", "--bootstrap-server", addr, "--command-config", file)
				if err != nil || !strings.Contains(r.Stdout+r.Stderr, want) || (r.ExitCode == 0) != (file != wrong) {
					t.Errorf("%+v, %v\nexpected %q, with\n%s", r, err, want, properties)
				}
			}
		})
	}
}

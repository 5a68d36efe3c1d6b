package stories

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"baton/internal/auth/oauth"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/oauthtest"
	"baton/testbed/kit/tier"
)

// tokenEndpoint starts the endpoint of a cluster with OAUTHBEARER.
func tokenEndpoint(t *testing.T, lifetime time.Duration) *kafka.TokenEndpoint {
	t.Helper()
	if !kafka.AtLeast(kafka.SelectedVersion(), 3, 1) {
		tier.KafkaTooOld(t, "Kafka verifies signed tokens since 3.1")
	}
	tokens, err := kafka.StartTokenEndpoint(t, lifetime)
	must(t, err)
	return tokens
}

// TestOAuthMessages: one broker with signed tokens. Each mistake in Baton's login gives one message with its cause and its remedy, from
// check and takeover, and in the log. After a correction and a reload, the same process takes over.
func TestOAuthMessages(t *testing.T) {
	tokens := tokenEndpoint(t, time.Hour)
	s := begin(t, kafka.Options{Brokers: 1, Protocol: kafka.SASLPlaintext, Tokens: tokens, Authorizer: true})
	closed, err := kafka.ReservePorts(t, 1)
	s.must(err)
	expired := filepath.Join(t.TempDir(), "token")
	s.must(os.WriteFile(expired, []byte(tokens.Issue("internal", -time.Hour)+"\n"), 0o600))
	tokens.SetClaims("stranger", map[string]any{"aud": "payments"})
	as := func(client string) string {
		return fmt.Sprintf("%s=%s\n%s=%s\n", oauth.IDKey, client, oauth.SecretKey, oauthtest.Secret(client))
	}
	file := s.ownConfig()
	brokers, err := os.ReadFile(file)
	s.must(err)
	write := func(more string) { s.must(os.WriteFile(file, fmt.Appendf(nil, "%s\n%s", brokers, more), 0o600)) }
	const wrongSecret, noToken = "not-the-secret", "Baton has no valid OAuth token"
	for _, c := range []struct{ name, settings, cause, remedy, logged string }{
		{"an expired token", oauth.URLKey + "=file:" + expired, "has expired at", "rite a new token into the file", noToken},
		{"an unreachable endpoint", fmt.Sprintf("%s=http://127.0.0.1:%d/token", oauth.URLKey, closed[0]),
			"does not answer: connect: connection refused", "repair the network to it", noToken},
		{"another audience", as("stranger"), `audience "payments"`, "expected.audience and", "does not accept Baton's login"},
		{"no permissions", as("nobody"), "DescribeConfigs on the cluster", "--allow-principal User:nobody", ""},
		{"a wrong secret", oauth.SecretKey + "=" + wrongSecret, `refuses the client "internal" or its secret`, "clientId and clientSecret",
			noToken},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := s.on(t)
			write(c.settings)
			b := s.baton(batonproc.Options{Mode: batonproc.Standby, Config: file})
			s.must(b.WaitStandby(s.ctx))
			report := s.cli(b, 3, "check")
			refusal, err := b.CLI(s.ctx, "takeover", "--yes")
			if s.must(err); refusal.ExitCode == 0 {
				t.Errorf("takeover: %+v", refusal)
			}
			shown := []string{report, refusal.Stdout + refusal.Stderr}
			t.Log(shown[1])
			for _, text := range shown {
				contains(t, text, c.cause)
				if n := strings.Count(text, c.remedy); n == 0 || n > 1 && c.logged != "" { // each permission has a command
					t.Errorf("%d times %q in:\n%s", n, c.remedy, text)
				}
			}
			if c.logged != "" {
				s.hasLogged(b, c.logged, 1)
				status := s.statusWith(b, c.remedy)
				t.Log(status)
				shown = append(shown, status)
				if n, err := b.LogCount(c.logged); n != 1 || err != nil {
					t.Errorf("the log has the problem %d times (%v)", n, err)
				}
			}
			if c.name == "a wrong secret" {
				write("")
				shown = append(shown, s.cli(b, 0, "config", "reload"))
				s.hasLogged(b, "Baton gets OAuth tokens again", 1)
				contains(t, s.cli(b, 0, "check"), "for User:internal")
				s.cli(b, 0, "takeover", "--yes")
				s.leads(b)
				s.must(s.knownAsController(b))
				s.electsWithToken()
				shown = append(shown, s.cli(b, 0, "history"))
			}
			s.showsNoSecret(b, append(tokens.Issued(), wrongSecret, oauthtest.Secret("")), shown...)
			s.must(b.Terminate(s.ctx))
		})
	}
}

// statusWith waits until the status has a text, and returns it. Where its lines end does not matter.
func (s *story) statusWith(b *batonproc.Baton, text string) (status string) {
	s.Helper()
	s.eventually("the status to have "+text, func(ctx context.Context) (bool, error) {
		r, err := b.CLI(ctx, "status")
		status = r.Stdout
		return strings.Contains(strings.Join(strings.Fields(status), " "), text), err
	})
	return status
}

// electsWithToken uses the properties of Java's clients for a command's own Kafka client.
func (s *story) electsWithToken() {
	s.Helper()
	s.must(s.cluster.CreateTopic(s.ctx, "elected", 1, 1))
	addr := s.cluster.Broker(1).Addr()
	r, err := batonproc.Run(s.ctx, s.binary(), "elect", "preferred", "--topic", "elected", "--bootstrap-server", addr,
		"--command-config", kafka.ClientFile(addr))
	if err != nil || r.ExitCode != 0 {
		s.Errorf("elect: %+v, %v", r, err)
	}
}

// showsNoSecret searches a Baton's log and the output of commands.
func (s *story) showsNoSecret(b *batonproc.Baton, secrets []string, outputs ...string) {
	s.Helper()
	log, err := os.ReadFile(b.LogPath())
	s.must(err)
	for _, secret := range secrets {
		secret = secret[strings.LastIndexByte(secret, '.')+1:] // of a token, the signature
		for _, text := range append(outputs, string(log)) {
			if strings.Contains(text, secret) {
				s.Errorf("%q is in:\n%s", secret, text)
			}
		}
	}
}

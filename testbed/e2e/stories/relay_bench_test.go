package stories

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// BenchmarkElectionDuringRelayedLogins is BenchmarkElectionDuringLogins for logins that Baton relays to a broker with a callback handler.
// Half of the clients have a wrong password, and the others stay connected until all have their answer. MB-more is how far Baton's
// resident memory has grown, at its highest in all rounds.
func BenchmarkElectionDuringRelayedLogins(b *testing.B) {
	for _, protocol := range []string{kafka.SASLPlaintext, kafka.SASLSSL} {
		b.Run(protocol, func(b *testing.B) {
			if protocol != kafka.SASLSSL {
				tier.Need(b, tier.Release) // each variant starts a cluster
			}
			o := relayedOptions(2)
			o.MoreListeners[len(o.MoreListeners)-1].Protocol = protocol // of directoryListener
			e := newElections(b, o)
			right, wrong := withPassword("alice", kafka.Password("alice")), withPassword("alice", "a wrong password")
			if protocol == kafka.SASLSSL {
				secured, err := e.cluster.ClientTLS("")
				must(b, err)
				right.tls, wrong.tls = secured, secured
			}
			before := memoryOf(b, e.baton.PID(), "VmRSS")
			e.measure(func(client int, ended *sync.WaitGroup) error {
				if client%2 == 0 {
					return e.relayedLogin(right, "", ended)
				}
				return e.relayedLogin(wrong, "58 ", ended)
			})
			b.ReportMetric(memoryOf(b, e.baton.PID(), "VmHWM")-before, "MB-more")
		})
	}
}

// relayedLogin logs in, and closes the connection when all clients have ended. want is the beginning of the expected failure.
func (e *elections) relayedLogin(v visitor, want string, all *sync.WaitGroup) error {
	for begun := time.Now(); ; e.repeated.Add(1) {
		c, err := v.connect(e.Context(), e.baton.Addr(v.listener))
		if err != nil {
			return err
		}
		c.logIn(e.Context(), v.mechanism, -1)
		if c.failure == disconnected && time.Since(begun) < awhile {
			_ = c.Close()
			continue
		}
		go func() {
			all.Wait()
			_ = c.Close()
		}()
		if !strings.HasPrefix(c.failure, want) || want == "" && c.failure != "" {
			return fmt.Errorf("result of a login: %q, want %q", c.failure, want)
		}
		return nil
	}
}

// memoryOf returns a size from the status of a process, in MB.
func memoryOf(t testing.TB, pid int, name string) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	must(t, err)
	kB, err := strconv.ParseFloat(string(regexp.MustCompile(name + `:\s*(\d+) kB`).FindSubmatch(status)[1]), 64)
	must(t, err)
	return kB * 1024 / 1e6
}

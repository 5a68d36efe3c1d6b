package conformance_test

//tier:norace The tests of simzk run the same server with the race detector.

import (
	"net"
	"testing"
	"time"

	"baton/testbed/kit/tier"
	"baton/testbed/simzk"
	"baton/testbed/simzk/conformance"
)

// TestZkserver runs the cases on simzk, and above the first tier also those with the Java client.
func TestZkserver(t *testing.T) {
	target := startZkserver(t)
	if tier.Has(tier.CI) && haveJava() {
		target.Java = javaClient(t)
	}
	run(t, target)
}

func startZkserver(t *testing.T) *conformance.Target {
	t.Helper()
	const tick = 100 * time.Millisecond
	s, err := simzk.New(simzk.Options{TickTime: tick, MaxSession: time.Minute, ContainerCheck: tick, Users: conformance.Users})
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go s.Serve(l)
	t.Cleanup(func() { s.Close() })
	return &conformance.Target{Server: "zkserver", Addr: l.Addr().String(), Version: conformance.Version{3, 8, 4},
		MinSession: 2 * tick, MaxSession: time.Minute}
}

func run(t *testing.T, target *conformance.Target) {
	n := conformance.Run(t, target)
	verdict := "all passed"
	if t.Failed() {
		verdict = "SOME FAILED"
	}
	t.Logf("conformance: %d cases on %s: %s", n, target.Server, verdict)
}

func TestNumberOfCases(t *testing.T) {
	names := map[string]bool{}
	for _, c := range conformance.Cases() {
		if names[c.Name] {
			t.Errorf("two cases %q", c.Name)
		}
		names[c.Name] = true
	}
	if len(names) < 150 {
		t.Errorf("%d cases; the suite promises 150", len(names))
	}
}

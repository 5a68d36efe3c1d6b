package kafka_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"baton/testbed/e2e/history"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
	"baton/testbed/kit/tier"
)

// TestVersions runs the harness on the Kafkas named in BATON_VERSIONS, separated by commas, or else on the oldest and the newest one.
func TestVersions(t *testing.T) {
	tier.Need(t, tier.CI, tier.Soak) // it tests the harness
	versions := os.Getenv("BATON_VERSIONS")
	if versions == "" {
		tier.Need(t, tier.Release)
		versions = "2.4.1," + kafka.DefaultVersion
	}
	for version := range strings.SplitSeq(versions, ",") {
		t.Run(version, func(t *testing.T) { runVersion(t, version) })
	}
}

func runVersion(t *testing.T, version string) {
	c := kafka.Start(t, kafka.Options{Version: version, Brokers: 2, Chroot: "/k"})
	ctx := within(t, 80*time.Second)
	must(t, c.CreateTopic(ctx, "t", 2, 2))
	p, err := load.Start(load.Options{Seeds: c.Seeds(), Targets: load.Partitions("t", 2)})
	must(t, err)
	must(t, p.WaitMore(ctx, 50))
	must(t, c.Broker(1).Restart(ctx))
	must(t, c.WaitISRFull(ctx, "t"))
	must(t, p.WaitMore(ctx, 50))
	written, err := p.Stop(ctx)
	must(t, err)
	report, err := load.Verify(ctx, c.Seeds(), written)
	must(t, err)
	must(t, report.Err())
	out, err := c.Topics(ctx, "--describe")
	must(t, err)
	if out.ExitCode != 0 || !strings.Contains(out.Stdout, "ReplicationFactor: 2") &&
		!strings.Contains(out.Stdout, "ReplicationFactor:2") {
		t.Errorf("kafka-topics: %+v", out)
	}
	h, err := history.Read(c)
	must(t, err)
	must(t, h.CheckEpochs())
	must(t, h.CheckISR())
	if len(h.Partitions()) != 2 || len(h.Controller()) == 0 {
		t.Errorf("history of %d partitions, %d controllers", len(h.Partitions()), len(h.Controller()))
	}
}

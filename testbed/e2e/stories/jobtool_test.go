package stories

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/internal/units"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/history"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
	"baton/testbed/kit/tier"
)

// The jobs of TestJobs with 1 GB, on the oldest and the newest Kafka. Each is undone, and kafka-reassign-partitions then makes the same
// moves with the same throttle. The test prints how long the producer has waited; no time fails it.
func TestJobsAndKafkasTool(t *testing.T) {
	tier.Need(t, tier.Release, tier.Jobs, tier.Soak) // it mainly measures
	for _, version := range []string{oldest, newest} {
		t.Run(version, func(t *testing.T) {
			orders, clicks := filledTopic{"orders", inTurns(12, 3, 3), 55}, filledTopic{"clicks", inTurns(12, 2, 3), 30}
			s := beginFilled(t, kafka.Options{Version: version}, orders, clicks)
			c := comparison{story: s, waits: s.startClients(orders, clicks)}
			c.baton = s.baton(batonproc.Options{Sets: measuresOften()})
			s.leads(c.baton)
			defer func() { t.Logf("\n%s\n%s", comparisonHead, strings.Join(c.rows, "\n")) }()
			s.maintain(c.inTurns)
			s.neverLeaderless(s.finishJobs())
		})
	}
}

// comparison has jobs and Kafka's tool make the same moves.
type comparison struct {
	*story
	baton *batonproc.Baton
	waits *load.Waits
	rows  []string
}

const comparisonHead = "| Kafka | moves | by | longest wait, s | at the end of a step, s | 99th percentile, s | duration, s | " +
	"busiest minute, times the rate | below a second at the end |\n|---|---|---|--:|--:|--:|--:|--:|---|"

func (c *comparison) inTurns(command ...string) {
	c.Helper()
	rate, name := 10*units.MB, strings.Join(command, " ")
	if command[0] == "replication-factor" {
		rate = 3 * units.MB // four brokers share the copies, and a throttle lets the bytes of ten seconds pass at once
	}
	if command[0] == "empty-broker" {
		c.toolFails(name, rate, command...)
	}
	m := c.runJob(c.baton, rate, command...)
	c.addRow(name, "job", m, rate)
	if command[0] == "empty-broker" {
		return
	}
	if c.runJob(c.baton, 200*units.MB, "job", "undo"); len(c.placement().since(m.before)) > 0 {
		c.Fatalf("after job undo, these replicas are not as before: %v", c.placement().since(m.before))
	}
	c.toolMoves(name, rate, m.after.since(m.before))
}

// toolMoves has Kafka's tool make moves. It elects no leaders, so Baton does that afterwards.
func (c *comparison) toolMoves(name string, rate int64, moves placement) {
	c.Helper()
	file := c.fileOf(moves.moves()...)
	theirs := c.observe(c.placement(), func() {
		c.tool(c.cluster.Reassign, 0, "--reassignment-json-file", file, "--execute", "--throttle", fmt.Sprint(rate))
		ctx, cancel := context.WithTimeout(c.ctx, jobLimit)
		defer cancel()
		c.must(c.cluster.Until(ctx, "the end of the reassignments", func(*kafka.Reads) (string, error) {
			for tp, want := range moves {
				if a, err := c.cluster.Assignment(tp.Topic); err != nil || a.Reassigning(id(tp.Partition)) ||
					!slices.Equal(a.Partitions[id(tp.Partition)], want) {
					return tp.String() + " is not on its new brokers", err
				}
			}
			return "", nil
		}))
	})
	c.addRow(name, "Kafka's tool", theirs, rate)
	c.tool(c.cluster.Reassign, 0, "--reassignment-json-file", file, "--verify")
	c.noThrottles()
	c.cliOut(c.baton, "elect", "preferred", "--all-topic-partitions")
}

// toolFails shows that Kafka's tool cannot throttle the replacement of a dead broker: it waits for that broker to accept a rate.
func (c *comparison) toolFails(name string, rate int64, command ...string) {
	c.Helper()
	c.hasSizes(c.baton)
	_, moves := c.proposed(c.baton, command[0], command[1:]...)
	before, file := c.placement(), c.fileOf(moves...)
	settings := filepath.Join(c.TempDir(), "admin.properties")
	c.must(os.WriteFile(settings, []byte("default.api.timeout.ms=10000\nrequest.timeout.ms=10000\n"), 0o600))
	out := c.tool(c.cluster.Reassign, 1, "--reassignment-json-file", file, "--execute", "--throttle", fmt.Sprint(rate),
		"--command-config", settings)
	contains(c.T, out, "Timed out waiting for a node assignment")
	if moved := c.placement().since(before); len(moved) > 0 || len(c.throttles()) == 0 {
		c.Fatalf("Kafka's tool has moved %v, and left the throttles %v; want no moves, but throttles", moved, c.throttles())
	}
	c.rows = append(c.rows, fmt.Sprintf("| %s | %s | Kafka's tool | fails | | | | | |", c.cluster.Version(), name))
	c.tool(c.cluster.Reassign, 0, "--reassignment-json-file", file, "--verify")
	c.noThrottles()
}

// addRow adds the figures of a movement. It lasts from its first write to ZooKeeper until its last change of a partition, so the start of
// a command does not count.
func (c *comparison) addRow(name, by string, m *movement, rate int64) {
	c.Helper()
	const aftermath = time.Second // in which a change of a partition reaches the brokers, and then the producer
	var begun, ended time.Time
	for _, change := range m.changes.Changes {
		partition := strings.HasPrefix(change.Path, "/brokers/topics/")
		if begun.IsZero() && (partition || strings.HasPrefix(change.Path, "/config/") || change.Path == "/baton/job") {
			begun = change.Time
		}
		if partition {
			ended = change.Time
		}
	}
	c.more(60) // three seconds of messages, so that those of the aftermath are acknowledged
	var atTheEnd time.Duration
	for tp, states := range m.changes.Partitions() {
		for _, state := range states {
			if took := c.waits.During(state.Time, state.Time.Add(aftermath)); len(took) > 0 && inSync(m.after[tp], state) {
				atTheEnd = max(atTheEnd, slices.Max(took))
			}
		}
	}
	took, met := c.waits.During(begun, ended.Add(aftermath)), "yes"
	if atTheEnd >= time.Second {
		met = "**no**"
	}
	c.rows = append(c.rows, fmt.Sprintf("| %s | %s | %s | %.2f | %.2f | %.3f | %.0f | %.2f | %s |", c.cluster.Version(), name, by,
		slices.Max(took).Seconds(), atTheEnd.Seconds(), took[len(took)*99/100].Seconds(), ended.Sub(begun).Seconds(),
		float64(m.mostInAMinute())/60/float64(rate), met))
	c.Log(c.rows[len(c.rows)-1])
}

// inSync reports whether all of these replicas are in the ISR: the step is at its end then.
func inSync(replicas []int, state history.StateChange) bool {
	return !slices.ContainsFunc(replicas, func(broker int) bool { return !slices.Contains(state.ISR, broker) })
}

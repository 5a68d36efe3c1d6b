package verdict

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/phrase"
)

// Tools that move replicas often leave their throttles behind. These then slow a replica that has to catch up after a failure.

// Throttles names what has replication throttles that take effect: brokers with a rate, and topics that list single replicas. A topic
// that throttles all replicas with * is left out, because no tool leaves that behind.
type Throttles struct {
	Brokers []string // ids, or <default>
	Topics  []string
}

// ThrottlesOf selects from the throttle settings of brokers and topics.
func ThrottlesOf(brokers, topics map[string]map[string]string) Throttles {
	listed := maps.Clone(topics)
	maps.DeleteFunc(listed, func(_ string, lists map[string]string) bool {
		return !slices.ContainsFunc(slices.Collect(maps.Values(lists)), func(list string) bool { return strings.TrimSpace(list) != "*" })
	})
	brokers = maps.Clone(brokers)
	maps.DeleteFunc(brokers, func(_ string, rates map[string]string) bool { return len(rates) == 1 && rates[job.MoveRateKey] != "" })
	return Throttles{Brokers: slices.Sorted(maps.Keys(brokers)), Topics: phrase.Topics(maps.Keys(listed))}
}

// Moves reports whether a job or a reassignment may explain throttles.
func Moves(d *snapshot.Document) bool {
	for _, p := range d.AllPartitions() {
		if p.Reassigning() {
			return true
		}
	}
	return d.OpenJob() != nil
}

// RemoveThrottles returns the command that removes the throttles of a topic.
func RemoveThrottles(topic string) string {
	return "kafka-configs --bootstrap-server HOST:PORT --alter --entity-type topics --entity-name " + phrase.Quote(topic) +
		" --delete-config leader.replication.throttled.replicas,follower.replication.throttled.replicas"
}

func (f *Facts) leftThrottles() []Cause {
	t := f.Throttles
	if len(t.Brokers) == 0 || len(t.Topics) == 0 || f.Cluster == nil || Moves(f.Cluster) {
		return nil
	}
	c := Cause{Kind: "throttles-left", Impact: Unnoticed,
		Title: phrase.Many(len(t.Topics), "topic") + verb(len(t.Topics), " has", " have") + " throttles, and no replica is being moved",
		Details: []string{"They slow replicas that have to catch up, for example after a restart.",
			fmt.Sprintf("Topics: %s. Brokers with a rate: %s.", firstNames(t.Topics), firstNames(t.Brokers))}}
	c.Steps = append(step("Remove the throttles of each topic", "`kafka-reassign-partitions --verify` with their file does so, too",
		RemoveThrottles(t.Topics[0])), explain.Action{Do: "List all throttles", Command: phrase.Command("load")})
	return []Cause{c}
}

func firstNames(all []string) string {
	return shorten(strings.Join(all[:min(len(all), maxExamples)], ", "), maxText) + phrase.AndMore(len(all)-maxExamples)
}

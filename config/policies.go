package config

// The settings of brokers that Baton cannot work with, and the one by which an operator gives up a policy.
const (
	// PolicyKey names a Java class that validates new topics. Baton cannot run it.
	PolicyKey = "create.topic.policy.class.name"
	// PlacementKey has the rules by which Confluent's brokers place the replicas of new topics.
	PlacementKey = "confluent.log.placement.constraints"
	// MigrationKey is true on a broker that takes part in a migration to KRaft.
	MigrationKey       = "zookeeper.metadata.migration.enable"
	IgnoredPoliciesKey = "controller.ignored.policies"
)

// Unsupported returns the values that Baton's files have for the first three of these keys. They stand for the answer of a broker that
// hides its settings. The caller must not change the map.
func (c *Config) Unsupported() map[string]string { return c.unsupported }

func (l *loader) keepUnsupported() {
	l.c.unsupported = map[string]string{}
	for _, key := range []string{PolicyKey, PlacementKey, MigrationKey} {
		if value := l.plainValue(key); value != "" {
			l.c.unsupported[key] = value
		}
	}
}

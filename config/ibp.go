package config

import (
	"fmt"
	"strings"
)

// ProtocolKey is the setting for the inter-broker protocol version.
const ProtocolKey = "inter.broker.protocol.version"

// IBP is an inter.broker.protocol.version: a position in the ordered list of protocol versions that ZooKeeper-mode
// Kafka has had, 0.9.0 to 3.9-IV0. Newer versions are greater. The zero value is 0.9.0.
type IBP int

// ibpReleases lists each release with the number of its internal versions (IV0 … IVn-1), oldest first. 0.9.0 is the
// one release that has no -IV spelling.
var ibpReleases = []struct {
	name string
	ivs  int
}{
	{"0.9.0", 0},
	{"0.10.0", 2}, {"0.10.1", 3}, {"0.10.2", 1}, {"0.11.0", 3}, {"1.0", 1}, {"1.1", 1}, {"2.0", 2}, {"2.1", 3},
	{"2.2", 2}, {"2.3", 2}, {"2.4", 2}, {"2.5", 1}, {"2.6", 1}, {"2.7", 3}, {"2.8", 2}, {"3.0", 2}, {"3.1", 1},
	{"3.2", 1}, {"3.3", 4}, {"3.4", 1}, {"3.5", 3}, {"3.6", 3}, {"3.7", 5}, {"3.8", 1}, {"3.9", 1},
}

// ibpNames are the full names by IBP; ibpByName also has the short names, which mean the release's latest IV.
var ibpNames, ibpByName = buildIBP()

func buildIBP() ([]string, map[string]IBP) {
	var names []string
	byName := make(map[string]IBP)
	for _, r := range ibpReleases {
		if r.ivs == 0 {
			byName[r.name] = IBP(len(names))
			names = append(names, r.name)
		}
		for iv := range r.ivs {
			name := fmt.Sprintf("%s-IV%d", r.name, iv)
			byName[name] = IBP(len(names))
			byName[r.name] = IBP(len(names))
			names = append(names, name)
		}
	}
	return names, byName
}

func mustIBP(s string) IBP {
	v, ok := ibpByName[s]
	if !ok {
		panic("config: no such protocol version: " + s)
	}
	return v
}

// LatestIBP is the default: 3.9-IV0, the last protocol a ZooKeeper-mode broker can speak.
var LatestIBP = mustIBP("3.9-IV0")

// ParseIBP accepts what MetadataVersion.fromVersionString of Kafka 3.9 accepts from 0.9.0 up to 3.9-IV0: a release
// ("2.4", meaning its latest internal version), an internal version ("2.4-IV1"), or a full release number of which
// everything after the release is ignored ("2.4.1" is 2.4). White space around it is trimmed, case counts. The error
// says what was expected.
func ParseIBP(s string) (IBP, error) {
	s = trim(s)
	parts := strings.Split(s, ".")
	n := 2
	if parts[0] == "0" {
		n = 3
	}
	if v, ok := ibpByName[strings.Join(parts[:min(n, len(parts))], ".")]; ok {
		return v, nil
	}
	switch {
	case strings.HasPrefix(s, "0.8."):
		return 0, fmt.Errorf("a protocol version of at least 0.9.0")
	case strings.HasPrefix(s, "4."):
		return 0, fmt.Errorf("a protocol version up to 3.9-IV0 (4.x has no ZooKeeper mode)")
	}
	return 0, fmt.Errorf("an inter-broker protocol version such as 2.4, 2.7-IV2 or 3.9-IV0")
}

// String is Kafka's canonical spelling, the one DescribeConfigs shows ("3.9-IV0").
func (v IBP) String() string {
	if v < 0 || int(v) >= len(ibpNames) {
		return fmt.Sprintf("IBP(%d)", int(v))
	}
	return ibpNames[v]
}

type versionStep struct {
	from    string
	version int16
}

// at returns the version of the newest step that is not newer than v; steps are oldest first.
func (v IBP) at(base int16, steps ...versionStep) int16 {
	for _, s := range steps {
		if v >= mustIBP(s.from) {
			base = s.version
		}
	}
	return base
}

// LeaderAndIsr is the highest LeaderAndIsr version that a controller with this protocol sends. The caller limits it to
// the highest version that the broker supports.
func (v IBP) LeaderAndIsr() int16 {
	return v.at(0, versionStep{"1.0-IV0", 1}, versionStep{"2.2-IV0", 2}, versionStep{"2.4-IV0", 3},
		versionStep{"2.4-IV1", 4}, versionStep{"2.8-IV1", 5}, versionStep{"3.2-IV0", 6}, versionStep{"3.4-IV0", 7})
}

// UpdateMetadata is the highest UpdateMetadata version a controller with this protocol sends.
func (v IBP) UpdateMetadata() int16 {
	return v.at(1, versionStep{"0.10.0-IV1", 2}, versionStep{"0.10.2-IV0", 3}, versionStep{"1.0-IV0", 4},
		versionStep{"2.2-IV0", 5}, versionStep{"2.4-IV1", 6}, versionStep{"2.8-IV1", 7}, versionStep{"3.4-IV0", 8})
}

// StopReplica is the highest StopReplica version Baton sends with this protocol. From 3.4-IV0 Kafka's controller
// sends v4; Baton stays at v3, because kmsg writes two of v4's fields in the wrong order: a broker would read a huge
// controller epoch and reject all later requests. v3 has the same content, and every broker since 2.6 supports it.
func (v IBP) StopReplica() int16 {
	return v.at(0, versionStep{"2.2-IV0", 1}, versionStep{"2.4-IV1", 2}, versionStep{"2.6-IV0", 3})
}

// FeatureNode is the format version of the znode /feature with this protocol. 0: the znode does not exist (before 2.7-IV0,
// KIP-584). 2: without min_version_level (since 3.3-IV0, KIP-778).
func (v IBP) FeatureNode() int32 {
	return int32(v.at(0, versionStep{"2.7-IV0", 1}, versionStep{"3.3-IV0", 2}))
}

// AlterPartition reports whether leaders change the ISR through the controller (KIP-497, 2.7-IV2), not directly in ZooKeeper.
func (v IBP) AlterPartition() bool { return v >= mustIBP("2.7-IV2") }

// TopicIDs reports whether topics get ids (KIP-516, 2.8-IV0).
func (v IBP) TopicIDs() bool { return v >= mustIBP("2.8-IV0") }

// ReusesOldLogs reports whether a broker may run Kafka 2.8 with topic ids. It compares an id only with that of an open log, so after a
// restart it can serve a topic from the log of a deleted one with the same name.
func (v IBP) ReusesOldLogs() bool { return v.TopicIDs() && v < mustIBP("3.0-IV0") }

// LeaderRecovery reports whether an unclean election marks the leader RECOVERING (KIP-704, 3.2-IV0).
func (v IBP) LeaderRecovery() bool { return v >= mustIBP("3.2-IV0") }

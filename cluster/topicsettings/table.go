// Package topicsettings validates topic names and topic-level configs as Kafka does. Its error messages are those of a
// ZooKeeper-mode 3.9 broker and must equal Kafka's. Which configs and message formats exist depends on the release of
// the brokers. The package is pure.
//
// Names, defaults, limits and messages were read from Kafka 3.9.1's own classes (LogConfig, Topic) at run time. The
// release in which each config was added comes from the sources of all releases since 2.4.
package topicsettings

import (
	"math"
	"slices"
	"sort"
)

// Type is the type of a config's value.
type Type string

// The types of Kafka's ConfigDef, as its messages name them.
const (
	Boolean Type = "BOOLEAN"
	Int     Type = "INT"
	Long    Type = "LONG"
	Double  Type = "DOUBLE"
	String  Type = "STRING"
	List    Type = "LIST" // comma-separated; white space around the items is ignored
)

// Def is one topic-level config. The last part of its name is the unit of a number.
type Def struct {
	Name    string
	Type    Type
	Default string // Kafka's default, for topics and brokers that do not set a value
	min     float64
	max     float64
	allowed []string
	check   func(d Def, value string) *Error
	since   Release // the release that added it; the zero value means 2.4 or older
	release Release // the release of the brokers, set while a value is checked
}

const maxLong = "9223372036854775807"

var (
	noMin = math.Inf(-1)
	noMax = math.Inf(1)
)

func atLeast(name string, t Type, def string, min float64) Def {
	return Def{Name: name, Type: t, Default: def, min: min, max: noMax}
}

func between(name string, t Type, def string, min, max float64) Def {
	return Def{Name: name, Type: t, Default: def, min: min, max: max}
}

func flag(name, def string) Def { return Def{Name: name, Type: Boolean, Default: def} }

func oneOf(name string, t Type, def string, allowed ...string) Def {
	return Def{Name: name, Type: t, Default: def, allowed: allowed}
}

func checked(name string, t Type, def string, check func(Def, string) *Error) Def {
	return Def{Name: name, Type: t, Default: def, check: check}
}

func (d Def) from(major, minor int) Def {
	d.since = Release{major, minor}
	return d
}

// table is sorted by name. The limits are those of 3.9. Some releases before 3.3 accepted 0 for flush.messages and
// segment.index.bytes, but newer brokers cannot load a topic with that value.
var table = []Def{
	oneOf("cleanup.policy", List, "delete", "compact", "delete"),
	checked("compression.gzip.level", Int, "-1", checkGzipLevel).from(3, 8),
	between("compression.lz4.level", Int, "9", 1, 17).from(3, 8),
	oneOf("compression.type", String, "producer", "uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"),
	between("compression.zstd.level", Int, "3", -131072, 22).from(3, 8),
	atLeast("delete.retention.ms", Long, "86400000", 0),
	atLeast("file.delete.delay.ms", Long, "60000", 0),
	atLeast("flush.messages", Long, maxLong, 1),
	atLeast("flush.ms", Long, maxLong, 0),
	checked("follower.replication.throttled.replicas", List, "", checkThrottled),
	atLeast("index.interval.bytes", Int, "4096", 0),
	checked("leader.replication.throttled.replicas", List, "", checkThrottled),
	atLeast("local.retention.bytes", Long, "-2", -2).from(3, 0),
	atLeast("local.retention.ms", Long, "-2", -2).from(3, 0),
	atLeast("max.compaction.lag.ms", Long, maxLong, 1),
	atLeast("max.message.bytes", Int, "1048588", 0),
	flag("message.downconversion.enable", "true"),
	checked("message.format.version", String, "3.0-IV1", checkFormatVersion),
	atLeast("message.timestamp.after.max.ms", Long, maxLong, 0).from(3, 6),
	atLeast("message.timestamp.before.max.ms", Long, maxLong, 0).from(3, 6),
	atLeast("message.timestamp.difference.max.ms", Long, maxLong, 0),
	oneOf("message.timestamp.type", String, "CreateTime", "CreateTime", "LogAppendTime"),
	between("min.cleanable.dirty.ratio", Double, "0.5", 0, 1),
	atLeast("min.compaction.lag.ms", Long, "0", 0),
	atLeast("min.insync.replicas", Int, "1", 1),
	flag("preallocate", "false"),
	flag("remote.log.copy.disable", "false").from(3, 9),
	flag("remote.log.delete.on.disable", "false").from(3, 9),
	flag("remote.storage.enable", "false").from(3, 0),
	atLeast("retention.bytes", Long, "-1", noMin),
	atLeast("retention.ms", Long, "604800000", -1),
	atLeast("segment.bytes", Int, "1073741824", 14),
	atLeast("segment.index.bytes", Int, "10485760", 4),
	atLeast("segment.jitter.ms", Long, "0", 0),
	atLeast("segment.ms", Long, "604800000", 1),
	flag("unclean.leader.election.enable", "false"),
}

// Lookup returns the definition of a config.
func Lookup(name string) (Def, bool) {
	i := sort.Search(len(table), func(i int) bool { return table[i].Name >= name })
	if i < len(table) && table[i].Name == name {
		return table[i], true
	}
	return Def{}, false
}

// All returns all definitions, sorted by name. The caller may change the slice.
func All() []Def { return slices.Clone(table) }

// Package znode has the paths and contents of Kafka's and Baton's znodes. It encodes and decodes them, and has no connection.
//
// own.go has the table of Baton's own znodes. json.go has the strict decoder whose errors say what was expected.
package znode

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"baton/partition"
	"baton/zkstore/internal/convert"
)

const (
	PathController      = "/controller"
	PathControllerEpoch = "/controller_epoch"
	PathBrokerIDs       = "/brokers/ids"
	PathTopics          = "/brokers/topics"
	PathConfig          = "/config"
	PathConfigChanges   = "/config/changes"
	PathTopicConfigs    = "/config/topics"
	PathBrokerDefaults  = "/config/brokers/<default>"
	PathUserConfigs     = "/config/users"
	PathClientConfigs   = "/config/clients"
	PathPreferred       = "/admin/preferred_replica_election"
	PathDeleteTopics    = "/admin/delete_topics"
	PathReassign        = "/admin/reassign_partitions"
	PathLogDirEvents    = "/log_dir_event_notification"
	PathISRChanges      = "/isr_change_notification"
	PathProducerIDs     = "/latest_producer_id_block"
	PathFeature         = "/feature"
	PathTokens          = "/delegation_token/tokens"
	PathTokenChanges    = "/delegation_token/token_changes"
	PathMigration       = "/migration"
)

func TopicPath(t string) string { return PathTopics + "/" + t }

func TopicConfigPath(t string) string { return PathTopicConfigs + "/" + t }

func PartitionsPath(t string) string { return TopicPath(t) + "/partitions" }

func PartitionPath(id partition.ID) string {
	return PartitionsPath(id.Topic) + "/" + strconv.Itoa(int(id.Number))
}

func StatePath(id partition.ID) string {
	var buf [128]byte
	return string(AppendStatePath(buf[:0], "", id))
}

func AppendStatePath(b []byte, chroot string, id partition.ID) []byte {
	b = append(append(append(b, chroot...), PathTopics+"/"...), id.Topic...)
	b = strconv.AppendInt(append(b, "/partitions/"...), int64(id.Number), 10)
	return append(b, "/state"...)
}

// StatePaths returns the paths of states, which share one allocation.
func StatePaths(ids []partition.ID) []string {
	var all []byte
	ends := make([]int, len(ids))
	for i, id := range ids {
		all = AppendStatePath(all, "", id)
		if i == 0 {
			all = slices.Grow(all, len(ids)*(len(all)+2))
		}
		ends[i] = len(all)
	}
	out, text, from := make([]string, len(ids)), string(all), 0
	for i, end := range ends {
		out[i], from = text[from:end], end
	}
	return out
}

func ChildPath(dir, name string) string { return dir + "/" + name }

func IDPath(dir string, id int32) string { return dir + "/" + strconv.Itoa(int(id)) }

func LastElement(path string) string { return path[strings.LastIndexByte(path, '/')+1:] }

func ParentOf(path string) string { return path[:strings.LastIndexByte(path, '/')] }

func ChildPaths(dir string, names []string) []string {
	return convert.All(names, func(name string) string { return ChildPath(dir, name) })
}

// ParseID reads a znode name that is a broker id or a partition number.
func ParseID(name string) (int32, bool) {
	if name == "" || name[0] < '0' || name[0] > '9' {
		return 0, false // such as a topic's name; faster than ParseInt's error
	}
	n, err := strconv.ParseInt(name, 10, 32)
	// "007" and "+7" are not the znode "7".
	if err != nil || n < 0 || strconv.FormatInt(n, 10) != name {
		return 0, false
	}
	return int32(n), true
}

const PathBrokerSequence = "/brokers/seqid"

func IsBelow(path, dir string) bool {
	return len(path) > len(dir) && path[len(dir)] == '/' && path[:len(dir)] == dir
}

// TopicItself is the partition number that stands for the topic's znode.
const TopicItself = -1

// ParseTopicPath is the inverse of TopicPath and StatePath.
func ParseTopicPath(path string) (id partition.ID, ok bool) {
	rest, ok := strings.CutPrefix(path, PathTopics+"/")
	name, rest, below := strings.Cut(rest, "/")
	if !ok || !below {
		return partition.ID{Topic: name, Number: TopicItself}, ok
	}
	rest, ok = strings.CutPrefix(rest, "partitions/")
	number, ok2 := strings.CutSuffix(rest, "/state")
	n, ok3 := ParseID(number)
	return partition.ID{Topic: name, Number: n}, ok && ok2 && ok3
}
func MarkerPath(topic string) string { return ChildPath(PathDeleteTopics, topic) }

// Sanitized returns the name of a user's znode (Kafka's Sanitizer): URL-encoded as Java does, which
// encodes the tilde, but with %20 for a space.
func Sanitized(user string) string {
	return strings.NewReplacer("+", "%20", "~", "%7E").Replace(url.QueryEscape(user))
}

const (
	// MaxRequest limits a multi in bytes. A server drops the connection of a client that sends more than jute.maxbuffer (0xfffff), which
	// looks like a lost answer. Half of that is enough: only states of hundreds of replicas make batches that large.
	MaxRequest = 512 << 10
	// MaxSize is the largest content that Baton writes.
	MaxSize = 1_000_000
)
const PathClusterID = "/cluster/id"

// SortNames sorts child names, numbers by value.
func SortNames(names []string) {
	slices.SortFunc(names, func(a, b string) int {
		x, xok := ParseID(a)
		y, yok := ParseID(b)
		if xok && yok {
			return cmp.Compare(x, y)
		}
		return cmp.Compare(a, b)
	})
}

const (
	PathIPConfigs     = "/config/ips"
	PathBrokerConfigs = "/config/brokers"
)

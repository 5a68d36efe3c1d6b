package wire

import "slices"

// The API keys of the requests that Baton serves or sends.
const (
	Metadata                    int16 = 3
	LeaderAndIsr                int16 = 4
	StopReplica                 int16 = 5
	UpdateMetadata              int16 = 6
	ControlledShutdown          int16 = 7
	FindCoordinator             int16 = 10
	ApiVersions                 int16 = 18
	CreateTopics                int16 = 19
	DeleteTopics                int16 = 20
	InitProducerID              int16 = 22
	CreatePartitions            int16 = 37
	ElectLeaders                int16 = 43
	AlterPartitionReassignments int16 = 45
	ListPartitionReassignments  int16 = 46
	AlterUserScramCredentials   int16 = 51
	AlterPartition              int16 = 56
	UpdateFeatures              int16 = 57
	DescribeCluster             int16 = 60
	AllocateProducerIDs         int16 = 67
)

// StrictMinISR reports whether a broker with this highest version of Fetch is older than Kafka 3.7, which has added v16. Such a leader
// demands min.insync.replicas even of a partition with fewer replicas. 0 stands for an unknown version.
func StrictMinISR(newestFetch int16) bool { return newestFetch > 0 && newestFetch < 16 }

// Range is a range of versions, from Min to Max inclusive.
type Range struct{ Min, Max int16 }

// Has reports whether v is in the range.
func (r Range) Has(v int16) bool { return v >= r.Min && v <= r.Max }

// KeyRange is the Range of an API key.
type KeyRange struct {
	Key int16
	Range
}

// served has the APIs that Baton decodes and answers, sorted by key. The versions are at most those of Kafka 3.9.
// kmsg has newer ones, but Baton must not advertise versions whose meaning it does not implement.
var served = []KeyRange{
	{Metadata, Range{0, 12}},
	{LeaderAndIsr, Range{0, 7}}, // 4–6: Kafka's own controller may take Baton for a broker
	{StopReplica, Range{0, 4}},
	{UpdateMetadata, Range{0, 8}},
	{ControlledShutdown, Range{1, 3}}, // v0 has a different header and is rejected
	{FindCoordinator, Range{0, 6}},    // v5 and v6 are encoded like v4
	{ApiVersions, Range{0, 4}},
	{CreateTopics, Range{0, 7}},
	{DeleteTopics, Range{0, 6}},
	{InitProducerID, Range{0, 5}}, // v5 is encoded like v4
	{CreatePartitions, Range{0, 3}},
	{ElectLeaders, Range{0, 2}},
	{AlterPartitionReassignments, Range{0, 0}},
	{ListPartitionReassignments, Range{0, 0}},
	{AlterUserScramCredentials, Range{0, 0}},
	{AlterPartition, Range{0, 3}},
	{UpdateFeatures, Range{0, 1}},
	{DescribeCluster, Range{0, 1}},
	{AllocateProducerIDs, Range{0, 0}},
}

// Served returns a copy of the supported versions, sorted by API key.
func Served() []KeyRange { return slices.Clone(served) }

// ServedRange returns the supported versions of an API key, or false if there are none.
func ServedRange(key int16) (Range, bool) {
	for _, k := range served {
		if k.Key == key {
			return k.Range, true
		}
	}
	return Range{}, false
}

// maxStopReplica is the highest StopReplica version that Baton sends. kmsg swaps two fields of v4. A broker would
// read isKRaftController and a part of the epoch as a much higher controller epoch, accept it, and reject every
// controller until its restart. v3 has the same content, and brokers from 2.6 on support it.
const maxStopReplica = 3

// SendVersion returns the version in which a control request is sent: the lowest of the configured one (from the
// inter-broker protocol), the broker's maximum and the maximum of this package. AppendRequest rejects higher
// versions.
func SendVersion(key, configured, brokerMax int16) int16 {
	v := min(configured, brokerMax)
	if key == StopReplica {
		v = min(v, maxStopReplica)
	}
	return v
}

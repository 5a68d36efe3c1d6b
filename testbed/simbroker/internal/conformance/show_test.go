package conformance

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// show returns a response as one line, without what varies between runs: addresses, times, and the order of partitions.
func show(resp kmsg.Response) string {
	switch r := resp.(type) {
	case nil:
		return "connection closed"
	case *kmsg.LeaderAndISRResponse:
		return showLeaderAndISR(r)
	case *kmsg.StopReplicaResponse:
		var parts []string
		for _, p := range r.Partitions {
			parts = append(parts, fmt.Sprint(p.Partition, ":", errorName(p.ErrorCode)))
		}
		return withPartitions(r.ErrorCode, parts)
	case *kmsg.UpdateMetadataResponse:
		return errorName(r.ErrorCode)
	case *kmsg.ProduceResponse:
		p := r.Topics[0].Partitions[0]
		return unless(p.ErrorCode, "at %d, start %d", p.BaseOffset, p.LogStartOffset)
	case *kmsg.DeleteRecordsResponse:
		p := r.Topics[0].Partitions[0]
		return unless(p.ErrorCode, "start %d", p.LowWatermark)
	case *kmsg.ListOffsetsResponse:
		p := r.Topics[0].Partitions[0]
		return unless(p.ErrorCode, "%d in epoch %d", p.Offset, p.LeaderEpoch)
	case *kmsg.OffsetForLeaderEpochResponse:
		p := r.Topics[0].Partitions[0]
		return unless(p.ErrorCode, "epoch %d ends at %d", p.LeaderEpoch, p.EndOffset)
	case *kmsg.FetchResponse:
		return showFetch(r)
	case *kmsg.MetadataResponse:
		return showMetadata(r)
	case *kmsg.DescribeConfigsResponse:
		return showConfigs(r.Resources[0])
	case *kmsg.DescribeLogDirsResponse:
		return showLogDirs(r)
	case *kmsg.DescribeGroupsResponse:
		return errorName(r.Groups[0].ErrorCode)
	case *kmsg.ApiVersionsResponse:
		return errorName(r.ErrorCode) + ", ApiVersions " + versionsOf(r, kmsg.ApiVersions)
	case *kmsg.SASLHandshakeResponse:
		return errorName(r.ErrorCode)
	case *kmsg.SASLAuthenticateResponse:
		return errorName(r.ErrorCode)
	}
	panic(fmt.Sprintf("cannot show a %T", resp))
}

func errorName(code int16) string {
	if code == 0 {
		return "ok"
	}
	return kerr.TypedErrorForCode(code).Message
}

// unless returns the name of an error, or the text if there is no error.
func unless(code int16, format string, args ...any) string {
	if code != 0 {
		return errorName(code)
	}
	return fmt.Sprintf(format, args...)
}

func withPartitions(code int16, parts []string) string {
	slices.Sort(parts)
	return fmt.Sprint(errorName(code), " ", parts)
}

func showLeaderAndISR(r *kmsg.LeaderAndISRResponse) string {
	var parts []string
	for _, p := range r.Partitions {
		parts = append(parts, fmt.Sprint(p.Partition, ":", errorName(p.ErrorCode)))
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			parts = append(parts, fmt.Sprintf("%x-%d:%s", t.TopicID[:1], p.Partition, errorName(p.ErrorCode)))
		}
	}
	return withPartitions(r.ErrorCode, parts)
}

func showFetch(r *kmsg.FetchResponse) string {
	var parts []string
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			text := showRecords(p.RecordBatches)
			if d := p.DivergingEpoch; d.Epoch != -1 || d.EndOffset != -1 {
				text = fmt.Sprintf("epoch %d ends at %d, %s", d.Epoch, d.EndOffset, text)
			}
			if p.ErrorCode != 0 {
				text = errorName(p.ErrorCode)
			}
			parts = append(parts, fmt.Sprintf("%s (start %d, high %d)", text, p.LogStartOffset, p.HighWatermark))
		}
	}
	if len(parts) == 0 {
		parts = append(parts, "no partitions")
	}
	if r.ThrottleMillis > 0 {
		parts = append(parts, "throttled")
	}
	return unless(r.ErrorCode, "%s", strings.Join(parts, " + "))
}

// showRecords returns the offsets and the leader epoch of each whole batch, and the size of the rest.
func showRecords(raw []byte) string {
	const lengthEnd = 12 // a batch begins with its base offset and the length of the rest
	if raw == nil {
		return "null"
	}
	var parts []string
	for len(raw) >= lengthEnd {
		size := lengthEnd + int(binary.BigEndian.Uint32(raw[8:]))
		var b kmsg.RecordBatch
		if size > len(raw) || b.ReadFrom(raw[:size]) != nil {
			break
		}
		parts = append(parts, fmt.Sprintf("%d-%d@%d", b.FirstOffset, b.FirstOffset+int64(b.LastOffsetDelta), b.PartitionLeaderEpoch))
		raw = raw[size:]
	}
	if len(raw) > 0 {
		parts = append(parts, fmt.Sprint(len(raw), " bytes"))
	}
	return fmt.Sprint(parts)
}

func showMetadata(r *kmsg.MetadataResponse) string {
	var brokers []int32
	for _, b := range r.Brokers {
		brokers = append(brokers, b.NodeID)
	}
	slices.Sort(brokers)
	var topics []string
	for _, t := range r.Topics {
		text := fmt.Sprintf("; %s %s, id %x", *t.Topic, errorName(t.ErrorCode), t.TopicID[:1])
		if t.AuthorizedOperations != math.MinInt32 {
			text += fmt.Sprintf(", operations %b", t.AuthorizedOperations)
		}
		var parts []string
		for _, p := range t.Partitions {
			parts = append(parts, fmt.Sprintf(", %d:%s leader %d epoch %d replicas %v ISR %v",
				p.Partition, errorName(p.ErrorCode), p.Leader, p.LeaderEpoch, p.Replicas, p.ISR))
		}
		slices.Sort(parts)
		topics = append(topics, text+strings.Join(parts, ""))
	}
	slices.Sort(topics)
	return fmt.Sprintf("controller %d, brokers %v%s", r.ControllerID, brokers, strings.Join(topics, ""))
}

func showConfigs(r kmsg.DescribeConfigsResponseResource) string {
	var parts []string
	for _, c := range r.Configs {
		value := "null"
		if c.Value != nil {
			value = *c.Value
		}
		parts = append(parts, fmt.Sprintf("%s=%s from %s", c.Name, value, c.Source))
	}
	slices.Sort(parts)
	return unless(r.ErrorCode, "[%s]", strings.Join(parts, ", "))
}

func versionsOf(r *kmsg.ApiVersionsResponse, key kmsg.Key) string {
	for _, k := range r.ApiKeys {
		if k.ApiKey == key.Int16() {
			return fmt.Sprintf("v%d-%d", k.MinVersion, k.MaxVersion)
		}
	}
	return "none"
}

package kafka

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestLastRecordSaysIfABrokerIsFenced(t *testing.T) {
	const line = "INFO  [QuorumController id=3000] Replayed BrokerRegistrationChangeRecord modifying the registration for broker %d: " +
		"BrokerRegistrationChangeRecord(brokerId=%[1]d, brokerEpoch=7, fenced=%d, inControlledShutdown=0, logDirs=[])\n"
	var log []byte
	for i, step := range []struct {
		broker, change int
		want           bool // of broker 1
	}{{2, -1, true}, {1, -1, false}, {11, 1, false}, {1, 0, false}, {1, 1, true}, {1, -1, false}} {
		if log = fmt.Appendf(log, line, step.broker, step.change); fenced(log, 1) != step.want {
			t.Errorf("after record %d, fenced is %v", i+1, !step.want)
		}
	}
}

func TestEligibleLeadersMustBeOn(t *testing.T) {
	for _, c := range []struct {
		name  string
		level int16
		on    bool
	}{{"eligible.leader.replicas.version", 1, true}, {"eligible.leader.replicas.version", 0, false}, {"metadata.version", 30, false}} {
		features := []kmsg.ApiVersionsResponseFinalizedFeature{{Name: c.name, MaxVersionLevel: c.level}}
		if err := eligibleLeadersOn(&kmsg.ApiVersionsResponse{FinalizedFeatures: features}); (err == nil) != c.on {
			t.Errorf("%s=%d: %v", c.name, c.level, err)
		}
	}
}

func TestFullISRInMetadata(t *testing.T) {
	type partitions = []kmsg.MetadataResponseTopicPartition
	both := []int32{1, 2}
	for name, c := range map[string]struct {
		partitions partitions
		full       bool
	}{
		"in sync":       {partitions{{Leader: 1, Replicas: both, ISR: both}}, true},
		"one is behind": {partitions{{Leader: 1, Replicas: both, ISR: both}, {Leader: 1, Replicas: both, ISR: both[:1]}}, false},
		"offline":       {partitions{{Leader: -1, Replicas: both, ISR: both}}, false},
		"unknown topic": {nil, false},
	} {
		resp := &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{Topic: &name, Partitions: c.partitions}}}
		if err := everyPartition(resp, fullISR); (err == nil) != c.full {
			t.Errorf("%s: %v", name, err)
		}
	}
}

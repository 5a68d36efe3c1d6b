package server

import (
	"maps"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// forwardedAPI is an API whose requests can be forwarded to a broker.
type forwardedAPI struct {
	oldest int16 // highest version of a 2.4 broker; -1: none
	newest int16 // highest version of a 3.9 broker
	// retryable: the request only reads data, so it may be repeated if its outcome is unknown.
	retryable bool
}

// forwardedAPIs has the APIs that clients send to any node, and those that they send to a leader or coordinator.
// Baton is neither, and the broker that gets the request says so. It has no APIs between brokers, because a broker
// does not send them to its controller.
var forwardedAPIs = map[kmsg.Key]forwardedAPI{
	kmsg.Produce:                      {8, 11, false},
	kmsg.Fetch:                        {11, 17, true},
	kmsg.ListOffsets:                  {5, 9, true},
	kmsg.Metadata:                     {9, 12, true}, // in a standby; may create a topic, which can be repeated
	kmsg.OffsetCommit:                 {8, 9, false},
	kmsg.OffsetFetch:                  {6, 9, true},
	kmsg.FindCoordinator:              {3, 6, true}, // in a standby; like Metadata
	kmsg.JoinGroup:                    {6, 9, false},
	kmsg.Heartbeat:                    {4, 4, false},
	kmsg.LeaveGroup:                   {4, 5, false},
	kmsg.SyncGroup:                    {4, 5, false},
	kmsg.DescribeGroups:               {5, 5, true},
	kmsg.DeleteRecords:                {1, 2, false},
	kmsg.InitProducerID:               {2, 5, false}, // see canRetry
	kmsg.OffsetForLeaderEpoch:         {3, 4, true},
	kmsg.AddPartitionsToTxn:           {1, 5, false},
	kmsg.AddOffsetsToTxn:              {1, 4, false},
	kmsg.EndTxn:                       {1, 4, false},
	kmsg.TxnOffsetCommit:              {2, 4, false},
	kmsg.DescribeACLs:                 {1, 3, true},
	kmsg.CreateACLs:                   {1, 3, false},
	kmsg.DeleteACLs:                   {1, 3, false},
	kmsg.DescribeConfigs:              {2, 4, true},
	kmsg.AlterConfigs:                 {1, 2, false},
	kmsg.CreateDelegationToken:        {2, 3, false},
	kmsg.RenewDelegationToken:         {1, 2, false},
	kmsg.ExpireDelegationToken:        {1, 2, false},
	kmsg.DescribeDelegationToken:      {1, 3, true},
	kmsg.DeleteGroups:                 {2, 2, false},
	kmsg.IncrementalAlterConfigs:      {1, 1, false},
	kmsg.OffsetDelete:                 {0, 0, false},
	kmsg.DescribeClientQuotas:         {-1, 1, true},
	kmsg.AlterClientQuotas:            {-1, 1, false},
	kmsg.DescribeUserSCRAMCredentials: {-1, 0, true},
	kmsg.DescribeCluster:              {-1, 1, true}, // in a standby
	kmsg.DescribeTransactions:         {-1, 0, true},
	kmsg.ConsumerGroupHeartbeat:       {-1, 0, false},
	kmsg.ConsumerGroupDescribe:        {-1, 0, true},
}

// supportedVersions has the API versions that the live brokers support.
type supportedVersions struct {
	mu             sync.Mutex
	byBroker       map[int32]map[int16][2]int16
	forwardedCache map[kmsg.Key][2]int16 // result of forwarded; nil after a change
}

func (v *supportedVersions) set(broker int32, keys map[int16][2]int16) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if keys == nil {
		delete(v.byBroker, broker)
	} else {
		v.byBroker[broker] = maps.Clone(keys)
	}
	v.forwardedCache = nil
}

// forwarded returns the versions of forwardedAPIs that every live broker supports. If no broker is known yet, it
// returns those of a 2.4 broker. The map is shared and must not be changed.
func (v *supportedVersions) forwarded() map[kmsg.Key][2]int16 {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.forwardedCache == nil {
		v.forwardedCache = commonVersions(v.byBroker)
	}
	return v.forwardedCache
}

func commonVersions(byBroker map[int32]map[int16][2]int16) map[kmsg.Key][2]int16 {
	out := map[kmsg.Key][2]int16{}
	for key, p := range forwardedAPIs {
		r := [2]int16{0, p.newest}
		if len(byBroker) == 0 {
			r[1] = p.oldest
		}
		for _, keys := range byBroker {
			if have, ok := keys[key.Int16()]; ok {
				r = [2]int16{max(r[0], have[0]), min(r[1], have[1])}
			} else {
				r[1] = -1
			}
		}
		if r[0] <= r[1] {
			out[key] = r
		}
	}
	return out
}

// offered returns the API versions for ApiVersions responses. A standby forwards some APIs that an active controller
// answers itself, so it offers no higher versions than the brokers. The same goes for a Baton that asks the brokers for permissions.
func (s *Server) offered() map[kmsg.Key][2]int16 {
	out := maps.Clone(s.brokerVersions.forwarded())
	active := s.ctl.Active() && !s.cfg.AsksBrokers()
	for key, a := range s.apis {
		switch {
		case a.commonVersions:
		case active || a.standby != forwards:
			out[key] = [2]int16{a.min, a.max}
		default:
			if r, ok := out[key]; ok {
				if r = ([2]int16{max(r[0], a.min), min(r[1], a.max)}); r[0] <= r[1] {
					out[key] = r
				}
			}
		}
	}
	return out
}

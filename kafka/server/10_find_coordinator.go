package server

import (
	"context"
	"unicode/utf16"

	"baton/controller/planner"
	"baton/internal/auth/acl"
	"baton/isr"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// FindCoordinator, v0-6. v4 and later have several keys; v5 and v6 are encoded like v4. The coordinator is the leader
// of the partition of __consumer_offsets (type 0) or __transaction_state (type 1) that the key's hash selects. Share
// groups (type 2, v6) do not exist in ZooKeeper mode.
//
// Like brokers, Baton creates a missing topic whatever auto.create.topics.enable says, and answers
// COORDINATOR_NOT_AVAILABLE. The client then asks again. That needs no permission beyond Describe for the key.

func findCoordinator(ctx context.Context, r *request, req *kmsg.FindCoordinatorRequest) (kmsg.Response, error) {
	resp := respond[*kmsg.FindCoordinatorResponse](req)
	keys, topic := coordinatorKeys(req), coordinatorTopics[req.CoordinatorType]
	found := make([]kmsg.FindCoordinatorResponseCoordinator, len(keys))
	if r.acls != nil && r.denyCoordinators(req, keys, found) == len(keys) {
		topic = ""
	}
	if topic == "" {
		for i, key := range keys {
			if found[i].ErrorCode == 0 {
				found[i] = noCoordinator(key, kerr.InvalidRequest)
			}
		}
	} else if err := r.coordinators(ctx, topic, keys, found); err != nil {
		return nil, err
	}
	if req.Version >= 4 {
		resp.Coordinators = append(resp.Coordinators, found...)
		return resp, nil
	}
	f := found[0]
	resp.ErrorCode, resp.ErrorMessage = f.ErrorCode, f.ErrorMessage
	resp.NodeID, resp.Host, resp.Port = f.NodeID, f.Host, f.Port
	return resp, nil
}

// coordinatorTopics has the topic for each type of coordinator.
var coordinatorTopics = map[int8]string{0: offsetsTopic, 1: transactionsTopic}

func coordinatorKeys(req *kmsg.FindCoordinatorRequest) []string {
	if req.Version < 4 {
		return []string{req.CoordinatorKey}
	}
	return req.CoordinatorKeys
}

// denyCoordinators sets the results of the keys that the client may not describe, and returns their number.
func (r *request) denyCoordinators(req *kmsg.FindCoordinatorRequest, keys []string, found []kmsg.FindCoordinatorResponseCoordinator) (denied int) {
	for i, key := range keys {
		var e *kerr.Error
		var message string
		switch {
		case req.CoordinatorType == 0 && !r.permits(acl.Describe, acl.Group, key):
			e, message = kerr.GroupAuthorizationFailed, groupDeniedMessage
		case req.CoordinatorType == 1 && !r.permits(acl.Describe, acl.TransactionalID, key):
			e, message = kerr.TransactionalIDAuthorizationFailed, transactionalDeniedMessage
		case req.CoordinatorType == 2 && req.Version >= 6 && !r.permits(acl.ClusterAction, acl.Cluster, acl.ClusterName):
			e, message = kerr.ClusterAuthorizationFailed, clusterDeniedMessage
		default:
			continue
		}
		denied++
		if req.Version >= 4 {
			message = "" // as in Kafka, only older versions have the text
		}
		found[i] = noCoordinator(key, e)
		found[i].ErrorMessage = &message
	}
	return denied
}

// coordinators sets the results of the keys that have none yet.
func (r *request) coordinators(ctx context.Context, topic string, keys []string, found []kmsg.FindCoordinatorResponseCoordinator) error {
	missing := false
	err := r.view(ctx, func(v planner.View) {
		t := v.Image.Topic(topic)
		missing = t == nil
		for i, key := range keys {
			if found[i].ErrorCode != 0 {
				continue
			}
			found[i] = noCoordinator(key, kerr.CoordinatorNotAvailable)
			if t == nil || len(t.Partitions) == 0 {
				continue
			}
			p := t.Partition(coordinatorPartition(key, len(t.Partitions)))
			if p == nil || !p.Known || p.StateError() != "" || p.State.Leader == isr.NoLeader {
				continue
			}
			leader := v.Image.Broker(p.State.Leader)
			if leader == nil {
				continue
			}
			if n, ok := nodeOf(leader, r.listener); ok {
				found[i] = kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: n.NodeID, Host: n.Host, Port: n.Port}
			}
		}
	})
	if err != nil || !missing {
		return err
	}
	if r.awaitSettings(ctx, quickAnswer) != nil {
		return errForward // a broker knows its own
	}
	// The client has to ask again, whether the creation succeeds or not.
	_, err = r.createMissingTopics(ctx, []string{topic}, true)
	return err
}

func noCoordinator(key string, e *kerr.Error) kmsg.FindCoordinatorResponseCoordinator {
	return kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: -1, Port: -1, ErrorCode: e.Code, ErrorMessage: &e.Description}
}

// coordinatorPartition must select the same partition as Kafka: the absolute value of Java's String.hashCode, with 0
// for the smallest int, modulo the number of partitions.
func coordinatorPartition(key string, partitions int) int32 {
	var h int32
	for _, c := range utf16.Encode([]rune(key)) {
		h = 31*h + int32(c)
	}
	if h < 0 {
		h = max(-h, 0)
	}
	return h % int32(partitions)
}

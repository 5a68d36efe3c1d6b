package server

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"baton/cluster"
	"baton/cluster/topicsettings"
	"baton/controller/api"
	"baton/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Kafka's internal topics, which brokers create when they are needed.
const (
	offsetsTopic      = "__consumer_offsets"
	transactionsTopic = "__transaction_state"
)

func isInternal(name string) bool { return name == offsetsTopic || name == transactionsTopic }

// createMissingTopics creates the topics that a client asked about, if create is true. It returns an error code for
// each topic.
func (r *request) createMissingTopics(ctx context.Context, names []string, create bool) ([]int16, error) {
	codes := make([]int16, len(names))
	// Timeout 0: like brokers, do not wait for leaders.
	call := api.CreateTopics{Caller: r.caller(neverRefused), Automatic: true}
	var at []int
	for i, name := range names {
		switch {
		case topicsettings.ValidName(name) != nil:
			codes[i] = kerr.InvalidTopicException.Code
		case !create:
			codes[i] = kerr.UnknownTopicOrPartition.Code
		default:
			call.Topics = append(call.Topics, r.newTopic(name))
			at = append(at, i)
		}
	}
	if len(call.Topics) == 0 {
		return codes, nil
	}
	reply, err := callAs[api.CreateTopicsReply](ctx, r, call)
	if errors.Is(err, errUndecided) {
		return nil, err
	}
	if err != nil {
		// This process is not the active controller, or has not finished its takeover. A broker can create the topics
		// as well.
		return nil, fmt.Errorf("%w: %w", errForward, err)
	}
	for n, i := range at {
		code := kerr.UnknownServerError.Code
		if n < len(reply.Topics) {
			code = codeOf(reply.Topics[n].Err)
		}
		switch code {
		case 0, kerr.TopicAlreadyExists.Code, kerr.RequestTimedOut.Code:
			code = kerr.LeaderNotAvailable.Code
		case kerr.NotController.Code:
			return nil, errForward
		}
		codes[i] = code
	}
	return codes, nil
}

// isFromBroker reports whether a broker sent the request: its client id is the broker's id, and its principal has the
// permission of brokers. If a client asks a broker about a missing topic, brokers with request forwarding create it by a
// request to the controller. Older brokers write it to ZooKeeper themselves.
func (r *request) isFromBroker() bool {
	return slices.ContainsFunc(r.brokers.Endpoints(r.listener), func(e Endpoint) bool { return r.clientID == strconv.Itoa(int(e.ID)) }) &&
		r.granted(acl.ClusterAction, acl.Cluster, acl.ClusterName)
}

// newTopic returns the request for a topic that is created automatically, with the settings that a broker would use.
func (r *request) newTopic(name string) api.NewTopic {
	t := api.NewTopic{Name: name, Partitions: -1, Factor: -1}
	t.ID, t.Seed = newTopicID(), newSeed()
	add := func(key, value string) { t.Configs = append(t.Configs, api.TopicConfig{Name: key, Value: &value}) }
	switch name {
	case offsetsTopic:
		c := r.cfg.Offsets()
		t.Partitions, t.Factor = c.Partitions, c.Factor
		add("cleanup.policy", "compact")
		add("compression.type", "producer")
		add("segment.bytes", strconv.Itoa(int(c.SegmentBytes)))
	case transactionsTopic:
		c := r.cfg.Transactions()
		t.Partitions, t.Factor = c.Partitions, c.Factor
		add("cleanup.policy", "compact")
		add("compression.type", "uncompressed")
		add("min.insync.replicas", strconv.Itoa(int(c.MinISR)))
		add("segment.bytes", strconv.Itoa(int(c.SegmentBytes)))
		add("unclean.leader.election.enable", "false")
	}
	return t
}

// newTopicID returns a random (v4) UUID. Its text does not start with a dash, because command-line tools would parse
// it as an option.
func newTopicID() cluster.TopicID {
	for {
		var id cluster.TopicID
		_, _ = rand.Read(id[:]) // never returns an error; it ends the process instead
		id[6] = id[6]&0x0f | 0x40
		id[8] = id[8]&0x3f | 0x80
		if id.String()[0] != '-' {
			return id
		}
	}
}

func newSeed() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:])
	return binary.BigEndian.Uint64(b[:])
}

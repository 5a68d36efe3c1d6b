package logstart

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/epoch"
	"baton/kafka/wire"
	"baton/partition"
)

const (
	earliest   int64 = -2 // the timestamp for the start of a log
	debugging  int32 = -2 // the replica id that followers also answer
	askTimeout       = 5 * time.Second
	// perRequest limits the partitions in a request, and perSearch those for which the broker reads its disk.
	perRequest, perSearch = 2000, 100
)

// peer is a broker during one round. After a failure it is asked nothing more. All versions are those of Kafka 2.4.
type peer struct {
	dial   func(context.Context) (net.Conn, error)
	epoch  epoch.Broker
	conn   *wire.Conn
	failed bool
	silent bool       // the failure is a time-out
	group  []*replica // of the current question
}

func (p *peer) close() {
	if p.conn != nil {
		p.conn.Close()
	}
}

// ask returns nil if the request fails.
func (p *peer) ask(ctx context.Context, req kmsg.Request) kmsg.Response {
	if p.failed {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if p.conn == nil {
		nc, err := p.dial(ctx)
		if p.fails(ctx, err) {
			return nil
		}
		p.conn = wire.NewConn(nc)
	}
	resp, err := p.conn.Ask(ctx, req)
	if p.fails(ctx, err) {
		return nil
	}
	return resp
}

// fails records how a step of a request has ended. The deadline of a socket may pass just before that of its context.
func (p *peer) fails(ctx context.Context, err error) bool {
	deadline, _ := ctx.Deadline()
	p.failed = err != nil
	p.silent = p.failed && !time.Now().Before(deadline)
	return p.failed
}

// offsets sets the answer of each replica: the first offset at or after a timestamp, -1 if there is none. The replicas are sorted by
// partition.
func (p *peer) offsets(ctx context.Context, all []*replica, limit int, timestamp func(*replica) int64) {
	for _, r := range all {
		r.answer, r.answered = 0, false
	}
	for some := range slices.Chunk(all, limit) {
		resp, ok := p.ask(ctx, offsetsRequest(some, timestamp)).(*kmsg.ListOffsetsResponse)
		if !ok {
			return
		}
		takeOffsets(some, resp)
	}
}

func offsetsRequest(all []*replica, timestamp func(*replica) int64) kmsg.Request {
	req := &kmsg.ListOffsetsRequest{Version: 5, ReplicaID: debugging}
	list, first := make([]kmsg.ListOffsetsRequestTopicPartition, 0, len(all)), 0
	for i, r := range all {
		if i == 0 || r.ID.Topic != all[i-1].ID.Topic {
			req.Topics, first = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: r.ID.Topic}), len(list)
		} else if last := &list[len(list)-1]; last.Partition == r.ID.Number { // brokers reject a partition that is named twice
			last.Timestamp = max(last.Timestamp, timestamp(r))
			continue
		}
		list = append(list, kmsg.ListOffsetsRequestTopicPartition{Partition: r.ID.Number, CurrentLeaderEpoch: -1, Timestamp: timestamp(r)})
		req.Topics[len(req.Topics)-1].Partitions = list[first:]
	}
	return req
}

// takeOffsets searches only where the response has another order than the request.
func takeOffsets(all []*replica, resp *kmsg.ListOffsetsResponse) {
	next := 0
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			x := &t.Partitions[i]
			id := partition.ID{Topic: t.Topic, Number: x.Partition}
			if next == len(all) || all[next].ID != id {
				next, _ = slices.BinarySearchFunc(all, id, func(r *replica, id partition.ID) int { return partition.Compare(r.ID, id) })
			}
			for ; next < len(all) && all[next].ID == id; next++ {
				if x.ErrorCode == 0 {
					all[next].answer, all[next].answered = x.Offset, true
				}
			}
		}
	}
}

func (p *peer) starts(ctx context.Context, all []*replica) {
	p.offsets(ctx, all, perRequest, func(*replica) int64 { return earliest })
}

// retentions asks the broker, because ZooKeeper does not have the defaults in its file.
func (p *peer) retentions(ctx context.Context, all []*replica) map[string]retention {
	var topics []kmsg.DescribeConfigsRequestResource
	for i, r := range all {
		if i == 0 || r.ID.Topic != all[i-1].ID.Topic {
			topics = append(topics, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic,
				ResourceName: r.ID.Topic, ConfigNames: []string{policyKey, ageKey, bytesKey, tieredKey}})
		}
	}
	out := map[string]retention{}
	for some := range slices.Chunk(topics, perSearch) { // the broker reads a znode for each topic
		resp, ok := p.ask(ctx, &kmsg.DescribeConfigsRequest{Version: 2, Resources: some}).(*kmsg.DescribeConfigsResponse)
		if !ok {
			break
		}
		for _, t := range resp.Resources {
			if t.ErrorCode == 0 {
				out[t.ResourceName] = retentionOf(settingsOf(t))
			}
		}
	}
	return out
}

func settingsOf(r kmsg.DescribeConfigsResponseResource) map[string]string {
	settings := map[string]string{}
	for _, c := range r.Configs {
		if c.Value != nil {
			settings[c.Name] = *c.Value
		}
	}
	return settings
}

func (p *peer) sizes(ctx context.Context, all []*replica) map[partition.ID]int64 {
	req := &kmsg.DescribeLogDirsRequest{Version: 1}
	for i, r := range all {
		if i == 0 || r.ID.Topic != all[i-1].ID.Topic {
			req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: r.ID.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, r.ID.Number)
	}
	resp, ok := p.ask(ctx, req).(*kmsg.DescribeLogDirsResponse)
	if !ok {
		return nil
	}
	out := map[partition.ID]int64{}
	for _, d := range resp.Dirs {
		for _, t := range d.Topics {
			for _, x := range t.Partitions {
				if !x.IsFuture {
					out[partition.ID{Topic: t.Topic, Number: x.Partition}] = x.Size
				}
			}
		}
	}
	return out
}

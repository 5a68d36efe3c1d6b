// Package consumer asks leaders what a current Java consumer would, and finds out whether their open transactions can still end. It reads
// no records from Kafka 2.7 on, and sends no request that waits for ZooKeeper or creates a topic. Package leaders judges the answers.
package consumer

import (
	"context"
	"errors"
	"math"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster"
	"baton/cluster/leaders"
	"baton/kafka/wire"
	"baton/partition"
)

const (
	// perRequest limits the partitions in a request.
	perRequest = 2000

	listOffsetsVersion = 5 // since Kafka 2.3
	// The versions of Fetch of Kafka 2.4, of 2.7, which tells where a log has diverged, and of 3.1, which names topics by their ids.
	oldestFetch, divergingFetch, fetchByID = 11, 12, 13
)

var errThrottled = errors.New("a quota has throttled the question")

// Withheld reports whether an error means that a broker runs, and gives no answer: a quota throttles it, or it takes too long.
func Withheld(err error) bool {
	return errors.Is(err, errThrottled) || errors.Is(err, context.DeadlineExceeded)
}

// Question is a partition as the metadata describes it.
type Question struct {
	leaders.Named
	TopicID cluster.TopicID // zero: the topic has none
}

// Asker is safe for concurrent use.
type Asker struct {
	Dial    func(ctx context.Context, addr string) (net.Conn, error)
	Timeout time.Duration // for each request, and for the login
	// Hung is what a running Baton remembers of brokers that hang. Without it, the questions about transactions are more careful.
	Hung *Hung

	coordinators coordinators
}

// Cluster is what the questions about transactions need.
type Cluster struct {
	Addresses []string      // of all brokers; "" for one that cannot be asked
	Longest   time.Duration // their transaction.max.timeout.ms; 0: unknown
	NoACLs    bool          // it is known that no broker has an authorizer
}

// Conn is a connection to a broker that opens with its first request. It is not safe for concurrent use.
type Conn struct {
	*Asker
	Addr     string
	conn     *wire.Conn
	versions map[kmsg.Key]int16
}

// To returns a connection. It is one of its own, because a broker does not read from one that it throttles.
func (a *Asker) To(addr string) *Conn { return &Conn{Asker: a, Addr: addr} }

// Close ends the connection. A later request opens another one.
func (c *Conn) Close() {
	if c.conn != nil {
		c.conn.Close()
	}
}

func (c *Conn) open(ctx context.Context) error {
	if c.conn != nil && c.conn.Open() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	nc, err := c.Dial(ctx, c.Addr)
	if err != nil {
		return errors.Join(err, ctx.Err())
	}
	c.conn, c.versions = wire.NewConn(nc), map[kmsg.Key]int16{}
	resp, err := c.conn.Ask(ctx, kmsg.NewPtrApiVersionsRequest())
	if err != nil {
		return errors.Join(err, ctx.Err())
	}
	for _, k := range resp.(*kmsg.ApiVersionsResponse).ApiKeys {
		c.versions[kmsg.Key(k.ApiKey)] = k.MaxVersion
	}
	return nil
}

func ask[R kmsg.Response](ctx context.Context, c *Conn, req kmsg.Request) (none R, _ error) {
	if err := c.open(ctx); err != nil {
		return none, err
	}
	if highest, ok := c.versions[kmsg.Key(req.Key())]; !ok || highest < req.GetVersion() {
		return none, kerr.UnsupportedVersion
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	resp, err := c.conn.Ask(ctx, req)
	if err != nil {
		return none, errors.Join(err, ctx.Err())
	}
	return resp.(R), nil
}

// Read asks a leader for its partitions, which are grouped by topic. The answers have the same order.
func (c *Conn) Read(ctx context.Context, all []Question, in Cluster) ([]leaders.Read, error) {
	if err := c.open(ctx); err != nil {
		return nil, err
	}
	reads, asked := make([]leaders.Read, len(all)), make([]question, 0, min(len(all), perRequest))
	for from := 0; from < len(all); from += perRequest {
		asked = asked[:0]
		for i := from; i < min(from+perRequest, len(all)); i++ {
			// A partition that a response lacks keeps this code, which proves nothing.
			reads[i] = leaders.Read{Named: all[i].Named, Code: kerr.RequestTimedOut.Code}
			asked = append(asked, question{&reads[i], all[i].TopicID, math.MaxInt64})
		}
		if err := c.readSome(ctx, asked); err != nil {
			return nil, err
		}
	}
	c.examine(ctx, all, reads, in)
	return reads, nil
}

// question is a partition of a request, with the place for its answer.
type question struct {
	*leaders.Read
	topicID cluster.TopicID
	offset  int64
}

func where(all []question, is func(question) bool) []question {
	return slices.DeleteFunc(slices.Clone(all), func(q question) bool { return !is(q) })
}

// readSome fetches behind the end of the logs. A broker then makes all its checks, and answers without an error or a record that the logs
// have diverged. One before Kafka 2.7 would count an error in its metrics, so it is asked at the high watermark.
func (c *Conn) readSome(ctx context.Context, all []question) error {
	highest := c.versions[kmsg.Fetch]
	if highest < divergingFetch {
		if err := c.listOffsets(ctx, all); err != nil {
			return err
		}
		return c.fetch(ctx, oldestFetch, where(all, func(q question) bool { return q.Code == 0 }))
	}
	hasID := func(q question) bool { return highest >= fetchByID && !q.topicID.IsZero() }
	if err := c.fetch(ctx, fetchByID, where(all, hasID)); err != nil {
		return err
	}
	// ZooKeeper can have an id that the metadata lacks, as with an old inter-broker protocol. Consumers use the name then.
	byName := where(all, func(q question) bool { return !hasID(q) || q.Code == kerr.UnknownTopicID.Code })
	if err := c.fetch(ctx, divergingFetch, byName); err != nil {
		return err
	}
	return c.withoutRead(ctx, where(all, func(q question) bool { return q.Code == kerr.TopicAuthorizationFailed.Code }))
}

// withoutRead still finds another leader epoch, because ListOffsets needs only Describe.
func (c *Conn) withoutRead(ctx context.Context, denied []question) error {
	err := c.listOffsets(ctx, denied)
	for _, q := range denied {
		if !leaders.Refuses(q.Code) {
			q.Code = kerr.TopicAuthorizationFailed.Code
		}
	}
	return err
}

func beginsTopic(all []question, i int) bool { return i == 0 || all[i].ID.Topic != all[i-1].ID.Topic }

// places returns the index of each partition.
func places(all []question) map[partition.ID]int {
	at := make(map[partition.ID]int, len(all))
	for i, q := range all {
		at[q.ID] = i
	}
	return at
}

func (c *Conn) listOffsets(ctx context.Context, all []question) error {
	if len(all) == 0 {
		return nil
	}
	req := &kmsg.ListOffsetsRequest{Version: listOffsetsVersion, ReplicaID: -1}
	for i, q := range all {
		if beginsTopic(all, i) {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: q.ID.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions,
			kmsg.ListOffsetsRequestTopicPartition{Partition: q.ID.Number, CurrentLeaderEpoch: q.Epoch, Timestamp: -1})
	}
	resp, err := ask[*kmsg.ListOffsetsResponse](ctx, c, req)
	if err != nil {
		return err
	}
	at := places(all)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if i, ok := at[partition.ID{Topic: t.Topic, Number: p.Partition}]; ok {
				all[i].Code, all[i].offset = p.ErrorCode, p.Offset
			}
		}
	}
	return nil
}

func (c *Conn) fetch(ctx context.Context, version int16, all []question) error {
	if len(all) == 0 {
		return nil
	}
	req, names := kmsg.NewPtrFetchRequest(), map[cluster.TopicID]string{}
	req.Version, req.ReplicaID, req.MaxBytes, req.SessionEpoch = version, -1, 0, -1
	for i, q := range all {
		if beginsTopic(all, i) {
			req.Topics, names[q.topicID] = append(req.Topics, kmsg.FetchRequestTopic{Topic: q.ID.Topic, TopicID: q.topicID}), q.ID.Topic
		}
		t, p := &req.Topics[len(req.Topics)-1], kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.LastFetchedEpoch, p.FetchOffset = q.ID.Number, q.Epoch, q.Epoch, q.offset
		t.Partitions = append(t.Partitions, p)
	}
	resp, err := ask[*kmsg.FetchResponse](ctx, c, req)
	if err != nil {
		return err
	} else if resp.ThrottleMillis > 0 && len(resp.Topics) == 0 {
		c.Close()
		return errThrottled
	}
	at := places(all)
	for _, t := range resp.Topics {
		if version >= fetchByID {
			t.Topic = names[t.TopicID]
		}
		for _, p := range t.Partitions {
			if i, ok := at[partition.ID{Topic: t.Topic, Number: p.Partition}]; ok {
				if all[i].Code = p.ErrorCode; p.LastStableOffset >= 0 {
					all[i].Stable, all[i].Behind = p.LastStableOffset, p.HighWatermark-p.LastStableOffset
				}
			}
		}
	}
	return nil
}

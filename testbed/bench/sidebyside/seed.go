package main

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"baton/internal/phrase"
	"baton/zkstore/jute"

	"github.com/go-zookeeper/zk"
)

// state is what a partition's znode says.
type state struct {
	Version         int     `json:"version"`
	Leader          int32   `json:"leader"`
	LeaderEpoch     int32   `json:"leader_epoch"`
	ISR             []int32 `json:"isr"`
	ControllerEpoch int32   `json:"controller_epoch"`
}

func (s state) json() []byte {
	return fmt.Appendf(nil, `{"controller_epoch":%d,"leader":%d,"version":1,"leader_epoch":%d,"isr":[%s]}`, s.ControllerEpoch, s.Leader, s.LeaderEpoch, ids(s.ISR))
}

// ids is a list as Kafka writes it, without spaces.
func ids(of []int32) string { return strings.ReplaceAll(phrase.IDs(of), " ", "") }

func topicPath(topic string) string { return "/brokers/topics/" + topic }

func statePath(topic string, number int) string {
	return topicPath(topic) + "/partitions/" + strconv.Itoa(number) + "/state"
}

// topicID is an id that follows from a number, so that all controllers get the same.
func topicID(n int) (id [16]byte) {
	binary.BigEndian.PutUint64(id[:], 0xba70)
	binary.BigEndian.PutUint64(id[8:], uint64(n))
	return id
}

// assignment is the content of the n-th topic's znode in a span; its id follows from its first partition.
func (l *layout) assignment(s span, n int) []byte {
	first := s.from + n*s.per
	parts := make([]string, s.per)
	for p := range parts {
		parts[p] = fmt.Sprintf(`"%d":[%s]`, p, ids(l.replicas(first+p)))
	}
	id := topicID(first)
	return fmt.Appendf(nil, `{"removing_replicas":{},"partitions":{%s},"topic_id":"%s","adding_replicas":{},"version":3}`, strings.Join(parts, ","),
		base64.RawURLEncoding.EncodeToString(id[:]))
}

const (
	batch = 500 // operations of a multi
	width = 4   // multis under way
)

// inParallel calls do for 0 to n-1, in some goroutines. A goroutine ends at its first error.
func inParallel(ctx context.Context, goroutines, n int, do func(i int) error) error {
	var next atomic.Int64
	var wg sync.WaitGroup
	errs := make([]error, goroutines)
	for g := range goroutines {
		wg.Go(func() {
			for i := int(next.Add(1)) - 1; i < n && errs[g] == nil && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
				errs[g] = do(i)
			}
		})
	}
	wg.Wait()
	return errors.Join(cmp.Or(errs...), ctx.Err())
}

// inBatches sends operations that are made when they are due, in multis.
func inBatches(ctx context.Context, conn *zk.Conn, n int, op func(i int) []any) error {
	return inParallel(ctx, width, (n+batch-1)/batch, func(b int) error {
		var ops []any
		for i := b * batch; i < min((b+1)*batch, n); i++ {
			ops = append(ops, op(i)...)
		}
		_, err := conn.Multi(ops...)
		return err
	})
}

var open = zk.WorldACL(zk.PermAll)

func create(path string, data []byte) *zk.CreateRequest {
	return &zk.CreateRequest{Path: path, Data: data, Acl: open}
}

// persistentPaths are the znodes that a broker of 3.9 creates when it starts.
var persistentPaths = []string{
	"/brokers", "/brokers/ids", "/brokers/topics", "/brokers/seqid", "/consumers", "/admin", "/admin/delete_topics",
	"/isr_change_notification", "/latest_producer_id_block", "/log_dir_event_notification",
	"/config", "/config/changes", "/config/topics", "/config/clients", "/config/users", "/config/brokers", "/config/ips",
}

func createParents(conn *zk.Conn) error {
	for _, path := range persistentPaths {
		if _, err := conn.Create(path, nil, 0, open); err != nil && !errors.Is(err, zk.ErrNodeExists) {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

// seed writes the topics before anybody is there to control them.
func (l *layout) seed(ctx context.Context, conn *zk.Conn) error {
	base := (*l.spans.Load())[0]
	err := inBatches(ctx, conn, base.topics, func(t int) []any {
		path := topicPath(base.topic(t))
		return []any{create(path, l.assignment(base, t)), create(path+"/partitions", nil)}
	})
	if err != nil {
		return fmt.Errorf("topics: %w", err)
	}
	err = inBatches(ctx, conn, l.partitions, func(i int) []any {
		path := statePath(l.partition(i))
		return []any{create(strings.TrimSuffix(path, "/state"), nil), create(path, l.initial(i, 0).json())}
	})
	if err != nil {
		return fmt.Errorf("states: %w", err)
	}
	return nil
}

// initial is a partition's state in the n-th beginning: all replicas in sync, the first one leads.
func (l *layout) initial(i int, n int32) state {
	r := l.replicas(i)
	return state{Leader: r[0], LeaderEpoch: 100 * n, ISR: r}
}

// reset writes all states anew, as a beginning says.
func (l *layout) reset(ctx context.Context, conn *zk.Conn, of func(i int) state) error {
	return inBatches(ctx, conn, l.partitions, func(i int) []any {
		return []any{&zk.SetDataRequest{Path: statePath(l.partition(i)), Data: of(i).json(), Version: -1}}
	})
}

// states reads the state of every partition. One by one that would take ten times as long as most scenarios, and the client library has no multiRead.
func (l *layout) states(ctx context.Context, addr string) (out []state, _ error) {
	const batch = 1000
	c, err := dialRaw(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer c.close()
	_, err = c.ask(&jute.RequestHeader{Xid: 1, Op: jute.OpSync}, &jute.PathRequest{Path: "/"})
	for err == nil && len(out) < l.total() {
		var req jute.MultiRequest
		for i := len(out); i < min(len(out)+batch, l.total()); i++ {
			req.Ops = append(req.Ops, jute.MultiOp{Op: jute.OpGetData, Request: &jute.PathWatchRequest{Path: statePath(l.partition(i))}})
		}
		var frame []byte
		if frame, err = c.ask(&jute.RequestHeader{Xid: 2, Op: jute.OpMultiRead}, &req); err == nil {
			out, err = l.appendStates(out, frame)
		}
	}
	return out, err
}

// appendStates appends the states in the answer to a multiRead.
func (l *layout) appendStates(out []state, frame []byte) ([]state, error) {
	d, header, answer := jute.NewDecoder(frame), &jute.ReplyHeader{}, &jute.MultiResponse{}
	header.Decode(d)
	if answer.Decode(d); d.Err() != nil || len(answer.Results) == 0 {
		return nil, errors.Join(fmt.Errorf("reading partition states: ZooKeeper answers %v", header.Err), d.Err())
	}
	for _, r := range answer.Results {
		var s state
		data, ok := r.Response.(*jute.DataResponse)
		if !ok || json.Unmarshal(data.Data, &s) != nil {
			return nil, fmt.Errorf("%s: expected a partition state, ZooKeeper answers %v", statePath(l.partition(len(out))), r.Err)
		}
		out = append(out, s)
	}
	return out, nil
}

package brokerview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster/job"
	"baton/internal/parallel"
	"baton/kafka/wire"
	"baton/zkstore"
)

const (
	minISRKey  = "min.insync.replicas"
	uncleanKey = "unclean.leader.election.enable"
	remoteKey  = "remote.storage.enable"

	// topicsAtOnce keeps a request short. A broker that uses ZooKeeper reads one znode after the other for it.
	topicsAtOnce = 500
	// overdueWait is how long an unanswered request prevents the next one at most.
	overdueWait = time.Hour
)

var (
	topicKeys = []string{minISRKey, uncleanKey, remoteKey,
		"leader.replication.throttled.replicas", "follower.replication.throttled.replicas"}
	rateKeys = []string{"leader.replication.throttled.rate", "follower.replication.throttled.rate", job.MoveRateKey}

	errNoResult = errors.New("the response to DescribeConfigs lacks it")
	errOverdue  = errors.New("a broker has not answered in time. If it uses ZooKeeper, then ZooKeeper is probably offline")
)

func ownSettings(ctx context.Context, c *wire.Conn, n *Node) (map[string]string, error) {
	resp, err := ask[*kmsg.DescribeConfigsResponse](ctx, c, n, &kmsg.DescribeConfigsRequest{
		Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(n.ID)}}})
	if err != nil {
		return nil, err
	}
	if len(resp.Resources) != 1 {
		return nil, errNoResult
	}
	if err := kerr.ErrorForCode(resp.Resources[0].ErrorCode); err != nil {
		return nil, err
	}
	out := map[string]string{}
	for _, x := range resp.Resources[0].Configs {
		if x.Value != nil {
			out[x.Name] = *x.Value
		}
	}
	return out, nil
}

// ReadFacts returns the topics' own settings, and the throttles that the brokers show.
func (v *View) ReadFacts(ctx context.Context, want zkstore.FactsWanted) (zkstore.Facts, error) {
	out := zkstore.Facts{States: make([]time.Time, len(want.States)), BrokerThrottles: map[int32]map[string]string{}}
	keys := topicKeys
	if want.AllSettings {
		keys = nil
	}
	answers, err := v.describeTopics(ctx, want.Topics, keys)
	for _, a := range answers {
		if Denied(a.err) {
			a.deciding.Bad = "this user lacks DescribeConfigs on the topic"
		} else if a.err != nil {
			a.deciding.Bad = a.err.Error()
		}
		out.Topics, out.TopicCopies = append(out.Topics, a.deciding), append(out.TopicCopies, a.copies)
		if want.AllSettings {
			out.TopicSettings = append(out.TopicSettings, a.all)
		}
	}
	for _, n := range v.Brokers {
		for _, key := range rateKeys {
			out.BrokerThrottles[n.ID] = with(out.BrokerThrottles[n.ID], key, n.Settings[key])
		}
	}
	return out, err
}

// with adds a value unless it is empty. m may be nil.
func with(m map[string]string, key, value string) map[string]string {
	if value == "" {
		return m
	}
	if m == nil {
		m = map[string]string{}
	}
	m[key] = value
	return m
}

type topicSettings struct {
	deciding zkstore.DecidingConfig
	copies   zkstore.CopySettings
	all      map[string]string // only if no keys were named
	err      error
}

// describeTopics divides topics among the brokers, and returns their settings in the same order. Without keys, it asks for all.
func (v *View) describeTopics(ctx context.Context, names, keys []string) ([]topicSettings, error) {
	if len(names) == 0 {
		return nil, nil
	}
	if err := v.tryOne(ctx, names[0]); err != nil {
		return nil, err
	}
	nodes := []*Node{v.from}
	for i := range v.Brokers {
		if n := &v.Brokers[i]; n.ID != v.from.ID && n.Err == nil && len(nodes)*topicsAtOnce < len(names) &&
			members(n.list) == members(v.from.list) {
			nodes = append(nodes, n)
		}
	}
	parts, errs := make([][]topicSettings, len(nodes)), make([]error, len(nodes))
	parallel.For(len(nodes), brokersAtOnce, func(i int) {
		parts[i], errs[i] = v.reader.describe(ctx, nodes[i], names[i*len(names)/len(nodes):(i+1)*len(names)/len(nodes)], keys)
	})
	if err := cmp.Or(errs...); err != nil {
		return nil, err
	}
	return slices.Concat(parts...), nil
}

// tryOne asks for a single topic first. A broker that uses ZooKeeper reads the answer from there, so an answer proves that ZooKeeper
// works. Without ZooKeeper, the request occupies one of the broker's few request handlers until ZooKeeper returns, also after the
// connection has ended. So no other one is sent before it is answered.
func (v *View) tryOne(ctx context.Context, name string) error {
	r, from := v.reader, v.from
	switch {
	case !slices.ContainsFunc(v.Brokers, func(n Node) bool { return n.supports(kmsg.LeaderAndISR) }):
		return nil
	case v.NoSettings != nil:
		return v.NoSettings
	case r.overdue.Load() > 0:
		return errOverdue
	}
	answered := make(chan error, 1)
	go func() {
		lasting, cancel := context.WithTimeout(context.WithoutCancel(ctx), overdueWait)
		defer cancel()
		_, err := r.describe(lasting, from, []string{name}, topicKeys)
		answered <- err
	}()
	waiting, cancel := briefly(ctx)
	defer cancel()
	select {
	case err := <-answered:
		return err
	case <-waiting.Done():
		r.overdue.Add(1)
		go func() { <-answered; r.overdue.Add(-1) }() //nolint:errcheck // the caller has got errOverdue
		return errOverdue
	}
}

func (r *Reader) describe(ctx context.Context, n *Node, names, keys []string) (out []topicSettings, _ error) {
	c, err := r.connect(ctx, n.Addr())
	if err != nil {
		return nil, fmt.Errorf("broker %d: %w", n.ID, err)
	}
	defer c.Close()
	for some := range slices.Chunk(names, topicsAtOnce) {
		req, found := &kmsg.DescribeConfigsRequest{}, make(map[string]topicSettings, len(some))
		for _, name := range some {
			found[name] = topicSettings{err: errNoResult}
			req.Resources = append(req.Resources,
				kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: keys})
		}
		resp, err := ask[*kmsg.DescribeConfigsResponse](ctx, c, n, req)
		if err != nil {
			return nil, fmt.Errorf("broker %d: %w", n.ID, err)
		}
		for _, res := range resp.Resources { // in any order
			found[res.ResourceName] = settingsOf(res, keys == nil)
		}
		for _, name := range some {
			out = append(out, found[name])
		}
	}
	return out, nil
}

// settingsOf leaves out what a topic inherits, because that is the value of only the broker that has answered.
func settingsOf(res kmsg.DescribeConfigsResponseResource, withAll bool) topicSettings {
	s := topicSettings{err: kerr.ErrorForCode(res.ErrorCode)}
	if withAll && s.err == nil {
		s.all = map[string]string{}
	}
	for _, x := range res.Configs {
		if s.all != nil && x.Source == kmsg.ConfigSourceDynamicTopicConfig {
			s.all[x.Name] = text(x.Value)
		}
		if x.Source != kmsg.ConfigSourceDynamicTopicConfig || !slices.Contains(topicKeys, x.Name) {
			continue
		}
		switch value := text(x.Value); x.Name {
		case minISRKey:
			if n, err := strconv.ParseInt(value, 10, 32); err == nil && n > 0 {
				s.deciding.MinISR = new(int32(n))
			} else {
				s.err = fmt.Errorf("%s is %q: expected a positive number", minISRKey, value)
			}
		case uncleanKey:
			s.deciding.Unclean = new(strings.EqualFold(value, "true"))
		case remoteKey:
			s.copies.RemoteStorage = strings.EqualFold(value, "true")
		default:
			s.copies.Throttles = with(s.copies.Throttles, x.Name, value)
		}
	}
	return s
}

package stories

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/e2e/batonproc"
	"baton/e2e/kafka"
	"baton/topicconfig"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// newTopic is a topic of a CreateTopics request.
type newTopic struct {
	name       string
	partitions int32 // if no replicas are given
	factor     int16
	replicas   [][]int32
	configs    map[string]*string
}

// adminRequest is sent to both controllers. It names topics with @ for a prefix, which each controller has for itself.
type adminRequest struct {
	what     string
	create   []newTopic
	grow     string
	count    int32
	replicas [][]int32
	validate bool
	newest   bool // older releases have another answer, or other words for it
}

// Kafka's own controller and Baton give the same answers to requests that create topics and partitions, in a cluster in which
// one broker has no rack.
func TestAdminAnswers(t *testing.T) {
	s := begin(t, kafka.Options{PerBroker: func(id int) map[string]string {
		if id == 3 {
			return nil
		}
		return map[string]string{"broker.rack": "r" + fmt.Sprint(id)}
	}})
	s.must(s.cluster.CreateTopicOn(s.ctx, "there", []int32{1, 2}))
	requests := adminRequests()
	theirs := s.adminAnswers(s.cluster.Broker(s.embedded()).Addr(), "of-kafka-", requests)
	b := s.baton(batonproc.Options{Mode: batonproc.Standby})
	s.must(b.WaitStandby(s.ctx))
	s.cli(b, 0, "takeover", "--yes")
	s.must(b.WaitReady(s.ctx))
	ours := s.adminAnswers(b.Addr(), "of-baton-", requests)
	for i, r := range requests {
		if r.newest && !kafka.AtLeast(s.cluster.Version(), 3, 9) {
			continue
		}
		// What follows HashMap( is Scala's way of writing an assignment.
		if start, _, cut := strings.Cut(theirs[i], "HashMap("); theirs[i] != ours[i] && (!cut || !strings.HasPrefix(ours[i], start)) {
			t.Errorf("%s:\nKafka %s\nBaton %s", r.what, theirs[i], ours[i])
		} else {
			t.Logf("%s: %s", r.what, ours[i])
		}
	}
}

func adminRequests() []adminRequest {
	one, twice := [][]int32{{1}}, [][]int32{{1, 1}}
	value := func(v string) *string { return &v }
	with := func(key, v string) adminRequest {
		return adminRequest{what: key + "=" + v, create: []newTopic{{name: "@config", replicas: one, configs: map[string]*string{key: value(v)}}}, validate: true}
	}
	out := []adminRequest{
		{what: "one broker has no rack", create: []newTopic{{name: "@placed", partitions: 2, factor: 2}}},
		{what: "no partitions", create: []newTopic{{name: "@placed", factor: 2}}},
		{what: "too many replicas", create: []newTopic{{name: "@placed", partitions: 1, factor: 9}}},
		{what: "more partitions", grow: "there", count: 2},
		{what: "more partitions with given replicas", grow: "there", count: 2, replicas: [][]int32{{1, 2}}},
		{what: "more partitions of no topic", grow: "@none", count: 2},
		{what: "names that collide in one request", create: []newTopic{{name: "@a.b.c", replicas: one}, {name: "@a.b_c", replicas: one}}},
		{what: "a name that collides with an existing one", create: []newTopic{{name: "@a_b.c", replicas: one}}},
		{what: "two requests that only validate", create: []newTopic{{name: "@c.d", replicas: one}, {name: "@c_d", replicas: one}}, validate: true},
		{what: "the same name twice", create: []newTopic{{name: "@twice", replicas: one}, {name: "@twice", replicas: one}}},
		{what: "null before all else", create: []newTopic{{name: "@/", replicas: twice, configs: map[string]*string{"retention.ms": nil}}}, newest: true},
		{what: "the name before the replicas", create: []newTopic{{name: "@/", replicas: twice}}, newest: true},
		{what: "a collision before the replicas", create: []newTopic{{name: "@a_b.c", replicas: twice}}},
		{what: "the replicas before the configs", create: []newTopic{{name: "@x", replicas: twice, configs: map[string]*string{"no.such": value("1")}}}, newest: true},
		{what: "no replica", create: []newTopic{{name: "@x", replicas: [][]int32{{1}, {1, 2}}}}},
		with("message.format.version", "9.9"), with("local.retention.ms", "1000"), with("message.timestamp.after.max.ms", "1000"),
		with("compression.zstd.level", "5"), with("remote.log.copy.disable", "false"), with("remote.storage.enable", "false"),
	}
	placed := func(partitions int32, factor int16) adminRequest {
		return adminRequest{what: fmt.Sprintf("%d partitions, %d replicas", partitions, factor), create: []newTopic{{name: "@x", partitions: partitions, factor: factor}}}
	}
	for _, r := range []adminRequest{ // kafka-topics does not send these
		placed(1, 0), placed(1, -5), placed(-5, 1),
		{what: "a replica twice", create: []newTopic{{name: "@x", replicas: twice}}},
		{what: "a partition is left out", create: []newTopic{{name: "@x", replicas: [][]int32{{1}, nil, {2}}}}},
		with("retention.ms", "soon"), with("no.such.config", "1"), with("cleanup.policy", "forget"), with("min.insync.replicas", "0"),
		with("message.timestamp.type", "Never"), with("compression.type", "paper"), with("follower.replication.throttled.replicas", "all"),
		with("segment.bytes", "1"),
	} {
		r.newest = true
		out = append(out, r)
	}
	for _, release := range []string{"0.10.0-IV1", "2.4", "2.5", "2.8", "3.0", "3.3-IV3", "3.4", "3.9"} {
		out = append(out, with("message.format.version", release))
	}
	return out
}

// adminAnswers sends the requests to a controller and returns its answers in words.
func (s *story) adminAnswers(addr, prefix string, requests []adminRequest) (out []string) {
	s.Helper()
	name := func(n string) string { return strings.ReplaceAll(n, "@", prefix) }
	for _, r := range requests {
		var lines []string
		line := func(topic string, code int16, message *string) {
			text := "NONE"
			if e := kerr.TypedErrorForCode(code); e != nil {
				text = e.Message
				// Kafka's releases differ in whether they send a message with this code.
				if message != nil && e != kerr.UnknownServerError {
					text += " " + *message
				}
			}
			lines = append(lines, topicconfig.UnifyCollisionChars(strings.ReplaceAll(topic+" "+text, prefix, "@"))) // whichever of two topics Kafka's controller creates
		}
		if r.grow != "" {
			req := kmsg.NewPtrCreatePartitionsRequest()
			req.Version, req.TimeoutMillis = 1, 20_000
			t := kmsg.NewCreatePartitionsRequestTopic()
			t.Topic, t.Count = name(r.grow), r.count
			for _, l := range r.replicas {
				t.Assignment = append(t.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: l})
			}
			req.Topics = append(req.Topics, t)
			resp, err := kafka.Ask(s.ctx, addr, req)
			s.must(err)
			for _, x := range resp.(*kmsg.CreatePartitionsResponse).Topics {
				line(x.Topic, x.ErrorCode, x.ErrorMessage)
			}
		} else {
			req := kmsg.NewPtrCreateTopicsRequest()
			req.Version, req.TimeoutMillis, req.ValidateOnly = 4, 20_000, r.validate
			for _, n := range r.create {
				req.Topics = append(req.Topics, n.asked(name(n.name)))
			}
			resp, err := kafka.Ask(s.ctx, addr, req)
			s.must(err)
			for _, x := range resp.(*kmsg.CreateTopicsResponse).Topics {
				line(x.Topic, x.ErrorCode, x.ErrorMessage)
			}
		}
		slices.Sort(lines)
		out = append(out, strings.Join(slices.Compact(lines), "; "))
	}
	return out
}

func (n newTopic) asked(name string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, n.partitions, n.factor
	if n.replicas != nil {
		t.NumPartitions, t.ReplicationFactor = -1, -1
	}
	for i, l := range n.replicas {
		if l != nil {
			t.ReplicaAssignment = append(t.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: l})
		}
	}
	for k, v := range n.configs {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: k, Value: v})
	}
	return t
}

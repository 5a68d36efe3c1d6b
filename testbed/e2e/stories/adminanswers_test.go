package stories

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/cluster/topicsettings"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// adminRequest is sent to both controllers. It names topics with @ for a prefix, which each controller has for itself.
type adminRequest struct {
	what     string
	create   []kafka.NewTopic
	grow     string
	count    int32
	replicas [][]int32
	validate bool
	newest   bool // older releases have another answer, or other words for it
}

// Kafka's own controller and Baton give the same answers to requests that create topics and partitions, in a cluster in which
// one broker has no rack.
func TestAdminAnswers(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka, tier.NewestClient)
	s := begin(t, kafka.Options{PerBroker: func(id int) map[string]string {
		if id == 3 {
			return nil
		}
		return map[string]string{"broker.rack": "r" + fmt.Sprint(id)}
	}})
	s.must(s.cluster.CreateTopicOn(s.ctx, "there", []int32{1, 2}))
	requests := adminRequests()
	theirs := s.adminAnswers(s.servingBroker().Addr(), "of-kafka-", requests)
	b := s.takesOver(nil)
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
	with := func(key, v string) adminRequest {
		return adminRequest{what: key + "=" + v, create: []kafka.NewTopic{{Name: "@config", Replicas: one, Configs: map[string]*string{key: kmsg.StringPtr(v)}}}, validate: true}
	}
	out := []adminRequest{
		{what: "one broker has no rack", create: []kafka.NewTopic{{Name: "@placed", Partitions: 2, Factor: 2}}},
		{what: "no partitions", create: []kafka.NewTopic{{Name: "@placed", Factor: 2}}},
		{what: "too many replicas", create: []kafka.NewTopic{{Name: "@placed", Partitions: 1, Factor: 9}}},
		{what: "more partitions", grow: "there", count: 2},
		{what: "more partitions with given replicas", grow: "there", count: 2, replicas: [][]int32{{1, 2}}},
		{what: "more partitions of no topic", grow: "@none", count: 2},
		{what: "names that collide in one request", create: []kafka.NewTopic{{Name: "@a.b.c", Replicas: one}, {Name: "@a.b_c", Replicas: one}}},
		{what: "a name that collides with an existing one", create: []kafka.NewTopic{{Name: "@a_b.c", Replicas: one}}},
		{what: "two requests that only validate", create: []kafka.NewTopic{{Name: "@c.d", Replicas: one}, {Name: "@c_d", Replicas: one}}, validate: true},
		{what: "the same name twice", create: []kafka.NewTopic{{Name: "@twice", Replicas: one}, {Name: "@twice", Replicas: one}}},
		{what: "null before all else", create: []kafka.NewTopic{{Name: "@/", Replicas: twice, Configs: map[string]*string{"retention.ms": nil}}}, newest: true},
		{what: "the name before the replicas", create: []kafka.NewTopic{{Name: "@/", Replicas: twice}}, newest: true},
		{what: "a collision before the replicas", create: []kafka.NewTopic{{Name: "@a_b.c", Replicas: twice}}},
		{what: "the replicas before the configs", create: []kafka.NewTopic{{Name: "@x", Replicas: twice, Configs: map[string]*string{"no.such": kmsg.StringPtr("1")}}}, newest: true},
		{what: "no replica", create: []kafka.NewTopic{{Name: "@x", Replicas: [][]int32{{1}, {1, 2}}}}},
		with("message.format.version", "9.9"), with("local.retention.ms", "1000"), with("message.timestamp.after.max.ms", "1000"),
		with("compression.zstd.level", "5"), with("remote.log.copy.disable", "false"), with("remote.storage.enable", "false"),
	}
	placed := func(partitions int32, factor int16) adminRequest {
		return adminRequest{what: fmt.Sprintf("%d partitions, %d replicas", partitions, factor), create: []kafka.NewTopic{{Name: "@x", Partitions: partitions, Factor: factor}}}
	}
	for _, r := range []adminRequest{ // kafka-topics does not send these
		placed(1, 0), placed(1, -5), placed(-5, 1),
		{what: "a replica twice", create: []kafka.NewTopic{{Name: "@x", Replicas: twice}}},
		{what: "a partition is left out", create: []kafka.NewTopic{{Name: "@x", Replicas: [][]int32{{1}, nil, {2}}}}},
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
			lines = append(lines, topicsettings.UnifyCollisionChars(strings.ReplaceAll(topic+" "+text, prefix, "@"))) // whichever of two topics Kafka's controller creates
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
			resp := ask[*kmsg.CreatePartitionsResponse](s, addr, req)
			for _, x := range resp.Topics {
				line(x.Topic, x.ErrorCode, x.ErrorMessage)
			}
		} else {
			req := kafka.CreateTopics(r.create...)
			req.Version, req.TimeoutMillis, req.ValidateOnly = 4, 20_000, r.validate
			for i := range req.Topics {
				req.Topics[i].Topic = name(req.Topics[i].Topic)
			}
			resp := ask[*kmsg.CreateTopicsResponse](s, addr, req)
			for _, x := range resp.Topics {
				line(x.Topic, x.ErrorCode, x.ErrorMessage)
			}
		}
		slices.Sort(lines)
		out = append(out, strings.Join(slices.Compact(lines), "; "))
	}
	return out
}

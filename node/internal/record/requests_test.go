package record

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.uber.org/zap"

	"baton/cluster/quota"
	"baton/controller/api"
	"baton/controller/journal"
	"baton/node/internal/process/processtest"
	"baton/partition"
)

// took matches the duration of a request, which entries have if it took a millisecond or longer.
var took = regexp.MustCompile(`"ms":\d+,`)

// TestClientRequestsAreRecorded: the journal has the changes, the client ids and the rejections, but no read requests.
func TestClientRequestsAreRecorded(t *testing.T) {
	var out bytes.Buffer
	j := Journal{journal.New(journal.Options{Baton: 7, Log: zap.NewNop(), Metrics: processtest.New(t).Metrics.Journal(), Sink: &out})}
	caller := api.Caller{Client: quota.Client{ID: "etl"}}
	var many api.DeleteTopicsReply
	for i := range maxRecorded + 3 {
		many.Topics = append(many.Topics, api.DeletedTopic{Name: fmt.Sprintf("t%02d", i)})
	}
	many.Topics[0].Err = kerr.RequestTimedOut // its deletion goes on, so it counts
	id := partition.ID{Topic: "a", Number: 3}
	for _, w := range []struct {
		body  api.CallBody
		reply api.ReplyBody
		err   error
	}{
		{api.CreateTopics{Caller: caller}, api.CreateTopicsReply{Topics: []api.NewTopicReply{{Name: "a"}, {Name: "b", Err: kerr.TopicAlreadyExists}}}, nil},
		{api.CreateTopics{Caller: caller, ValidateOnly: true}, api.CreateTopicsReply{Topics: []api.NewTopicReply{{Name: "only-looked"}}}, nil},
		{api.CreateTopics{Caller: caller}, api.CreateTopicsReply{Topics: []api.NewTopicReply{{Name: "only-refused", Err: kerr.TopicAlreadyExists}}}, nil},
		{api.CreatePartitions{Caller: caller}, api.CreatePartitionsReply{Topics: []api.CreatePartitionsTopicResult{{Name: "a"}}}, nil},
		{api.AlterReassignments{Items: []api.Reassignment{{ID: id, Replicas: []int32{2, 1}}}, ClientID: "rack"},
			api.AlterReassignmentsReply{Items: []api.AlterReassignmentsItem{{ID: id}}}, nil},
		{api.AlterReassignments{Items: []api.Reassignment{{ID: id}}}, api.AlterReassignmentsReply{Items: []api.AlterReassignmentsItem{{ID: id}}}, nil},
		{api.DeleteTopics{Caller: caller}, many, nil},
		{api.DeleteTopics{Caller: caller}, nil, errors.New("no answer")},
		{api.AllocateProducerIDs{}, api.AllocateProducerIDsReply{}, nil},
	} {
		j.ClientRequest(w.body, w.reply, time.Now(), w.err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	j.Run(ctx) // it writes the waiting entries and returns
	text := took.ReplaceAllString(out.String(), "")
	for _, want := range []string{`"who":"a client with id \"etl\"","text":"create topics a"`,
		`"error":"accepted, but the rest of the request was refused: b: TOPIC_ALREADY_EXISTS"`, `"text":"create partitions of a"`,
		`"who":"a client with id \"rack\"","text":"reassign a-3 to [2 1]"`, `"text":"reassign a-3 to its original replicas"`, `t19 and 3 more"`, `"text":"delete topics nothing"`, `"error":"no answer"`} {
		if !strings.Contains(text, want) {
			t.Errorf("%s is missing", want)
		}
	}
	if lines := strings.Count(text, `"kind":"command"`); lines != 6 || strings.Contains(text, "only-") {
		t.Errorf("%d entries", lines)
	}
	if t.Failed() {
		t.Log(text)
	}
}

package record

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/admin"
	"baton/cluster/news"
	"baton/controller/api"
	"baton/controller/journal/entry"
)

// maxRecorded limits the topics or partitions in one journal entry.
const maxRecorded = 20

// ClientRequest journals a client's request to create, extend, delete or reassign topics, with its client id. The resulting
// changes of partitions have their own entries.
func (j Journal) ClientRequest(body api.CallBody, reply api.ReplyBody, begun time.Time, err error) {
	var what, client string
	var about news.About
	var names, refused []string
	add := func(name string, why *kerr.Error) {
		if why != nil && why != kerr.RequestTimedOut { // the work goes on after the client's time-out
			refused = append(refused, fmt.Sprintf("%s: %s", name, why.Message))
			return
		}
		names = append(names, name)
	}
	switch b := body.(type) {
	case api.CreateTopics:
		what, client = "create topics", b.Caller.ID
		if r, ok := reply.(api.CreateTopicsReply); ok && !b.ValidateOnly {
			for _, t := range r.Topics {
				add(t.Name, t.Err)
			}
		}
	case api.DeleteTopics:
		what, client, about.What = "delete topics", b.Caller.ID, news.Started
		if r, ok := reply.(api.DeleteTopicsReply); ok {
			for _, t := range r.Topics {
				add(t.Name, t.Err)
			}
		}
	case api.CreatePartitions:
		what, client = "create partitions of", b.Caller.ID
		if r, ok := reply.(api.CreatePartitionsReply); ok && !b.ValidateOnly {
			for _, t := range r.Topics {
				add(t.Name, t.Err)
			}
		}
	case api.AlterReassignments:
		what, client, about.What = "reassign", b.ClientID, news.Started
		if r, ok := reply.(api.AlterReassignmentsReply); ok {
			for i, p := range r.Items { // they have the order of the request
				add(target(b.Items[i]), p.Err)
			}
		}
	}
	if what == "" || len(names) == 0 && err == nil {
		return // another kind of call, or one without effect: some clients repeat CreateTopics for an existing topic
	}
	if len(refused) > 0 && err == nil {
		err = fmt.Errorf("accepted, but the rest of the request was refused: %s", Some(refused))
	}
	if client != "" {
		client, about.ByClient = fmt.Sprintf("%s%q", entry.ClientWithID, client), true
	}
	j.CommandAbout(what+" "+Some(names), about, admin.Request{Who: client}, begun, err)
}

// target describes the target of a partition's reassignment.
func target(r api.Reassignment) string {
	if r.Replicas == nil {
		return fmt.Sprintf("%v to its original replicas", r.ID)
	}
	return fmt.Sprintf("%v to %v", r.ID, r.Replicas)
}

// Some joins the first names for a journal entry, and says how many more there are.
func Some(names []string) string {
	switch {
	case len(names) == 0:
		return "nothing"
	case len(names) > maxRecorded:
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxRecorded], ", "), len(names)-maxRecorded)
	}
	return strings.Join(names, ", ")
}

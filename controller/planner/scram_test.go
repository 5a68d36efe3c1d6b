package planner

import (
	"reflect"
	"testing"

	"baton/controller/api"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestScramUsersGetOneReply(t *testing.T) {
	call := api.Call{Token: 7, Body: api.AlterScram{
		Deletions:  []api.ScramDeletion{{User: "gone", Mechanism: 1}, {User: "", Mechanism: 1}, {User: "broken", Mechanism: 1}},
		Upsertions: []api.ScramUpsertion{{User: "fine", Mechanism: 2, Iterations: 4096}},
	}}
	begin := func() (*Machine, []api.Write) {
		m := New()
		m.Step(0, api.Claimed{ID: 9})
		p := m.Step(1, call)
		if len(p.Writes) != 3 || len(p.Replies) != 0 {
			t.Fatalf("%+v", p)
		}
		return m, p.Writes
	}
	m, writes := begin()
	outcomes := map[string]api.Outcome{"gone": api.Conflict, "broken": api.Failed, "fine": api.Applied}
	var plan api.Plan
	for _, w := range writes {
		if plan = m.Step(2, api.Committed{Results: []api.Result{{Seq: w.Seq, Outcome: outcomes[w.Body.(api.AlterUser).User],
			Reason: "why"}}}); w.Seq != writes[2].Seq && len(plan.Replies) > 0 {
			t.Error("reply before the last write")
		}
	}
	want := []api.Reply{{Token: 7, Body: api.AlterScramReply{Users: []api.ScramUser{
		{User: "gone", Err: kerr.ResourceNotFound, Message: "Attempt to delete a user credential that does not exist"},
		{User: "", Err: kerr.UnacceptableCredential, Message: "Username must not be empty"},
		{User: "broken", Err: kerr.UnknownServerError, Message: ""}, {User: "fine"}}}}}
	if !reflect.DeepEqual(plan.Replies, want) {
		t.Errorf("%+v", plan.Replies)
	}
	m, _ = begin()
	plan = m.Step(2, api.RoleLost{})
	if re, ok := plan.Replies[0].Body.(api.AlterScramReply); !ok || len(re.Users) != 4 || re.Users[3].Err != kerr.RequestTimedOut {
		t.Errorf("%+v", plan.Replies)
	}
}

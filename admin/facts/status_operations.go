package facts

import (
	"fmt"
	"strings"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/controller/api"
	"baton/internal/phrase"
)

// deletions lists the topic deletions in progress, at most admin.MaxNamed.
func deletions(st *api.Stats) (out []admin.Operation) {
	for _, d := range st.Deletions[:min(len(st.Deletions), admin.MaxNamed)] {
		out = append(out, admin.Operation{Kind: admin.TopicDeletion, Topic: d.Topic, Done: d.Deleted, Of: d.Replicas, WaitsFor: d.WaitsFor})
	}
	return out
}

// withReassignments appends reassignments to a list, up to a length of admin.MaxNamed.
func withReassignments(list []admin.Operation, all []snapshot.Reassignment) []admin.Operation {
	for _, r := range all[:min(len(all), admin.MaxNamed-len(list))] {
		var waits []string
		if len(r.Offline) > 0 {
			waits = append(waits, "brokers that are offline: "+idList(r.Offline))
		}
		if len(r.CatchingUp) > 0 {
			waits = append(waits, "replicas that are catching up on brokers: "+idList(r.CatchingUp))
		}
		list = append(list, admin.Operation{Kind: admin.Reassignment, Topic: r.Topic, Done: r.InSync, Of: r.Adding, Bytes: r.Bytes,
			CopiedBytes: r.CopiedBytes, WaitsFor: strings.Join(waits, "; ")})
	}
	return list
}

// idList joins the first ids.
func idList(ids []int32) string {
	const named = 10
	if more := len(ids) - named; more > 0 {
		return fmt.Sprintf("%s, %d more", phrase.IDs(ids[:named]), more)
	}
	return phrase.IDs(ids)
}

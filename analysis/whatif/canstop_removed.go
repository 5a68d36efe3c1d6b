package whatif

import (
	"slices"

	"baton/analysis/snapshot"
	"baton/internal/phrase"
)

func knowsTopic(doc *snapshot.Document, name string) bool {
	return doc.Topic(name) != nil || slices.Contains(doc.RemovedTopics, name)
}

// addRemovedTopics adds the topics that were removed from ZooKeeper by hand. No simulation can show their partitions.
func (v *Verdict) addRemovedTopics(doc *snapshot.Document) {
	var open, accepted []string
	topics := map[string]bool{}
	for _, name := range doc.RemovedTopics {
		if v.offline.Has(name) {
			accepted = append(accepted, name)
		} else {
			open, topics[name] = append(open, name), true
		}
	}
	describe := func(names []string) string {
		return "topics that were removed from ZooKeeper by hand get no new leaders: " +
			phrase.Some(phrase.Few(names, maxExamples), maxExamples, len(names))
	}
	if len(open) > 0 {
		r := Reason{Text: describe(open), First: "bring them back, or discard their logs: `baton status` says how"}
		r.acceptTopics(AcceptOffline, topics)
		v.Reasons = append(v.Reasons, r)
	}
	if len(accepted) > 0 {
		v.Notes = append(v.Notes, Reason{Text: describe(accepted) + " (accepted)"})
	}
}

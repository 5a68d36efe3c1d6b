package verdict

import (
	"fmt"
	"maps"
	"slices"

	"baton/internal/phrase"
	"baton/partition"
)

// incompleteReplicas returns a cause for each broker with in-sync replicas that lack their oldest records.
func (f *Facts) incompleteReplicas() (out []Cause) {
	if f.Cluster == nil {
		return nil
	}
	names, details := map[int32][]string{}, map[int32][]string{}
	for t, p := range f.Cluster.AllPartitions() {
		for _, g := range p.Gaps {
			// Without another leader there is nothing to copy, and this log must not be removed.
			if t.Deleting || !slices.Contains(p.ISR, g.Broker) || p.Leader == g.Broker || !f.Cluster.LeaderOnline(p) {
				continue
			}
			id := partition.ID{Topic: t.Name, Number: p.Number}
			names[g.Broker] = append(names[g.Broker], id.String())
			text := fmt.Sprintf("%v begins at offset %d on broker %d. Leader %d has records from offset %d on, which retention keeps.",
				id, g.To, g.Broker, p.Leader, g.From)
			if g.Possible {
				text += " An earlier retention may have deleted them, or a DeleteRecords request that the leader has missed."
			}
			details[g.Broker] = append(details[g.Broker], text)
		}
	}
	for _, b := range slices.Sorted(maps.Keys(names)) {
		n := len(names[b])
		c := Cause{Kind: replicaIncomplete, Impact: Unnoticed, Brokers: []int32{b}, Examples: phrase.Few(names[b], maxExamples), restarts: true,
			Title:   fmt.Sprintf("Broker %d lacks the oldest records of %s", b, subject(n, names[b])),
			Details: append(some(details[b]), "Such a replica is elected last. If it has to lead, the other replicas delete these records, too.")}
		if n > maxDetails {
			c.Details = append(c.Details, "`baton snapshot` lists all of them under \"gaps\".")
		}
		c.Steps = step(fmt.Sprintf("Stop broker %d, move the %s of %s out of its log.dirs, and start it", b,
			verb(n, "directory", "directories"), subject(n, names[b])), "it copies all records from the leader", "")
		c.Steps[0].Stops = &b
		out = append(out, c)
	}
	return out
}

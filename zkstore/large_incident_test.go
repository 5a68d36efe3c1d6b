package zkstore

import (
	"testing"
	"time"

	"baton/partition/loss"
	"baton/zkstore/znode"
)

// Elections pass a broker over in 10,000 partitions, and a repair replaces all its replicas. A later proven loss still has to be listed.
func TestRepairOfALargeIncidentLeavesRoom(t *testing.T) {
	_, st := withoutLosses(t)
	at := time.Date(2026, 12, 25, 2, 31, 2, 0, time.UTC)
	var elections, repairs []loss.Update
	for n := range 10_000 {
		elections = append(elections, loss.Elected{Topic: "t", Partition: int32(n), When: at,
			Election: &loss.Election{Created: 7, LeaderEpoch: 4, Uncompared: []int32{3}}})
		repairs = append(repairs, loss.Compared{ID: pid(n), Broker: 3, SinceEpoch: 4, When: at.Add(time.Hour)})
	}
	proven := loss.Found{Entry: loss.Entry{Topic: "a-topic-with-a-name-that-is-as-long-as-those-of-many-applications-and-of-their-changelogs",
		When: at.Add(2 * time.Hour), Records: 40}}
	for _, updates := range [][]loss.Update{elections, repairs, {loss.AllCompared{Broker: 3}, proven}} {
		if err := st.s.Records.ChangeLosses(t.Context(), func(l *loss.Record) { *l = l.With(updates...) }); err != nil {
			t.Fatal(err)
		}
	}
	l, err := st.s.Records.ReadLosses(t.Context())
	if err != nil || len(l.List) != loss.MaxUncompared+1 || l.List[len(l.List)-1] != proven.Entry || !l.HasMore() {
		t.Errorf("%d entries in %d bytes, the last is %+v; more: %t, %v", len(l.List), len(znode.MustJSON(l)), l.List[len(l.List)-1], l.HasMore(),
			err)
	}
}

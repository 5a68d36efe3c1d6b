package verdict

import (
	"fmt"

	"baton/internal/phrase"
)

// offlineVoters returns the cause for KRaft controllers that take no part in their quorum.
func (f *Facts) offlineVoters() []Cause {
	q := f.Cluster.Quorum
	if q == nil || len(q.Offline) == 0 {
		return nil
	}
	n := len(q.Offline)
	names := verb(n, "KRaft controller ", "KRaft controllers ") + phrase.IDs(q.Offline)
	detail := fmt.Sprintf("The quorum needs %d of its %d controllers.", q.Needed(), len(q.Voters))
	if len(q.Voters)-n <= q.Needed() {
		detail += " After the next failure of one, no leader can be elected."
	}
	return []Cause{{Kind: "kraft-controller", Impact: Unnoticed, Title: names + verb(n, " is", " are") + " offline",
		Details: []string{detail},
		Steps:   step("Start "+names, "if it runs, check its connection to the active controller", "")}}
}

// unaskedQuorum returns a clause for the headline if it is unknown whether all KRaft controllers run.
func (f *Facts) unaskedQuorum() string {
	if q := f.Cluster.Quorum; q == nil || q.Unknown == "" {
		return ""
	}
	return "the KRaft quorum could not be read"
}

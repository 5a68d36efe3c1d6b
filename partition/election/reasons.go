package election

import (
	"fmt"

	"baton/internal/phrase"
)

// This file tells operators why a partition has no leader.

func (q *question) whyAwaited() string {
	switch awaited := phrase.IDs(q.awaited); {
	case len(q.retried) > 0:
		return fmt.Sprintf("no log of %s could be measured yet", phrase.IDs(q.retried))
	case q.best == nil:
		return "no replica's log is known"
	case q.lossIsProven():
		return fmt.Sprintf("in-sync replicas have lost records, and %s may have them", awaited)
	case q.doubt && q.any(isMeasuredInSync):
		return fmt.Sprintf("the in-sync replicas may be on new disks, and %s may have their records", awaited)
	default:
		return awaited + " may come back with more records"
	}
}

func (q *question) whyOperator() string {
	damaged := q.Lacking
	if len(damaged) == 0 { // they are offline again
		damaged = q.ids(isInSync)
	}
	text := fmt.Sprintf("in-sync replica %s has lost records", phrase.IDs(damaged))
	if len(damaged) > 1 {
		text = fmt.Sprintf("the in-sync replicas %s have lost records", phrase.IDs(damaged))
	}
	if q.Committed != nil {
		text += fmt.Sprintf(" (offset %d was committed)", q.Committed.End)
	}
	if q.best.End > 0 {
		text += fmt.Sprintf("; replica %d has the most, up to offset %d, and may lack some too", q.best.ID, q.best.End)
	}
	switch missing := q.ids(isMissing); len(missing) {
	case 0:
		return text
	case 1:
		return fmt.Sprintf("%s; %d is offline or did not answer", text, missing[0])
	default:
		return fmt.Sprintf("%s; %s are offline or did not answer", text, phrase.IDs(missing))
	}
}

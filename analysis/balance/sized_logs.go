package balance

import (
	"cmp"
	"slices"
	"sort"
)

// sizedLog is a replica with its size.
type sizedLog struct {
	place
	size int64
}

// sizedLogs is the replicas that may leave a disk. After sort, the smallest is the first.
type sizedLogs []sizedLog

// sort puts the first partition last among logs of equal size, because logs are mostly taken from the end.
func (l sizedLogs) sort() {
	slices.SortFunc(l, func(a, b sizedLog) int { return cmp.Or(cmp.Compare(a.size, b.size), cmp.Compare(b.part, a.part)) })
}

// upTo returns how many logs have at most a size.
func (l sizedLogs) upTo(size int64) int {
	return sort.Search(len(l), func(i int) bool { return l[i].size > size })
}

// take removes the log with index i, and returns it.
func (l *sizedLogs) take(i int) sizedLog {
	taken := (*l)[i]
	*l = slices.Delete(*l, i, i+1)
	return taken
}

// nextToLeave returns the index of the log that leaves a disk which has some bytes too many. That is the smallest one that is enough, or
// else the largest. But a log of more than twice these bytes stays if the smaller ones are enough together.
func (l sizedLogs) nextToLeave(excess int64) int {
	enough := l.upTo(excess - 1)
	if enough == len(l) {
		return len(l) - 1
	}
	if l[enough].size/2 > excess {
		for _, smaller := range slices.Backward(l[:enough]) {
			if excess -= smaller.size; excess <= 0 {
				return enough - 1
			}
		}
	}
	return enough
}

package backups

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"
	"time"

	"baton/zkstore/backupdir"
)

// This file decides which backups stay. It needs only their descriptions, so a restart changes nothing. All lists are oldest first.

// retention has backup.interval.ms and backup.count.
type retention struct {
	interval time.Duration
	count    int
}

const day = 24 * time.Hour

// maxOldLosses is how many backups from before large losses stay for longer than until the end of the next day.
const maxOldLosses = 8

// obsolete returns the paths of the backups that can be deleted.
func (r retention) obsolete(all []backupdir.Candidate) (paths []string) {
	stays := r.regular(all)
	for _, l := range beforeLosses(all) {
		stays[l.Path] = true
	}
	covered := map[int]bool{}
	for _, c := range slices.Backward(all) {
		// The last intact backup of a series may have what no later one has. So may a file that cannot be opened now.
		if !stays[c.Path] && covered[c.Series] && !errors.As(c.Damage, new(*fs.PathError)) {
			paths = append(paths, c.Path)
		}
		covered[c.Series] = covered[c.Series] || c.Damage == nil
	}
	return paths
}

// regular returns the paths of the newest backup and of the first one of each interval, until these are count, and cover as much time as
// without changes.
func (r retention) regular(all []backupdir.Candidate) map[string]bool {
	stays := map[string]bool{}
	for i, c := range slices.Backward(all) {
		if i > 0 && i < len(all)-1 && all[i-1].Damage == nil && samePeriod(all[i-1], c, r.interval) {
			continue
		}
		stays[c.Path] = true
		if len(stays) >= r.count && int(all[len(all)-1].Saved.Sub(c.Saved)/r.interval) >= r.count-1 {
			break
		}
	}
	return stays
}

func samePeriod(a, b backupdir.Candidate, period time.Duration) bool {
	return a.Series == b.Series && a.Saved.Truncate(period).Equal(b.Saved.Truncate(period))
}

// loss is an intact backup after which topics were deleted.
type loss struct {
	backupdir.Candidate
	next, last backupdir.Candidate // of its series
}

func (l loss) deletedUntil(later backupdir.Candidate) int {
	return later.Head.Mark.TopicsDeletedSince(l.Head.Mark)
}

// isLargeUntil also holds if other topics have taken the place of the lost ones, as when clients create them again.
func (l loss) isLargeUntil(later backupdir.Candidate) bool {
	topics := l.Head.Mark.Topics
	return l.HasManyMoreThan(later) || backupdir.IsLargeLoss(topics, topics-l.deletedUntil(later))
}

// lossRanks each choose one backup of a day: the last one with the highest rank above 0. An accident looks like ordinary deletions at
// first, so the choice cannot wait for it. A fixed number of ranks bounds what a cluster keeps that deletes topics all day.
var lossRanks = []func(loss) int{
	// For a loss in portions: the backup before the day's first deletion, and the one with the most topics.
	func(l loss) int { return l.deletedUntil(l.last) },
	func(l loss) int { return l.Head.Mark.Topics },
	// For a loss at once: the backup before the largest one, and before the last one.
	func(l loss) int { return l.ifSudden(l.Head.Znodes - l.next.Head.Znodes) },
	func(l loss) int { return l.ifSudden(1) },
}

func (l loss) ifSudden(rank int) int {
	if l.isLargeUntil(l.next) {
		return rank
	}
	return 0
}

// beforeLosses returns the backups that stay because topics were deleted after them. Those of today and yesterday stay because the
// deletions may be the first portions of a large loss. Older ones stay if the loss is large, first those before the largest.
func beforeLosses(all []backupdir.Candidate) []loss {
	var recent, old []loss
	for rest := losses(all); len(rest) > 0; {
		n := 1
		for n < len(rest) && samePeriod(rest[0].Candidate, rest[n].Candidate, day) {
			n++
		}
		for _, l := range chooseOfDay(rest[:n]) {
			if all[len(all)-1].Saved.Sub(l.Saved.Truncate(day)) < 2*day {
				recent = append(recent, l)
			} else if l.isLargeUntil(l.last) {
				old = append(old, l)
			}
		}
		rest = rest[n:]
	}
	surplus := func(l loss) int { return max(0, l.Head.Mark.Topics-l.last.Head.Mark.Topics) }
	slices.SortStableFunc(old, func(a, b loss) int { return cmp.Compare(surplus(a), surplus(b)) })
	return append(old[max(0, len(old)-maxOldLosses):], recent...)
}

func losses(all []backupdir.Candidate) (out []loss) {
	var l loss
	for _, c := range slices.Backward(all) {
		if c.Damage != nil {
			continue
		}
		if l.Candidate, l.next = c, l.Candidate; l.last.Path == "" || l.last.Series != c.Series {
			l.last = c
		} else if l.deletedUntil(l.last) > 0 {
			out = append(out, l)
		}
	}
	slices.Reverse(out)
	return out
}

func chooseOfDay(all []loss) (chosen []loss) {
	best := map[int]bool{}
	for _, rank := range lossRanks {
		highest, at := 1, -1
		for i, l := range all {
			if rank(l) >= highest {
				highest, at = rank(l), i
			}
		}
		best[at] = true
	}
	for i, l := range all {
		if best[i] {
			chosen = append(chosen, l)
		}
	}
	return chosen
}

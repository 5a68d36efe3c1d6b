package dev

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"baton/controller/api"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// maxPrinted is the number of elections per chapter that are printed one by one. The default cluster has fewer.
const maxPrinted = 40

// elections prints and counts the elections that the Batons report.
type elections struct {
	out *Screen

	mu      sync.Mutex
	counts  map[partition.Strategy]int
	printed int
	rest    int
	unclean []partition.ID // their new leader was not in sync
	sumsUp  bool
	ended   bool
	pending []api.Note // not printed yet, if sumsUp
}

// sumUpAfter is how long elections are collected at the prompt. Those of one failure follow each other within it.
const sumUpAfter = 200 * time.Millisecond

// sumUp makes elections with the same reason share a line, so that they do not push the prompt off the screen.
func (e *elections) sumUp() (undo func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	before := e.sumsUp
	e.sumsUp = true
	return func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.sumsUp = before
	}
}

// end keeps the timer of the pending elections from printing after the demo's last line.
func (e *elections) end() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.ended = true
}

// printPending prints a line for each reason.
func (e *elections) printPending() {
	const named = 3
	e.mu.Lock()
	defer e.mu.Unlock()
	pending := e.pending
	if e.pending = nil; e.ended {
		return
	}
	var first []api.Note
	names := map[string][]string{}
	for _, n := range pending {
		why := reason(n)
		if names[why] == nil {
			first = append(first, n)
		}
		names[why] = append(names[why], n.Partition.String())
	}
	for _, n := range first {
		if all := names[reason(n)]; len(all) > 1 {
			e.out.Detail(colorOf(n), "%s: %s", phrase.Some(all, named, len(all)), reason(n))
		} else {
			e.print(n)
		}
	}
}

func newElections(out *Screen) *elections {
	return &elections{out: out, counts: map[partition.Strategy]int{}}
}

// uncleanOnes returns the partitions that had an unclean election.
func (e *elections) uncleanOnes() []partition.ID {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.unclean)
}

// note is node.Options.Notes.
func (e *elections) note(_ int32, n api.Note) {
	switch n.Kind {
	case api.NoteElection:
		e.election(n)
	case api.NoteAlarm, api.NoteBad:
		e.out.Detail(red, "%s: %s", n.Kind, n.Text)
	}
}

func (e *elections) election(n api.Note) {
	e.mu.Lock()
	e.counts[n.Strategy]++
	if n.To.Leader != isr.NoLeader && len(n.From.ISR) > 0 && !slices.Contains(n.From.ISR, n.To.Leader) {
		e.unclean = append(e.unclean, n.Partition)
	}
	show := false
	switch {
	case n.Strategy == partition.SecondEpoch: // it would repeat the line of its election
	case e.sumsUp:
		if e.pending = append(e.pending, n); len(e.pending) == 1 {
			time.AfterFunc(sumUpAfter, e.printPending)
		}
	case e.printed < maxPrinted:
		e.printed++
		show = true
	default:
		e.rest++
	}
	e.mu.Unlock()
	if show {
		e.print(n)
	}
}

func (e *elections) print(n api.Note) {
	leader := fmt.Sprintf("leader %d", n.To.Leader)
	if n.To.Leader == isr.NoLeader {
		leader = "no leader"
	}
	e.out.Detail(colorOf(n), "%v: %s, ISR %v, leader epoch %d: %s", n.Partition, leader, n.To.ISR, n.To.LeaderEpoch, reason(n))
}

func colorOf(n api.Note) paint {
	switch {
	case n.To.Leader == isr.NoLeader:
		return red
	case n.Strategy == partition.Shrink:
		return yellow
	}
	return green
}

// chapter ends a chapter and prints how many elections were not printed.
func (e *elections) chapter() {
	e.printPending()
	e.mu.Lock()
	rest := e.rest
	e.printed, e.rest = 0, 0
	e.mu.Unlock()
	if rest > 0 {
		e.out.Detail(plain, "and %d more", rest)
	}
}

// reason describes an election.
func reason(n api.Note) string {
	compared := n.Decision != nil && len(n.Decision.Measured) > 1
	if compared && len(n.From.ISR) > 1 && n.To.Leader != isr.NoLeader && n.Strategy != partition.Unclean {
		return fmt.Sprintf("the logs were compared, and broker %d leads, because no replica has a better one", n.To.Leader)
	}
	switch n.Strategy {
	case partition.Initial:
		return "new partition, the first online replica becomes leader"
	case partition.Shrink:
		return "ISR shrunk: offline replica removed, leader unchanged"
	case partition.OfflineElection:
		if n.From.Leader == isr.NoLeader {
			return "an in-sync replica is online again"
		}
		return fmt.Sprintf("leader %d is offline, the next in-sync replica becomes leader", n.From.Leader)
	case partition.ControlledShutdown:
		return fmt.Sprintf("controlled shutdown of leader %d", n.From.Leader)
	case partition.Leaderless:
		return fmt.Sprintf("no replica of the ISR %v is online, and the others may lack acknowledged records", n.From.ISR)
	case partition.PreferredElection:
		return "the preferred leader is in sync again"
	case partition.Reassign:
		if len(n.To.ISR) == len(n.From.ISR) {
			return "a reassignment has changed the replicas"
		}
		return "the reassignment is complete, and the old replicas leave the ISR"
	case partition.Drained:
		return fmt.Sprintf("leader %d is drained", n.From.Leader)
	case partition.LogsCompared:
		return "the logs were compared, and a replica outside the ISR has the best one"
	case partition.Unclean:
		return "unclean election, because no in-sync replica is online: records may be lost"
	}
	return string(n.Strategy)
}

// summary returns the number of elections, in total and by strategy.
func (e *elections) summary() (total int, text string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var parts []string
	for _, s := range slices.Sorted(maps.Keys(e.counts)) {
		total += e.counts[s]
		parts = append(parts, fmt.Sprintf("%d %s", e.counts[s], s))
	}
	if total == 0 {
		return 0, "none"
	}
	return total, strings.Join(parts, ", ")
}

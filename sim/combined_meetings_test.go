package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/sim/history"
)

// Two mechanisms meet in a seed if both are at work in the same second. That they are switched on is not enough.

// The mechanisms.
const (
	lostOldest      = iota // a replica lacks oldest records that another one has
	stalls                 // a broker is stalled
	operatorJobs           // a job of the operator has not ended
	automaticRepair        // a replica is due for it, or its job has not ended
	drains                 // a drained broker has a replica
	uncleanTopics          // a partition that allows unclean elections has no running in-sync replica
	failovers              // no Baton is active, or it has claimed the role in the last ten seconds
	mechanisms
)

var mechanismNames = [mechanisms]string{"lost oldest records", "stall", "job", "automatic repair", "drain", "unclean topic", "failover"}

// meetings counts the seeds in which each pair has met. The diagonal has those in which a mechanism was at work.
type meetings [mechanisms][mechanisms]int

func (m *meetings) note(active [mechanisms]bool) {
	for a := range mechanisms {
		for b := range mechanisms {
			if active[a] && active[b] {
				m[a][b] = 1
			}
		}
	}
}

func (m *meetings) add(other *meetings) {
	for a := range mechanisms {
		for b := range mechanisms {
			m[a][b] += other[a][b]
		}
	}
}

// missing returns the pairs that have never met.
func (m *meetings) missing() (pairs []string) {
	for a := range mechanisms {
		for b := range a {
			if m[a][b] == 0 {
				pairs = append(pairs, mechanismNames[b]+" and "+mechanismNames[a])
			}
		}
	}
	return pairs
}

// String returns the table in Markdown.
func (m *meetings) String() string {
	text := "| | " + strings.Join(mechanismNames[:], " | ") + " |\n|---|" + strings.Repeat("--:|", mechanisms) + "\n"
	for a, name := range mechanismNames {
		text += "| " + name + " |"
		for b := range a + 1 {
			text += fmt.Sprintf(" %d |", m[a][b])
		}
		text += strings.Repeat(" |", mechanisms-a-1) + "\n"
	}
	return text
}

func (w *watch) notePartition(active *[mechanisms]bool, p history.Partition) {
	if p.ID.Topic == jobTopic && p.Known && len(w.running(p.State.ISR)) == 0 {
		active[uncleanTopics] = true
	}
	for _, b := range p.Replicas {
		s := w.server(b)
		isDue := w.automatic && s.down.Load() && time.Since(time.Unix(0, s.changedAt.Load())) > brokerSession+repairDelay
		active[automaticRepair] = active[automaticRepair] || isDue
		active[drains] = active[drains] || s.drainedAt.Load() != 0
	}
}

func (w *watch) noteCluster(active *[mechanisms]bool) {
	active[stalls] = slices.ContainsFunc(w.servers, (*server).isStalled)
	active[failovers] = time.Since(w.claimedAt) < 10*time.Second
	switch j := w.history.Job(); {
	case j == nil || j.Ended():
	case len(j.Failures) > 0:
		active[automaticRepair] = true
	default:
		active[operatorJobs] = true
	}
}

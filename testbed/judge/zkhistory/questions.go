package zkhistory

import (
	"fmt"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

// answerTime is how long a Baton has at least to answer the question of a standby in /baton/witnesses.
const answerTime = 750 * time.Millisecond

// questions has the questions about a Baton that it has not answered in time, by that Baton and the one that asks, and by their numbers.
type questions map[[2]int32]map[int64]question

// question is when a standby has asked, and until when the missing answer allows a claim.
type question struct{ at, until time.Time }

// note follows questions and their answers. A late answer changes nothing, because it can come between the last read and the claim.
func (qs questions) note(c *simzk.Change) {
	var about, by int32
	var number int64
	now := time.Now()
	if _, err := fmt.Sscanf(c.Path, "/baton/witnesses/%d-%d-ask-%d", &about, &number, &by); err == nil {
		pair := [2]int32{about, by}
		if qs[pair] == nil {
			qs[pair] = map[int64]question{}
		}
		if c.Op == jute.OpCreate {
			qs[pair][number] = question{now, now.Add(time.Minute)}
		} else if now.Sub(qs[pair][number].at) < answerTime {
			delete(qs[pair], number) // it was withdrawn
		}
	} else if _, err := fmt.Sscanf(c.Path, "/baton/witnesses/%d-%d-silent-%d", &about, &number, &by); err == nil && about == by {
		for pair, asked := range qs {
			if pair[0] != about || c.Op != jute.OpCreate || now.Sub(asked[number].at) >= answerTime {
				continue
			}
			delete(asked, number)
			for earlier, q := range asked {
				if end := now.Add(decisionAge); end.Before(q.until) { // a claim that was decided before may still arrive
					asked[earlier] = question{q.at, end}
				}
			}
		}
	}
}

// isUnanswered reports whether a Baton has let a recent question of another one wait for too long.
func (qs questions) isUnanswered(about, by int32) bool {
	for _, q := range qs[[2]int32{about, by}] {
		if time.Since(q.at) >= answerTime && time.Now().Before(q.until) {
			return true
		}
	}
	return false
}

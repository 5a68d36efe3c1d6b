package history

import (
	"fmt"
	"time"

	"baton/jute"
	"baton/zkserver"
)

// answerTime is how long a Baton has at least to answer the question of a standby in /baton/witnesses.
const answerTime = 750 * time.Millisecond

// questions has the questions about a Baton that it has not answered in time, by that Baton and the one that asks.
type questions map[[2]int32]map[int64]time.Time

// note follows the creation of a question or of an answer.
func (qs questions) note(c *zkserver.Change) {
	var about, by int32
	var number int64
	if c.Op != jute.OpCreate {
		return
	}
	if _, err := fmt.Sscanf(c.Path, "/baton/witnesses/%d-%d-ask-%d", &about, &number, &by); err == nil {
		if qs[[2]int32{about, by}] == nil {
			qs[[2]int32{about, by}] = map[int64]time.Time{}
		}
		qs[[2]int32{about, by}][number] = time.Now()
	} else if _, err := fmt.Sscanf(c.Path, "/baton/witnesses/%d-%d-silent-%d", &about, &number, &by); err == nil && about == by {
		for pair, asked := range qs {
			if pair[0] == about && time.Since(asked[number]) < answerTime {
				delete(asked, number)
			}
		}
	}
}

// isUnanswered reports whether a Baton has let a recent question of another one wait for too long.
func (qs questions) isUnanswered(about, by int32) bool {
	for _, at := range qs[[2]int32{about, by}] {
		if age := time.Since(at); age >= answerTime && age < time.Minute {
			return true
		}
	}
	return false
}

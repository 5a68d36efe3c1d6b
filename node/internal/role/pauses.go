package role

import (
	"time"

	"baton/controller"
	"baton/epoch"
	"baton/internal/backoff"
	"baton/internal/waits"
	"baton/zkstore/znode"
)

// This file has all pauses that delay a claim or a move of the role.

const (
	// maxRaises is how many claims in a row raise the controller epoch without a back-off, in steps of 10, 100, … 10,000,000.
	maxRaises = 7
	// raisePause is between these claims.
	raisePause = 100 * time.Millisecond
	// stableTerm is how long a term has to last before earlier failures are forgotten.
	stableTerm = time.Minute
)

// freeRoleTime is how long a Baton that cannot work with the brokers leaves a free role to others. After that, any controller is better
// than none.
const freeRoleTime = waits.FreeRoleMS * time.Millisecond

// surveyAgain is the pause after a failed Survey.
const surveyAgain = time.Minute

var (
	// afterFailure has the pauses before a claim after failed terms or claims in a row.
	afterFailure = backoff.Doubling[time.Duration]{First: 500 * time.Millisecond, Max: 64 * time.Second}
	// afterMove has the pauses after moves of the role in a row: because of connections, or back from a broker.
	afterMove = backoff.Doubling[time.Duration]{First: waits.FirstMoveMS * time.Millisecond, Max: waits.LastMoveMS * time.Millisecond}
)

// failures delays claims after failed terms.
type failures struct {
	until time.Time // the earliest time of the next claim
	count int       // how many terms or claims have failed in a row
	// raises counts the claims in a row whose controller epoch was too low, up to maxRaises.
	raises int
	// floor is the controller epoch that the next claim has to exceed. Neither a stable term nor `takeover` resets it.
	floor      epoch.Controller
	why        string    // why the last term failed, "" if it did not
	nextSurvey time.Time // the earliest time of the next Survey
}

// failed delays the next claim. The delay doubles with each failure in a row.
func (b *failures) failed() {
	b.until = time.Now().Add(afterFailure.Pause(b.count))
	b.count++
}

// epochTooLow raises the floor after a term at epoch e whose controller epoch was too low. If only brokers know the higher epoch,
// the floor grows in larger and larger steps. Each of these terms has verified its fence.
func (b *failures) epochTooLow(e epoch.Controller, err error) {
	b.floor = max(b.floor, controller.Above(err))
	if b.raises >= maxRaises {
		b.failed()
		return
	}
	b.raises++
	if controller.Above(err) == 0 {
		step := epoch.Controller(1)
		for range b.raises {
			step *= 10
		}
		b.floor = min(e, epoch.MaxController-step) + step
	}
	b.until = time.Now().Add(raisePause)
}

// stable forgets failures after a term that has lasted.
func (b *failures) stable() { b.count, b.raises, b.why = 0, 0, "" }

// retry allows a claim at once, because an operator has run `takeover`. The floor stays.
func (b *failures) retry() { *b = failures{floor: b.floor} }

// above returns the epoch that the next claim has to exceed.
func (b *failures) above(v znode.RoleView) epoch.Controller {
	if v.Phase() == znode.RolledBack {
		if e := epoch.Controller(v.KRaft.ControllerEpoch); e <= epoch.MaxController {
			return max(b.floor, e)
		}
	}
	return b.floor
}

// roleMoves limits how often the role moves because of connections.
type roleMoves struct {
	count int       // how many moves there were in a row
	until time.Time // the earliest time of the next one
}

// movesForgotten is how long after the pause the next move counts as the first one again.
const movesForgotten = 10 * time.Minute

// next returns the state after another move.
func (m roleMoves) next(now time.Time) roleMoves {
	if now.Sub(m.until) > movesForgotten {
		m.count = 0
	}
	return movesAfter(m.count+1, now)
}

func movesAfter(count int, now time.Time) roleMoves {
	return roleMoves{count, now.Add(afterMove.Pause(count - 1))}
}

// After an operator's takeover, Batons take the role back from a broker until the operator hands it back. Each change of the controller
// costs the brokers work, and a Baton that crashes leaves them without one for a session time-out. So the pauses grow, and ZooKeeper keeps
// them over restarts.

// returnsForgotten is how long after the last return the next one counts as the first again.
const returnsForgotten = 2 * waits.LastMoveMS * time.Millisecond

// nextReturn returns when the role may be taken back next, and what to record if that is done now.
func nextReturn(r znode.Returns, now time.Time) (time.Time, znode.Returns) {
	if r.Count <= 0 || now.Sub(r.Last).Abs() > returnsForgotten {
		return now, znode.Returns{Count: 1, Last: now.UTC()}
	}
	return movesAfter(r.Count, r.Last).until, znode.Returns{Count: r.Count + 1, Last: now.UTC()}
}

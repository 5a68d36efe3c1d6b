package node

import (
	"time"

	"baton/controller"
	"baton/epoch"
	"baton/zkstore"
)

const (
	// maxRaises is how many claims in a row raise the controller epoch without a back-off, in steps of 10, 100, … 10,000,000.
	maxRaises = 7
	// raisePause is between these claims.
	raisePause = 100 * time.Millisecond
	// stableTerm is how long a term has to last before earlier failures are forgotten.
	stableTerm = time.Minute
)

// backOff delays claims after failed terms.
type backOff struct {
	until    time.Time // no claim before
	failures int       // in a row
	// raises counts the claims in a row whose controller epoch was too low, up to maxRaises.
	raises int
	// floor is the controller epoch that the next claim has to exceed. Neither a stable term nor `takeover` resets it.
	floor      epoch.Controller
	unable     string    // why the last term failed, "" if it did not
	nextSurvey time.Time // no check before whether this Baton could lead a cluster that a broker leads
}

// failed delays the next claim. The delay doubles with each failure in a row.
func (b *backOff) failed() {
	b.until = time.Now().Add(500 * time.Millisecond << min(b.failures, 7))
	b.failures++
}

// epochTooLow raises the floor after a term at epoch e whose controller epoch was too low. If only brokers know the higher epoch,
// the floor grows in larger and larger steps. Each of these terms has verified its fence.
func (b *backOff) epochTooLow(e epoch.Controller, err error) {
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
func (b *backOff) stable() { b.failures, b.raises, b.unable = 0, 0, "" }

// retry allows a claim at once, because an operator has run `takeover`. The floor stays.
func (b *backOff) retry() { *b = backOff{floor: b.floor} }

// above returns the epoch that the next claim has to exceed.
func (b *backOff) above(v zkstore.RoleView) epoch.Controller {
	if v.Phase() == zkstore.RolledBack {
		if e := epoch.Controller(v.KRaft.ControllerEpoch); e <= epoch.MaxController {
			return max(b.floor, e)
		}
	}
	return b.floor
}

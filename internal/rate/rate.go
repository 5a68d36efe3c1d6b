// Package rate limits how many actions happen in a second. It reads no clock, so the planner can use it.
package rate

// action is the credit that one action costs. With this unit, a millisecond earns as much credit as the rate allows actions in a second.
const action = 1000

// Limiter is a token bucket that saves up the actions of at most one second. MS is a time in milliseconds that never goes back.
type Limiter[MS ~int64] struct {
	credit int64
	at     MS // the time up to which credit has been earned
}

// New returns a limiter that allows a number of actions at once, and earns more from now on.
func New[MS ~int64](now MS, atOnce int) Limiter[MS] {
	return Limiter[MS]{credit: int64(atOnce) * action, at: now}
}

// Allows reports whether another action may happen now. The rate is an argument because an operator can change it at any time.
// A rate of 0 earns nothing.
func (l *Limiter[MS]) Allows(now MS, perSecond int) bool {
	l.credit = min(l.credit+int64(now-l.at)*int64(perSecond), int64(max(perSecond, 1))*action)
	l.at = now
	return l.credit >= action
}

// Take counts an action. If the limiter has not allowed it, later actions wait longer.
func (l *Limiter[MS]) Take() { l.credit -= action }

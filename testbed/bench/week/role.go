package main

import (
	"slices"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/history"
)

// interruption says that an incident has ended or stopped the process of a broker or a Baton.
type interruption struct {
	node         int
	at           time.Time // The terms that the node began before this time are interrupted.
	began, ended time.Time // of the step
}

// roleMove is a claim of the controller role after the first one.
type roleMove struct {
	at        time.Time
	from, to  int
	explained bool
}

// roleMoves finds the moves in the history of /controller. An incident explains a move if it has interrupted the term of the previous
// controller. If a broker gets the role in such a move, the incident also explains that a Baton takes it from there.
func roleMoves(changes []history.ControllerChange, interruptions []interruption) (moves []roleMove) {
	claims := slices.DeleteFunc(slices.Clone(changes), func(c history.ControllerChange) bool { return c.Op != history.Create })
	for i := 1; i < len(claims); i++ {
		previous, next := claims[i-1], claims[i]
		m := roleMove{at: next.Time, from: previous.BrokerID, to: next.BrokerID}
		interrupted := slices.ContainsFunc(interruptions, func(n interruption) bool {
			return n.node == m.from && previous.Time.Before(n.at) && !m.at.Before(n.began) && m.at.Before(n.ended)
		})
		returned := m.from < batonproc.FirstID && m.to >= batonproc.FirstID && len(moves) > 0 && moves[len(moves)-1].explained
		m.explained = interrupted || returned
		moves = append(moves, m)
	}
	return moves
}

// countRoleMoves reads ZooKeeper's transaction log, which also has the terms that were too short for a watch.
func (r *run) countRoleMoves() error {
	h, err := history.Read(r.cluster)
	if err != nil {
		return err
	}
	for _, m := range roleMoves(h.Controller(), r.interruptions) {
		step, ok := r.watch.at(m.at)
		if !ok {
			continue
		}
		r.watch.count(step, roleMoved, 1)
		if !m.explained {
			r.watch.count(step, roleUnexplained, 1)
			r.note("no incident explains the move of the role from %d to %d at %s, in step %q",
				m.from, m.to, m.at.Format(time.TimeOnly), step)
		}
	}
	return nil
}

// interrupted notes that the current incident ends or stops the process of a node, or has just done so.
func (r *run) interrupted(node int) {
	r.interrupting = append(r.interrupting, interruption{node: node, at: time.Now()})
}

// endInterruptions is called at the end of a step. Its interruptions explain no later move.
func (r *run) endInterruptions(began time.Time) {
	for _, n := range r.interrupting {
		n.began, n.ended = began, time.Now()
		r.interruptions = append(r.interruptions, n)
	}
	r.interrupting = nil
}

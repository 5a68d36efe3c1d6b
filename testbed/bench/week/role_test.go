package main

import (
	"slices"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/history"
)

// An incident explains the end of the term that it has interrupted, and no other move.
func TestRoleMoves(t *testing.T) {
	const a, b = batonproc.FirstID, batonproc.FirstID + 1
	at := func(second int) time.Time { return time.Unix(int64(second), 0) }
	for _, c := range []struct {
		name        string
		interrupted []int    // in second 12, by a step from second 10 to 20
		claims      [][2]int // the second, and the node
		explained   []bool
	}{
		{"nothing has happened", nil, [][2]int{{0, a}, {15, b}}, []bool{false}},
		{"the controller restarts", []int{a}, [][2]int{{0, a}, {15, b}}, []bool{true}},
		{"a broker restarts, and Baton gives up the role", []int{1}, [][2]int{{0, a}, {13, 2}, {15, b}}, []bool{false, false}},
		{"a broker is first after a power failure", []int{1, a, b}, [][2]int{{0, a}, {13, 1}, {15, b}}, []bool{true, true}},
		{"the role moves on after a power failure", []int{1, a, b}, [][2]int{{0, a}, {13, b}, {15, a}}, []bool{true, false}},
		{"brokers shut down one after the other", []int{1, 2, 3}, [][2]int{{0, 1}, {11, 2}, {15, 1}}, []bool{true, true}},
		{"the role moves before the incident", []int{a}, [][2]int{{0, a}, {5, b}}, []bool{false}},
		{"the role moves after the incident", []int{a}, [][2]int{{0, a}, {25, b}}, []bool{false}},
	} {
		var interruptions []interruption
		for _, node := range c.interrupted {
			interruptions = append(interruptions, interruption{node: node, at: at(12), began: at(10), ended: at(20)})
		}
		var changes []history.ControllerChange
		for _, claim := range c.claims {
			changes = append(changes, history.ControllerChange{Op: history.Delete, Time: at(claim[0]), BrokerID: -1},
				history.ControllerChange{Op: history.Create, Time: at(claim[0]), BrokerID: claim[1]})
		}
		var explained []bool
		for _, m := range roleMoves(changes, interruptions) {
			explained = append(explained, m.explained)
		}
		if !slices.Equal(explained, c.explained) {
			t.Errorf("%s: explained are %v, want %v", c.name, explained, c.explained)
		}
	}
}

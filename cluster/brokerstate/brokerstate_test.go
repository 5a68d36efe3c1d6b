package brokerstate

import "testing"

func TestEverySetOfStates(t *testing.T) {
	const down = Baton | Unreadable | Offline | ShuttingDown | Suspected
	for p, forbidden := range map[Purpose]State{
		Serve: Baton | Offline | Suspected, Work: down, BeTrusted: Suspected | Unresponsive, Lead: Drained, Receive: down &^ Suspected,
		Return: Forgotten, GetLeaders: down | Drained, GetRepairs: down, GetCopies: down | Drained, GetBalanced: down | Drained | BeingEmptied,
	} {
		for s := range BeingEmptied << 1 {
			if s.May(p) != (s&forbidden == 0) {
				t.Fatalf("states %b, purpose %b: %q", s, p, s.WhyNot(p))
			}
		}
	}
}

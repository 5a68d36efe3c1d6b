package coresim

import "testing"

// Each of these seeds has once found a fault that no usual seed meets.
func TestSeedsThatHaveFoundAFault(t *testing.T) {
	t.Parallel()
	for fault, r := range map[string]Result{
		"an order in doubt is never carried out":                        seeded(15248900).run(nil),
		"a leader that writes is not found below the raised epoch":      seeded(15235312).with((*sim).withRestore).run(nil),
		"a suspect that shuts down leads without a comparison":          seeded(15237905).with((*sim).withSuspicions).run(nil),
		"a restarted leader counts as running, because it has followed": runDraining(15235468, false),
		"the deletion of a recreated topic is forgotten":                runForgetting(15238775, false),
		"a marker that returns during its confirmation is forgotten":    seeded(276712295).with((*sim).withRestore).run(nil),
		"a broker is not awaited, because no restored ISR has it":       seeded(702707001).with((*sim).withRestore).run(nil),
		"a new epoch beside a suspect keeps an offline replica in sync": seeded(702711447).with((*sim).withSuspicions).run(nil),
		"a broker that is offline is asked about its process for ever":  seeded(15235303).withJobs().with((*sim).withMoves).run(nil),
		"a log stays that is dropped while its state is unreadable":     seeded(540650469).withJobs().with((*sim).withMoves).run(nil),
		"a first ISR hides the old log of a forgotten broker":           runForgetting(591646871, false),
		"a broker with an orphaned log is forgotten for the first time": runForgetting(591647882, false),
		"a log from after an unrecorded return is not on the record":    runForgetting(274418110, false),
		"a replaced leader without a connection is forgotten":           seeded(591648563).with((*sim).withSuspicions).run(nil),
		"a state overtakes the question whether a broker has restarted": seeded(12156702).with((*sim).withSuspicions).run(nil),
		"an election that was never written is a certain loss":          seeded(501810).run(nil),
		"the same, with a state that is unreadable at the claim":        seeded(501858).run(nil),
		"a high watermark from before an unclean election prevails":     seeded(600749).with((*sim).withUncleanRecoveries).run(nil),
		"a failover forgets which records an election has given up":     seeded(601347).with((*sim).withUncleanRecoveries).run(nil),
	} {
		if r.Fail != "" {
			t.Errorf("%s: seed %d: %s", fault, r.Seed, r.Fail)
		}
	}
}

// Baton does all that it can in these seeds, and a judge has once demanded more.
func TestSeedsThatHaveMisledAJudge(t *testing.T) {
	t.Parallel()
	for situation, r := range map[string]Result{
		"no log can be measured, so Kafka's choice leads":                  seeded(3482876).run(nil),
		"the best log loses records while its election is on its way":      seeded(276712468).with((*sim).withUsers).run(nil),
		"an old leader commits records with a follower that has lost them": seeded(276720599).run(nil),
		"Baton has not read yet that a failed disk is repaired":            seeded(285700276).run(nil),
		"a new topic meets a log that Kafka's controller has left":         seeded(879845572).withJobs().with((*sim).withGaps).run(nil),
		"a copy that was never in sync fails before it is measured":        seeded(12151630).withJobs().run(nil),
		"a late request recreates a deleted log":                           runDraining(274418514, false),
		"the old leader knows the next controller":                         runDraining(12153646, false),
	} {
		if r.Fail != "" {
			t.Errorf("%s: seed %d: %s", situation, r.Seed, r.Fail)
		}
	}
}

func seeded(n uint64) *sim { return newSim(n, Bugs{}, false) }

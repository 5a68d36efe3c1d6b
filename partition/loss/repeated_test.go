package loss

import (
	"testing"
	"time"
)

// After a lost reply of ZooKeeper, all updates of that write are applied again. This tries each short history of an election, and each
// part of it as that write.
func TestRepeatedWriteChangesNothing(t *testing.T) {
	results := func(broker int32) (all []Update) {
		for _, lost := range []int64{0, 3, 5} {
			all = append(all, intact(broker, lost), damaged(broker, lost))
		}
		return append(all, unmeasured(broker))
	}
	check := func(history ...Update) {
		t.Helper()
		for to := range len(history) + 1 {
			once := Record{}.With(history[:to]...)
			for from := range to {
				if twice := once.With(history[from:to]...); describe(twice) != describe(once) {
					t.Fatalf("%+v, with a write from update %d on: %q, and then %q", history[:to], from, describe(once), describe(twice))
				}
			}
		}
	}
	proven := elected(4, 1, 2).with(func(e *Elected) { e.Records, e.Election.Doubt = 3, true })
	for _, election := range []Elected{elected(4, 1, 2), unclean(4, 1, 2), proven} {
		for _, first := range results(1) {
			for _, second := range results(2) {
				check(election, first, second)
				check(election, found(4, 4, time.Time{}), first, second)
			}
		}
	}
}

// A repeated write does not make a loss certain again after a replica may have brought the records back.
func TestRepeatedWriteKeepsALossPossible(t *testing.T) {
	history := []Update{unclean(4, 1, 2), found(4, 4, time.Time{}), intact(1, 5), mayLead(2)}
	for from := range history {
		if got := (Record{}).With(history...).With(history[from:]...); len(got.List) != 1 || got.List[0].Records != 0 || got.List[0].Exact {
			t.Errorf("with a write from update %d on: %q", from, describe(got))
		}
	}
}

package balance

import (
	"slices"
	"testing"

	"baton/analysis/snapshot"
	"baton/testbed/kit/balancetest"
)

// fewReplicas has min.insync.replicas=2 for all topics. Broker 1 has the only replica of "clicks", and its disk is 92 % full.
func fewReplicas() *snapshot.Document {
	d := balancetest.WithRacks(tb, "", "", "", "").Add("clicks", 100*gb, 0, times(9, ids{1})...).
		Add("orders", 10*gb, 0, times(2, ids{1, 2})...).Snapshot()
	for i := range d.Topics {
		d.Topics[i].MinISR.Value = 2
	}
	return d
}

func copiesClicks(p *Proposal) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Topic == "clicks" && s.Bytes > 0 })
}

func TestCopiesStopWritesOnlyWithConsent(t *testing.T) {
	const why = "a copy stops writes with acks=all (1 replica, min.insync.replicas=2)"
	for name, o := range map[string]Options{
		"balance": {}, "empty-broker": {Empty: ids{1}}, "replication-factor": {Topics: []string{"clicks"}, Factor: 2},
		"repair": {Repair: true}, "reassign": {reviews: true},
	} {
		t.Run(name, func(t *testing.T) {
			made := func(d *snapshot.Document) *Proposal {
				if !o.reviews {
					return propose(t, d, o)
				}
				p, err := Review(d, []Target{{Topic: "clicks", Replicas: ids{2}}}, o, nil)
				if err != nil {
					t.Fatal(err)
				}
				return p
			}
			d := fewReplicas()
			p := made(d)
			wantText(t, p, why)
			wantText(t, p, "Lower min.insync.replicas of the topic to 1")
			if wantSameJob(t, name, d, o, p); copiesClicks(p) {
				t.Errorf("without consent: %+v", p.Steps)
			}

			unreadable, lowered, old := fewReplicas(), fewReplicas(), fewReplicas()
			unreadable.Topic("clicks").MinISR = snapshot.Setting[int32]{Value: 1, From: snapshot.Unknown}
			lowered.Topic("clicks").MinISR.Value, old.Static.StrictMinISR = 1, true
			if copiesClicks(made(unreadable)) || !copiesClicks(made(lowered)) || !copiesClicks(made(old)) {
				t.Error("want no copy with an unreadable setting, and one with a lower setting or a leader that rejects the writes anyway")
			}
			wantText(t, made(unreadable), "when the settings of the topic can be read")
			plan := made(lowered).Plan(lowered, o, name)
			_, err := plan.Check(d)
			wantError(t, err, false, "fewer replicas than min.insync.replicas")

			o.AcceptWriteStop = true
			p = made(d)
			wantText(t, p, why)
			if wantSameJob(t, name, d, o, p); copiesClicks(p) != (name != "balance") {
				t.Errorf("with consent: %+v", p.Steps)
			}
			for _, s := range p.Plan(d, o, name).Steps {
				if s.AcceptWriteStop != (s.Topic == "clicks") {
					t.Errorf("the consent of %+v is wrong", s)
				}
			}
		})
	}
}

func TestRepairOfAPartitionThatRejectsWritesNeedsNoConsent(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "").Add("orders", gb, 0, ids{1, 9}).Snapshot()
	d.Topics[0].MinISR.Value = 3
	wantSteps(t, propose(t, d, Options{Repair: true}), ids{1, 2})
}

package balance

import (
	"slices"
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/testbed/kit/balancetest"
)

// withLeftovers gives the cluster topic ids, and some brokers a leftover of each partition of which they have no replica.
func withLeftovers(d *snapshot.Document, brokers ...int32) *snapshot.Document {
	d.Static.ChecksTopicIDs = true
	for t, p := range d.AllPartitions() {
		t.ID = "AQAAAAAAAAAAAAAAAAAAAA"
		for _, id := range brokers {
			if dirs := d.Broker(id).LogDirs; !slices.Contains(p.Replicas, id) {
				p.Leftovers = append(p.Leftovers, snapshot.Leftover{Broker: id, Topic: t.Name, Partition: p.Number, Path: dirs[0].Path, Bytes: mb})
			}
		}
	}
	return d
}

func lostBroker9() *snapshot.Document {
	d := balancetest.WithRacks(tb, "", "", "").Add("orders", gb, 0, ids{1, 9}).Snapshot()
	d.Away = []snapshot.Away{{ID: 9}}
	return d
}

func TestReceiverWithALeftoverLogIsTheLastChoice(t *testing.T) {
	for old, other := range map[int32]int32{2: 3, 3: 2} {
		ofEarlierRelease := lostBroker9()
		ofEarlierRelease.Load.Leftovers = []snapshot.Leftover{{Broker: old, Topic: "orders", Bytes: gb}}
		for _, d := range []*snapshot.Document{ofEarlierRelease, withLeftovers(lostBroker9(), old)} {
			p := propose(t, d, Options{Repair: true})
			if wantSteps(t, p, ids{1, other}); strings.Contains(strings.Join(p.Notes, " "), "leftover") {
				t.Errorf("the notes are %q", p.Notes)
			}
			d.Drained = ids{other}
			wantSteps(t, propose(t, d, Options{Repair: true}), ids{1, old})
		}
	}
}

func TestProposalSaysWhatBecomesOfALeftover(t *testing.T) {
	const waits = "will wait for a leftover log to be deleted (orders-0 on broker 3), because "
	for want, change := range map[string]func(*snapshot.Document){
		"1 new replica will continue a leftover log (orders-0 on broker 3)": func(*snapshot.Document) {},

		waits + "the topic has no id":    func(d *snapshot.Document) { d.Topics[0].ID = "" },
		waits + "brokers do not reject":  func(d *snapshot.Document) { d.Static.ChecksTopicIDs = false },
		waits + "ZooKeeper may have":     func(d *snapshot.Document) { d.MayBeRestored = true },
		waits + "the log has another to": func(d *snapshot.Document) { reject(d, 3) },
	} {
		d := withLeftovers(balancetest.WithRacks(tb, "", "", "").Add("orders", gb, 0, ids{1, 2}).Snapshot(), 3)
		change(d)
		for _, o := range []Options{{Empty: ids{2}}, {Factor: 3, Topics: []string{"orders"}}} {
			wantText(t, propose(t, d, o), want)
		}
		p, err := Review(d, []Target{{Topic: "orders", Replicas: ids{1, 3}}}, Options{}, nil)
		if err != nil {
			t.Fatal(err)
		}
		wantText(t, p, want)
	}
}

func reject(d *snapshot.Document, broker int32) {
	p := &d.Topics[0].Partitions[0]
	p.FailedDirs, p.OtherTopicID = ids{broker}, ids{broker}
}

func TestRepairPrefersAnyReceiverToOneWhoseStepWouldWait(t *testing.T) {
	for rejects, other := range map[int32]int32{2: 3, 3: 2} {
		d := withLeftovers(lostBroker9(), 2, 3)
		reject(d, rejects)
		wantSteps(t, propose(t, d, Options{Repair: true, Doubted: func(id int32) (int64, bool) { return 600, id == other }}), ids{1, other})
	}
}

func TestBalanceContinuesLeftoversOnlyIfNothingElseHelps(t *testing.T) {
	cluster := balancetest.WithRacks(tb, "", "").Add("orders", 20*gb, 0, times(12, ids{1})...)
	d := withLeftovers(cluster.Snapshot(), 2)
	wantText(t, propose(t, d, Options{}), "will continue a leftover log")
	for i := range 8 {
		d.Topics[0].Partitions[i+2].Leftovers = nil
	}
	if p := propose(t, d, Options{}); p.Copies == 0 || strings.Contains(strings.Join(p.Notes, " "), "leftover") {
		t.Errorf("%d copies, and the notes %q", p.Copies, p.Notes)
	}
	d = withLeftovers(cluster.Snapshot(), 2)
	d.MayBeRestored = true
	wantSteps(t, propose(t, d, Options{}))
}

func TestFullDiskIsRelievedOntoALeftover(t *testing.T) {
	d := withLeftovers(balancetest.WithRacks(tb, "", "").Add("orders", 95*gb, 0, times(10, ids{1})...).Snapshot(), 2)
	wantText(t, propose(t, d, Options{Repair: true}), "will continue a leftover log")
	d.MayBeRestored = true
	wantSteps(t, propose(t, d, Options{Repair: true}))
}

package election

//tier:background The package has no goroutines and no clock.

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"

	"baton/isr"
)

const (
	shortWait Millis = 60_000
	longWait  Millis = 600_000
)

// outage returns a partition whose wait begins now. Its high watermark was 100.
func outage(replicas ...Replica) Partition {
	p := Partition{Replicas: replicas, Committed: &HighWatermark{End: 100}, Sampled: true, KafkasLeader: isr.NoLeader, MinISR: 1,
		Ends: Deadlines{ShortWait: shortWait, LongWait: longWait, CleanOnly: Never}}
	for _, r := range replicas {
		if r.InSync {
			p.ISR = append(p.ISR, r.ID)
		}
	}
	return p
}

func (p Partition) at(now Millis) Partition           { p.Now = now; return p }
func (p Partition) with(f func(*Partition)) Partition { f(&p); return p }

func measured(id int32, end int64) Replica {
	if end == 0 {
		return Replica{ReplicaLog: logOf(id, 0).inSync(), Status: Measured, Blank: true}
	}
	return Replica{ReplicaLog: logOf(id, end, 0, 0).inSync(), Status: Measured}
}

func unknown(id int32, s Status) Replica {
	return Replica{ReplicaLog: ReplicaLog{ID: id, InSync: true}, Status: s, MayHaveMore: true, Until: 5_000}
}

func (r Replica) outside() Replica             { r.InSync = false; return r }
func (r Replica) longOutside() Replica         { r.InSync, r.MayHaveMore = false, false; return r }
func (r Replica) running() Replica             { r.KeptRunning = true; return r }
func (r Replica) leading() Replica             { r.KeptRunning, r.Leads = true, true; return r }
func (r Replica) measuredAt(end int64) Replica { r.Had = new(logOf(r.ID, end, 0, 0).Log); return r }

// outcome describes a decision.
func outcome(d Decision) string {
	switch d.Action {
	case Elect:
		return fmt.Sprintf("%d leads %v, lacks %d, doubt %t, without %v", d.Elected, d.NextISR, d.Risk.Lacks, d.Risk.Doubt, d.Risk.Uncompared)
	case Wait:
		return fmt.Sprintf("awaits %v until %d, ISR %v, damaged %v, lost %t", d.Awaited, d.End, d.NextISR, d.NextDamaged, d.NextLostRecords)
	default:
		return ""
	}
}

func TestRules(t *testing.T) {
	unclean := func(p *Partition) { p.Ends.CleanOnly = 0 }
	restored := func(p *Partition) { p.Restored, p.MayBeRestored = true, true }
	working := measured(2, 100).outside().leading()
	used := map[string]bool{}
	for _, c := range []struct {
		p          Partition
		rule, want string
	}{
		{outage(measured(1, 90).running(), measured(2, 100).outside()),
			"elect the running replica", "1 leads [1], lacks 0, doubt false, without []"},
		{outage(measured(1, 100), working).with(restored), "elect the running replica", "2 leads [2], lacks 0, doubt false, without []"},
		{outage(measured(1, 90), working, unknown(3, Unmeasurable)).with(restored),
			"elect the running replica", "awaits [3] until 5000, ISR [], damaged [], lost false"},
		{outage(measured(1, 90), working, unknown(3, Offline)).with(restored),
			"elect the running replica", "awaits [3] until 60000, ISR [], damaged [], lost false"},
		{outage(measured(1, 90), working, unknown(3, Offline)).with(restored).at(shortWait),
			"elect the running replica", "2 leads [2], lacks 0, doubt false, without [3]"},
		{outage(measured(1, 90), working, unknown(3, Offline)).with(restored).with(unclean),
			"elect the running replica", "2 leads [2], lacks 0, doubt false, without [3]"},
		{outage(measured(1, 101).running(), measured(2, 100).leading(), measured(3, 100)),
			"elect the running replica", "2 leads [1 2], lacks 0, doubt false, without []"},
		{outage(measured(1, 100).running(), measured(2, 101).running(), unknown(3, Offline)),
			"elect the running replica", "2 leads [1 2], lacks 0, doubt false, without []"},
		{outage(measured(1, 100).leading(), unknown(2, BeingMeasured)),
			"elect the running replica", "1 leads [1], lacks 0, doubt false, without []"},
		{outage(measured(1, 100).running(), unknown(2, BeingMeasured).outside()),
			"elect the running replica", "1 leads [1], lacks 0, doubt false, without []"},
		{outage(measured(1, 100).running(), unknown(2, BeingMeasured)),
			"await the measurement", "awaits [2] until 5000, ISR [], damaged [], lost false"},
		{outage(unknown(1, BeingMeasured)).with(func(p *Partition) { p.HasLeader = true }), "take the leader away", ""},
		{outage(measured(1, 100), unknown(2, BeingMeasured)), "await the measurement", "awaits [2] until 5000, ISR [], damaged [], lost false"},
		{outage(measured(1, 80), measured(2, 100), measured(3, 100)), "elect the best log", "2 leads [2 3], lacks 0, doubt false, without []"},
		{outage(measured(1, 100), unknown(2, Offline)), "await the other logs", "awaits [2] until 60000, ISR [], damaged [], lost false"},
		{outage(measured(1, 100), unknown(2, Offline)).at(shortWait), "elect the best log", "1 leads [1], lacks 0, doubt false, without [2]"},
		{outage(measured(1, 100), unknown(2, Offline).longOutside()), "elect the best log", "1 leads [1], lacks 0, doubt false, without []"},
		{outage(measured(1, 100), unknown(2, Offline).longOutside()).with(func(p *Partition) { p.Sampled = false }),
			"elect the best log", "1 leads [1], lacks 0, doubt false, without [2]"},
		{outage(measured(1, 100), unknown(2, Offline).measuredAt(110)).at(shortWait),
			"await the other logs", "awaits [2] until 600000, ISR [], damaged [], lost false"},
		{outage(measured(1, 100), unknown(2, Offline)).with(func(p *Partition) { p.SettingsUnread = true }), "read the settings", ""},
		{outage(unknown(1, Unmeasurable), measured(2, 90).outside()).at(5_000).with(func(p *Partition) { p.KafkasLeader = 1 }),
			"elect as Kafka does", "1 leads [1], lacks 0, doubt false, without [2]"},
		{outage(measured(1, 80), unknown(2, Offline)).with(unclean), "elect uncleanly", "1 leads [1], lacks 20, doubt true, without [2]"},
		{outage(measured(1, 80), measured(2, 0), unknown(3, Offline)).at(shortWait),
			"await the other logs", "awaits [3] until 600000, ISR [1 3], damaged [1], lost false"},
		{outage(measured(1, 0), measured(2, 90).outside()), "await an operator", "awaits [] until 0, ISR [1], damaged [], lost true"},
		{outage(unknown(1, Offline), measured(2, 0).outside()).at(longWait).with(func(p *Partition) { p.LostRecords = true }),
			"await an operator", "awaits [] until 600000, ISR [], damaged [], lost false"},
		{outage(measured(1, 0), measured(2, 100).outside()).with(func(p *Partition) { p.MinISR = 2 }),
			"elect what is left", "2 leads [2], lacks 0, doubt false, without []"},
		{outage(measured(1, 80), measured(2, 90).outside()), "elect what is left", "2 leads [2], lacks 10, doubt true, without []"},
		{outage(unknown(1, WrittenOff), measured(2, 100).outside()), "elect what is left", "2 leads [2], lacks 0, doubt false, without [1]"},
	} {
		d := Decide(&c.p)
		if used[d.Rule] = true; d.Rule != c.rule || outcome(d) != c.want {
			t.Errorf("%+v:\n got %s: %s\nwant %s: %s", c.p, d.Rule, outcome(d), c.rule, c.want)
		}
	}
	if len(used) != len(inOrder) {
		t.Errorf("only these rules have decided a case: %v", used)
	}
}

func TestManualHasTheRulesInTheirOrder(t *testing.T) {
	page, err := os.ReadFile("../../docs/development/rules.md")
	if err != nil {
		t.Fatal(err)
	}
	var got, want []string
	for _, row := range regexp.MustCompile(`(?m)^\| (\d+\. [^|]+) \|`).FindAllSubmatch(page, -1) {
		got = append(got, string(row[1]))
	}
	for i, rule := range inOrder {
		want = append(want, fmt.Sprintf("%d. %s", i+1, rule.name))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the manual has the rules %q, want %q", got, want)
	}
}

func Decide(p *Partition) Decision { return new(Decider).Decide(p) }

package loss

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"baton/partition"
	"baton/partition/election"
)

// Update is a new loss, or better knowledge about one. After a lost reply of ZooKeeper, the same updates are applied again, which changes
// nothing.
type Update interface{ apply(*editor) }

// With returns the record after some updates.
func (r Record) With(updates ...Update) Record {
	ed := editor{Record: r, places: map[partition.ID][]int{}}
	ed.List, ed.Unlisted, ed.Restarts = nil, slices.Clone(r.Unlisted), slices.Clone(r.Restarts)
	for i := range ed.Restarts {
		ed.Restarts[i].Partitions = maps.Clone(ed.Restarts[i].Partitions)
	}
	for _, e := range r.List {
		ed.add(e)
	}
	for _, u := range updates {
		u.apply(&ed)
	}
	ed.List = slices.DeleteFunc(ed.List, func(e Entry) bool { return e.Exact && e.Records == 0 })
	return ed.Record
}

// editor is a record with an index.
type editor struct {
	Record
	places     map[partition.ID][]int // of each partition's entries, oldest first
	uncompared int                    // how many entries only await a comparison
	inOutage   []int                  // the places of the possible losses of outages
}

func (ed *editor) add(e Entry) {
	if e.onlyAwaitsComparison() {
		ed.uncompared++
	} else if e.isOutage() {
		ed.inOutage = append(ed.inOutage, len(ed.List))
	}
	ed.places[e.ID()], ed.List = append(ed.places[e.ID()], len(ed.List)), append(ed.List, e)
}

// newest returns the last entry of a partition that has a property, nil if there is none.
func (ed *editor) newest(id partition.ID, has func(*Entry) bool) *Entry {
	for _, i := range slices.Backward(ed.places[id]) {
		if has(&ed.List[i]) {
			return &ed.List[i]
		}
	}
	return nil
}

// same returns the entry of the same loss, nil if there is none.
func (ed *editor) same(e Entry) *Entry {
	return ed.newest(e.ID(), func(o *Entry) bool { return o.Election.is(e.Election) || o.When.Equal(e.When) && !o.isOutage() })
}

func (ed *editor) isUnlisted(broker int32) bool {
	return slices.ContainsFunc(ed.Unlisted, func(u Unlisted) bool { return u.Broker == broker })
}

// Proposed is an election whose state is about to be written. That write may fail, and once another controller has changed the state,
// nothing shows whether it has. So the records that the leader lacks are only a possible loss until Elected follows. No comparison can
// end that one, because the uncompared replicas may lack the same records.
type Proposed Entry

func (u Proposed) apply(ed *editor) {
	open := *u.Election
	if open.Proposed = true; u.Records > 0 {
		open.Doubt, open.Unmeasured = true, slices.Concat(open.Unmeasured, open.Uncompared)
	}
	u.Records, u.Range, u.Election = 0, Range{}, &open
	Elected(u).apply(ed)
}

// Elected is an election that has lost records, or may have. It replaces what Proposed has recorded, and does not depend on that.
type Elected Entry

func (u Elected) apply(ed *editor) {
	ed.olderDiskLeads(Entry(u))
	switch e, old := Entry(u), ed.same(Entry(u)); {
	case old != nil:
		if old.Records > e.Records && old.Election != nil && old.Election.Doubt { // later updates have made Records a lower bound
			open := *e.Election
			open.Doubt, e.Election = true, &open
		}
		old.grow(e.Records, e.Range)
		old.Exact, old.Unclean, old.Election = false, e.Unclean, e.Election
		old.Who, old.Why, old.Flushed = cmp.Or(e.Who, old.Who), cmp.Or(e.Why, old.Why), e.Flushed
	case !e.onlyAwaitsComparison() || ed.uncompared < MaxUncompared:
		ed.add(e)
	default:
		for _, b := range e.Election.Uncompared {
			if !ed.isUnlisted(b) {
				ed.Unlisted = append(ed.Unlisted, Unlisted{Broker: b, When: e.When})
			}
		}
	}
}

// Unmade is an election that was recorded, but not written: another state has replaced the one with its leader epoch.
type Unmade struct {
	ID          partition.ID
	LeaderEpoch int32
}

func (u Unmade) apply(ed *editor) {
	if e := ed.newest(u.ID, func(e *Entry) bool { return e.Election != nil && e.Election.LeaderEpoch == u.LeaderEpoch }); e != nil {
		e.Records, e.Exact = 0, true
	}
}

// Compared is the result for a replica that elections have passed over, from a leader epoch on.
type Compared struct {
	ID         partition.ID
	Broker     int32
	SinceEpoch int32
	When       time.Time
	// Measured: its log was compared with the leader's, which lacks Lost committed records of it, and Beyond others above all known high
	// watermarks. Intact: nothing shows that it has lost records itself.
	Measured, Intact bool
	Lost, Beyond     int64
	Range            Range // of Lost
	// MayBeForeign: the records of Beyond were committed, but maybe in a deleted topic of the same name.
	MayBeForeign bool
	// MayLead: it leads, or the partition needs another leader. It has not truncated its log, so it may bring back the lost records.
	MayLead bool
	// Known is how many lost records were known before. If an operator has confirmed these, only a larger loss is reported again.
	Known int64
}

func (u Compared) apply(ed *editor) {
	listed := false
	for _, i := range slices.Backward(ed.places[u.ID]) {
		e := &ed.List[i]
		if e.Election == nil || e.Election.LeaderEpoch < u.SinceEpoch {
			continue
		}
		// The records count once, for the last election. One that has lost records of a later era has other ones at the same offsets.
		own, isAbout := u, e.Range.Era <= election.Era(u.SinceEpoch)
		if listed || !isAbout {
			own.Lost, own.Beyond = 0, 0
		}
		if listed = listed || isAbout; slices.Contains(e.Election.Uncompared, u.Broker) || own.Lost+own.Beyond > e.Records {
			own.update(e)
		}
		if u.MayLead && slices.Contains(e.Election.Unmeasured, u.Broker) {
			e.Records, e.Range = 0, Range{}
		}
		if own.Lost > 0 && !e.Unclean {
			ed.provedLater(u.ID, e.When)
		}
	}
	e := Entry{Topic: u.ID.Topic, Partition: u.ID.Number, When: u.When, Election: &Election{LeaderEpoch: u.SinceEpoch, Doubt: true}}
	isSame := func(old *Entry) bool {
		return old.Election == nil && old.Records > 0 && old.Range.from(old.Records) == u.Range.from(u.Lost)
	}
	if sampled := ed.newest(u.ID, isSame); !listed && u.Range.End > 0 && sampled != nil { // a sample has shown that loss before
		sampled.Election = e.Election
		u.update(sampled)
	} else if !listed && (u.Lost > u.Known || u.MayBeForeign) {
		u.update(&e)
		ed.add(e)
	}
	for i := range ed.Unlisted {
		if o := &ed.Unlisted[i]; o.Broker == u.Broker && !listed && (!u.Measured || u.Beyond > 0) {
			o.Unmeasured = true
		}
	}
}

func (u Compared) update(e *Entry) {
	open, records := *e.Election, max(e.Records, u.Lost)
	beyond := u.Lost + u.Beyond - records
	open.Uncompared = slices.DeleteFunc(slices.Clone(open.Uncompared), func(b int32) bool { return b == u.Broker })
	if (!u.Measured || beyond > 0) && !slices.Contains(open.Unmeasured, u.Broker) {
		if open.Unmeasured = append(slices.Clone(open.Unmeasured), u.Broker); beyond > 0 {
			open.Ahead = append(slices.Clone(open.Ahead), Ahead{u.Broker, beyond})
		}
	}
	if u.Measured && beyond >= 0 {
		open.Doubt = (open.Doubt || u.Lost > e.Records) && !u.Intact
	}
	e.Election = &open
	e.grow(u.Lost, u.Range)
	e.Exact = len(open.Uncompared)+len(open.Unmeasured) == 0 && !open.Doubt
}

// AllCompared says that each log of a broker that elections have passed over has had its Compared.
type AllCompared struct{ Broker int32 }

func (u AllCompared) apply(ed *editor) {
	ed.Unlisted = slices.DeleteFunc(ed.Unlisted, func(o Unlisted) bool { return o.Broker == u.Broker && !o.Unmeasured })
}

// Found is a loss that a leader's log shows, with a lower bound of its size. It belongs to an entry of the same election, or else to one
// from after a time, because several Batons may find it.
type Found struct {
	Entry
	After time.Time // zero: no other Baton finds it
}

func (u Found) apply(ed *editor) {
	old := ed.same(u.Entry)
	if old == nil && !u.After.IsZero() {
		old = ed.newest(u.ID(), func(e *Entry) bool { return e.When.After(u.After) && !e.isOutage() })
	}
	if old == nil {
		ed.add(u.Entry)
		old = &ed.List[len(ed.List)-1]
	} else if u.Records <= old.Records && (u.Records > 0 || old.Exact) {
		return
	}
	old.grow(u.Records, u.Range)
	if old.Exact = false; old.Election != nil {
		open := *old.Election
		open.Doubt, old.Election = true, &open
	}
	if old.Records > 0 && !old.Unclean {
		ed.provedLater(u.ID(), old.When)
	}
}

// Overflow says that some updates were dropped.
type Overflow struct{}

func (Overflow) apply(ed *editor) { ed.Incomplete = true }

package kernel

import (
	"iter"

	"baton/partition"
)

// work is what one area has pending for one partition. Its zero value is empty.
type work interface{ Empty() bool }

// WorkTable has an area's work for the partitions that have some, or had some since the last tick. Most partitions of a cluster can wait
// in it for hours, so nothing that happens in each tick may iterate over it; see WorkIndex.
type WorkTable[W work] struct {
	byID map[partition.ID]*workEntry[W]
	used []*workEntry[W] // the entries that were handed out since the last tick; only they can have become empty
	last *workEntry[W]   // the entry of byID that was found last, or nil; a decision asks for it many times
	none W               // stands for the work of a partition that has none; always empty
}

type workEntry[W work] struct {
	work W
	id   partition.ID
	used bool
}

// WorkTables are the tables of all areas.
type WorkTables []interface {
	drop(partition.ID)
	dropEmpty()
	check(*Violations)
}

// NewWorkTable returns a table that is cleaned up with all others.
func NewWorkTable[W work](all *WorkTables) *WorkTable[W] {
	t := &WorkTable[W]{}
	*all = append(*all, t)
	return t
}

// DropPartition drops all work for a partition that no longer exists.
func (all WorkTables) DropPartition(id partition.ID) {
	for _, t := range all {
		t.drop(id)
	}
}

// Compact frees the memory of work that is done.
func (all WorkTables) Compact() {
	for _, t := range all {
		t.dropEmpty()
	}
}

func (all WorkTables) Verify(v *Violations) {
	for _, t := range all {
		t.check(v)
	}
}

// Of returns a partition's work, for reading or clearing fields.
func (t *WorkTable[W]) Of(id partition.ID) *W {
	if len(t.byID) == 0 { // nearly always, and each decision asks several tables
		return &t.none
	}
	return t.find(id)
}

func (t *WorkTable[W]) find(id partition.ID) *W {
	e := t.entry(id)
	if e == nil {
		return &t.none
	}
	return t.use(e)
}

func (t *WorkTable[W]) entry(id partition.ID) *workEntry[W] {
	if t.last == nil || t.last.id != id {
		t.last = t.byID[id]
	}
	return t.last
}

// Add returns a partition's work, for setting fields.
func (t *WorkTable[W]) Add(id partition.ID) *W {
	e := t.entry(id)
	if e == nil {
		if t.byID == nil {
			t.byID = map[partition.ID]*workEntry[W]{}
		}
		e = &workEntry[W]{id: id}
		t.byID[id] = e
	}
	return t.use(e)
}

func (t *WorkTable[W]) use(e *workEntry[W]) *W {
	if !e.used {
		e.used, t.used = true, append(t.used, e)
	}
	return &e.work
}

// All iterates over the table in any order. Some entries may be empty.
func (t *WorkTable[W]) All(yield func(partition.ID, *W) bool) {
	for id, e := range t.byID {
		if !yield(id, &e.work) {
			return
		}
	}
}

func (t *WorkTable[W]) drop(id partition.ID) {
	delete(t.byID, id)
	t.last = nil
}

// dropEmpty frees memory. A map that was large stays slow to iterate over, so it goes too.
func (t *WorkTable[W]) dropEmpty() {
	for _, e := range t.used {
		e.used = false
		if e.work.Empty() && t.byID[e.id] == e {
			delete(t.byID, e.id)
		}
	}
	t.used, t.last = nil, nil
	if len(t.byID) == 0 {
		t.byID = nil
	}
}

func (t *WorkTable[W]) check(v *Violations) {
	v.Require(t.none.Empty(), "work was set without adding it to its table")
	for _, e := range t.byID {
		v.Require(e.used || !e.work.Empty(), "work was cleared without getting it from its table")
	}
}

// WorkIndex has the partitions with one kind of work, so that an area finds them without looking at all others. The area adds a partition
// when it sets the field, and may clear the field without removing it. The zero value is empty.
type WorkIndex map[partition.ID]struct{}

func (x *WorkIndex) Add(id partition.ID) {
	if *x == nil {
		*x = WorkIndex{}
	}
	(*x)[id] = struct{}{}
}

// Each iterates in any order over the partitions of an index that still have its kind of work, and removes the others from it.
func (t *WorkTable[W]) Each(x *WorkIndex, has func(*W) bool) iter.Seq2[partition.ID, *W] {
	return func(yield func(partition.ID, *W) bool) {
		for id := range *x {
			if w := t.Of(id); !has(w) {
				delete(*x, id)
			} else if !yield(id, w) {
				return
			}
		}
		if len(*x) == 0 {
			*x = nil
		}
	}
}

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
	pages   map[partition.ID]*workPage[W] // by their first partitions
	used    []*workPage[W]                // the pages of which work was handed out since the last tick; only that can have become empty
	last    *workPage[W]                  // pages[lastKey], which may be nil
	lastKey partition.ID
	none    W // stands for the work of a partition that has none; always empty
}

// pageSize is a power of two, and the number of bits of workPage.used.
const pageSize = 16

// workPage has the work of consecutive partitions of a topic. A large change handles these one after the other, and asks for each many
// times, so one look-up serves all of that.
type workPage[W work] struct {
	work [pageSize]*W
	key  partition.ID
	used uint16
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

// Of returns a partition's work, for reading or clearing fields. Partitions without work share one empty value, so setting a field needs
// Add.
func (t *WorkTable[W]) Of(id partition.ID) *W {
	if len(t.pages) == 0 { // nearly always, and each decision asks several tables
		return &t.none
	}
	return t.find(id)
}

func (t *WorkTable[W]) find(id partition.ID) *W {
	page, i := t.locate(id)
	if page == nil || page.work[i] == nil {
		return &t.none
	}
	return t.use(page, i)
}

// locate returns a partition's page, nil if there is none, and its index there.
func (t *WorkTable[W]) locate(id partition.ID) (*workPage[W], int32) {
	i := id.Number & (pageSize - 1)
	if id.Number -= i; id != t.lastKey {
		t.last, t.lastKey = t.pages[id], id
	}
	return t.last, i
}

// Add returns a partition's work, for setting fields.
func (t *WorkTable[W]) Add(id partition.ID) *W {
	page, i := t.locate(id)
	if page == nil {
		if t.pages == nil {
			t.pages = map[partition.ID]*workPage[W]{}
		}
		page = &workPage[W]{key: t.lastKey}
		t.pages[page.key], t.last = page, page
	}
	if page.work[i] == nil {
		page.work[i] = new(W)
	}
	return t.use(page, i)
}

func (t *WorkTable[W]) use(page *workPage[W], i int32) *W {
	if page.used == 0 {
		t.used = append(t.used, page)
	}
	page.used |= 1 << i
	return page.work[i]
}

// All iterates over the table in any order. Some entries may be empty.
func (t *WorkTable[W]) All(yield func(partition.ID, *W) bool) {
	for id, page := range t.pages {
		for _, w := range &page.work {
			if w != nil && !yield(id, w) {
				return
			}
			id.Number++
		}
	}
}

func (t *WorkTable[W]) drop(id partition.ID) {
	if page, i := t.locate(id); page != nil {
		t.use(page, i) // the page may be empty now
		page.work[i] = nil
	}
}

// dropEmpty frees the work that has become empty, and the pages without work. It looks only at what was handed out since the last tick, so
// waiting partitions cost nothing. The cached page may be among the freed ones, and is looked up again. An empty map goes too, because one
// that was large stays slow to iterate over.
func (t *WorkTable[W]) dropEmpty() {
	for _, page := range t.used {
		for i, w := range &page.work {
			if w != nil && page.used&(1<<i) != 0 && (*w).Empty() {
				page.work[i] = nil
			}
		}
		if page.used = 0; page.work == [pageSize]*W{} {
			delete(t.pages, page.key)
		}
	}
	t.used, t.lastKey = nil, partition.ID{}
	t.last = t.pages[t.lastKey]
	if len(t.pages) == 0 {
		t.pages = nil
	}
}

func (t *WorkTable[W]) check(v *Violations) {
	v.Require(t.none.Empty(), "work was set without adding it to its table")
	for _, page := range t.pages {
		for i, w := range &page.work {
			v.Require(w == nil || page.used&(1<<i) != 0 || !(*w).Empty(), "work was cleared without getting it from its table")
		}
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

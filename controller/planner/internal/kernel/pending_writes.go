package kernel

import (
	"cmp"
	"slices"

	"baton/controller/api"
)

// PendingWrite is a write without a result. One that changes the image has change or topic.
type PendingWrite struct {
	Change *Change
	Topic  *api.SetTopic
	Then   func(api.Result) // called with the result; nil if change is set
}

// PendingWrites are the writes without a result, by Seq. Results come in batches of consecutive writes, so a sorted list is faster than a
// map.
type PendingWrites struct {
	list  []numberedWrite // sorted by seq; at most half of them are done
	done  int
	guess int // the index after the last one that was taken
}

type numberedWrite struct {
	seq  uint64
	done bool
	PendingWrite
}

// add adds a write whose Seq is higher than all earlier ones.
func (ws *PendingWrites) add(seq uint64, w PendingWrite) {
	ws.list = append(ws.list, numberedWrite{seq: seq, PendingWrite: w})
}

func (ws *PendingWrites) index(seq uint64) (i int, found bool) {
	i = ws.guess
	if i < len(ws.list) && ws.list[i].seq == seq {
		return i, !ws.list[i].done
	}
	i, found = slices.BinarySearchFunc(ws.list, seq, func(w numberedWrite, seq uint64) int { return cmp.Compare(w.seq, seq) })
	return i, found && !ws.list[i].done
}

func (ws *PendingWrites) get(seq uint64) (w PendingWrite, found bool) {
	i, found := ws.index(seq)
	if found {
		w = ws.list[i].PendingWrite
	}
	return w, found
}

// Take returns the write with a Seq, and removes it. The entry is only marked, and the list is compacted when more than half of it is done,
// so that a large change takes linear time.
func (ws *PendingWrites) Take(seq uint64) (w PendingWrite, found bool) {
	i, found := ws.index(seq)
	if !found {
		return w, false
	}
	w, ws.list[i] = ws.list[i].PendingWrite, numberedWrite{seq: seq, done: true}
	ws.done, ws.guess = ws.done+1, i+1
	switch {
	case ws.done == len(ws.list):
		*ws = PendingWrites{} // frees the memory of a large change
	case 2*ws.done > len(ws.list):
		ws.list, ws.done = slices.DeleteFunc(ws.list, func(w numberedWrite) bool { return w.done }), 0
	}
	return w, true
}

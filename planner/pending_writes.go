package planner

import (
	"cmp"
	"slices"
)

// pendingWrite is a write without a result. One that changes the image has change or topic.
type pendingWrite struct {
	change *change
	topic  *SetTopic
	then   func(Result) // called with the result; nil if change is set
}

// pendingWrites are the writes without a result, by Seq. Results come in batches of consecutive writes, so a sorted list is faster than a map.
type pendingWrites struct {
	list  []numberedWrite // sorted by seq; at most half of them are done
	done  int
	guess int // the index after the last one that was taken
}

type numberedWrite struct {
	seq  uint64
	done bool
	pendingWrite
}

// add adds a write whose Seq is higher than all earlier ones.
func (ws *pendingWrites) add(seq uint64, w pendingWrite) {
	ws.list = append(ws.list, numberedWrite{seq: seq, pendingWrite: w})
}

func (ws *pendingWrites) index(seq uint64) (i int, found bool) {
	i = ws.guess
	if i < len(ws.list) && ws.list[i].seq == seq {
		return i, !ws.list[i].done
	}
	i, found = slices.BinarySearchFunc(ws.list, seq, func(w numberedWrite, seq uint64) int { return cmp.Compare(w.seq, seq) })
	return i, found && !ws.list[i].done
}

func (ws *pendingWrites) get(seq uint64) (w pendingWrite, found bool) {
	i, found := ws.index(seq)
	if found {
		w = ws.list[i].pendingWrite
	}
	return w, found
}

// take is get, and removes the write.
func (ws *pendingWrites) take(seq uint64) (w pendingWrite, found bool) {
	i, found := ws.index(seq)
	if !found {
		return w, false
	}
	w, ws.list[i] = ws.list[i].pendingWrite, numberedWrite{seq: seq, done: true}
	ws.done, ws.guess = ws.done+1, i+1
	switch {
	case ws.done == len(ws.list):
		*ws = pendingWrites{} // frees the memory of a large change
	case 2*ws.done > len(ws.list):
		ws.list, ws.done = slices.DeleteFunc(ws.list, func(w numberedWrite) bool { return w.done }), 0
	}
	return w, true
}

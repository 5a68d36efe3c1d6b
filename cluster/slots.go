package cluster

import (
	"iter"
	"math/bits"
	"slices"
)

// Slots is a set of partitions, stored as a bitset with one bit for each slot. A set of all partitions of a large
// cluster takes some kilobytes, and operations on two sets handle 64 partitions at a time. The zero value is an empty
// set. A copy shares the bits; see Clone.
type Slots struct {
	words []uint64
	used  []uint64 // a bitset of the words that are not 0
	n     int
}

// Len returns how many slots are in the set.
func (s *Slots) Len() int { return s.n }

// Has reports whether a slot is in the set.
func (s *Slots) Has(slot int32) bool {
	w := int(slot >> 6)
	return w < len(s.words) && s.words[w]&(1<<(slot&63)) != 0
}

// Add adds a slot to the set.
func (s *Slots) Add(slot int32) {
	w := int(slot >> 6)
	if w >= len(s.words) {
		s.grow(w + 1)
	}
	if bit := uint64(1) << (slot & 63); s.words[w]&bit == 0 {
		s.words[w] |= bit
		s.used[w>>6] |= 1 << (w & 63)
		s.n++
	}
}

// Remove removes a slot from the set.
func (s *Slots) Remove(slot int32) {
	if s.Has(slot) {
		s.set(int(slot>>6), s.words[slot>>6]&^(1<<(slot&63)))
	}
}

// AddAll adds all slots of o (union).
func (s *Slots) AddAll(o *Slots) {
	s.grow(len(o.words))
	for w := range o.usedWords() {
		if more := o.words[w] &^ s.words[w]; more != 0 {
			s.words[w] |= more
			s.n += bits.OnesCount64(more)
		}
	}
	for u, used := range o.used {
		s.used[u] |= used
	}
}

// RemoveAll removes all slots of o (difference).
func (s *Slots) RemoveAll(o *Slots) {
	for w := range s.wordsUsedByBoth(o) {
		s.set(w, s.words[w]&^o.words[w])
	}
}

// RetainAll removes all slots that are not in o (intersection).
func (s *Slots) RetainAll(o *Slots) { s.RetainEither(o, o) }

// RetainEither removes all slots that are in neither of two sets. Their size does not matter for the time.
func (s *Slots) RetainEither(a, b *Slots) {
	for w := range s.usedWords() {
		if kept := a.word(w) | b.word(w); s.words[w]&^kept != 0 {
			s.set(w, s.words[w]&kept)
		}
	}
}

func (s *Slots) word(w int) uint64 {
	if w < len(s.words) {
		return s.words[w]
	}
	return 0
}

// Intersects reports whether the sets have a slot in common.
func (s *Slots) Intersects(o *Slots) bool {
	for w := range s.wordsUsedByBoth(o) {
		if s.words[w]&o.words[w] != 0 {
			return true
		}
	}
	return false
}

// SubsetOf reports whether all slots are also in o.
func (s *Slots) SubsetOf(o *Slots) bool {
	for w := range s.usedWords() {
		if w >= len(o.words) || s.words[w]&^o.words[w] != 0 {
			return false
		}
	}
	return true
}

// Equal reports whether both sets have the same slots.
func (s *Slots) Equal(o *Slots) bool {
	if s.n != o.n {
		return false
	}
	for w := range s.usedWords() {
		if w >= len(o.words) || s.words[w] != o.words[w] {
			return false
		}
	}
	return true
}

// Clear removes all slots.
func (s *Slots) Clear() {
	for w := range s.usedWords() {
		s.set(w, 0)
	}
}

// Copy replaces the slots of the set with those of o.
func (s *Slots) Copy(o *Slots) {
	s.words, s.used, s.n = append(s.words[:0], o.words...), append(s.used[:0], o.used...), o.n
}

// Clone returns an independent copy.
func (s *Slots) Clone() Slots {
	if s.n == 0 {
		return Slots{}
	}
	return Slots{words: slices.Clone(s.words), used: slices.Clone(s.used), n: s.n}
}

// All iterates over the slots in ascending order. The set may be changed during the iteration; a slot that is added
// after the current one may or may not be visited.
func (s *Slots) All() iter.Seq[int32] { return s.AllExcept(&Slots{}) }

// List returns the slots in ascending order.
func (s *Slots) List() []int32 {
	out := make([]int32, 0, s.n)
	for slot := range s.All() {
		out = append(out, slot)
	}
	return out
}

// AllExcept iterates over the slots that are not in o, in ascending order. Slots in both sets are skipped 64 at a
// time.
func (s *Slots) AllExcept(o *Slots) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		for w := range s.usedWords() {
			rest := s.words[w]
			if w < len(o.words) {
				rest &^= o.words[w]
			}
			for ; rest != 0; rest &= rest - 1 {
				if !yield(int32(w<<6 + bits.TrailingZeros64(rest))) {
					return
				}
			}
		}
	}
}

// first returns the lowest slot. The set must not be empty.
func (s *Slots) first() int32 {
	u := slices.IndexFunc(s.used, func(word uint64) bool { return word != 0 })
	w := u<<6 + bits.TrailingZeros64(s.used[u])
	return int32(w<<6 + bits.TrailingZeros64(s.words[w]))
}

// usedWords iterates over the indexes of the words that are not 0.
func (s *Slots) usedWords() iter.Seq[int] { return s.wordsUsedByBoth(s) }

// wordsUsedByBoth iterates over the indexes of the words in which both sets have slots.
func (s *Slots) wordsUsedByBoth(o *Slots) iter.Seq[int] {
	return func(yield func(int) bool) {
		for u := range min(len(s.used), len(o.used)) {
			for rest := s.used[u] & o.used[u]; rest != 0; rest &= rest - 1 {
				if !yield(u<<6 + bits.TrailingZeros64(rest)) {
					return
				}
			}
		}
	}
}

func (s *Slots) set(w int, word uint64) {
	s.n += bits.OnesCount64(word) - bits.OnesCount64(s.words[w])
	s.words[w] = word
	if word == 0 {
		s.used[w>>6] &^= 1 << (w & 63)
	} else {
		s.used[w>>6] |= 1 << (w & 63)
	}
}

func (s *Slots) grow(words int) {
	if n := words - len(s.words); n > 0 {
		s.words = append(s.words, make([]uint64, n)...)
		s.used = append(s.used, make([]uint64, (words+63)>>6-len(s.used))...)
	}
}

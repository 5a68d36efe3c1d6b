// Package disk is the one model of a broker's disks: which log directories share one, how much room it has, and which one gets a new
// replica. The load, proposals, jobs and the verdict all use it.
//
// The package belongs to the core: it does no I/O, and counts in integers.
package disk

// How full a disk may be, in percent.
const (
	CopyLimit  = 85 // with a new copy, and with the rest of those that run
	NearlyFull = 90 // operators are warned, and running copies are taken back
)

// unlimited is the room of a disk whose size is unknown. Sizes can be added to it without an overflow.
const unlimited = 1 << 61

// Space is how full a disk is.
type Space struct {
	Total  int64 // 0 if it is unknown; then everything fits
	Used   int64
	Failed bool // nothing fits
}

// With returns the space with more bytes in use.
func (s Space) With(bytes int64) Space {
	s.Used += bytes
	return s
}

func (s Space) part(percent int64) int64 { return s.Total/100*percent + s.Total%100*percent/100 }

// Room returns how many more bytes may be copied to the disk. It is negative if the disk is too full already, or has failed.
func (s Space) Room() int64 {
	switch {
	case s.Failed:
		return -unlimited
	case s.Total == 0:
		return unlimited - s.Used
	}
	return s.part(CopyLimit) - s.Used
}

// OverLimit reports whether the disk is fuller than a copy may make it.
func (s Space) OverLimit() bool { return s.Total > 0 && s.Room() < 0 }

// IsNearlyFull reports whether the disk has reached NearlyFull.
func (s Space) IsNearlyFull() bool { return s.Total > 0 && s.Used >= s.part(NearlyFull) }

// Percent returns how full the disk is, rounded. It is 0 if the size is unknown.
func (s Space) Percent() int64 { return (s.perMille() + 5) / 10 }

func (s Space) perMille() int64 {
	switch {
	case s.Total == 0 || s.Used < 0:
		return 0
	case s.Used < unlimited/1000:
		return s.Used * 1000 / s.Total
	}
	return s.Used / max(s.Total/1000, 1)
}

// Rank orders the disks of a broker for a new replica. It goes to the lowest: the disk that is least full with it, among those with room.
func (s Space) Rank(size int64) int64 {
	if size > s.Room() {
		return unlimited
	}
	return s.With(size).perMille()
}

package balance

import (
	"math/bits"

	"baton/internal/units"
)

// load is one of the five things that are balanced.
type load int

const (
	// These loads depend on where replicas are.
	diskLoad load = iota
	inLoad
	replicaLoad
	// These loads depend on which replicas lead.
	leaderInLoad
	leaderLoad
	loadCount
)

var (
	replicaLoads = []load{diskLoad, inLoad, replicaLoad}
	leaderLoads  = []load{leaderInLoad, leaderLoad}
	allLoads     = []load{diskLoad, inLoad, replicaLoad, leaderInLoad, leaderLoad}
)

// amounts has a number for each load.
type amounts [loadCount]int64

const (
	// whole is a broker's fair share as a fixed-point number. Costs, gains and prices have this unit.
	wholeBits       = 30
	whole     int64 = 1 << wholeBits
	percent         = whole / 100
	// piece is what one replica or one leader adds to a count. It is large, because a share is seldom a whole number.
	piece int64 = 1 << 20

	// startDistance is how far a load has to be outside of its band before anything changes. Otherwise a cluster that was brought to the
	// edge of the band would get a new proposal every day.
	startDistance = 5 * percent
	// leastGain is what all copies together, or all changes of leaders, have to gain. It does the same for clusters in which some load
	// stays outside for good.
	leastGain = 3 * percent
)

// floors are the differences from the share that never matter, so that an idle cluster does not change for a few bytes.
var floors = amounts{diskLoad: 10 * units.MB, inLoad: units.KB, leaderInLoad: units.KB}

// band is the range in which a load of a broker costs nothing. In the zero band, every load costs nothing.
type band struct {
	share, low, high int64
	scale            scale
	entry            int64 // see setEntries
}

// newBand returns the band of 10 % around a share.
func newBand(l load, share int64) band {
	width := max(share/10, floors[l])
	b := band{share: share, low: share - width, high: share + width, scale: newScale(max(share, 10*floors[l]))}
	if l == replicaLoad || l == leaderLoad {
		const rounding = 8 // of the share
		down := func(n int64) int64 { return (n + rounding) / piece * piece }
		up := func(n int64) int64 { return (n - rounding + piece - 1) / piece * piece }
		b.low, b.high = min(up(b.low), down(share)), max(down(b.high), up(share)) // the whole numbers next to the share are inside
	}
	return b
}

// setEntries sets what each load costs as soon as it is outside of its band, so that the search brings it all the way in if that takes
// little. Leaders change without copies, so that is worth more. With many replicas, an entry has to be smaller than the gain of one move,
// or no move would pass the edge of one band on the way into another.
func (b *broker) setEntries() {
	for _, l := range replicaLoads {
		b.bands[l].entry = min(2*percent, b.bands[replicaLoad].scale.of(piece/2))
	}
	for _, l := range leaderLoads {
		b.bands[l].entry = min(10*percent, b.bands[leaderLoad].scale.of(3*piece/4))
	}
}

// distance returns how far an amount is outside of the band, as a part of the share.
func (b *band) distance(amount int64) int64 {
	switch {
	case amount > b.high:
		return b.scale.of(amount - b.high)
	case amount < b.low:
		return b.scale.of(b.low - amount)
	}
	return 0
}

// cost returns the entry, the distance, and four times its square, so that the worst broker is relieved first.
func (b *band) cost(amount int64) int64 {
	d := b.distance(amount)
	if d == 0 {
		return 0
	}
	return b.entry + d + 4*square(d)
}

// deviation returns how far an amount is above the share, or below it if it is negative, as a part of the share.
func (b *band) deviation(amount int64) int64 { return b.scale.signed(amount - b.share) }

// scale turns amounts into parts of a share by a multiplication, which is faster than a division.
type scale uint64

const scaleBits = 33

func newScale(share int64) scale { return scale(1 << (wholeBits + scaleBits) / uint64(max(share, 1))) }

// of returns amount/share. It is limited to a million shares, so that sums do not overflow.
func (s scale) of(amount int64) int64 {
	const limitBits = wholeBits + 20
	hi, lo := bits.Mul64(uint64(amount), uint64(s))
	if hi >= 1<<(limitBits+scaleBits-64) {
		return 1 << limitBits
	}
	return int64(hi<<(64-scaleBits) | lo>>scaleBits)
}

// signed is of for an amount that may be negative.
func (s scale) signed(amount int64) int64 {
	if amount < 0 {
		return -s.of(-amount)
	}
	return s.of(amount)
}

// square returns the square of a fixed-point number. It stops growing at a thousand shares, so that sums do not overflow.
func square(x int64) int64 {
	u := uint64(min(max(x, -x), 1000*whole))
	hi, lo := bits.Mul64(u, u)
	return int64(hi<<(64-wholeBits) | lo>>wholeBits)
}

// most is the result of a calculation that would overflow. Two such results can be added.
const most int64 = 1 << 61

// mulDiv returns a*b/c for numbers that are not negative, or most if that is less.
func mulDiv(a, b, c int64) int64 {
	hi, lo := bits.Mul64(uint64(a), uint64(b))
	if hi >= uint64(c) {
		return most
	}
	q, _ := bits.Div64(hi, lo, uint64(c))
	return int64(min(q, uint64(most)))
}

// replicaCost returns the cost of the loads that depend on replicas, if the broker had so much more.
func (b *broker) replicaCost(size, in, count int64) int64 {
	return b.bands[diskLoad].cost(b.load[diskLoad]+size) + b.bands[inLoad].cost(b.load[inLoad]+in) +
		b.bands[replicaLoad].cost(b.load[replicaLoad]+count)
}

// leaderCost returns the cost of the loads that depend on leaders, if the broker had so much more.
func (b *broker) leaderCost(in, count int64) int64 {
	return b.bands[leaderInLoad].cost(b.load[leaderInLoad]+in) + b.bands[leaderLoad].cost(b.load[leaderLoad]+count)
}

// distance returns how far one of the broker's loads is outside of its band.
func (b *broker) distance(l load) int64 { return b.bands[l].distance(b.load[l]) }

// unevenness returns the cost of some loads of all brokers without the entries, which a load near the edge of a band pays by chance.
func (m *model) unevenness(loads []load) (sum int64) {
	for _, b := range m.members {
		for _, l := range loads {
			sum = min(sum+max(b.bands[l].cost(b.load[l])-b.bands[l].entry, 0), most)
		}
	}
	return sum
}

// outside returns how many of some loads of all brokers are further than a distance outside of their band.
func (m *model) outside(loads []load, distance int64) (n int) {
	for _, b := range m.members {
		for _, l := range loads {
			if b.distance(l) > distance {
				n++
			}
		}
	}
	return n
}

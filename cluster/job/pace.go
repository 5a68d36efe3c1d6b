package job

const (
	// SmallReplica is the size below which a copy gets no throttle. With one, it would wait for seconds behind the large ones.
	SmallReplica = 10_000_000
	// spareRate is what the copies to a broker get at least besides their traffic, in bytes a second.
	spareRate = 1_000_000
	// rateUnit rounds the lowest rate, so that not each new measurement of the traffic changes a broker's configuration.
	rateUnit = 100_000
)

// LowestRate returns the rate at which the copies to a broker still end, even if no Baton is left to raise it. traffic is that of their
// partitions.
func LowestRate(traffic int64) int64 { return spareRate + (traffic*3/2+rateUnit-1)/rateUnit*rateUnit }

// Pace is how much of its rate a job allows itself.
type Pace struct {
	Rate     int64 // the operator's limit
	Halvings int
	Waits    bool
}

// RateFor returns the rate of a receiver whose running copies have some traffic.
func (p Pace) RateFor(traffic int64) int64 {
	rate := p.Rate >> p.Halvings
	if p.Waits {
		rate = 0
	}
	return min(p.Rate, max(rate, LowestRate(traffic)))
}

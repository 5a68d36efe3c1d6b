package verdict

import (
	"fmt"
	"time"

	"baton/analysis/explain"
)

const brokerSlow = "broker-slow"

// slowBrokers names the slow brokers that have no worse cause. A drain would not help, because the broker would still follow.
func (s *scan) slowBrokers() (out []Cause) {
	for _, b := range s.f.Slow {
		if !s.registered(b.ID) || s.isDown(b.ID) || s.isSilent(b.ID) || s.isStalled(b.ID) {
			continue
		}
		ms := func(d time.Duration) int64 { return max(1, d.Milliseconds()) }
		out = append(out, Cause{Kind: brokerSlow, Impact: Unnoticed, Since: b.Since.UTC(), Title: fmt.Sprintf("Broker %d is slow", b.ID),
			Details: []string{fmt.Sprintf("It takes %d ms to answer Baton. Other brokers take %d ms, and its own best is %d ms. Writes with "+
				"acks=all wait for it in all its partitions, also in those that it only follows.", ms(b.Takes), ms(b.Peers), ms(b.Best))},
			Steps: []explain.Action{
				{Do: "Stop " + s.place(b.ID), Stops: &b.ID, Then: "writes do not wait for it any more. Start it when you have found the cause"},
				{Do: "Look for the cause: a lack of processor time, long garbage collections, or too many requests"}}})
	}
	return out
}

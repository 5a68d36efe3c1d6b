package simbroker

import (
	"slices"
	"time"
)

// quotaWindow is the time over which a broker computes a rate. Kafka has eleven samples of a second, so it uses 10 to 11 seconds.
const quotaWindow = 10 * time.Second

// fetchedBytes is the size of one Fetch response to a client with a quota.
type fetchedBytes struct {
	at    time.Time
	bytes int
}

// throttle counts the records of a response against consumer_byte_rate. If they exceed it, they are not counted, because the broker drops
// them, and the result is how long the client has to wait (KIP-219).
func (p *process) throttle(r *request, bytes int) time.Duration {
	if r.ClientID == nil || p.opts.ConsumerByteRates[*r.ClientID] <= 0 {
		return 0
	}
	client, now := *r.ClientID, time.Now()
	recent := slices.DeleteFunc(p.fetchedBy[client], func(f fetchedBytes) bool { return now.Sub(f.at) > quotaWindow })
	sum := bytes
	for _, f := range recent {
		sum += f.bytes
	}
	wait := time.Duration(float64(sum)/float64(p.opts.ConsumerByteRates[client])*float64(time.Second)) - quotaWindow
	if wait < ms {
		recent, wait = append(recent, fetchedBytes{now, bytes}), 0
	}
	p.fetchedBy[client] = recent
	return wait
}

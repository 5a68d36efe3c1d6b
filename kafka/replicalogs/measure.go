// Package replicalogs reads from online brokers where the logs of their replicas start and end, and their last leader epoch. This also works for
// followers, and above the high watermark. It is read-only, and all Kafka releases from 2.4 on support it (doc.go).
//
//   - ListOffsets with replica id -2 (the debugging consumer) works on followers, and above the high watermark. Timestamp -1 is the log's end, -2
//     its start.
//   - So does Fetch with replica id -3 (a future replica, which moves to another log directory of the same broker). From 2.7 on, it returns
//     where a leader epoch ends, without records (epochs.go). On older brokers, the header of the last batch has the epoch (batches.go).
//
// A broker can do this after it has received a LeaderAndIsr for the replica since its start, which opens the log, and an UpdateMetadata for the
// topic. Before that, the result is an error: the replica is silent.
package replicalogs

import (
	"cmp"
	"context"
	"net"
	"slices"
	"time"

	"baton/internal/parallel"
	"baton/partition"
	"baton/partition/election"
)

// Wanted is the request for one broker.
type Wanted struct {
	Broker int32
	Addr   string
	// Logs are the partitions, each with the highest leader epoch that its records can have.
	Logs []Partition
}

// Partition is one log.
type Partition struct {
	ID    partition.ID
	Epoch int32
}

// Measured is a replica's log, or the reason why it is unknown.
type Measured struct {
	Log    *election.Log
	Silent string // why the log could not be measured; empty if Log is set
	// WasSent: the broker has received a LeaderAndIsr for the partition since its start. Sent is the last leader epoch that it has received.
	WasSent bool
	Sent    int32
	// High is the replica's own high watermark. Records below it are committed.
	High int64
	// Newer is the leader epoch of the last record, if it is above that of the question. Then Log is nil.
	Newer int32
	// GrownTo is the last end of a log that has grown during the measurement, as on a busy partition. Then Log is nil.
	GrownTo int64
	// Leads: the broker leads the partition in the epoch Sent. This is only asked if the log has grown, or if Partition.Epoch is at
	// most Sent, or is math.MaxInt32.
	Leads bool
}

// Measurer sends the requests.
type Measurer struct {
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Timeout is for each request, without the time for which the broker throttles it; 0 means 5 s. Measure and Histories give a broker
	// three times as long for all requests.
	Timeout time.Duration
}

func (m Measurer) timeout() time.Duration { return cmp.Or(m.Timeout, defaultTimeout) }

const (
	defaultTimeout = 5 * time.Second
	// timeoutsForAll is the time for all requests to one broker, as a multiple of the time for one.
	timeoutsForAll = 3
	// atOnce limits the brokers that are measured concurrently.
	atOnce = 16
	// perRequest is the maximum number of partitions in a request.
	perRequest = 1000
)

// Measure measures several brokers concurrently. The result has an entry for each log, in the order of wanted.
func (m Measurer) Measure(ctx context.Context, wanted []Wanted) [][]Measured {
	out := make([][]Measured, len(wanted))
	parallel.For(len(wanted), atOnce, func(i int) { out[i] = m.broker(ctx, wanted[i]) })
	return out
}

// broker measures the logs of one broker. Logs that are finished before an error or a time-out keep their results.
func (m Measurer) broker(ctx context.Context, w Wanted) []Measured {
	ctx, cancel := context.WithTimeout(ctx, timeoutsForAll*m.timeout())
	defer cancel()
	c := m.connTo(ctx, w.Addr)
	defer c.close()
	out := make([]Measured, 0, len(w.Logs))
	for logs := range slices.Chunk(w.Logs, perRequest) {
		out = append(out, newLogSet(logs).measure(c)...)
	}
	return out
}

package usage

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/internal/phrase"
)

// Report is the load of a cluster. Its size does not grow with the number of partitions.
type Report struct {
	Taken    time.Time    `json:"taken"`    // the time of the cluster state
	Measured time.Time    `json:"measured"` // when the brokers were last asked for their sizes
	Since    time.Time    `json:"since"`    // since when the traffic was observed; it is unknown while this equals `measured`
	Brokers  []BrokerLoad `json:"brokers"`  // by id, with the offline ones that have replicas
	// Why `baton balance` is worth running, as a sentence; absent if nothing says so.
	Uneven string `json:"uneven,omitempty"`
	// NotPreferred counts the partitions whose preferred leader is in sync and does not lead, if that hides how even the leaders would be.
	NotPreferred int `json:"notPreferred,omitempty"`
	// LastBytesIn is the traffic of all partitions between the last two measurements, whichever brokers lead them now.
	LastBytesIn int64 `json:"lastBytesIn,omitempty"`
	// The partitions with the most traffic, and then the largest ones, up to the limit.
	Partitions     []PartitionLoad `json:"partitions"`
	PartitionCount int             `json:"partitionCount"` // of the cluster
	// Logs that belong to no replica, and future replicas that do not grow: the largest 100.
	Leftovers     []snapshot.Leftover `json:"leftovers"`
	LeftoverCount int                 `json:"leftoverCount"`          // of all of them
	LeftoverBytes int64               `json:"leftoverBytes"`          // of all of them
	Throttles     []Throttle          `json:"throttles"`              // the first 100 brokers and topics with a replication throttle
	ThrottleCount int                 `json:"throttleCount"`          // of all of them
	Reassigning   int                 `json:"reassigning"`            // partitions that other tools move, which may explain throttles
	Job           string              `json:"job,omitempty"`          // the command of a job that has not ended
	JobThrottles  int                 `json:"jobThrottles,omitempty"` // how many of `throttleCount` are the job's
}

// BrokerLoad is the load of a broker. Traffic is in bytes a second, as a moving average with a time constant of five minutes.
type BrokerLoad struct {
	ID   int32  `json:"id"`
	Rack string `json:"rack,omitempty"`
	// Why its sizes are unknown. It then has no disks, `bytes` is 0, and the traffic is only what other replicas show.
	Unknown       string  `json:"unknown,omitempty"`
	Bytes         int64   `json:"bytes"`         // of its replicas
	BytesIn       int64   `json:"bytesIn"`       // written to its replicas
	LeaderBytesIn int64   `json:"leaderBytesIn"` // written to the partitions that it leads
	Replicas      int     `json:"replicas"`
	Leaders       int     `json:"leaders"`
	Disks         []Disk  `json:"disks"`
	AfterJob      *Target `json:"afterJob,omitempty"` // absent if no job moves replicas

	lastBytesIn, lastLeaderBytesIn int64 // see WithLastTraffic
}

// PartitionLoad is the load of a partition.
type PartitionLoad struct {
	Topic      string  `json:"topic"`
	Partition  int32   `json:"partition"`
	Bytes      int64   `json:"bytes"`      // of its leader's log, or else of its largest one; -1: unknown
	BytesIn    int64   `json:"bytesIn"`    // a second, as a moving average with a time constant of five minutes
	DayBytesIn int64   `json:"dayBytesIn"` // the same with a time constant of a day
	Leader     int32   `json:"leader"`     // -1: none
	Replicas   []int32 `json:"replicas"`
}

// Throttle has the replication throttles of a broker or a topic.
type Throttle struct {
	Type     string   `json:"type"`           // brokers or topics
	Name     string   `json:"name,omitempty"` // absent: the default of all brokers
	Settings []string `json:"settings"`       // key=value; a long value is cut
	Job      bool     `json:"job,omitempty"`  // the job has set all of them, and removes them
}

const (
	maxThrottles = 100
	maxValue     = 60 // characters of a throttle's value: a list of replicas grows with its topic
)

// notAsked is why the sizes of a broker are unknown that has registered after the last round.
const notAsked = "it has not been asked yet"

// ErrUnknown means that a snapshot has no load.
var ErrUnknown = errors.New("the load is unknown: a Baton has it some seconds after its start, unless load.interval.ms is 0, " +
	"or no broker is online")

// Summarize returns the report of a snapshot, with at most limit partitions.
func Summarize(d *snapshot.Document, limit int) (Report, error) {
	if d.Load == nil {
		return Report{}, ErrUnknown
	}
	r := Report{Taken: d.Taken, Measured: d.Load.Taken, Since: d.Load.Since, PartitionCount: d.PartitionCount(), Throttles: []Throttle{},
		Leftovers: append([]snapshot.Leftover{}, d.Load.Leftovers...), LeftoverCount: d.Load.LeftoverCount,
		LeftoverBytes: d.Load.LeftoverBytes}
	r.addBrokers(d)
	r.addPartitions(d, limit)
	r.addTargets(d)
	r.addThrottle("brokers", "", d.Throttles, false)
	receivers := jobReceivers(d)
	for i := range d.Brokers {
		b := &d.Brokers[i]
		r.addThrottle("brokers", fmt.Sprint(b.ID), b.Throttles, onlyJobRates(d, b, receivers[b.ID]))
		r.Reassigning += b.OtherDiskMoves()
	}
	for i := range d.Topics {
		t := &d.Topics[i]
		r.addThrottle("topics", t.Name, t.Throttles, onlyJobThrottles(d, t))
	}
	if j := d.OpenJob(); j != nil { // no other job can start
		r.Job = j.Command
	} else {
		r.addUnevenness(d)
	}
	return r, nil
}

// First returns the report with at most limit partitions.
func (r Report) First(limit int) Report {
	r.Partitions = r.Partitions[:min(len(r.Partitions), limit)]
	return r
}

// WithLastTraffic returns the report with the brokers' traffic between the last two measurements, instead of their moving averages.
func (r Report) WithLastTraffic() Report {
	r.Brokers = slices.Clone(r.Brokers)
	for i := range r.Brokers {
		b := &r.Brokers[i]
		b.BytesIn, b.LeaderBytesIn = b.lastBytesIn, b.lastLeaderBytesIn
	}
	return r
}

func (r *Report) addBrokers(d *snapshot.Document) {
	rows := map[int32]*BrokerLoad{}
	for i := range d.Brokers {
		b := &d.Brokers[i]
		row := &BrokerLoad{ID: b.ID, Rack: d.RackOf(b.ID), Disks: append([]Disk{}, Disks(b)...)}
		if rows[b.ID] = row; len(row.Disks) == 0 {
			row.Unknown = cmp.Or(b.LoadError, notAsked)
		}
	}
	for _, p := range d.AllPartitions() {
		for i, id := range p.Replicas {
			if rows[id] == nil {
				rows[id] = &BrokerLoad{ID: id, Rack: d.RackOf(id), Unknown: "it is offline", Disks: []Disk{}}
			}
			row := rows[id]
			row.Replicas, row.Bytes, row.BytesIn = row.Replicas+1, row.Bytes+max(p.Size(i), 0), row.BytesIn+p.RecentBytesIn
			row.lastBytesIn += p.LastBytesIn
			if id == p.Leader {
				row.lastLeaderBytesIn += p.LastBytesIn
				row.Leaders, row.LeaderBytesIn = row.Leaders+1, row.LeaderBytesIn+p.RecentBytesIn
			}
		}
	}
	r.Brokers = []BrokerLoad{}
	for _, id := range slices.Sorted(maps.Keys(rows)) {
		if !slices.Contains(d.Batons, id) {
			r.Brokers = append(r.Brokers, *rows[id])
		}
	}
}

func (r *Report) addPartitions(d *snapshot.Document, limit int) {
	r.Partitions = []PartitionLoad{}
	keepBusiest := func() {
		slices.SortStableFunc(r.Partitions, func(a, b PartitionLoad) int {
			return cmp.Or(cmp.Compare(b.BytesIn, a.BytesIn), cmp.Compare(b.Bytes, a.Bytes))
		})
		r.Partitions = r.Partitions[:min(len(r.Partitions), limit)]
	}
	for t, p := range d.AllPartitions() {
		if p.Reassigning() && !p.Step.Runs() {
			r.Reassigning++
		}
		r.LastBytesIn += p.LastBytesIn
		r.Partitions = append(r.Partitions, PartitionLoad{Topic: t.Name, Partition: p.Number, Bytes: sizeOf(p), BytesIn: p.RecentBytesIn,
			DayBytesIn: p.BytesIn, Leader: p.Leader, Replicas: p.Replicas})
		if len(r.Partitions) > 4*limit {
			keepBusiest()
		}
	}
	keepBusiest()
}

func sizeOf(p *snapshot.Partition) int64 {
	if i := slices.Index(p.Replicas, p.Leader); i >= 0 && p.Size(i) != snapshot.UnknownSize {
		return p.Size(i)
	}
	if len(p.Sizes) == 0 {
		return snapshot.UnknownSize
	}
	return slices.Max(p.Sizes)
}

func (r *Report) addThrottle(kind, name string, settings map[string]string, ofJob bool) {
	if len(settings) == 0 {
		return
	}
	if ofJob {
		r.JobThrottles++
	}
	if r.ThrottleCount++; r.ThrottleCount > maxThrottles {
		return
	}
	r.Throttles = append(r.Throttles, Throttle{kind, name, phrase.Each(slices.Sorted(maps.Keys(settings)), func(key string) string {
		if value := []rune(settings[key]); len(value) > maxValue {
			return key + "=" + string(value[:maxValue-1]) + "…"
		}
		return key + "=" + settings[key]
	}), ofJob})
}

// addUnevenness says nothing about leaders that do not lead now. `balance` counts the preferred ones.
func (r *Report) addUnevenness(d *snapshot.Document) {
	b := balance.BenefitOf(d)
	if len(b.Filled) == 0 && len(b.Evened) > 0 && b.Furthest.OfLeaders {
		for t, p := range d.AllPartitions() {
			if d.Health(t, p).NotPreferred && slices.Contains(p.ISR, p.Replicas[0]) && d.BrokerState(p.Replicas[0]).May(brokerstate.Lead) {
				r.NotPreferred++
			}
		}
	}
	if r.NotPreferred == 0 {
		r.Uneven = whyUneven(b)
	}
}

// whyUneven says what `balance` would improve, or returns "".
func whyUneven(b balance.Benefit) string {
	switch {
	case len(b.Filled) > 0:
		return brokersAre(b.Filled) + " empty."
	case len(b.Evened) > 0:
		return farFromShare(b)
	case len(b.UnevenDisks) > 0:
		return brokersAre(b.UnevenDisks) + " much fuller on one disk than on another."
	case b.RackRepairs > 0:
		return phrase.Many(b.RackRepairs, "partition") + " could be spread more evenly over the racks."
	}
	return ""
}

// farFromShare names the load that is furthest from its share, and counts the other brokers.
func farFromShare(b balance.Benefit) string {
	f, side := b.Furthest, "above"
	if f.Percent < 0 {
		f.Percent, side = -f.Percent, "below"
	}
	text := fmt.Sprintf("On broker %d, the %s is %d %% %s the fair share.", f.Broker, f.Load, f.Percent, side)
	if others := slices.DeleteFunc(slices.Clone(b.Evened), func(id int32) bool { return id == f.Broker }); len(others) > 0 {
		text += " " + brokersAre(others) + " far from a fair share, too."
	}
	return text
}

func brokersAre(ids []int32) string {
	const named = 5
	if len(ids) == 1 {
		return fmt.Sprintf("Broker %d is", ids[0])
	}
	if len(ids) > named {
		return fmt.Sprintf("%d brokers are", len(ids))
	}
	subject := phrase.Brokers(ids)
	return strings.ToUpper(subject[:1]) + subject[1:] + " are"
}

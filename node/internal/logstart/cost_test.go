package logstart

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/kafka/leaderends"
	"baton/kafka/wire"
	"baton/partition"
	"baton/testbed/kit/tier"
	"baton/zkstore/znode"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// logs says where the logs of a flowing cluster begin.
type logs struct {
	name     string
	trimmed  bool // retention moves the start of each log every five minutes
	later    bool // one follower of each partition begins later than its leader, and only the last question explains that
	gap      bool // one replica lacks its oldest records
	restarts bool // a broker registers again every two minutes
}

// flowing is three brokers without a stall, and their image. Each log grows, and each high watermark lags behind.
type flowing struct {
	logs
	begun    time.Time
	requests atomic.Int64
	mu       sync.Mutex
	image    *cluster.Image
}

const gapTopic = "topic-0"

func newFlowing(l logs, topics int) *flowing {
	f := &flowing{logs: l, begun: time.Now(), image: cluster.NewImage(nil)}
	for n := range 3 {
		f.register(n)
	}
	for i := range topics {
		t := cluster.Topic{Name: fmt.Sprint("topic-", i), Created: 1}
		for n := range int32(100) {
			on := []int32{n % 3, (n + 1) % 3, (n + 2) % 3}
			t.Partitions = append(t.Partitions, cluster.Partition{Number: n, Known: true,
				Assignment: f.image.InternAssignment(partition.Assignment{Replicas: on}),
				State:      partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: on[0], ISR: on}}})
		}
		f.image.PutTopic(t)
	}
	return f
}

// register adds the n-th registration.
func (f *flowing) register(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.image.PutBroker(cluster.Broker{ID: int32(n % 3), Epoch: epoch.Broker(n + 1),
		Endpoints: []cluster.Endpoint{{Listener: "L", Host: fmt.Sprint(n % 3), Port: 1}}})
}

func (*flowing) Sampled(int, int)     {}
func (*flowing) Oldest(time.Duration) {}

func (f *flowing) view(ctx context.Context, use func(planner.View)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	use(planner.View{Image: f.image})
	return ctx.Err()
}

func (f *flowing) found(e api.GapsRead) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range e.Replicas {
		f.image.Partition(r.ID).SetGaps(partition.Gaps{r.Is}.Above(0))
	}
}

func (f *flowing) dial(_ context.Context, addr string) (net.Conn, error) {
	ours, theirs := net.Pipe()
	go func() {
		defer theirs.Close()
		var in, out []byte
		for err := error(nil); err == nil; _, err = theirs.Write(out) {
			if in, err = wire.ReadFrame(theirs, in[:0], 1<<20); err != nil {
				return
			}
			f.requests.Add(1)
			out = f.answer(out[:0], int32(addr[0]-'0'), in)
		}
	}()
	return ours, nil
}

func (f *flowing) answer(out []byte, broker int32, frame []byte) []byte {
	h, body, _ := wire.ParseRequestHeader(frame)
	if kmsg.Key(h.Key) == kmsg.ListOffsets {
		out = f.offsets(binary.BigEndian.AppendUint32(append(out, 0, 0, 0, 0), uint32(h.CorrelationID)), broker, body)
		binary.BigEndian.PutUint32(out, uint32(len(out)-4))
		return out
	}
	req, resp := kmsg.DescribeConfigsRequest{Version: h.Version}, &kmsg.DescribeConfigsResponse{Version: h.Version}
	if err := req.ReadFrom(body); err != nil {
		panic(err)
	}
	for _, r := range req.Resources {
		resp.Resources = append(resp.Resources, kmsg.DescribeConfigsResponseResource{ResourceName: r.ResourceName,
			Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: policyKey, Value: new("delete")}, {Name: ageKey, Value: new("600000")}}})
	}
	return wire.AppendResponse(out, h.CorrelationID, resp)
}

// offsets answers ListOffsets v5 without kmsg, so that nearly all of the processor time is Baton's.
func (f *flowing) offsets(out []byte, broker int32, in []byte) []byte {
	be, age := binary.BigEndian, time.Since(f.begun)
	end, start := 1e6+age.Milliseconds()-int64(int32(be.Uint32(in))), int64(0)
	if f.trimmed {
		start = 100 * int64(1+age/(5*time.Minute))
	}
	out = append(be.AppendUint32(out, 0), in[5:9]...)
	for in = in[9:]; len(in) > 0; {
		name := 2 + be.Uint16(in)
		hasGap, partitions := f.gap && string(in[2:name]) == gapTopic, be.Uint32(in[name:])
		out, in = append(out, in[:name+4]...), in[name+4:]
		for range partitions {
			n, offset := int32(be.Uint32(in)), start
			switch timestamp := int64(be.Uint64(in[8:])); {
			case timestamp == -1:
				offset = end
			case timestamp != earliest, f.later && broker == (n+1)%3:
				offset += 10
			case hasGap && n == 0 && broker == 2:
				offset += 50
			}
			out = be.AppendUint64(be.AppendUint16(be.AppendUint32(out, uint32(n)), 0), 0)
			out, in = be.AppendUint32(be.AppendUint64(out, uint64(offset)), 0), in[16:]
		}
	}
	return out
}

func defaultSettings() leaderends.Settings {
	return leaderends.Settings{Interval: 5 * time.Second, PerSecond: 10_000, Listener: "L"}
}

func (f *flowing) sample(ctx context.Context, stalls *leaderends.Stalls) {
	leaderends.New(leaderends.Options{View: f.view, Settings: defaultSettings, Busy: func() bool { return false }, Dial: f.dial, Metrics: f,
		Stalls: stalls}).Run(ctx)
}

// untouched is a ZooKeeper that keeps no starts, and whose settings have never changed.
type untouched struct{}

func (untouched) ReadLogStarts(context.Context) ([]znode.LogStart, error) { return nil, nil }
func (untouched) PutLogStarts(context.Context, []znode.LogStart) error    { return nil }

func (untouched) SettingsChanged(_ context.Context, logs []znode.LogStart) ([]time.Time, error) {
	return make([]time.Time, len(logs)), nil
}

func (f *flowing) compare(ctx context.Context) {
	Run(ctx, Options{View: f.view, Settings: defaultSettings, Dial: f.dial, Found: f.found, Memory: NewMemory(untouched{})})
}

// usage is per simulated minute.
type usage struct{ requests, processorMS float64 }

func processorMS() float64 {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // the arguments are valid
	return float64(u.Utime.Nano()+u.Stime.Nano()) / 1e6
}

func measure(t *testing.T, l logs, minutes int, loop func(*flowing, context.Context)) (u usage) {
	synctest.Test(t, func(t *testing.T) {
		f := newFlowing(l, 1000)
		runtime.GC()
		before := processorMS()
		go loop(f, t.Context())
		for n := range minutes {
			if time.Sleep(time.Minute); l.restarts && n%2 == 0 {
				f.register(3 + n/2)
			}
		}
		u = usage{float64(f.requests.Load()) / float64(minutes), (processorMS() - before) / float64(minutes)}
	})
	return u
}

// The sampler alone is the baseline, which leaves out all other work of an idle Baton. Only requests are asserted, because times vary.
func TestCostAmong100000Partitions(t *testing.T) {
	tier.Need(t, tier.Release)
	var alone, watched usage
	const turns = 3 // the two alternate, so that other load on the machine affects both
	add := func(sum *usage, u usage) {
		*sum = usage{sum.requests + u.requests/turns, sum.processorMS + u.processorMS/turns}
	}
	for range turns {
		add(&alone, measure(t, logs{}, 2, func(f *flowing, ctx context.Context) { f.sample(ctx, nil) }))
		add(&watched, measure(t, logs{}, 2, func(f *flowing, ctx context.Context) {
			f.sample(ctx, leaderends.NewStalls(func() time.Duration { return 18 * time.Second }, f.dial))
		}))
	}
	t.Logf("the sampler alone: %.0f requests and %.0f ms a minute", alone.requests, alone.processorMS)
	report := func(name string, u usage) {
		requests, ms := watched.requests+u.requests, watched.processorMS+u.processorMS
		t.Logf("%s: %.0f requests (%+.0f %%), %.0f ms (%+.0f %%)", name, requests, 100*requests/alone.requests-100,
			ms, 100*ms/alone.processorMS-100)
		if requests > 1.25*alone.requests {
			t.Error("the requests grow by more than a quarter")
		}
	}
	report("with the watch for stalls", usage{})
	for _, l := range []logs{
		{name: "logs begin at 0"},
		{name: "replicas begin at the same offset", trimmed: true},
		{name: "half of the followers begin later", trimmed: true, later: true},
		{name: "and one has a gap", trimmed: true, later: true, gap: true},
		{name: "and brokers restart", trimmed: true, later: true, gap: true, restarts: true},
	} {
		report(l.name, measure(t, l, 16, (*flowing).compare))
	}
}

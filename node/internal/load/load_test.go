package load

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/zap"

	"baton/admin/metrics"
	"baton/admin/timeline"
	"baton/analysis/snapshot"
	"baton/analysis/usage"
	"baton/cluster"
	"baton/config"
	"baton/kafka/wire"
	"baton/node/internal/process"
)

// site is a running monitor with brokers in memory, whose host names say how they behave.
type site struct {
	t        *testing.T
	monitor  *Monitor
	registry *prometheus.Registry
	began    time.Time
	changed  process.Signal

	mu      sync.Mutex
	config  *config.Config
	brokers []cluster.Broker
	busy    bool
	asked   []time.Duration // when broker 1 was sent DescribeLogDirs
	dialed  int
}

func run(t *testing.T, hosts []string, test func(*site)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, registry: prometheus.NewRegistry(), began: time.Now()}
		s.set("broker.disk.capacity=1-2=1TB")
		set, err := metrics.New(s.registry, nil, metrics.Build{})
		if err != nil {
			t.Fatal(err)
		}
		s.register(hosts...)
		s.monitor = New(Options{Brokers: s, Day: new(timeline.Day), Busy: func() bool { return locked(s, &s.busy) },
			Env:  process.Env{Config: func() *config.Config { return locked(s, &s.config) }, Log: zap.NewNop(), Metrics: set},
			Dial: func(string) func(context.Context, string) (net.Conn, error) { return s.dial }})
		go s.monitor.Run(t.Context())
		test(s)
	})
}

func locked[T any](s *site, field *T) T {
	s.mu.Lock()
	defer s.mu.Unlock()
	return *field
}

func (s *site) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *site) set(setting string) {
	c, _, err := config.Parse(strings.NewReader("node.id=2000001\nzookeeper.connect=zk:2181\nlisteners=PLAINTEXT://baton:9092\n"+
		"inter.broker.protocol.version=3.9\n"+setting), "test", nil)
	if err != nil {
		s.t.Fatal(err)
	}
	s.change(func() { s.config = c })
}

func (s *site) register(hosts ...string) {
	s.change(func() {
		for _, host := range hosts {
			id := int32(len(s.brokers)) + 1
			s.brokers = append(s.brokers,
				cluster.Broker{ID: id, Endpoints: []cluster.Endpoint{{Listener: "PLAINTEXT", Host: host, Port: id}}})
		}
	})
	s.changed.Notify()
}

func (s *site) Registered() []cluster.Broker { return slices.Clone(locked(s, &s.brokers)) }
func (s *site) Changed() <-chan struct{}     { return s.changed.Changed() }

func (s *site) dial(_ context.Context, addr string) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(addr)
	if s.change(func() { s.dialed++ }); host == "refusing" {
		return nil, errors.New("connection refused")
	}
	ours, theirs := net.Pipe()
	go func() {
		for in := bufio.NewReader(theirs); ; {
			frame, err := wire.ReadFrame(in, nil, wire.MaxFrame)
			if err != nil {
				return
			}
			if h, _, _ := wire.ParseRequestHeader(frame); host != "hanging" {
				theirs.Write(wire.AppendResponse(nil, h.CorrelationID, s.respond(host, port == "1", h)))
			}
		}
	}()
	return ours, nil
}

func (s *site) respond(host string, first bool, h wire.RequestHeader) kmsg.Response {
	if h.Key == wire.ApiVersions {
		key := kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.DescribeLogDirs.Int16(), MaxVersion: 9}
		if strings.HasPrefix(host, "old") {
			key.MaxVersion = 1
			return &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{key}}
		}
		return &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{key,
			{ApiKey: kmsg.AlterReplicaLogDirs.Int16(), MaxVersion: 9}}}
	}
	if h.Key == kmsg.AlterReplicaLogDirs.Int16() {
		answer := kmsg.AlterReplicaLogDirsResponseTopicPartition{ErrorCode: kerr.ReplicaNotAvailable.Code}
		if strings.HasSuffix(host, "denying") {
			answer.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		}
		return &kmsg.AlterReplicaLogDirsResponse{Version: h.Version,
			Topics: []kmsg.AlterReplicaLogDirsResponseTopic{{Partitions: []kmsg.AlterReplicaLogDirsResponseTopicPartition{answer}}}}
	}
	if first {
		s.change(func() { s.asked = append(s.asked, time.Since(s.began)) })
	}
	resp := &kmsg.DescribeLogDirsResponse{Version: h.Version}
	if strings.HasSuffix(host, "denying") {
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		return resp
	}
	log := kmsg.DescribeLogDirsResponseDirTopicPartition{Size: time.Since(s.began).Milliseconds()}
	resp.Dirs = []kmsg.DescribeLogDirsResponseDir{{Dir: "/a", TotalBytes: 4e12, UsableBytes: 3e12,
		Topics: []kmsg.DescribeLogDirsResponseDirTopic{{Topic: "t", Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{log}}}},
		{Dir: "/b", ErrorCode: kerr.KafkaStorageError.Code, TotalBytes: -1, UsableBytes: -1}}
	if host == "elastic" {
		resp.Dirs[0].TotalBytes = 1<<63 - 1
	}
	return resp
}

func (s *site) until(seconds int) {
	time.Sleep(time.Until(s.began.Add(time.Duration(seconds) * time.Second)))
	synctest.Wait()
}

func (s *site) wantRounds(want string) {
	s.t.Helper()
	if got := fmt.Sprint(locked(s, &s.asked)); got != want {
		s.t.Errorf("rounds at %s, want %s", got, want)
	}
}

func (s *site) snapshot() *snapshot.Document {
	d := &snapshot.Document{Topics: []snapshot.Topic{{Name: "t", Partitions: []snapshot.Partition{{Replicas: []int32{1, 2, 3}}}}}}
	for _, b := range s.Registered() {
		d.Brokers = append(d.Brokers, snapshot.Broker{ID: b.ID})
	}
	s.monitor.Fill(d, true)
	return d
}

// series returns the values of a metric.
func (s *site) series(name string) (values []float64) {
	families, err := s.registry.Gather()
	if err != nil {
		s.t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.Metric {
			if f.GetName() == name {
				values = append(values, m.GetGauge().GetValue())
			}
		}
	}
	return values
}

func TestRounds(t *testing.T) {
	run(t, []string{"new"}, func(s *site) {
		s.until(100)
		s.register("new")
		s.until(103)
		s.register("new")
		s.until(180)
		s.wantRounds("[2s 12s 1m12s 1m42s 1m52s 2m52s]")
		s.set("load.interval.ms=0")
		s.until(400)
		s.wantRounds("[2s 12s 1m12s 1m42s 1m52s 2m52s]")
		if d := s.snapshot(); d.Load != nil || s.series("baton_broker_log_bytes") != nil {
			s.t.Errorf("the load stays after it was turned off: %+v", d.Load)
		}
	})
}

func TestRoundsPauseDuringALargeChange(t *testing.T) {
	run(t, []string{"new"}, func(s *site) {
		s.change(func() { s.busy = true })
		time.Sleep(29500 * time.Millisecond)
		s.change(func() { s.busy = false })
		s.until(35)
		s.change(func() { s.busy = true }) // for good
		s.until(170)
		s.wantRounds("[30s 2m40s]")
	})
}

func TestAnswers(t *testing.T) {
	run(t, []string{"new", "old", "denying", "old-denying", "refusing", "hanging", "elastic"}, func(s *site) {
		s.until(60)
		d := s.snapshot()
		for i, want := range []string{"", "", usage.Denied, usage.Denied, "connection refused", "it has not responded within 20s", ""} {
			if b := d.Brokers[i]; b.LoadError != want || (b.LogDirs == nil) != (want != "") {
				s.t.Errorf("broker %d: %+v, want the error %q", b.ID, b, want)
			}
		}
		if p := d.Topics[0].Partitions[0]; !slices.Equal(p.Sizes, []int64{32_000, 32_000, -1}) || p.BytesIn != 1000 {
			s.t.Errorf("sizes %v, traffic %d", p.Sizes, p.BytesIn)
		}
		if dir := d.Brokers[0].LogDirs[1]; dir.Error != "KAFKA_STORAGE_ERROR" || dir.TotalBytes != 0 {
			s.t.Errorf("the failed directory is %+v", dir)
		}
		for name, want := range map[string][]float64{"baton_broker_load_measured": {1, 1, 0, 0, 0, 0, 1},
			"baton_broker_written_bytes_per_second": {1000, 1000, 1000}, "baton_disk_used_bytes": {1e12, 32_000, 32_000},
			"baton_disk_size_bytes": {4e12, 5e11}, "baton_disk_full_seconds": nil} {
			if got := s.series(name); !slices.Equal(got, want) {
				s.t.Errorf("%s is %v, want %v", name, got, want)
			}
		}
		s.until(2 * 3600)
		if got := s.series("baton_disk_full_seconds"); len(got) != 2 {
			s.t.Errorf("after two hours, the forecasts are %v", got)
		}
	})
}

func TestConcurrentRequestsAreLimited(t *testing.T) {
	run(t, slices.Repeat([]string{"hanging"}, 3*asksAtOnce), func(s *site) {
		if s.until(20); locked(s, &s.dialed) != asksAtOnce {
			s.t.Errorf("%d requests at once", locked(s, &s.dialed))
		}
		if s.until(65); s.snapshot().Load == nil {
			s.t.Error("the round has not ended")
		}
	})
}

func TestMeasureAwaitsANewRound(t *testing.T) {
	run(t, []string{"new"}, func(s *site) {
		s.until(30)
		s.monitor.Measure(s.t.Context())
		var callers sync.WaitGroup
		for range 10 {
			callers.Go(func() { s.monitor.Measure(s.t.Context()) })
		}
		callers.Wait()
		s.wantRounds("[2s 12s 30s 32s]")
		if size := s.snapshot().Topics[0].Partitions[0].Size(0); size != 32_000 {
			s.t.Errorf("the size is %d", size)
		}
		s.change(func() { s.busy = true })
		began := time.Now()
		s.monitor.Measure(s.t.Context())
		s.set("load.interval.ms=0")
		s.monitor.Measure(s.t.Context())
		if took := time.Since(began); took != measureWait {
			s.t.Errorf("without a round, the callers have waited for %v", took)
		}
	})
}

// The log grows by 1,000 bytes a second. Rounds are at 2 s, 12 s, 72 s, 132 s and 192 s.
func TestTheTimelineHasTheTrafficOfEachMeasuredMinute(t *testing.T) {
	run(t, []string{"new"}, func(s *site) {
		s.until(200)
		var got []int64
		for _, p := range s.monitor.Day.Last(time.Now(), timeline.Minutes, 1).Points {
			got = append(got, p.BytesIn)
		}
		if !slices.Equal(got, []int64{1000, 1000, 1000}) {
			s.t.Errorf("traffic by minute: %v", got)
		}
		if p, ok := s.monitor.Point(time.Now()); !ok || p.BytesIn != timeline.Unknown {
			s.t.Errorf("the current minute repeats the traffic of the last one: %+v, %t", p, ok)
		}
	})
}

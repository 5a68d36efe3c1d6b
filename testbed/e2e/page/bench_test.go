package page

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/analysis/verdict"
	"baton/internal/phrase"
	"baton/testbed/e2e/kafka"
)

const (
	manyOfATopic  = 100
	allBrokers    = 24
	onlineBrokers = 15
)

// manyPartitions creates 100,000 partitions with three replicas on 24 brokers, of which nine are offline. The short form has 1,000.
func manyPartitions(s *site) {
	s.Helper()
	c, _, err := zk.Connect(s.zk.Servers, 30*time.Second, zk.WithLogInfo(false))
	must(s.TB, err)
	defer c.Close()
	var ops []any
	random := rand.New(rand.NewPCG(1, 1))
	flush := func() {
		if len(ops) > 0 {
			_, err := c.Multi(ops...)
			must(s.TB, err)
			ops = nil
		}
	}
	add := func(path, data string) {
		ops = append(ops, &zk.CreateRequest{Path: path, Data: []byte(data), Acl: zk.WorldACL(zk.PermAll)})
		if len(ops) == 1000 {
			flush()
		}
	}
	for path, data := range map[string]string{"/controller_epoch": "1", "/brokers/topics": ""} {
		if _, err := c.Create(path, []byte(data), 0, zk.WorldACL(zk.PermAll)); !errors.Is(err, zk.ErrNodeExists) {
			must(s.TB, err)
		}
	}
	for i := range kafka.Sized(10, 1000) {
		topic, assignment, states := fmt.Sprintf("/brokers/topics/topic-%d", i), "", make([]string, manyOfATopic)
		for n := range manyOfATopic {
			var all, online []int32
			for _, b := range random.Perm(allBrokers)[:3] {
				if all = append(all, int32(b)+1); b < onlineBrokers {
					online = append(online, int32(b)+1)
				}
			}
			leader, replicas, isr := int32(-1), phrase.IDs(all), fmt.Sprint(all[0])
			if len(online) > 0 {
				leader, isr = online[0], phrase.IDs(online)
			}
			assignment += fmt.Sprintf(`,"%d":[%s]`, n, replicas)
			states[n] = fmt.Sprintf(`{"controller_epoch":1,"leader":%d,"version":1,"leader_epoch":1,"isr":[%s]}`, leader, isr)
		}
		add(topic, `{"version":1,"partitions":{`+assignment[1:]+`}}`)
		add(topic+"/partitions", "")
		for n, state := range states {
			add(fmt.Sprintf("%s/partitions/%d", topic, n), "")
			add(fmt.Sprintf("%s/partitions/%d/state", topic, n), state)
		}
	}
	flush()
}

// BenchmarkQueries100000 sends the page's requests and all queries to the active Baton of that cluster, and measures what an open page costs.
func BenchmarkQueries100000(b *testing.B) {
	s := newSite(b, onlineBrokers, 20*time.Minute, manyPartitions)
	eventually(b, "verdict with the offline brokers and the uneven racks as its only causes", func() error {
		var r verdict.Report
		if err := get(s.batons[0]+"api/v1/problems?limit=0", &r); err != nil || r.Counted && len(r.Causes) == 2 {
			return err
		}
		return fmt.Errorf("counted: %t, causes: %+v", r.Counted, r.Causes)
	})
	for _, path := range []string{"", "metrics", "api/v1/problems?limit=0&fresh=true", "api/v1/problems", "api/v1/brokers", "api/v1/status", "api/v1/explain/topic-7/7", "api/v1/explain/topic-7?limit=21",
		"api/v1/why/topic-7/3", "api/v1/history?limit=50", "api/v1/events?limit=50", "api/v1/whatif?limit=0&fail=2", "api/v1/can-stop/2", "api/v1/partitions?limit=100",
		"api/v1/topics?sort=size&search=7"} {
		b.Run("/"+path, func(b *testing.B) {
			for b.Loop() {
				body, err := read(s.batons[0] + path)
				must(b, err)
				b.ReportMetric(float64(len(body)), "bytes")
			}
		})
	}
	b.Run("an open page", func(b *testing.B) {
		page := openBrowser(b)
		idle := percentOfACore(ownTime)
		page.open(s.batons[0])
		page.wait("9 of 24 brokers are offline", "Start them in this order")
		page.devTools("Performance.enable", map[string]any{}, nil)
		open := percentOfACore(ownTime, page.processorTime)
		b.ReportMetric(open[0]-idle[0], "%core-baton")
		b.ReportMetric(open[1], "%core-tab")
	})
}

// percentOfACore reads clocks of processor time, in seconds, before and after a period.
func percentOfACore(clocks ...func() float64) []float64 {
	period := kafka.Sized(time.Second, 30*time.Second)
	out := make([]float64, len(clocks))
	for i, clock := range clocks {
		out[i] = clock()
	}
	time.Sleep(period)
	for i, clock := range clocks {
		out[i] = 100 * (clock() - out[i]) / period.Seconds()
	}
	return out
}

func ownTime() float64 {
	var used syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &used)
	return time.Duration(used.Utime.Nano() + used.Stime.Nano()).Seconds()
}

func (b *browser) processorTime() float64 {
	var all struct {
		Metrics []struct {
			Name  string
			Value float64
		}
	}
	b.devTools("Performance.getMetrics", map[string]any{}, &all)
	for _, m := range all.Metrics {
		if m.Name == "ProcessTime" {
			return m.Value
		}
	}
	b.Fatalf("no processor time among %v", all.Metrics)
	return 0
}

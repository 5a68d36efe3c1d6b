package monitoring

// This file has a cluster in fake time, which is scraped once a minute.

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"baton/admin"
	"baton/admin/metrics"
	"baton/node"
	"baton/testbed/kit/batontest"
	"baton/testbed/kit/bubble"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
)

const zooKeeperHost = "10.0.0.1"

var operator = admin.Request{Who: "alice"}

type site struct {
	*testing.T
	*recording
	network   *simbroker.Memory
	zooKeeper *simzk.Server
	brokers   []*broker
	batons    []*baton
}

type broker struct {
	*simbroker.Broker
	isController atomic.Bool
}

type baton struct {
	*batontest.Baton
	name    string
	handler http.Handler
}

// play runs a story on three brokers and two Batons that watch. Afterwards, promtool checks what the story has expected.
func play(t *testing.T, story func(*site)) {
	tier.Need(t, tier.CI)
	r := newRecording(t)
	bubble.Test(t, func(t *testing.T) {
		s := &site{T: t, recording: r, network: simbroker.NewMemory()}
		s.zooKeeper = testcluster.ServeInFakeTime(t, s.network, zooKeeperHost)
		conn := testcluster.ConnectInFakeTime(t, s.network, zooKeeperHost, "10.0.0.2")
		for id := int32(1); id <= 3; id++ {
			b := &broker{}
			o := testcluster.OnHost(s.network, fmt.Sprint("10.0.1.", id), testcluster.Options(id, zooKeeperHost+":2181", 18*time.Second))
			o.Election = func(e simbroker.Elected) { b.isController.Store(e.Active) }
			b.Broker = testcluster.StartBroker(t, o)
			s.brokers = append(s.brokers, b)
		}
		for topic, partitions := range map[string]string{"orders": `{"0":[1,2,3],"1":[2,3,1]}`, "single": `{"0":[3]}`} {
			testcluster.Put(t, conn, "/config/topics/"+topic, `{"version":1,"config":{}}`)
			testcluster.Put(t, conn, "/brokers/topics/"+topic, `{"version":1,"partitions":`+partitions+`}`)
		}
		conn.Close()
		s.startBaton(1)
		s.startBaton(2)
		time.Sleep(10 * time.Second)
		story(s)
	})
	r.check(t)
}

func (s *site) startBaton(n int) {
	host := fmt.Sprint("10.0.2.", n)
	cfg := batontest.Config(s, fmt.Sprint("node.id=200000", n), "zookeeper.connect="+zooKeeperHost+":2181",
		"listeners=PLAINTEXT://"+host+":9092", "controller.mode=observe", "admin.listener=", "admin.socket=",
		"inter.broker.protocol.version=3.9")
	o := batontest.Options{Options: node.Options{Network: s.network.Host(host)},
		Build: metrics.Build{Version: fmt.Sprint(n), Commit: fmt.Sprint(n), Go: fmt.Sprint(n)}}
	b := &baton{name: fmt.Sprint("baton", n), Baton: batontest.New(s.T, cfg, o)}
	b.handler = admin.NewServer(b.Node, admin.Options{Gatherer: b.Registry}).Handler()
	b.Start()
	s.batons = append(s.batons, b)
}

// stopBaton stops the oldest Baton. Its target leaves service discovery, so not even the series "up" remains.
func (s *site) stopBaton() {
	must(s, s.batons[0].Stop())
	s.batons = s.batons[1:]
}

func (s *site) takeOver() { must(s, s.batons[0].Takeover(s.Context(), operator, func(string) {})) }

// handBack ends with a time-out, because a simulated broker takes the role but sends no UpdateMetadata.
func (s *site) handBack() {
	ctx, cancel := context.WithTimeout(s.Context(), 20*time.Second)
	defer cancel()
	_, _ = s.batons[0].Handback(ctx, operator, func(string) {})
}

func (s *site) crash(id int) {
	must(s, s.brokers[id-1].Crash(simbroker.CrashOptions{}))
	s.brokers[id-1].isController.Store(false)
}

// pass lets minutes pass. Of the brokers' metrics, only the count of active controllers is imitated.
func (s *site) pass(minutes int) {
	for range minutes {
		time.Sleep(time.Minute)
		s.scrape()
	}
}

func (s *site) scrape() {
	pages := map[string]string{}
	for _, b := range s.batons {
		response := httptest.NewRecorder()
		b.handler.ServeHTTP(response, httptest.NewRequestWithContext(s.Context(), http.MethodGet, "http://127.0.0.1/metrics", nil))
		if pages[b.name] = response.Body.String(); response.Code != http.StatusOK {
			s.Fatalf("%s: status %d: %s", b.name, response.Code, response.Body)
		}
	}
	for i, b := range s.brokers {
		count := 0
		if b.isController.Load() {
			count = 1
		}
		pages[fmt.Sprint("kafka", i+1)] = fmt.Sprintln("kafka_controller_kafkacontroller_activecontrollercount", count)
	}
	s.add(pages)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

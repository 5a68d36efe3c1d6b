package simbroker_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/partition"
	"baton/testbed/simbroker"
)

func (e *ensemble) configure(entity, key, value string) {
	e.Helper()
	_ = e.conn.Delete("/config/"+entity, -1)
	_, err := e.conn.Create("/config/"+entity, fmt.Appendf(nil, `{"version":1,"config":{%q:%q}}`, key, value), 0, zk.WorldACL(zk.PermAll))
	e.must(err)
}

func (e *ensemble) notify(entity string) {
	e.Helper()
	change := fmt.Appendf(nil, `{"version":2,"entity_path":%q}`, entity)
	_, err := e.conn.Create("/config/changes/config_change_", change, zk.FlagSequence, zk.WorldACL(zk.PermAll))
	e.must(err)
}

func TestThrottlesComeFromZooKeeper(t *testing.T) {
	const rate, replicas = "follower.replication.throttled.rate", "follower.replication.throttled.replicas"
	for release, fallback := range map[string]int64{"2.4.1": 0, "3.9.1": 5} {
		inEnsemble(t, func(e *ensemble) {
			b := simbroker.New(simbroker.Options{ID: 1, Release: release, Network: e.net.Host("b1"),
				Listeners: []simbroker.Listener{{Name: "PLAINTEXT", Addr: "b1:9092"}},
				ZooKeeper: simbroker.ZooKeeper{Servers: []string{"zk:2181"}}})
			e.must(b.Start(e.Context()))
			defer b.Close()
			want := func(when string, want int64) {
				e.Helper()
				time.Sleep(2 * time.Second)
				if got := b.Throttle(partition.ID{Topic: "t"}); got != want {
					e.Errorf("%s, %s: the rate is %d, want %d", release, when, got, want)
				}
			}
			e.configure("topics/t", replicas, "0:1")
			e.notify("topics/t")
			e.configure("brokers/<default>", rate, "5")
			e.notify("brokers/<default>")
			want("with a default", fallback)
			e.configure("brokers/1", rate, "7")
			want("without a notification", fallback)
			_, err := b.Stop(e.Context())
			e.must(err)
			e.must(b.Start(e.Context()))
			want("after a restart", 7)
			e.configure("topics/t", replicas, "")
			e.notify("topics/t")
			want("without the entry", 0)

			for range 2_000 {
				e.notify("clients/other")
			}
			time.Sleep(time.Minute)
			e.configure("topics/t", replicas, "0:1")
			e.notify("topics/t")
			want("behind many notifications", 0)
			want("after reading them", 7)
			time.Sleep(15 * time.Minute)
			e.notify("topics/t")
			time.Sleep(time.Minute)
			if left, _, err := e.conn.Children("/config/changes"); len(left) != 1 {
				e.Errorf("%s: %d notifications are left, %v", release, len(left), err)
			}
		})
	}
}

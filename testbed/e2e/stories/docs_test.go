package stories

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/docs"
	"baton/testbed/e2e/kafka"
)

// An operator follows first-hour.md, install.md, takeover.md and migration.md on a real cluster, command by command. Only addresses and
// paths are replaced. A migration to KRaft that was rolled back has left /migration.
func TestTakeoverPages(t *testing.T) {
	s := begin(t, kafka.Options{DataBytes: 1, BrokerSession: 18 * time.Second})
	s.must(s.cluster.CreateTopicOn(s.ctx, "orders", slices.Repeat([][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}}, 2)...))
	s.produce(s.cluster.Seeds(), 6, "orders")
	if s.cluster.Version() == kafka.DefaultVersion && os.Getenv("BATON_IBP") == "" { // the guide shows the outputs of this release
		s.followFirstHour()
	}
	sh := s.shell()
	sh.java("zookeeper-shell", "org.apache.zookeeper.ZooKeeperMainWithTlsSupportForKafka -server")
	dir := sh.dir
	ports, err := kafka.ReservePorts(t, 2)
	s.must(err)
	zk := s.cluster.ConnectString()
	var script strings.Builder
	script.WriteString("zookeeper-shell " + zk + " create /migration\n")
	// In place of the service, Baton runs in the background of the shell while the commands of takeover.md do.
	before := map[string]string{
		"takeover.md":  "baton run 2> baton.log &\nuntil baton status | grep ', ready$' || ! kill -0 $!; do sleep 1; done\n",
		"migration.md": "kill %1\nwait\n",
	}
	for _, page := range []string{"install.md", "takeover.md", "migration.md"} {
		script.WriteString(before[page])
		script.WriteString(docs.Commands(docs.Text(page), "/etc/kafka/server.properties", s.cluster.Broker(1).PropertiesPath(), "/etc/baton", dir, "/run/baton", dir,
			"/var/lib/baton", dir, "PLAINTEXT://10.0.0.5:9290", kafka.Internal+"://127.0.0.1:"+id(ports[0]), "10.0.0.5:9190", "127.0.0.1:"+id(ports[1]), "10.0.0.1:2181", zk))
	}
	out := sh.run("set -mx\n"+script.String(), "BATON_CONFIG="+filepath.Join(dir, "baton.properties"))
	for _, want := range []string{"delete /migration", "claimed /controller", "is the active controller with controller epoch"} {
		contains(t, out, want)
	}
	s.embedded()
	s.neverLeaderless(s.finish())
}

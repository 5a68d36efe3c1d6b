package conformance

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

var record = flag.Bool("record", false, "record the answers of real brokers in testdata; needs Java and Maven")

// TestRecord runs the scripts on a real broker of each release, one after the other, and compares the answers with the recorded ones.
// With -record it stores them instead.
func TestRecord(t *testing.T) {
	if !*record {
		tier.Need(t, tier.Release)
	}
	for _, rel := range releases {
		t.Run(rel.name, func(t *testing.T) {
			b := startKafka(t, rel)
			ports, err := kafka.ReservePorts(t, 1)
			must(t, err)
			r := &run{T: t, release: rel, broker: b, silent: fmt.Sprint("127.0.0.1:", ports[0]),
				dial: func(addr string) (net.Conn, error) { return kafka.Dial(t.Context(), addr) },
				peer: startPeer(t, rel, simbroker.TCP{}, "127.0.0.1:0", b.cluster.ZooKeeper.Addrs())}
			lines := r.play()
			if *record && !t.Failed() {
				writeRecording(t, rel, lines)
			}
			if recorded := readRecording(t, rel); !slices.Equal(recorded, lines) {
				t.Errorf("the recording is outdated; run make record-brokers:\n%s", strings.Join(compare(recorded, lines, nil), "\n"))
			}
		})
	}
}

type realBroker struct {
	t       *testing.T
	cluster *kafka.Cluster
	b       *kafka.Broker
	failed  string // the name of the failed directory, after it was moved away
}

func startKafka(t *testing.T, rel release) *realBroker {
	c := kafka.Start(t, kafka.Options{Version: rel.name, Brokers: 1, LogDirs: 2, BrokerSession: 30 * time.Second,
		Authorizer: true, Users: []string{clusterUser, unknownUser},
		Overrides: map[string]string{
			"min.insync.replicas":        strconv.Itoa(minISR),
			"replica.lag.time.max.ms":    strconv.FormatInt(lagTime.Milliseconds(), 10),
			"log.retention.ms":           "-1",
			"controlled.shutdown.enable": "false",
			// A broker notices a failed directory when it writes this checkpoint.
			"replica.high.watermark.checkpoint.interval.ms": "500",
		}})
	b := &realBroker{t: t, cluster: c, b: c.Broker(1)}
	b.takeController()
	b.grant()
	return b
}

// takeController gives the role to an id that no process has.
func (b *realBroker) takeController() {
	holder := fmt.Appendf(nil, `{"version":1,"brokerid":%d,"timestamp":"1"}`, controllerID)
	_, err := b.cluster.Conn.Multi(&zk.DeleteRequest{Path: "/controller", Version: -1},
		&zk.CreateRequest{Path: "/controller", Data: holder, Acl: zk.WorldACL(zk.PermAll)})
	must(b.t, err)
}

// grant stores the quota, and the permission of clusterUser. The harness has stored those of batonUser. The broker reads them
// when the script "restart" restarts it.
func (b *realBroker) grant() {
	conn, path := b.cluster.Conn, "/kafka-acl/Cluster/kafka-cluster"
	acls, _, err := conn.Get(path)
	must(b.t, err)
	entry := fmt.Sprintf(`[{"principal":%q,"permissionType":"Allow","operation":"ClusterAction","host":"*"},`, kafka.Principal(clusterUser))
	_, err = conn.Set(path, []byte(strings.Replace(string(acls), "[", entry, 1)), -1)
	must(b.t, err)
	// The scripts need a user who may read topics, but not their settings.
	const topics = "/kafka-acl/Topic/*"
	acls, _, err = conn.Get(topics)
	must(b.t, err)
	_, err = conn.Set(topics, []byte(strings.Replace(string(acls), `"DescribeConfigs"`, `"Describe"`, 1)), -1)
	must(b.t, err)
	quota := fmt.Appendf(nil, `{"version":1,"config":{"consumer_byte_rate":"%d"}}`, bytesPerSecond)
	_, err = conn.Create("/config/clients/"+throttledClient, quota, 0, zk.WorldACL(zk.PermAll))
	must(b.t, err)
}

func (b *realBroker) addr(listener string) string { return b.b.Addr(listener) }

func (b *realBroker) epoch() int64 {
	epoch, err := b.b.Epoch()
	must(b.t, err)
	return epoch
}

func (b *realBroker) dirOf(topic string, number int32) string {
	for _, dir := range append([]string{b.failed}, b.b.DataDirs()...) {
		if _, err := os.Stat(filepath.Join(dir, fmt.Sprint(topic, "-", number))); dir != "" && err == nil {
			return dir
		}
	}
	return ""
}

func (b *realBroker) hasLog(topic string, number int32) bool { return b.dirOf(topic, number) != "" }

func (b *realBroker) restart() {
	ctx, cancel := context.WithTimeout(b.t.Context(), 5*patience)
	defer cancel()
	must(b.t, b.b.Restart(ctx))
}

// failDirOf puts a file in the place of the directory, because a broker that starts would create a missing directory.
func (b *realBroker) failDirOf(topic string) {
	dir := b.dirOf(topic, 0)
	b.failed = dir + ".failed"
	must(b.t, os.Rename(dir, b.failed))
	must(b.t, os.WriteFile(dir, nil, 0o600))
}

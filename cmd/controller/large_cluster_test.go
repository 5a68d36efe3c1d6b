package main

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/internal/testkit/benchsize"
	"baton/internal/testkit/testcluster"
	"baton/zkserver"
)

// BenchmarkPartitions100000 measures `baton partitions` on a cluster with 100,000 partitions in 2,000 topics. Half of them are not led by their
// preferred leader and have fewer in-sync replicas than min.insync.replicas.
func BenchmarkPartitions100000(b *testing.B) {
	silent, err := net.Listen("tcp", "127.0.0.1:0") // the brokers accept connections, and do not respond
	if err != nil {
		b.Fatal(err)
	}
	defer silent.Close() //nolint:errcheck // ends with the benchmark
	zooKeeper := largeZooKeeper(b, benchsize.Of(2000), 50, silent.Addr().(*net.TCPAddr).Port, "2")
	dir := b.TempDir()
	socket := filepath.Join(dir, "b.sock")
	ctx, cancel := context.WithCancel(b.Context())
	defer cancel()
	run := func(args ...string) result { return commandIn(ctx, b, args...) }
	done := make(chan result, 1)
	go func() {
		done <- run("run", "--set", "zookeeper.connect="+zooKeeper, "--set", "node.id=2000001", "--set", "listeners=PLAINTEXT://127.0.0.1:0",
			"--set", "admin.socket="+socket, "--set", "admin.listener=", "--set", "auto.leader.rebalance.enable=false", "--config", "/dev/null")
	}()
	for end := time.Now().Add(time.Minute); run("partitions", "--socket", socket).code != 0; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			b.Fatal(run("status", "--socket", socket))
		}
	}
	for _, args := range [][]string{{"--limit", "50"}, {"--offline"}, {"--not-preferred"}, {"--limit", "0"}, {"-o", "json"}} {
		b.Run(fmt.Sprint(args), func(b *testing.B) {
			for b.Loop() {
				if r := run(append([]string{"partitions", "--socket", socket}, args...)...); r.code != 0 {
					b.Fatal(r.errs)
				}
			}
		})
	}
	b.Log(run("partitions", "--socket", socket, "--limit", "3").out)
	cancel()
	<-done
}

// largeZooKeeper starts a ZooKeeper with topics of each partitions, and with three brokers on a port. It returns its address.
// Every second partition has the ISR oddISR.
func largeZooKeeper(b *testing.B, topics, each, port int, oddISR string) string {
	b.Helper()
	zooKeeper := testcluster.ZooKeeper(b, testcluster.AnyPort, zkserver.Options{TickTime: time.Second, MaxSession: time.Minute})
	conn, _, err := zk.Connect([]string{zooKeeper}, time.Minute, zk.WithLogInfo(false))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(conn.Close)
	write := func(flags int32, at ...string) { // paths and contents
		ops := make([]any, 0, len(at)/2)
		for i := 0; i < len(at); i += 2 {
			ops = append(ops, &zk.CreateRequest{Path: at[i], Data: []byte(at[i+1]), Acl: zk.WorldACL(zk.PermAll), Flags: flags})
		}
		if _, err := conn.Multi(ops...); err != nil {
			b.Fatal(err)
		}
	}
	write(0, "/brokers", "", "/brokers/ids", "", "/brokers/topics", "", "/config", "", "/config/topics", "", "/cluster", "", "/cluster/id", `{"version":"1","id":"abc"}`)
	for id := 1; id <= 3; id++ {
		write(zk.FlagEphemeral, fmt.Sprint("/brokers/ids/", id), fmt.Sprintf(`{"version":4,"host":"127.0.0.1","port":%[1]d,"jmx_port":-1,"timestamp":"1","endpoints":["PLAINTEXT://127.0.0.1:%[1]d"],"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"}}`,
			port))
	}
	for t := range topics {
		path, assignment, states := fmt.Sprintf("/brokers/topics/topic-%04d", t), "", []string(nil)
		for p := range each {
			isr := "1,2,3"
			if p%2 == 1 {
				isr = oddISR
			}
			assignment += fmt.Sprintf(`,"%d":[1,2,3]`, p)
			states = append(states, fmt.Sprintf("%s/partitions/%d", path, p), "", fmt.Sprintf("%s/partitions/%d/state", path, p),
				fmt.Sprintf(`{"controller_epoch":1,"leader":%c,"version":1,"leader_epoch":0,"isr":[%s]}`, isr[0], isr))
		}
		write(0, append([]string{path, `{"version":2,"partitions":{` + assignment[1:] + `},"adding_replicas":{},"removing_replicas":{}}`, path + "/partitions", "",
			fmt.Sprintf("/config/topics/topic-%04d", t), `{"version":1,"config":{"min.insync.replicas":"2"}}`}, states...)...)
	}
	return zooKeeper
}

// commandIn runs one command line, with what `baton run` needs.
func commandIn(ctx context.Context, b *testing.B, args ...string) result {
	b.Helper()
	var out, errs bytes.Buffer
	a := &app{in: strings.NewReader(""), out: &out, errs: &errs, environ: []string{"TMPDIR=" + b.TempDir()}, newNode: newRealNode, connect: realConnect,
		signals: func() (<-chan os.Signal, func()) { return nil, func() {} }}
	code := a.main(ctx, args)
	return result{code, out.String(), errs.String()}
}

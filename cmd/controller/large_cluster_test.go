package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/testbed/kit/testcluster"
	"baton/testbed/simzk"
)

// largeZooKeeper starts a ZooKeeper with topics of each partitions, and with three brokers on a port. It returns its address.
// Every second partition has the ISR oddISR.
func largeZooKeeper(b *testing.B, topics, each, port int, oddISR string) string {
	b.Helper()
	zooKeeper := testcluster.ZooKeeper(b, testcluster.AnyPort, simzk.Options{TickTime: time.Second, MaxSession: time.Minute})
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

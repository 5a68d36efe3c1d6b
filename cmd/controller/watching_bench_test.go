package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/kit/benchsize"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
)

// BenchmarkWatching100000 measures the processor time of Batons that watch 100,000 partitions, with and without backup.dir.
// BATON_OTHER names the binary of another Baton. All run at the same time, so that a busy machine affects them equally.
func BenchmarkWatching100000(b *testing.B) {
	if _, err := os.Stat("/proc/self/stat"); err != nil {
		tier.Unable(b, "only Linux shows the processor time of a running process")
	}
	topics, phase := benchsize.Of(20_000), time.Duration(benchsize.Of(60_000))*time.Millisecond
	broker := scriptedBroker(b, zooKeeperBrokerKeys, func(req kmsg.Request, self *net.TCPAddr) kmsg.Response {
		if req.Key() == kmsg.DescribeLogDirs.Int16() {
			return &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{{Dir: "/data"}}}
		}
		return describing("inter.broker.protocol.version", "3.9-IV0")(req, self)
	})
	zooKeeper := largeZooKeeper(b, topics, 5, broker.Port, "2")
	conn, _, err := zk.Connect([]string{zooKeeper}, time.Minute, zk.WithLogInfo(false))
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close()
	testcluster.Put(b, conn, "/controller_epoch", "1")
	role := []byte(`{"version":1,"brokerid":1,"timestamp":"1"}`)
	if _, err := conn.Create("/controller", role, zk.FlagEphemeral, zk.WorldACL(zk.PermAll)); err != nil {
		b.Fatal(err)
	}
	pids := map[string]int{}
	for name, binary := range map[string]string{"this": os.Args[0], "other": os.Getenv("BATON_OTHER")} {
		if binary != "" {
			pids[name] = startProcess(b, binary, zooKeeper, len(pids), "controller.mode=observe\nbackup.dir=")
			pids[name+"+backups"] = startProcess(b, binary, zooKeeper, len(pids), "controller.mode=observe\nbackup.dir="+b.TempDir())
		}
	}
	used := map[string]float64{}
	measure := func(what string, during func()) {
		during()
		for name, pid := range pids {
			now := processorSeconds(b, pid)
			b.ReportMetric(now-used[name], what+"/"+name+"/cpu-s")
			used[name] = now
		}
	}
	for b.Loop() {
		measure("1-start", func() { time.Sleep(2 * phase) }) // with the first backup
		measure("2-idle", func() { time.Sleep(phase) })
		measure("3-changes", func() {
			for t := range 6 {
				testcluster.Put(b, conn, fmt.Sprintf("/config/topics/topic-%04d", t), `{"version":1,"config":{"retention.ms":"1000"}}`)
				testcluster.Put(b, conn, fmt.Sprintf("/brokers/topics/topic-%04d/partitions/1/state", t),
					`{"controller_epoch":1,"leader":2,"version":1,"leader_epoch":0,"isr":[2,1,3]}`)
				time.Sleep(phase / 6)
			}
		})
	}
}

// BenchmarkIdle200Brokers measures the share of a core that an active Baton uses while nothing happens to 100,000 partitions.
// Another one has only three brokers. The difference is what the probes cost at most.
func BenchmarkIdle200Brokers(b *testing.B) {
	if _, err := os.Stat("/proc/self/stat"); err != nil {
		tier.Unable(b, "only Linux shows the processor time of a running process")
	}
	keys := append([]kmsg.Key{kmsg.UpdateMetadata, kmsg.StopReplica}, zooKeeperBrokerKeys...)
	broker := scriptedBroker(b, keys, func(req kmsg.Request, self *net.TCPAddr) kmsg.Response {
		if states, ok := req.(*kmsg.LeaderAndISRRequest); ok {
			resp := &kmsg.LeaderAndISRResponse{}
			for _, t := range states.TopicStates {
				for _, p := range t.PartitionStates {
					resp.Partitions = append(resp.Partitions, kmsg.LeaderAndISRResponseTopicPartition{Topic: t.Topic, Partition: p.Partition})
				}
			}
			return resp
		}
		if k := kmsg.Key(req.Key()); k != kmsg.Metadata && k != kmsg.DescribeConfigs {
			return req.ResponseKind()
		}
		return describing("inter.broker.protocol.version", "2.7-IV2")(req, self) // so that no topic needs an id
	})
	phase, pids := time.Duration(benchsize.Of(60_000))*time.Millisecond, map[string]int{}
	for _, brokers := range []int{200, 3} {
		zooKeeper := largeZooKeeper(b, benchsize.Of(20_000), 5, broker.Port, "1,2,3")
		conn, _, err := zk.Connect([]string{zooKeeper}, time.Minute, zk.WithLogInfo(false))
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(conn.Close)
		registration, _, err := conn.Get("/brokers/ids/1")
		for id := 4; id <= brokers && err == nil; id++ {
			_, err = conn.Create(fmt.Sprint("/brokers/ids/", id), registration, zk.FlagEphemeral, zk.WorldACL(zk.PermAll))
		}
		if err != nil {
			b.Fatal(err)
		}
		pids[fmt.Sprint(brokers, "-brokers")] = startProcess(b, os.Args[0], zooKeeper, len(pids), "controller.mode=active\nbackup.dir=")
	}
	time.Sleep(2 * phase)
	for b.Loop() {
		before := map[string]float64{}
		for name, pid := range pids {
			before[name] = processorSeconds(b, pid)
		}
		time.Sleep(phase)
		for name, pid := range pids {
			b.ReportMetric(100*(processorSeconds(b, pid)-before[name])/phase.Seconds(), name+"/%-of-a-core")
		}
	}
}

// startProcess starts the n-th Baton with some more settings, and returns its process id.
func startProcess(b *testing.B, binary, zooKeeper string, n int, settings string) int {
	dir := b.TempDir()
	file := filepath.Join(dir, "baton.properties")
	if err := os.WriteFile(file, fmt.Appendf(nil, "node.id=%d\nlisteners=PLAINTEXT://127.0.0.1:0\nadmin.listener=\nadmin.socket=\n"+
		"inter.broker.protocol.version=3.9\nlog.level=error\nzookeeper.connect=%s\njournal.dir=%s\n%s\n",
		2000001+n, zooKeeper, filepath.Join(dir, "journal"), settings), 0o600); err != nil {
		b.Fatal(err)
	}
	cmd := exec.Command(binary, "run", "--config", file)
	cmd.Env, cmd.Stderr = []string{asController + "=1", "XDG_STATE_HOME=" + dir}, os.Stderr
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() }) // it was killed, which is an error
	return cmd.Process.Pid
}

// processorSeconds returns the user and system time of a process, which has to run.
func processorSeconds(b *testing.B, pid int) (seconds float64) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
	if err != nil || fields[0] == "Z" {
		b.Fatalf("process %d has ended (%v)", pid, err)
	}
	for _, field := range fields[11:13] {
		ticks, _ := strconv.ParseFloat(field, 64)
		seconds += ticks / 100
	}
	return seconds
}

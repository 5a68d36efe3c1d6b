package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/testkit/benchsize"
)

// BenchmarkAddress100000 measures commands that read 100,000 partitions in 20,000 topics from an address, as processes of their own.
// Each of the three brokers reports a log of each partition.
func BenchmarkAddress100000(b *testing.B) {
	topics, each := benchsize.Of(20_000), 5
	dir := kmsg.DescribeLogDirsResponseDir{Dir: "/data"}
	for t := range topics {
		logs := kmsg.DescribeLogDirsResponseDirTopic{Topic: fmt.Sprintf("topic-%04d", t)}
		for p := range int32(each) {
			logs.Partitions = append(logs.Partitions, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: p, Size: int64(1000 * t)})
		}
		dir.Topics = append(dir.Topics, logs)
	}
	var fetched atomic.Int64
	keys := append([]kmsg.Key{kmsg.ListOffsets, kmsg.Fetch}, zooKeeperBrokerKeys...)
	broker := scriptedBroker(b, keys, func(req kmsg.Request, self *net.TCPAddr) kmsg.Response {
		switch r := req.(type) {
		case *kmsg.DescribeLogDirsRequest:
			return &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{dir}}
		case *kmsg.FetchRequest:
			fetched.Add(1)
			return emptyFetch(r)
		}
		return describing("min.insync.replicas", "2")(req, self)
	})
	zooKeeper := largeZooKeeper(b, topics, each, broker.Port, "2")
	for _, line := range []string{"status", "topics --sort size"} {
		b.Run(line, func(b *testing.B) {
			for b.Loop() {
				var out strings.Builder
				cmd := exec.CommandContext(b.Context(), os.Args[0], append(strings.Fields(line), "--zookeeper", zooKeeper)...)
				cmd.Env, cmd.Stdout, cmd.Stderr = []string{asController + "=1"}, &out, &out
				peak, err := peakMemory(cmd)
				complete := strings.Contains(out.String(), "3 of 3 brokers") && !strings.Contains(out.String(), "warning:")
				if err != nil || !complete || fetched.Load() == 0 {
					b.Fatalf("%v\n%s", err, &out)
				}
				b.ReportMetric(float64(peak)/1e6, "peak-MB")
				b.ReportMetric((cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), "cpu-s")
			}
		})
	}
}

func emptyFetch(req *kmsg.FetchRequest) kmsg.Response {
	resp := &kmsg.FetchResponse{}
	for _, t := range req.Topics {
		out := kmsg.FetchResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.FetchResponseTopicPartition{Partition: p.Partition})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// peakMemory runs a process, and returns its highest resident memory in bytes. The figure of wait4 would include the memory that this
// process had when it started the other one.
func peakMemory(cmd *exec.Cmd) (peak int64, _ error) {
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			return peak, err
		case <-time.After(5 * time.Millisecond):
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid)) // only Linux has it
			if _, rest, ok := strings.Cut(string(status), "VmHWM:"); ok {
				kB, _ := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
				peak = max(peak, kB<<10)
			}
		}
	}
}

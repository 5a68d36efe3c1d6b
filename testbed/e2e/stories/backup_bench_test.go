package stories

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"baton/internal/sleep"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
	"baton/zkstore/backup"

	"github.com/go-zookeeper/zk"
)

// BenchmarkBackup has 100,000 partitions in a real ZooKeeper. It measures both commands, and the elections after the crash of a simulated
// broker, with and without backups, while a topic is created every second. That broker has 60 other partitions.
func BenchmarkBackup(b *testing.B) {
	tier.Need(b, tier.Release, tier.Soak)
	kafka.RequireJava(b)
	ensemble, err := kafka.StartZooKeeper(b.Context(), b, kafka.ZooKeeperOptions{HeapMB: 1024, Shipped: true})
	must(b, err)
	l := largeTree{server: ensemble.Servers[0]}
	l.binary, err = batonproc.Build(b.Context())
	must(b, err)
	l.Watcher, err = kafka.NewWatcher(b, ensemble.Addrs(), "")
	must(b, err)
	testcluster.Put(b, l.Conn, "/cluster/id", `{"version":"1","id":"large"}`)
	testcluster.Put(b, l.Conn, "/brokers/topics", "")
	testcluster.Put(b, l.Conn, "/config/topics", "")
	for t := range 2000 {
		l.addTopic(b, fmt.Sprint("topic-", t), 50, -1, "[7,8,9]")
	}
	file, restores := filepath.Join(b.TempDir(), "large.backup"), 0
	b.Run("backup", func(b *testing.B) {
		for b.Loop() {
			l.measure(b, "backup", file, "--zookeeper", l.server.Addr())
		}
	})
	b.Run("restore", func(b *testing.B) { // only once, because each restored tree stays in ZooKeeper's memory
		restores++
		l.measure(b, "restore", file, "--yes", "--zookeeper", fmt.Sprint(l.server.Addr(), "/restored-", restores))
	})
	for id := range int32(3) {
		l.brokers = append(l.brokers, testcluster.StartBroker(b, testcluster.Options(id+1, l.server.Addr(), 4*time.Second)))
	}
	l.addTopic(b, "live", 60, 1, "[1,2,3]")
	b.Run("elections", l.compareElections)
}

// compareElections lets the variants take turns, so that other work on the machine and the growth of the tree affect both.
func (l largeTree) compareElections(b *testing.B) {
	ctx, cancel := context.WithCancel(b.Context())
	var creating sync.WaitGroup
	defer creating.Wait()
	defer cancel()
	creating.Go(func() {
		for i := 0; sleep.For(ctx, time.Second); i++ {
			name := fmt.Sprint("new-", i) // its replicas are offline, so the crashes always move the same leaders
			if _, err := l.Conn.Multi(topicOps(name, 1, -1, "[7,8,9]")...); err != nil {
				b.Errorf("creating %s: %v", name, err)
			}
		}
	})
	took, memory := map[string][]float64{}, map[string]float64{}
	for _, variant := range []string{"without", "with", "with", "without"} {
		dir := ""
		if variant == "with" {
			dir = b.TempDir()
		}
		ms, mb := l.elections(b, dir)
		took[variant], memory[variant] = append(took[variant], ms...), max(memory[variant], mb)
	}
	b.ReportMetric(0, "ns/op")
	for variant, ms := range took {
		slices.Sort(ms)
		b.ReportMetric(ms[0], variant+"-min-ms")
		b.ReportMetric(ms[len(ms)/2], variant+"-median-ms")
		b.ReportMetric(ms[len(ms)-1], variant+"-max-ms")
		b.ReportMetric(memory[variant], variant+"-MB")
	}
}

type largeTree struct {
	*kafka.Watcher
	server  *kafka.ZooKeeperServer
	binary  string
	brokers []*simbroker.Broker
}

func (l largeTree) addTopic(b *testing.B, name string, partitions, leader int, replicas string) {
	_, err := l.Conn.Multi(topicOps(name, partitions, leader, replicas)...)
	must(b, err)
}

func topicOps(name string, partitions, leader int, replicas string) (ops []any) {
	create := func(path, data string) {
		ops = append(ops, &zk.CreateRequest{Path: path, Data: []byte(data), Acl: zk.WorldACL(zk.PermAll)})
	}
	path, assignment := "/brokers/topics/"+name, ""
	for p := range partitions {
		assignment += fmt.Sprintf(`,"%d":%s`, p, replicas)
	}
	create("/config/topics/"+name, `{"version":1,"config":{"retention.ms":"-1"}}`)
	create(path, `{"version":2,"partitions":{`+assignment[1:]+`}}`)
	create(path+"/partitions", "")
	for p := range partitions {
		create(fmt.Sprint(path, "/partitions/", p), "")
		create(fmt.Sprint(path, "/partitions/", p, "/state"),
			fmt.Sprintf(`{"controller_epoch":1,"leader":%d,"version":1,"leader_epoch":0,"isr":%s}`, leader, replicas))
	}
	return ops
}

func (l largeTree) measure(b *testing.B, args ...string) {
	cmd, begun := exec.CommandContext(b.Context(), l.binary, args...), time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(time.Since(begun).Seconds(), "s")
	b.ReportMetric((cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), "cpu-s")
	b.ReportMetric(float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)*1024/1e6, "MB")
}

// elections returns the times of some elections in ms, and Baton's peak memory in MB. With backups, each one is made while a backup reads.
func (l largeTree) elections(b *testing.B, backups string) (took []float64, memory float64) {
	ctx, cancel := context.WithTimeout(b.Context(), 10*time.Minute)
	defer cancel()
	args := []string{l.binary, "run", "--config", "/dev/null"}
	for _, setting := range []string{"zookeeper.connect=" + l.server.Addr(), "node.id=2000001", "listeners=PLAINTEXT://127.0.0.1:0",
		"controller.mode=active", "admin.listener=", "admin.socket=", "journal.dir=", "auto.leader.rebalance.enable=false",
		"backup.dir=" + backups} {
		args = append(args, "--set", setting)
	}
	baton, err := kafka.StartProcess(b, "baton", filepath.Join(b.TempDir(), "baton.log"), args...)
	must(b, err)
	for round := range 6 {
		must(b, l.WaitISRFull(ctx, "live"))
		time.Sleep(3 * time.Second) // the broker that has started gets its metadata
		state, err := l.State("live", "59")
		must(b, err)
		if backups != "" {
			l.awaitManyReads(ctx, b)
		}
		leader, begun := l.brokers[state.Leader-1], time.Now()
		must(b, leader.Crash(simbroker.CrashOptions{}))
		must(b, l.Until(ctx, "an election", func(r *kafka.Reads) (string, error) {
			data, err := r.Get("/brokers/topics/live/partitions/59/state")
			if strings.Contains(string(data), fmt.Sprintf(`"leader":%d,`, state.Leader)) {
				return "a new leader", err
			}
			return "", err
		}))
		if round > 0 { // the first one includes Baton's start
			took = append(took, time.Since(begun).Seconds()*1000)
		}
		must(b, l.WaitBrokers(ctx, slices.DeleteFunc([]int{1, 2, 3}, func(id int) bool { return id == state.Leader })...))
		must(b, leader.Start(ctx))
	}
	if backups != "" {
		files, _ := filepath.Glob(filepath.Join(backups, "*.backup"))
		if len(files) == 0 {
			b.Fatal("Baton has saved no backup")
		}
		newest := slices.Max(files)
		info, err := os.Stat(newest)
		must(b, err)
		head, err := backup.ReadHead(newest)
		must(b, err)
		b.ReportMetric(info.ModTime().Sub(head.Mark.Seen).Seconds(), "backup-s")
	}
	memory = memoryOf(b, baton.PID(), "VmHWM")
	must(b, baton.Terminate(ctx))
	return took, memory
}

// awaitManyReads returns while a backup has its connection.
func (l largeTree) awaitManyReads(ctx context.Context, b *testing.B) {
	usual := len(l.brokers) + 3 // with those of Baton, of this benchmark, and of srvr
	must(b, kafka.Eventually(ctx, "a backup", func(ctx context.Context) (bool, error) {
		text, err := l.server.FourLetterWord(ctx, "srvr")
		_, text, _ = strings.Cut(text, "Connections: ")
		var connections int
		fmt.Sscan(text, &connections)
		return connections > usual, err
	}))
}

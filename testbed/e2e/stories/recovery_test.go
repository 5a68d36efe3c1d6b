package stories

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/docs"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// TestRecoveryPage is the incident on real brokers as docs/recovery.sh has it for its readers, with their shell and Kafka's own tools: the
// only in-sync replica dies, of the two that are left the preferred one is far behind, both were restarted in between. The
// replica that loses least leads, and what is lost, read from the dead leader's disk, is what was shown before, exactly, as the
// leader was idle when it died. Kafka's own controller loses more on the same state.
func TestRecoveryPage(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka)
	t.Parallel()
	kafka.RequireJava(t)
	needsRelease(t)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute) // on a busy machine brokers take a minute to start
	defer cancel()
	dir, out := runScript(ctx, t, "recovery.sh")
	t.Log(out)
	for _, want := range []string{"offline: no replica of the ISR [2] is online; 3, 1 could lead, but with loss of records", "nothing was changed: --accept-data-loss is required: 1 has more",
		"Broker 1 is now the leader of orders-0.", "broker 2 is dead", "requested with replica 1 as the new leader; the loss shown was 10\n",
		"orders-0, led by 1 as Baton measured: 10 of 100 records are lost", "orders-1, led by 3 as Kafka elected:  40 of 100 records are lost"} {
		contains(t, out, want)
	}
	plan, err := os.ReadFile(filepath.Join(dir, "plan.json"))
	must(t, err)
	var m admin.Measurement
	if err := json.Unmarshal(plan, &m); err != nil {
		t.Fatalf("%v in %s", err, plan)
	}
	if m.Leader != 1 || len(m.Doubts) > 0 || len(m.Replicas) != 3 || m.Replicas[1].Log == nil || m.Replicas[2].Log == nil {
		t.Fatalf("the plan: %s", plan)
	}
	exactly(t, m.Replicas[2].Log, 10)
	exactly(t, m.Replicas[1].Log, 40)
	checkpoint, err := os.ReadFile(filepath.Join(dir, "disk-1", "replication-offset-checkpoint"))
	if err != nil || !strings.Contains(string(checkpoint), "orders 0 0\n") {
		t.Errorf("1 was to know no high watermark when it came back: %v\n%s", err, checkpoint)
	}
}

// runScript runs a script of docs that begins with nothing, with Kafka's scripts and `baton` in the PATH, in an empty directory. What it starts
// ends with it, and with us.
func runScript(ctx context.Context, t *testing.T, name string) (dir, out string) {
	t.Helper()
	binary, err := batonproc.Build(ctx)
	must(t, err)
	bin, dir := t.TempDir(), t.TempDir()
	must(t, os.Symlink(binary, filepath.Join(bin, "baton")))
	version := kafka.SelectedVersion()
	must(t, kafka.Scripts(ctx, bin, version))
	ports, err := kafka.ReservePorts(t, 6)
	must(t, err)
	logs, err := kafka.LogDir(t)
	must(t, err)
	guard := fmt.Sprintf("( tail --pid=%d -f /dev/null; kill -9 -- -$$ ) &\n", os.Getpid())
	p, err := kafka.StartProcess(t, name, filepath.Join(logs, "page.log"), "env", "PATH="+bin+":"+os.Getenv("PATH"), "DIR="+dir,
		"PORTS="+strings.Trim(fmt.Sprint(ports), "[]"), "PROTOCOL="+version[:strings.LastIndexByte(version, '.')],
		"bash", "-c", guard+docs.Text(name))
	must(t, err)
	waited := p.Wait(ctx)
	text, err := os.ReadFile(p.LogPath())
	must(t, err)
	if waited != nil || p.ExitCode() != 0 {
		for _, f := range []string{"baton.out", "baton.err", "broker-1.out", "zookeeper.out"} {
			more, _ := os.ReadFile(filepath.Join(dir, f))
			t.Logf("%s:\n%s", f, more[max(0, len(more)-3000):])
		}
		t.Fatalf("%s: %v, exit code %d\n%s", name, waited, p.ExitCode(), text)
	}
	return dir, string(text)
}

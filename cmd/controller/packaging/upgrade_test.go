package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

// TestUpgrade installs the package of $BATON_DEB over that of the last release, $BATON_OLD_DEB, while that one is the controller. The new
// Baton continues with the settings, the takeover and the journal of the old one. It has to run as root.
func TestUpgrade(t *testing.T) {
	tier.Need(t, tier.Release, tier.Packages)
	d, old := debian{t, os.Getenv("BATON_ROOT")}, os.Getenv("BATON_OLD_DEB")
	if d.root == "" || old == "" {
		tier.Unable(t, "make test-packages prepares its Debian")
	}
	d.install(old)
	before := d.run("dpkg-query", "--show", "--showformat=${Version}", "baton")
	zooKeeper := cluster(t)
	must(t, simbroker.CreateZnodes(t.Context(), simbroker.ZooKeeper{Servers: []string{zooKeeper}, SessionTimeout: time.Minute},
		simbroker.Znode{Path: "/brokers/topics/orders", Data: `{"version":1,"partitions":{"0":[1]}}`}))
	settings := d.configure(zooKeeper)
	write(t, settings, strings.Replace(read(t, settings), "admin.listener=127.0.0.1:9190", "admin.listener=127.0.0.1:0", 1))
	edited := read(t, settings)
	d.run("install", "-d", "-o", "baton", "-g", "baton", "-m", "750", "/run/baton", "/var/lib/baton") // as systemd does
	d.run("rm", "-rf", "/var/lib/baton/journal", "/var/lib/baton/backup")

	stop := d.startBaton()
	d.awaitStatus(", ready\n")
	d.run("baton", "takeover", "--yes", "--reason", "before the upgrade")
	d.awaitStatus(", active,")
	backup := strings.TrimSpace(d.run("sh", "-c", "until ls /var/lib/baton/backup/*.backup 2> /dev/null; do sleep 0.2; done | head -1"))

	d.install(os.Getenv("BATON_DEB"))
	after := d.run("dpkg-query", "--show", "--showformat=${Version}", "baton")
	d.run("dpkg", "--compare-versions", after, "gt", before)
	contains(t, d.run("baton", "version"), after)
	if now := read(t, settings); now != edited {
		t.Errorf("the upgrade has changed the settings:\n%s", now)
	}
	// The package's script uses the new command on the old process, which runs until the service restarts.
	contains(t, d.run("baton", "status"), before)
	const socket = "/run/baton/second"
	stopSecond := d.startBaton("--set=node.id=2000002", "--set=admin.socket="+socket, "--set=journal.dir=", "--set=backup.dir=")
	contains(t, d.awaitStatus(", ready\n", "--socket", socket), after)
	d.run("baton", "handover", "2000002", "--yes")
	d.awaitStatus(", active,", "--socket", socket)
	d.run("baton", "handover", "2000001", "--yes", "--socket", socket)
	contains(t, d.awaitStatus(", active,"), before)
	stopSecond()
	stop()

	stop = d.startBaton()
	contains(t, d.awaitStatus(", active,"), after) // its mode is observe, so only the stored takeover allows the claim
	contains(t, d.run("baton", "history"), "before the upgrade")
	contains(t, d.run("baton", "restore", backup, "--dry-run"), "The file is intact")
	stop()
	d.run("dpkg", "--purge", "baton")
	d.run("rm", "-rf", "/var/lib/baton") // the next test has another cluster
}

// debian is a Debian below a directory, without a running systemd.
type debian struct {
	*testing.T
	root string
}

func (d debian) command(args ...string) *exec.Cmd {
	return exec.CommandContext(d.Context(), "chroot", append([]string{d.root}, args...)...)
}

func (d debian) run(args ...string) string {
	d.Helper()
	out, err := d.command(args...).CombinedOutput()
	if err != nil {
		d.Fatalf("%q: %v\n%s", args, err, out)
	}
	d.Logf("%q\n%s", args, out)
	return string(out)
}

// install installs a package of this host, and leaves it at /tmp/baton.deb.
func (d debian) install(deb string) {
	d.Helper()
	write(d.T, filepath.Join(d.root, "tmp", "baton.deb"), read(d.T, deb))
	d.run("dpkg", "--install", "/tmp/baton.deb")
}

// configure adds what only the operator knows, and returns the path of Baton's settings on this host.
func (d debian) configure(zooKeeper string) string {
	d.Helper()
	must(d.T, os.MkdirAll(filepath.Join(d.root, "etc", "kafka"), 0o755))
	broker := "broker.id=1\nzookeeper.connect=" + zooKeeper + "\nlisteners=PLAINTEXT://127.0.0.1:9092\n"
	must(d.T, os.Chmod(write(d.T, filepath.Join(d.root, "etc", "kafka", "server.properties"), broker), 0o644))
	own := filepath.Join(d.root, "etc", "baton", "baton.properties")
	return write(d.T, own, strings.Replace(read(d.T, own), "#listeners=PLAINTEXT://10.0.0.5:9290", "listeners=PLAINTEXT://127.0.0.1:0", 1))
}

// startBaton runs the installed program as the service's user. stop shuts it down cleanly.
func (d debian) startBaton(flags ...string) (stop func()) {
	d.Helper()
	c := exec.CommandContext(d.Context(), "chroot", append([]string{"--userspec=baton:baton", d.root, "baton", "run", "--config",
		"/etc/baton/baton.properties"}, flags...)...)
	c.Stdout, c.Stderr = d.Output(), d.Output()
	must(d.T, c.Start())
	wait := sync.OnceValue(c.Wait)
	d.Cleanup(func() { _ = wait() }) // after a failure, the end of the context has killed it
	return func() {
		d.Helper()
		must(d.T, c.Process.Signal(syscall.SIGTERM))
		must(d.T, wait())
	}
}

// awaitStatus returns the first output of `baton status` whose line about this Baton has a text.
func (d debian) awaitStatus(text string, flags ...string) string {
	d.Helper()
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(200 * time.Millisecond) {
		out, err := d.command(append([]string{"baton", "status"}, flags...)...).CombinedOutput()
		for line := range strings.Lines(string(out)) {
			if err == nil && strings.HasPrefix(line, "This instance:") && strings.Contains(line, text) {
				return string(out)
			}
		}
		if time.Now().After(end) {
			d.Fatalf("baton status does not say %q: %v\n%s", text, err, out)
		}
	}
}

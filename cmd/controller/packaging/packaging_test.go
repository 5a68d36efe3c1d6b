// Package packaging has the files from which packages of Baton are made, and their tests.
package packaging

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"baton/config"
	"baton/testbed/kit/securetest"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
	"baton/testbed/simzk"
)

// TestSettings: the configuration of the package and that of Kubernetes are valid, once the operator has added what only he knows.
func TestSettings(t *testing.T) {
	dir := t.TempDir()
	broker := write(t, filepath.Join(dir, "server.properties"), "broker.id=1\nlisteners=PLAINTEXT://b1:9092\nzookeeper.connect=zk:2181\n")
	text := strings.Replace(read(t, "baton.properties"), "/etc/kafka/server.properties", broker, 1)
	if _, _, err := config.Load(write(t, filepath.Join(dir, "baton.properties"), text), nil, nil); err == nil || !strings.Contains(err.Error(), "listeners") || strings.Contains(err.Error(), "\n") {
		t.Errorf("without an address, only that is missing: %v", err)
	}
	load := func(text string, env ...string) *config.Config {
		t.Helper()
		c, warnings, err := config.Load(write(t, filepath.Join(dir, "baton.properties"), text), nil, env)
		if err != nil || slices.ContainsFunc(warnings, func(w config.Warning) bool { return w.Severity != config.SeverityInfo }) {
			t.Fatalf("%v %v\n%s", err, warnings, text)
		}
		return c
	}
	c := load(strings.Replace(text, "#listeners", "listeners", 1))
	if c.AdminSocket != "/run/baton/admin.sock" || c.JournalDir != "/var/lib/baton/journal" || c.Mode != config.Observe ||
		c.BackupDir != "/var/lib/baton/backup" {
		t.Errorf("%+v", c)
	}
	m := readManifest(t)
	if c := load(m.settings, m.environment(t, 1)...); c.NodeID != 2000001 || c.AdvertisedListeners[0].Host != "baton-1.baton.kafka.svc" || c.InstanceName != "baton-1" {
		t.Errorf("%+v", c)
	}
	// The manual's kustomization changes only this variable.
	renamed := m.environment(t, 1)
	renamed[slices.Index(renamed, "BATON_SERVICE="+m.set.ServiceName)] = "BATON_SERVICE=prod-baton"
	if host := load(m.settings, renamed...).AdvertisedListeners[0].Host; host != "baton-1.prod-baton.kafka.svc" {
		t.Errorf("below the Service prod-baton, Baton advertises %s", host)
	}
}

// TestRestart: systemd restarts Baton after a panic. When the watchdog sends SIGABRT, Go ends with the same exit code.
func TestRestart(t *testing.T) {
	if os.Getenv("BATON_PANIC") != "" {
		panic("as the parent process wants")
	}
	c := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestRestart$")
	c.Env = append(os.Environ(), "BATON_PANIC=1")
	var exit *exec.ExitError
	if out, err := c.CombinedOutput(); !errors.As(err, &exit) || !exit.Exited() {
		t.Fatalf("%v\n%s", err, out)
	}
	_, codes, _ := strings.Cut(read(t, "baton.service"), "\nRestartPreventExitStatus=")
	codes, _, _ = strings.Cut(codes, "\n")
	if words := strings.Fields(codes); !slices.Contains(words, "1") || slices.Contains(words, strconv.Itoa(exit.ExitCode())) {
		t.Errorf("RestartPreventExitStatus=%s: want 1 (wrong settings), and not %d (panic)", codes, exit.ExitCode())
	}
}

// TestHome: a broker's server.properties can be in /home.
func TestHome(t *testing.T) {
	contains(t, read(t, "baton.service"), "\nProtectHome=read-only\n")
}

// TestOrder: a broker that starts before every Baton elects leaders without comparing their logs.
func TestOrder(t *testing.T) {
	contains(t, read(t, "baton.service"), "\nBefore=kafka.service ")
}

// TestDependencies: the rpm package names files that it needs, because the packages that have them differ between Red Hat and SUSE.
func TestDependencies(t *testing.T) {
	var nfpm struct {
		Overrides map[string]struct{ Depends []string }
	}
	must(t, yaml.Unmarshal([]byte(read(t, "nfpm.yaml")), &nfpm))
	depends := nfpm.Overrides["rpm"].Depends
	if len(depends) == 0 || slices.ContainsFunc(depends, func(d string) bool { return !strings.HasPrefix(d, "/") }) {
		t.Errorf("the rpm package depends on %q, want paths", depends)
	}
}

// TestDebian installs the package of $BATON_DEB in the Debian below $BATON_ROOT, as `make test-packages` does. It has to run as root.
func TestDebian(t *testing.T) {
	tier.Need(t, tier.Release, tier.Packages)
	root, deb := os.Getenv("BATON_ROOT"), os.Getenv("BATON_DEB")
	if root == "" || deb == "" {
		tier.Unable(t, "make test-packages prepares its Debian")
	}
	d := debian{t, root}
	run := d.run
	d.install(deb)
	contains(t, run("baton", "--help"), "baton [command]")
	contains(t, run("id", "baton"), "(baton)")

	contains(t, run("stat", "--format=%a %U:%G", "/etc/baton/baton.properties"), "640 root:baton")
	own := d.configure(cluster(t))
	contains(t, run("baton", "config", "check"), "/run/baton/admin.sock")
	contains(t, run("baton", "check"), "broker")
	contains(t, run("baton", "dev"), "finished in")

	run("sh", "-c", "mkdir -p /var/lib/baton/journal && echo decisions > /var/lib/baton/journal/1")
	run("dpkg", "--install", "/tmp/baton.deb") // an upgrade
	contains(t, read(t, own), "\nlisteners=")
	upgradeRunning(t, root, run)
	must(t, os.Rename(own, own+".moved"))
	run("dpkg", "--install", "/tmp/baton.deb")
	must(t, os.Rename(own+".moved", own))
	run("dpkg", "--remove", "baton")
	contains(t, read(t, own), "\nlisteners=")
	contains(t, run("dpkg", "--purge", "baton"), "remains in /var/lib/baton")
	run("test", "!", "-e", "/etc/baton/baton.properties")
	contains(t, run("cat", "/var/lib/baton/journal/1"), "decisions")
	if _, err := os.Stat(filepath.Join(root, "usr", "bin", "baton")); !os.IsNotExist(err) {
		t.Errorf("the command is still there: %v", err)
	}
}

// upgradeRunning upgrades the package while the service runs. The root has no systemd, so scripts take the place of systemctl and of the running Baton,
// and write down how they are called.
func upgradeRunning(t *testing.T, root string, run func(...string) string) {
	t.Helper()
	booted, bin := filepath.Join(root, "run", "systemd", "system"), filepath.Join(root, "fake")
	must(t, os.MkdirAll(booted, 0o755))
	must(t, os.MkdirAll(bin, 0o755))
	defer os.RemoveAll(booted) //nolint:errcheck // the root is temporary
	command := func(name, script string) {
		path := write(t, filepath.Join(bin, name), "#!/bin/sh\necho \"$(basename $0) $*\" >> /tmp/calls\n"+script+"\n")
		must(t, os.Chmod(path, 0o755))
	}
	command("systemctl", "")
	for _, c := range []struct{ name, baton, want string }{
		{"another Baton runs", `echo '{ "instance": { "id": 1, "role": "active" } }'`, "status handover restart"},
		{"the only Baton", `case $1 in status) echo '{ "instance": { "id": 1, "role": "active" } }' ;; handover) exit 3 ;; esac`, "status handover restart takeover"},
		{"a standby", `echo '{ "instance": { "id": 1, "role": "standby" }, "members": [{ "role": "active" }] }'`, "status restart"},
		{"Baton does not respond", `exit 5`, "status restart"},
	} {
		command("baton", c.baton)
		_ = os.Remove(filepath.Join(root, "tmp", "calls"))
		run("env", "PATH=/fake:/usr/sbin:/usr/bin:/sbin:/bin", "dpkg", "--install", "/tmp/baton.deb")
		var calls []string
		for line := range strings.Lines(read(t, filepath.Join(root, "tmp", "calls"))) {
			if words := strings.Fields(line); words[0] == "baton" || words[1] == "restart" {
				calls = append(calls, words[1])
			}
		}
		if got := strings.Join(calls, " "); got != c.want {
			t.Errorf("%s: an upgrade runs %q, want %q", c.name, got, c.want)
		}
	}
}

// TestServeCluster is the cluster of boot.sh. $BATON_SERVE is the disk with the broker's files, among them a certificate that is valid a little later.
func TestServeCluster(t *testing.T) {
	tier.Need(t, tier.Release, tier.Packages)
	dir := os.Getenv("BATON_SERVE")
	if dir == "" {
		tier.Unable(t, "boot.sh prepares its machine")
	}
	clusterAt(t, "127.0.0.1:2181")
	ca, err := securetest.NewCA("CA")
	must(t, err)
	pair, err := ca.Issue(securetest.Options{Hosts: []string{"10.9.9.9"}, NotBefore: time.Now().Add(30 * time.Second)})
	must(t, err)
	files, err := pair.Write(dir, "admin", securetest.PKCS12, "secret")
	must(t, err)
	text := "broker.id=1\nzookeeper.connect=zk.example:2181\nlisteners=PLAINTEXT://127.0.0.1:9092\n"
	for key, value := range files.Settings() {
		text += "listener.name.admin." + key + "=" + strings.Replace(value, dir, "/etc/kafka", 1) + "\n"
	}
	must(t, os.WriteFile(filepath.Join(dir, "server.properties"), []byte(text), 0o644))
	for _, name := range []string{files.KeyStore, files.TrustStore} {
		must(t, os.Chmod(name, 0o644))
	}
	<-t.Context().Done()
}

// cluster starts a ZooKeeper and a broker in this process, and returns the address of the ZooKeeper.
func cluster(t *testing.T) string {
	t.Helper()
	return clusterAt(t, "127.0.0.1:0")
}

func clusterAt(t *testing.T, address string) string {
	t.Helper()
	address = testcluster.ZooKeeper(t, address, simzk.Options{TickTime: 200 * time.Millisecond, MaxSession: 40 * time.Second})
	testcluster.StartBroker(t, testcluster.Options(1, address, 30*time.Second))
	return address
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

// write replaces the content of a file, and keeps its mode.
func write(t *testing.T, path, text string) string {
	t.Helper()
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func contains(t *testing.T, text, want string) {
	t.Helper()
	if !bytes.Contains([]byte(text), []byte(want)) {
		t.Errorf("%q is missing in\n%s", want, text)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

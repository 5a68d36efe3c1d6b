package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/testbed/kit/testcluster"
	"baton/testbed/simzk"
)

// zooKeeperWith starts a server with pairs of a path and its content.
func zooKeeperWith(t *testing.T, znodes ...string) (string, *zk.Conn) {
	address := testcluster.ZooKeeper(t, testcluster.AnyPort, simzk.Options{})
	conn, _, err := zk.Connect([]string{address}, 30*time.Second, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	for i := 0; i < len(znodes); i += 2 {
		testcluster.Put(t, conn, znodes[i], znodes[i+1])
	}
	return address, conn
}

func clusterWithATopic(id string) []string {
	return []string{"/cluster/id", `{"version":"1","id":"` + id + `"}`, "/brokers/topics/orders", `{"version":2,"partitions":{"0":[1]}}`}
}

func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	broker, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	shop, _ := zooKeeperWith(t, append(clusterWithATopic("shop"), "/brokers/ids/1", `{"version":4,"endpoints":["PLAINTEXT://`+
		broker.Addr().String()+`"],"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"}}`)...)
	bank, _ := zooKeeperWith(t, clusterWithATopic("bank")...)
	empty, conn := zooKeeperWith(t)
	file := filepath.Join(t.TempDir(), "shop.backup")
	run := func(verb, zooKeeper string, args ...string) result {
		return command(t, func(a *app) { a.connect = realConnect }, append([]string{verb, file, "--zookeeper", zooKeeper}, args...)...)
	}
	os.WriteFile(file, []byte("something else"), 0o644)
	run("restore", empty, "--yes").want(t, 1, file, "wrong kind of file")
	run("backup", shop).want(t, 3, file, "only a backup is replaced")
	os.WriteFile(file, nil, 0o644) // as from mktemp
	run("backup", shop).want(t, 0, "1 topic with 1 partition")
	os.Truncate(file, 100)
	run("backup", shop).want(t, 0, "1 topic with 1 partition")
	if info, err := os.Stat(file); err != nil || info.Mode() != 0o600 {
		t.Errorf("the file is %v, %v", info, err)
	}
	run("backup", empty).want(t, 1, "no Kafka cluster")
	run("backup", bank).want(t, 3, "a backup of another cluster")
	run("backup", shop, "-o", "json").want(t, 0, `"shop"`)
	run("restore", bank, "--yes").want(t, 3, "of another cluster")
	empty += "/kafka"
	run("restore", empty, "--yes").want(t, 3, "cannot tell whether broker 1 has stopped", "--accept-running-brokers")
	run("restore", empty, "--dry-run").want(t, 0, "old, from", "revoked ACLs", "outdated ISRs", "would be refused now")
	go func() { // only a proxy is left
		for c, err := broker.Accept(); err == nil; c, err = broker.Accept() {
			c.Close()
		}
	}()
	restore := func(args ...string) (r result) {
		for range 30 { // on a busy machine, the proxy may hang up too late
			if r = run("restore", empty, args...); !strings.Contains(r.errs, "cannot tell") {
				break
			}
		}
		return r
	}
	restore().want(t, 3, "--yes")
	if exists, _, err := conn.Exists("/kafka"); exists || err != nil {
		t.Fatalf("a refused restore has written, %v", err)
	}
	restore("--yes").want(t, 0, "ZooKeeper is restored", "baton takeover")
	run("restore", empty, "--yes").want(t, 0, "Nothing to do")
	run("restore", empty, "--dry-run").want(t, 0, "1 topic with 1 partition", "Nothing to do")
	run("backup", empty).want(t, 3, "from before a restore")
}

// onZooKeeper runs a command whose standard input has a text.
func onZooKeeper(t *testing.T, zooKeeper, input string, args ...string) result {
	t.Helper()
	return command(t, func(a *app) { a.connect, a.in = realConnect, strings.NewReader(input) }, append(args, "--zookeeper", zooKeeper)...)
}

func TestBackupWithGaps(t *testing.T) {
	t.Parallel()
	shop, conn := zooKeeperWith(t, append(clusterWithATopic("shop"), "/consumers/billing", "", "/config/topics/orders", "{}",
		"/config/topics/hidden", "{}", "/CruiseControlBrokerList", "")...)
	admin := zk.DigestACL(zk.PermAll, "admin", "example")
	for path, acl := range map[string][]zk.ACL{"/consumers/billing": admin, "/config/topics/hidden": admin,
		"/config/topics/orders": append(zk.WorldACL(zk.PermRead), admin...)} {
		if _, err := conn.SetACL(path, acl, -1); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(t.TempDir(), "shop.backup")
	gaps := []string{"may not read /config/topics/hidden, /consumers/billing", "masked the digest ACL of /config/topics/orders",
		"does not define, here /CruiseControlBrokerList"}
	onZooKeeper(t, shop, "", "backup", file).want(t, 4, append(gaps, "Saved cluster shop", "JAAS file")...)
	onZooKeeper(t, shop, "", "backup", file, "-o", "json").want(t, 4, `"unreadable"`, `"masked"`)
	empty, _ := zooKeeperWith(t)
	onZooKeeper(t, empty, "", "restore", file, "--yes").want(t, 0, append(gaps, "default retention", "keeps the masked digests")...)
}

func TestBackupThroughStandardStreams(t *testing.T) {
	t.Parallel()
	shop, _ := zooKeeperWith(t, clusterWithATopic("shop")...)
	empty, _ := zooKeeperWith(t)
	saved := onZooKeeper(t, shop, "", "backup", "-", "-o", "json")
	if saved.want(t, 0); !strings.Contains(saved.errs, `"topics": 1`) {
		t.Errorf("standard error has %q", saved.errs)
	}
	onZooKeeper(t, empty, saved.out, "restore", "-").want(t, 3, "--yes or --dry-run")
	onZooKeeper(t, empty, "", "restore", "-", "--dry-run").want(t, 1, "standard input: the file is empty")
	onZooKeeper(t, empty, saved.out, "restore", "-", "--dry-run").want(t, 0, "in standard input", "1 topic with 1 partition")
	onZooKeeper(t, empty, saved.out, "restore", "-", "--yes").want(t, 0, "ZooKeeper is restored")

	terminal := func(a *app) { a.connect, a.color, a.tty = realConnect, true, true }
	command(t, terminal, "backup", "-", "--zookeeper", shop).want(t, 3, "is a terminal")
	command(t, terminal, "restore", "-", "--yes", "--zookeeper", empty).want(t, 2, "is a terminal")

	// As `backup /dev/stdout > FILE`.
	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	command(t, func(a *app) { a.connect, a.out = realConnect, out }, "backup", fmt.Sprint("/dev/fd/", out.Fd()), "--zookeeper", shop).
		want(t, 0, "to standard output")
	onZooKeeper(t, shop, "", "restore", out.Name(), "--dry-run").want(t, 0, "1 topic with 1 partition")
	if info, err := out.Stat(); err != nil || info.Mode() != 0o600 {
		t.Errorf("the file is %v, %v", info, err)
	}
}

func TestBackupThroughANamedPipe(t *testing.T) {
	t.Parallel()
	shop, _ := zooKeeperWith(t, clusterWithATopic("shop")...)
	empty, _ := zooKeeperWith(t)
	dir := t.TempDir()
	pipe, unused := filepath.Join(dir, "pipe"), filepath.Join(dir, "unused")
	if err := errors.Join(syscall.Mkfifo(pipe, 0o600), syscall.Mkfifo(unused, 0o600)); err != nil {
		t.Fatal(err)
	}
	restored := make(chan result)
	go func() { restored <- onZooKeeper(t, empty, "", "restore", pipe, "--yes") }()
	onZooKeeper(t, shop, "", "backup", pipe).want(t, 0, "Saved cluster shop")
	(<-restored).want(t, 0, "ZooKeeper is restored")
	onZooKeeper(t, shop, "", "backup", dir).want(t, 1, "is a directory")
	onZooKeeper(t, empty, "", "restore", unused, "--yes", "--timeout", "10ms").want(t, 1, "has not finished", "--timeout 10ms")
	if writer, err := os.OpenFile(unused, os.O_RDWR, 0); err == nil { // it ends the command's read
		writer.Close()
	}
}

func TestRememberedCluster(t *testing.T) {
	t.Parallel()
	shop, _ := zooKeeperWith(t, clusterWithATopic("shop")...)
	bank, _ := zooKeeperWith(t, clusterWithATopic("bank")...)
	dir, err := os.MkdirTemp("", "baton") // short enough for a socket
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	runUntil := func(zooKeeper, verdict string, args ...string) {
		t.Helper()
		ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
		file := configFile(t, "zookeeper.connect="+zooKeeper, "listeners=PLAINTEXT://127.0.0.1:0", "admin.listener=", "admin.socket="+dir+"/s")
		a := &app{out: io.Discard, errs: io.Discard, environ: []string{"TMPDIR=" + dir}, newNode: newRealNode,
			signals: func() (<-chan os.Signal, func()) { return nil, func() {} }}
		var running sync.WaitGroup
		running.Go(func() { a.main(ctx, append([]string{"run", "--config", file}, args...)) })
		defer running.Wait()
		defer stop()
		for r := (result{}); !strings.Contains(r.out, verdict); time.Sleep(50 * time.Millisecond) {
			if r = command(t, nil, "status", "--socket", dir+"/s"); ctx.Err() != nil {
				t.Fatalf("with %v, want %q in\n%s%s", args, verdict, r.out, r.errs)
			}
		}
	}
	const accepted, refused = "Start broker 1", "ZooKeeper has another cluster"
	kept := "--set=journal.dir=" + dir + "/kept"
	runUntil(shop, accepted, kept)
	runUntil(bank, refused, kept)
	runUntil(bank, accepted, kept, "--forget-cluster=shop")
	runUntil(shop, refused, kept, "--forget-cluster=shop") // the flag may stay
}

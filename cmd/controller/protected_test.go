package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
)

// TestProtectedZooKeeper: no Baton leads a cluster whose znodes only brokers may write, if Baton has no login for ZooKeeper.
func TestProtectedZooKeeper(t *testing.T) {
	t.Parallel()
	zooKeeper, _ := smallCluster(t)
	kafka, _, err := zk.Connect([]string{zooKeeper}, 10*time.Second, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	if err := kafka.AddAuth("digest", []byte("kafka:password")); err != nil {
		t.Fatal(err)
	}
	allow := func(path string, others int32) {
		t.Helper()
		if _, err := kafka.SetACL(path, append(zk.WorldACL(others), zk.DigestACL(zk.PermAll, "kafka", "password")...), -1); err != nil {
			t.Fatal(err)
		}
	}
	touch := func() { // Baton reads the ACL again when the role changes, and every 30 seconds
		t.Helper()
		if _, err := kafka.Create("/baton/hold", nil, 0, zk.WorldACL(zk.PermAll)); err != nil {
			t.Fatal(err)
		}
		if err := kafka.Delete("/baton/hold", -1); err != nil {
			t.Fatal(err)
		}
	}
	allow("/brokers/topics", zk.PermRead)

	dir := t.TempDir()
	file := filepath.Join(dir, "baton.properties")
	text := "zookeeper.connect=" + zooKeeper + "\nnode.id=2000001\nlisteners=PLAINTEXT://127.0.0.1:0\nadmin.listener=\ncontroller.mode=standby\n" +
		"admin.socket=" + dir + "/b.sock\njournal.dir=\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	const acl = "/brokers/topics has the ACL world:anyone:r,digest:kafka:cdrwa instead of world:anyone:cdrwa"
	check := func(a *app) { a.connect = realConnect }
	command(t, check, "check", "--config", file).want(t, 3, "ZooKeeper ACLs", acl, "zookeeper-security-migration --zookeeper.acl unsecure")

	log := &lockedBuffer{lines: make(chan string, 100_000)}
	signals, code := make(chan os.Signal), make(chan int, 1)
	a := &app{in: strings.NewReader(""), out: &bytes.Buffer{}, errs: log, environ: []string{"TMPDIR=" + dir}, signals: func() (<-chan os.Signal, func()) { return signals, func() {} }, newNode: newRealNode}
	go func() { code <- a.main(context.WithoutCancel(t.Context()), []string{"run", "--config", file}) }()
	log.await(t, acl)
	command(t, nil, "takeover", "--yes", "--socket", dir+"/b.sock").want(t, 3, acl)
	if ok, _, err := kafka.Exists("/controller"); ok || err != nil {
		t.Errorf("/controller exists: %v, %v", ok, err)
	}

	allow("/brokers/topics", zk.PermAll)
	touch()
	log.await(t, "claimed /controller")
	command(t, check, "check", "--config", file).want(t, 0)

	allow("/brokers/topics", zk.PermRead)
	allow("/", zk.PermRead)
	touch()
	log.await(t, "so Baton ends the session")
	log.await(t, acl) // when it connects again
	if ok, _, err := kafka.Exists("/controller"); ok || err != nil {
		t.Errorf("/controller exists: %v, %v", ok, err)
	}
	signals <- syscall.SIGTERM
	if c := <-code; c != 0 {
		t.Errorf("exit code %d", c)
	}
}

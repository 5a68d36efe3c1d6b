package main

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/docs"
	"baton/kafka/wire"
	"baton/testbed/kit/testcluster"
	"baton/zkstore/backupdir"
)

// listening returns an address whose connections are closed when serve returns. With settings, it uses TLS.
func listening(t *testing.T, settings *tls.Config, serve func(net.Conn)) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	if settings != nil {
		l = tls.NewListener(l, settings)
	}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() {
				defer c.Close()
				serve(c)
			}()
		}
	}()
	return l.Addr().String()
}

func serveAsBroker(c net.Conn) {
	if _, err := wire.ReadFrame(c, nil, wire.MaxFrame); err == nil {
		c.Write(wire.AppendResponse(nil, 1, kmsg.NewPtrApiVersionsResponse()))
	}
}

// serveAsRouter waits for the client's first bytes, and finds no broker for them.
func serveAsRouter(c net.Conn) { c.Read(make([]byte, 1)) }

func TestRestoreBesideAnOpenAddress(t *testing.T) {
	t.Parallel()
	certified := httptest.NewTLSServer(nil)
	t.Cleanup(certified.Close)
	router := listening(t, nil, serveAsRouter)
	for name, c := range map[string]struct{ second, want string }{
		"router":          {router, "cannot tell whether broker 1 has stopped"},
		"broker":          {listening(t, nil, serveAsBroker), "broker 2 still answers"},
		"broker with TLS": {listening(t, &tls.Config{Certificates: certified.TLS.Certificates}, serveAsBroker), "broker 2 still answers"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			znodes := clusterWithATopic("shop")
			for i, address := range []string{router, c.second} {
				znodes = append(znodes, fmt.Sprint("/brokers/ids/", i+1),
					`{"version":4,"endpoints":["A://`+address+`"],"listener_security_protocol_map":{"A":"PLAINTEXT"}}`)
			}
			shop, conn := zooKeeperWith(t, znodes...)
			spare, _ := zooKeeperWith(t)
			saved := onZooKeeper(t, shop, "", "backup", "-").out
			_, before, _ := conn.Exists("/")
			onZooKeeper(t, spare, saved, "restore", "-", "--yes").want(t, 3, c.want, "set --accept-running-brokers")
			onZooKeeper(t, shop, saved, "restore", "-", "--yes", "--accept-running-brokers").want(t, 3, "still has this cluster")
			onZooKeeper(t, spare, saved, "restore", "-", "--yes", "--accept-running-brokers").want(t, 0, "Warning: ", c.want, "a rehearsal")
			if _, after, err := conn.Exists("/"); err != nil || *after != *before {
				t.Errorf("the rehearsal has changed the cluster's root to %+v, %v", after, err)
			}
		})
	}
}

// TestBackupPage rehearses a restore as the guide does, while a broker of the cluster answers.
func TestBackupPage(t *testing.T) {
	t.Parallel()
	shop, _ := zooKeeperWith(t, append(clusterWithATopic("shop"), "/brokers/ids/1",
		`{"version":4,"endpoints":["A://`+listening(t, nil, serveAsBroker)+`"],"listener_security_protocol_map":{"A":"PLAINTEXT"}}`)...)
	spare, _ := zooKeeperWith(t)
	dir := t.TempDir()
	onZooKeeper(t, shop, "", "backup", filepath.Join(dir, backupdir.File{Series: 1, Saved: time.Now()}.Name())).want(t, 0)
	var last result
	for line := range strings.Lines(docs.Commands(docs.Text("backup.md"))) {
		if rest, ok := strings.CutPrefix(line, "baton "); ok {
			args := strings.Fields(strings.NewReplacer("/var/lib/baton/backup", dir, "spare:2181", spare).Replace(rest))
			if args[0] == "restore" {
				args = append(args, "--yes")
			}
			last = command(t, func(a *app) { a.connect = realConnect }, args...)
			last.want(t, 0)
		}
	}
	last.want(t, 0, "orders")
}

func TestDryRunDescribesTheFileWhateverZooKeeperHas(t *testing.T) {
	t.Parallel()
	shop, _ := zooKeeperWith(t, clusterWithATopic("shop")...)
	bank, _ := zooKeeperWith(t, clusterWithATopic("bank")...)
	registered, _ := zooKeeperWith(t, "/brokers/ids/1", "{}")
	saved := onZooKeeper(t, shop, "", "backup", "-").out
	const has = "1 topic with 1 partition"
	onZooKeeper(t, shop, saved, "restore", "-", "--dry-run").want(t, 0, has, "would be refused now: ZooKeeper still has this cluster")
	onZooKeeper(t, shop, saved, "restore", "-", "--dry-run", "-o", "json").want(t, 0, `"refusal"`, `"topics": 1`)
	onZooKeeper(t, registered, saved, "restore", "-", "--dry-run").want(t, 0, has, "would be refused now: brokers are registered")
	onZooKeeper(t, bank, saved, "restore", "-", "--dry-run").want(t, 3, has, "another cluster", "created these topics again")
	onZooKeeper(t, listening(t, nil, func(net.Conn) {}), saved, "restore", "-", "--dry-run", "--set", "zookeeper.connection.timeout.ms=100").
		want(t, 5, has)
}

func TestRestoreFromADirectory(t *testing.T) {
	t.Parallel()
	topics := []string{"/brokers/topics/a", "/brokers/topics/b", "/brokers/topics/c"}
	shop, conn := zooKeeperWith(t, clusterWithATopic("shop")...)
	for _, path := range topics {
		testcluster.Put(t, conn, path, `{"version":2,"partitions":{"0":[1]}}`)
	}
	empty, _ := zooKeeperWith(t)
	dir, files := t.TempDir(), []string(nil)
	onZooKeeper(t, empty, "", "restore", dir, "--dry-run").want(t, 1, "has no backup")
	for i := range 5 {
		if i == 2 && slices.ContainsFunc(topics, func(path string) bool { return conn.Delete(path, -1) != nil }) {
			t.Fatal("the topics cannot be removed")
		}
		files = append(files, filepath.Join(dir, backupdir.File{Series: 1, Saved: time.Unix(int64(i), 0)}.Name()))
		onZooKeeper(t, shop, "", "backup", files[i]).want(t, 0)
	}
	os.Truncate(files[4], 100)
	fuller := "an earlier one has 4 topics with 4 partitions. If they were removed by mistake, restore " + files[1]
	onZooKeeper(t, empty, "", "restore", dir, "--dry-run").want(t, 0, "The backup in "+files[3], fuller, "newest backup cannot be used",
		": unusable", "1 topic with 1 partition (this one)", ": 4 topics with 4 partitions\n", "and 2 more")
	onZooKeeper(t, empty, "", "restore", files[2], "--dry-run").want(t, 0, "The backup in "+files[2], fuller)
	if r := onZooKeeper(t, empty, "", "restore", files[1], "--dry-run"); r.code != 0 || strings.Contains(r.out, "Warning") {
		t.Errorf("the backup from before the loss gets %+v", r)
	}
	onZooKeeper(t, empty, "", "restore", dir, "--yes", "-o", "json").want(t, 0, `"file": "`+files[3], `"candidates"`, "ZooKeeper is restored")
}

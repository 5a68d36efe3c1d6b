package stories

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// The servers of ZooKeeper get other addresses, as pods do in a rolling restart, and their names follow. One more name in
// zookeeper.connect never resolves. Baton starts, and it reconnects after each move.
func TestZooKeeperServersThatMove(t *testing.T) {
	hosts := newHosts(t)
	s := begin(t, kafka.Options{Brokers: 2})
	ports, err := kafka.ReservePorts(t, 2)
	s.must(err)
	names := []string{fmt.Sprintf("zk-1.test:%d", ports[0]), fmt.Sprintf("zk-2.test:%d", ports[1])}
	var proxies []*kafka.TCPProxy
	move := func(host string) {
		for _, p := range proxies {
			p.Close()
		}
		proxies = nil
		for _, port := range ports {
			p, err := kafka.NewZooKeeperProxyAt(t, fmt.Sprintf("%s:%d", host, port), s.cluster.ZooKeeper.Addrs()[0])
			s.must(err)
			proxies = append(proxies, p)
		}
		hosts.write(t, host+" zk-1.test zk-2.test")
	}
	move("127.0.0.2")
	b := s.baton(batonproc.Options{Binary: hosts.wrap(t, s.binary()), Sets: map[string]string{
		"zookeeper.connect": strings.Join(append(names, "not-ready.test:2181"), ","),
	}})
	s.leads(b)
	s.cli(b, 0, "check")
	for i, host := range []string{"127.0.0.3", "127.0.0.4"} {
		move(host)
		s.must(kafka.Eventually(s.ctx, "a connection to ZooKeeper at "+host, func(context.Context) (bool, error) {
			return proxies[0].Connected() || proxies[1].Connected(), nil
		}))
		s.leads(b)
		topic := fmt.Sprintf("after-%d", i)
		s.must(s.cluster.CreateTopic(s.ctx, topic, 3, 2))
		s.must(s.cluster.WaitISRFull(s.ctx, topic))
	}
	s.finish()
}

// hosts is a hosts file that only the processes of one test see.
type hosts struct{ dir string }

func newHosts(t *testing.T) hosts {
	t.Helper()
	tier.Need(t, tier.CI)
	h := hosts{t.TempDir()}
	h.write(t, "")
	must(t, os.WriteFile(filepath.Join(h.dir, "nsswitch.conf"), []byte("hosts: files\n"), 0o644))
	if out, err := exec.CommandContext(t.Context(), h.wrap(t, "true")).CombinedOutput(); err != nil {
		tier.Unable(t, "needs unshare, mounts in a namespace of its own and /etc/nsswitch.conf: %v\n%s", err, out)
	}
	return h
}

// write replaces the file's content; the file itself is mounted.
func (h hosts) write(t *testing.T, lines string) {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(h.dir, "hosts"), []byte("127.0.0.1 localhost\n"+lines+"\n"), 0o644))
}

// wrap returns a script that runs a binary with this file and without DNS, under the same process id.
func (h hosts) wrap(t *testing.T, binary string) string {
	t.Helper()
	path := filepath.Join(h.dir, filepath.Base(binary))
	script := fmt.Sprintf(`#!/bin/sh
exec unshare --map-root-user --mount sh -c '
mount --bind %[1]s/hosts /etc/hosts && mount --bind %[1]s/nsswitch.conf /etc/nsswitch.conf && exec %[2]s "$@"' sh "$@"
`, h.dir, binary)
	must(t, os.WriteFile(path, []byte(script), 0o755))
	return path
}

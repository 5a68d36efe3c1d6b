package check

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"testing"

	"baton/admin"
)

type ensembleConfig struct {
	addrs   []string
	members int
	err     error
}

func (c ensembleConfig) ReadEnsemble(context.Context) ([]string, int, error) {
	return c.addrs, c.members, c.err
}

func TestMembers(t *testing.T) {
	connect := []string{"zk1:2181", "zk2:2181"}
	for name, c := range map[string]struct {
		ensemble EnsembleReader
		want     []string
	}{
		"no session":     {nil, connect},
		"unreadable":     {ensembleConfig{err: errors.New("x")}, connect},
		"no client port": {ensembleConfig{members: 3}, connect},
		"one more":       {ensembleConfig{addrs: []string{"ZK1:2181", "zk2:2181", "zk3:2181"}, members: 3}, []string{"zk1:2181", "zk2:2181", "zk3:2181"}},
		"other names":    {ensembleConfig{addrs: []string{"10.0.0.1:2181", "10.0.0.2:2181", "10.0.0.3:2181"}, members: 3}, connect},
		"loopback":       {ensembleConfig{addrs: []string{"zk1:2181", "zk2:2181", "127.0.0.1:2181"}, members: 3}, connect},
	} {
		if got := Members(t.Context(), connect, c.ensemble); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
	local := []string{"127.0.0.1:1", "127.0.0.1:2"}
	if got := Members(t.Context(), local[:1], ensembleConfig{addrs: local, members: 2}); !slices.Equal(got, local) {
		t.Errorf("all on this host: %v", got)
	}
}

func TestEnsemble(t *testing.T) {
	answer := func(text string) string {
		_, _, addr := serve(t, func(c net.Conn) {
			_, _ = io.ReadFull(c, make([]byte, 4))
			_, _ = io.WriteString(c, text)
		})
		return addr
	}
	leader := answer("Zookeeper version: 3.5.6-c11b7e2, built on 2019\nLatency min/avg/max: 0/3/41\nZxid: 0x7ffffffff\nMode: leader\n")
	forbidden := answer("srvr is not executed because it is not in the whitelist.\n")
	got := Prober{}.Ensemble(t.Context(), []string{leader, forbidden, "127.0.0.1:0"})
	if want := (admin.ZooKeeperServer{Address: leader, Role: "leader", Version: "3.5.6", Epoch: 7, LatencyMS: 3, MaxLatencyMS: 41}); got[0] != want {
		t.Errorf("%+v, want %+v", got[0], want)
	}
	readOnly := answer("READ-ONLY mode; serving only read-only clients\nZookeeper version: 3.8.4-x\nMode: read-only\n")
	got = append(got, Prober{}.Ensemble(t.Context(), []string{answer(""), readOnly})...)
	if got[1].Offline || !got[3].Offline || got[4].Offline || !got[4].NotServing {
		t.Errorf("only the server that forbids the command is healthy: %+v", got[1:])
	}
	for _, s := range got[1:] {
		if s.Role != "" || s.Error == "" {
			t.Errorf("%+v", s)
		}
	}
}

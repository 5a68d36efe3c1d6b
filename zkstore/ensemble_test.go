package zkstore

import (
	"slices"
	"testing"
)

func TestParseEnsemble(t *testing.T) {
	addrs, members := parseEnsemble("server.1=zk1:2888:3888:participant;0.0.0.0:2181\nserver.2=zk2:2888:3888:observer;2182\r\nserver.3=10.0.0.3:2888:3888;10.1.0.3:2183\n" +
		"server.4=zk4:2888:3888:participant\nserver.5=[fd00::5]:2888:3888;[::]:2181\nversion=100000000\n")
	if want := []string{"zk1:2181", "zk2:2182", "10.1.0.3:2183", "[fd00::5]:2181"}; members != 5 || !slices.Equal(addrs, want) {
		t.Errorf("%d members, %q", members, addrs)
	}
	for _, text := range []string{"", "x", "server.1=", "server.1=;", "server.1=[;1", "server.1=a;b;c"} {
		parseEnsemble(text) // does not panic
	}
}

// The ensemble's members are outside of the chroot.
func TestReadEnsemble(t *testing.T) {
	tr, st := newTree(t, Config{Chroot: "/kafka"})
	tr.put(pathEnsemble, "server.\nserver.1=zk1:2888:3888;2181")
	if addrs, members, err := st.s.Reader.ReadEnsemble(t.Context()); err != nil || text(addrs, members) != "[zk1:2181] 1" {
		t.Errorf("%v, %d, %v", addrs, members, err)
	}
	_, cfg := ownServer(t, nil)
	s := open(t, cfg)
	// the server for tests is alone
	if addrs, members, err := s.Reader.ReadEnsemble(t.Context()); err != nil || members != 0 || len(addrs) != 0 {
		t.Errorf("%v, %d, %v", addrs, members, err)
	}
}

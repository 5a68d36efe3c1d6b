package config

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestHosts(t *testing.T) {
	name, _ := os.Hostname()
	for advertised, want := range map[string][]string{
		"APPS://public:1,PLAINTEXT://baton-0.baton.kafka.svc:2": {"baton-0.baton.kafka.svc", "public", name},
		"APPS://10.0.0.5:1,PLAINTEXT://127.0.0.1:2":             {"10.0.0.5", name, "127.0.0.1"},
		"APPS://localhost:1,PLAINTEXT://[::1]:2":                {name, "localhost", "::1"},
	} {
		c, _, err := Parse(strings.NewReader("node.id=2000001\nzookeeper.connect=zk:2181\nlisteners=APPS://:1,PLAINTEXT://:2\n"+
			"listener.security.protocol.map=APPS:PLAINTEXT,PLAINTEXT:PLAINTEXT\nadvertised.listeners="+advertised), "test", nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Hosts(); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", advertised, got, want)
		}
	}
}

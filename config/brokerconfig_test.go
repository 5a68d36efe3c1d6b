package config

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestBrokerConfig: Baton's own file names a broker's, whose settings apply but for the id and the addresses.
func TestBrokerConfig(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	broker := write("server.properties", "broker.id=3\nzookeeper.connect=zk:2181/kafka\nlisteners=PLAINTEXT://b3:9092\nadvertised.listeners=PLAINTEXT://b3.example:9092\n"+
		"log.dirs=/data\nnum.partitions=7\nbroker.config=/none\n")
	own := write("baton.properties", "broker.config="+broker+"\nnode.id=2000001\nlisteners=PLAINTEXT://10.0.0.5:9290\n")
	c, warnings, err := Load(own, []string{"log.level=debug"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if c.NodeID != 2000001 || c.BrokerID != 3 || c.files.NumPartitions != 7 || c.ZooKeeperChroot != "/kafka" || c.LogLevel != "debug" {
		t.Errorf("%+v", c)
	}
	for _, l := range append(c.Listeners, c.AdvertisedListeners...) {
		if l.Host != "10.0.0.5" {
			t.Errorf("an address of the broker is used: %v", l)
		}
	}
	for _, w := range warnings {
		if w.Severity != SeverityInfo {
			t.Errorf("a usual file causes a warning: %s", w)
		}
	}
	for name, c := range map[string]struct{ text, want string }{
		"no listeners":        {"broker.config=" + broker + "\nnode.id=2000001\n", "separate listeners for Baton"},
		"no id":               {"broker.config=" + broker + "\nlisteners=PLAINTEXT://10.0.0.5:9290\n", "node.id is not set"},
		"the broker's id":     {"broker.config=" + broker + "\nnode.id=3\nlisteners=PLAINTEXT://10.0.0.5:9290\n", "broker.id is 3"},
		"no file":             {"node.id=2000001\nbroker.config=/none\n", "baton.properties:2: broker.config=\"/none\": expected a broker's server.properties: no such file"},
		"a directory":         {"broker.config=" + dir + "\n", "is a directory"},
		"node.id of a broker": {"broker.config=" + write("new.properties", "node.id=4\nzookeeper.connect=zk\n") + "\nnode.id=4\nlisteners=PLAINTEXT://h:1\n", "broker.id is 4"},
	} {
		if _, _, err := Load(write("baton.properties", c.text), nil, nil); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: error %v, want %q", name, err, c.want)
		}
	}
	if _, _, err := Parse(strings.NewReader("broker.config=/etc/passwd\n"), "text", nil); err == nil || !strings.Contains(err.Error(), "only if the configuration is read from a file") {
		t.Errorf("Parse has read another file: %v", err)
	}
}

// A broker's file that does not exist yet can be waited for, as at boot.
func TestMissingBrokerConfigIsAMissingFile(t *testing.T) {
	own := filepath.Join(t.TempDir(), "baton.properties")
	if err := os.WriteFile(own, []byte("broker.config="+own+".missing\nnode.id=2000001\nlisteners=PLAINTEXT://b:9290\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Load(own, nil, nil); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), "broker.config") {
		t.Errorf("%v", err)
	}
}

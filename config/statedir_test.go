package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestStateRoot(t *testing.T) {
	for env, want := range map[string]string{
		"HOME=/home/ann":                     "/home/ann/.local/state/baton",
		"HOME=/home/ann XDG_STATE_HOME=/s/":  "/s/baton",
		"HOME=/home/ann XDG_STATE_HOME=here": "/home/ann/.local/state/baton",
		"HOME=/home/ann XDG_STATE_HOME=":     "/home/ann/.local/state/baton",
		"HOME=/ TMPDIR=/tmp":                 "",
	} {
		if got := StateRoot(strings.Fields(env)); got != want {
			t.Errorf("%s: %q, want %q", env, got, want)
		}
	}
}

func TestTheDirectoryFollowsZooKeeperAndTheID(t *testing.T) {
	root, file := t.TempDir(), filepath.Join(t.TempDir(), "baton.properties")
	if err := os.WriteFile(file, []byte(minimal+"admin.socket=\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	load := func(sets ...string) *Config {
		c, _, err := Load(file, sets, []string{"XDG_STATE_HOME=" + root})
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	const connect = "zookeeper.connect="
	first := load(connect + "a:2181,b:2181,c:2181/kafka")
	if first.JournalDir != first.StateDir+"/journal" || first.BackupDir != first.StateDir+"/backup" || first.AdminSocket != "" {
		t.Errorf("journal %s, backups %s, socket %s", first.JournalDir, first.BackupDir, first.AdminSocket)
	}
	if same := load(connect + "C, b:2181,a/kafka"); same.StateDir != first.StateDir {
		t.Errorf("the same servers in another order have %s and %s", first.StateDir, same.StateDir)
	}
	if err := first.MakeStateDir(); err != nil {
		t.Fatal(err)
	}
	for sets, same := range map[string]bool{
		connect + "b,c,d/kafka": true, connect + "a,b,c": false, connect + "a,b,c/other": false, connect + "a:2182/kafka": false,
		connect + "a,b,c/kafka node.id=20000011": false,
	} {
		if c := load(strings.Fields(sets)...); (c.StateDir == first.StateDir) != same {
			t.Errorf("%s has %s, and the first Baton %s", sets, c.StateDir, first.StateDir)
		}
	}
	for _, moved := range []string{"c,d/kafka", "d/kafka"} {
		if c := load(connect + moved); c.StateDir != first.StateDir || c.MakeStateDir() != nil {
			t.Errorf("after a move to %s: %s", moved, c.StateDir)
		}
	}
	if c := load(connect + "a,b,c/kafka"); c.StateDir == first.StateDir {
		t.Error("a new cluster at the old address gets the directory of the moved one")
	}
	if c := load("journal.dir=/j", "backup.dir="); c.StateDir != "" || c.JournalDir != "/j" || c.BackupDir != "" {
		t.Errorf("with settings for all parts: %+v", c)
	}
}

func TestOnlyTheSocketNeedsTheDirectoryAtTheStart(t *testing.T) {
	c := Config{StateDir: os.DevNull + "/baton", AdminSocket: "/run/baton/admin.sock"}
	if err := c.MakeStateDir(); err != nil {
		t.Errorf("with a socket elsewhere: %v", err)
	}
	if c.AdminSocket = filepath.Join(c.StateDir, SocketName); c.MakeStateDir() == nil {
		t.Error("no error, although no command could reach this Baton")
	}
}

package config

// This file finds Baton's directory, which has its socket, its journal and its backups unless settings move them. The name follows from
// the settings alone, so a Baton and its commands find it while ZooKeeper is empty or offline.

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"baton/internal/sealed"
)

// The names in a Baton's directory.
const (
	SocketName  = "admin.sock"
	BackupName  = "backup"
	journalName = "journal"
	addressName = "zookeeper.connect"
)

var addressFormat = sealed.Format{Kind: "baton-zookeeper", Version: 1, Limit: 64 << 10}

// StateRoot returns the directory that has those of a user's Batons, by the XDG Base Directory Specification. It is "" for a process
// without a home directory. env has K=V.
func StateRoot(env []string) string {
	value := func(name string) string {
		for _, kv := range slices.Backward(env) {
			if v, ok := strings.CutPrefix(kv, name+"="); ok {
				return filepath.Clean(v)
			}
		}
		return ""
	}
	switch state, home := value("XDG_STATE_HOME"), value("HOME"); {
	case filepath.IsAbs(state):
		return filepath.Join(state, "baton")
	case filepath.IsAbs(home) && home != "/": // containers give / to a user without a home
		return filepath.Join(home, ".local", "state", "baton")
	}
	return ""
}

// treeOf returns the addresses of a ZooKeeper tree, each with the chroot, in a form that does not depend on how they were written.
func treeOf(connect string) []string {
	servers, chroot, _ := parseConnect(connect) // an invalid address has no servers
	for i := range servers {
		servers[i] = strings.ToLower(servers[i]) + chroot
	}
	slices.Sort(servers)
	return slices.Compact(servers)
}

// SameZooKeeper reports whether two values of zookeeper.connect have a server and the chroot in common.
func SameZooKeeper(a, b string) bool {
	others := treeOf(b)
	return slices.ContainsFunc(treeOf(a), func(address string) bool { return slices.Contains(others, address) })
}

// ZooKeeperOfDir returns the zookeeper.connect of the Baton that has last used a directory, "" if that is unknown.
func ZooKeeperOfDir(dir string) string {
	connect, _ := addressFormat.Read(filepath.Join(dir, addressName))
	return string(connect)
}

// StateDirs returns the directories below root of the Batons that use a ZooKeeper.
func StateDirs(root, connect string) (dirs []string) {
	entries, _ := os.ReadDir(root) // it does not exist before the first start
	for _, e := range entries {
		if dir := filepath.Join(root, e.Name()); SameZooKeeper(ZooKeeperOfDir(dir), connect) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// stateDir returns the directory of a Baton. It stays the same when servers join or leave the ensemble, as long as one remains.
func stateDir(root string, id int, connect string) string {
	prefix, sum := fmt.Sprint(id, "-"), sha256.Sum256([]byte(strings.Join(treeOf(connect), ",")))
	named := filepath.Join(root, fmt.Sprintf("%s%x", prefix, sum[:4]))
	used := slices.DeleteFunc(StateDirs(root, connect), func(dir string) bool { return !strings.HasPrefix(filepath.Base(dir), prefix) })
	if len(used) > 0 && !slices.Contains(used, named) {
		return used[0]
	}
	// A Baton whose ZooKeeper has moved away from this address keeps the directory with its name.
	for len(used) == 0 && ZooKeeperOfDir(named) != "" {
		named += "+"
	}
	return named
}

// placeState gives each part that has no setting its place in Baton's directory. Without a directory, these parts are off.
func (l *loader) placeState() {
	if l.env.stateRoot == "" || l.failed["node.id"] || l.failed["zookeeper.connect"] {
		return
	}
	c := l.c
	dir := stateDir(l.env.stateRoot, c.NodeID, c.Value("zookeeper.connect"))
	place := func(key, name string, path *string) {
		if _, given := l.raw[key]; !given {
			c.StateDir, *path = dir, filepath.Join(dir, name)
		}
	}
	place("admin.socket", SocketName, &c.AdminSocket)
	place("journal.dir", journalName, &c.JournalDir)
	place("backup.dir", BackupName, &c.BackupDir)
	if _, err := parseSocketPath(c.AdminSocket); err != nil {
		l.errs = append(l.errs, &KeyError{Where: l.name, Key: "admin.socket", missing: true,
			Expected: err.Error() + "; the default " + c.AdminSocket + " is too long"})
	}
}

// MakeStateDir creates Baton's directory if a part uses it, closes it to other users, and notes ZooKeeper's address in it. If the
// directory cannot be created, that is an error only if the socket is there. The journal and the backups report it themselves.
func (c *Config) MakeStateDir() error {
	if c.StateDir == "" {
		return nil
	}
	if err := os.MkdirAll(c.StateDir, 0o700); err != nil {
		if filepath.Dir(c.AdminSocket) != c.StateDir {
			return nil
		}
		return err
	}
	switch info, err := os.Stat(c.StateDir); {
	case err != nil:
		return err
	case int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid():
		return fmt.Errorf("%s belongs to another user", c.StateDir)
	case info.Mode().Perm() != 0o700:
		if err := os.Chmod(c.StateDir, 0o700); err != nil { //nolint:gosec // a directory needs the permission to search
			return err
		}
	}
	if connect := c.Value("zookeeper.connect"); ZooKeeperOfDir(c.StateDir) != connect {
		_ = addressFormat.Write(filepath.Join(c.StateDir, addressName), []byte(connect))
	}
	return nil
}

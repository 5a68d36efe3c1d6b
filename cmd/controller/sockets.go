package main

// This file finds the socket of the Baton that a command means on this host. meant.go then verifies that Baton's cluster.

import (
	"cmp"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"baton/admin"
	"baton/config"
	"baton/internal/phrase"
)

// socket finds the running Baton's admin socket: by --socket, by the configuration, or because there is only one on this host.
func (a *app) socket() (string, error) {
	switch ofPackages := glob(a.packaged.sockets); {
	case a.flags.socket != "":
		return a.flags.socket, nil
	case a.entry != nil && a.flags.config == "": // a Baton on this host may belong to another cluster
		return "", admin.Usage("%s: this command needs a running Baton: add its address or socket to cluster %s", a.entry.Where, a.entry.Name)
	case a.flags.config == "", a.usesPackagedFile() && len(ofPackages) > 0 && a.runsBesides(ofPackages):
		return a.onlySocket()
	case a.flags.config == a.packaged.config && len(ofPackages) == 1 && a.demo == nil: // the service may get settings from variables
		return ofPackages[0], nil
	}
	cfg, _, err := a.load()
	switch {
	case err != nil:
		return "", err
	case cfg.AdminSocket == "":
		return "", admin.Usage("%s: admin.socket is empty, so this Baton accepts no commands", a.flags.config)
	case cfg.Given("admin.socket"):
		return cfg.AdminSocket, nil
	}
	return cfg.AdminSocket, refuseForeign(cfg.AdminSocket)
}

// onlySocket returns the socket for a command without settings. That of a Baton which has crashed counts, because it may be meant.
func (a *app) onlySocket() (string, error) {
	switch found := a.sockets(); {
	case len(found) > 1:
		return "", admin.Usage("this host has several Batons; set --config, or --socket to one of these:\n%s",
			strings.Join(phrase.Each(found, describeSocket), "\n"))
	case len(found) == 1 && slices.Contains(glob(a.packaged.sockets), found[0]):
		return found[0], nil
	case len(found) == 1:
		return found[0], refuseForeign(found[0])
	}
	if demo, err := a.runningDemo(); err != nil {
		return "", err
	} else if demo != nil {
		return demo.Socket, nil
	}
	return "", admin.Unreachable("no running Baton found (no %s); set --socket or --config", strings.Join(a.socketPatterns(), " or "))
}

// runsBesides reports whether a Baton runs on this host whose socket is none of these.
func (a *app) runsBesides(sockets []string) bool {
	return slices.ContainsFunc(a.sockets(), func(path string) bool { return !slices.Contains(sockets, path) && !hasEnded(path) })
}

// hasEnded reports whether a socket is left from a Baton that has crashed.
func hasEnded(path string) bool {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: path})
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

func describeSocket(path string) string {
	text := "  " + path
	if connect := config.ZooKeeperOfDir(filepath.Dir(path)); connect != "" {
		text += " (ZooKeeper " + printable(connect) + ")"
	}
	if hasEnded(path) {
		text += ", which does not run"
	}
	return text
}

// refuseForeign returns an error for a socket that another user has made, and can answer on as they like.
func refuseForeign(path string) error {
	if info, err := os.Stat(path); err == nil {
		if owner := int(info.Sys().(*syscall.Stat_t).Uid); owner != os.Geteuid() {
			return admin.Refused("%s belongs to another user (id %d); if that is the right Baton, name it with --socket", path, owner)
		}
	}
	return nil
}

// socketPatterns are the paths of admin sockets: those in the directories of this user's Batons, and those of the packages.
func (a *app) socketPatterns() []string {
	if a.stateRoot() == "" {
		return a.packaged.sockets
	}
	return append([]string{filepath.Join(a.stateRoot(), "*", config.SocketName)}, a.packaged.sockets...)
}

// sockets returns the admin sockets on this host. A command for the demo sees none of them.
func (a *app) sockets() []string {
	if a.demo != nil {
		return nil
	}
	return glob(a.socketPatterns())
}

func glob(patterns []string) (found []string) {
	for _, pattern := range patterns {
		paths, _ := filepath.Glob(pattern) // an invalid pattern finds nothing
		found = append(found, paths...)
	}
	slices.Sort(found)
	return slices.Compact(found)
}

func (a *app) stateRoot() string { return config.StateRoot(a.environ) }

func (a *app) tempDir() string {
	dir, _ := a.lookup("TMPDIR")
	return cmp.Or(dir, os.TempDir())
}

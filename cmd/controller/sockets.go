package main

// This file finds the socket of the Baton that a command means on this host. meant.go then verifies that Baton's cluster.

import (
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
	"baton/testbed/dev"
)

// localBatons finds the Batons and the demos that run on this host.
type localBatons struct {
	term     *terminal
	environ  environment
	packaged packages

	demo *dev.Files // not nil: the command is for this demo
}

// findSocket finds the running Baton's admin socket: by --socket, by the configuration, or because there is only one on this host.
func (s *clusterSource) findSocket() (string, error) {
	switch ofPackages := glob(s.packaged.sockets); {
	case s.socket != "":
		return s.socket, nil
	case s.entry != nil && s.conf.file == "": // a Baton on this host may belong to another cluster
		return "", admin.Usage("%s: this command needs a running Baton: add its address or socket to cluster %s", s.entry.Where, s.entry.Name)
	case s.conf.file == "", s.conf.usesPackagedFile() && len(ofPackages) > 0 && s.local.runsBesides(ofPackages):
		return s.local.onlySocket()
	case s.conf.file == s.packaged.config && len(ofPackages) == 1 && s.local.demo == nil: // the service may get settings from variables
		return ofPackages[0], nil
	}
	cfg, _, err := s.conf.load()
	switch {
	case err != nil:
		return "", err
	case cfg.AdminSocket == "":
		return "", admin.Usage("%s: admin.socket is empty, so this Baton accepts no commands", s.conf.file)
	case cfg.Given("admin.socket"):
		return cfg.AdminSocket, nil
	}
	return cfg.AdminSocket, refuseForeign(cfg.AdminSocket)
}

// onlySocket returns the socket for a command without settings. That of a Baton which has crashed counts, because it may be meant.
func (l *localBatons) onlySocket() (string, error) {
	switch found := l.sockets(); {
	case len(found) > 1:
		return "", admin.Usage("this host has several Batons; set --config, or --socket to one of these:\n%s",
			strings.Join(phrase.Each(found, describeSocket), "\n"))
	case len(found) == 1 && slices.Contains(glob(l.packaged.sockets), found[0]):
		return found[0], nil
	case len(found) == 1:
		return found[0], refuseForeign(found[0])
	}
	if demo, err := l.runningDemo(); err != nil {
		return "", err
	} else if demo != nil {
		return demo.Socket, nil
	}
	return "", admin.Unreachable("no running Baton found (no %s); set --socket or --config", strings.Join(l.socketPatterns(), " or "))
}

// runsBesides reports whether a Baton runs on this host whose socket is none of these.
func (l *localBatons) runsBesides(sockets []string) bool {
	return slices.ContainsFunc(l.sockets(), func(path string) bool { return !slices.Contains(sockets, path) && !hasEnded(path) })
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
func (l *localBatons) socketPatterns() []string {
	if l.environ.stateRoot() == "" {
		return l.packaged.sockets
	}
	return append([]string{filepath.Join(l.environ.stateRoot(), "*", config.SocketName)}, l.packaged.sockets...)
}

// sockets returns the admin sockets on this host. A command for the demo sees none of them.
func (l *localBatons) sockets() []string {
	if l.demo != nil {
		return nil
	}
	return glob(l.socketPatterns())
}

func glob(patterns []string) (found []string) {
	for _, pattern := range patterns {
		paths, _ := filepath.Glob(pattern) // an invalid pattern finds nothing
		found = append(found, paths...)
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// runningDemo returns the demo that a command means if it finds no Baton, nil if there is none.
func (l *localBatons) runningDemo() (*dev.Files, error) {
	if l.demo != nil {
		return l.demo, nil
	}
	switch demos := dev.Running(l.environ.tempDir()); len(demos) {
	case 0:
	case 1:
		l.term.stderrf("This is the demo cluster of `baton dev`.")
		l.demo = &demos[0]
	default:
		sockets := phrase.Each(demos, func(f dev.Files) string { return f.Socket })
		return nil, admin.Usage("several demos run on this host; set --socket to one of %s", strings.Join(sockets, " "))
	}
	return l.demo, nil
}

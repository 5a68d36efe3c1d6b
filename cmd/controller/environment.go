package main

import (
	"cmp"
	"os"
	"os/user"
	"slices"
	"strings"

	"baton/config"
)

// environment has the variables of the process, as KEY=value, and finds the user and the user's files by them.
type environment []string

// lookup is os.LookupEnv.
func (e environment) lookup(name string) (string, bool) {
	for _, kv := range slices.Backward(e) {
		if value, ok := strings.CutPrefix(kv, name+"="); ok {
			return value, true
		}
	}
	return "", false
}

func (e environment) stateRoot() string { return config.StateRoot(e) }

func (e environment) tempDir() string {
	dir, _ := e.lookup("TMPDIR")
	return cmp.Or(dir, os.TempDir())
}

// who is the operator as user@host; with sudo, the user who called it.
func (e environment) who() string {
	name := "unknown"
	if n, ok := e.lookup("SUDO_USER"); ok && n != "" {
		name = n
	} else if u, err := user.Current(); err == nil {
		name = u.Username
	}
	host, err := os.Hostname()
	if err != nil {
		return name
	}
	return name + "@" + host
}

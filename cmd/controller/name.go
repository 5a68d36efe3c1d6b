package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"baton/internal/phrase"
)

// calledAs returns the name by which the program was called. Its usage line, completion, version and errors begin with that name.
func calledAs(path string) string {
	name := strings.TrimSuffix(filepath.Base(path), ".test")
	if !regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`).MatchString(name) {
		return phrase.Program // the name is a part of shell functions for completion
	}
	return name
}

// packages is where packages keep Baton's files, in addition to the built-in defaults.
type packages struct {
	config  string   // path of the configuration file
	sockets []string // patterns of admin sockets, in directories that only root can create
}

var packaged = packages{config: "/etc/baton/baton.properties", sockets: []string{"/run/baton/*.sock", "/var/lib/baton/*/admin.sock"}}

// configuration returns the path of the packages' configuration file, "" if there is none.
func (p packages) configuration() string {
	if _, err := os.Stat(p.config); err != nil {
		return ""
	}
	return p.config
}

// advisedPath returns how to call a command. Advice always says baton, whatever the program is called.
func advisedPath(c *cobra.Command) string {
	return phrase.Program + strings.TrimPrefix(c.CommandPath(), c.Root().Name())
}

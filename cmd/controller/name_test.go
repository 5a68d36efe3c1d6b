package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
)

func calledController(a *app) { a.name = "controller" }

// TestNameOfTheCommand: errors and completion name the program as it was called, advice says baton, and what users wrote stays as it is.
func TestNameOfTheCommand(t *testing.T) {
	for path, want := range map[string]string{"/usr/bin/baton": "baton", "controller": "controller", "./controller.test": "controller",
		"kafka-controller": "kafka-controller", "/opt/my baton": "baton", "": "baton"} {
		if got := calledAs(path); got != want {
			t.Errorf("%q is called %q, want %q", path, got, want)
		}
	}
	command(t, nil, "no-such").want(t, 2, `baton: unknown command "no-such" for "baton"`, "Try 'baton --help'.")
	command(t, nil, "completion", "bash").want(t, 0, "__start_baton")
	command(t, nil, "version").want(t, 0, "baton ")
	var all strings.Builder
	listedCommand := regexp.MustCompile(`\n  \S+  +`) // the line before it may end with "controller"
	var help func(c *cobra.Command, path []string)
	help = func(c *cobra.Command, path []string) {
		r := command(t, nil, append(path, "--help")...)
		r.want(t, 0)
		text := listedCommand.ReplaceAllString(r.out, ". ")
		all.WriteString(strings.Join(strings.Fields(text), " ")) // a line can end inside of a command
		for _, sub := range c.Commands() {
			help(sub, append(path[:len(path):len(path)], sub.Name()))
		}
	}
	root := (&app{}).root()
	help(root, nil)
	for _, c := range root.Commands() {
		if strings.Contains(all.String(), "controller "+c.Name()) {
			t.Errorf("the help names `controller %s`, but the command was called baton", c.Name())
		}
	}
	n := &fakeNode{st: sample()}
	n.st.Hold = &admin.Hold{Who: "ann", Why: "controller takeover", When: time.Unix(0, 0)}
	const byUser = "ann says: run `controller check` first, then repeat: controller forget-broker 2"
	n.err = admin.Refused(byUser)
	socket := serve(t, n)
	command(t, nil, "status", "--socket", socket).want(t, 0, "ann", ": controller takeover", "-> baton explain --offline")
	command(t, nil, "status", "--socket", socket, "-o", "json").want(t, 0, `"controller takeover"`)
	command(t, nil, "handback", "--yes", "--socket", socket).want(t, 3, "baton: "+byUser)
	command(t, calledController, "status", "--socket", socket).want(t, 0, "-> baton explain --offline")
	command(t, calledController, "drain").want(t, 2, "controller: missing broker id: baton drain", "Try 'baton drain --help'.")
}

// TestPackagesFiles: without flags and variables, the command line finds the files of the packages.
func TestPackagesFiles(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "baton.properties")
	installed := func(a *app) { a.packaged = packages{config: file, sockets: []string{filepath.Join(dir, "*.sock")}} }
	command(t, installed, "config", "check").want(t, 2, "missing --config FILE")
	broker := configFile(t, "broker.id=1")
	if err := os.WriteFile(file, []byte("broker.config="+broker+"\nnode.id=2000007\nlisteners=PLAINTEXT://127.0.0.1:9290\nadmin.socket="+dir+"/other\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	command(t, installed, "config", "check").want(t, 0, "2000007")
	command(t, installed, "config", "check", "--config", broker).want(t, 1, "--set listeners=")
	command(t, installed, "takeover", "--yes").want(t, 5, dir+"/other")
	command(t, func(a *app) { installed(a); a.environ = append(a.environ, "BATON_CONFIG=/none") }, "config", "check").want(t, 1, "/none")
	if err := os.Symlink(serve(t, &fakeNode{st: sample()}), filepath.Join(dir, "a.sock")); err != nil {
		t.Fatal(err)
	}
	command(t, installed, "takeover", "--yes").want(t, 0, "This Baton is the active controller.")
}

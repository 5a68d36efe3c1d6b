// Package libraries runs the same small application on the client libraries for Python and Node.js. It produces with acks=all, consumes
// in a group, and creates, grows and deletes topics, all at once and each with one long-lived client.
package libraries

import (
	"context"
	"crypto/sha256"
	"embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

//go:embed application.py application.js
var sources embed.FS

// Partitions is the number of partitions to which an application writes.
const Partitions = 3

// Library is one release of a client library.
type Library struct {
	Name, Version string
	language      *language
	dependencies  []string // all of them, with their versions
	args          []string // select the library in the application
}

// All are the tested libraries.
var All = []Library{
	{"kafka-python", "2.0.2", python, []string{"six==1.17.0"}, []string{"KafkaPython2"}},
	{"kafka-python", "3.0.13", python, nil, []string{"KafkaPython"}},
	{"aiokafka", "0.15.0", python, []string{"typing-extensions==4.16.0"}, []string{"Aiokafka"}},
	{"confluent-kafka", "2.16.2", python, nil, []string{"ConfluentKafka"}},
	{"KafkaJS", "2.2.4", node, nil, nil},
}

func (l Library) String() string { return l.Name + " " + l.Version }

// Topic names the topic and the consumer group of the library's application.
func (l Library) Topic() string { return l.Name + "-" + l.Version }

type language struct {
	interpreter, source string
	install             []string // a directory and the packages follow; no code of a package runs
	pin                 string   // stands between a package and its version
	searchPath          string   // the variable that names that directory
}

var (
	python = &language{interpreter: "python3", source: "application.py", pin: "==", searchPath: "PYTHONPATH=%s",
		install: strings.Fields("python3 -m pip install --no-deps --no-compile --only-binary :all: --target")}
	node = &language{interpreter: "node", source: "application.js", pin: "@", searchPath: "NODE_PATH=%s/node_modules",
		install: strings.Fields("npm install --ignore-scripts --no-audit --no-fund --no-update-notifier --prefix")}
)

// Fetch installs the library into the cache, unless it is there, and returns its directory.
func (l Library) Fetch(t testing.TB) string {
	t.Helper()
	for _, program := range []string{l.language.interpreter, l.language.install[0]} {
		if _, err := exec.LookPath(program); err != nil {
			tier.Missing(t, "%s is not installed: run testbed/e2e/install.sh python node", program)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cache, err := kafka.CacheDir()
	l.must(t, err)
	interpreter, err := exec.CommandContext(ctx, l.language.interpreter, "--version").Output() // compiled packages fit only one version
	l.must(t, err)
	packages := append([]string{strings.ToLower(l.Name) + l.language.pin + l.Version}, l.dependencies...)
	dir := filepath.Join(cache, "libraries", fmt.Sprintf("%s-%.4x", l.Topic(), sha256.Sum256(fmt.Append(interpreter, packages))))
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	l.must(t, os.MkdirAll(filepath.Dir(dir), 0o755))
	incomplete, err := os.MkdirTemp(filepath.Dir(dir), "new-")
	l.must(t, err)
	defer func() { _ = os.RemoveAll(incomplete) }()
	argv := slices.Concat(l.language.install, []string{incomplete}, packages)
	if out, err := exec.CommandContext(ctx, argv[0], argv[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(argv, " "), err, out)
	}
	if err := os.Rename(incomplete, dir); !os.IsExist(err) { // another test may have been faster
		l.must(t, err)
	}
	return dir
}

// Application is a process that uses a library. It ends at the first error of its producer or consumer.
type Application struct {
	Library
	*kafka.Process
}

// Start runs the library's application until the test ends. Its topic has to exist.
func (l Library) Start(t testing.TB, seeds []string) Application {
	t.Helper()
	source, err := sources.ReadFile(l.language.source)
	l.must(t, err)
	file := filepath.Join(t.TempDir(), l.language.source)
	l.must(t, os.WriteFile(file, source, 0o600))
	logs, err := kafka.LogDir(t)
	l.must(t, err)
	argv := slices.Concat([]string{"env", fmt.Sprintf(l.language.searchPath, l.Fetch(t)), l.language.interpreter, file}, l.args,
		[]string{strings.Join(seeds, ","), l.Topic()})
	process, err := kafka.StartProcess(t, l.String(), filepath.Join(logs, l.Topic()+".log"), argv...)
	l.must(t, err)
	return Application{l, process}
}

func (l Library) must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v: %v", l, err)
	}
}

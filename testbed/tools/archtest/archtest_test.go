package archtest

//tier:background The tests only read source files.

import (
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// rule forbids packages to import others. Each path stands for everything below it, too. An import without a reason is allowed.
type rule struct {
	packages []string
	banned   map[string]string // import path to reason
}

var core = []string{"internal/auth/acl", "cluster/news", "cluster/brokerstate", "cluster/disk",
	"epoch", "isr", "partition", "cluster", "quota", "recovery", "planner"}

// shell packages meet in node only.
var shell = []string{"zkstore", "channel", "server", "admin", "measure", "sample"}

func rules() []rule {
	const io = "the core does no I/O: a decision is a function of its input"
	rs := []rule{{core, map[string]string{
		"net": io, "os": io, "syscall": io, "io": io,
		"time":                       "time enters the core as events, or the same events would not give the same plans",
		"context":                    "nothing in the core waits",
		"sync":                       "one goroutine owns the core's state; a lock would hide that another one touches it",
		"math/rand":                  "randomness enters the core as events, or a seed would not replay",
		"crypto/rand":                "randomness enters the core as events, or a seed would not replay",
		"log":                        "the core returns Notes, the shell logs them",
		"go.uber.org/zap":            "the core returns Notes, the shell logs them",
		"github.com/go-zookeeper/zk": "only zkstore speaks ZooKeeper",
		"baton/kafka/wire":           "the core knows nothing of bytes",
		"baton/config":               "the core is given Settings",
		"baton/admin/metrics":        "the core returns Notes, the shell counts them",
		"baton/controller":           "the core knows nothing of the shell",
		"baton/controller/api":       "",
	}}}
	for _, s := range shell {
		rs[0].banned["baton/"+s] = "the core knows nothing of the shell"
		r := rule{[]string{s}, map[string]string{
			"baton/controller":     "controller uses the shell packages, not the other way round",
			"baton/controller/api": "",
			"baton/admin/metrics":  "shell packages take a small interface of their own, so that tests need no registry",
		}}
		for _, other := range shell {
			if other != s {
				r.banned["baton/"+other] = "shell packages do not know each other; they meet in node"
			}
		}
		rs = append(rs, r)
	}
	rs = append(rs, model(rs[0]), asking(), simulated(), zooKeeperClient())
	rs = append(rs, records()...)
	// Each core package may import those before it: the order is the order of ideas.
	for i, p := range core {
		r := rule{[]string{p}, map[string]string{}}
		for _, later := range core[i+1:] {
			r.banned["baton/"+later] = "the core is layered: " + strings.Join(core, " < ")
		}
		rs = append(rs, r)
	}
	return append(append(rs, embedded()...), worlds()...)
}

// model is as pure as the core. It may use the type of durations, because the evidence of a stall has them.
func model(pure rule) rule {
	r := rule{[]string{"internal/model"}, maps.Clone(pure.banned)}
	delete(r.banned, "time")
	return r
}

// asking are the packages that answer people's questions with the core's decisions: as pure as it, but for the time of a
// document, and the bytes of it.
func asking() rule {
	const io = "an answer is a function of a snapshot"
	r := rule{[]string{"snapshot", "whatif", "explain", "internal/capacity"},
		map[string]string{"net/http": io, "os": io, "syscall": io, "context": io, "sync": io,
			"math/rand": io, "log": io, "go.uber.org/zap": io, "baton/config": io, "baton/admin/metrics": io, "baton/controller": io, "baton/node": io,
			"baton/controller/api": ""}}
	for _, s := range shell {
		r.banned["baton/"+s] = io
	}
	return r
}

// zooKeeperClient knows sessions, requests and watches, and nothing of what the znodes mean.
func zooKeeperClient() rule {
	r := rule{[]string{"zkstore/internal/client"}, map[string]string{}}
	for _, p := range append([]string{"config", "metrics", "controller", "node"}, core...) {
		r.banned["baton/"+p] = "the ZooKeeper client knows nothing of Kafka's or Baton's znodes"
	}
	return r
}

// embedded ZooKeeper: a codec that knows nothing, and a server that knows the codec.
func embedded() []rule {
	const why = "the embedded ZooKeeper stands alone: it may only share the codec"
	codec := rule{[]string{"jute"}, map[string]string{"baton": "jute is bytes: it knows nothing of ours", "net": "jute is bytes"}}
	server := rule{[]string{"zkserver"}, map[string]string{
		"baton": why, "golang.org": why, "go.uber.org": why,
		"github.com":         "a server that shares the client's code shares its mistakes",
		"baton/zkstore/jute": "",
	}}
	return []rule{codec, server}
}

// worlds are built around the controller, never into it; and who judges it does not use its code.
func worlds() []rule {
	inside := rule{append(append([]string{"wire", "config", "metrics", "node", "controller", "check", "statelog"}, core...), shell...), map[string]string{}}
	for _, p := range testWorlds {
		inside.banned["baton/"+p] = "the controller knows nothing of the worlds it is tried in"
	}
	judge := rule{[]string{"testbed/judge/zkhistory", "testbed/judge/jobrules", "testbed/judge"}, map[string]string{}}
	for _, p := range append([]string{"planner", "cluster", "isr", "cluster/job", "controller", "node"}, shell...) {
		judge.banned["baton/"+p] = "what judges the controller reads the znodes by itself"
	}
	kafka := rule{[]string{"testbed/planner/replication"}, map[string]string{"baton": "a model that shares Baton's code shares its mistakes"}}
	return []rule{inside, judge, kafka}
}

func TestImports(t *testing.T) { checkImports(t, rules()) }

// In the product, only the ZooKeeper client imports the client library. Simulations and tests use it to read and write znodes beside
// Baton.
func TestOnlyTheClientImportsTheLibrary(t *testing.T) {
	allowed := []string{"zkstore/internal/client", "simbroker", "sim", "e2e", "testbed/simzk/conformance", "testbed/kit/testcluster", ".git"}
	err := filepath.WalkDir(repository, func(dir string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() {
			return err
		}
		if slices.Contains(allowed, strings.TrimPrefix(filepath.ToSlash(dir), repository+"/")) || e.Name() == "testdata" {
			return fs.SkipDir
		}
		for file, imports := range importsOf(t, dir) {
			if slices.Contains(imports, "github.com/go-zookeeper/zk") {
				t.Errorf("%s imports github.com/go-zookeeper/zk: only zkstore/internal/client may", file)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestAskedWithoutAClock: what answers people's questions is told the time.
func TestAskedWithoutAClock(t *testing.T) {
	var dirs []string
	for _, top := range asking().packages {
		dirs = append(dirs, packagesIn(t, top)...)
	}
	for _, p := range dirs {
		files, err := filepath.Glob(filepath.Join(repository, p, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			text, err := os.ReadFile(f)
			if err != nil {
				t.Fatal(err)
			}
			for _, call := range []string{"time.Now(", "time.Since(", "time.Sleep(", "time.After("} {
				if !strings.HasSuffix(f, "_test.go") && strings.Contains(string(text), call) {
					t.Errorf("%s calls %s…): an answer is a function of a snapshot", f, call)
				}
			}
		}
	}
}

func TestForbids(t *testing.T) {
	r := rule{banned: map[string]string{"net": "why", "baton/kafka/server": "because"}}
	for imp, want := range map[string]string{"net": "why", "net/http": "why", "network": "", "baton/kafka/server": "because", "baton/servers": ""} {
		if got := r.forbids(imp); got != want {
			t.Errorf("forbids(%q) = %q, want %q", imp, got, want)
		}
	}
}

// simulated brokers stand where real ones do: on the other side of every connection.
func simulated() rule {
	const why = "a broker that shares the controller's code shares its mistakes; it knows the bytes and the core's types"
	r := rule{[]string{"simbroker"}, map[string]string{}}
	// It may import config for the settings of kafka/secure.
	for _, p := range append([]string{"planner", "controller", "node", "metrics", "zkserver", "e2e"}, shell...) {
		r.banned["baton/"+p] = why
	}
	return r
}

// records: what an entry of the journal is may be known to all, where it is kept only to node and cmd, which wire it.
func records() []rule {
	const why = "what is made of entries is a function of them"
	pure := rule{[]string{"controller/journal/entry"}, map[string]string{"net": why, "os": why, "io": why, "sync": why, "context": why, "go.uber.org/zap": why}}
	pure.banned["baton/controller/api"] = ""
	keeper := rule{[]string{"journal"}, map[string]string{"baton/admin/metrics": "shell packages take a small interface of their own, so that tests need no registry"}}
	for _, s := range append([]string{"controller", "node", "config"}, shell...) {
		pure.banned["baton/"+s] = why
		keeper.banned["baton/"+s] = "shell packages do not know each other; they meet in node"
	}
	keeper.banned["baton/controller/api"] = ""
	return []rule{pure, keeper}
}

func (r rule) forbids(imp string) string {
	for ; imp != "." && imp != "net/netip"; imp = path.Dir(imp) { // netip is a type of addresses, without I/O
		if why, ok := r.banned[imp]; ok {
			return why
		}
	}
	return ""
}

// importsOf reads the imports of a directory's files, tests left out: those may use what they like.
func importsOf(t *testing.T, dir string) map[string][]string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	out := map[string][]string{}
	for _, f := range files {
		if strings.HasSuffix(f, "_test.go") {
			continue
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), f, nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, i := range parsed.Imports {
			path, err := strconv.Unquote(i.Path.Value)
			if err != nil {
				t.Fatal(err)
			}
			out[filepath.ToSlash(f)] = append(out[filepath.ToSlash(f)], path)
		}
	}
	return out
}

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

// rule forbids packages to import others. Each path stands for everything below it, too.
type rule struct {
	packages []string
	except   []string          // packages below those, for which the rule does not hold
	banned   map[string]string // import path to reason; an import without a reason is allowed
}

// ban forbids more imports. With an empty reason, it allows them below a forbidden path.
func (r rule) ban(why string, imports ...string) rule {
	r.banned = maps.Collect(maps.All(r.banned))
	for _, imp := range imports {
		r.banned[imp] = why
	}
	return r
}

func (r rule) allow(imports ...string) rule { return r.ban("", imports...) }

func in(packages ...string) rule { return rule{packages: packages} }

func (r rule) but(packages ...string) rule {
	r.except = packages
	return r
}

// rules has what the order of the layers does not say.
func rules() []rule { return slices.Concat(core(), shell(), []rule{asking()}, records(), judges()) }

// withoutTermLoop forbids package controller, but not the packages below it that decide or record.
func (r rule) withoutTermLoop(why string) rule {
	return r.ban(why, "baton/controller").allow("baton/controller/api", "baton/controller/planner", "baton/controller/journal/entry")
}

// core is pure. Some of its terms have times and durations, such as the evidence of a stall.
func core() []rule {
	pure := in("epoch", "isr", "partition", "cluster", "controller/api", "controller/planner",
		"analysis/verdict/causes", "internal/auth/acl", "internal/waits").
		ban("the core does no I/O: a decision is a function of its input", "net", "os", "syscall", "io").
		ban("nothing in the core waits", "context").
		ban("one goroutine owns the core's state; a lock would hide that another one touches it", "sync").
		ban("randomness enters the core as events, or a seed would not replay", "math/rand", "crypto/rand").
		ban("the core returns Notes, the shell logs them", "log", "go.uber.org/zap").
		ban("the core knows nothing of the shell", "baton/controller").allow("baton/controller/api", "baton/controller/planner")
	timeless := in(pure.packages...).
		but("partition/loss", "cluster/crashloop", "cluster/leaders", "cluster/observed", "cluster/restart", "cluster/slow", "cluster/stall").
		ban("time enters the core as events, or the same events would not give the same plans", "time")
	messages := in("controller/api").ban("the messages know nothing of the machine", "baton/controller/planner")
	return []rule{pure, timeless, messages}
}

// kafkaShell are the packages that exchange requests with brokers for the controller.
var kafkaShell = []string{"baton/kafka/channel", "baton/kafka/server", "baton/kafka/replicalogs", "baton/kafka/leaderends"}

// shell packages do the I/O of a running Baton, and meet in node only.
func shell() []rule {
	const apart = "shell packages do not know each other; they meet in node"
	const wired = "node gives a shell package what it needs of a term"
	rs := []rule{
		in("zkstore").withoutTermLoop(wired),
		in("admin").but("admin/check", "admin/facts", "admin/metrics", "admin/timeline").withoutTermLoop(wired).
			ban(apart, kafkaShell...).ban(apart, "baton/zkstore").
			ban("shell packages take a small interface of their own, so that tests need no registry", "baton/admin/metrics"),
		in("zkstore/internal/client").ban("the ZooKeeper client knows nothing of Kafka's or Baton's znodes",
			"baton/config", "baton/controller", "baton/cluster", "baton/partition", "baton/isr", "baton/epoch", "baton/internal/auth/acl"),
		in("zkstore/znode").ban("the formats of znodes need no connection", "context", "baton/zkstore").
			allow("baton/zkstore/jute", "baton/zkstore/internal/convert"),
		in("zkstore/jute").ban("jute is bytes: it knows nothing of ours", "baton", "net"),
		in("internal").but("internal/auth").ban("every package may import the helpers, so they know no logins", "baton/internal/auth"),
	}
	for _, p := range kafkaShell {
		rs = append(rs, in(strings.TrimPrefix(p, "baton/")).withoutTermLoop(wired).ban(apart, kafkaShell...).allow(p))
	}
	return rs
}

// asking are the packages that answer people's questions with the core's decisions: as pure as it, but for the time of a
// document, and the bytes of it.
func asking() rule {
	const why = "an answer is a function of a snapshot"
	return in("analysis", "cluster/observed").withoutTermLoop(why).
		ban(why, "net/http", "os", "syscall", "context", "sync", "math/rand", "log", "go.uber.org/zap", "baton/config")
}

// records: what an entry of the journal is may be known to all, where it is kept only to node and cmd, which wire it.
func records() []rule {
	return []rule{
		in("controller/journal").withoutTermLoop("the journal and the term loop meet in node"),
		in("controller/journal/entry").
			ban("what is made of entries is a function of them", "net", "os", "io", "sync", "context", "go.uber.org/zap"),
	}
}

// judges and simulated worlds do not use the code that they test.
func judges() []rule {
	product := append([]string{"baton/controller", "baton/node", "baton/admin", "baton/zkstore"}, kafkaShell...)
	return []rule{
		in("testbed/judge").ban("what judges the controller reads the znodes by itself", append(product, "baton/cluster", "baton/isr")...).
			allow("baton/zkstore/jute"),
		in("testbed/planner/replication").ban("a model that shares Baton's code shares its mistakes", "baton"),
		in("testbed/simbroker").ban("a broker that shares the controller's code shares its mistakes; it knows the bytes and the core's types",
			append(product, "baton/testbed/simzk", "baton/testbed/e2e")...).allow("baton/zkstore/jute"),
		in("testbed/simzk").ban("the embedded ZooKeeper stands alone: it may only share the codec", "baton", "golang.org", "go.uber.org").
			ban("a server that shares the client's code shares its mistakes", "github.com").allow("baton/zkstore/jute"),
		in("cmd").ban("test tools are no part of the product", "baton/testbed").allow("baton/testbed/dev"),
	}
}

func TestImports(t *testing.T) { checkImports(t, rules()) }

// In the product, only the ZooKeeper client imports the client library. Simulations and tests use it to read and write znodes beside
// Baton.
func TestOnlyTheClientImportsTheLibrary(t *testing.T) {
	allowed := []string{"zkstore/internal/client", "testbed/simbroker", "testbed/sim", "testbed/e2e", "testbed/bench",
		"testbed/simzk/conformance", "testbed/kit/testcluster", ".git"}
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
	r := rule{banned: map[string]string{"net": "why", "baton/node": "because"}}
	for imp, want := range map[string]string{"net": "why", "net/http": "why", "network": "", "baton/node": "because", "baton/nodes": ""} {
		if got := r.forbids(imp); got != want {
			t.Errorf("forbids(%q) = %q, want %q", imp, got, want)
		}
	}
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

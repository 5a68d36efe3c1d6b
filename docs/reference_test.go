package docs_test

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"baton/admin/metrics"
	"baton/analysis/verdict/causes"
	"baton/config"
	"baton/docs"
	"baton/internal/waits"
	"baton/zkstore/znode"

	"github.com/prometheus/client_golang/prometheus"
)

var rewrite = flag.Bool("rewrite", false, "write the generated pages")

// TestReference: the generated pages say what the code has. cmd/controller has the test of commands.md.
func TestReference(t *testing.T) {
	for path, text := range map[string]string{
		"reference/settings.md": settingsPage(), "reference/metrics.md": metricsPage(t), "reference/snapshot.md": snapshotPage(t),
		"reference/znodes.md": znodesPage(), "reference/causes.md": causesPage(),
		"development/waits.md": waitsPage(), "development/rare-cases.md": rareCasesPage(),
	} {
		if err := docs.Generated(path, text, *rewrite); err != nil {
			t.Error(err)
		}
	}
}

const generated = "<!-- Generated from the code: make docs -->\n\n"

// cell is a text in a table.
func cell(text string) string {
	return strings.NewReplacer("|", `\|`, "<", `\<`, "\n", " ").Replace(text)
}

func waitsPage() string {
	var b strings.Builder
	b.WriteString("# Where Baton waits\n\n" + generated + `These are the places where Baton waits and Kafka's controller does not. A tick is a
quarter of a second. The waits of an election continue when another Baton takes over, and never get shorter.
[Log comparison](../how/log-comparison.md) explains them.
`)
	for _, g := range waits.All {
		fmt.Fprintf(&b, "\n## %s\n\n| Baton waits until | limit | counted from | at the end |\n|---|---|---|---|\n", g.Delays)
		for _, w := range g.Waits {
			fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", w.For, w.Limit, w.From, w.Then)
		}
	}
	return b.String()
}

func causesPage() string {
	var b strings.Builder
	b.WriteString("# Causes\n\n" + generated + "Each cause in the [verdict](../monitoring.md#the-verdict) has a `kind`, in JSON output " +
		"and in the metric `baton_problem`.\n\n| kind | group | when |\n|---|---|---|\n")
	for _, c := range causes.All {
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", c.Kind, c.Group, c.When)
	}
	b.WriteString(strings.ReplaceAll(`
## Rules of the verdict

In an outage, a step at the wrong time can do more harm than the failure. These rules make the first step safe to follow:

- **A cause that blocks repairs comes first:** the KDC, DNS, the network, ZooKeeper and the controller. While one of them does not work,
  ~baton can-stop~ says no, because a stopped broker might not be able to return. The same holds while a broker with
  replicas of the same partitions does not answer, which Baton notices within about 5 s.
- **Safe steps come before those with a price.** The steps first bring hardware back, then give partitions a leader, and then replace lost
  replicas. A stop that ~baton can-stop~ refuses follows the safe steps, with the reason. A step that can lose records says so, and is last.
- **A step that needs an active Baton or ZooKeeper,** such as ~forget-broker~, appears only with them.
- **Silence proves no failure.** If Baton only gets no answer, it says so, and asks you to look from another host.
- **"All is well" means that no command would make the cluster safer,** so even uneven racks are a warning.
- **A critical verdict stays critical while Baton can't see the cluster.** It then quotes what Baton saw last.
- **A wait has a reason and an end.** The cause says why it is that long, and has the time in the JSON key ~until~.
`, "~", "`"))
	return b.String()
}

func znodesPage() string {
	var b strings.Builder
	b.WriteString("# Baton's znodes\n\n" + generated + strings.ReplaceAll(`Baton keeps its own data below '/baton'. Kafka ignores it.

A znode is unreadable if its ACL forbids reading it, if its content is invalid, or if a later release has written it. Baton never
overwrites or deletes such a znode, and a command that would have to do so fails. 'baton status' names the znode with its effect,
and so does the log of the active Baton. Correct or delete it with 'zookeeper-shell'; the report ends within a minute.

| znode | content | while it is unreadable |
|---|---|---|
`, "'", "`"))
	for _, z := range znode.OwnZnodes {
		if z.Directory {
			z.Path += "/*"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", z.Path, cell(z.Content), cell(z.Effect))
	}
	b.WriteString(strings.ReplaceAll(`
The active Baton loads '/baton/drained', '/baton/demoted', '/baton/registrations',
'/baton/brokers', '/baton/removed/*' and '/baton/forgotten/*' when it claims the role. So after a
correction of their content, run 'baton handover'. A Baton cannot register, and logs why, if it may not list '/baton/ids' or if the
znode with its own id below '/baton/members' is unreadable.
`, "'", "`"))
	b.WriteString(strings.ReplaceAll(`
## Kafka's znodes

An [invalid znode](../troubleshooting.md#invalid-znodes) of Kafka has this effect until it is corrected:

| znode | effect |
|---|---|
| ~/controller~, ~/controller_epoch~, ~/migration~ | no Baton claims the role. `+
		`An active one continues, unless ~/controller_epoch~ is unreadable |
| ~/brokers/ids/*~ | the broker stays as it was. `+
		`If Baton has never read it, the broker keeps its leaders, leaves an ISR at the next election, and gets nothing new |
| ~/brokers/topics/*~ | the topic stays as it was, and is not deleted. If Baton has never read it, it gets no leaders |
| a partition's ~state~ | Baton does not change the partition, and elects no leader. The topic can be deleted |
| ~/config/topics/*~ | no unclean election for the topic, and no new topic with this name |
| ~/config/brokers/<default>~ | unclean elections only for topics that allow them |
| ~/config/users/*~, ~/config/clients/*~ | the last quota that was read applies |
| ~/admin/*~, ~/config/changes/*~, notifications | this request is not carried out |
| ~/latest_producer_id_block~ | no new producer ids |
`, "~", "`"))
	return b.String()
}

func settingsPage() string {
	var b strings.Builder
	b.WriteString("# Settings\n\n" + generated + strings.ReplaceAll(settingsIntroduction, "~", "`"))
	settingsTable(&b, "Baton's own settings", true)
	settingsTable(&b, "Settings that brokers have, too", false)
	clusterWideTable(&b)
	b.WriteString(strings.ReplaceAll(settingsLimits, "~", "`"))
	return b.String()
}

const settingsIntroduction = `## What you have to set

~baton config init~ writes a file for your cluster. Most clusters need no more than these settings:

| key | value |
|---|---|
| ~node.id~ | an id that no broker and no other Baton has, 2000000 or higher |
| ~listeners~ | an address of this host for each listener of the brokers, under the same name |
| ~admin.listener~ | an address of this host that the other Batons reach |
| ~broker.config~ | a copy of a broker's ~server.properties~, for ZooKeeper, logins and ACLs. Without one, set ~zookeeper.connect~ |

With TLS, Baton also needs [a certificate for its own host](../security.md).

## The file

Baton reads a properties file as a broker does, and then ~--set key=value~. Keys are Kafka's where Kafka has one. Settings that only brokers
need are ignored and named once. An unknown key causes a warning. ~baton config check~ prints the values in use and their origin.
Settings that apply on reload take effect with ~baton config reload~ or SIGHUP. The file may be in UTF-8, or in UTF-16 with a byte-order
mark, and may have Windows or old Mac line ends.

Most settings for TLS and SASL can have the prefix of a listener: ~listener.name.internal.ssl.keystore.location~ applies to the listener
INTERNAL, and takes precedence over ~ssl.keystore.location~. Listener and mechanism are in lower case there.

Output and logs have ~[hidden]~ instead of secret values, such as passwords and ~sasl.jaas.config~. Baton refuses them in ~--set~, because
other users can see the arguments of a process. It does not start if every user can read them in its own file.

A value can come from a config provider, as in a broker: ~${file:/etc/kafka/values.properties:rack}~, ~${dir:/etc/kafka/values:rack}~ or
~${env:RACK}~. ~config.providers~ lists the names, and ~config.providers.NAME.class~ has the class of each: Kafka's ~FileConfigProvider~,
~DirectoryConfigProvider~ or ~EnvVarConfigProvider~, with their parameters ~allowed.paths~ and ~allowlist.pattern~. Baton cannot run other
classes. A reload reads these values again.
`

// derivedDefault matches the sentence that names a default which is no constant. The page has it in the column of the defaults.
var derivedDefault = regexp.MustCompile(` Default: (.+?)\.( |$)`)

const settingsLimits = `
## Limits

**Connections.** ~max.connections~ and ~ulimit -n~ limit the number of clients. Baton keeps a quarter of the file descriptors for itself, at
most 1,024, and 10 connections for each broker. A client counts twice if Baton passes its requests on to a broker. At the limit, Baton closes
new connections of clients, and the log names the limit. ~max.connections.per.ip~, ~max.connection.creation.rate~ and limits of single
listeners have no effect.

**Large requests.** Requests above 256 KB wait for up to 30 s while others use up ~socket.request.max.bytes~. All brokers together have
that much, and so have all clients. Such a request has to arrive at 256 KB/s or faster, and may name 4,000,000 topics, partitions and
replicas.

**Large responses.** Those above 32 KB share 96 MB, unless they are for brokers. One counts with 16 MB at most. Metadata waits up to 5 s
for its part, and then a broker answers it. For another response without room, Baton closes the connection. It also does if a client reads
less than 256 KB in 30 s. On ~admin.listener~, large answers share 32 MB, and one without room gets status 503.

**Snapshots and lists of partitions.** On ~admin.listener~, 16 clients can read one at a time, each for two minutes. Others get status 503.
A request for all topics waits up to 2 s while Baton has another copy of the cluster.

**Many topics.** While thousands of partitions are created or deleted, their writes to ZooKeeper pause for elections, for at most one second
in two.

**Memory.** Baton collects garbage more often as it grows, and at three quarters of the memory limit of its container or service. So set
such a limit if memory is scarce. In the environment, ~GOGC~ replaces the first rule, and ~GOMEMLIMIT~ both.

**Files.**

| file | limit |
|---|---|
| ~clusters.yaml~, ~admin.users.file~, properties files and JAAS files | 1 MB each |
| YAML | each key once in its mapping, no ~%TAG~ directive, 100,000 of the characters ~:,-?[{~, and 64 KiB for a list in ~clusters.yaml~ |
| the patterns in a setting with principal rules | about 200,000 characters together, where ~a{9}~ counts as nine |
| the values of config providers | 16 MiB together, with the files that they are read from |
`

// brokerKey matches the keys that Kafka or its JVM defines. All others are Baton's own.
var brokerKey = regexp.MustCompile(`^(advertised|allow|authorizer|broker\.rack|connections?|control|controller\.socket|inter|java|` +
	`listeners?|max|node|principal|replica|request|sasl|security|socket|ssl|super|zookeeper)\b`)

func settingsTable(b *strings.Builder, title string, own bool) {
	fmt.Fprintf(b, "\n## %s\n\n| key | default | applies | |\n|---|---|---|---|\n", title)
	for _, s := range config.Settings() {
		if brokerKey.MatchString(s.Key) == own || s.ClusterWide {
			continue
		}
		value, applies := "", "at the start"
		if s.Default != "" {
			value = "`" + s.Default + "`"
		}
		if m := derivedDefault.FindStringSubmatch(s.Doc); m != nil && s.Default == "" {
			value, s.Doc = m[1], strings.Replace(s.Doc, m[0], m[2], 1)
		} else if s.Key == "inter.broker.protocol.version" {
			value = "that of the lowest broker"
		}
		if s.Reload {
			applies = "on reload"
		}
		fmt.Fprintf(b, "| `%s` | %s | %s | %s |\n", s.Key, value, applies, cell(s.Doc))
	}
}

func clusterWideTable(b *strings.Builder) {
	b.WriteString("\n## Cluster-wide settings\n\nSet these only on the brokers. Baton [follows them](../how/settings.md) without a reload. " +
		"If a setting has \"off\" in the second column,\n`false` in Baton's own file switches it off for Baton, too.\n\n" +
		"| key | | Kafka's default | |\n|---|---|---|---|\n")
	for _, s := range config.Settings() {
		if !s.ClusterWide {
			continue
		}
		value, own := "", ""
		if s.Default != "" {
			value = "`" + s.Default + "`"
		}
		if s.Permission {
			own = "off"
		}
		fmt.Fprintf(b, "| `%s` | %s | %s | %s |\n", s.Key, own, value, cell(s.Doc))
	}
}

// described takes a metric's description apart, which has no other way to its parts.
var described = regexp.MustCompile(`^Desc\{fqName: "(\w+)", help: (".*"), unit: "", constLabels: \{\}, variableLabels: \{([\w,]*)\}\}$`)

func metricsPage(t *testing.T) string {
	t.Helper()
	reg := prometheus.NewRegistry()
	if _, err := metrics.New(reg, nil, metrics.Build{}); err != nil {
		t.Fatal(err)
	}
	descriptions := make(chan *prometheus.Desc, 1000)
	reg.Describe(descriptions)
	close(descriptions)
	var rows []string
	for d := range descriptions {
		m := described.FindStringSubmatch(d.String())
		if m == nil {
			t.Fatalf("a description of another form: %s", d)
		}
		help, err := strconv.Unquote(m[2])
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(help, "bservations of "+strings.TrimSuffix(strings.TrimSuffix(m[1], "_count"), "_sum")+".") {
			continue // the introduction describes them
		}
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s |\n", m[1], strings.ReplaceAll(m[3], ",", ", "), cell(help)))
	}
	slices.Sort(rows)
	slices.Reverse(rows) // Kafka's names first
	kafka := slices.IndexFunc(rows, func(r string) bool { return strings.HasPrefix(r, "| `baton_") })
	slices.Reverse(rows[:kafka])
	slices.Reverse(rows[kafka:])
	return `# Metrics

` + generated + "Served at `/metrics` of `admin.listener`. Kafka's own metrics come first, with the names that jmx_exporter gives them in lower case. On a standby, they are 0. Latencies also\n" +
		"have the series `_count` and `_sum`. There are also the usual `go_` and `process_` metrics. " +
		"`metrics.labels` adds labels to all of them.\n\n| metric | labels | |\n|---|---|---|\n" + strings.Join(rows, "") +
		strings.ReplaceAll(`
## How partitions are counted

As in ~kafka-topics --describe~, an offline partition can also count as under-replicated, under ~min.insync.replicas~ and not preferred. A
partition can have fewer replicas than ~min.insync.replicas~. Before Kafka 3.7, it is then always under min ISR, because its leader
rejects ~acks=all~. From 3.7 on, it is under min ISR only while a replica is out of sync.
`, "~", "`")
}

// snapshotPage describes the JSON of `baton snapshot` by the comments of its Go types.
func snapshotPage(t *testing.T) string {
	t.Helper()
	var declarations []ast.Decl
	for _, name := range []string{"document.go", "job.go", "load.go", "disk_moves.go", "recovery.go", "forecast.go", "quorum.go",
		"settings.go", "../../partition/gaps.go", "../../cluster/job/held_up.go"} {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join("..", "analysis", "snapshot", name), nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		declarations = append(declarations, file.Decls...)
	}
	var b strings.Builder
	b.WriteString(`# Snapshot format

` + generated + "`baton snapshot` prints what the active Baton knows of the cluster, as one JSON object with a line for each topic. Commands such as `whatif` and `balance` read it with `--snapshot FILE`. Over HTTP\n" +
		"it is `GET /api/v1/snapshot`, with `?topic=NAME` (repeatable) for some topics.\n\n" +
		"New keys may come in the same `version`; a new version means that old readers would misread it. Absent keys are false, empty or unknown. Times are UTC.\n")
	for _, d := range declarations {
		decl, ok := d.(*ast.GenDecl)
		if !ok || decl.Tok != token.TYPE {
			continue
		}
		spec := decl.Specs[0].(*ast.TypeSpec)
		object, ok := spec.Type.(*ast.StructType)
		if !ok {
			continue
		}
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n| key | type | |\n|---|---|---|\n", spec.Name.Name, plain(decl.Doc))
		for _, f := range object.Fields.List {
			tag, err := strconv.Unquote(f.Tag.Value)
			if err != nil {
				t.Fatal(err)
			}
			key, _, _ := strings.Cut(reflect.StructTag(tag).Get("json"), ",")
			if key == "-" {
				continue
			}
			text := strings.TrimSpace(plain(f.Doc) + " " + plain(f.Comment))
			if text == "" {
				t.Errorf("snapshot.%s.%s has no comment for the page", spec.Name.Name, f.Names[0].Name)
			}
			fmt.Fprintf(&b, "| `%s` | %s | %s |\n", key, jsonType(t, f.Type), cell(text))
		}
	}
	return b.String()
}

// jsonType names the JSON type of a Go type. An object links to its section of the page.
func jsonType(t *testing.T, e ast.Expr) string {
	t.Helper()
	switch e := e.(type) {
	case *ast.StarExpr:
		return jsonType(t, e.X)
	case *ast.ArrayType:
		return "array of " + jsonType(t, e.Elt)
	case *ast.MapType:
		return "object with " + jsonType(t, e.Value) + " values"
	case *ast.IndexExpr:
		return jsonType(t, e.X) + " of " + jsonType(t, e.Index)
	}
	switch name := types.ExprString(e); name {
	case "bool":
		return "boolean"
	case "int", "int32", "int64", "epoch.Broker":
		return "integer"
	case "partition.Gap":
		return "[Gap](#gap)"
	case "job.HeldUp":
		return "[HeldUp](#heldup)"
	case "float64":
		return "number"
	case "job.Progress":
		return "object, as `GET /api/v1/job` returns it"
	case "string", "Origin", "ControllerKind", "job.StepState":
		return "string"
	case "time.Time":
		return "string (RFC 3339)"
	case "T":
		return "boolean, integer or string"
	default:
		if strings.Contains(name, ".") {
			t.Errorf("the page has no JSON type for %s", name)
		}
		return fmt.Sprintf("[%s](#%s)", name, strings.ToLower(name))
	}
}

// plain is a comment as one line of text.
func plain(c *ast.CommentGroup) string { return strings.Join(strings.Fields(c.Text()), " ") }

var metricName = regexp.MustCompile(`\b(baton|kafka_controller|kafka_server)_[a-z_]+`)

// TestMetricsInTexts: a metric that a page names exists.
func TestMetricsInTexts(t *testing.T) {
	reference := metricsPage(t)
	for page, text := range pages(t) {
		for _, name := range metricName.FindAllString(text, -1) {
			if !strings.Contains(reference, "| `"+name+"` |") {
				t.Errorf("%s: there is no metric %s", page, name)
			}
		}
	}
}

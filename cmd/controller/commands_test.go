package main

import (
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/cluster/published"
	"baton/testbed/kit/testcluster"
	"baton/testbed/simzk"
	"baton/zkstore"
	"baton/zkstore/znode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func TestStatus(t *testing.T) {
	n := &fakeNode{st: sample()}
	socket := serve(t, n)
	for _, o := range outputs {
		r := command(t, nil, "status", "--socket", socket, "-o", o)
		r.want(t, 0)
		golden(t, "status-"+o, r.out)
	}
	n.st = admin.Status{Instance: admin.Instance{ID: 2000001, Name: "one", Mode: "standby", Role: admin.RoleHeld, Why: "image not loaded"},
		Holder: &admin.Holder{ID: 2, Kind: admin.HolderBroker}, Hold: &admin.Hold{Who: "ann", Why: "trial over"}, Migration: "dual write",
		InProgress: []string{"/admin/delete_topics/x"}}
	r := command(t, nil, "status", "--socket", socket)
	r.want(t, 0)
	golden(t, "status-standby", r.out)
	since := time.Date(2024, 5, 6, 7, 8, 9, 0, time.UTC)
	n.st = admin.Status{Instance: admin.Instance{Role: admin.RoleActive}, Brokers: []admin.Broker{
		{ID: 1, RefusesSince: since, Suspected: true, SuspectedSince: since, SessionExpiresBy: since.Add(21 * time.Second)},
		{ID: 3, RefusesSince: since, Silent: true},
		{ID: 2, RefusesSince: since, NotSuspected: "no other Baton is running that could confirm it"}}}
	command(t, nil, "status", "--socket", socket).want(t, 0, "Broker 1 has refused connections since 2024-05-06 07:08:09Z",
		"Broker 3 closed its connection at 2024-05-06 07:08:09Z and does not answer new ones",
		"has expired, at 2024-05-06 07:08:30Z at the latest", "Broker 2", "It keeps its partitions until its ZooKeeper session expires: no other Baton is running")
}

func TestStatusNamesABatonThatIsTooOld(t *testing.T) {
	n := &fakeNode{st: sample()}
	n.st.Members[1].Version = "0.6.0+900.gc0ffee00"
	command(t, nil, "status", "--socket", serve(t, n)).without(t, "Baton 2000001 is older").want(t, 0, "Baton 2000002 is older than 1.0.0")
}

func TestStatusWithoutABatonReadsZooKeeper(t *testing.T) {
	file := configFile(t)
	role := znode.RoleView{Controller: &znode.Registration{Owner: 1, BrokerID: 2}, Epoch: 14}
	address := testcluster.ZooKeeper(t, testcluster.AnyPort, simzk.Options{})
	empty, err := zkstore.Connect(t.Context(), zkstore.Config{Servers: []string{address}})
	if err != nil {
		t.Fatal(err)
	}
	defer empty.Close()
	r := command(t, func(a *app) { a.connect = connectTo(fakeReader{role, empty}, nil) }, "status", "--config", file)
	r.want(t, 0, "no running Baton answers", "reading the status from ZooKeeper")
	golden(t, "status-zookeeper", r.out)
	command(t, func(a *app) { a.connect = connectTo(nil, errors.New("no server")) }, "status", "--config", file).want(t, 5, "no server")
	command(t, nil, "status", "--config", file).want(t, 5, "no running Baton answers")
}

func TestFindingTheSocket(t *testing.T) {
	command(t, nil, "status").want(t, 5, "no running Baton found")
	dir := filepath.Dir(serve(t, &fakeNode{st: sample()}))
	socket := filepath.Join(dir, "b.sock")
	command(t, func(a *app) { a.environ = append(a.environ, "BATON_SOCKET="+socket, "BATON_OUTPUT=json") }, "status").want(t, 0, `"controllerEpoch": 15`)
	command(t, func(a *app) { a.environ = append(a.environ, "BATON_SOCKET=/none") }, "status", "--socket", socket).want(t, 0, "Controller epoch:")
	command(t, func(a *app) { a.environ = append(a.environ, "BATON_TIMEOUT=soon") }, "status", "--socket", socket).want(t, 2, "BATON_TIMEOUT")
}

func TestTakeover(t *testing.T) {
	n := &fakeNode{st: sample()}
	n.st.Holder = &admin.Holder{ID: 2, Kind: admin.HolderBroker}
	n.st.Hold = &admin.Hold{Who: "bob", Why: "trial"}
	socket := serve(t, n)
	r := command(t, nil, "takeover", "--socket", socket, "--yes", "--reason", "upgrade")
	r.want(t, 0)
	golden(t, "takeover", r.out+"-- stderr --\n"+r.errs)
	if n.req.Why != "upgrade" || !strings.HasPrefix(n.req.Who, "ann@") {
		t.Errorf("request %+v", n.req)
	}
	for _, c := range []struct {
		err  error
		code int
	}{{admin.Refused("/migration is active"), 3}, {admin.Partly("claimed, not loaded"), 4}, {admin.Unreachable("no ZooKeeper"), 5}, {errors.New("no luck"), 1}} {
		n.err = c.err
		command(t, nil, "takeover", "--socket", socket, "--yes").want(t, c.code, "baton: "+c.err.Error())
	}
}

// The operator learns before the takeover, and sees afterwards, what clients may do, and which ones cannot reach the controller.
func TestLimitedListenersAreNamed(t *testing.T) {
	n := &fakeNode{st: sample()}
	n.st.Holder = &admin.Holder{ID: 2, Kind: admin.HolderBroker}
	n.st.LimitedListeners = []verdict.LimitedListener{{Name: "APPS", Clients: "clients", Reason: "Baton has no such listener"}}
	n.st.ListenerAccess = []admin.ListenerAccess{{Name: "WEB", Text: "clients without a login may do what the ACLs allow"}}
	socket := serve(t, n)
	command(t, nil, "takeover", "--socket", socket).want(t, 3,
		"On listener WEB, clients without a login may do what the ACLs allow.",
		"On listener APPS, clients cannot reach the controller: Baton has no such listener.", published.WithoutController)
	command(t, nil, "status", "--socket", socket).want(t, 0, "Listener APPS:", "Baton has no such listener",
		"Listener WEB:", "may do what the ACLs allow")
}

// TestNothingIsDoneUnasked: without --yes a terminal has to say yes, and without a terminal nothing is done.
func TestNothingIsDoneUnasked(t *testing.T) {
	n := &fakeNode{st: sample()}
	socket := serve(t, n)
	ask := func(answer string) func(*app) {
		return func(a *app) { a.tty, a.in = true, strings.NewReader(answer) }
	}
	command(t, nil, "handback", "--socket", socket).want(t, 3, "Plan:", "--yes")
	command(t, ask("n\n"), "handback", "--socket", socket).want(t, 3, "Continue? [y/N]")
	command(t, ask(""), "handback", "--socket", socket).want(t, 3, "nothing was changed: not confirmed")
	if n.req.Who != "" {
		t.Errorf("it was done: %+v", n.req)
	}
	command(t, ask("Yes\n"), "handback", "--socket", socket).want(t, 0, "Broker 2 is the active controller with controller epoch 16, after 1.2s.")
	command(t, nil, "handback", "--socket", socket, "-y", "-o", "json").want(t, 0, `"controllerEpoch": 16`)
}

// TestHandbackNamesUnfinishedPartitions: the operator decides, knowing for which partitions Kafka's own controller does less.
func TestHandbackNamesUnfinishedPartitions(t *testing.T) {
	t.Parallel()
	n := &fakeNode{st: sample()}
	n.st.LostRecords, n.st.Awaiting = []string{"orders-0", "orders-3"}, 7
	command(t, nil, "handback", "--socket", serve(t, n)).want(t, 3, "orders-0, orders-3", "baton explain orders-0", "7 partitions wait for offline replicas")
}

func TestHandbackNamesInterruptedControllers(t *testing.T) {
	t.Parallel()
	n := &fakeNode{st: sample()}
	n.st.Interrupted = []int32{3}
	command(t, nil, "handback", "--socket", serve(t, n)).want(t, 3, "Restart broker 3 first", "KAFKA-12315", "batch is not empty")
}

func TestHandbackNamesReplicasWithGaps(t *testing.T) {
	t.Parallel()
	n := &fakeNode{st: sample()}
	n.st.WithGaps = []string{"orders-1"}
	command(t, nil, "handback", "--socket", serve(t, n)).want(t, 3, "lacks its oldest records in orders-1", "Refill it first")
}

// TestThinkingTakesNoTime: --timeout bounds what is asked of the Baton, and not how long somebody thinks about the plan.
func TestThinkingTakesNoTime(t *testing.T) {
	t.Parallel()
	n := &fakeNode{st: sample(), measured: admin.Measurement{Topic: "t", Leader: 3, Replicas: []admin.Measured{{Broker: 3, Epoch: 13, Log: &admin.MeasuredLog{End: 5}}}}}
	n.st.Holder = &admin.Holder{ID: 2, Kind: admin.HolderBroker}
	socket := serve(t, n)
	for _, args := range [][]string{{"takeover"}, {"elect", "unclean", "t-0", "--candidate", "longest"}} {
		slow := &thinker{answers: []string{"y\n"}, meanwhile: func() { <-time.After(2100 * time.Millisecond) }}
		command(t, func(a *app) { a.tty, a.in = true, slow }, append(args, "--socket", socket, "--timeout", "2s")...).want(t, 0, "Continue? [y/N]")
	}
}

// TestTakeoverOfOwnRole: nothing is asked, as nothing changes. Without ZooKeeper, nothing is tried.
func TestTakeoverOfOwnRole(t *testing.T) {
	n := &fakeNode{st: sample()}
	socket := serve(t, n)
	r := command(t, nil, "takeover", "--socket", socket)
	if r.want(t, 0, "This Baton is the active controller."); strings.Contains(r.errs, "Plan") {
		t.Errorf("a plan that changes nothing: %s", r.errs)
	}
	n.st.ZooKeeper.Connected, n.req = false, admin.Request{}
	for _, verb := range []string{"takeover", "handback", "handover"} {
		command(t, nil, verb, "--yes", "--socket", socket).want(t, 5, "nothing was changed: this Baton has no connection to ZooKeeper")
	}
	if n.req.Who != "" {
		t.Error("it was tried")
	}
	n.st = admin.Status{Instance: admin.Instance{ID: 2000001, Role: admin.RoleStandby, Why: "id 2000001 is in use"}}
	command(t, nil, "takeover", "--yes", "--socket", socket).want(t, 5, "has no ZooKeeper session", "id 2000001 is in use")
	command(t, nil, "status", "--socket", socket).want(t, 0, "unknown: this Baton is not connected to ZooKeeper")
}

// TestWrongValuesOfFlags are answered with what is expected, not with the name of a Go function.
func TestWrongValuesOfFlags(t *testing.T) {
	for _, c := range []struct {
		text string
		args []string
	}{{`--fail "x": expected numbers, comma-separated`, []string{"whatif", "--fail", "x"}}, {`--timeout "soon": expected a duration such as 30s or 2m`, []string{"status", "--timeout", "soon"}},
		{`--partition "9999999999": expected a number up to 2147483647`, []string{"explain", "t", "--partition", "9999999999"}},
		{`unexpected argument "3": the ids of the brokers belong to --fail`, []string{"whatif", "3"}},
		{"--timeout 5s: expected more than 10s", []string{"finish-rollback", "--config", configFile(t), "--timeout", "5s"}}} {
		command(t, nil, c.args...).want(t, 2, c.text)
	}
	command(t, func(a *app) { a.environ = append(a.environ, "BATON_TIMEOUT=soon") }, "status").want(t, 2, `BATON_TIMEOUT: --timeout "soon": expected a duration`)
}

func TestHandover(t *testing.T) {
	n := &fakeNode{st: sample()}
	socket := serve(t, n)
	command(t, nil, "handover", "--socket", socket, "-y").want(t, 0, "from this Baton (2000001) to Baton 2000002 (two)")
	if n.to != admin.AnyMember {
		t.Errorf("to %d", n.to)
	}
	command(t, nil, "handover", "2000002", "--socket", socket, "-y").want(t, 0, "The controller role has moved")
	if n.to != 2000002 {
		t.Errorf("to %d", n.to)
	}
	command(t, nil, "handover", "2000003", "--socket", socket, "-y").want(t, 3, "Baton 2000003 is not running")
	command(t, nil, "handover", "2000001", "--socket", socket, "-y").want(t, 3, "not running")
	command(t, nil, "handover", "two", "--socket", socket, "-y").want(t, 2, "expected the id of a Baton")
	n.st.Members = n.st.Members[:1]
	command(t, nil, "handover", "--socket", socket, "-y").want(t, 3, "no other Baton is running")
}

func TestConfigCommands(t *testing.T) {
	socket := serve(t, &fakeNode{st: sample()})
	command(t, nil, "config", "reload", "--socket", socket).want(t, 0, "applied: log.level", "restart needed: listeners")
	command(t, nil, "config", "log-level", "debug", "--socket", socket).want(t, 0, "log level debug, was info")
	command(t, nil, "config", "log-level", "loud", "--socket", socket).want(t, 2, "loud")
}

func TestConfigCheck(t *testing.T) {
	command(t, nil, "config", "check", "--config", configFile(t), "-o", "table").want(t, 0, "node.id", "2000001", "KEY")
	command(t, nil, "config", "check", "--config", configFile(t, "some.key=1"), "-o", "json").want(t, 0, `"origin": "file"`, "some.key")
	command(t, nil, "config", "check", "--config", configFile(t), "--set", "node.id=x", "--set", "num.partitions=0").want(t, 1, "node.id", "num.partitions")
	command(t, nil, "config", "check", "--config", "/none").want(t, 1, "/none")
	command(t, nil, "config", "check").want(t, 2, "missing --config FILE", "BATON_CONFIG")
	command(t, func(a *app) { a.environ = append(a.environ, "BATON_SET=max.connections=7\nlog.level=debug") },
		"config", "check", "--config", configFile(t), "-o", "yaml").want(t, 0, "value: \"7\"", "value: debug")
	// --set is added to the variable, and wins.
	command(t, func(a *app) { a.environ = append(a.environ, "BATON_SET=max.connections=7\nlog.level=debug") },
		"config", "check", "--config", configFile(t), "-o", "yaml", "--set", "log.level=warn").want(t, 0, "value: \"7\"", "value: warn")
}

func TestCheck(t *testing.T) {
	file := configFile(t)
	role := znode.RoleView{Controller: &znode.Registration{BrokerID: 2, Owner: 1}, Epoch: 14}
	with := func(role znode.RoleView) func(*app) {
		return func(a *app) { a.connect = connectTo(fakeReader{role: role}, nil) }
	}
	r := command(t, with(role), "check", "--config", file)
	r.want(t, 0)
	golden(t, "check", r.out)
	command(t, with(role), "check", "--config", file, "-o", "json").want(t, 0, `"failures": 0`, `"level": "warn"`)
	role.Migration = "dual write"
	command(t, with(role), "check", "--config", file).want(t, 3, "FAIL", "dual write", "1 failure")
	command(t, func(a *app) { a.connect = connectTo(nil, errors.New("no server")) }, "check", "--config", file).want(t, 5, "no server")
	command(t, with(role), "check", "--config", file, "--set", "node.id=x").want(t, 1, "node.id")
}

func TestColours(t *testing.T) {
	role := znode.RoleView{}
	run := func(vars ...string) result {
		return command(t, func(a *app) {
			a.connect, a.color, a.environ = connectTo(fakeReader{role: role}, nil), true, append(a.environ, vars...)
		}, "check", "--config", configFile(t))
	}
	run().want(t, 0, "\x1b[33mWARN\x1b[0m")
	for _, v := range []string{"NO_COLOR=1", "TERM=dumb"} {
		if r := run(v); strings.Contains(r.out, "\x1b") {
			t.Errorf("%s: %q", v, r.out)
		}
	}
}

func TestUsage(t *testing.T) {
	command(t, nil, "nonsense").want(t, 2, "unknown command")
	command(t, nil, "status", "--nonsense").want(t, 2, "unknown flag")
	command(t, nil, "status", "extra").want(t, 2)
	command(t, nil, "status", "-o", "xml").want(t, 2, "expected one of table, json, yaml")
	command(t, nil, "version").want(t, 0, "baton "+admin.VersionInfo().Version+" (commit ")
	command(t, nil, "version", "-o", "yaml").want(t, 0, "version: "+admin.VersionInfo().Version)
	command(t, nil, "completion", "bash").want(t, 0, "bash completion")
}

// TestHabits walks the commands: each has an example, says its exit codes, names a variable for each flag, and prints in
// three forms unless there is a reason not to.
func TestHabits(t *testing.T) {
	noOutput := map[string]string{"baton run": "it logs", "baton dev": "it tells a story",
		"baton config init":     "a properties file",
		"baton completion bash": "a script", "baton completion zsh": "a script", "baton completion fish": "a script", "baton completion powershell": "a script"}
	watched := []string{"baton status", "baton explain", "baton history", "baton partitions",
		"baton topics", "baton load",
		"baton job"}
	root := (&app{}).root()
	visited := 0
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		for _, sub := range c.Commands() {
			walk(sub)
		}
		if !c.Runnable() || c.Name() == "help" {
			return
		}
		visited++
		path := advisedPath(c)
		if !strings.Contains(c.Example, "  "+path) {
			t.Errorf("%s: no example of it in %q", path, c.Example)
		}
		if !regexp.MustCompile(`Exit codes?:? 0`).MatchString(c.Long) {
			t.Errorf("%s: its exit codes are not in %q", path, c.Long)
		}
		if (c.Flags().Lookup("output") != nil) == (noOutput[path] != "") {
			t.Errorf("%s: -o is there: %v; the reason not to: %q", path, c.Flags().Lookup("output") != nil, noOutput[path])
		}
		if slices.Contains(watched, path) != (c.Flags().Lookup("watch") != nil) {
			t.Errorf("%s: --watch is there: %v", path, c.Flags().Lookup("watch") != nil)
		}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			usage := strings.Replace(f.Usage, " is ignored]", "]", 1)
			if f.Name != "help" && !strings.HasSuffix(usage, " [$"+variable(f.Name)+"]") {
				t.Errorf("%s: no variable in the help of --%s: %q", path, f.Name, f.Usage)
			}
		})
		command(t, nil, append(strings.Fields(path)[1:], "--help")...).want(t, 0, "Examples:", "Usage:")
	}
	walk(root)
	if visited < 20 {
		t.Errorf("only %d commands were visited", visited)
	}
	golden(t, "help-takeover", command(t, nil, "takeover", "--help").out)
	golden(t, "help", command(t, nil, "--help").out)
}

// TestVariables: a flag that is not given is its variable's value, and one without that is the command's own default, although
// commands share places for their flags.
func TestVariables(t *testing.T) {
	for _, c := range []struct {
		args []string
		env  []string
		want time.Duration
	}{{[]string{"takeover"}, nil, 2 * time.Minute}, {[]string{"status"}, nil, 15 * time.Second}, {[]string{"config", "reload"}, nil, 30 * time.Second},
		{[]string{"takeover"}, []string{"BATON_TIMEOUT=7s"}, 7 * time.Second}, {[]string{"takeover", "--timeout", "9s"}, []string{"BATON_TIMEOUT=7s"}, 9 * time.Second},
		{[]string{"takeover"}, []string{"BATON_TIMEOUT="}, 2 * time.Minute}} {
		var a *app
		command(t, func(x *app) { a, x.environ = x, append(x.environ, c.env...) }, c.args...).want(t, 5, "no running Baton found")
		if a.src.timeout != c.want {
			t.Errorf("%q with %q: --timeout is %v, want %v", c.args, c.env, a.src.timeout, c.want)
		}
	}
}

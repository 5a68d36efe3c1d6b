package main

import (
	"strings"
	"testing"

	"baton/admin"
	"baton/analysis/snapshot"
)

// TestWrongUse: each wrong use is an error, with exit code 2, and says what is right.
func TestWrongUse(t *testing.T) {
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"config", "chekc"}, `unknown command "chekc" for "baton config"`},
		{[]string{"completion", "tcsh"}, `unknown command "tcsh" for "baton completion"`},
		{[]string{"help", "nosuch"}, `unknown command "nosuch"`},
		{[]string{"help", "config", "chekc"}, `unknown command "config chekc"`},
		{[]string{"can-stop"}, "missing broker id: baton can-stop 3\nTry 'baton can-stop --help'."},
		{[]string{"drain", "1", "2"}, "separate the ids of several brokers with commas: baton drain 1,2"},
		{[]string{"config", "check"}, "baton: missing --config FILE"},
		{[]string{"why"}, "missing partition: baton why orders-0"},
		{[]string{"partitions", "orders"}, "`baton explain orders` shows a topic"},
		{[]string{"elect", "best"}, "expected preferred, unclean or leader"},
		{[]string{"status", "--address", "127.0.0.1:9190"}, "expected https://host:port"},
	} {
		command(t, nil, c.args...).want(t, 2, c.want)
	}
	for _, args := range [][]string{{"help"}, {"help", "config", "check"}, {"config"}, {"completion", "bash"}, {"help", ""}, {"config", ""}} {
		command(t, nil, args...).want(t, 0)
	}
}

// TestWaysToAskForHelp: each of them prints the help of a command, with exit code 0.
func TestWaysToAskForHelp(t *testing.T) {
	for line, usage := range map[string]string{
		"help --help": "help", "help -h": "help", "help help": "help", "help status --help": "help", "help -h config check": "help",
		"help -- status": "status", "help elect preferred": "elect", "help drain 3": "drain",
		"help config log-level debug": "config log-level", "config help": "config", "config help check": "config", "config chekc --help": "config",
		"completion --help": "completion", "completion help": "completion", "help completion bash": "completion bash",
	} {
		t.Run(line, func(t *testing.T) { command(t, nil, strings.Fields(line)...).want(t, 0, "Usage:\n  baton "+usage) })
	}
}

func TestNounsOfOtherToolsGetAHint(t *testing.T) {
	for line, want := range map[string]string{
		"brokers": "`baton load` lists the brokers", "brokers list --help": "`baton load`", "help brokers": "`baton load`",
		"cluster health": "`baton status` shows", "clusters": "`baton status --cluster` lists", "topic list": "`baton topics` lists",
		"group describe g": "Use Kafka's tools",
	} {
		t.Run(line, func(t *testing.T) { command(t, nil, strings.Fields(line)...).want(t, 2, "unknown command", want) })
	}
	for _, c := range (&app{}).root().Commands() {
		for _, name := range append([]string{c.Name()}, c.Aliases...) {
			if nounHint(name) != "" {
				t.Errorf("a hint hides the command %s", name)
			}
		}
	}
}

func TestHelpListsRestartOrder(t *testing.T) {
	command(t, nil, "help").want(t, 0, "\n  restart-order ")
}

func TestVersionFlag(t *testing.T) {
	if flag, verb := command(t, nil, "--version"), command(t, nil, "version"); flag != verb || verb.out == "" {
		t.Errorf("--version: %+v, version: %+v", flag, verb)
	}
}

// Beside the counts of this table, an id alone would look like one.
func TestSnapshotTableNamesOfflineBrokers(t *testing.T) {
	var out strings.Builder
	if snapshotTable(&out, &snapshot.Document{Away: []snapshot.Away{{ID: 2}}}); !strings.Contains(out.String(), "  broker 2\n") {
		t.Error(&out)
	}
}

func TestConfigCheckWarnsOfAWideRule(t *testing.T) {
	file := configFile(t, "authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "super.users=User:root",
		"controller.principal.map=PLAINTEXT/*=User:root")
	command(t, nil, "config", "check", "--config", file).want(t, 0, "gives every client of listener PLAINTEXT", "replace * by")
	command(t, nil, "config", "check", "--config", file, "-o", "json").want(t, 0, "gives every client of listener PLAINTEXT")
}

func TestConfigCheckReadsTheFilesThatRunReads(t *testing.T) {
	invalid := configFile(t)
	check := func(settings ...string) result {
		return command(t, nil, "config", "check", "--config", configFile(t, settings...))
	}
	check("admin.users.file="+invalid).want(t, 1, "admin.users.file: ", "bcrypt")
	check("admin.listener=localhost:9190", "admin.security.protocol=SSL", "ssl.keystore.location="+invalid).want(t, 1, "ssl.keystore.location")
}

func TestFlagsOfKafkaTopicsLeadToTopics(t *testing.T) {
	for _, flag := range []string{"--describe", "--topic"} {
		command(t, nil, "topics", flag).want(t, 2, "`baton topics NAME` describes a topic")
	}
}

func TestAReasonStaysOnItsLineOfAPlan(t *testing.T) {
	st := sample()
	st.Instance.Role, st.Hold = admin.RoleHeld, &admin.Hold{Who: "ann\nfake", Why: "test\nfake"}
	if r := asking(t, "--socket", serve(t, &fakeNode{st: st}))("takeover"); strings.Count(r.errs, "\ufffdfake") != 2 {
		t.Errorf("%+v", r)
	}
}

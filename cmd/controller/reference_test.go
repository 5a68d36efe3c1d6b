package main

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"baton/docs"
	"baton/testbed/kit/verbs"
)

// TestReference: docs/reference/commands.md has every command with its flags.
func TestReference(t *testing.T) {
	if err := docs.Generated(filepath.Join("..", "..", "docs", "reference", "commands.md"), commandsPage(), rewrite()); err != nil {
		t.Error(err)
	}
}

// runnable returns the commands that do something, by their path without `baton`.
func runnable() map[string]*cobra.Command {
	out := map[string]*cobra.Command{}
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		for _, sub := range c.Commands() {
			walk(sub)
		}
		if c.Runnable() && c.Name() != "help" {
			out[strings.TrimPrefix(c.CommandPath(), "baton ")] = c
		}
	}
	root := (&app{}).root()
	walk(root)
	return out
}

// commandsPage has what several commands share once: exit codes, environment variables and flags.
func commandsPage() string {
	commands := runnable()
	var b strings.Builder
	b.WriteString("# Commands\n\n<!-- Generated from the code: make docs -->\n\n" +
		"The help of each command (`--help`) also has the flags that are described here only once.\n\n" + exitCodes + "\n\n" +
		"Each flag has an environment variable, such as `BATON_PER_SECOND` for `--per-second`. Flags take precedence. Repeatable flags have one value a line there. `NO_COLOR` switches colours off.\n\n" +
		"## Shared flags\n\nEach command names the groups that it accepts. If its own table has one of these flags, that text applies.\n" +
		"The default of `--timeout` is in the help of each command.\n")
	for _, g := range flagGroups {
		fmt.Fprintf(&b, "\n### Flags for %s\n\n", g.purpose)
		flagTable(&b, g.flagsOf(commands[g.model]))
	}
	for _, g := range (&app{}).root().Groups() {
		fmt.Fprintf(&b, "\n## %s\n", strings.TrimSuffix(g.Title, ":"))
		for _, path := range slices.Sorted(maps.Keys(commands)) {
			c, top := commands[path], commands[path]
			for top.Parent().HasParent() {
				top = top.Parent()
			}
			if top.GroupID != g.ID || top.Name() == "completion" && c.Name() != "bash" {
				continue
			}
			if top.Name() == "completion" {
				b.WriteString("\n### completion\n\n`source <(baton completion bash)` completes commands in this shell. There are others for `zsh`, `fish` and `powershell`.\n")
				continue
			}
			long := c.Long
			if long == "" {
				long = c.Short + "."
			}
			long = strings.TrimSpace(strings.Replace(long, exitCodes, "", 1))
			fmt.Fprintf(&b, "\n### %s\n\n```text\n%s\n\n%s\n", path, strings.TrimSuffix(c.UseLine(), " [flags]"), long)
			if c.Example != "" {
				fmt.Fprintf(&b, "\n%s\n", strings.TrimRight(c.Example, "\n"))
			}
			b.WriteString("```\n")
			groups, own := splitFlags(c, commands)
			if len(groups) > 0 {
				fmt.Fprintf(&b, "\nShared flags for %s.\n", strings.Join(groups, ",\n"))
			}
			if len(own) > 0 {
				b.WriteString("\n")
				flagTable(&b, own)
			}
		}
	}
	return b.String()
}

// flagGroup is flags that several commands have together. The page describes them once, with the texts of the command model.
type flagGroup struct{ purpose, model, names string }

var flagGroups = []flagGroup{
	{"most commands", "explain", "cluster config set output timeout"},
	{"a running Baton", "explain", "socket address cert key ca login-file"},
	{"an address", "explain", "zookeeper bootstrap-server command-config"},
	{"a snapshot", "explain", "snapshot"},
	{"watching", "explain", "watch interval"},
	{"changes", "takeover", "reason yes"},
	{"proposals", "balance", "accept-racks dry-run exclude-topics keep-throttles output rate"},
	{"stopping brokers", "can-stop", "accept-delay accept-offline accept-offline-broker accept-possible-loss accept-single-replica"},
}

// flagsOf returns the group's flags as a command has them, or nil if it lacks one.
func (g flagGroup) flagsOf(c *cobra.Command) (flags []*pflag.Flag) {
	for name := range strings.FieldsSeq(g.names) {
		f := c.Flags().Lookup(name)
		if f == nil {
			return nil
		}
		flags = append(flags, f)
	}
	return flags
}

// splitFlags returns links to the groups of a command, and the flags that these do not describe.
func splitFlags(c *cobra.Command, commands map[string]*cobra.Command) (groups []string, own []*pflag.Flag) {
	described := map[string]bool{"help": true}
	for _, g := range flagGroups {
		before := len(described)
		for _, f := range g.flagsOf(c) {
			if model := commands[g.model].Flag(f.Name); f.Usage == model.Usage && (f.DefValue == model.DefValue || f.Name == "timeout") {
				described[f.Name] = true
			}
		}
		if len(described) > before {
			groups = append(groups, fmt.Sprintf("[%s](#flags-for-%s)", g.purpose, strings.ReplaceAll(strings.ToLower(g.purpose), " ", "-")))
		}
	}
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !described[f.Name] {
			own = append(own, f)
		}
	})
	return groups, own
}

func flagTable(b *strings.Builder, flags []*pflag.Flag) {
	slices.SortFunc(flags, func(a, b *pflag.Flag) int { return strings.Compare(a.Name, b.Name) })
	b.WriteString("| flag | |\n|---|---|\n")
	for _, f := range flags {
		name, usage := pflag.UnquoteUsage(f)
		usage = strings.TrimSuffix(usage, " [$"+variable(f.Name)+"]")
		if f.DefValue != "" && f.DefValue != "[]" && f.DefValue != "false" && f.DefValue != "0s" && f.DefValue != "0" && f.DefValue != "-1" && f.Name != "timeout" {
			usage += " (" + f.DefValue + ")"
		}
		fmt.Fprintf(b, "| `%s` | %s |\n", strings.TrimSpace("--"+f.Name+" "+name), strings.NewReplacer("|", `\|`, "<", `\<`).Replace(usage))
	}
}

var inline = regexp.MustCompile("`baton ([a-z][^`]*)`")

// TestCommandsInTexts: a command that a document names in a sentence exists with its flags, and a test runs that command with each of them.
// So do the examples of the help, but for the run.
func TestCommandsInTexts(t *testing.T) {
	commands := runnable()
	tested := slices.AppendSeq(verbs.Commands(), maps.Values(remoteCommands()))
	pages, err := docs.Pages(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range pages {
		for line := range strings.Lines(docs.Commands(text)) {
			if _, command, ok := strings.Cut(line, "baton "); ok {
				tested = append(tested, command)
			}
		}
	}
	check := func(where, text string, run bool) {
		words := strings.Fields(text)
		var path string
		for i := range words {
			if p := strings.Join(words[:i+1], " "); commands[p] != nil {
				path = p
			}
		}
		if path == "" {
			if where != "" && len(words) > 0 && !strings.HasPrefix(words[0], "-") && words[0] != "help" {
				t.Errorf("%s: there is no command %q", where, "baton "+text)
			}
			return
		}
		for _, w := range words {
			flag, _, _ := strings.Cut(w, "=")
			if !strings.HasPrefix(flag, "--") || flag == "--help" {
				continue
			}
			if commands[path].Flags().Lookup(flag[2:]) == nil {
				t.Errorf("%s: `baton %s` has no %s", where, path, flag)
			}
			if run && !slices.ContainsFunc(tested, func(c string) bool { return strings.HasPrefix(c, path) && strings.Contains(c, flag) }) {
				t.Errorf("%s: no test runs `baton %s` with %s", where, path, flag)
			}
		}
	}
	for name, text := range pages {
		if strings.Contains(name, "reference/") {
			continue // generated
		}
		for _, m := range inline.FindAllStringSubmatch(text, -1) {
			check(name, m[1], true)
		}
	}
	for path, c := range commands {
		for line := range strings.Lines(strings.ReplaceAll(c.Example, "\\\n", " ")) {
			for part := range strings.SplitSeq(line, ";") {
				if _, command, ok := strings.Cut(part, "baton "); ok {
					check("the example of "+path, strings.TrimSpace(command), false)
				}
			}
		}
	}
}

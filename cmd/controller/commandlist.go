package main

// This file has the list of commands that the help shows, and the errors for words that are not in it.

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// The help would sort each group by name, and so begin with commands that are rarely needed.
func init() { cobra.EnableCommandSorting = false }

// addCommands adds all commands in the order of the help, which begins with the daily ones. Each family gets the parts that it needs.
func (a *app) addCommands(root *cobra.Command) {
	inspect := &inspectCommands{term: a.term, vars: a.vars, conf: a.conf, remote: a.remote, src: a.src, reader: a.reader,
		watcher: a.watcher, connect: a.connect}
	journal := &journalCommands{term: a.term, src: a.src, watcher: a.watcher}
	role := &roleCommands{term: a.term, src: a.src, op: a.op}
	elect := &electCommands{term: a.term, environ: a.environ, vars: a.vars, src: a.src, reader: a.reader, op: a.op, elector: a.elector}
	drain := &drainCommands{term: a.term, src: a.src, reader: a.reader, op: a.op}
	proposals := &proposalCommands{term: a.term, src: a.src, reader: a.reader, op: a.op}
	jobs := &jobCommands{term: a.term, environ: a.environ, conf: a.conf, src: a.src, watcher: a.watcher, op: a.op, connect: a.connect}
	recovery := &recoverCommands{term: a.term, src: a.src, op: a.op}
	backups := &backupCommands{term: a.term, environ: a.environ, conf: a.conf, src: a.src, op: a.op}
	settings := &configCommands{term: a.term, environ: a.environ, packaged: a.packaged, conf: a.conf, local: a.local, src: a.src, op: a.op,
		connect: a.connect}
	run := &runCommands{term: a.term, environ: a.environ, conf: a.conf, src: a.src, signals: a.signals, newNode: a.newNode}
	demo := &devCommands{term: a.term, environ: a.environ, src: a.src, adjustDemo: a.adjustDemo, atPrompt: a.atPrompt}
	restart := &rollingRestart{term: a.term, environ: a.environ, vars: a.vars, local: a.local, src: a.src, reader: a.reader, op: a.op,
		signals: a.signals}

	group := func(id, title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: id, Title: title})
		for _, c := range commands {
			c.GroupID = id
		}
		root.AddCommand(commands...)
	}
	group("look", "Look, and change nothing:", inspect.statusCommand(), inspect.topicsCommand(), inspect.partitionsCommand(),
		inspect.explainCommand(), journal.historyCommand(), journal.whyCommand(), inspect.whatifCommand(), inspect.snapshotCommand())
	group("maintain", "Maintain brokers and partitions:", restart.restartCommand(), inspect.canStopCommand(), drain.drainCommand(),
		drain.undrainCommand(), elect.electCommand(), inspect.restartOrderCommand())
	group("place", "Show the load, and move replicas:", inspect.loadCommand(), proposals.balanceCommand(), proposals.repairCommand(),
		proposals.emptyBrokerCommand(), proposals.replicationFactorCommand(), proposals.reassignCommand(),
		jobs.jobCommand(proposals.jobUndoCommand()))
	group("role", "Move the controller role:", settings.checkCommand(), journal.compareCommand(), role.takeoverCommand(),
		role.handoverCommand(), role.handbackCommand(), role.finishRollbackCommand())
	group("recover", "Recover:", recovery.forgetBrokerCommand(), recovery.confirmLossCommand(), backups.backupCommand(),
		backups.restoreCommand(), recovery.adoptLogsCommand(), recovery.discardLogsCommand())
	group("run", "Run and configure Baton:", run.runCommand(), settings.configCommand(), demo.devCommand(), run.versionCommand())
	root.SetHelpCommandGroupID("run")
	root.SetCompletionCommandGroupID("run")
}

// nounHint says what answers a command of rpk or kafkactl, which begin with a noun. It returns "" for other words.
func nounHint(noun string) string {
	switch noun {
	case "broker", "brokers", "node", "nodes":
		return "`baton load` lists the brokers, and `baton status` says which ones need attention. " +
			"`baton can-stop`, `baton drain` and `baton empty-broker` take a broker's id."
	case "cluster", "health", "info", "metadata":
		return "`baton status` shows the controller and the cluster's health, and `baton load` lists the brokers."
	case "clusters", "profile", "profiles", "context", "contexts":
		return "--cluster NAME selects a cluster from clusters.yaml, and `baton status --cluster` lists the names."
	case "topic":
		return "`baton topics` lists the topics, and `baton topics NAME` describes one. Kafka's tools create, change and delete topics."
	case "partition":
		return "`baton partitions` lists the partitions that need attention, and `baton explain orders-0` explains one."
	case "logdirs", "log-dirs", "disks":
		return "`baton load` shows the sizes of the brokers' log directories."
	case "maintenance":
		return "`baton drain` moves the leaders away from a broker, and `baton restart` restarts brokers in turn."
	case "decommission":
		return "`baton empty-broker` moves all replicas away from a broker."
	case "group", "groups", "consumer-groups", "acl", "acls", "user", "users", "security":
		return "Baton has no commands for consumer groups, ACLs and users. Use Kafka's tools or rpk for them."
	}
	return ""
}

// firstNoun returns the word that names the command, also in `help WORD`.
func firstNoun(args []string) string {
	if len(args) > 1 && args[0] == "help" {
		return args[1]
	}
	if len(args) > 0 {
		return args[0]
	}
	return ""
}

// completion adds exit codes and examples to the completion command of the library.
func completion(root *cobra.Command) {
	root.InitDefaultCompletionCmd()
	c, _, err := root.Find([]string{"completion"})
	if err != nil {
		return // a test fails if the library has no such command
	}
	for _, shell := range c.Commands() {
		shell.Long += "\n\n" + exitCodes
		shell.Example = "  baton completion " + shell.Name()
	}
}

// unknownCommand returns the error for a subcommand or a help topic that does not exist. The library prints the help for them, and reports
// success. That is right if the command line asks for the help of what comes before, as `config help` does.
func unknownCommand(root *cobra.Command, args []string) error {
	if noun := firstNoun(args); nounHint(noun) != "" {
		return fmt.Errorf("unknown command %q\n%s", noun, nounHint(noun))
	}
	if slices.ContainsFunc(args, func(arg string) bool { return arg == "-h" || arg == "--help" || strings.HasPrefix(arg, "--help=") }) {
		return nil
	}
	root.InitDefaultHelpCmd() // it has a help, too
	noName := func(arg string) bool { return arg == "" || arg[0] == '-' }
	if len(args) > 0 && args[0] == "help" {
		topic := slices.DeleteFunc(slices.Clone(args[1:]), noName)
		// The words after a command that can run are its arguments, as in `help elect preferred`.
		if c, rest, err := root.Find(topic); err != nil || len(rest) > 0 && !c.Runnable() && rest[0] != "help" {
			return fmt.Errorf("unknown command %q", strings.Join(topic, " "))
		}
		return nil
	}
	c, rest, err := root.Find(args)
	if err != nil || c == root || c.Runnable() || len(rest) == 0 || rest[0] == "help" || noName(rest[0]) {
		return nil // the library handles it
	}
	return fmt.Errorf("unknown command %q for %q", rest[0], advisedPath(c))
}

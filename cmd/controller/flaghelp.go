package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"baton/internal/spelling"
)

// helpWidth is that of the commands' descriptions.
const helpWidth = 120

// connectionFlags say where the cluster is, and how to log in. The help has them in this order.
var connectionFlags = []string{clusterFlag, bootstrapFlag, zooKeeperFlag, commandConfigFlag, "admin.config", "socket", "address", "cert",
	"key", "ca", "login-file", "config", "set"}

func init() { cobra.AddTemplateFunc("flagSections", flagSections) }

// explainFlags sets how all commands describe their flags, and mistakes in them.
func explainFlags(root *cobra.Command) {
	root.SetUsageTemplate(strings.Replace(root.UsageTemplate(), ".LocalFlags.FlagUsages", "flagSections .", 1))
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
			name, _, _ := strings.Cut(unknown.GetSpecifiedShortnames(), "=") // as in -zookeeper, which Kafka's tools accept
			if name == "" {
				name = unknown.GetSpecifiedName()
			}
			return fmt.Errorf("%w%s", err, prefixed("\n", flagHint(c, name)))
		}
		return plainFlagError(err)
	})
}

// plainValue hides that a flag needs no value, or the help would show "[=true|false]" behind each such flag.
type plainValue struct{ pflag.Value }

// flagSections lists a command's own flags, and then those for connections.
func flagSections(c *cobra.Command) string {
	var all, own, shared pflag.FlagSet
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f = new(*f); f.Value.Type() == "bool" {
			f.Value = plainValue{f.Value}
		}
		if all.AddFlag(f); !slices.Contains(connectionFlags, f.Name) {
			own.AddFlag(f)
		}
	})
	if all.Lookup(clusterFlag) == nil {
		return all.FlagUsagesWrapped(helpWidth)
	}
	for _, name := range connectionFlags {
		if f := all.Lookup(name); f != nil {
			shared.AddFlag(f)
		}
	}
	return own.FlagUsagesWrapped(helpWidth) + "\nConnection flags:\n" + shared.FlagUsagesWrapped(helpWidth)
}

// otherSpellings has Baton's flag for those of Kafka's tools, rpk and kafkactl.
var otherSpellings = map[string]string{
	"broker-list": bootstrapFlag, "brokers": bootstrapFlag, "bootstrap-servers": bootstrapFlag, "b": bootstrapFlag,
	"zookeeper-connect": zooKeeperFlag, "zk": zooKeeperFlag, "zk-tls-config-file": "config",
	"admin-config": commandConfigFlag, "consumer-config": commandConfigFlag, "producer-config": commandConfigFlag,
	"client-config": commandConfigFlag, "context": clusterFlag, "profile": clusterFlag, "override": "set",
	"under-replicated-partitions": "under-replicated", "unavailable-partitions": "offline", "under-min-isr-partitions": "under-min-isr",
	"topic-list": "topic", "topics-to-move-json-file": "topics", "throttle": "rate", "generate": "dry-run", "execute": "yes", "force": "yes",
	"format": "output", "json": "output",
}

// otherWays says what replaces a flag of Kafka's tools if the command has no flag for it.
var otherWays = map[string]string{
	"list":                        "`baton topics` lists the topics, and `baton job` shows a running job.",
	"describe":                    "`baton topics NAME` describes a topic, and `baton load` the log directories.",
	"topic":                       "`baton topics NAME` describes a topic.",
	"verify":                      "`baton job` shows how far a job is.",
	"cancel":                      "`baton job cancel` ends a job.",
	"reassignment-json-file":      "The file is an argument: `baton reassign FILE`.",
	"under-replicated-partitions": "Use `baton partitions --under-replicated`.",
	"under-min-isr-partitions":    "Use `baton partitions --under-min-isr`.",
	"at-min-isr-partitions":       "`baton can-stop ID` shows which partitions need a broker for min.insync.replicas.",
	"unavailable-partitions":      "Use `baton partitions --offline`.",
}

// flagHint says what an unknown flag may be meant as, or returns "".
func flagHint(c *cobra.Command, name string) string {
	name = strings.NewReplacer(".", "-", "_", "-").Replace(strings.ToLower(name))
	meant, known := otherSpellings[name]
	if !known {
		meant = name
	}
	var names []string
	c.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	similar := spelling.Nearest(meant, names)
	if i := slices.IndexFunc(names, func(n string) bool { return strings.HasPrefix(n, name) }); similar == "" && i >= 0 && len(name) > 2 {
		similar = names[i] // Kafka's tools accept the beginning of a flag
	}
	switch {
	case similar != "":
		return "Did you mean --" + similar + "?"
	case slices.Contains([]string{zooKeeperFlag, bootstrapFlag, commandConfigFlag}, meant) && slices.Contains(names, "socket"):
		return "This command needs a running Baton: run it on a Baton's host, or set --address."
	}
	return otherWays[name]
}

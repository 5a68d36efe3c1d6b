package main

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/cmd/controller/internal/address"
	"baton/config"
	"baton/internal/phrase"
)

func (g *configCommands) configInitCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "init", Short: "Print the settings of a Baton that only watches a cluster", Args: cobra.NoArgs,
		Long: "Reads a cluster from its address, and prints a properties file with controller.mode=observe, a free node.id, the brokers'\n" +
			"listeners, and the settings that Baton has to share with them. It prints no secret. Each value that you have to supply\n" +
			"has a comment FILL IN, and a text in angle brackets. One ZooKeeper server is enough for --zookeeper, because the file\n" +
			"gets the brokers' whole zookeeper.connect if they show it. If the output is a file, other users lose the\n" +
			"permission to read it, because it will have passwords. Changes nothing in the cluster.\n\n" + exitCodes,
		Example: "  baton config init --zookeeper zk1:2181/kafka > baton.properties\n" +
			"  baton config init --bootstrap-server kafka1:9093 --command-config client.properties",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if g.src.cluster == nil {
				return admin.Usage("missing %s", anAddress)
			}
			ctx, cancel := g.src.withTimeout(cmd.Context())
			defer cancel()
			l, err := g.src.cluster.Look(ctx, nil)
			if err != nil {
				return g.src.withTimeoutHint(ctx, err)
			}
			text, open, err := l.Settings(g.ofPackagedCluster(l))
			if err != nil {
				return err
			}
			if err := makePrivate(g.term.out); err != nil {
				return fmt.Errorf("output: the file is meant for secrets, and other users could read it: %w", err)
			}
			if _, err := io.WriteString(g.term.out, text); err != nil {
				return fmt.Errorf("output: %w", err)
			}
			g.term.warning("the file needs broker.config, because the brokers' settings are unknown: ", l.NoSettings)
			g.term.stderrf("Supply %s marked FILL IN, and then run `baton check --config FILE`.", phrase.Many(open, "value"))
			return nil
		},
	}
	g.src.addressFlags(c)
	g.src.declare(c, addressOnly)
	g.conf.configFlags(c)
	g.src.timeoutFlag(c, snapshotTimeout)
	return c
}

// makePrivate closes a regular file to other users. A file that was given to another group, such as that of the service, stays open to it.
func makePrivate(w io.Writer) error {
	f, ok := w.(*os.File)
	if !ok {
		return nil
	}
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return err
	}
	kept := fs.FileMode(0o600)
	if int(info.Sys().(*syscall.Stat_t).Gid) != os.Getegid() {
		kept = 0o660
	}
	if mode := info.Mode().Perm(); mode&^kept != 0 {
		return f.Chmod(mode & kept)
	}
	return nil
}

// ofPackagedCluster reports whether this host has the packages' paths, and their file does not use them for another cluster.
func (g *configCommands) ofPackagedCluster(l *address.Look) bool {
	if g.packaged.configuration() == "" {
		return false
	}
	c, _, err := config.LoadWithoutNode(g.packaged.config, nil, g.environ)
	return err != nil || !c.Given("zookeeper.connect") || l.UsesZooKeeper(c.Value("zookeeper.connect"))
}

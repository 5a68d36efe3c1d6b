package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/testbed/dev"
)

// devFlags are the flags of `dev`.
type devFlags struct {
	dev.Options
	script bool
	kafka  string
}

// devCommands run the demo.
type devCommands struct {
	term       *terminal
	environ    environment
	src        *clusterSource
	adjustDemo func(*dev.Options)
	atPrompt   func(ctx context.Context, demo dev.Files, args []string, in io.Reader, out io.Writer) bool
}

func (g *devCommands) devCommand() *cobra.Command {
	f := devFlags{Options: dev.Options{Page: true}}
	c := &cobra.Command{
		Use: "dev", Short: "Run a demo cluster in one process", Args: cobra.NoArgs,
		Long: "Starts an embedded ZooKeeper, simulated brokers, two Batons and a producer in one process, without Java. On a terminal,\n" +
			"it prompts for failures to cause (type help). Otherwise, or with --script, it runs a demo of about a minute. It\n" +
			"keeps no data. The other commands work at its prompt, and in another terminal if no other Baton runs on the host.\n" +
			"With --secure, it shows a cluster with TLS, logins and ACLs, and the client properties for Kafka's tools.\n" +
			"--kerberos is the same with Kerberos instead of passwords; this needs MIT's KDC.\n" +
			"With --kafka, it uses real brokers; this needs a clone of the repository, Java and Maven.\n\n" +
			"Exit codes: 0 every partition that can have a leader has one, and no acknowledged record was lost; 1 otherwise; 2 usage\n" +
			"error.",
		Example: "  baton dev\n  baton dev --script --brokers 5 --partitions 20\n  baton dev --secure\n  baton dev --kafka 3.9.1",
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt)
			defer stop()
			return g.dev(ctx, f)
		},
	}
	c.Flags().BoolVar(&f.script, "script", false, "run the demo, also on a terminal")
	c.Flags().StringVar(&f.kafka, "kafka", "", "use real Kafka brokers of this `version`")
	c.Flags().BoolVar(&f.Secure, "secure", false, "use SASL_SSL, ACLs and a protected ZooKeeper, with certificates and passwords for this run")
	c.Flags().BoolVar(&f.Kerberos, "kerberos", false, "like --secure, with Kerberos and a KDC for this run")
	c.Flags().IntVar(&f.Brokers, "brokers", 3, "number of brokers, at least 3")
	c.Flags().IntVar(&f.Topics, "topics", 2, "number of topics")
	c.Flags().IntVar(&f.Partitions, "partitions", 6, "number of partitions per topic")
	g.src.declare(c, ownProcess)
	return c
}

func (g *devCommands) dev(ctx context.Context, f devFlags) error {
	if f.Brokers < 3 || f.Topics < 1 || f.Partitions < 1 {
		return admin.Usage("expected --brokers of at least 3, and --topics and --partitions of at least 1")
	}
	if f.kafka != "" && f.Secure {
		return admin.Usage("--secure cannot be used with --kafka: it needs simulated brokers")
	}
	if f.kafka != "" && f.Kerberos {
		return admin.Usage("--kerberos cannot be used with --kafka: it needs simulated brokers")
	}
	if f.kafka != "" {
		return g.devKafka(ctx, f)
	}
	f.Controller = g.atPrompt
	if g.adjustDemo != nil {
		g.adjustDemo(&f.Options)
	}
	screen := dev.NewScreen(g.term.out, g.term.paint(red, "") != "")
	var err error
	if g.showsPrompt(f) {
		err = dev.Prompt(ctx, f.Options, screen, g.term.in)
	} else {
		err = dev.Story(ctx, f.Options, screen)
	}
	if err != nil {
		g.term.stderrf("%s: %v", g.term.name, err)
		return exitError(1) // whatever the error is, the demo has failed
	}
	return nil
}

// showsPrompt reports whether to show the prompt instead of the demo.
func (g *devCommands) showsPrompt(f devFlags) bool { return g.term.tty && !f.script }

// devKafka runs the demo on real brokers. This is a program of the end-to-end tests, so that this binary does not need the code that
// downloads and starts Kafka.
func (g *devCommands) devKafka(ctx context.Context, f devFlags) error {
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Path}} {{.Dir}}").Output()
	path, dir, _ := strings.Cut(strings.TrimSpace(string(root)), " ")
	if err != nil || path != "baton" {
		return admin.Usage("--kafka requires Go, and a clone of Baton's repository as working directory")
	}
	c := exec.CommandContext(ctx, "go", "run", "./testbed/e2e/demo", "--kafka", f.kafka, fmt.Sprintf("--script=%t", !g.showsPrompt(f)),
		fmt.Sprintf("--color=%t", g.term.paint(red, "") != ""), "--brokers", strconv.Itoa(f.Brokers), "--topics", strconv.Itoa(f.Topics),
		"--partitions", strconv.Itoa(f.Partitions))
	c.Dir, c.Stdin, c.Stdout, c.Stderr, c.Env = dir, g.term.in, g.term.out, g.term.errs, g.environ
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) } // so that it can stop its processes
	c.WaitDelay = 30 * time.Second
	if err := c.Run(); err != nil {
		if failed, ok := errors.AsType[*exec.ExitError](err); ok {
			return exitError(failed.ExitCode())
		}
		return fmt.Errorf("the demo on real brokers failed: %w", err)
	}
	return nil
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/internal/phrase"
	"baton/testbed/dev"
)

// devFlags are the flags of `dev`.
type devFlags struct {
	dev.Options
	script bool
	kafka  string
}

func (a *app) devCommand() *cobra.Command {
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
			return a.dev(ctx, f)
		},
	}
	c.Flags().BoolVar(&f.script, "script", false, "run the demo, also on a terminal")
	c.Flags().StringVar(&f.kafka, "kafka", "", "use real Kafka brokers of this `version`")
	c.Flags().BoolVar(&f.Secure, "secure", false, "use SASL_SSL, ACLs and a protected ZooKeeper, with certificates and passwords for this run")
	c.Flags().BoolVar(&f.Kerberos, "kerberos", false, "like --secure, with Kerberos and a KDC for this run")
	c.Flags().IntVar(&f.Brokers, "brokers", 3, "number of brokers, at least 3")
	c.Flags().IntVar(&f.Topics, "topics", 2, "number of topics")
	c.Flags().IntVar(&f.Partitions, "partitions", 6, "number of partitions per topic")
	a.sources[c] = ownProcess
	return c
}

func (a *app) dev(ctx context.Context, f devFlags) error {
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
		return a.devKafka(ctx, f)
	}
	f.Controller = a.atPrompt
	if a.adjustDemo != nil {
		a.adjustDemo(&f.Options)
	}
	screen := dev.NewScreen(a.out, a.paint(red, "") != "")
	var err error
	if a.showsPrompt(f) {
		err = dev.Prompt(ctx, f.Options, screen, a.in)
	} else {
		err = dev.Story(ctx, f.Options, screen)
	}
	if err != nil {
		a.stderrf("%s: %v", a.name, err)
		return exitError(1) // whatever the error is, the demo has failed
	}
	return nil
}

// atPrompt runs a command for the prompt of the demo. No variable or installed file can direct it to another cluster.
func (a *app) atPrompt(ctx context.Context, demo dev.Files, args []string, in io.Reader, out io.Writer) bool {
	environ := slices.DeleteFunc(slices.Clone(a.environ), func(kv string) bool { return strings.HasPrefix(kv, variable("")) })
	inner := &app{in: in, out: out, errs: out, environ: environ, name: a.name, tty: a.tty, color: a.color, demo: &demo,
		connect: a.connect, elector: a.elector,
		signals: func() (<-chan os.Signal, func()) { return nil, func() {} }} // an interrupt reaches the command through ctx
	c, _, err := inner.root().Find(args)
	completes := len(args) > 0 && args[0] == cobra.ShellCompNoDescRequestCmd // the library adds this command only when it runs
	if !completes && (err != nil || inner.sources[c] == ownProcess) {
		return false
	}
	inner.main(ctx, append([]string{}, args...)) // it has printed its result; with nil, the library would take the arguments of the process
	return true
}

// runningDemo returns the demo that a command means if it finds no Baton, nil if there is none.
func (a *app) runningDemo() (*dev.Files, error) {
	if a.demo != nil {
		return a.demo, nil
	}
	switch demos := dev.Running(a.tempDir()); len(demos) {
	case 0:
	case 1:
		a.stderrf("This is the demo cluster of `baton dev`.")
		a.demo = &demos[0]
	default:
		sockets := phrase.Each(demos, func(f dev.Files) string { return f.Socket })
		return nil, admin.Usage("several demos run on this host; set --socket to one of %s", strings.Join(sockets, " "))
	}
	return a.demo, nil
}

// showsPrompt reports whether to show the prompt instead of the demo.
func (a *app) showsPrompt(f devFlags) bool { return a.tty && !f.script }

// devKafka runs the demo on real brokers. This is a program of the end-to-end tests, so that this binary does not need the code that
// downloads and starts Kafka.
func (a *app) devKafka(ctx context.Context, f devFlags) error {
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Path}} {{.Dir}}").Output()
	path, dir, _ := strings.Cut(strings.TrimSpace(string(root)), " ")
	if err != nil || path != "baton" {
		return admin.Usage("--kafka requires Go, and a clone of Baton's repository as working directory")
	}
	c := exec.CommandContext(ctx, "go", "run", "./testbed/e2e/demo", "--kafka", f.kafka, fmt.Sprintf("--script=%t", !a.showsPrompt(f)),
		fmt.Sprintf("--color=%t", a.paint(red, "") != ""), "--brokers", strconv.Itoa(f.Brokers), "--topics", strconv.Itoa(f.Topics),
		"--partitions", strconv.Itoa(f.Partitions))
	c.Dir, c.Stdin, c.Stdout, c.Stderr, c.Env = dir, a.in, a.out, a.errs, a.environ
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

package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/admin/check"
	"baton/internal/phrase"
)

func (g *configCommands) checkCommand() *cobra.Command {
	var leave bool
	var reach []string
	c := &cobra.Command{
		Use: "check", Short: "Check whether Baton can take over this cluster", Args: cobra.NoArgs,
		Long: "Reads ZooKeeper, connects to each broker and reports what prevents a takeover. Changes nothing.\n" +
			"If the Baton of --config runs, it checks the settings that this one uses, and names those that need a reload or a restart.\n" +
			"With --zookeeper or --bootstrap-server, it checks only the cluster, and not the settings of a Baton.\n\n" +
			"With --reach and --bootstrap-server, it tests whether clients on this host could use the named Batons, even while these\n" +
			"only watch. It connects to each, logs in with --command-config, and verifies the certificate, the cluster and the address\n" +
			"that clients would be given. That needs no ZooKeeper and no permission, and waits 10 s for the Batons.\n\n" +
			"With --leave, it reports what prevents a migration from ZooKeeper to KRaft, or would cause damage in it. Run it before the KRaft\n" +
			"controllers are started, and again before each restart of a broker. During a migration, it shows the phase.\n\n" +
			"Exit codes: 0 success or warnings only, 1 invalid configuration, 2 usage error, 3 a check failed, 5 ZooKeeper unreachable\n" +
			"(with --reach: no broker answers).",
		Example: "  baton check --zookeeper zk1:2181/kafka\n  baton check --config baton.properties\n" +
			"  baton check --config /etc/kafka/server.properties --set node.id=2000001 \\\n" +
			"      --set listeners=PLAINTEXT://10.0.0.5:9290 -o json\n" +
			"  baton check --reach baton1:9290,baton2:9290 --bootstrap-server kafka1:9092 --command-config app.properties\n" +
			"  baton check --leave --config baton.properties",
		RunE: func(cmd *cobra.Command, _ []string) error {
			report, err := callWithTimeout(cmd.Context(), g.src, func(ctx context.Context) (check.Report, error) {
				if cmd.Flags().Changed("reach") {
					return g.checkReach(ctx, strings.Join(reach, ","), leave)
				}
				return g.check(ctx, leave)
			})
			if err != nil {
				return err
			}
			if err := g.term.print(report, func(w io.Writer) { g.checkTable(w, report) }); err != nil {
				return err
			}
			if code := report.ExitCode(); code != 0 {
				return exitError(code)
			}
			return nil
		},
	}
	c.Flags().BoolVar(&leave, "leave", false, "check whether the cluster can migrate from ZooKeeper to KRaft")
	c.Flags().StringArrayVar(&reach, "reach", nil, "test the way from this host to these Batons, `host:port`, comma-separated")
	g.src.addressFlags(c)
	g.src.declare(c, batonSettings)
	g.conf.configFlags(c)
	g.term.outputFlag(c)
	g.src.timeoutFlag(c, time.Minute)
	return c
}

func (g *configCommands) check(ctx context.Context, leave bool) (check.Report, error) {
	if g.src.cluster != nil {
		r, notes, err := g.src.cluster.Check(ctx, leave)
		g.term.warnings(notes)
		return r, g.src.withTimeoutHint(ctx, err)
	}
	if g.conf.file == "" && len(g.local.sockets()) == 0 {
		if demo, _ := g.local.runningDemo(); demo != nil { // with several demos, the operator has to choose
			g.conf.useFile(demo.Config)
		}
	}
	if g.conf.file == "" {
		return check.Report{}, admin.Usage("missing --config FILE (or $%s), or %s", variable("config"), anAddress)
	}
	cfg, warnings, err := g.conf.load()
	if err != nil {
		return check.Report{}, err
	}
	if g.term.warn(warnings); leave {
		return check.EvaluateLeave(check.Prober{}.GatherLeave(ctx, cfg, g.connect)), nil
	}
	return g.checkBaton(ctx, cfg), nil
}

func (g *configCommands) checkReach(ctx context.Context, list string, leave bool) (check.Report, error) {
	batons, err := bootstrapServers(list)
	switch {
	case leave:
		return check.Report{}, admin.Usage("set either --reach or --leave")
	case err != nil || len(batons) == 0:
		return check.Report{}, admin.Usage("--reach %q: expected HOST:PORT of each Baton, comma-separated", list)
	case g.src.cluster == nil || len(g.src.cluster.Bootstrap) == 0:
		return check.Report{}, admin.Usage("--reach needs --bootstrap-server HOST:PORT, the address that the clients use")
	}
	r, err := g.src.cluster.CheckReach(ctx, batons)
	return r, g.src.withTimeoutHint(ctx, err)
}

// checkTable aligns the columns itself, because a tabwriter counts the bytes of colour codes.
func (g *configCommands) checkTable(w io.Writer, r check.Report) {
	width := 0
	for _, f := range r.Findings {
		width = max(width, len(f.Item))
	}
	colors := map[check.Level]string{check.OK: green, check.Warn: yellow, check.Fail: red}
	for _, f := range r.Findings {
		level := g.term.paint(colors[f.Level], fmt.Sprintf("%-4s", strings.ToUpper(string(f.Level))))
		_, _ = fmt.Fprintf(w, "%s  %-*s  %s\n", level, width, printable(f.Item), printable(f.Detail))
		if f.Fix != "" {
			_, _ = fmt.Fprintf(w, "%*s  -> %s\n", width+6, "", f.Fix)
		}
	}
	_, _ = fmt.Fprintf(w, "\n%d ok, %s, %s%s\n", r.OK, phrase.Count(r.Warnings, "warning"), phrase.Count(r.Failures, "failure"), prefixed(": ", r.Verdict))
}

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

func (a *app) checkCommand() *cobra.Command {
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
			report, err := callWithTimeout(cmd.Context(), a, func(ctx context.Context) (check.Report, error) {
				if cmd.Flags().Changed("reach") {
					return a.checkReach(ctx, strings.Join(reach, ","), leave)
				}
				return a.check(ctx, leave)
			})
			if err != nil {
				return err
			}
			if err := a.print(report, func(w io.Writer) { a.checkTable(w, report) }); err != nil {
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
	a.addressFlags(c)
	a.sources[c] = batonSettings
	a.configFlags(c)
	a.outputFlag(c)
	a.timeoutFlag(c, time.Minute)
	return c
}

func (a *app) check(ctx context.Context, leave bool) (check.Report, error) {
	if a.cluster != nil {
		r, notes, err := a.cluster.Check(ctx, leave)
		a.warnings(notes)
		return r, a.withTimeoutHint(ctx, err)
	}
	if a.flags.config == "" && len(a.sockets()) == 0 {
		if demo, _ := a.runningDemo(); demo != nil { // with several demos, the operator has to choose
			a.flags.config = demo.Config
		}
	}
	if a.flags.config == "" {
		return check.Report{}, admin.Usage("missing --config FILE (or $%s), or %s", variable("config"), anAddress)
	}
	cfg, warnings, err := a.load()
	if err != nil {
		return check.Report{}, err
	}
	if a.warn(warnings); leave {
		return check.EvaluateLeave(check.Prober{}.GatherLeave(ctx, cfg, a.connect)), nil
	}
	return a.checkBaton(ctx, cfg), nil
}

func (a *app) checkReach(ctx context.Context, list string, leave bool) (check.Report, error) {
	batons, err := bootstrapServers(list)
	switch {
	case leave:
		return check.Report{}, admin.Usage("set either --reach or --leave")
	case err != nil || len(batons) == 0:
		return check.Report{}, admin.Usage("--reach %q: expected HOST:PORT of each Baton, comma-separated", list)
	case a.cluster == nil || len(a.cluster.Bootstrap) == 0:
		return check.Report{}, admin.Usage("--reach needs --bootstrap-server HOST:PORT, the address that the clients use")
	}
	r, err := a.cluster.CheckReach(ctx, batons)
	return r, a.withTimeoutHint(ctx, err)
}

// checkTable aligns the columns itself, because a tabwriter counts the bytes of colour codes.
func (a *app) checkTable(w io.Writer, r check.Report) {
	width := 0
	for _, f := range r.Findings {
		width = max(width, len(f.Item))
	}
	colors := map[check.Level]string{check.OK: green, check.Warn: yellow, check.Fail: red}
	for _, f := range r.Findings {
		level := a.paint(colors[f.Level], fmt.Sprintf("%-4s", strings.ToUpper(string(f.Level))))
		_, _ = fmt.Fprintf(w, "%s  %-*s  %s\n", level, width, printable(f.Item), printable(f.Detail))
		if f.Fix != "" {
			_, _ = fmt.Fprintf(w, "%*s  -> %s\n", width+6, "", f.Fix)
		}
	}
	_, _ = fmt.Fprintf(w, "\n%d ok, %s, %s%s\n", r.OK, phrase.Count(r.Warnings, "warning"), phrase.Count(r.Failures, "failure"), prefixed(": ", r.Verdict))
}

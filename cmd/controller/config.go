package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"go.uber.org/zap"

	"baton/admin"
	"baton/admin/check"
	"baton/config"
	"baton/internal/auth/readers"
	batonnode "baton/node"
)

// configCommands print, check and reload the settings of a Baton.
type configCommands struct {
	term     *terminal
	environ  environment
	packaged packages
	conf     *settingsFlags
	local    *localBatons
	src      *clusterSource
	op       *operator
	connect  check.Connect
}

func (g *configCommands) configCommand() *cobra.Command {
	c := &cobra.Command{Use: "config", Short: "Print or check the configuration, or change that of a running Baton"}
	c.AddCommand(g.configInitCommand(), g.configCheckCommand(), g.reloadCommand(), g.logLevelCommand())
	return c
}

// configReport is the output of `config check`.
type configReport struct {
	Settings []setting `json:"settings"`
	Warnings []warning `json:"warnings"`
}

type setting struct {
	Key    string `json:"key"`
	Value  string `json:"value"`
	Origin string `json:"origin"`
	Doc    string `json:"doc"`
}

type warning struct {
	Severity string   `json:"severity"`
	Keys     []string `json:"keys"`
	Text     string   `json:"text"`
}

func (g *configCommands) configCheckCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "check", Short: "Validate the configuration and show the value of every setting", Args: cobra.NoArgs,
		Long: "Reads the configuration like `baton run`, and shows each setting with its value and origin: default, file, set or\n" +
			"brokers. The brokers decide about the cluster-wide settings, so these have a value only if this Baton runs and has read them.\n" +
			"It fails if `baton run` would refuse the file of users, a key store or a trust store.\n" +
			"Secret values are hidden. For a value from a config provider, shows the reference, such as ${env:RACK}. Starts nothing.\n\n" + exitCodes,
		Example: "  baton config check --config /etc/kafka/server.properties \\\n" +
			"      --set node.id=2000001 --set listeners=PLAINTEXT://10.0.0.5:9290\n" +
			"  baton config check --config baton.properties -o yaml",
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, warnings, err := g.conf.load()
			if g.conf.file == "" {
				return err
			}
			if err == nil {
				warnings, err = checkNamedFiles(cfg, warnings)
			}
			if err != nil {
				g.term.warn(warnings)
				return fmt.Errorf("%s: invalid configuration:\n%w", g.conf.file, err)
			}
			for _, rule := range cfg.WideRules(cfg.OwnPrincipal()) { // `check` and a running Baton also know the principal of a certificate
				warnings = append(warnings, config.Warning{Severity: config.SeverityWarn, Keys: []string{"controller.principal.map"},
					Text: rule + ": " + config.WideRuleAdvice})
			}
			report := configReport{Settings: []setting{}, Warnings: []warning{}}
			for _, e := range g.effectiveSettings(cmd.Context(), cfg) {
				report.Settings = append(report.Settings, setting{e.Key, e.Value, string(e.Origin), e.Doc})
			}
			for _, w := range warnings {
				report.Warnings = append(report.Warnings, warning{string(w.Severity), w.Keys, w.Text})
			}
			return g.term.print(report, func(w io.Writer) {
				columns(w, func(line func(...any)) {
					line("KEY", "VALUE", "ORIGIN")
					for _, s := range report.Settings {
						line(s.Key, s.Value, s.Origin)
					}
				})
				g.term.warn(warnings)
			})
		},
	}
	g.conf.configFlags(c)
	g.term.outputFlag(c)
	return c
}

// checkNamedFiles reads the files that `run` reads after the configuration, and fails if `run` would not start with them. A file that this
// user may not read is only a warning, because Baton may run as another user.
func checkNamedFiles(c *config.Config, warnings []config.Warning) ([]config.Warning, error) {
	var failures []error
	add := func(err error, keys ...string) {
		if err != nil && len(keys) > 0 {
			err = fmt.Errorf("%s: %w", keys[0], err)
		}
		if err != nil && !errors.Is(err, fs.ErrPermission) {
			failures = append(failures, err)
		} else if err != nil {
			warnings = append(warnings, config.Warning{Severity: config.SeverityWarn, Keys: append([]string{}, keys...), Text: err.Error()})
		}
	}
	if c.AdminUsersFile != "" {
		_, err := readers.ReadUsers(c.AdminUsersFile)
		add(err, "admin.users.file")
	}
	if c.ExposedSecrets != "" {
		add(errors.New(c.ExposedSecrets))
		warnings = slices.DeleteFunc(warnings, func(w config.Warning) bool { return w.Text == c.ExposedSecrets })
	}
	_, err := newAdminTLS(c, zap.NewNop(), nil)
	add(err)
	add(batonnode.CheckStores(c))
	return warnings, errors.Join(failures...)
}

func (g *configCommands) reloadCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "reload", Short: "Reload the configuration of a running Baton", Args: cobra.NoArgs,
		Long:    "Works like SIGHUP: applies the changed settings that do not need a restart, and lists those that do.\n\n" + exitCodes,
		Example: "  baton config reload --socket /run/baton/admin.sock",
		RunE: func(cmd *cobra.Command, _ []string) error {
			r, err := ask(cmd.Context(), g.src, func(ctx context.Context, cl *admin.Client) (admin.ReloadResult, error) {
				return cl.Reload(ctx, g.op.request())
			})
			if err != nil {
				return err
			}
			return g.term.print(r, func(w io.Writer) {
				_, _ = fmt.Fprintf(w, "applied: %s\nrestart needed: %s\n", list(r.Applied), list(r.NeedsRestart))
			})
		},
	}
	g.src.clientFlags(c, 30*time.Second)
	return c
}

func (g *configCommands) logLevelCommand() *cobra.Command {
	levels := []string{"debug", "info", "warn", "error"}
	c := &cobra.Command{
		Use: "log-level LEVEL", Short: "Change the log level of a running Baton until its next restart",
		Args: one("log level", "debug"), ValidArgs: levels,
		Long:    "LEVEL is debug, info, warn or error.\n\n" + exitCodes,
		Example: "  baton config log-level debug\n  baton config log-level info --socket /run/baton/admin.sock",
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := ask(cmd.Context(), g.src, func(ctx context.Context, cl *admin.Client) (admin.LevelResult, error) {
				return cl.SetLogLevel(ctx, args[0], g.op.request())
			})
			if err != nil {
				return err
			}
			return g.term.print(r, func(w io.Writer) { _, _ = fmt.Fprintf(w, "log level %s, was %s\n", r.Now, r.Was) })
		},
	}
	g.src.clientFlags(c, 30*time.Second)
	return c
}

func list(items []string) string { return cmp.Or(strings.Join(items, ", "), "none") }

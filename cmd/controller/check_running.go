package main

// A running Baton does not read its files again by itself, so `check` and `config check` ask it which settings it uses.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/admin"
	"baton/admin/check"
	"baton/config"
)

// settingsWait limits the question to a Baton that may be frozen.
const settingsWait = 3 * time.Second

// runningBaton is the Baton that was started with some files, and its settings by key.
type runningBaton struct {
	*admin.Client
	settings map[string]admin.Setting
}

// askRunning returns the Baton at the socket of a configuration, if it has the same id and cluster.
func (g *configCommands) askRunning(ctx context.Context, cfg *config.Config) (*runningBaton, error) {
	if cfg.AdminSocket == "" {
		return nil, errors.New("admin.socket is empty")
	}
	if err := refuseForeign(cfg.AdminSocket); err != nil && !cfg.Given("admin.socket") {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, settingsWait)
	defer cancel()
	b := &runningBaton{Client: g.src.clientOf(cfg.AdminSocket), settings: map[string]admin.Setting{}}
	all, err := b.Settings(ctx)
	if err != nil {
		return nil, err
	}
	for _, s := range all.Settings {
		b.settings[s.Key] = s
	}
	for _, e := range cfg.Effective(nil) {
		if (e.Key == "node.id" || e.Key == "zookeeper.connect") && b.settings[e.Key].Value != e.Value {
			return nil, fmt.Errorf("the Baton at %s has another %s", cfg.AdminSocket, e.Key)
		}
	}
	return b, nil
}

// checkBaton judges the Baton that runs with a configuration, or else the configuration.
func (g *configCommands) checkBaton(ctx context.Context, cfg *config.Config) check.Report {
	checkFiles := func(notAsked string) check.Report {
		f := check.Prober{}.Gather(ctx, cfg, g.connect)
		f.NotAsked = notAsked
		return check.Evaluate(f)
	}
	b, err := g.askRunning(ctx, cfg)
	var checked admin.Checked
	if err == nil {
		checked, err = b.Check(ctx)
	}
	if err != nil {
		return checkFiles(err.Error())
	}
	var found []check.Finding
	for _, f := range checked.Findings {
		found = append(found, check.Finding{Level: check.Level(f.Level), Item: f.Item, Detail: f.Detail, Fix: f.Fix})
	}
	pending := b.pending(cfg, checked)
	if len(pending) == 0 {
		pending = []check.Finding{{Level: check.OK, Item: runningItem, Detail: "it uses the settings that its files have"}}
	} else if !checked.Unreachable {
		files := checkFiles("")
		pending, checked.Unreachable = append(pending, laterFindings(found, files)...), files.Unreachable
	}
	return check.NewReport(append(found, pending...), checked.Unreachable)
}

const runningItem = "running Baton"

// pending names the settings that the Baton does not use yet: those of its own files, and those that only the command was given.
func (b *runningBaton) pending(cfg *config.Config, checked admin.Checked) (out []check.Finding) {
	var others []string
	for _, e := range cfg.Effective(nil) {
		used := b.settings[e.Key]
		named := func(change string) bool { return strings.HasPrefix(change, e.Key+":") }
		switch {
		case e.Origin == config.OriginBrokers, used.Value == e.Value:
		case slices.ContainsFunc(checked.NeedsReload, named), slices.ContainsFunc(checked.NeedsRestart, named):
		case e.Origin == config.OriginDefault && used.Origin == string(e.Origin): // a default can depend on the environment
		case strings.HasPrefix(used.Origin, string(config.OriginSet)) && !strings.HasPrefix(string(e.Origin), string(config.OriginSet)):
		default:
			others = append(others, fmt.Sprintf("%s: %q -> %q", e.Key, used.Value, e.Value))
		}
	}
	add := func(changes []string, what, fix string) {
		if len(changes) > 0 {
			out = append(out, check.Finding{Level: check.Warn, Item: runningItem, Detail: what + ": " + strings.Join(changes, "; "), Fix: fix})
		}
	}
	add(checked.NeedsReload, "changes in its files need a reload", "run `baton config reload`")
	add(checked.NeedsRestart, "changes in its files need a restart", "restart it")
	add(others, "it was started with other settings than this command", "put them into its files, and reload or restart it")
	return out
}

// laterFindings returns the warnings and failures that the files have, and the running Baton does not have yet.
func laterFindings(now []check.Finding, files check.Report) (out []check.Finding) {
	for _, f := range files.Findings {
		if f.Level != check.OK && !slices.ContainsFunc(now, func(n check.Finding) bool { return n.Level == f.Level && n.Item == f.Item }) {
			f.Detail = "with the changed settings: " + f.Detail
			out = append(out, f)
		}
	}
	return out
}

// effectiveSettings returns the settings of a configuration. Only a running Baton has the values of those that the brokers decide.
func (g *configCommands) effectiveSettings(ctx context.Context, cfg *config.Config) []config.Entry {
	all := cfg.Effective(nil)
	if b, err := g.askRunning(ctx, cfg); err == nil {
		for i, e := range all {
			if used := b.settings[e.Key]; e.Origin == config.OriginBrokers {
				all[i].Value, all[i].Origin = used.Value, config.Origin(used.Origin)
			}
		}
	}
	return all
}

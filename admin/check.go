package admin

import (
	"context"
	"net/http"
)

// These are about the process that gets the request, and only for commanders: they show its settings, and a check reads all topics.
const (
	PathSettings = "/api/v1/settings"
	PathCheck    = "/api/v1/check"
)

// Settings are those that a running Baton uses.
type Settings struct {
	Settings []Setting `json:"settings"` // sorted by key; secret values are hidden
}

// Setting is one of them.
type Setting struct {
	Key    string `json:"key"`
	Value  string `json:"value"`
	Origin string `json:"origin"` // default, file, set or brokers; "by provider" follows for a value from a config provider
}

// Checked is what `baton check` finds with the settings that a running Baton uses.
type Checked struct {
	Findings    []Finding `json:"findings"`
	Unreachable bool      `json:"unreachable"` // ZooKeeper could not be read
	// The settings that have other values in its files by now, as `config reload` would name them.
	NeedsReload  []string `json:"needsReload"`
	NeedsRestart []string `json:"needsRestart"`
}

// Finding is one line of a check.
type Finding struct {
	Level  string `json:"level"` // ok, warn or fail
	Item   string `json:"item"`
	Detail string `json:"detail"`
	Fix    string `json:"fix,omitempty"`
}

// checker is the part of a Node that has a configuration.
type checker interface {
	Settings() Settings
	Check(context.Context) (Checked, error)
}

func (s *Server) settings(context.Context, *http.Request) (Settings, error) {
	return s.node.Settings(), nil
}

// check takes as long as its client waits, because each broker that hangs costs some seconds.
func (s *Server) check(_ context.Context, r *http.Request) (Checked, error) {
	c, err := s.node.Check(r.Context())
	c.Findings, c.NeedsReload, c.NeedsRestart = orEmpty(c.Findings), orEmpty(c.NeedsReload), orEmpty(c.NeedsRestart)
	return c, err
}

// Settings returns the settings that the Baton uses.
func (c *Client) Settings(ctx context.Context) (Settings, error) {
	return fetch[Settings](ctx, c, PathSettings)
}

// Check has the Baton check the cluster with these settings.
func (c *Client) Check(ctx context.Context) (Checked, error) {
	return fetch[Checked](ctx, c, PathCheck)
}

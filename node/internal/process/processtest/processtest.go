// Package processtest gives the tests of a node's parts a process whose log and metrics they can read.
package processtest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"baton/admin/metrics"
	"baton/config"
	"baton/node/internal/process"
	"baton/node/internal/session"
)

// ID is node.id, unless a test sets another one.
const ID = 2_000_001

// Process is a process.Env, and the session.Source of its parts.
type Process struct {
	process.Env
	t        testing.TB
	registry *prometheus.Registry
	logs     *observer.ObservedLogs
	standing atomic.Pointer[session.Standing]
	changed  process.Signal
}

// New returns a process in a network that refuses all connections. Later settings replace earlier ones.
func New(t testing.TB, settings ...string) *Process {
	t.Helper()
	text := fmt.Sprintf("node.id=%d\nzookeeper.connect=zk:2181\nlisteners=PLAINTEXT://baton-1:9092\ncontroller.mode=standby\n%s\n", ID,
		strings.Join(settings, "\n"))
	c, _, err := config.Parse(strings.NewReader(text), "test", nil)
	registry := prometheus.NewRegistry()
	set, setErr := metrics.New(registry, nil, metrics.Build{})
	if err := errors.Join(err, setErr); err != nil {
		t.Fatal(err)
	}
	core, logs := observer.New(zap.InfoLevel)
	refuse := Dialer(func(context.Context, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED })
	p := &Process{t: t, registry: registry, logs: logs,
		Env: process.Env{Config: func() *config.Config { return c }, Log: zap.New(core), Metrics: set, Network: refuse}}
	p.Publish(session.Standing{})
	return p
}

// Publish replaces the standing, as the campaign does.
func (p *Process) Publish(s session.Standing) {
	p.standing.Store(&s)
	p.changed.Notify()
}

// Standing implements session.Source.
func (p *Process) Standing() session.Standing { return *p.standing.Load() }

// Changed implements session.Source.
func (p *Process) Changed() <-chan struct{} { return p.changed.Changed() }

// Logged returns how many lines of the log contain a text in their message or their fields.
func (p *Process) Logged(text string) int {
	return p.logs.Filter(func(e observer.LoggedEntry) bool {
		return strings.Contains(fmt.Sprint(e.Message, e.ContextMap()), text)
	}).Len()
}

// Series returns the values of the series that have a name and all the label values. With the name "", all metrics count. The value of a
// histogram or a summary is its number of observations.
func (p *Process) Series(name string, labels ...string) (values []float64) {
	families, err := p.registry.Gather()
	if err != nil {
		p.t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.Metric {
			missing := slices.Clone(labels)
			for _, l := range m.Label {
				missing = slices.DeleteFunc(missing, func(want string) bool { return want == l.GetValue() })
			}
			if (name == "" || name == f.GetName()) && len(missing) == 0 {
				values = append(values, max(m.GetCounter().GetValue(), m.GetGauge().GetValue(),
					float64(m.GetHistogram().GetSampleCount()), float64(m.GetSummary().GetSampleCount())))
			}
		}
	}
	return values
}

// Metric returns the sum of Series.
func (p *Process) Metric(name string, labels ...string) (sum float64) {
	for _, v := range p.Series(name, labels...) {
		sum += v
	}
	return sum
}

// Dialer is a network in which nothing can listen.
type Dialer func(ctx context.Context, addr string) (net.Conn, error)

// Listen implements process.Network.
func (Dialer) Listen(string) (net.Listener, error) { return nil, errors.ErrUnsupported }

// Dial implements process.Network.
func (d Dialer) Dial(ctx context.Context, addr string) (net.Conn, error) { return d(ctx, addr) }

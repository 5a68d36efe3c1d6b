package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"baton/admin"
	"baton/admin/metrics"
	"baton/config"
	"baton/controller/journal"
	"baton/node"
)

// firstBaton is the id of the first Baton; the others follow.
const firstBaton = 2000001

// baton is a real node with its own network, so that it can be killed without closing its connections.
type baton struct {
	id      int32
	life    int
	page    string // host:port
	node    *node.Node
	journal *journal.Journal // may be nil
	cancel  context.CancelFunc
}

func (b *baton) host() string { return fmt.Sprintf("baton %d, life %d", b.id, b.life) }

func (b *baton) running() bool { return b.node != nil }

// startBaton starts a node.
func (w *World) startBaton(b *baton) error {
	if b.running() {
		return fmt.Errorf("Baton %d is running already", b.id) //nolint:staticcheck // the product's name
	}
	samples := 1000
	if w.o.NoSamples {
		samples = 0
	}
	wait := 600_000
	if w.o.LoseRecords {
		wait = 0
	}
	text := fmt.Sprintf("node.id=%d\nzookeeper.connect=%s\ncontroller.mode=standby\nzookeeper.session.timeout.ms=%d\n"+
		"cluster.name=demo\ninstance.name=dev-%d\nadmin.listener=\nadmin.socket=\nbroker.loss.no.proxy=true\n"+
		"load.interval.ms=2000\nleader.log.sample.interval.ms=%d\nlog.comparison.wait.ms=%d\n%s",
		b.id, w.cluster.ZooKeeper, w.cluster.Session.Milliseconds(), b.id-firstBaton+1, samples, wait, w.cluster.Baton)
	var cfg *config.Config
	var err error
	if s := w.cluster.security; s != nil {
		cfg, err = s.load(fmt.Sprint("baton-", b.id), text)
	} else {
		cfg, _, err = config.Parse(strings.NewReader(text), "dev", nil)
	}
	if err != nil {
		return err
	}
	registry := prometheus.NewRegistry()
	set, err := metrics.New(registry, nil, metrics.Build{})
	if err != nil {
		return err
	}
	b.life++
	w.killed.Delete(b.id)
	for _, br := range w.brokers {
		if br.cutOff {
			w.net.Cut(brokerHost(br.ID()), b.host())
		}
	}
	o := node.Options{Log: zap.NewNop(), Metrics: set, Level: zap.NewAtomicLevel(), Network: w.net.Host(b.host()), Notes: w.elections.note}
	if w.dir != "" {
		o.Journal = journal.New(journal.Options{Dir: filepath.Join(w.dir, fmt.Sprint("baton-", b.id)), MaxBytes: 16 << 20, Baton: b.id,
			Log: zap.NewNop(), Metrics: set.Journal()})
	}
	n := node.New(cfg, o)
	ctx, cancel := context.WithCancel(context.Background())
	if w.o.Page {
		if err := errors.Join(w.servePage(ctx, b, n, registry), w.commands.add(ctx, b, n, text)); err != nil {
			cancel()
			return err
		}
	}
	go func() { _ = n.Run(ctx) }() // only a killed node returns an error
	b.node, b.journal, b.cancel = n, o.Journal, cancel
	return nil
}

// servePage serves a Baton's web page until ctx ends. After a restart it has the same address, so that an open page finds it again.
func (w *World) servePage(ctx context.Context, b *baton, n *node.Node, registry prometheus.Gatherer) (err error) {
	for _, addr := range []string{cmp.Or(b.page, anyPort), anyPort} {
		o, login := admin.Options{Listener: addr, Gatherer: registry}, ""
		if s := w.cluster.security; s != nil {
			o.Login, login = s, fmt.Sprintf(" (user %s, password %s)", adminUser, s.pagePassword)
		}
		server := admin.NewServer(n, o)
		if err = server.Listen(); err == nil {
			b.page = server.Addr()
			n.ServedAt(b.page)
			w.out.Say("web page of Baton %d: http://%s/%s", b.id, b.page, login)
			go func() { _ = server.Run(ctx) }() // the demo works without it
			return nil
		}
	}
	return err
}

const anyPort = "127.0.0.1:0"

// abandon is kill -9: it cuts the node off from the network. Its goroutines end later.
func (b *baton) abandon(n *Net) {
	if b.running() {
		b.journal.Kill()
		n.Down(b.host())
		b.cancel()
		b.node = nil
	}
}

func (b *baton) status() (admin.Status, error) {
	if !b.running() {
		return admin.Status{}, errors.New("not running")
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return b.node.Status(ctx)
}

// member reports whether the node has a ZooKeeper session and has read the controller role.
func (b *baton) member() bool {
	if !b.running() {
		return false
	}
	ok, _ := b.node.Ready()
	return ok
}

// active returns the running Baton that is the active controller, nil if there is none.
func (w *World) active() *baton {
	role := w.history.Role()
	for _, b := range w.batons {
		if b.id == role.Holder && b.running() {
			return b
		}
	}
	return nil
}

// Nodes returns the running Batons, the active controller first.
func (w *World) Nodes() (out []admin.Node) {
	a := w.active()
	if a != nil {
		out = append(out, a.node)
	}
	for _, b := range w.batons {
		if b != a && b.running() {
			out = append(out, b.node)
		}
	}
	return out
}

// KillBaton is kill -9. The ZooKeeper session stays until it expires, but a standby does not wait for that.
func (w *World) KillBaton(b *baton) error {
	if !b.running() {
		return fmt.Errorf("Baton %d is not running", b.id) //nolint:staticcheck // the product's name
	}
	w.killed.Store(b.id, true)
	w.commands.remove(b.id)
	b.abandon(w.net)
	return nil
}

// awaitSuccessor waits until the standby has replaced a Baton that was killed at this time.
func (w *World) awaitSuccessor(ctx context.Context, killed time.Time) error {
	if err := w.await(ctx, "the standby to claim /controller", w.hasActiveBaton); err != nil {
		return err
	}
	w.out.Say("%s, %v after the kill", w.holder(), time.Since(killed).Round(10*time.Millisecond))
	return nil
}

// operator is the operator in the demo's admin commands.
var operator = admin.Request{Who: "dev", Why: "demo"}

// TakeOver makes the first running Baton the active controller.
func (w *World) TakeOver(ctx context.Context) error {
	for _, b := range w.batons {
		if b.running() {
			return b.node.Takeover(ctx, operator, w.progress)
		}
	}
	return errors.New("no Baton is running")
}

// HandBack returns the controller role to a broker. No Baton claims it until TakeOver.
func (w *World) HandBack(ctx context.Context) (broker int32, err error) {
	if !w.cluster.OwnController {
		return 0, errors.New("simulated brokers have no built-in controller")
	}
	b := w.active()
	if b == nil {
		return 0, errNoActive
	}
	done, err := b.node.Handback(ctx, operator, w.progress)
	return done.Broker, err
}

func (w *World) progress(step string) { w.out.Detail(plain, "%s", step) }

// Handover moves the controller role to the other Baton.
func (w *World) Handover(ctx context.Context) (to int32, err error) {
	from := w.active()
	if from == nil {
		return 0, errNoActive
	}
	for _, b := range w.batons {
		if b != from && b.running() {
			return b.id, from.node.Handover(ctx, b.id, operator, func(string) {})
		}
	}
	return 0, errors.New("no other Baton is running")
}

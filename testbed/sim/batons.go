package sim

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"baton/admin/metrics"
	"baton/config"
	"baton/controller/journal"
	"baton/node"
)

// baton is a Baton process. It has a new address after each start.
type baton struct {
	id     int32
	life   atomic.Int32 // number of starts
	node   *node.Node
	net    *processNetwork
	cancel context.CancelFunc

	running atomic.Pointer[processNetwork] // net, nil while the process does not run

	endedSession atomic.Int64 // that owned /controller when a process of this Baton ended last

	stopped atomic.Pointer[stoppedProcess] // the last process that got SIGTERM
}

// stoppedProcess is a process of a Baton that may still be shutting down, with the session that had its id.
type stoppedProcess struct {
	host    string
	session int64
}

func (b *baton) host() string { return fmt.Sprintf("10.0.%d.%d", b.id-firstBaton+1, b.life.Load()) }

// mode returns the controller.mode of a Baton. In some runs both are active. Such a Baton takes the role from brokers, but not from
// another Baton.
func (w *world) mode(b *baton) string {
	if b.id == firstBaton || w.mix.twoActives {
		return "active"
	}
	return "standby"
}

func (w *world) startBaton(b *baton) error {
	b.life.Add(1)
	w.batonHosts.Store(b.id, b.host())
	w.moves.started()
	text := fmt.Sprintf("node.id=%d\nzookeeper.connect=%s:2181\nlisteners=%s://%s:9092\ncontroller.mode=%s\nzookeeper.session.timeout.ms=4000\n"+
		"instance.name=sim-%d\nadmin.listener=\nadmin.socket=\nrequest.timeout.ms=8000\n",
		b.id, zooKeeper, w.secured.name(), b.host(), w.mode(b), b.id) + w.secured.batonSettings()
	text += w.misleading.settings() + "inter.broker.protocol.version=" + w.varies().protocol() + "\n"
	if w.jobs != nil {
		text += w.jobs.settings()
	}
	text += fmt.Sprintf("log.comparison.min.wait.ms=%d\nlog.comparison.wait.ms=%d\n", w.limits().Short.Milliseconds(),
		w.limits().Long.Milliseconds())
	if w.mix.recoveryTopics != "" {
		text += "unclean.recovery.wait.minutes=1\nunclean.recovery.strategy.topics=" + w.mix.recoveryTopics + "\n"
	}
	cfg, _, err := config.Parse(strings.NewReader(text+w.settings), "sim", nil)
	if err != nil {
		return err
	}
	registry := prometheus.NewRegistry()
	w.registries = append(w.registries, registry)
	set, err := metrics.New(registry, nil, metrics.Build{})
	if err != nil {
		return err
	}
	log := zap.NewNop()
	if w.cfg.Full {
		log = traceLogger(w.trace, b.host())
	}
	b.net = &processNetwork{Network: w.net.Host(b.host()), w: w, host: b.host()}
	records := &bytes.Buffer{} // owned by the journal until the node has stopped
	w.journals = append(w.journals, records)
	n := node.New(cfg, node.Options{Log: log, Metrics: set, Level: zap.NewAtomicLevel(), Network: b.net, MaxBatch: w.mix.maxBatch,
		Journal: journal.New(journal.Options{Sink: records, Baton: b.id, Log: log, Metrics: set.Journal()}), Notes: w.checkNote})
	ctx, cancel := context.WithCancel(context.Background())
	w.wg.Go(func() {
		if err := n.Run(ctx); err != nil {
			w.trace.add("%s: %v", b.host(), err)
		}
	})
	b.node, b.net.node, b.cancel = n, n, cancel
	b.running.Store(b.net)
	return nil
}

// activeNode returns nil if no running Baton is active. Unlike active, it may be called from any goroutine.
func (w *world) activeNode() *node.Node {
	if role := w.history.Role(); role.Baton {
		if n := w.batons[role.Holder-firstBaton].running.Load(); n != nil {
			return n.node
		}
	}
	return nil
}

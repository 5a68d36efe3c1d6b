package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Story runs the demo: it causes one failure after the other and prints what the controller does. It returns the result of Finish.
func Story(ctx context.Context, o Options, out *Screen) error {
	began := time.Now()
	out.Title("A cluster and two Batons")
	o.flushEvery = writeBackTime
	w, err := Start(ctx, o, out)
	if err != nil {
		return err
	}
	defer w.Close()
	for _, chapter := range w.chapters() {
		if err := chapter(ctx); err != nil {
			return errors.Join(err, w.Finish(ctx))
		}
		w.elections.chapter()
	}
	err = w.Finish(ctx)
	if err == nil {
		out.Say("finished in %.1f s", time.Since(began).Seconds())
	}
	return err
}

// chapters returns the chapters that this cluster can show.
func (w *World) chapters() []func(context.Context) error {
	all := []func(context.Context) error{w.begin}
	if w.cluster.security != nil {
		all = append(all, w.permissions)
	}
	all = append(all, w.brokerFailure, w.batonFailure, w.handover, w.controlledShutdown)
	if w.isSimulated() { // the shutdown has flushed the logs of firstToReturn, so it loses the records since then
		all = append(all, w.powerFailure)
	}
	if w.isSimulated() && w.runsCommands() {
		// In offlinePartition, broker 2 crashes for the second time. After that, a rolling restart waits until it has run for a minute.
		return append(all, w.restartTwo, w.offlinePartition, w.newBrokerChapter, w.lostZooKeeper, w.deadBrokerChapter)
	}
	all = append(all, w.offlinePartition, w.networkPartition)
	if w.cluster.OwnController {
		all = append(all, w.handback)
	}
	return all
}

// begin creates the topics, starts the producer and, on real brokers, takes the cluster over.
func (w *World) begin(ctx context.Context) error {
	if err := w.topics(ctx); err != nil || !w.cluster.OwnController {
		return err
	}
	return w.takeover(ctx)
}

func (w *World) takeover(ctx context.Context) error {
	w.out.Title("Baton takes over from Kafka's own controller")
	if err := w.TakeOver(ctx); err != nil {
		return err
	}
	return w.Progress(ctx)
}

func (w *World) handback(ctx context.Context) error {
	w.out.Title("Baton returns the controller role to Kafka's own controller")
	start := time.Now()
	to, err := w.HandBack(ctx)
	if err != nil {
		return err
	}
	w.out.Say("broker %d is the active controller after %v", to, time.Since(start).Round(time.Millisecond))
	return w.Progress(ctx)
}

func (w *World) topics(ctx context.Context) error {
	w.out.Title("Clients create topics, through the active Baton")
	if err := w.CreateTopics(ctx); err != nil {
		return err
	}
	if err := w.Produce(); err != nil {
		return err
	}
	w.out.Say("a producer writes with acks=all to %d partitions", len(w.history.Partitions()))
	return w.Progress(ctx)
}

// permissions shows what an administrator and a restricted user can do.
func (w *World) permissions(ctx context.Context) error {
	w.out.Title("An administrator and a restricted user create a topic each")
	for _, user := range []string{adminUser, restrictedUser} {
		client, err := w.clientOf(user)
		if err != nil {
			return err
		}
		t := kmsg.CreateTopicsRequestTopic{Topic: "topic-of-" + user, NumPartitions: 1, ReplicationFactor: 3}
		if user == adminUser {
			err = w.createTopic(ctx, client, t)
		} else {
			err = createOnce(ctx, client, t)
		}
		client.Close()
		if denied := errors.Is(err, kerr.TopicAuthorizationFailed); denied != (user == restrictedUser) {
			return fmt.Errorf("user %s creates a topic: %w", user, cmp.Or(err, errors.New("it was not refused")))
		}
		w.out.Say("user %s: %s", user, map[bool]string{true: "created " + t.Topic, false: fmt.Sprintf("refused: %v", err)}[err == nil])
	}
	return nil
}

func (w *World) brokerFailure(ctx context.Context) error {
	const failing = 2
	w.out.Title("A broker fails and restarts")
	w.out.Say("kill -9 broker %d; its ZooKeeper session expires after %v", failing, w.cluster.Session)
	if err := w.Kill(failing); err != nil {
		return err
	}
	if err := w.awaitExpired(ctx, failing); err != nil {
		return err
	}
	w.elections.chapter()
	if err := w.Progress(ctx); err != nil {
		return err
	}
	w.out.Say("restarting broker %d; its replicas catch up and rejoin the ISRs", failing)
	if err := w.Restart(ctx, failing); err != nil {
		return err
	}
	if err := w.awaitFullISRs(ctx); err != nil {
		return err
	}
	w.out.Say("all replicas are in sync again; preferred leader election for %v", ledger)
	if err := w.Elect(ctx, electPreferred, ledger.String()); err != nil {
		return err
	}
	return w.Progress(ctx)
}

func (w *World) batonFailure(ctx context.Context) error {
	w.out.Title("The active Baton and a broker fail at the same time")
	active := w.active()
	if active == nil {
		return errNoActive
	}
	w.out.Say("kill -9 Baton %d; the standby does not wait for its ZooKeeper session to expire", active.id)
	killed := time.Now()
	if err := w.KillBaton(active); err != nil {
		return err
	}
	w.out.Say("kill -9 broker 1")
	if err := w.Kill(1); err != nil {
		return err
	}
	if err := w.awaitSuccessor(ctx, killed); err != nil {
		return err
	}
	if err := w.awaitExpired(ctx, 1); err != nil {
		return err
	}
	w.elections.chapter()
	if err := w.Progress(ctx); err != nil {
		return err
	}
	w.out.Say("restarting both; Baton %d is now the standby", active.id)
	if err := w.startBaton(active); err != nil {
		return err
	}
	if err := w.Restart(ctx, 1); err != nil {
		return err
	}
	if err := w.await(ctx, "the standby", active.member); err != nil {
		return err
	}
	return w.awaitFullISRs(ctx)
}

func (w *World) handover(ctx context.Context) error {
	w.out.Title("Handover to the other Baton, for example for an upgrade")
	start := time.Now()
	to, err := w.Handover(ctx)
	if err != nil {
		return err
	}
	w.out.Say("Baton %d is the active controller after %v", to, time.Since(start).Round(time.Millisecond))
	return w.Progress(ctx)
}

func (w *World) controlledShutdown(ctx context.Context) error {
	const id = firstToReturn
	w.out.Title("Controlled shutdown of a broker: its leaders move first")
	clean, err := w.Stop(ctx, id)
	if err != nil {
		return err
	}
	w.elections.chapter()
	if !clean {
		return fmt.Errorf("the controlled shutdown of broker %d was not clean", id)
	}
	w.out.Say("broker %d has stopped; no partition had to wait for its session to expire", id)
	if err := w.Restart(ctx, id); err != nil {
		return err
	}
	return w.awaitFullISRs(ctx)
}

func (w *World) networkPartition(ctx context.Context) error {
	const id = 1
	w.out.Title("A network partition separates a broker %s, but not from its clients", w.cluster.CutOff)
	if err := w.Cut(id); err != nil {
		return err
	}
	if err := w.awaitExpired(ctx, id); err != nil {
		return err
	}
	w.elections.chapter()
	w.out.Say("broker %d still believes it is a leader, but cannot replicate, so it acknowledges nothing", id)
	if err := w.Progress(ctx); err != nil {
		return err
	}
	w.out.Say("the network works again: broker %d registers with a new broker epoch and truncates records that were never replicated", id)
	if err := w.Heal(id); err != nil {
		return err
	}
	return w.awaitFullISRs(ctx)
}

func (w *World) offlinePartition(ctx context.Context) error {
	w.out.Title("An ISR shrinks to one replica, and its broker fails")
	p, _ := w.history.Partition(ledger)
	leader := p.State.Leader
	if err := w.ShrinkToDead(ctx, ledger); err != nil {
		return err
	}
	w.elections.chapter()
	if p, _ = w.history.Partition(ledger); w.hasLeader(p) {
		return fmt.Errorf("%v has leader %d, which lacks acknowledged records", ledger, p.State.Leader)
	}
	w.out.Text("  " + w.partitionText(p))
	w.out.Say("restarting broker %d, which has all records", leader)
	if err := w.Restart(ctx, leader); err != nil {
		return err
	}
	if err := w.awaitFullISRs(ctx); err != nil {
		return err
	}
	w.out.Say("%v has a leader again, and no record is missing", ledger)
	return w.Progress(ctx)
}

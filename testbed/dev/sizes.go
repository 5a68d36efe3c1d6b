package dev

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/units"
	"baton/partition"
)

// The logs of simulated brokers are in memory, and small. They are reported as large and uneven, so that a proposal has steps.

// copyRate lets a replica without a throttle copy the largest log in a second or two.
const copyRate = 100 * units.GB

// largeLogs returns the simbroker.Options.LogSize of a demo. All replicas together fill about half of a disk of 1 TB.
func largeLogs(o Options) func(id partition.ID, bytes int64) int64 {
	share := 250 * units.GB / int64(o.Topics*o.Partitions)
	return func(id partition.ID, bytes int64) int64 {
		switch {
		case id == ledger:
			return 140*units.GB + 10*bytes
		case id.Topic == firstTopic && id.Number%3 == 0:
			return 3*share + 60*bytes
		case id.Topic == firstTopic || id.Topic == secondTopic:
			return share + 10*bytes
		}
		return bytes
	}
}

// addBroker starts a broker with the next id and an empty disk. It returns when the active Baton has measured its load.
func (w *World) addBroker(ctx context.Context) error {
	if !w.isSimulated() {
		return errors.New("only simulated brokers can be added")
	}
	b := w.cluster.newBroker(int32(len(w.brokers)) + 1)
	start, cancel := context.WithTimeout(ctx, w.o.Patience)
	defer cancel()
	if err := b.Start(start); err != nil {
		return err
	}
	w.cluster.Brokers, w.brokers = append(w.cluster.Brokers, b), append(w.brokers, &broker{Broker: b})
	if !w.hasActiveBaton() {
		return nil
	}
	return w.await(ctx, fmt.Sprint("the load of broker ", b.ID()), func() bool {
		active := w.active()
		if active == nil {
			return false
		}
		d, err := active.node.Snapshot(ctx, []string{ledger.Topic})
		return err == nil && d.Broker(b.ID()) != nil && !slices.ContainsFunc(d.Brokers, func(row snapshot.Broker) bool {
			known, _ := w.broker(row.ID)
			return row.LogDirs == nil && known != nil && known.healthy()
		})
	})
}

// jobRate lets the job of the story end within some seconds.
const jobRate = "100GB/s"

// newBrokerChapter fills a new broker with a job.
func (w *World) newBrokerChapter(ctx context.Context) error {
	w.out.Title("A new broker is empty, and a job fills it")
	if err := w.addBroker(ctx); err != nil {
		return err
	}
	return w.runJob(ctx, "balance", w.brokers[len(w.brokers)-1].ID())
}

// deadBrokerChapter replaces the replicas of a broker that stays offline.
func (w *World) deadBrokerChapter(ctx context.Context) error {
	dead := w.brokers[len(w.brokers)-1].ID() // the other brokers have had its replicas, so they have room for them
	w.out.Title("A broker stays dead, and a repair replaces its replicas")
	if err := w.awaitFullISRs(ctx); err != nil {
		return err
	}
	w.out.Say("kill -9 broker %d, which will not return", dead)
	if err := w.Kill(dead); err != nil {
		return err
	}
	if err := w.awaitExpired(ctx, dead); err != nil {
		return err
	}
	err := w.await(ctx, "Baton to see that the broker is offline", func() bool {
		active := w.active()
		if active == nil {
			return false
		}
		d, err := active.node.Snapshot(ctx, []string{ledger.Topic})
		return err == nil && d.Broker(dead) == nil
	})
	if w.elections.chapter(); err != nil {
		return err
	}
	return w.runJob(ctx, "repair", dead)
}

// runJob starts a job with a command, waits for its end, and says how many replicas a broker has then.
func (w *World) runJob(ctx context.Context, verb string, broker int32) error {
	if err := w.showCommand(ctx, verb+" --yes --rate "+jobRate); err != nil {
		return err
	}
	if err := w.followJob(ctx, verb); err != nil {
		return err
	}
	replicas := 0
	for _, p := range w.history.Partitions() {
		if slices.Contains(p.Replicas, broker) {
			replicas++
		}
	}
	w.out.Say("the job has ended: broker %d has %d replicas", broker, replicas)
	return w.Progress(ctx)
}

// followJob prints the progress of the job that has just been started, until it has ended.
func (w *World) followJob(ctx context.Context, verb string) error {
	active := w.active()
	if active == nil {
		return errNoActive
	}
	w.out.Say("the job is on the web page of each Baton, such as http://%s/", active.page)
	last := &job.Progress{}
	for last.State != job.Ended { // each step has its own time limit
		err := w.await(ctx, "the next step of the job", func() bool {
			p, _ := active.node.Job(ctx) // the wait has a time limit
			if p == nil || p.Command != verb {
				return false
			}
			// If a busy machine has delayed a broker, the job would wait for minutes.
			if len(p.Waits) > 0 && (p.Waits[0].Kind == job.WaitCalm || p.Waits[0].Kind == job.WaitSlowed) {
				_, _ = active.node.ChangeJob(ctx, admin.ResumeJob, admin.JobChange{}, operator)
			}
			advanced := p.Done > last.Done
			if advanced && p.Done < p.Steps {
				w.out.Detail(plain, "job: %s", p.Summary())
			}
			last = p
			return advanced || p.State == job.Ended
		})
		if err != nil {
			w.elections.chapter()
			return err
		}
	}
	w.elections.chapter()
	if !last.Complete() {
		return fmt.Errorf("the job is not complete: %s", last.Summary())
	}
	return nil
}

// showLoad prints what the producer has written, and the load of the brokers.
func (w *World) showLoad(ctx context.Context, line string) error {
	acked, failed := w.Acked()
	w.out.Say("%d records acknowledged, %d errors", acked, failed)
	if !w.runsCommands() {
		return nil
	}
	return w.runController(ctx, line)
}

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/e2e/sequence"
)

// world is one cluster. Its brokers and its Batons take turns as controllers.
type world struct {
	env     kafka.Env
	cluster *kafka.Cluster
	all     []*batonproc.Baton // when they have been started once
	// leftovers are the logs that have been counted as left on a disk.
	leftovers map[string]bool
}

// open starts a cluster. zooKeeper is the Kafka release whose ZooKeeper runs, empty for that of the brokers.
func open(ctx context.Context, env kafka.Env, zooKeeper string) (*world, error) {
	c, err := kafka.New(ctx, env, kafka.Options{ZooKeeper: kafka.ZooKeeperOptions{Version: zooKeeper}, Brokers: brokers, LogDirs: 2, BrokerSession: 9 * time.Second, Overrides: map[string]string{
		"log.segment.delete.delay.ms": "200", "replica.high.watermark.checkpoint.interval.ms": "500",
		"log.cleaner.backoff.ms": "5000",
	}})
	if err != nil {
		return nil, err
	}
	return &world{env: env, cluster: c, leftovers: map[string]bool{}}, errors.Join(setQuotas(c), c.CreateInternalTopics(ctx, spread(4)))
}

// handBack ends the Batons, so that a broker becomes the controller.
func (w *world) handBack(ctx context.Context) error {
	for _, b := range w.all {
		if err := b.Terminate(ctx); err != nil {
			return err
		}
	}
	_, err := w.cluster.WaitController(ctx, func(id int) bool { return id < batonproc.FirstID })
	return err
}

// takeOver starts two Batons unless they run, of which one takes the role from a broker.
func (w *world) takeOver(ctx context.Context) error {
	for i := range 2 {
		if len(w.all) == i {
			b, err := batonproc.New(ctx, w.env, batonproc.Options{Cluster: w.cluster, ID: batonproc.FirstID + i})
			if err != nil {
				return err
			}
			w.all = append(w.all, b)
		} else if !w.all[i].Running() {
			if err := w.all[i].Start(); err != nil {
				return err
			}
		}
		if _, err := w.cluster.WaitController(ctx, func(id int) bool { return id >= batonproc.FirstID }); err != nil {
			return err
		}
		if err := w.all[i].WaitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// run is a week under one controller.
type run struct {
	*world
	batons  []*batonproc.Baton // none under Kafka's own controller
	site    *sequence.Site
	model   *sequence.Model
	watch   *watch
	clients *clients
	moved   int // how often leaders have moved
	notes   []string

	interruptions []interruption // of the steps that have ended
	interrupting  []interruption // of the current step
}

func (r *run) note(format string, args ...any) {
	r.notes = append(r.notes, fmt.Sprintf(format, args...))
}

// week is what became of it.
type week struct {
	Values  values            // sums by step
	Details map[string]int    // failed connections and lines of the brokers' logs, by kind
	Notes   []string          // each unexplained move of the role, and each log that was left
	Answers []string          `json:"-"` // to ordinary work
	End     sequence.Snapshot `json:"-"`
}

// play lets a week happen, and leaves the cluster as empty as it was.
func (w *world) play(ctx context.Context, steps []step, underBaton bool) (week, error) {
	r := &run{world: w, watch: newWatch(), model: sequence.NewModel(ids()...)}
	r.site = &sequence.Site{Name: "Kafka's controller", Cluster: w.cluster, RoleMoves: true, Every: 300 * time.Millisecond}
	change := w.handBack
	if underBaton {
		r.site.Name, change = "Baton", w.takeOver
	}
	if err := change(ctx); err != nil {
		return week{}, err
	}
	if underBaton {
		r.batons, r.site.Batons = w.all, w.all
	}
	out, err := r.week(ctx, steps)
	if err != nil {
		return out, fmt.Errorf("under %s: %w", r.site.Name, err)
	}
	return out, nil
}

func (r *run) week(ctx context.Context, steps []step) (out week, err error) {
	if err := r.site.Begin(); err != nil {
		return out, err
	}
	if _, err := r.site.Run(ctx, r.model, create(topics()...)); err != nil {
		return out, err
	}
	if r.clients, err = startClients(r.cluster.Seeds(), r.watch); err != nil {
		return out, err
	}
	defer r.clients.close()
	if err := r.watch.progress(ctx); err != nil {
		return out, err
	}
	for i, s := range steps {
		began := time.Now()
		r.watch.begin(s.name())
		answers, err := r.step(ctx, s)
		if err != nil {
			return out, fmt.Errorf("step %d, %v: %w", i+1, s, err)
		}
		r.endInterruptions(began)
		out.Answers = append(out.Answers, answers...)
		r.env.Logf("%-18s %5.1f s  %v", r.site.Name, time.Since(began).Seconds(), s)
	}
	r.watch.begin("")
	if err := r.clients.stop(ctx, r.cluster.Seeds()); err != nil {
		return out, err
	}
	if out.End, err = r.end(ctx); err != nil {
		return out, err
	}
	if err := r.site.CleanUp(ctx, r.model); err != nil {
		return out, err
	}
	err = errors.Join(r.countLeftovers(ctx, work), r.countRoleMoves(), r.readLogs())
	out.Values, out.Details, out.Notes = r.watch.seen, r.watch.details, r.notes
	return out, err
}

// step does one step, and waits until all replicas are in sync and all clients work.
func (r *run) step(ctx context.Context, s step) (answers []string, err error) {
	if s.incident == "" {
		answers, err = r.site.Run(ctx, r.model, s.ops)
	} else {
		err = r.incident(ctx, s)
	}
	if err != nil {
		return nil, err
	}
	return answers, errors.Join(r.watch.progress(ctx), r.countLeftovers(ctx, s.name()))
}

// incident ends with an election of the preferred leaders, as operators run it after a restart. The clients have to work before that.
// After a new leader epoch, followers may pause for a second, and an election within that second would lose its records with acks=1 under
// any controller.
func (r *run) incident(ctx context.Context, s step) error {
	do := incidents[s.incident].do
	if s.incident == twoLost {
		do = (*run).loseTwo
	}
	if err := do(r, ctx, r.cluster.Broker(s.broker)); err != nil {
		return err
	}
	if err := r.site.Settle(ctx, r.model); err != nil {
		return err
	}
	if err := r.watch.progress(ctx); err != nil {
		return err
	}
	_, err := r.site.Run(ctx, r.model, []sequence.Op{{Kind: sequence.ElectPreferred}})
	return err
}

// end is the state in which the cluster stays.
func (r *run) end(ctx context.Context) (last sequence.Snapshot, err error) {
	if _, err := r.site.Run(ctx, r.model, []sequence.Op{{Kind: sequence.ElectPreferred}}); err != nil {
		return last, err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if last, err = r.site.Observe(ctx); err != nil {
		return last, err
	}
	err = kafka.Eventually(ctx, "the cluster to stay as it is", func(ctx context.Context) (bool, error) {
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
		now, err := r.site.Observe(ctx)
		if err != nil {
			return false, err
		}
		same := len(sequence.CompareStates(last, now)) == 0
		last = now
		return same, nil
	})
	return last, err
}

// readLogs counts the brokers' warnings and errors during the week.
func (r *run) readLogs() error {
	for _, b := range r.cluster.Brokers {
		err := readLog(b.LogPath(), func(at time.Time, kind string) {
			if step, ok := r.watch.at(at); ok {
				r.watch.count(step, lines, 1)
				r.watch.details[kind]++
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

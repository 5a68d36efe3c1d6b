package main

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"go.uber.org/zap"

	"baton/internal/sleep"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/e2e/sequence"
	"baton/zkstore"
)

const (
	// twoLost is an incident that only watched weeks have, because it loses records.
	twoLost = "two-lost"
	// lastVerdicts is how long Baton needs to judge the last decisions.
	lastVerdicts = 45 * time.Second
)

// watched plays weeks under Kafka's controller while a Baton watches, and prints its comparison. It fails if that has a difference without an explanation.
func watched(ctx context.Context, seed uint64, d time.Duration, recording string) (err error) {
	env, err := kafka.NewRunIn(kafka.InMemory(), fmt.Sprint("watched-", seed), say)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			env.Fail()
		}
		env.Close()
	}()
	w, err := open(ctx, env, kafka.DefaultVersion) // the ZooKeeper of old releases has no recursive watches
	if err != nil {
		return err
	}
	b, err := batonproc.New(ctx, env, batonproc.Options{Cluster: w.cluster, Mode: "observe"})
	if err != nil {
		return err
	}
	recorded, stop := make(chan error, 1), make(chan struct{})
	go func() { recorded <- record(ctx, w.cluster, recording, stop) }()
	for end := time.Now().Add(d); err == nil && time.Now().Before(end); seed++ {
		env.Logf("seed %d", seed)
		err = w.playWatched(ctx, b, seed)
	}
	sleep.For(ctx, lastVerdicts)
	close(stop)
	result, cliErr := b.CLI(ctx, "compare")
	fmt.Printf("Kafka %s\n\n%s%s", w.cluster.Version(), result.Stdout, result.Stderr)
	if cliErr == nil && result.ExitCode != 0 {
		cliErr = fmt.Errorf("baton compare ends with exit code %d", result.ExitCode)
	}
	return errors.Join(err, <-recorded, cliErr)
}

// playWatched plays a week with each kind of incident, and with topics that go offline.
func (w *world) playWatched(ctx context.Context, b *batonproc.Baton, seed uint64) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Minute)
	defer cancel()
	r := &run{world: w, batons: []*batonproc.Baton{b}, watch: newWatch(), model: sequence.NewModel(ids()...)}
	r.site = &sequence.Site{Name: "Kafka's controller", Cluster: w.cluster, RoleMoves: true, Every: 300 * time.Millisecond}
	yes, pairs := "true", [][]int32{{1, 2}, {2, 3}, {3, 1}}
	steps := append([]step{{ops: []sequence.Op{
		{Kind: sequence.Create, Topic: "single", Assignment: [][]int32{{1}, {2}, {3}}},
		{Kind: sequence.Create, Topic: "pairs", Assignment: pairs},
		{Kind: sequence.Create, Topic: "risky", Assignment: pairs, Settings: []sequence.Setting{{Name: "unclean.leader.election.enable", Value: &yes}}},
	}}, {incident: twoLost, broker: 1 + int(seed%brokers)}}, plan(seed, 12, len(incidents))...)
	_, err := r.week(ctx, steps)
	return err
}

// loseTwo kills two brokers one after the other, and starts the first one. The partitions of both then need an unclean election.
func (r *run) loseTwo(ctx context.Context, first *kafka.Broker) error {
	second := r.cluster.Broker(first.ID()%brokers + 1)
	if err := errors.Join(first.Kill(), r.waitReplaced(ctx, first, fmt.Sprintf("/brokers/topics/pairs/partitions/%d/state", first.ID()-1))); err != nil {
		return err
	}
	if err := errors.Join(second.Kill(), second.WaitGone(ctx), r.start(ctx, first)); err != nil {
		return err
	}
	_, err := r.cluster.LeaderElection(ctx, "--election-type", "unclean", "--topic", "pairs", "--partition", fmt.Sprint(first.ID()-1))
	return errors.Join(err, r.start(ctx, second))
}

// record writes what a standby cache reports to a file, until stop is closed. Without a path it does nothing.
func record(ctx context.Context, c *kafka.Cluster, path string, stop <-chan struct{}) (err error) {
	if path == "" {
		return nil
	}
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	zipped := gzip.NewWriter(file)
	defer func() { err = errors.Join(err, zipped.Close(), file.Close()) }()
	out := json.NewEncoder(zipped)
	s, err := zkstore.Connect(ctx, zkstore.Config{Servers: c.ZooKeeper.Addrs(), SessionTimeout: 40 * time.Second, Log: zap.NewNop(), Observe: true})
	if err != nil {
		return err
	}
	defer s.Close()
	s.Standby.StartCache(20_000)
	for {
		select {
		case <-stop:
			return nil
		case <-s.Done():
			return errors.New("the session of the recording has ended")
		case <-time.After(time.Second):
		}
		for _, change := range s.Standby.TakeChanges() {
			change.At = change.At.Round(time.Millisecond)
			if err := out.Encode(change); err != nil {
				return err
			}
		}
	}
}

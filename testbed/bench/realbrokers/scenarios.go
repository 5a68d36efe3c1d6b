package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"baton/testbed/e2e/kafka"
)

// The two returns have rows of their own.
const (
	returnAfterCrash    = "return after a crash"
	returnAfterShutdown = "return after a shutdown"
)

// playTurn plays the scenarios under one controller. In this order, most of them leave the cluster as the next one needs it.
func (s *site) playTurn(ctx context.Context, column string) error {
	return playSteps(ctx, []step{
		{"change of the controller", true, func(ctx context.Context) error { return s.beginTurn(ctx, column) }},
		{calm, s.wants(calm), s.playCalm},
		{creation, s.wants(creation), s.playCreation},
		{crash, s.wants(crash), s.playCrash},
		{returnAfterCrash, s.wants(brokerReturn) && s.wants(crash), func(ctx context.Context) error {
			return s.playReturn(ctx, returnAfterCrash)
		}},
		{rebalance, s.wants(rebalance) && s.wants(crash), s.playRebalance},
		{shutdown, s.wants(shutdown), s.playShutdown},
		{returnAfterShutdown, s.wants(brokerReturn) && (s.wants(shutdown) || !s.wants(crash)), func(ctx context.Context) error {
			return s.playReturn(ctx, returnAfterShutdown)
		}},
		{rebalance, s.wants(rebalance) && !s.wants(crash), s.playRebalance},
		{crashInCreation, s.wants(crashInCreation), s.playCrashInCreation},
	})
}

type step struct {
	name   string
	wanted bool
	play   func(context.Context) error
}

func playSteps(ctx context.Context, steps []step) error {
	for _, step := range steps {
		if !step.wanted {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, stepLimit)
		err := step.play(ctx)
		cancel()
		if err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
	}
	return nil
}

// trial is one scenario in progress.
type trial struct {
	*site
	scenario string
	known    view // the metadata before the event
	probe    *probe
	zero     time.Time // of the event
	usage    usage
	summary  []string
}

// begin starts the probe on the cluster as it is.
func (s *site) begin(ctx context.Context, scenario string) (*trial, error) {
	known, err := s.view(ctx)
	if err != nil {
		return nil, err
	}
	t := &trial{site: s, scenario: scenario, known: known, usage: s.usageNow()}
	t.probe = s.client.startProbe(ctx, s.busy, known, s.interval)
	t.zero = time.Now()
	return t, nil
}

// beginBalanced starts the probe on a healthy cluster, and lets it open its connections.
func (s *site) beginBalanced(ctx context.Context, scenario string) (*trial, error) {
	if err := s.balance(ctx); err != nil {
		return nil, err
	}
	t, err := s.begin(ctx, scenario)
	if err == nil {
		sleep(ctx, 2*s.interval)
		t.zero = time.Now()
	}
	return t, err
}

func (t *trial) record(figure string, value float64) {
	t.results.add(t.scenario, figure, t.column, value)
	t.summary = append(t.summary, fmt.Sprintf("%s: %.2f", figure, value))
}

// reached records the time since the event.
func (t *trial) reached(figure string) { t.record(figure, time.Since(t.zero).Seconds()) }

// end stops the probe when the brokers are idle, and records its waits. last can record what it finds in the controller's requests.
func (t *trial) end(ctx context.Context, last func([]request)) error {
	err := t.waitQuiet(ctx)
	histories := t.probe.stop()
	if err := errors.Join(err, ctx.Err()); err != nil {
		return err
	}
	requests := t.requestsSince(t.zero.Add(-10 * time.Millisecond))
	if last != nil {
		last(requests)
	}
	t.record(longestOfAll, append(waitsOf(histories, true), waitsOf(histories, false)...).most())
	for _, moved := range []bool{true, false} {
		if waits := waitsOf(histories, moved); len(waits) > 0 {
			t.record(longestWait(moved), waits.most())
			t.record(medianWait(moved), waits.median())
		}
	}
	used := t.usageNow().since(t.usage)
	t.record(machineCores, used.machine)
	t.env.Logf("%s, %s (the benchmark itself used %.2f cores)\n         %s", t.column, t.scenario, used.self,
		strings.Join(t.summary, "\n         "))
	if t.verbose {
		t.env.Logf("timeline of %s, %s, from %s\n%s", t.column, t.scenario, t.zero.UTC().Format("15:04:05.000"),
			timeline(t.zero, requests, histories))
	}
	return nil
}

// beginTurn changes the controller. Both controllers check for leader imbalance 5 s after their election.
func (s *site) beginTurn(ctx context.Context, column string) error {
	prepare := s.restoreVictim
	if s.wants(autoRebalance) {
		prepare = s.unbalance
	}
	if err := prepare(ctx); err != nil {
		return err
	}
	if err := s.changeController(ctx, column); err != nil {
		return err
	}
	if !s.wants(autoRebalance) {
		return s.waitQuiet(ctx)
	}
	_, claim, err := s.Conn.Exists("/controller")
	if err != nil {
		return err
	}
	// The requests of the takeover are no part of the scenario, but the probe must not miss the check.
	sleep(ctx, time.Until(time.UnixMilli(claim.Ctime).Add(4500*time.Millisecond)))
	t, err := s.begin(ctx, autoRebalance)
	if err != nil {
		return err
	}
	if err := s.waitMetadata(ctx, "the preferred leaders", preferred); err != nil {
		return err
	}
	named := time.Now()
	return t.end(ctx, func(requests []request) {
		first, last := span(requests, named)
		t.record(leadersBackAuto, last.Sub(first).Seconds())
	})
}

// span returns the shortest period that contains a time and all LeaderAndIsr requests.
func span(requests []request, t time.Time) (first, last time.Time) {
	first, last = t, t
	for _, r := range requests {
		if r.kind == leaderAndISR && r.start.Before(first) {
			first = r.start
		}
		if end := r.start.Add(r.took); r.kind == leaderAndISR && end.After(last) {
			last = end
		}
	}
	return first, last
}

func (s *site) playCalm(ctx context.Context) error {
	const period = 2 * time.Second
	if err := s.balance(ctx); err != nil {
		return err
	}
	before := s.usageNow()
	sleep(ctx, period)
	idle := s.usageNow().since(before)
	t, err := s.begin(ctx, calm)
	if err != nil {
		return err
	}
	sleep(ctx, period)
	probed := s.usageNow().since(t.usage)
	t.record("cores of the brokers without the probe", idle.brokers)
	t.record("cores of the brokers with the probe", probed.brokers)
	t.record("cores of the probe itself", probed.self)
	return t.end(ctx, nil)
}

func (s *site) playCrash(ctx context.Context) error {
	t, err := s.beginBalanced(ctx, crash)
	if err != nil {
		return err
	}
	if err := t.crash(ctx); err != nil {
		return err
	}
	return t.end(ctx, nil)
}

// crash kills the victim and writes to all partitions.
func (t *trial) crash(ctx context.Context) error {
	t.zero = time.Now()
	if err := t.Broker(victim).Kill(); err != nil {
		return err
	}
	if err := t.client.writeAll(ctx, t.all, t.known); err != nil {
		return err
	}
	t.reached(allWritable)
	return nil
}

func (s *site) playShutdown(ctx context.Context) error {
	t, err := s.beginBalanced(ctx, shutdown)
	if err != nil {
		return err
	}
	if err := t.shutDown(ctx); err != nil {
		return err
	}
	return t.end(ctx, nil)
}

// shutDown ends the victim with a controlled shutdown.
func (t *trial) shutDown(ctx context.Context) error {
	if err := t.Broker(victim).Terminate(ctx); err != nil {
		return err
	}
	t.reached(processEnded)
	return t.stopVictim(ctx)
}

func (s *site) playReturn(ctx context.Context, scenario string) error {
	if err := s.stopVictim(ctx); err != nil {
		return err
	}
	if err := s.startVictim(ctx); err != nil {
		return err
	}
	registered := time.Now()
	t, err := s.begin(ctx, scenario)
	if err != nil {
		return err
	}
	t.zero = registered
	if err := s.waitMetadata(ctx, "the full ISRs", inSync); err != nil {
		return err
	}
	t.reached(allInSync)
	return t.end(ctx, nil)
}

func (s *site) playRebalance(ctx context.Context) error {
	if err := s.unbalance(ctx); err != nil {
		return err
	}
	t, err := s.begin(ctx, rebalance)
	if err != nil {
		return err
	}
	sleep(ctx, 2*s.interval)
	t.zero = time.Now()
	if err := s.electPreferred(ctx); err != nil {
		return err
	}
	named := time.Now()
	return t.end(ctx, func(requests []request) {
		_, last := span(requests, named)
		t.record(leadersBack, last.Sub(t.zero).Seconds())
	})
}

func (s *site) largeTopic() kafka.NewTopic {
	s.serial++
	return newTopic(fmt.Sprint("large-", s.serial), 0, s.created)
}

func (s *site) playCreation(ctx context.Context) error {
	t, err := s.beginBalanced(ctx, creation)
	if err != nil {
		return err
	}
	topic := s.largeTopic()
	if err := s.create(ctx, topic); err != nil {
		return err
	}
	t.reached(answered)
	unnamed, err := s.unnamedLeaders(ctx, topic)
	if err != nil {
		return err
	}
	t.record(leadersUnnamed, float64(unnamed))
	if err := t.writeToNew(ctx, topic); err != nil {
		return err
	}
	if err := t.end(ctx, nil); err != nil {
		return err
	}
	return s.remove(ctx, topic.Name)
}

// writeToNew writes to the last three partitions of a new topic, which have different leaders and whose logs are created last, and to
// every 50th. The first write to each of 1,000 logs would hold up the probe for longer than anything that a controller does.
func (t *trial) writeToNew(ctx context.Context, topic kafka.NewTopic) error {
	all := partitionsOf(topic)
	sample := slices.DeleteFunc(slices.Clone(all), func(p partition) bool { return p.number%50 != 0 && int(p.number) < len(all)-3 })
	if err := t.client.writeAll(ctx, sample, nil); err != nil {
		return err
	}
	t.reached(newWritable)
	return nil
}

// unnamedLeaders asks all brokers at once, and returns the largest number of partitions for which one of them names no leader.
func (s *site) unnamedLeaders(ctx context.Context, topic kafka.NewTopic) (int, error) {
	var asking errgroup.Group
	var unnamed [3]int
	for i := range unnamed {
		asking.Go(func() error {
			v, err := s.client.metadataOf(ctx, int32(i+1), topic.Name)
			for _, p := range partitionsOf(topic) {
				if v.leader(p) < 0 {
					unnamed[i]++
				}
			}
			return err
		})
	}
	err := asking.Wait()
	return max(unnamed[0], unnamed[1], unnamed[2]), err
}

// remove deletes a topic. If the victim is offline, it returns only afterwards, and need not create the logs that it lacks.
func (s *site) remove(ctx context.Context, topic string) error {
	if err := s.startDeletion(ctx, topic); err != nil {
		return err
	}
	if err := s.restoreVictim(ctx); err != nil {
		return err
	}
	if err := s.waitZnode(ctx, "/brokers/topics/"+topic, false); err != nil {
		return err
	}
	return s.waitQuiet(ctx)
}

func (s *site) playCrashInCreation(ctx context.Context) error {
	t, err := s.beginBalanced(ctx, crashInCreation)
	if err != nil {
		return err
	}
	topic := s.largeTopic()
	// A controller may wait for the dead broker until the request times out, so only an early failure counts.
	creating, abandon := context.WithCancelCause(ctx)
	defer abandon(nil)
	go func() {
		if err := s.create(creating, topic); err != nil {
			abandon(err)
		}
	}()
	if err := s.waitLogs(creating, topic.Name, (s.created+3)/4); err != nil {
		return err
	}
	if err := t.crash(ctx); err != nil {
		return err
	}
	if err := t.writeToNew(ctx, topic); err != nil {
		return err
	}
	if err := t.end(ctx, nil); err != nil {
		return err
	}
	return s.remove(ctx, topic.Name)
}

// waitLogs waits until broker 1 has created this number of a topic's logs.
func (s *site) waitLogs(ctx context.Context, topic string, want int) error {
	for sleep(ctx, 100*time.Millisecond) {
		entries, err := os.ReadDir(s.Broker(1).DataDirs()[0])
		if err != nil {
			return err
		}
		have := 0
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), topic+"-") {
				have++
			}
		}
		if have >= want {
			return nil
		}
	}
	return fmt.Errorf("waiting for %d logs of %s: %w", want, topic, context.Cause(ctx))
}

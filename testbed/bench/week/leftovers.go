package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/testbed/e2e/kafka"
)

// deletionTime is how long a broker gets to delete a log after ZooKeeper has ceased to assign it.
const deletionTime = 30 * time.Second

// countLeftovers counts the logs that are on a broker's disks although the broker is no replica of their partitions. It is called after
// each change, because a later reassignment may use such a log again. Each log counts once.
func (r *run) countLeftovers(ctx context.Context, step string) error {
	wait, cancel := context.WithTimeout(ctx, deletionTime)
	defer cancel()
	var found []string
	var failed error
	// The time-out is no error here: it leaves the logs in found.
	_ = kafka.Eventually(wait, "brokers to delete logs", func(context.Context) (bool, error) {
		found, failed = r.unassignedLogs()
		found = slices.DeleteFunc(found, func(log string) bool { return r.leftovers[log] })
		return failed == nil && len(found) == 0, failed
	})
	for _, log := range found {
		r.leftovers[log] = true
		r.watch.count(step, leftLogs, 1)
		r.note("%s is left after step %q", log, step)
	}
	return errors.Join(failed, ctx.Err())
}

func (w *world) unassignedLogs() (found []string, err error) {
	assignments := map[string]kafka.Assignment{}
	for _, b := range w.cluster.Brokers {
		for _, dir := range b.DataDirs() {
			logs, err := logsIn(dir)
			if err != nil {
				return nil, err
			}
			for _, l := range logs {
				if _, ok := assignments[l.topic]; !ok {
					if assignments[l.topic], err = w.cluster.Assignment(l.topic); err != nil && !errors.Is(err, zk.ErrNoNode) {
						return nil, err
					}
				}
				if !slices.Contains(assignments[l.topic].Partitions[l.partition], b.ID()) {
					found = append(found, fmt.Sprintf("the log of %s-%s on broker %d", l.topic, l.partition, b.ID()))
				}
			}
		}
	}
	return found, nil
}

type logName struct{ topic, partition string }

// logsIn lists a log directory, without the logs that the broker has renamed in order to delete them.
func logsIn(dir string) (logs []logName, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if i := strings.LastIndexByte(e.Name(), '-'); e.IsDir() && i > 0 && !strings.HasSuffix(e.Name(), "-delete") {
			logs = append(logs, logName{e.Name()[:i], e.Name()[i+1:]})
		}
	}
	return logs, err
}

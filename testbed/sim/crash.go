package sim

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"baton/partition"
	"baton/testbed/judge"
)

// Crash points: an operation runs, and a fault hits the active Baton at one of its steps. A step is a write to ZooKeeper or a control
// request to a broker. The next active controller must complete the operation.

// Point is an operation with a fault at one of its steps.
type Point struct {
	Operation string
	Blow      Fault
	Step      int // from 1; 0: no fault, the steps are only counted
}

func (p Point) String() string { return fmt.Sprintf("%s/%s/%d", p.Operation, p.Blow, p.Step) }

// ParsePoint parses the result of String.
func ParsePoint(s string) (p Point, err error) {
	parts := strings.Split(s, "/")
	if len(parts) != 3 || operationOf(parts[0]) == nil || !slices.Contains(Faults(), Fault(parts[1])) {
		return p, fmt.Errorf("invalid crash point: %q", s)
	}
	p = Point{Operation: parts[0], Blow: Fault(parts[1])}
	p.Step, err = strconv.Atoi(parts[2])
	return p, err
}

// operation is a request of an operator.
type operation struct {
	// prepare creates the initial state.
	prepare func(context.Context, *world) error
	// request sends the request once. It is repeated until started returns true.
	request func(context.Context, *world)
	started func(*world) bool
	// replicas are the final assignments, if the operation changes them.
	replicas map[partition.ID][]int32
	// job: it is an operation of a job (crash_jobs.go). elections: brokers claim the role when it is free.
	job, elections bool
	takes          time.Duration // 0: operationTime
}

var (
	t0              = partition.ID{Topic: topicName}
	t1              = partition.ID{Topic: topicName, Number: 1}
	deletedTopic    = otherTopics[0]
	initialReplicas = [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}, {1, 2, 3}} // of the topic with the producer
	crashMix        = mix{brokers: 4, batons: 2, minISR: 1, latency: 3 * time.Millisecond, lists: initialReplicas}
)

// Operations returns the names of all operations.
func Operations() []string {
	return []string{"create", "partitions", "delete", "delete-away", "add", "remove", "replace", "two", "reorder", "cancel",
		"override", "away", "preferred", "job", "job-cancel", "job-handback"}
}

func operationOf(name string) *operation { return cmp.Or(operations[name], jobOperations[name]) }

var operations = map[string]*operation{
	"create": {
		request: func(ctx context.Context, w *world) { w.create(ctx, deletedTopic, initialReplicas[:2]) },
		started: func(w *world) bool { return w.history.Topic(deletedTopic) != 0 },
	},
	"partitions": {
		request: func(ctx context.Context, w *world) {
			w.addPartition(ctx, topicName, w.history.Partitions(), []int32{4, 2, 3})
		},
		started: func(w *world) bool { return len(w.history.Partitions()) > partitions },
	},
	"delete": {prepare: createDeletedTopic, request: requestDeletion, started: deletionStarted},
	// A broker with replicas of the topic is offline and restarts later.
	"delete-away": {
		prepare: func(ctx context.Context, w *world) error {
			if err := createDeletedTopic(ctx, w); err != nil {
				return err
			}
			return failThirdBroker(ctx, w)
		},
		request: requestDeletion, started: deletionStarted,
	},
	"add":     reassignment(nil, partition.ID{}, t0, 1, 2, 3, 4),
	"remove":  reassignment(nil, partition.ID{}, t0, 1, 2),
	"replace": reassignment(nil, partition.ID{}, t0, 4, 2, 3), // the leader changes
	"two":     reassignment(nil, t1, t0, 4, 3),                // two partitions of one topic, in one request
	"reorder": reassignment(nil, partition.ID{}, t0, 3, 2, 1),
	// Broker 4 cannot reach the leader, so the reassignment cannot finish.
	"cancel": {
		prepare: startBlockedReassignment,
		request: func(ctx context.Context, w *world) { w.reassignTo(ctx, nil, t0) },
		started: func(w *world) bool { return !w.reassigning(t0) },
	},
	"override": reassignment(startBlockedReassignment, partition.ID{}, t0, 2, 3),
	// The reassignment removes a replica whose broker is offline and restarts later.
	"away": reassignment(failThirdBroker, partition.ID{}, t0, 1, 4),
	"preferred": {
		prepare: func(ctx context.Context, w *world) error {
			w.fail(w.brokers[0])
			w.restart(ctx, w.brokers[0])
			return w.until(ctx, func() bool {
				p, _ := w.history.Partition(t0)
				return p.State.Leader != 1 && len(p.State.ISR) == 3
			})
		},
		request: func(ctx context.Context, w *world) { w.elect(ctx, t0, 0) },
		started: func(w *world) bool {
			p, _ := w.history.Partition(t0)
			return p.State.Leader == 1
		},
	},
}

// reassignment returns an operation that reassigns one partition, or two to the same replicas.
func reassignment(before func(context.Context, *world) error, other, id partition.ID, target ...int32) *operation {
	ids, ends := []partition.ID{id}, map[partition.ID][]int32{id: target}
	if other != (partition.ID{}) {
		ids, ends[other] = append(ids, other), target
	}
	return &operation{
		prepare: before,
		request: func(ctx context.Context, w *world) { w.reassignTo(ctx, target, ids...) },
		started: func(w *world) bool {
			return !slices.ContainsFunc(ids, func(id partition.ID) bool {
				p, _ := w.history.Partition(id)
				stay := slices.DeleteFunc(slices.Clone(p.Replicas), func(b int32) bool { return slices.Contains(p.Removing, b) })
				return !slices.Equal(target, stay)
			})
		},
		replicas: ends,
	}
}

func failThirdBroker(ctx context.Context, w *world) error {
	w.fail(w.brokers[2])
	return w.until(ctx, func() bool { return len(w.history.Brokers()) == 3 })
}

func createDeletedTopic(ctx context.Context, w *world) error {
	w.create(ctx, deletedTopic, initialReplicas[:2])
	return w.until(ctx, func() bool { return w.unhealthy() == nil && w.history.Topic(deletedTopic) != 0 })
}

func requestDeletion(ctx context.Context, w *world) { w.delete(ctx, deletedTopic) }

func deletionStarted(w *world) bool {
	return w.history.Topic(deletedTopic) == 0 || w.history.MarkedForDeletion(deletedTopic)
}

// startBlockedReassignment starts a reassignment that cannot finish while the network is cut.
func startBlockedReassignment(ctx context.Context, w *world) error {
	w.separate(brokerHost(4), brokerHost(1), false)
	w.reassignTo(ctx, []int32{1, 2, 4}, t0)
	return w.until(ctx, func() bool { return w.reassigning(t0) })
}

// reassigning reports whether a partition has a reassignment in progress.
func (w *world) reassigning(id partition.ID) bool {
	p, _ := w.history.Partition(id)
	return len(p.Adding)+len(p.Removing) > 0
}

// until waits for a condition that a healthy cluster must reach.
func (w *world) until(ctx context.Context, ok func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for !ok() {
		if ctx.Err() != nil {
			return fmt.Errorf("before the operation: %v", w.unhealthy())
		}
		time.Sleep(50 * time.Millisecond)
	}
	return nil
}

// RunPoint runs one operation with one fault. steps are short descriptions of the operation's steps, and injected reports whether the
// fault was injected. It must be called in a testing/synctest bubble.
func RunPoint(cfg Config, at Point) (r Result, steps []string, injected bool) {
	m, o := crashMix, operationOf(at.Operation)
	m.elections = o.elections || at.Blow == HandBack && at.Step > 0
	w := &world{cfg: cfg, rng: rand.New(rand.NewPCG(cfg.Seed, 0)), mix: m}
	s := &stepper{w: w, atStep: at.Step, fault: at.Blow, onlyWrites: o.job}
	if w.crashPoint = s; o.job {
		w.jobs = crashJob(w)
	}
	r = w.run(func(ctx context.Context) error { return w.runOperation(ctx, o, s) })
	return r, s.steps, s.injected
}

// operationTime is the time from the start of an operation until all faults are removed.
const operationTime = 8 * time.Second

func (w *world) runOperation(ctx context.Context, o *operation, s *stepper) error {
	if err := w.until(ctx, func() bool { return w.unhealthy() == nil }); err != nil {
		return err
	}
	if o.prepare != nil {
		if err := o.prepare(ctx, w); err != nil {
			return err
		}
	}
	time.Sleep(time.Second)
	w.mu.Lock()
	for id, target := range o.replicas {
		w.requested.replicas[id] = [][]int32{target}
	}
	w.mu.Unlock()
	s.start()
	w.wg.Go(func() {
		for ctx.Err() == nil && !o.started(w) {
			o.request(ctx, w)
			time.Sleep(time.Second)
		}
	})
	time.Sleep(cmp.Or(o.takes, operationTime))
	s.markKilled()
	w.heal(ctx)
	if o.job {
		if err := w.until(ctx, func() bool { return o.started(w) }); err != nil {
			return err
		}
	}
	if err := w.settle(ctx); err != nil {
		return err
	}
	if !o.started(w) {
		return judge.C.Errorf("the operation has not started")
	}
	return nil
}

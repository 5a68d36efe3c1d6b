package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
)

// What is measured in each step, besides the WARN and ERROR lines of the brokers by kind.
const (
	pauseAll        = "seconds without writes with acks=all"
	pauseOne        = "seconds without writes with acks=1"
	pauseGroup      = "seconds in which the consumer group reads nothing"
	pauseTxn        = "seconds without a committed transaction"
	pauseQuiet      = "seconds in which partitions with few or no writes cannot be read"
	lostAll         = "lost records with acks=all"
	lostOne         = "lost records with acks=1"
	answers         = "error codes for clients"
	connections     = "failed connections"
	lines           = "WARN and ERROR lines of brokers"
	roleMoved       = "moves of the controller role"
	roleUnexplained = "moves of the role that no incident explains"
	leftLogs        = "logs left on disks"
	hangingCommits  = "transactions that hang until their coordinator restarts"
)

// codePrefix and the name of an error code are what is measured for this code alone.
const codePrefix = "error code "

// awaitedPrefix and what is measured are the part of it that came while an in-sync replica was still offline after an outage of all.
const awaitedPrefix = "awaited: "

// noLeaderCodes say that a partition has no leader. Brokers 2.4 say LISTENER_NOT_FOUND.
var noLeaderCodes = []string{"LEADER_NOT_AVAILABLE", "COORDINATOR_NOT_AVAILABLE", "LISTENER_NOT_FOUND"}

// noLeader is a response with one of these codes.
type noLeader struct {
	mark
	code string
}

// pause is the shortest time without success that counts. Each client succeeds several times a second otherwise.
const pause = time.Second

// clientPartition is a partition, as one of the clients sees it.
type clientPartition struct {
	client string
	load.Target
}

type mark struct {
	step string
	at   time.Time
}

type message struct {
	clientPartition
	number uint64
}

// values are sums by step and by what was measured.
type values map[string]map[string]float64

func (v values) add(step, what string, n float64) {
	if v[step] == nil {
		v[step] = map[string]float64{}
	}
	v[step][what] += n
}

// watch notes what clients notice, and in which step.
type watch struct {
	mu      sync.Mutex
	steps   []mark
	last    map[clientPartition]time.Time // of the last success
	acked   map[message]time.Time
	seen    values
	details map[string]int // failed connections and lines of the brokers' logs, by kind

	noLeaders []noLeader
	hanging   atomic.Bool // a transaction hangs; see markers.go
}

func newWatch() *watch {
	return &watch{last: map[clientPartition]time.Time{}, acked: map[message]time.Time{}, seen: values{}, details: map[string]int{}}
}

func (w *watch) begin(step string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.steps = append(w.steps, mark{step, time.Now()})
}

// at returns the step of a time, and whether it was during the week.
func (w *watch) at(t time.Time) (string, bool) {
	for _, m := range slices.Backward(w.steps) {
		if !t.Before(m.at) {
			return m.step, m.step != ""
		}
	}
	return "", false
}

func (w *watch) count(step, what string, n float64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen.add(step, what, n)
}

// watchedPartitions has the number of partitions in which each client has successes. A transaction counts as one.
var watchedPartitions = map[string]int{
	pauseAll: partitions[orders], pauseOne: partitions[orders], pauseGroup: partitions[orders], pauseTxn: 1, pauseQuiet: len(quiet),
}

// ok notes a success. A pause counts for the step of its middle, as it begins with the last success before an incident.
func (w *watch) ok(s clientPartition) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	last := w.last[s]
	w.last[s] = now
	if s.client == pauseTxn && w.hanging.Load() {
		return
	}
	took := now.Sub(last)
	if step, ok := w.at(last.Add(took / 2)); ok && !last.IsZero() && took >= pause {
		w.seen.add(step, s.client, took.Seconds()/float64(watchedPartitions[s.client]))
	}
}

func (w *watch) written(client string) func(load.Target, uint64) {
	return func(t load.Target, number uint64) {
		s := clientPartition{client, t}
		w.ok(s)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.acked[message{s, number}] = w.last[s]
	}
}

func (w *watch) fault(f load.Fault) {
	w.mu.Lock()
	defer w.mu.Unlock()
	step, ok := w.at(time.Now())
	if !ok || strings.HasSuffix(f.What, "CONCURRENT_TRANSACTIONS") { // a transaction begins before the last one is complete
		return
	}
	if f.Connection {
		w.seen.add(step, connections, 1)
		w.details[f.What]++
	} else {
		_, code, _ := strings.Cut(f.What, ": ")
		w.seen.add(step, answers, 1)
		w.seen.add(step, codePrefix+code, 1)
		if slices.Contains(noLeaderCodes, code) {
			w.noLeaders = append(w.noLeaders, noLeader{mark{step, time.Now()}, code})
		}
	}
}

// awaited counts the responses without a leader between the first registration of a broker and the start of the last one.
func (w *watch) awaited(first, last time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, n := range w.noLeaders {
		if n.at.After(first) && n.at.Before(last) {
			w.seen.add(n.step, awaitedPrefix+answers, 1)
			w.seen.add(n.step, awaitedPrefix+codePrefix+n.code, 1)
		}
	}
}

// lost notes the lost records of a producer in the steps in which they were acknowledged.
func (w *watch) lost(client, what string, r load.Report) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range r.Missing {
		step, _ := w.at(w.acked[message{clientPartition{client, m.Target}, m.Number}])
		w.seen.add(step, what, 1)
	}
}

// progress waits until each client has succeeded again in each of its partitions.
func (w *watch) progress(ctx context.Context) error {
	return w.progressExcept(ctx, func(string) bool { return false })
}

// progressExcept does not wait for clients that hang.
func (w *watch) progressExcept(ctx context.Context, hangs func(client string) bool) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	since, all := time.Now(), 0
	for _, n := range watchedPartitions {
		all += n
	}
	return kafka.Eventually(ctx, "all clients to continue", func(context.Context) (bool, error) {
		w.mu.Lock()
		defer w.mu.Unlock()
		for s, last := range w.last {
			if !last.After(since) && !hangs(s.client) {
				return false, fmt.Errorf("%s of %s-%d: the last success was %v before", s.client, s.Topic, s.Partition, since.Sub(last).Round(time.Millisecond))
			}
		}
		if len(w.last) < all {
			return false, errors.New("not all have begun")
		}
		return true, nil
	})
}

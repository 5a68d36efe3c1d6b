package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/testbed/dev"
)

// rackedCluster has brokers 1 and 2 in rack a, 3 and 4 in rack b, and a partition for each pair of racks. inSync is the ISR of the first one.
func rackedCluster(inSync ...int32) *snapshot.Document {
	d := &snapshot.Document{Format: snapshot.Format, Version: snapshot.Version, Static: snapshot.Static{MinISR: 1}}
	two := snapshot.Setting[int32]{Value: 2, From: snapshot.FromTopic}
	for id := range int32(4) {
		rack := string(rune('a' + id/2))
		d.Brokers = append(d.Brokers, snapshot.Broker{ID: id + 1, Epoch: int64(id) + 11, Rack: &rack})
	}
	led := func(n int32, replicas, isr []int32) snapshot.Partition {
		return snapshot.Partition{Number: n, Replicas: replicas, Leader: isr[0], ISR: isr, PartitionEpoch: 6, ControllerEpoch: 4}
	}
	d.Topics = []snapshot.Topic{{Name: "orders", MinISR: two, Partitions: []snapshot.Partition{
		led(0, []int32{3, 1, 4}, inSync), led(1, []int32{2, 3, 4}, []int32{2, 3, 4})}}}
	return d
}

// can-stop --wait repeats the check until the replicas are in sync again, and says meanwhile what it waits for.
func TestCanStopWaits(t *testing.T) {
	t.Parallel()
	var calls atomic.Int32
	n := &fakeNode{snapshot: func([]string) *snapshot.Document {
		if calls.Add(1) < 3 {
			return rackedCluster(3, 4)
		}
		return rackedCluster(3, 1, 4)
	}}
	socket := serve(t, n)
	r := command(t, nil, "can-stop", "4", "--socket", socket, "--wait", "20m")
	r.want(t, 0, "OK: broker 4 can be stopped. Replicas: 2, leaders: 0.")
	if text := "1 partition would be under min.insync.replicas: writes with acks=all would fail (orders-0)"; strings.Count(r.errs, text) != 1 || strings.Contains(r.out, text) {
		t.Errorf("expected one report of why it waits:\n%s", r.errs)
	}
	if calls.Load() != 3 {
		t.Errorf("%d checks", calls.Load())
	}
	command(t, nil, "can-stop", "1,2", "--socket", socket).want(t, 0, "OK: brokers 1, 2 can be stopped. Replicas: 2, leaders: 1.")
	command(t, nil, "can-stop", "3,4", "--socket", socket, "--wait", "1ms").want(t, 1, "NO: brokers 3, 4 should not be stopped now.", "2 partitions would be under min.insync.replicas")
	command(t, nil, "can-stop", "3", "--socket", "/none", "--wait", "1ms").want(t, 5, "no running Baton answers on /none")
	for text, args := range map[string][]string{
		"unknown broker 9": {"9"}, `"3,x": expected broker ids, separated by commas`: {"3,x"}, "broker 3 is there twice": {"3,3"}, `"3,": expected broker ids`: {"3,"},
		"--wait -1s: expected a positive duration": {"3", "--wait=-1s"}, "--wait cannot be used with --snapshot": {"3", "--wait", "1m", "--snapshot", "x"},
		"--wait \"soon\": expected a duration such as 30s or 2m": {"3", "--wait", "soon"},
	} {
		command(t, nil, append([]string{"can-stop", "--socket", socket}, args...)...).want(t, 2, text)
	}
}

func TestRestartOrderAndPartitions(t *testing.T) {
	t.Parallel()
	socket := serve(t, &fakeNode{snapshot: func([]string) *snapshot.Document { return rackedCluster(4, 3) }})
	run := func(code int, args ...string) result {
		t.Helper()
		r := command(t, nil, append(args, "--socket", socket)...)
		r.want(t, code)
		return r
	}
	golden(t, "restart-order", run(0, "restart-order").out)
	if out := run(0, "restart-order", "--ids").out; out != "1,2\n3\n4\n" {
		t.Errorf("--ids: %q", out)
	}
	if out := run(0, "restart-order", "--ids", "--at-once", "1").out; out != "1\n2\n3\n4\n" {
		t.Errorf("--ids --at-once 1: %q", out)
	}
	golden(t, "partitions", run(0, "partitions").out)
	golden(t, "partitions-json", run(0, "partitions", "--not-preferred", "-o", "json").out)
	if out := run(0, "partitions", "--offline").out; out != "Partitions offline: 0\n" {
		t.Errorf("--offline: %q", out)
	}
	run(2, "partitions", "--limit", "-1").want(t, 2, "--limit -1: expected a number, 0 for all partitions")
	run(2, "restart-order", "--at-once", "-1").want(t, 2, "--at-once -1: expected a number of brokers")
	many := rackedCluster(4, 3)
	for i := range int32(60) {
		p := many.Topics[0].Partitions[0]
		p.Number = i + 2
		many.Topics[0].Partitions = append(many.Topics[0].Partitions, p)
	}
	socket = serve(t, &fakeNode{snapshot: func([]string) *snapshot.Document { return many }})
	run(0, "partitions").want(t, 0, "Partitions offline: 0, under min.insync.replicas: 0, under-replicated: 61, not led by the preferred leader: 61",
		"and 11 more; use --limit 0 to show all")
	if out := run(0, "partitions", "--limit", "0").out; strings.Count(out, "orders-") != 61 {
		t.Errorf("--limit 0: %s", out)
	}
	if out := run(0, "partitions", "-o", "json").out; strings.Count(out, `"topic"`) != 61 {
		t.Error(fmt.Sprint("JSON has not all: ", strings.Count(out, `"topic"`)))
	}
}

// drainingNode is an active Baton that moves one leader between two requests for its status.
type drainingNode struct {
	fakeNode
	leaders atomic.Int32
	asked   []admin.Drain
}

func (n *drainingNode) Drain(_ context.Context, d admin.Drain, req admin.Request) error {
	n.asked, n.req = append(n.asked, d), req
	return nil
}

func (n *drainingNode) Status(context.Context) (admin.Status, error) {
	st := sample()
	st.Instance.Role = admin.RoleActive
	left := int(n.leaders.Add(-1))
	st.Drained = []admin.DrainedBroker{{ID: 3, Who: "ann@host", Why: "a disk\x1b[2J", PerSecond: 5, Leaders: left, Moving: left - 1, Staying: []string{"orders-0"}}}
	return st, nil
}

// drain waits until the leaders have moved, and says which ones stay.
func TestDrain(t *testing.T) {
	t.Parallel()
	n := &drainingNode{}
	n.snapshot = func([]string) *snapshot.Document { return rackedCluster(3, 4) }
	socket := serve(t, n)
	run := func(code int, args ...string) result {
		t.Helper()
		r := command(t, nil, append(args, "--socket", socket)...)
		r.want(t, code)
		return r
	}
	run(3, "drain", "3").want(t, 3, "Plan: drain broker 3. Leaders: 1, of which 1 move to other in-sync replicas, at most 100 a second.", "nothing was changed: no terminal")
	run(0, "drain", "3,4", "--dry-run").want(t, 0, "Plan: drain brokers 3, 4. Leaders: 1, of which 0 move", "Staying: 1 partition has no other in-sync replica that can lead (orders-0).")
	if len(n.asked) > 0 {
		t.Fatalf("something was drained: %v", n.asked)
	}
	n.leaders.Store(4)
	r := run(0, "drain", "3", "--yes", "--per-second", "5", "--reason", "a disk")
	r.want(t, 0, "leaders that still move: 2", "leaders that still move: 1", "Broker 3 is drained. It still leads 1 partition without another in-sync replica (orders-0).")
	if fmt.Sprint(n.asked) != "[{[3] 5}]" || n.req.Why != "a disk" || !strings.HasPrefix(n.req.Who, "ann@") {
		t.Errorf("sent %v by %+v", n.asked, n.req)
	}
	n.leaders.Store(1000)
	run(4, "drain", "3", "--yes", "--timeout", "1s").want(t, 4, "the time-out has ended, and the drain continues")
	run(0, "drain", "3", "--yes", "--no-wait").want(t, 0, "Broker 3 is being drained: ")
	run(0, "undrain", "3,4", "--yes").want(t, 0, "Done: brokers 3, 4 can lead partitions again.")
	if last := n.asked[len(n.asked)-1]; fmt.Sprint(last) != "{[3 4] 0}" {
		t.Errorf("undrain sent %v", last)
	}
	run(0, "undrain", "4", "--yes", "--wait", "1m")
	run(1, "undrain", "1", "--yes", "--wait", "1ms").want(t, 1, "nothing was changed: 1 partition is not in sync on broker 1 (orders-0)")
	n.leaders.Store(3)
	run(0, "status").want(t, 0, "Drained:", "broker 3 since 0001-01-01 00:00:00Z by ann@host: a disk\uFFFD[2J; leaders: 2, of which 1 move")
	run(3, "handback").want(t, 3, "Kafka's own controller may return leaders to the drained brokers: 3.")
	for text, args := range map[string][]string{
		"unknown broker 9": {"drain", "9", "--yes"}, `"x": expected a broker id`: {"undrain", "x"}, "--per-second 0: expected 1 to 10000": {"drain", "3", "--per-second", "0"},
	} {
		run(2, args...).want(t, 2, text)
	}
}

// A broker fails while another one is drained, and another Baton becomes active: the drain continues, and no partition with an in-sync replica is offline.
func TestDrainWhileBrokersFail(t *testing.T) {
	onDemo(t, dev.Options{NoSamples: true}, testDrainWhileBrokersFail)
}

func testDrainWhileBrokersFail(t *testing.T, w *demo) {
	createTopic(t, w, "orders", nil, slices.Repeat([][]int32{{1, 2, 3}}, 8)...)
	nodes := w.Nodes() // the active Baton first
	first, second := w.serve(nodes[0]), w.serve(nodes[1])
	// led waits until the active Baton has these leaders for all partitions of the topic.
	led := func(what string, n admin.Node, by ...int32) {
		t.Helper()
		last := ""
		for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			d, err := n.Snapshot(t.Context(), []string{"orders"})
			if err != nil { // it has just become active
				last = err.Error()
				continue
			}
			parts := d.Topic("orders").Partitions
			if !slices.ContainsFunc(parts, func(p snapshot.Partition) bool { return !slices.Contains(by, p.Leader) }) {
				return
			}
			last = fmt.Sprintf("%+v", parts)
		}
		t.Fatalf("%s: not within two minutes: %s", what, last)
	}
	command(t, w.attach, "drain", "1", "--per-second", "1", "--yes", "--no-wait", "--reason", "a disk", "--socket", first).
		want(t, 0, "Broker 1 is being drained: ")
	if err := w.Kill(2); err != nil {
		t.Fatal(err)
	}
	led("broker 2 is offline", nodes[0], 1, 3)
	command(t, w.attach, "handover", "--yes", "--socket", first).want(t, 0)
	led("the next Baton continues", nodes[1], 3)
	command(t, w.attach, "status", "--socket", second).want(t, 0, "Drained:", "a disk; leaders: ")
	command(t, w.attach, "handback", "--socket", second).want(t, 3, "Kafka's own controller may return leaders to the drained brokers: 1.")
	if err := w.Kill(3); err != nil {
		t.Fatal(err)
	}
	led("only the drained broker is online", nodes[1], 1)
}

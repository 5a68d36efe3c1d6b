package reassign_test

import (
	"fmt"
	"strings"
	"testing"

	"baton/controller/api"
	"baton/isr"
	"baton/partition"
	"baton/testbed/planner/plannertest"
)

// The znode of a large topic is written at most once in 50 ms while some of its reassignments end, and at once when the last one does.
func TestReassignmentsOfALargeTopicEndTogether(t *testing.T) {
	for _, legacy := range []bool{false, true} {
		w := plannertest.LargeTopic(t, 1000, 1)
		for b := range int32(3) {
			plannertest.AnswerAll(w, api.ChannelUp{Broker: b + 1, Epoch: w.M.View().Image.Broker(b + 1).Epoch, Conn: 1})
		}
		var items []api.Reassignment
		for n := range int32(4) {
			items = append(items, api.Reassignment{ID: partition.ID{Topic: "t", Number: n}, Replicas: []int32{1, 2, 3}})
		}
		call := func(body api.CallBody) {
			w.Token++
			plannertest.AnswerAll(w, api.Call{Token: w.Token, Body: body})
		}
		start := func(items ...api.Reassignment) { call(api.AlterReassignments{Timeout: 30_000, Items: items}) }
		catchUp := func(n int32) {
			s := w.M.View().Image.Partition(partition.ID{Topic: "t", Number: n}).State
			req := isr.AlterRequest{LeaderEpoch: s.LeaderEpoch, PartitionEpoch: s.PartitionEpoch, ISR: isr.Set{1, 2, 3}}
			call(api.AlterPartition{Broker: 1, BrokerEpoch: 11, Version: 1, Items: []api.AlterItem{{Topic: "t", Number: n, Request: req}}})
		}
		want := func(when string, n int) {
			t.Helper()
			if got := w.M.Stats().Reassigning; got != n {
				t.Fatalf("by znode: %v: %s, %d reassignments are in progress, want %d", legacy, when, got, n)
			}
		}
		w.Now = 10_000
		start(items[0])
		if legacy {
			plannertest.AnswerAll(w, api.WorkChanged{Reassigning: api.LegacyReassignments{Exists: true, Zxid: 100, Items: items[1:]}})
		} else {
			start(items[1:]...)
		}
		want("after the second request", 4)
		w.Now += 49
		catchUp(0)
		want("after 49 ms", 4)
		w.Now++
		plannertest.AnswerAll(w, api.Tick{})
		want("after 50 ms", 3)
		catchUp(1)
		catchUp(2)
		want("before the last one", 3)
		catchUp(3)
		want("after the last one", 0)
	}
}

// A broken tool must not flood the log.
func TestManyInvalidReassignmentsAreFewAlarms(t *testing.T) {
	for n, want := range map[int]int{20: 40, 23: 42} {
		r := api.LegacyReassignments{Exists: true, Zxid: 100}
		for i := range n {
			r.Invalid = append(r.Invalid, "no replicas")
			r.Items = append(r.Items, api.Reassignment{ID: partition.ID{Topic: fmt.Sprint("gone", i)}, Replicas: []int32{1}})
		}
		p := plannertest.LargeTopic(t, 1, 1).M.Step(0, api.WorkChanged{Reassigning: r})
		if len(p.Notes) != want || n > 20 && !strings.Contains(p.Notes[want-1].Text, " 3 more") || len(p.Writes) != 1 {
			t.Errorf("%d entries of each kind: %d notes, %d writes", n, len(p.Notes), len(p.Writes))
		}
	}
}

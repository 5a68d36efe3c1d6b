package usage

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/internal/phrase"
)

// someTopics has a topic for each state. Broker 4 is offline.
func someTopics() *snapshot.Document {
	type ids = []int32
	on := func(replicas, inSync ids, in int64, sizes ...int64) snapshot.Partition {
		return snapshot.Partition{Replicas: replicas, ISR: inSync, Leader: inSync[0], RecentBytesIn: in, Sizes: sizes}
	}
	topic := func(name string, minISR int32, partitions ...snapshot.Partition) snapshot.Topic {
		return snapshot.Topic{Name: name, MinISR: snapshot.Setting[int32]{Value: minISR}, Partitions: partitions}
	}
	moving := on(ids{1, 3, 2}, ids{2, 1}, 1, 30, 5, 31)
	moving.Adding = ids{3}
	deleted, invalid := topic("old", 1, on(ids{4}, ids{4}, 0)), topic("scribbled", 1)
	deleted.Deleting, invalid.Unreadable = true, "no JSON"
	now := time.Unix(1000, 0)
	return &snapshot.Document{Brokers: []snapshot.Broker{{ID: 1}, {ID: 2}, {ID: 3}},
		Load: &snapshot.Load{Since: now.Add(-time.Hour), Taken: now},
		Topics: []snapshot.Topic{
			topic("Orders.EU", 2, on(ids{1, 4}, ids{1}, 7, 100, -1), on(ids{1, 2, 4}, ids{1, 2}, 3, 50, 40, -1)),
			topic("__consumer_offsets", 1, on(ids{1, 2, 3}, ids{1, 2, 3}, 2, 9, 9, 9)),
			topic("eu-orders", 1, on(ids{4, 1}, ids{1}, 40, -1, 20), on(ids{2, 4}, ids{2}, 40, 20, -1), on(ids{1, 2}, ids{1, 2}, 0, 0, 0)),
			topic("ledger", 1, on(ids{4}, ids{4}, 0, -1), on(ids{1}, ids{1}, 5, 500)),
			topic("moving", 1, moving), deleted, invalid,
			topic("views", 1, on(ids{1, 2}, ids{2, 1}, 0, 8, 6)),
		}}
}

func TestListTopics(t *testing.T) {
	d := someTopics()
	want := []TopicLoad{
		{"Orders.EU", 150, 190, 0, 10, 2, 2, 3, "under-min-isr", 1, 0},
		{"eu-orders", 40, 40, 0, 80, 3, 2, 2, "under-replicated", 2, 0},
		{"ledger", 500, 500, 1, 5, 2, 1, 1, "offline", 1, 0},
		{"moving", 31, 66, 0, 1, 1, 2, 2, "reassigning", 1, 0},
		{"old", -1, -1, 1, -1, 1, 1, 1, "deleting", 0, 0},
		{"scribbled", -1, -1, 0, -1, 0, 0, 0, "invalid", 0, 0},
		{"views", 6, 14, 0, 0, 1, 2, 2, "not-preferred", 1, 0},
		{"__consumer_offsets", 9, 27, 0, 2, 1, 3, 3, "ok", 0, 0},
	}
	if got := ListTopics(d).Topics; !slices.Equal(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
	d.Doubt = "no session"
	if got := ListTopics(d).Topics[len(want)-1]; got.State != "unknown" {
		t.Errorf("without ZooKeeper: %+v", got)
	}
	d.Load.Since = d.Load.Taken
	if got := ListTopics(d).Topics[0]; got.Bytes != 150 || got.BytesIn != -1 {
		t.Errorf("after one measurement: %+v", got)
	}
}

func TestSelectTopics(t *testing.T) {
	all := ListTopics(someTopics())
	for q, want := range map[TopicQuery]string{
		{Limit: 2}:                                            "8: Orders.EU eu-orders",
		{Reverse: true, Limit: 2}:                             "8: __consumer_offsets views",
		{Sort: "size", Limit: 3}:                              "8: ledger Orders.EU eu-orders",
		{Sort: "traffic", Limit: 2}:                           "8: eu-orders Orders.EU",
		{Sort: "partitions", Limit: 3}:                        "8: eu-orders Orders.EU ledger",
		{Sort: "replication-factor", Limit: 3}:                "8: __consumer_offsets Orders.EU eu-orders",
		{Sort: "replication-factor", Reverse: true, Limit: 3}: "8: scribbled old ledger",
		{Sort: "state", Limit: 9}:                             "8: ledger Orders.EU eu-orders scribbled old moving views __consumer_offsets",
		{Search: " eu  ORDER ", Sort: "traffic", Limit: 9}:    "2: eu-orders Orders.EU",
		{Search: "s.e", Limit: 9}:                             "1: Orders.EU",
		{Search: "eu ledger", Limit: 9}:                       "0: ",
		{}:                                                    "8: ",

		{Sort: "size", UnhealthyFirst: true, Limit: 6}: "8: ledger Orders.EU eu-orders scribbled moving __consumer_offsets",
	} {
		l := all.Select(q)
		got := fmt.Sprint(l.Matching, ": ", strings.Join(phrase.Each(l.Topics, func(t TopicLoad) string { return t.Name }), " "))
		if err := q.Check(); got != want || l.Total != 8 || err != nil {
			t.Errorf("%+v: got %s, want %s; %v", q, got, want, err)
		}
	}
	if !slices.Equal(all.Topics, ListTopics(someTopics()).Topics) {
		t.Error("the shared list has changed")
	}
	for _, column := range TopicColumns {
		if err := (TopicQuery{Sort: column}).Check(); err != nil {
			t.Error(err)
		}
	}
	for _, q := range []TopicQuery{{Sort: "colour"}, {Search: strings.Repeat("a ", 300)}} {
		if q.Check() == nil {
			t.Errorf("%+v is accepted", q)
		}
	}
}

package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
)

func TestTopics(t *testing.T) {
	t.Parallel()
	d := rackedCluster(3, 4)
	d.Load = &snapshot.Load{Since: time.Unix(0, 0), Taken: time.Unix(600, 0)}
	orders := d.Topics[0].Partitions
	orders[0].Sizes, orders[0].RecentBytesIn = []int64{2e9, 1e9, 2e9}, 3e6
	orders[1].Replicas, orders[1].ISR = []int32{2, 3}, []int32{2, 3}
	for i := range int64(60) {
		d.Topics = append(d.Topics, snapshot.Topic{Name: fmt.Sprintf("views.%02d", i), Partitions: []snapshot.Partition{
			{Replicas: []int32{4}, ISR: []int32{4}, Leader: 4, Sizes: []int64{i * 1e6}}}})
	}
	for _, source := range sources(t, d) {
		run := func(line string) result { return command(t, nil, append(strings.Fields("topics "+line), source...)...) }
		golden(t, "topics", run("--sort size --limit 3").out)
		golden(t, "topics-json", run("ORD -o json").out)
		run("").want(t, 0, "views.48", "and 11 more; use --limit 0 to show all")
		run("--reverse --limit 1").want(t, 0, "views.59", "and 60 more")
		for _, line := range []string{"--limit 0", "-o json", "-o yaml"} {
			if out := run(line).out; strings.Count(out, "views.") != 60 {
				t.Errorf("topics %s: %s", line, out)
			}
		}
		run("orders views").want(t, 0, `No topic has "orders" and "views" in its name.`)
		run("--sort colour").want(t, 2, `cannot sort by "colour": expected one of name, size, traffic, partitions, replication-factor, state`)
		run("--limit -1").want(t, 2, "--limit -1: expected a number")
	}
	command(t, nil, append([]string{"topics"}, sources(t, rackedCluster(3, 1, 4))[0]...)...).
		want(t, 0, "orders  ?     ?        2           3       ok", "Sizes and traffic are unknown")
}

func TestOneTopic(t *testing.T) {
	t.Parallel()
	d := rackedCluster(3, 1, 4)
	orders := &d.Topics[0]
	orders.Settings = map[string]string{"retention.ms": "60000", "cleanup.policy": "compact"}
	orders.Partitions[1].ISR, orders.Partitions[1].Sizes = []int32{2, 4}, []int64{2e9, 1e9, 2e9}
	for _, source := range sources(t, d) {
		run := func(line string) result { return command(t, nil, append(strings.Fields("topics "+line), source...)...) }
		run("orders").want(t, 0, "Settings of orders:\n  cleanup.policy=compact\n  retention.ms=60000\n",
			"1          2       2,3,4     2,4    2 GB  under-replicated\n0          3       3,1,4     3,1,4  ?     ok\n")
		run("orders --limit 1").want(t, 0, "under-replicated\nand 1 more")
		run("orders -o json").want(t, 0, `"matching": 1`, `"retention.ms": "60000"`, `"outOfSync": 1`)
	}
}

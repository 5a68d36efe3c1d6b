package main

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/analysis/snapshot"
	"baton/testbed/dev"
)

// The script for a rolling restart ends although a broker never returns, which a topic deletion and an offline partition wait for.
func TestRestartWhileABrokerNeverReturns(t *testing.T) {
	onDemo(t, dev.Options{NoSamples: true}, testRestartWhileABrokerNeverReturns)
}

func testRestartWhileABrokerNeverReturns(t *testing.T, w *demo) {
	createTopic(t, w, "old", nil, []int32{1, 3})
	createTopic(t, w, "lost", nil, []int32{3, 1})
	createTopic(t, w, "orders", nil, []int32{1, 2})
	n := w.Nodes()[0]
	socket := w.serve(n)
	inSync := func(topic string, ids ...int32) func(*snapshot.Document) bool {
		return func(d *snapshot.Document) bool {
			isr := slices.Sorted(slices.Values(d.Topic(topic).Partitions[0].ISR))
			return slices.Equal(isr, ids)
		}
	}
	until(t, n, "all replicas in sync", inSync("lost", 1, 3))
	do := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	do(w.Kill(1))
	until(t, n, "a smaller ISR", inSync("lost", 3))
	do(w.Kill(3))
	do(w.Restart(t.Context(), 1))
	until(t, n, "broker 1 in sync", inSync("orders", 1, 2))

	cl, err := w.client()
	do(err)
	defer cl.Close()
	req := kmsg.NewPtrDeleteTopicsRequest()
	topic := kmsg.NewDeleteTopicsRequestTopic()
	topic.Topic = kmsg.StringPtr("old")
	req.TopicNames, req.Topics, req.TimeoutMillis = []string{"old"}, append(req.Topics, topic), 100
	_, err = req.RequestWith(t.Context(), cl)
	do(err)
	until(t, n, "the deletion on broker 1", func(d *snapshot.Document) bool {
		old := d.Topic("old")
		return slices.Equal(old.DeletedBy, []int32{1}) && old.DeletionWaitsFor != ""
	})

	command(t, w.attach, "can-stop", "1", "--socket", socket).
		want(t, 1, "1 partition also has a replica on broker 3, which is offline (lost-0)", "to accept this: --accept-offline-broker 3")
	command(t, w.attach, "can-stop", "1", "--socket", socket, "--accept-offline-broker", "3", "--wait", "1m").
		want(t, 0, "OK: broker 1 can be stopped.")
	command(t, w.attach, "drain", "1", "--socket", socket, "--yes").want(t, 0)
	_, err = w.Stop(t.Context(), 1)
	do(err)
	do(w.Restart(t.Context(), 1))
	command(t, w.attach, "undrain", "1", "--socket", socket, "--wait", "1m", "--yes").want(t, 0, "Done: broker 1 can lead partitions again.")
}

package main

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"baton/admin"
	"baton/internal/model/unknown"
)

func (n *fakeNode) ResolveLogs(context.Context, unknown.Request, admin.Request) (unknown.Plan, error) {
	return unknown.Plan{Digest: "plan", Logs: []unknown.Log{{Topic: "late", Broker: 3, Reason: unknown.NoTopic}}}, n.err
}

type adoptingNode struct {
	fakeNode
	approved atomic.Pointer[unknown.Request]
}

func (n *adoptingNode) ResolveLogs(ctx context.Context, r unknown.Request, req admin.Request) (unknown.Plan, error) {
	if r.Approved != "" {
		n.approved.Store(&r)
	}
	return n.fakeNode.ResolveLogs(ctx, r, req)
}

func TestCommandsForUnknownLogsAskFirst(t *testing.T) {
	t.Parallel()
	n := &adoptingNode{}
	socket := serve(t, n)
	run := func(line string, code int, texts ...string) {
		t.Helper()
		command(t, nil, append(strings.Fields(line), "--socket", socket)...).want(t, code, texts...)
	}
	run("discard-logs --yes", 2, "either one topic or --all")
	run("discard-logs late --all --yes", 2, "either one topic or --all")
	run("adopt-logs late --topic-id ID --yes", 2, "partition.metadata")
	run("adopt-logs late --topic-config compact --yes", 2, "KEY=VALUE")
	run("adopt-logs --all --default-config --yes", 2, "one topic")
	run("discard-logs late --dry-run", 0, "late-0 on broker 3", "are lost")
	run("discard-logs late", 3, "set --yes")
	if r := n.approved.Load(); r != nil {
		t.Fatalf("%+v was carried out", r)
	}
	run("adopt-logs late --default-config --yes", 0, "Adopted 1 log")
	if r := n.approved.Load(); r.Approved != "plan" || r.Settings == nil {
		t.Errorf("the request is %+v", r)
	}
}

package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/explain"
	"baton/explain/problems"
	"baton/internal/model/unknown"
	"baton/internal/testkit/exemption"
	"baton/internal/testkit/judge"
	"baton/node"
	"baton/partition"
)

// noteLogs is called while no broker runs. After an unnoticed restore, Baton takes the reassignments of the backup for orders.
func (c *restored) noteLogs() {
	c.kept = map[int32][]partition.ID{}
	for _, m := range c.brokers {
		c.kept[m.id] = slices.DeleteFunc(slices.Concat(m.b.Disk().Logs()...), func(id partition.ID) bool {
			return exemption.OrdersInABackup.If(c.way == fromUnnoticedFiles && id.Topic != laterTopic)
		})
	}
}

// checkLogs requires all of these logs, unless the operator has discarded them.
func (c *restored) checkLogs() {
	for _, m := range c.brokers {
		k, runs := m.b.Knowledge()
		for _, id := range c.kept[m.id] {
			if runs && !slices.Contains(k.Logs, id) {
				c.violate(judge.A, "broker %d has deleted its log of %v without an order", m.id, id)
			}
		}
	}
}

// obey adopts what the verdict names, until that has been quiet for a while. The first command may meet a failover.
func (c *restored) obey(ctx context.Context) error {
	defer c.afterRestore.Clear()
	var last error
	failover := c.rng.IntN(3) == 0
	for began, quiet := time.Now(), 0; quiet < 5; time.Sleep(3 * time.Second) {
		c.checkLogs()
		if time.Since(began) > healsWithin+c.limits().Long {
			return judge.B.Errorf("the verdict's steps do not end the restore: %w", last)
		}
		n := c.activeNode()
		if n == nil {
			continue
		}
		verdict := n.Problems(ctx, 0, "")
		i := slices.IndexFunc(verdict.Causes, func(x problems.Cause) bool { return x.Kind == "unknown-logs" })
		if quiet++; i >= 0 || !verdict.Sees() || verdict.Kinds["restore-waits"] != "" {
			quiet = 0
		}
		if i < 0 {
			continue
		}
		r, done := c.requestOf(nextCommand(verdict.Causes[i], last)), make(chan error)
		go func() { done <- c.adopt(ctx, n, r) }()
		if failover {
			time.Sleep(upTo(c.rng, 4*time.Second))
			c.replaceBaton(ctx, c.rng)
		}
		last, failover = <-done, false
		c.trace.add("step: %+v: %v", r, last)
		c.count(seenAdoption, 1)
	}
	return c.broken()
}

func (c *restored) adopt(ctx context.Context, n *node.Node, r unknown.Request) error {
	plan, err := n.ResolveLogs(ctx, r, operator)
	if err != nil {
		return err
	}
	for _, l := range plan.Logs {
		p, _ := c.history.Partition(l.ID())
		// Kafka 2.8 may have given an old log the id of the recreated topic. It then rejects the adopted one.
		hasWrongID := l.Topic == laterTopic && l.Reason == unknown.OtherID && c.varies().release(int(l.Broker)) == "2.8.2"
		if r.Action == unknown.Discard && (hasWrongID || l.Reason == unknown.NotAssigned && slices.Contains(p.Removing, l.Broker)) {
			c.kept[l.Broker] = slices.DeleteFunc(c.kept[l.Broker], func(id partition.ID) bool { return id == l.ID() })
		}
	}
	for _, a := range plan.Assignments {
		id := partition.ID{Topic: a.Topic, Number: a.Partition}
		c.history.OperatorAdopts(id, a.Replicas)
		c.mayEnd(id, a.Replicas)
	}
	r.Approved = plan.Digest
	_, err = n.ResolveLogs(ctx, r, operator)
	return err
}

// allowWaits lets the partitions wait whose logs are not where ZooKeeper expects them, and the others while brokers are starting.
func (c *restored) allowWaits(starting bool) {
	c.afterRestore.Clear()
	for _, m := range c.brokers {
		for _, id := range c.kept[m.id] {
			p, _ := c.history.Partition(id)
			lacksLog := func(b int32) bool { return !slices.Contains(c.kept[b], id) }
			if starting || !slices.Contains(p.Replicas, m.id) || slices.ContainsFunc(p.State.ISR, lacksLog) {
				c.afterRestore.Store(id, true)
			}
		}
	}
}

// nextCommand returns the first command of a cause, unless the cause warns that it would undo an adoption, and the last command has shown
// that the remaining logs do not have the topic's true id. The operator also discards them if the refusal of an adoption says so.
func nextCommand(cause problems.Cause, last error) string {
	wouldUndo := strings.Contains(fmt.Sprint(last), "rejects the id") && strings.Contains(fmt.Sprint(cause.Details), "would undo it")
	discards := wouldUndo || strings.Contains(fmt.Sprint(last), "discard-logs")
	at := slices.IndexFunc(cause.Steps, func(a explain.Action) bool {
		return a.Command != "" && (!discards || strings.Contains(a.Command, "discard-logs"))
	})
	return cause.Steps[at].Command
}

// requestOf fills in a command of the verdict.
func (c *restored) requestOf(command string) unknown.Request {
	r := unknown.Request{Action: unknown.Adopt, Topic: strings.TrimPrefix(strings.Fields(command)[2], "--all")}
	if strings.Contains(command, "discard-logs") {
		r.Action = unknown.Discard
	}
	if strings.Contains(command, "--topic-id") {
		r.TopicID = c.laterID
	}
	if strings.Contains(command, "--topic-config") {
		r.Settings = map[string]string{}
	}
	return r
}

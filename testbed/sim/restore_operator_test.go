package sim

import (
	"context"
	"encoding/base64"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"baton/analysis/explain"
	"baton/analysis/verdict"
	"baton/cluster/unknownlogs"
	"baton/node"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/simbroker"
)

// The operator of these seeds does the first step of the verdict that is possible. A step without a warning is done blindly. One that is
// marked as risky is done only if it costs no record, which this operator finds out by looking at the brokers' disks.

// obey follows the verdict until that has been quiet about the restore for a while. The first command may meet a failover.
func (c *restored) obey(ctx context.Context) error {
	defer c.afterRestore.Clear()
	c.rejected = false
	var causes []verdict.Cause
	failover := c.rng.IntN(3) == 0
	for began, quiet := time.Now(), 0; quiet < 4 && c.broken() == nil; time.Sleep(3 * time.Second) {
		c.checkLogs()
		if time.Since(began) > healsWithin+c.limits().Long {
			return judge.B.Errorf("the verdict's steps do not end the restore: %+v", causes)
		}
		n := c.activeNode()
		if n == nil || slices.ContainsFunc(c.brokers, func(m *machine) bool { return !c.works(m) }) {
			continue
		}
		found := n.Problems(ctx, 0, "")
		causes = slices.DeleteFunc(found.Causes, func(x verdict.Cause) bool { return x.Kind != "unknown-logs" && x.Kind != "restore-waits" })
		if quiet++; len(causes) > 0 || !found.Sees() {
			quiet = 0
		}
		if c.doFirstStep(ctx, n, causes, failover) {
			failover = false
		}
	}
	clear(c.kept)
	return c.broken()
}

func (c *restored) doFirstStep(ctx context.Context, n *node.Node, causes []verdict.Cause, failover bool) (done bool) {
	for _, cause := range causes {
		for _, step := range cause.Steps {
			if c.do(ctx, n, step, failover) {
				return true
			}
		}
	}
	return false
}

// do returns false if a step is no command, if Baton refuses it, or if the operator does.
func (c *restored) do(ctx context.Context, n *node.Node, step explain.Action, failover bool) bool {
	if _, quoted, deletes := strings.Cut(step.Command, "--delete --topic "); deletes {
		c.delete(ctx, strings.Trim(quoted, `'"`))
		c.count(seenDeletionAgain, 1)
		return true
	}
	r, ok := c.requestOf(step)
	if !ok {
		return false
	}
	plan, err := n.ResolveLogs(ctx, r, operator)
	c.trace.add("step: the plan of %+v, risky: %t: %+v %s", r, step.Loses, plan, errText(err))
	if err != nil || step.Loses && !c.isHarmless(r.Action, plan) {
		return false
	}
	if r.Action == unknownlogs.Adopt && step.Loses && c.removeDeletedTopics(plan) {
		return true
	}
	c.announce(r.Action, plan)
	readable, done := c.readable(), make(chan error)
	r.Approved = plan.Digest
	go func() {
		_, err := n.ResolveLogs(ctx, r, operator)
		done <- err
	}()
	if failover {
		time.Sleep(upTo(c.rng, 4*time.Second))
		c.replaceBaton(ctx, c.rng)
	}
	if c.trace.add("step: %s: %s", step.Command, errText(<-done)); !step.Loses {
		c.checkStillReadable(readable, step.Command)
	}
	return true
}

// isHarmless is the operator's answer to a warning.
func (c *restored) isHarmless(action unknownlogs.Action, plan unknownlogs.Plan) bool {
	// hasOnlyCopy reports whether a log has records that clients cannot read without it.
	hasOnlyCopy := func(l unknownlogs.Log) bool {
		p, _ := c.history.Partition(l.ID())
		isNeeded := func(r simbroker.Record) bool { return c.has(l.Broker, l.ID(), r) }
		return slices.ContainsFunc(c.records.needed(l.ID()), isNeeded) && (!c.isReadable(l.ID()) || p.State.Leader == l.Broker)
	}
	switch action {
	case unknownlogs.Discard:
		return !slices.ContainsFunc(plan.Logs, hasOnlyCopy)
	case unknownlogs.Adopt:
		return slices.ContainsFunc(plan.Logs, hasOnlyCopy)
	}
	return false
}

// removeDeletedTopics is for the warning that an adoption may prefer the log of a deleted topic. The operator finds such logs by their
// dates, and removes them by hand, because discard-logs would delete the others, too.
func (c *restored) removeDeletedTopics(plan unknownlogs.Plan) (removed bool) {
	for _, l := range plan.Logs {
		if b := c.machine(l.Broker).b; b.HasLogOfDeletedTopic(l.ID()) && b.RemoveLeftover(l.ID()) {
			c.trace.add("step: the log of %v on broker %d is removed by hand", l.ID(), l.Broker)
			c.release(l.ID(), l.Broker)
			removed = true
		}
	}
	return removed
}

// announce tells the judges what the operator has ordered.
func (c *restored) announce(action unknownlogs.Action, plan unknownlogs.Plan) {
	if action == unknownlogs.Adopt {
		if c.count(seenAdoption, 1); c.way == fromUnnoticedFiles {
			c.count(seenProof, 1)
		}
	} else {
		c.count(seenDiscard, 1)
		for _, l := range plan.Logs {
			c.release(l.ID(), l.Broker)
		}
	}
	for _, a := range plan.Assignments {
		id := partition.ID{Topic: a.Topic, Number: a.Partition}
		c.history.OperatorAdopts(id, a.Replicas)
		c.mayEnd(id, a.Replicas)
	}
}

// idFile matches the advice where to find a topic's id.
var idFile = regexp.MustCompile(`/(\w+)-(\d+)/partition\.metadata on broker (\d+)`)

// requestOf fills in the command of a step. ok is false if that is no command about logs.
func (c *restored) requestOf(step explain.Action) (r unknownlogs.Request, ok bool) {
	words := strings.Fields(step.Command)
	if len(words) < 3 || !strings.HasSuffix(words[1], "-logs") || words[2] == "--stop-waiting" {
		return r, false
	}
	r = unknownlogs.Request{Action: unknownlogs.Action(strings.TrimSuffix(words[1], "-logs")), Topic: strings.TrimPrefix(words[2], "--all")}
	if slices.Contains(words, "--topic-config") {
		r.Settings = map[string]string{}
	}
	if slices.Contains(words, "--topic-id") {
		r.TopicID = c.topicIDIn(step.Then)
	}
	return r, true
}

// topicIDIn reads the file that a text names. Kafka 2.8 writes it late, and the operator then looks for the id elsewhere.
func (c *restored) topicIDIn(text string) string {
	m := idFile.FindStringSubmatch(text)
	if m == nil {
		c.violate(judge.C, "a step needs a topic's id, and does not say where that is: %s", text)
		return c.laterID
	}
	number, _ := strconv.Atoi(m[2])
	broker, _ := strconv.Atoi(m[3])
	if id := c.machine(int32(broker)).b.TopicID(partition.ID{Topic: m[1], Number: int32(number)}); id != [16]byte{} {
		return base64.RawURLEncoding.EncodeToString(id[:])
	}
	return c.laterID
}

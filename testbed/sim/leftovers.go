package sim

import (
	"context"
	"slices"
	"strings"

	"baton/admin"
	"baton/cluster/job"
	"baton/cluster/unknownlogs"
	"baton/node"
	"baton/partition"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/zkhistory"
)

// A broker that was offline when it lost a replica keeps the log if no Baton has stored that deletion. A job waits until an
// operator has discarded it. Any other new replica finds the log, and is rejected if the topic has been recreated.

// rejectsForOldLog reports whether a running broker does not serve its replica of a partition, and may have such a log.
func (w *world) rejectsForOldLog(p zkhistory.Partition) bool {
	return slices.ContainsFunc(p.Replicas, func(broker int32) bool {
		if w.machine(broker) == nil || w.isPaused(broker) {
			return false
		}
		if !w.history.MayHaveOlderLog(p.ID, broker) && !(w.isLeftover(p.ID, broker) && w.machine(broker).b.HasLogOfDeletedTopic(p.ID)) {
			return false
		}
		k, runs := w.machine(broker).b.Knowledge()
		return exemption.OldLogRejects.If(runs && slices.Contains(k.Logs, p.ID) && k.Replicas[p.ID].Role == "")
	})
}

// isLeftover reports whether a run has given a broker a log as Kafka's controller leaves it behind.
func (w *world) isLeftover(id partition.ID, broker int32) bool {
	_, is := w.leftovers.Load(replicaOn{id, broker})
	return is
}

func (w *world) waitsAfterRestore(p zkhistory.Partition) bool {
	_, waits := w.afterRestore.Load(p.ID)
	return exemption.UnknownLog.If(waits)
}

// deleteRejectedTopics follows the manual's advice for these topics.
func (w *world) deleteRejectedTopics(ctx context.Context) {
	for _, p := range w.history.Partitions() {
		if !w.history.MarkedForDeletion(p.ID.Topic) && w.rejectsForOldLog(p) {
			w.delete(ctx, p.ID.Topic)
		}
	}
}

// discardForJob follows the advice of a job that waits for that.
func (w *world) discardForJob(ctx context.Context) {
	n := w.activeNode()
	if j := w.history.Job(); n == nil || j == nil || j.Ended() {
		return
	}
	advises := func(x job.Wait) bool { return strings.Contains(x.Text, "discard-logs") }
	if p, err := n.Job(ctx); err == nil && p != nil && slices.ContainsFunc(p.Waits, advises) {
		_, err = resolveLogs(ctx, n, unknownlogs.Request{Action: unknownlogs.Discard})
		w.trace.add("step: the leftovers are discarded: %v", err)
	}
}

// resolveLogs asks for a plan, and approves it.
func resolveLogs(ctx context.Context, n *node.Node, r unknownlogs.Request) (unknownlogs.Plan, error) {
	plan, err := n.ResolveLogs(ctx, r, admin.Request{Who: "sim"})
	if err != nil {
		return plan, err
	}
	r.Approved = plan.Digest
	return n.ResolveLogs(ctx, r, admin.Request{Who: "sim"})
}

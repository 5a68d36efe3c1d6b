package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/kit/load"
	"baton/testbed/simbroker"
)

// within is how long a cluster without faults may take to become healthy: three times the longest measured time, and less than the
// minute after which a Baton reads everything again, so that a lost watch event is detected. It must stay healthy for the time steady.
const (
	within = 40 * time.Second
	steady = 2 * time.Second
)

// settle waits until the job has ended and the cluster is healthy, then reads back all records.
func (w *world) settle(ctx context.Context) error {
	if w.jobs != nil {
		if err := w.jobs.finish(ctx); err != nil {
			return err
		}
	}
	var why error
	start, since := time.Now(), time.Time{}
	for {
		w.restartAll(ctx)
		why = w.unhealthy()
		switch {
		case why != nil:
			since = time.Time{}
		case since.IsZero():
			since = time.Now()
			w.recoveryTime = time.Since(start)
		case time.Since(since) >= steady:
			return w.readBack(ctx)
		}
		if err := w.broken(); err != nil {
			return err
		}
		if err := w.stillUnhealthy(start, within, why); err != nil {
			return err
		}
		time.Sleep(500 * time.Millisecond)
	}
}

// stillUnhealthy returns an error if a cluster will not become healthy any more. A lost record would be graver, so it looks for that, too.
func (w *world) stillUnhealthy(faultsEnded time.Time, limit time.Duration, why error) error {
	if why == nil {
		return nil
	}
	lasted := time.Since(faultsEnded).Round(time.Second)
	err := w.overdue(lasted, limit, fmt.Errorf("not healthy %v after the faults ended: %w", lasted, why))
	if err != nil {
		w.checkLeadersLogs()
	}
	return err
}

// restartAll does what an operator does after the faults. It also starts the brokers that were stopping when they ended.
func (w *world) restartAll(ctx context.Context) {
	for _, m := range w.brokers {
		w.restart(ctx, m)
	}
	w.acceptAgain(ctx)
	w.deleteRejectedTopics(ctx)
	w.discardForJob(ctx)
	if w.jobs != nil {
		w.jobs.takeOver(ctx)
	}
}

// unhealthy returns the reason why the cluster is not healthy, nil if it is.
func (w *world) unhealthy() error {
	role := w.history.Role()
	if !slices.ContainsFunc(w.batons, func(b *baton) bool { return b.id == role.Holder }) {
		return judge.A.Errorf("no Baton is the active controller, but %d", role.Holder)
	}
	if left := w.history.Unfinished(); len(left) > 0 {
		return judge.B.Errorf("unfinished: %s", strings.Join(left, ", "))
	}
	ps := w.history.Partitions()
	if len(ps) < len(w.created) {
		return judge.A.Errorf("%d partitions", len(ps))
	}
	if err := w.checkRequested(ps); err != nil {
		return err
	}
	for _, p := range ps {
		if !p.Led() {
			return judge.B.Errorf("%v has no leader, ISR %v of %v", p.ID, p.State.ISR, p.Replicas)
		}
		if len(p.State.ISR) != len(p.Replicas) {
			return judge.C.Errorf("%v: ISR %v of %v", p.ID, p.State.ISR, p.Replicas)
		}
	}
	for _, m := range w.brokers {
		if !m.runs() {
			return judge.C.Errorf("%s is starting or stopping", m.host)
		}
		if err := w.checkMetadata(m, role.Holder); err != nil {
			return fmt.Errorf("%s: %w", m.host, err)
		}
	}
	return nil
}

// checkMetadata compares what a broker knows with ZooKeeper.
func (w *world) checkMetadata(m *machine, controller int32) error {
	mem, ok := m.b.Knowledge()
	if !ok {
		return judge.C.Errorf("not running")
	}
	if mem.Controller != controller {
		return judge.C.Errorf("has controller %d, want %d", mem.Controller, controller)
	}
	if len(mem.Live) != len(w.brokers)+1 { // the brokers and the Baton
		return judge.C.Errorf("live brokers %v", mem.Live)
	}
	ps := w.history.Partitions()
	exists := make(map[partition.ID]bool, len(ps))
	for _, p := range ps {
		exists[p.ID] = true
	}
	for id := range mem.Cache {
		if !exists[id] && !exemption.StaleMetadata.If(w.history.MayHaveMetadata(id, m.b.ID())) {
			return judge.C.Errorf("has metadata of the deleted partition %v", id)
		}
	}
	if err := w.checkLogs(m, mem, ps); err != nil {
		return err
	}
	for _, p := range ps {
		s := p.State
		if k := mem.Cache[p.ID]; k.Leader != s.Leader || k.LeaderEpoch != s.LeaderEpoch || !sameSet(k.ISR, s.ISR) {
			return judge.C.Errorf("has metadata of %v: %+v, want %+v", p.ID, k, s)
		}
		if !slices.Contains(p.Replicas, m.b.ID()) {
			continue
		}
		k, role := mem.Replicas[p.ID], "follows"
		if s.Leader == m.b.ID() {
			role = "leads"
		}
		if k.Leader != s.Leader || k.LeaderEpoch != s.LeaderEpoch || k.Role != role || role == "leads" && !sameSet(k.ISR, s.ISR) {
			return judge.C.Errorf("replica of %v is %+v, want that it %s in %+v", p.ID, k, role, s)
		}
	}
	return nil
}

// checkLogs checks that a broker has the logs of its replicas and no others.
func (w *world) checkLogs(m *machine, mem simbroker.Knowledge, ps []zkhistory.Partition) error {
	if len(mem.Futures) > 0 {
		return judge.B.Errorf("moves the logs of %v between its directories", mem.Futures)
	}
	hosts := map[partition.ID]bool{}
	for _, p := range ps {
		if slices.Contains(p.Replicas, m.b.ID()) {
			hosts[p.ID] = true
		}
	}
	logs := make(map[partition.ID]bool, len(mem.Logs))
	for _, id := range mem.Logs {
		logs[id] = true
		if !hosts[id] && !w.mayKeepLog(m, id) {
			return judge.C.Errorf("has a log of %v", id)
		}
	}
	for id, k := range mem.Replicas {
		if k.Role != "" && !hosts[id] && !exemption.OrphanedLog.If(w.history.MayHaveOrphanedLog(id, m.b.ID())) {
			return judge.C.Errorf("%s %v", k.Role, id)
		}
	}
	for id := range hosts {
		if !logs[id] {
			return judge.C.Errorf("has no log of %v", id)
		}
	}
	return nil
}

func sameSet(a, b []int32) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// readBack checks that all acknowledged records can be read, once and in order.
func (w *world) readBack(ctx context.Context) error {
	before := w.load.Acked()
	w.acked = before
	written, err := w.load.Stop(ctx)
	w.load = nil
	w.checkLeadersLogs()
	if w.records.explains(written.FirstErrors) {
		if written.Errors -= written.LikeFirst; written.Errors == 0 {
			written.FirstErrors = nil
		}
	}
	for target := range written.Acked {
		// After a loss, offsets are used twice. Only the check above applies to such a partition.
		if exemption.OffsetsReused.If(w.records.hasLost(partition.ID{Topic: target.Topic, Number: target.Partition})) {
			delete(written.Acked, target)
		}
	}
	if len(written.Acked) == 0 {
		return err
	}
	if err != nil {
		return judge.C.Errorf("stopping the producer, %d records acknowledged: %w", before, err)
	}
	report, err := load.VerifyWith(ctx, w.clientOptions(), written)
	if err != nil {
		return judge.C.Errorf("reading back: %w", err)
	}
	w.acked = report.Acked
	w.trace.add("%v", report)
	if report.Errors = 0; !report.OK() {
		return judge.A.Errorf("%v", report)
	}
	if written.Errors > 0 {
		return judge.C.Errorf("the producer has got %d errors: %v", written.Errors, written.FirstErrors)
	}
	return nil
}

// mayKeepLog reports whether a broker may have a log that belongs to no replica. One that has started with a failed directory confirms the
// deletion of the logs in it. Baton knows better only if that broker has reported the failure when the replica was removed.
func (w *world) mayKeepLog(m *machine, id partition.ID) bool {
	return w.isLeftover(id, m.id) || exemption.OrphanedLog.If(w.history.MayHaveOrphanedLog(id, m.b.ID())) ||
		exemption.LogInFailedDir.If(m.missedLogs.Load() && (w.history.WasOfflineAtRemoval(id, m.b.ID()) || w.history.WasDeleted(id)))
}

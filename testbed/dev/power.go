package dev

// This file has the power failure, after which the first broker to return lacks acknowledged records.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"baton/analysis/snapshot"
	"baton/partition"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/simbroker"
)

// writeBackTime is how long Linux keeps written data only in memory (vm.dirty_expire_centisecs). Kafka does not flush it earlier.
const writeBackTime = 30 * time.Second

// firstToReturn is the broker that loses the ends of its logs. It has a replica of ledger in a cluster of any size.
const firstToReturn = 3

// powerFailure ends all brokers and Batons at once, and starts the broker with the shortest logs first.
func (w *World) powerFailure(ctx context.Context) error {
	if err := w.beginScene(ctx, "The power fails, and the first broker to return has lost records"); err != nil {
		return err
	}
	defer w.elections.sumUp()()
	if err := w.cutPower(ctx); err != nil {
		return err
	}
	lost, example := w.missingRecords()
	w.out.Say("the power returns for the Batons and for broker %d, which is still in the ISRs", firstToReturn)
	if err := w.restorePower(ctx); err != nil {
		return err
	}
	if lost == 0 {
		w.out.Say("broker %d had just flushed its logs, so it has lost no acknowledged record this time", firstToReturn)
	} else {
		w.out.Say("broker %d lacks %d acknowledged records: its log of %v ends at offset %d instead of %d", firstToReturn, lost,
			example, w.simulated(firstToReturn).LogEnd(example), w.acknowledged.end(example))
		w.out.Detail(red, "Kafka's controller would elect broker %d now, and the other brokers would delete these records, too", firstToReturn)
	}
	if err := w.showWait(ctx, example); err != nil {
		return err
	}
	w.out.Say("the power returns for the other brokers")
	if err := w.startKilledBrokers(ctx); err != nil {
		return err
	}
	if err := w.endScene(ctx); err != nil {
		return err
	}
	w.savedRecords += lost
	return nil
}

// cutPower returns when all sessions have expired, as they do before a host has booted.
func (w *World) cutPower(ctx context.Context) error {
	w.out.Say("all brokers and both Batons lose power; broker %d loses what it has not flushed, and the other disks keep all", firstToReturn)
	var errs []error
	for _, b := range w.batons {
		errs = append(errs, w.KillBaton(b))
	}
	for _, b := range w.brokers {
		errs = append(errs, w.simulated(b.ID()).Crash(simbroker.CrashOptions{LoseTail: b.ID() == firstToReturn}))
		b.setState(killed)
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return w.await(ctx, "all sessions to expire", func() bool {
		return len(w.history.Brokers()) == 0 && w.history.Role().Holder == zkhistory.NoLeader
	})
}

// missingRecords counts the acknowledged records that the in-sync replicas of firstToReturn lack, and names the one that lacks most.
func (w *World) missingRecords() (total int64, worst partition.ID) {
	worst = ledger
	var most int64
	for _, p := range w.history.Partitions() {
		if len(p.State.ISR) < 2 || !slices.Contains(p.State.ISR, firstToReturn) {
			continue
		}
		n := max(w.acknowledged.end(p.ID)-w.simulated(firstToReturn).LogEnd(p.ID), 0)
		if total += n; n > most {
			most, worst = n, p.ID
		}
	}
	return total, worst
}

func (w *World) restorePower(ctx context.Context) error {
	for _, b := range w.batons {
		if err := w.startBaton(b); err != nil {
			return err
		}
	}
	err := w.await(ctx, "a Baton to see that all leaders are offline", func() bool {
		return w.batons[0].member() && w.batons[1].member() && !slices.ContainsFunc(w.history.Partitions(), zkhistory.Partition.Led)
	})
	if err != nil {
		return err
	}
	defer w.elections.chapter()
	return w.Restart(ctx, firstToReturn)
}

// showWait prints what Baton has decided after it has measured the only log that is online.
func (w *World) showWait(ctx context.Context, id partition.ID) error {
	if err := w.await(ctx, fmt.Sprint("Baton to measure the log of ", id), func() bool { return w.hasMeasured(ctx, id) }); err != nil {
		return err
	}
	offline, _ := w.Unled()
	w.out.Detail(green, "Baton has measured that log, and waits for the other replicas: %d of %d partitions have no leader", len(offline),
		len(w.history.Partitions()))
	if !w.runsCommands() {
		return nil
	}
	return w.showCommand(ctx, "explain "+id.String())
}

// hasMeasured reports whether the active Baton knows a log of an offline partition.
func (w *World) hasMeasured(ctx context.Context, id partition.ID) bool {
	active := w.active()
	if active == nil {
		return false
	}
	d, err := active.node.Snapshot(ctx, []string{id.Topic})
	if err != nil || d.Topic(id.Topic) == nil {
		return false
	}
	p := d.Topic(id.Topic).Partition(id.Number)
	return p != nil && p.Rescue != nil &&
		slices.ContainsFunc(p.Rescue.Measured, func(m snapshot.MeasuredReplica) bool { return m.Silent == "" })
}

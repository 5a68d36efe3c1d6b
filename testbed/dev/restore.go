package dev

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

// lostZooKeeper replaces ZooKeeper by an empty one, and follows the steps of docs/backup.md.
func (w *World) lostZooKeeper(ctx context.Context) error {
	if !w.runsCommands() {
		return errNoCommands
	}
	if err := w.beginScene(ctx, "ZooKeeper loses all its data, and a backup restores it"); err != nil {
		return err
	}
	defer w.elections.sumUp()()
	file := filepath.Join(w.dir, "demo.backup")
	defer os.Remove(file) // `backup` replaces no file from before a restore
	arguments := quote(file) + " --zookeeper " + w.cluster.ZooKeeper
	if w.cluster.security != nil { // the file has the login
		arguments += " --config " + quote(filesIn(w.dir).Config)
	}
	if err := w.showCommand(ctx, "backup "+arguments); err != nil {
		return err
	}
	if _, err := os.Stat(file); err != nil {
		return fmt.Errorf("no backup was saved: %w", err)
	}
	if err := w.wipeAndRestore(ctx, arguments); err != nil {
		return err
	}
	if err := w.await(ctx, "a Baton to claim /controller", w.hasActiveBaton); err != nil {
		return err
	}
	w.out.Say("%s, so the brokers can start", w.holder())
	if err := w.startKilledBrokers(ctx); err != nil {
		return err
	}
	return w.endScene(ctx)
}

func (w *World) wipeAndRestore(ctx context.Context, arguments string) error {
	w.history.Restoring(true)
	defer w.history.Restoring(false)
	w.out.Say("ZooKeeper restarts with an empty disk; the brokers keep serving their partitions")
	w.cluster.zooKeeper.stop()
	w.forgetEphemeralZnodes()
	if err := w.cluster.zooKeeper.start(); err != nil {
		return err
	}
	if err := w.Progress(ctx); err != nil {
		return err
	}
	w.out.Say("kill -9 all brokers, because a restore is refused while one runs")
	var errs []error
	for _, b := range w.brokers {
		errs = append(errs, w.Kill(b.ID()))
	}
	return errors.Join(append(errs, w.showCommand(ctx, "restore --yes "+arguments))...)
}

// forgetEphemeralZnodes removes the role and the registrations from the history, which sees no transaction when a disk is lost.
func (w *World) forgetEphemeralZnodes() {
	lost := []simzk.Change{{Op: jute.OpDelete, Path: "/controller"}}
	for _, b := range w.brokers {
		lost = append(lost, simzk.Change{Op: jute.OpDelete, Path: fmt.Sprint("/brokers/ids/", b.ID())})
	}
	w.history.Apply(&simzk.Txn{Op: jute.OpMulti, Changes: lost})
}

package dev

// A scene is a chapter of the story that involves the whole cluster. The prompt has a command for each one.

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// scene returns the scene that a command of the prompt names, nil if there is none.
func (w *World) scene(command string) func(context.Context) error {
	return map[string]func(context.Context) error{
		"power failure": w.powerFailure, "restart all": w.restartAll, "wipe zookeeper": w.lostZooKeeper,
	}[command]
}

var errNoCommands = errors.New("this needs simulated brokers, and a demo in which the program's commands work")

// beginScene refuses a cluster in which something has failed already, because the scene's text would not be true there.
func (w *World) beginScene(ctx context.Context, title string) error {
	if !w.isSimulated() {
		return errors.New("this needs simulated brokers")
	}
	if i := slices.IndexFunc(w.brokers, func(b *broker) bool { return !b.healthy() }); i >= 0 {
		return fmt.Errorf("broker %d %s: restart or heal it first", w.brokers[i].ID(), w.brokers[i].stateText())
	}
	if len(w.Nodes()) < len(w.batons) {
		return errors.New("a Baton is not running: type start baton first")
	}
	w.out.Title("%s", title)
	if err := w.awaitFullISRs(ctx); err != nil {
		return err
	}
	return w.Progress(ctx)
}

// endScene waits until the cluster has recovered, and reads all records that were ever acknowledged.
func (w *World) endScene(ctx context.Context) error {
	if err := w.awaitFullISRs(ctx); err != nil || w.load == nil {
		return err
	}
	if err := w.Progress(ctx); err != nil {
		return err
	}
	w.elections.chapter()
	w.out.Say("all replicas are in sync, and a consumer reads each partition from its start")
	return errors.Join(w.readBack(ctx, true), w.Produce())
}

func (w *World) startKilledBrokers(ctx context.Context) error {
	for _, b := range w.brokers {
		if b.status() != killed {
			continue
		}
		if err := w.Restart(ctx, b.ID()); err != nil {
			return err
		}
	}
	return nil
}

// showCommand prints a command of the program, and runs it.
func (w *World) showCommand(ctx context.Context, arguments string) error {
	w.out.Say("baton %s", arguments)
	return w.runController(ctx, "baton "+arguments)
}

func (w *World) isSimulated() bool { return w.cluster.newBroker != nil }

// simulated returns a broker of a simulated cluster.
func (w *World) simulated(id int32) simulatedBroker { return w.brokers[id-1].Broker.(simulatedBroker) }

package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"baton/admin"
	"baton/explain"
	"baton/partition"
)

// This file is how the obeying operator reads a step. A command is entered as the verdict prints it.

// stepResult is what the operator has made of a step.
type stepResult int

const (
	passed stepResult = iota // it is impossible, its condition does not hold, or it only shows something
	waited
	acted
)

var errRefused = errors.New("the advised command has failed")

var (
	namedBrokers = regexp.MustCompile(`brokers? \d+(?:(?:, | and )\d+)*`)
	brokerNumber = regexp.MustCompile(`\d+`)
)

// follow does what the words of a step say. A step without a command fails the run until it has a case here.
func (o *obeyer) follow(ctx context.Context, a explain.Action) (stepResult, error) {
	begins := func(words ...string) bool {
		return slices.ContainsFunc(words, func(w string) bool { return strings.HasPrefix(a.Do, w) })
	}
	var named []*hardware
	for _, number := range brokerNumber.FindAllString(namedBrokers.FindString(a.Do), -1) {
		id, _ := strconv.ParseInt(number, 10, 32) // it has only digits
		named = append(named, o.hardware[int32(id)])
	}
	switch {
	case begins("Wait ", "Look again"):
		return waited, nil
	case begins("Start broker"):
		return o.startBrokers(ctx, named), nil
	case begins("Repair the disk"):
		return o.repairDisk(ctx, named), nil
	case begins("Add ", "Make room", "Lower the retention", "Bring back the old disks"): // there is no spare hardware, and all data is needed
		return passed, nil
	case begins("Start a second Baton", "Start Baton", "Check ", "See ", "Read ", "Find out "): // these repair no partition
		return passed, nil
	case strings.Contains(a.Do, "will not return") && slices.ContainsFunc(named, func(h *hardware) bool { return !h.destroyed() }):
		return passed, nil
	case strings.Contains(a.Do, "elete the topics"):
		return acted, o.deleteTopicOf(ctx, a)
	case a.Command == "":
		return passed, errors.New("the operator does not understand this step")
	}
	return acted, o.command(ctx, a)
}

// startBrokers starts the first one that is not destroyed.
func (o *obeyer) startBrokers(ctx context.Context, named []*hardware) stepResult {
	for _, h := range named {
		if !h.destroyed() {
			o.restart(ctx, h.machine)
			return waited
		}
	}
	return passed
}

// repairDisk repairs the first one that is not dead, and restarts its broker.
func (o *obeyer) repairDisk(ctx context.Context, named []*hardware) stepResult {
	i := slices.IndexFunc(named, func(h *hardware) bool { return !h.dirIsDead && !h.destroyed() })
	if i < 0 {
		return passed
	}
	h := named[i]
	if h.runs() {
		known, _ := h.b.Knowledge()
		for id := range o.created { // a directory also fails without an event, when it runs out of space
			if h.b.DirOf(id.Topic, id.Number) >= 0 && !slices.Contains(known.Logs, id) {
				h.failedLogs = append(h.failedLogs, id)
			}
		}
		o.history.ElectionsAreDue()
		_, _ = h.b.Stop(ctx) // it stops even if its controlled shutdown fails
		o.crash(h.machine, noLoss)
	}
	if !h.ended.Load() { // it is starting
		return waited
	}
	h.b.Disk().Repair()
	h.failedDir, h.failedLogs = -1, nil
	o.restart(ctx, h.machine)
	return acted
}

// deleteTopicOf deletes the topic of the partition that a step names.
func (o *obeyer) deleteTopicOf(ctx context.Context, a explain.Action) error {
	for _, p := range o.history.Partitions() {
		if !strings.HasSuffix(a.Command, " "+p.ID.String()) {
			continue
		}
		if left := o.survivors(p); !a.Loses || len(left) > 0 {
			return fmt.Errorf("%v has replicas on %v; the step announces a loss: %t", p.ID, left, a.Loses)
		}
		o.commands = append(o.commands, "kafka-topics --delete --topic "+p.ID.Topic)
		o.deleted[p.ID.Topic] = true
		o.delete(ctx, p.ID.Topic)
		return nil
	}
	return errors.New("the step names no partition")
}

// command enters the command of a step. The operator accepts a loss only if the step has warned of one.
func (o *obeyer) command(ctx context.Context, a explain.Action) error {
	line := a.Command
	if o.commands = append(o.commands, line); a.Loses {
		line += " --accept-data-loss"
		if err := o.readPlan(ctx, line); err != nil {
			return err
		}
		o.history.ElectionsAreDue()
	}
	if _, stderr, code := o.enter(ctx, line); code != 0 && code != admin.KindPartly.ExitCode() {
		return fmt.Errorf("%w: %s: %s", errRefused, line, stderr)
	}
	return nil
}

// readPlan notes the partitions of which `forget-broker` or `elect unclean` announces a loss.
func (o *obeyer) readPlan(ctx context.Context, line string) error {
	stdout, stderr, code := o.enter(ctx, line+" --dry-run -o json")
	if code != 0 {
		return fmt.Errorf("%w: %s --dry-run: %s", errRefused, line, stderr)
	}
	type entry struct {
		Topic     string
		Partition int32
		AtStake   []entry
	}
	if !strings.HasPrefix(stdout, "[") {
		stdout = "[" + stdout + "]"
	}
	var plans []entry
	if err := json.Unmarshal([]byte(stdout), &plans); err != nil {
		return fmt.Errorf("the plan of %s: %w", line, err)
	}
	for _, plan := range plans {
		for _, e := range append(plan.AtStake, plan) {
			o.allowLoss(partition.ID{Topic: e.Topic, Number: e.Partition})
		}
	}
	return nil
}

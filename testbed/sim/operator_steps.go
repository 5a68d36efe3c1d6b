package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/admin"
	"baton/analysis/explain"
	"baton/partition"
	"baton/testbed/judge"
)

// This file is how the obeying operator reads a step. A command is entered as the verdict prints it.

// stepResult is what the operator has made of a step.
type stepResult int

const (
	passed stepResult = iota // it is impossible, its condition does not hold, or it only shows something
	waited
	acted
)

var errRefused = judge.C.Errorf("the advised command has failed")

var (
	namedBrokers = regexp.MustCompile(`brokers? \d+(?:(?:, | and )\d+)*`)
	brokerNumber = regexp.MustCompile(`\d+`)
)

// follow does what the words of a step say. A step without a command fails the run until it has a case here.
func (o *obeyer) follow(ctx context.Context, a explain.Action) (stepResult, error) {
	do := strings.ToLower(strings.TrimPrefix(a.Do, refusedStop))
	begins := func(words ...string) bool {
		return slices.ContainsFunc(words, func(w string) bool { return strings.HasPrefix(do, w) })
	}
	named := o.namedIn(do)
	condition, _, isForLost := strings.Cut(do, "will not return")
	switch {
	case begins("wait ", "look again"):
		return waited, nil
	case begins("start zookeeper", "if no host can reach it, start zookeeper"):
		return o.mayStartZooKeeper(begins("if "))
	case begins("start broker", "make room") && strings.Contains(do, "start broker"):
		return o.startBrokers(ctx, named, begins("make room"))
	case begins("start baton", "if no host can reach it, start baton"):
		return o.startBatons(), nil
	case begins("check ", "repair the disks or the network"):
		return o.repairLinks(linksOf(o.hostsIn(a.Do, named)...)), nil
	case begins("repair the disk", "make room") && strings.HasSuffix(do, "restart kafka there"):
		return o.stopAnd(ctx, a, named[0], !named[0].dirIsDead, named[0].repairDisk)
	case begins("if the disk is lost, remove it from log.dirs"):
		return o.stopAnd(ctx, a, named[0], named[0].dirIsDead, func() { o.removeDisk(named[0]) })
	case begins("kill kafka"):
		return o.kill(ctx, a, named[0])
	case begins("add ", "make room", "lower the retention", "bring back the old disks"): // there is no spare hardware, and all data is needed
		return passed, nil
	case begins("start a second baton", "see ", "read ", "find out ", "if you cannot reach its host"): // these repair no partition
		return passed, nil
	case isForLost && slices.ContainsFunc(o.namedIn(condition), func(h *hardware) bool { return !h.destroyed() }):
		return passed, nil
	case strings.Contains(do, "start empty on other brokers"):
		return acted, o.startEmpty(ctx, a)
	case strings.Contains(do, "start empty on a new broker"), begins("continue with the logs of"), strings.Contains(do, "has the disks of"):
		return passed, nil // there is no spare hardware, and no disk has moved
	case strings.Contains(do, "cancel the reassignment of"):
		return acted, o.cancelReassignmentOf(ctx, a)
	case a.Command == "", begins("run this command on"):
		return passed, judge.C.Errorf("the operator does not understand this step, or cannot get to its host")
	case begins("end the drain"), strings.Contains(do, ", end the drain"):
		named[len(named)-1].drained = false
	}
	return acted, o.command(ctx, a)
}

// namedIn returns the brokers that a text names.
func (o *obeyer) namedIn(text string) (named []*hardware) {
	for _, number := range brokerNumber.FindAllString(strings.Join(namedBrokers.FindAllString(text, -1), " "), -1) {
		id, _ := strconv.ParseInt(number, 10, 32) // it has only digits
		named = append(named, o.hardware[int32(id)])
	}
	return named
}

func (o *obeyer) mayStartZooKeeper(conditional bool) (stepResult, error) {
	switch {
	case o.hasNoQuorum():
		return o.startZooKeeper(), nil
	case conditional || time.Since(o.outage.ended) < serversCached:
		return waited, nil
	}
	return passed, judge.C.Errorf("ZooKeeper runs")
}

func (o *obeyer) startBatons() stepResult {
	for _, b := range o.batons {
		if b.node == nil {
			o.restartBaton(b)
			return waited
		}
	}
	return passed
}

// startBrokers starts the first one that is not destroyed. If it runs, the verdict says that it cannot reach ZooKeeper.
func (o *obeyer) startBrokers(ctx context.Context, named []*hardware, makesRoom bool) (stepResult, error) {
	for _, h := range named {
		if h.destroyed() {
			continue
		}
		if h.overflow != 0 {
			if !makesRoom && h.measuredBy == o.used() {
				return passed, judge.C.Errorf("the disk of broker %d is full, and this Baton has measured that", h.b.ID())
			}
			h.overflow = 0 // otherwise the broker's log says so
			h.b.Disk().Occupy(0, h.other[0])
		}
		o.reappear(h)
		o.repairLinks(linksOf(h.host))
		o.restart(ctx, h.machine)
		return waited, nil
	}
	return passed, nil
}

// stopAnd stops a broker, changes its disks and starts it again, if that change is possible.
func (o *obeyer) stopAnd(ctx context.Context, a explain.Action, h *hardware, possible bool, change func()) (stepResult, error) {
	if !possible || h.destroyed() {
		return passed, nil
	}
	if h.runs() {
		if agrees, err := o.checkStop(ctx, a, h); !agrees {
			return waited, err
		}
		o.disagreements = 0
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
	if !h.has(false) { // it is starting
		return waited, nil
	}
	change()
	h.failedDir, h.failedLogs, h.dirIsDead = -1, nil, false
	o.reappear(h)
	o.restart(ctx, h.machine)
	return acted, nil
}

func (h *hardware) repairDisk() { h.b.Disk().Repair() }

func (o *obeyer) removeDisk(h *hardware) {
	o.logs.Lock()
	defer o.logs.Unlock()
	h.b.Disk().Remove(h.failedDir)
	h.other = slices.Delete(h.other, h.failedDir, h.failedDir+1)
	o.records.damaged.Store(true)
	for _, id := range h.failedLogs {
		p, _ := o.history.Partition(id)
		o.giveUpDestroyed(p, o.records.needed(id))
	}
}

// kill ends a broker that the verdict calls stalled.
func (o *obeyer) kill(ctx context.Context, a explain.Action, h *hardware) (stepResult, error) {
	if !h.runs() {
		return passed, nil
	}
	if agrees, err := o.checkStop(ctx, a, h); !agrees {
		return waited, err
	}
	if o.repairLinks(linksOf(h.host)) == passed { // it has been repaired a moment ago
		return waited, nil
	}
	o.killBroker(ctx, h)
	return waited, nil
}

// startEmpty requests the reassignments in the command of a step.
func (o *obeyer) startEmpty(ctx context.Context, a explain.Action) error {
	var file struct {
		Partitions []struct {
			Topic     string
			Partition int32
			Replicas  []int32
		}
	}
	if err := json.Unmarshal([]byte(strings.Split(a.Command, "'")[1]), &file); err != nil {
		return judge.C.Errorf("the command has no reassignment: %w", err)
	}
	o.commands = append(o.commands, "kafka-reassign-partitions --execute")
	err := o.startTool()
	for _, move := range file.Partitions {
		p, _ := o.history.Partition(partition.ID{Topic: move.Topic, Number: move.Partition})
		if left := o.survivors(p); !a.Loses || len(left) > 0 {
			return judge.A.Errorf("%v has replicas on %v; the step announces a loss: %t", p.ID, left, a.Loses)
		}
		o.shrunk[p.ID] = len(move.Replicas) < len(p.Replicas) && strings.Contains(a.Then, "fewer replicas")
		o.reassign(ctx, p, move.Replicas)
	}
	return err
}

// cancelReassignmentOf cancels the reassignment of the partition that a step names.
func (o *obeyer) cancelReassignmentOf(ctx context.Context, a explain.Action) error {
	for _, p := range o.history.Partitions() {
		if strings.HasSuffix(a.Command, " "+p.ID.String()) {
			o.commands = append(o.commands, "kafka-reassign-partitions --cancel "+p.ID.String())
			err := o.startTool()
			o.reassign(ctx, p, nil)
			return err
		}
	}
	return judge.C.Errorf("the step names no partition")
}

// startTool replaces the admin client, which may wait for hosts that have vanished. Kafka's tools start anew, from a broker that runs.
func (o *obeyer) startTool() error {
	var seeds []string
	for _, m := range o.brokers {
		if m.runs() {
			seeds = append(seeds, m.host+":9092")
		}
	}
	tool, err := kgo.NewClient(append(o.clientOptions(), kgo.SeedBrokers(seeds...))...)
	if err == nil {
		o.admin.Close()
		o.admin = tool
	}
	return err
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
		return judge.C.Errorf("the plan of %s: %w", line, err)
	}
	for _, plan := range plans {
		for _, e := range append(plan.AtStake, plan) {
			o.allowLoss(partition.ID{Topic: e.Topic, Number: e.Partition})
		}
	}
	return nil
}

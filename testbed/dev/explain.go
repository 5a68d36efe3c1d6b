package dev

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/internal/phrase"
	"baton/testbed/judge/zkhistory"
)

// Show lists brokers, Batons and partitions, and explains why a partition is offline. filter is a topic, or the start of a partition's
// name.
func (w *World) Show(filter string) string {
	var b strings.Builder
	role := w.history.Role()
	fmt.Fprintf(&b, "controller epoch %d", role.Epoch)
	for _, n := range w.batons {
		fmt.Fprintf(&b, "\n  Baton %d: %s", n.id, w.batonState(n, role))
	}
	registered := w.history.Brokers()
	for _, br := range w.brokers {
		r, ok := registered[br.ID()]
		reg := "not registered"
		if ok {
			reg = fmt.Sprintf("registered with epoch %d", r.Epoch)
		}
		fmt.Fprintf(&b, "\n  broker %d (%s) %s, %s", br.ID(), br.Addr(), br.stateText(), reg)
	}
	if found := w.partitionsWith(filter); len(found) > 0 {
		b.WriteString("\n" + w.partitionLines(found))
	}
	return b.String()
}

// partitionsWith returns the partitions whose names begin with a prefix.
func (w *World) partitionsWith(prefix string) []zkhistory.Partition {
	return slices.DeleteFunc(w.history.Partitions(), func(p zkhistory.Partition) bool { return !strings.HasPrefix(p.ID.String(), prefix) })
}

// maxLines limits a list of partitions.
const maxLines = 40

// partitionLines describes some partitions. If there are too many, the offline ones come first.
func (w *World) partitionLines(list []zkhistory.Partition) string {
	if len(list) <= maxLines {
		return "  " + strings.Join(phrase.Each(list, w.partitionText), "\n  ")
	}
	offline := slices.DeleteFunc(slices.Clone(list), w.hasLeader)
	shown := slices.Concat(offline, slices.DeleteFunc(slices.Clone(list), func(p zkhistory.Partition) bool { return !w.hasLeader(p) }))
	rest := "all with a leader"
	if len(offline) > maxLines {
		rest = fmt.Sprintf("%d of them offline", len(offline)-maxLines)
	}
	return fmt.Sprintf("%s\n  and %d more, %s", w.partitionLines(shown[:min(len(shown), maxLines)]), len(list)-maxLines, rest)
}

func (w *World) batonState(n *baton, role zkhistory.Role) string {
	switch {
	case !n.running() && role.Holder == n.id:
		return "killed; its session, which has /controller, has not expired yet"
	case !n.running():
		return "not running"
	case role.Holder == n.id:
		return "active"
	}
	if st, err := n.status(); err == nil && st.Instance.Why != "" {
		return "standby: " + st.Instance.Why
	}
	return "standby"
}

func (b *broker) stateText() string {
	text := "is running"
	if b.status() != running {
		text = fmt.Sprintf("was %s %d s ago", b.status(), int(time.Since(b.since).Seconds()))
	}
	if b.cutOff {
		text += ", cut off"
	}
	return text
}

func (w *World) partitionText(p zkhistory.Partition) string {
	s := p.State
	if w.hasLeader(p) {
		return fmt.Sprintf("%v: leader %d, ISR %v of %v, leader epoch %d", p.ID, s.Leader, s.ISR, p.Replicas, s.LeaderEpoch)
	}
	return fmt.Sprintf("%v: OFFLINE, ISR %v of %v, leader epoch %d\n      because %s", p.ID, s.ISR, p.Replicas, s.LeaderEpoch, w.Why(p))
}

// Why explains why a partition has no leader.
func (w *World) Why(p zkhistory.Partition) string {
	if !p.Known {
		return "it is new, and no replica is online"
	}
	registered := w.history.Brokers()
	if p.Led() {
		return fmt.Sprintf("leader %d is offline, and the controller has not elected another one yet (%s)",
			p.State.Leader, w.holder())
	}
	var offline, outside []string
	for _, id := range p.State.ISR {
		b, err := w.broker(id)
		if _, online := registered[id]; online {
			return fmt.Sprintf("the controller has not elected broker %d yet, which is in sync and registered (%s)", id, w.holder())
		}
		if err == nil {
			offline = append(offline, fmt.Sprintf("broker %d %s", id, b.stateText()))
		}
	}
	for _, id := range p.Replicas {
		if _, online := registered[id]; online && !slices.Contains(p.State.ISR, id) {
			outside = append(outside, fmt.Sprint(id))
		}
	}
	text := "only an in-sync replica can become leader, and " + strings.Join(offline, ", ")
	if len(outside) > 0 {
		text += fmt.Sprintf("; broker %s is online but not in sync, and may lack acknowledged records (unclean.leader.election.enable=false)",
			strings.Join(outside, ", "))
	}
	return text
}

// holder describes the active controller.
func (w *World) holder() string {
	if id := w.history.Role().Holder; id != zkhistory.NoLeader {
		return fmt.Sprintf("%s is the active controller", name(id))
	}
	return "no active controller"
}

// hasLeader reports whether a partition has a leader that is registered.
func (w *World) hasLeader(p zkhistory.Partition) bool {
	_, online := w.history.Brokers()[p.State.Leader]
	return p.Led() && online
}

// Unled lists the offline partitions, and those of them that could have a leader.
func (w *World) Unled() (all, wrong []zkhistory.Partition) {
	registered := w.history.Brokers()
	for _, p := range w.history.Partitions() {
		if _, online := registered[p.State.Leader]; p.Led() && online {
			continue
		}
		all = append(all, p)
		could := !p.Known
		for _, id := range p.State.ISR {
			_, online := registered[id]
			could = could || online
		}
		if could {
			wrong = append(wrong, p)
		}
	}
	return all, wrong
}

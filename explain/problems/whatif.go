package problems

import (
	"slices"

	"baton/internal/model/brokerstate"
	"baton/isr"
	"baton/snapshot"
	"baton/whatif"
)

// WhatIf returns the same as whatif.Fail, several times faster in a large cluster: it simulates only the partitions that can change.
func WhatIf(d *snapshot.Document, failed []int32, opts whatif.Options) (*whatif.Result, error) {
	some, rest := affected(d, failed, opts)
	r, err := whatif.Fail(some, failed, opts)
	if err != nil {
		return nil, err
	}
	r.Partitions = d.PartitionCount()
	r.Totals.StillOffline += rest.offline
	r.Totals.StillUnder += rest.under
	rest.addLeaders(r.Leaders)
	return r, nil
}

// CanStop returns the same as whatif.CanStopTogether, in the same way.
func CanStop(d *snapshot.Document, ids []int32, accept whatif.Accept) (*whatif.Verdict, error) {
	some, rest := affected(d, ids, whatif.Options{})
	v, err := whatif.CanStopTogether(some, ids, accept)
	if err != nil {
		return nil, err
	}
	rest.addLeaders(v.Leaders)
	return v, nil
}

// unaffected counts the partitions that are not simulated.
type unaffected struct {
	offline, under int
	leaders        map[int32]int
}

func (u *unaffected) addLeaders(list []whatif.Gain) {
	for i := range list {
		list[i].Before += u.leaders[list[i].Broker]
		list[i].After += u.leaders[list[i].Broker]
	}
}

// affected returns the document with only the partitions that can change when brokers stop.
func affected(d *snapshot.Document, ids []int32, opts whatif.Options) (*snapshot.Document, *unaffected) {
	online := map[int32]bool{}
	for _, b := range d.Brokers {
		online[b.ID] = b.State().May(brokerstate.Work)
	}
	out, rest := *d, &unaffected{leaders: map[int32]int{}}
	out.Topics = make([]snapshot.Topic, len(d.Topics))
	for i := range d.Topics {
		t := &d.Topics[i]
		out.Topics[i] = *t
		if t.Deleting || t.Marked || t.Held != "" {
			continue
		}
		out.Topics[i].Partitions = nil
		for j := range t.Partitions {
			p := &t.Partitions[j]
			if !settled(t, p, online, opts) || slices.ContainsFunc(ids, func(id int32) bool { return slices.Contains(p.Replicas, id) || slices.Contains(p.ISR, id) }) {
				out.Topics[i].Partitions = append(out.Topics[i].Partitions, *p)
				continue
			}
			if p.Leader == isr.NoLeader {
				rest.offline++
			} else {
				rest.leaders[p.Leader]++
			}
			if len(p.ISR) < d.NeededISR(t, p) {
				rest.under++
			}
		}
	}
	return &out, rest
}

// settled reports whether the controller has nothing to decide about a partition: its in-sync replicas are all online, or it waits for them.
func settled(t *snapshot.Topic, p *snapshot.Partition, online map[int32]bool, opts whatif.Options) bool {
	if p.New || p.Unreadable != "" || p.LostRecords || p.Rescue != nil || len(p.Adding)+len(p.Removing)+len(p.FailedDirs)+len(p.Lapsed) > 0 {
		return false
	}
	if p.Leader == isr.NoLeader {
		return !opts.Unclean && !t.Unclean.Value && t.Recovery == nil && !slices.ContainsFunc(p.ISR, func(id int32) bool { _, registered := online[id]; return registered })
	}
	return !slices.ContainsFunc(p.ISR, func(id int32) bool { return !online[id] })
}

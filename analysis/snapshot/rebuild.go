package snapshot

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// BrokerImage returns an image with the states of the brokers, and without topics.
func (d *Document) BrokerImage() *cluster.Image {
	im := cluster.NewImage(d.Batons)
	for _, b := range d.Brokers {
		im.PutBroker(cluster.Broker{ID: b.ID, Epoch: epoch.Broker(b.Epoch)}) // decisions do not depend on addresses
		if b.Leaving {
			im.SetShuttingDown(b.ID)
		}
		im.SetSuspected(b.ID, b.Suspected)
		im.Mark(b.ID, d.BrokerState(b.ID), true)
	}
	im.SetUnreadableBrokers(d.Unreadable)
	for _, id := range d.Drained {
		im.SetDrained(id, true)
	}
	return im
}

// Memory is the inverse of Make: a machine that resumes from it makes the same decisions as the one that the document was made from.
func (d *Document) Memory() planner.Memory {
	im := d.BrokerImage()
	for _, id := range d.Forgotten {
		im.SetForgotten(id, true)
	}
	mem := planner.Memory{
		ID: d.Controller.ID, Fence: epoch.Fence{Epoch: epoch.Controller(d.Controller.Epoch)}, Image: im,
		Settings: api.Settings{UncleanElection: d.Static.Unclean, MinISR: d.Static.MinISR, DeleteTopics: d.Static.DeleteTopics,
			UncleanFixed: d.Static.UncleanFixed, MinISRFixed: d.Static.MinISRFixed, OwnMinISR: d.Static.OwnMinISR,
			LeaderRecovery: d.Static.LeaderRecovery, Recovery: d.Static.policy()},
		UncleanDynamic: d.Defaults.Unclean, DefaultsBad: d.Defaults.Unreadable,
	}
	for i := range d.Topics {
		mem.Topics = append(mem.Topics, d.Topics[i].memory(im.RegistrationCount()))
	}
	return mem
}

func (t *Topic) memory(registrationCount int64) planner.TopicMemory {
	out := planner.TopicMemory{Topic: cluster.Topic{Name: t.Name, Version: t.ZnodeVersion, Held: t.Held, Deleting: t.Deleting,
		Partitions: make([]cluster.Partition, 0, len(t.Partitions))}, Marked: t.Marked, Bad: t.Unreadable}
	if id, err := base64.RawURLEncoding.DecodeString(t.ID); err == nil {
		copy(out.ID[:], id)
	}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		one := cluster.Partition{Number: p.Number, Known: !p.New, Decided: registrationCount, State: p.state(),
			Assignment: p.assignment()}
		one.SetRestartedMembers(p.Lapsed)
		one.SetStateError(p.Unreadable)
		one.SetGaps(p.Gaps)
		one.SetUnfinishedCopies(p.UnfinishedCopies)
		one.SetNeverInSync(p.NeverInSync)
		one.SetFailedDirBrokers(p.FailedDirs)
		out.Partitions = append(out.Partitions, one)
		if p.Rescue != nil {
			out.Rescues = append(out.Rescues, api.RescueMemory{Number: p.Number, Comparing: p.Rescue.Comparing})
		}
		if p.Forecast != nil {
			out.Forecasts = append(out.Forecasts, api.Forecast{Number: p.Number, Unclean: (*api.Prospect)(p.Forecast.Unclean)})
		}
	}
	return out
}

func (p *Partition) state() partition.State {
	if p.New {
		return partition.State{}
	}
	s := partition.State{ControllerEpoch: epoch.Controller(p.ControllerEpoch), LeaderAndISR: isr.LeaderAndISR{
		Leader: p.Leader, LeaderEpoch: epoch.Leader(p.LeaderEpoch), ISR: p.ISR, PartitionEpoch: epoch.Partition(p.PartitionEpoch)}}
	if p.Recovering {
		s.Recovery = isr.Recovering
	}
	s.LostRecords = p.LostRecords
	return s
}

// ConfigRead is the result when a machine reads the topic's configuration.
func (t *Topic) ConfigRead() api.TopicConfigRead {
	out := api.TopicConfigRead{Topic: t.Name}
	if t.MinISR.From == FromTopic || t.MinISR.From == FromBrokers {
		out.MinISR = &t.MinISR.Value
	}
	switch t.Unclean.From {
	case FromTopic:
		out.Unclean = &t.Unclean.Value
	case FromBrokers:
		if t.Recovery == nil { // a value of the topic would take precedence over that strategy
			out.Unclean = &t.Unclean.Value
		}
	case Unknown:
		if t.Recovery == nil || t.Recovery.From != FromStatic { // otherwise the topic's configuration is known to have no such setting
			out.Bad = t.Unclean.Unreadable
		}
	}
	return out
}

// valid returns an error for the first inconsistency that no controller could have written.
func (d *Document) valid() error {
	switch {
	case d.Format != Format:
		return fmt.Errorf("not a snapshot: format is %q, expected %q", d.Format, Format)
	case d.Version != Version:
		return fmt.Errorf("unsupported version %d: expected %d", d.Version, Version)
	}
	for i := 1; i < len(d.Brokers); i++ {
		if d.Brokers[i-1].ID >= d.Brokers[i].ID {
			return fmt.Errorf("brokers: duplicate or unsorted id %d after %d", d.Brokers[i].ID, d.Brokers[i-1].ID)
		}
	}
	for i := range d.Brokers {
		if err := d.Brokers[i].validLoad(); err != nil {
			return fmt.Errorf("broker %d: %w", d.Brokers[i].ID, err)
		}
	}
	for i := range d.Topics {
		t := &d.Topics[i]
		if i > 0 && d.Topics[i-1].Name >= t.Name {
			return fmt.Errorf("topics: duplicate or unsorted name %q after %q", t.Name, d.Topics[i-1].Name)
		}
		for j := range t.Partitions {
			p := &t.Partitions[j]
			if p.Number < 0 || j > 0 && t.Partitions[j-1].Number >= p.Number {
				return fmt.Errorf("topic %q: duplicate or unsorted partition %d", t.Name, p.Number)
			}
			if err := cmp.Or(p.valid(), p.validLoad()); err != nil {
				return fmt.Errorf("%s-%d: %w", t.Name, p.Number, err)
			}
		}
	}
	return nil
}

func (p *Partition) valid() error {
	switch {
	case !isr.Set(p.Replicas).Distinct():
		return fmt.Errorf("replicas %v: duplicate broker id", p.Replicas)
	case p.New || p.Unreadable != "":
		return nil
	case len(p.ISR) == 0:
		return fmt.Errorf("isr is empty")
	case !isr.Set(p.ISR).Distinct():
		return fmt.Errorf("isr %v: duplicate broker id", p.ISR)
	case p.Leader != isr.NoLeader && !slices.Contains(p.ISR, p.Leader):
		return fmt.Errorf("leader %d is not in the isr %v", p.Leader, p.ISR)
	}
	return nil
}

package balance

import (
	"cmp"
	"fmt"
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/cluster/job"
	"baton/internal/units"
)

// This file tells the verdict what `repair` could do. It asks for the command's own proposal, so that the two cannot disagree.

// Way is how `repair` can move replicas away from a broker. A higher one is better.
type Way int

// The ways.
const (
	NoWay             Way = iota
	WithLessEvenRacks     // with --accept-racks; only for lost replicas
	WithWithheld          // when Remedy.Withheld may get replicas again
	Directly
)

// BrokerWay is a way for the replicas of one broker.
type BrokerWay struct {
	Broker int32
	Way    Way
}

// Ways has the ways of some brokers.
type Ways []BrokerWay

// Of returns the best way for a broker.
func (w Ways) Of(broker int32) (best Way) {
	for _, x := range w {
		if x.Broker == broker {
			best = max(best, x.Way)
		}
	}
	return best
}

func (w Ways) with(broker int32, way Way) Ways {
	if way <= w.Of(broker) {
		return w
	}
	return append(w, BrokerWay{broker, way})
}

// Remedy is what `repair` could do beyond the steps of an open job, and `balance` for the racks.
type Remedy struct {
	// Lost has the way for the offline replicas of each broker, and Full for its disks that are nearly full.
	Lost, Full Ways
	Withheld   int32  // a drained or emptied broker that would get replicas, or give some from a full disk
	Missing    string // why `repair` leaves out a lost replica
	Refusal    string // why it makes no proposal now
	Reassigned string // a partition that it leaves out, because its reassignment waits for an offline replica
	RateInMB   int64  // the rate that a busy partition needs; 0: the default is enough
	Racks      RackRemedy
}

// awaitsOfflineReplica is why `repair` leaves out a partition whose reassignment belongs to no job and cannot end.
const awaitsOfflineReplica = "a reassignment waits for an offline replica"

// RemedyOf returns the remedy for a snapshot of all topics.
func RemedyOf(d *snapshot.Document) *Remedy {
	r := &Remedy{Racks: RackRemedyOf(d)}
	o := Options{Repair: true, Preview: true, brief: true}
	p, err := Propose(d, o)
	if err == nil {
		for _, s := range p.Skipped {
			r.RateInMB = max(r.RateInMB, s.rateInMB)
		}
	}
	if r.RateInMB > 0 {
		o.Rate = r.RateInMB * units.MB
		p, err = Propose(d, o)
	}
	if err != nil {
		r.Refusal = Brief(err)
	} else {
		r.add(d, p, Directly)
		if i := slices.IndexFunc(p.Skipped, func(s Skipped) bool { return s.lacksReceiver }); i >= 0 {
			r.Missing = p.Skipped[i].Why // the verdict advises a new broker, which would not help the other partitions
		}
		for _, s := range p.Skipped {
			if d.Topic(s.Topic).Partition(s.Partition).Leader >= 0 {
				r.Missing = cmp.Or(r.Missing, s.Why)
				if s.Why == awaitsOfflineReplica && r.Reassigned == "" {
					r.Reassigned = fmt.Sprintf("%s-%d", s.Topic, s.Partition)
				}
			}
		}
	}
	if d.OpenJob() != nil || err == nil && len(p.Steps) > 0 { // the rest depends on their outcome
		return r
	}
	released := *d
	released.Drained = slices.DeleteFunc(slices.Clone(d.Drained), func(id int32) bool { return d.Broker(id) != nil })
	released.Job = nil
	withholds := len(released.Drained) < len(d.Drained) || d.Job != nil && len(d.Job.Leaving) > 0
	for _, o.AcceptRacks = range []bool{false, true} {
		if o.AcceptRacks && len(r.Lost) == 0 { // the flag would also apply to the replicas that a withheld broker can take
			r.try(d, d, o, WithLessEvenRacks)
		}
		if withholds && len(r.Lost) == 0 {
			r.try(d, &released, o, WithWithheld)
		}
	}
	return r
}

// JobReplaces reports whether the job has yet to replace a replica, and the receivers of that step can get their copies.
func JobReplaces(d *snapshot.Document, p *snapshot.Partition, broker int32) bool {
	return d.OpenJob() != nil && p.Step.Removes(broker) && !slices.ContainsFunc(p.Step.After, func(id int32) bool {
		needs := brokerstate.GetCopies
		if p.Step.Runs() {
			needs = brokerstate.Work
		}
		return p.Step.Adds(id) && (slices.Contains(p.FailedDirs, id) || !d.BrokerState(id).May(needs))
	})
}

// avoidsHoldUp reports whether s does without the receiver that holds up the open step of its partition.
func (s *Step) avoidsHoldUp(open *snapshot.PartitionStep) bool {
	return open.HeldUp != nil && holdsUp(open, open.HeldUp.Receiver) && open.Adds(open.HeldUp.Receiver) &&
		!slices.Contains(s.After, open.HeldUp.Receiver)
}

// try adds the proposal for a variant of the snapshot d, if there is one.
func (r *Remedy) try(d, variant *snapshot.Document, o Options, way Way) {
	p, err := Propose(variant, o)
	if err != nil {
		return
	}
	if o.AcceptRacks { // a full disk is not worth a rack
		p.Steps = slices.DeleteFunc(p.Steps, func(s Step) bool { return len(d.Topic(s.Topic).Partition(s.Partition).Offline) == 0 })
	}
	r.add(d, p, way)
}

func (r *Remedy) add(d *snapshot.Document, proposal *Proposal, way Way) {
	for _, s := range proposal.Steps {
		p := d.Topic(s.Topic).Partition(s.Partition)
		if s.Kind() == job.MovesLog {
			r.Full = r.Full.with(s.Move.Broker, way)
		}
		for _, id := range s.Before {
			switch {
			case slices.Contains(s.After, id) || JobReplaces(d, p, id) && !s.avoidsHoldUp(p.Step):
			case slices.Contains(p.Offline, id):
				r.Lost = r.Lost.with(id, way)
			default:
				r.Full = r.Full.with(id, way)
			}
		}
		for _, id := range slices.Concat(s.Before, s.After) {
			changes := slices.Contains(s.Before, id) != slices.Contains(s.After, id) || s.Kind() == job.MovesLog && s.Move.Broker == id
			if changes && !slices.Contains(p.Offline, id) && !d.BrokerState(id).May(brokerstate.Fill|brokerstate.Keep) {
				r.Withheld = id
			}
		}
	}
}

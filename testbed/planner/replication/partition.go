package replication

import (
	"cmp"
	"fmt"
	"slices"
)

// Bound limits the histories.
type Bound struct {
	Replicas, Records, Epochs int8
	MinISR                    int8
	Faults                    int8 // logs that lose records, in the last outage and in earlier ones
	Retention                 bool // brokers delete their oldest committed records
}

// Sample is a high watermark that a controller has read from a leader, and that leader's epoch.
type Sample struct {
	Taken      bool
	End, Epoch int8
}

// partition is the state of a partition that has a leader.
type partition struct {
	replicas   [MaxReplicas]Replica
	leader     int8
	epoch      int8
	epochStart int8 // the end of the leader's log at its election
	sample     Sample
	committed  Log
	faults     int8
}

// event is what leads from one state to the next.
type event struct {
	what    string // a format for the broker and the number
	replica int8
	number  int8
}

// next yields everything that can happen. A replica that is slow or offline just does nothing.
func (p partition) next(b Bound, yield func(partition, event)) {
	leader := p.replicas[p.leader]
	if q := p; leader.End < b.Records {
		q.replicas[p.leader].Log = leader.appended(p.epoch)
		yield(q, event{"%d appends offset %d", p.leader, leader.End})
	}
	if q, high := p, p.replicated(b); high > leader.HighWatermark {
		if q.replicas[p.leader].HighWatermark = high; high > p.committed.End {
			q.committed = leader.upTo(high)
		}
		yield(q, event{"%d commits up to %d", p.leader, high})
	}
	if q := p; leader.HighWatermark >= p.epochStart { // before that, the leader answers OFFSET_NOT_AVAILABLE
		q.sample = Sample{true, leader.HighWatermark, p.epoch}
		yield(q, event{"the controller reads from %d the high watermark %d", p.leader, leader.HighWatermark})
	}
	for r := range b.Replicas {
		if r != p.leader {
			p.fetch(r, yield)
			p.changeISR(r, yield)
		}
		if p.epoch+1 < b.Epochs {
			p.elect(b, r, yield)
		}
	}
}

// replicated returns up to where the leader can commit. It knows nothing of a follower's log until that has been truncated.
func (p partition) replicated(b Bound) int8 {
	leader, inSync := p.replicas[p.leader], int8(0)
	high := leader.End
	for _, r := range p.replicas[:b.Replicas] {
		if !r.InSync {
			continue
		}
		if r.sharedWith(leader.Log) < r.End {
			return 0
		}
		high, inSync = min(high, r.End), inSync+1
	}
	if inSync < b.MinISR {
		return 0
	}
	return high
}

// fetch lets a follower truncate its log if it has diverged. Otherwise it gets the high watermark, and one record if there is one.
func (p partition) fetch(r int8, yield func(partition, event)) {
	follower, leader := &p.replicas[r], p.replicas[p.leader]
	if shared := follower.sharedWith(leader.Log); shared < follower.End {
		*follower = follower.truncated(shared)
		yield(p, event{"%d truncates its log to %d", r, shared})
		return
	}
	follower.Log = leader.upTo(min(follower.End+1, leader.End))
	follower.HighWatermark = min(leader.HighWatermark, follower.End)
	yield(p, event{"%d fetches up to %d", r, follower.End})
}

// changeISR lets a follower leave the ISR at any time. It joins when it has reached the high watermark and the start of the leader's epoch.
func (p partition) changeISR(r int8, yield func(partition, event)) {
	follower, leader := &p.replicas[r], p.replicas[p.leader]
	switch {
	case follower.InSync:
		follower.InSync = false
		yield(p, event{"%d leaves the ISR at %d", r, follower.End})
	case follower.sharedWith(leader.Log) == follower.End && follower.End >= max(leader.HighWatermark, p.epochStart):
		follower.InSync = true
		yield(p, event{"%d joins the ISR at %d", r, follower.End})
	}
}

// elect yields the clean election of a replica, and its elections after an earlier outage that has cost it no committed record.
func (p partition) elect(b Bound, r int8, yield func(partition, event)) {
	elected := p.replicas[r]
	if !elected.InSync {
		return
	}
	p.leader, p.epoch, p.epochStart = r, p.epoch+1, elected.End
	yield(p, event{"%d is elected in epoch %d", r, p.epoch})
	if p.faults++; p.faults > b.Faults {
		return
	}
	for i := range p.replicas {
		p.replicas[i].InSync = i == int(r)
	}
	for end := p.committed.End; end < elected.End; end++ {
		p.replicas[r], p.epochStart = elected.truncated(end), end
		yield(p, event{"%d restarts with a log that ends at %d, and is elected", r, end})
	}
}

// canonical puts the leader first and sorts the followers, because the numbers of the brokers make no difference.
func (p partition) canonical(b Bound) partition {
	p.replicas[0], p.replicas[p.leader], p.leader = p.replicas[p.leader], p.replicas[0], 0
	slices.SortFunc(p.replicas[1:b.Replicas], func(x, y Replica) int { return cmp.Compare(x.number(), y.number()) })
	return p
}

// past is a state with the shortest way to it.
type past struct {
	partition
	before *past
	event  event
}

func (h *past) String() string {
	if h.before == nil {
		return "1 leads in epoch 0"
	}
	return h.before.String() + "; " + fmt.Sprintf(h.event.what, h.event.replica+1, h.event.number)
}

// pasts returns each state that a partition can reach, those with the shortest way first.
func pasts(b Bound) []*past {
	all := []*past{{}}
	for r := range b.Replicas {
		all[0].replicas[r].InSync = true
	}
	seen := map[partition]bool{all[0].partition: true}
	for i := 0; i < len(all); i++ {
		all[i].next(b, func(p partition, e event) {
			if same := p.canonical(b); !seen[same] {
				seen[same], all = true, append(all, &past{p, all[i], e})
			}
		})
	}
	return all
}

package balance

import (
	"slices"
	"time"

	"baton/cluster/job"
)

// Proposal is a list of steps, with what they improve and what they cost.
type Proposal struct {
	Brokers []Broker `json:"brokers"`

	Copies        int   `json:"copies"`        // new replicas
	Removals      int   `json:"removals"`      // replicas that are deleted
	Bytes         int64 `json:"bytes"`         // of all copies
	LeaderChanges int   `json:"leaderChanges"` // partitions with another preferred leader
	RackRepairs   int   `json:"rackRepairs"`   // partitions that are more even over their racks afterwards
	Rate          int64 `json:"rate"`          // bytes a second for each receiver, or of the kept throttle that takes longest
	Seconds       int64 `json:"seconds"`       // how long the busiest receiver copies at that rate

	DiskMoves int `json:"diskMoves,omitempty"` // replicas that move between the disks of their broker; they count in `bytes`

	OutsideNow      int   `json:"outsideNow"`  // loads that are outside of their band
	OutsideThen     int   `json:"outsideThen"` // and after the steps
	ObservedSeconds int64 `json:"observedSeconds"`

	// StepsAtOnce is how many of the first steps have room at the same time. The others need the room that earlier ones free.
	StepsAtOnce int `json:"stepsAtOnce"`

	Unsolved []Unsolved `json:"unsolved"`
	Notes    []string   `json:"notes"`
	// Skipped has the partitions that repair, empty-broker or replication-factor should change, and cannot.
	Skipped []Skipped `json:"skipped"`
	Steps   []Step    `json:"steps"` // in an order in which no disk grows beyond 85 %
}

// Broker has the loads of a broker.
type Broker struct {
	ID            int32  `json:"id"`
	Rack          string `json:"rack,omitempty"`
	State         string `json:"state,omitempty"` // "is new", "is emptied", or why it takes no part
	CapacityBytes int64  `json:"capacityBytes,omitempty"`
	Now           Loads  `json:"now"`
	Then          Loads  `json:"then"`
}

// Loads are the five loads of a broker. Leaders are preferred leaders.
type Loads struct {
	Bytes         int64 `json:"bytes"`               // of its replicas
	UsedBytes     int64 `json:"usedBytes,omitempty"` // of its capacity, with other files
	BytesIn       int64 `json:"bytesIn"`
	Replicas      int64 `json:"replicas"`
	LeaderBytesIn int64 `json:"leaderBytesIn"`
	Leaders       int64 `json:"leaders"`
	// FullestPercent is how full its fullest disk is. It is absent if the capacity is unknown.
	FullestPercent int64 `json:"fullestPercent,omitempty"`
	outside        int
}

// Step is the reassignment of one partition, or the move of one replica between disks.
type Step struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Before    []int32 `json:"before"`
	After     []int32 `json:"after"`
	Bytes     int64   `json:"bytes"` // that are copied
	// LogDirs has a directory or "any" for each replica in After. It is absent if all brokers may choose the directory.
	LogDirs []string `json:"logDirs,omitempty"`
	// Move is set for a move between disks. It follows the reassignment of its partition, if there is one.
	Move *job.DiskMove `json:"move,omitempty"`
	// StopsWrites: the partition rejects writes with acks=all while it is copied, which the options accept.
	StopsWrites bool `json:"stopsWrites,omitempty"`

	named []string // the part of LogDirs that the operator has chosen
}

// Kind returns the kind of the step.
func (s *Step) Kind() job.Kind { return job.KindOf(s.Move) }

// Skipped is a partition that stays as it is.
type Skipped struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Why       string `json:"why"`
	Remedy    string `json:"remedy,omitempty"` // the command that covers it, in sentences

	rateInMB      int64 // the rate to advise, if its traffic is the reason
	lacksReceiver bool  // `repair` finds no broker or disk for its lost replica
}

// loads returns the current loads of all brokers.
func (m *model) loads() []Loads {
	out := make([]Loads, len(m.brokers))
	for i := range m.brokers {
		b := &m.brokers[i]
		out[i] = Loads{Bytes: b.load[diskLoad], BytesIn: b.load[inLoad], Replicas: b.load[replicaLoad] / piece,
			LeaderBytesIn: b.load[leaderInLoad], Leaders: b.load[leaderLoad] / piece}
		for _, d := range b.disks {
			if d.Total > 0 {
				out[i].UsedBytes += max(d.Used, 0)
				out[i].FullestPercent = max(out[i].FullestPercent, d.Percent())
			}
		}
		for _, l := range allLoads {
			out[i].outside += int(oneIf(b.distance(l) > 0))
		}
	}
	return out
}

// proposal describes the model. The steps that only change a leader follow those in order.
func (m *model) proposal(now []Loads, order []*part) *Proposal {
	out := &Proposal{ObservedSeconds: int64(m.observed() / time.Second), Steps: []Step{}, Skipped: []Skipped{},
		Unsolved: m.unsolved(), Notes: append(m.repairNotes(len(order)+len(m.diskMoves) > 0), m.notes()...)}
	for i, then := range m.loads() {
		if b := &m.brokers[i]; b.info != nil || now[i].Replicas > 0 {
			out.Brokers = append(out.Brokers, Broker{ID: b.id, Rack: b.rackName, State: b.state(now[i]), CapacityBytes: b.capacity,
				Now: now[i], Then: then})
			out.OutsideNow, out.OutsideThen = out.OutsideNow+now[i].outside, out.OutsideThen+then.outside
		}
	}
	for i := range m.parts {
		switch p := &m.parts[i]; {
		case p.leader != 0 && !p.reassigned():
			order = append(order, p)
		case !m.options.evensOut() && m.needsChange(p):
			out.Skipped = append(out.Skipped, m.skipped(p))
		}
	}
	atOnce, needsDir, room := m.roomAtOnce(order)
	out.StepsAtOnce = atOnce
	for _, p := range order {
		s := m.step(p, needsDir)
		out.Steps, out.Bytes, out.Copies = append(out.Steps, s), out.Bytes+s.Bytes, out.Copies+p.copies()-p.spares()
		out.Removals += len(p.before) + p.copies() - len(p.now)
		out.LeaderChanges += int(oneIf(s.After[0] != s.Before[0]))
		out.RackRepairs += int(oneIf(p.repaired && p.reassigned()))
	}
	out.Seconds, out.Rate = m.copyTime(order)
	out.Notes = append(append(out.Notes, m.leftoverNotes(order)...), m.throttleNotes(order)...)
	m.addDiskMoves(out, room)
	return out
}

func (b *broker) state(now Loads) string {
	switch {
	case b.role == leaver:
		return "is emptied"
	case b.role == bystander && b.excluded == "":
		return "is not in --brokers"
	case b.role == member && now.Replicas == 0:
		return "is new"
	}
	return b.excluded
}

// step returns the step of a partition. needsDir says which brokers have to be given the directory.
func (m *model) step(p *part, needsDir []bool) Step {
	s := Step{Topic: p.topic.Name, Partition: p.info.Number, Before: p.info.Replicas, Bytes: p.bytes(), StopsWrites: m.stopsWrites(p)}
	if p.named != nil {
		s.named, s.LogDirs = *p.named, slices.Clone(*p.named)
	}
	replicas := slices.Concat(p.now[p.leader:p.leader+1], p.now[:p.leader], p.now[p.leader+1:])
	for i, r := range replicas {
		b := &m.brokers[r.broker]
		s.After = append(s.After, b.id)
		if r.copied && !r.spare && needsDir[r.broker] && !p.hasNamedDir(i) && b.continuedDir(p) < 0 {
			if s.LogDirs == nil {
				s.LogDirs = slices.Repeat([]string{anyDir}, len(replicas))
			}
			s.LogDirs[i] = b.disks[r.disk].path
		}
	}
	return s
}

// roomAtOnce returns how many of the first steps have room before any replica is deleted. It also returns for each broker whether it must
// be given the directories: a broker chooses the one with the fewest logs, and one of its disks has no room for all its copies, or
// moves between its disks count on them. room is what each disk has left after these steps.
func (m *model) roomAtOnce(order []*part) (steps int, needsDir []bool, room [][]int64) {
	room, received := make([][]int64, len(m.brokers)), make([]int64, len(m.brokers))
	for i := range m.brokers {
		for _, d := range m.brokers[i].disks {
			room[i] = append(room[i], d.Room())
		}
	}
	for _, p := range order { // back to the room before the first step
		for _, r := range p.now {
			room[r.broker][r.disk] += r.size
			received[r.broker] += oneIf(r.copied) * r.size
		}
		for _, r := range p.before {
			room[r.broker][r.disk] -= r.size
		}
	}
	needsDir = make([]bool, len(m.brokers))
	for _, c := range m.diskMoves {
		b := c.broker
		room[b.index][b.diskWith(c.from)] -= c.size
		room[b.index][b.diskWith(c.to)] += c.size
		needsDir[b.index] = true
	}
	for i := range m.brokers {
		for j, d := range m.brokers[i].disks {
			needsDir[i] = needsDir[i] || len(room[i]) > 1 && d.Reported && room[i][j] < received[i]
		}
	}
	for i, p := range order {
		for _, r := range p.now {
			if room[r.broker][r.disk] -= oneIf(r.copied) * r.size; r.copied && room[r.broker][r.disk] < 0 {
				return i, needsDir, room
			}
		}
	}
	return len(order), needsDir, room
}

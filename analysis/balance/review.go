package balance

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/phrase"
)

// This file applies the rules of a proposal to steps that were chosen elsewhere: in a file, for `job undo`, or from an earlier snapshot.

// anyDir is Kafka's word for a log directory that is not chosen.
const anyDir = "any"

// Target is the replicas that a partition should have.
type Target struct {
	Topic     string
	Partition int32
	Replicas  []int32
	LogDirs   []string // a directory or "any" for each replica; nil: all are "any"
}

func (t *Target) name() string { return fmt.Sprintf("%s-%d", t.Topic, t.Partition) }

// Review makes a proposal of targets, or returns an *Error. A partition that has its target already is no step. The urgent steps come
// first, and the others keep their order as far as there is room. where returns the origin of a target for an error, and may be nil.
func Review(d *snapshot.Document, targets []Target, o Options, where func(i int) string) (*Proposal, error) {
	o.Rate, o.reviews = cmp.Or(o.Rate, DefaultRate), true
	m := &model{doc: d, options: &o, searched: replicaLoads}
	if err := m.addCluster(); err != nil {
		return nil, err
	}
	steps, skipped, err := m.stepsTo(targets, where)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(m.prepare(), m.giveMoves(o.diskMoves)); err != nil {
		return nil, err
	}
	before := m.loads()
	order, err := m.orderGiven(steps)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(m.checkRacks(order), m.checkCopies(order), m.orderMoves()); err != nil {
		return nil, err
	}
	m.countLeaders()
	p := m.proposal(before, order)
	p.Skipped = skipped
	return p, nil
}

// stepsTo returns the steps of the targets that change something. Only their receivers remain in m.receivers.
func (m *model) stepsTo(targets []Target, where func(i int) string) (steps []step, skipped []Skipped, _ error) {
	skipped, m.receivers = []Skipped{}, nil
	seen := make([]bool, len(m.parts))
	for i := range targets {
		t := &targets[i]
		var s *step
		at, err := m.find(t)
		switch {
		case err != nil:
		case seen[at]:
			err = misuse("%s is listed twice: keep one of its entries", t.name())
		case m.parts[at].stays != notSelected:
			s, err = m.stepTo(&m.parts[at], t)
		}
		if err != nil {
			return nil, nil, locate(err, where, i)
		}
		switch seen[at] = true; {
		case s == nil:
		case s.stays == free || s.stays == noSize && !slices.ContainsFunc(s.after, isCopied):
			steps = append(steps, *s)
			m.addReceivers(s)
		default:
			skipped = append(skipped, m.skipped(s.part))
		}
	}
	return steps, skipped, nil
}

func isCopied(r replica) bool { return r.copied }

// locate begins the text of an error with the origin of target i.
func locate(err error, where func(i int) string, i int) error {
	if e, ok := errors.AsType[*Error](err); ok && where != nil {
		return &Error{Usage: e.Usage, Text: where(i) + ": " + e.Text}
	}
	return err
}

func (m *model) addReceivers(s *step) {
	for _, r := range s.after {
		if b := &m.brokers[r.broker]; r.copied && !slices.Contains(m.receivers, b) {
			m.receivers = append(m.receivers, b)
		}
	}
}

// find returns the index of a target's partition in m.parts.
func (m *model) find(t *Target) (int, error) {
	topic := m.doc.Topic(t.Topic)
	if topic == nil {
		return 0, misuse("unknown topic %q: name a topic that `kafka-topics --list` shows", t.Topic)
	}
	if i, found := slices.BinarySearchFunc(m.parts, t, func(p part, t *Target) int {
		return cmp.Or(cmp.Compare(p.topic.Name, t.Topic), cmp.Compare(p.info.Number, t.Partition))
	}); found {
		return i, nil
	}
	return 0, misuse("topic %s has no partition %d: it has %s, and the first one has the number 0", t.Topic, t.Partition,
		phrase.Many(len(topic.Partitions), "partition"))
}

// stepTo returns the step that gives a partition its target, or nil if it has that already.
func (m *model) stepTo(p *part, t *Target) (*step, error) {
	switch {
	case len(t.Replicas) == 0:
		return nil, misuse("%s has no replicas: expected at least one broker", t.name())
	case t.LogDirs != nil && len(t.LogDirs) != len(t.Replicas):
		return nil, misuse(`%s has %s and %d log_dirs: expected a path or "any" for each replica, or no log_dirs`, t.name(),
			phrase.Many(len(t.Replicas), "replica"), len(t.LogDirs))
	}
	s := &step{part: p}
	for i, id := range t.Replicas {
		if slices.Contains(t.Replicas[:i], id) {
			return nil, misuse("%s names broker %d twice: a broker has one replica of a partition at most", t.name(), id)
		}
		r, err := m.replicaAt(p, id)
		if err == nil && t.LogDirs != nil && t.LogDirs[i] != anyDir {
			err = m.useDir(s, &r, t, i)
		}
		if err != nil {
			return nil, err
		}
		s.after = append(s.after, r)
	}
	if slices.Equal(t.Replicas, p.info.Replicas) {
		return nil, nil // as documented
	}
	if p.stays == free || p.stays == noSize {
		p.stays = cmp.Or(m.whyStepWaits(p, t.Replicas), p.stays)
	}
	return s, checkMinISR(p.topic.Topic, len(t.Replicas), len(p.before))
}

// replicaAt returns the replica that a partition has or would get on a broker.
func (m *model) replicaAt(p *part, id int32) (replica, error) {
	b := m.broker(id)
	switch {
	case b != nil && on(p.before, b.index) >= 0:
	case slices.Contains(m.doc.Batons, id):
		return replica{}, refuse("%s would get a replica on %d, which is a Baton: name a broker, or use `baton replication-factor`", p.name(), id)
	case b == nil:
		return replica{}, m.unknownBroker(id)
	case b.role == leaver:
		return replica{}, misuse("broker %d cannot receive %s while it is emptied", id, p.name())
	case !p.mayGet(b):
		return replica{}, refuse("broker %d has a log of %s in a failed directory: repair it, or name another broker", id, p.name())
	case b.excluded != "":
		return replica{}, refuse("broker %d %s, so it cannot receive %s: %s, or name another broker", id, b.excluded, p.name(), b.remedy())
	}
	return p.replicaOn(b), nil
}

// useDir puts a new replica into the directory that its target names. A replica that stays moves there in a step of its own.
func (m *model) useDir(s *step, r *replica, t *Target, i int) error {
	b := &m.brokers[r.broker]
	if b.info == nil || len(b.info.LogDirs) == 0 {
		return nil // checkLoad refuses such a receiver, and a replica that stays does not move
	}
	dirs := b.info.LogDirs
	dir := b.dirIndex(t.LogDirs[i])
	switch old := on(s.before, r.broker); {
	case dir < 0:
		return misuse(`broker %d has no log directory %q for %s: expected "any" or one of %s`, b.id, t.LogDirs[i], t.name(),
			some(phrase.Each(dirs, func(d snapshot.LogDir) string { return d.Path }), len(dirs)))
	case old >= 0 && s.info.Size(old) != snapshot.UnknownSize:
		return m.giveMove(s.part, b, dir)
	case old >= 0:
		return nil
	case dirs[dir].Error != "":
		return refuse(`the log directory %s of broker %d has failed, so it cannot receive %s: name another one, or "any"`,
			dirs[dir].Path, b.id, t.name())
	}
	if s.named == nil {
		s.named = new(slices.Repeat([]string{anyDir}, len(t.Replicas)))
	}
	(*s.named)[i], r.disk = dirs[dir].Path, b.diskWith(dir)
	return nil
}

// orderGiven carries out the steps in an order in which no disk grows beyond its limit, and returns that order.
func (m *model) orderGiven(steps []step) ([]*part, error) {
	for i := range steps {
		s := &steps[i]
		s.repaired = m.moreEven(s.before, s.after)
		s.urgency = m.urgencyOf(s)
	}
	if !m.options.approved {
		order, left := m.play(slices.SortedStableFunc(slices.Values(steps), func(a, b step) int { return cmp.Compare(a.urgency, b.urgency) }))
		if len(left) == 0 {
			return order, nil
		}
		for _, p := range order { // an urgent step may have taken the room that another one needs first
			m.assign(p, p.before)
		}
	}
	order, left := m.play(steps)
	if len(left) > 0 {
		return nil, noOrder(left[0].part)
	}
	return order, nil
}

// hasNamedDir reports whether the operator has chosen the directory of the replica with an index.
func (p *part) hasNamedDir(i int) bool { return p.named != nil && (*p.named)[i] != anyDir }

// chooseDisks gives the copies of a step the disks that a job would choose now, unless their directories are named.
func (m *model) chooseDisks(s *step) {
	for i, r := range s.after {
		if r.copied && !s.hasNamedDir(i) {
			s.after[i].disk = m.brokers[r.broker].diskForCopy(s.part, r.size)
		}
	}
}

// Undo proposes the way back for what the job with an id has changed, the last step first. It returns an *Error like Review.
func Undo(d *snapshot.Document, id string, steps []job.Step, o Options) (*Proposal, error) {
	if d.Job != nil && d.Job.ID != id {
		return nil, outdated("job %s is not the last one in the snapshot", id)
	}
	var targets []Target
	changed, ended := 0, d
	if d.OpenJob() == nil || o.Preview {
		ended, _ = existing(d, nil)
	}
	for i := range slices.Backward(steps) {
		s := &steps[i]
		switch state, p := ended.StateOf(s); {
		case s.Kind() == job.MovesLog && (state == job.StepDone || state == job.StepRunning):
			back := &job.DiskMove{Broker: s.Move.Broker, From: s.Move.To, To: s.Move.From}
			o.diskMoves = append(o.diskMoves, job.Step{Topic: s.Topic, Partition: s.Partition, Move: back})
		// A step that has ended early waits with some of its new replicas.
		case state == job.StepDone || state == job.StepWaiting && s.Kind() == job.Reassigns && !slices.Equal(p.Replicas, s.Before):
			targets = append(targets, Target{Topic: s.Topic, Partition: s.Partition, Replicas: s.Before})
		case state == job.StepSkipped:
			changed++
		}
	}
	p, err := Review(d, targets, o, nil)
	if err == nil && changed > 0 {
		p.Notes = append(p.Notes, fmt.Sprintf("%s of the job will not be undone: the topic was deleted or recreated, or another tool has "+
			"changed the replicas.", phrase.Many(changed, "step")))
	}
	return p, err
}

package balance

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/internal/units"
	"baton/partition"
)

// This file says at which rates the copies of a proposal run, and refuses those that would have another rate than the proposal says.

// maxCommands limits the commands in a refusal.
const maxCommands = 100

func (p *part) partitionID() partition.ID {
	return partition.ID{Topic: p.topic.Name, Number: p.info.Number}
}

// peakIn returns the higher of the day's average traffic and the recent one, which a job asks before it starts a step.
func (p *part) peakIn() int64 { return NeededRate(p.info) / 2 }

// NeededRate returns the lowest rate at which a proposal copies a partition: twice its traffic.
func NeededRate(p *snapshot.Partition) int64 { return 2 * min(max(p.BytesIn, p.RecentBytesIn), most/2) }

// AdvisedRate returns that in whole MB/s, and a tenth more, because the traffic may grow until the copy starts.
func AdvisedRate(p *snapshot.Partition) int64 {
	inMB := (NeededRate(p) + units.MB - 1) / units.MB
	return (inMB + inMB/10) * units.MB
}

// leastRateInMB returns NeededRate in whole MB/s.
func (p *part) leastRateInMB() int64 { return (2*p.peakIn() + units.MB - 1) / units.MB }

// copiesOf yields each new replica with its receiver.
func (m *model) copiesOf(order []*part) iter.Seq2[*part, *broker] {
	return func(yield func(*part, *broker) bool) {
		for _, p := range order {
			for _, r := range p.now {
				if r.copied && !r.spare && !yield(p, &m.brokers[r.broker]) {
					return
				}
			}
		}
	}
}

// checkCopies checks that the copies are throttled and can end, and that the job's rate applies to nothing else.
func (m *model) checkCopies(order []*part) error {
	configs := m.doc.ThrottleConfigs()
	if m.options.KeepThrottles && m.options.ForKafkasTool {
		return nil // see throttleNotes
	}
	if m.options.KeepThrottles {
		return m.checkKeptThrottles(configs, order)
	}
	var busiest *part
	for p := range m.copiesOf(order) {
		if busiest == nil || p.peakIn() > busiest.peakIn() {
			busiest = p
		}
	}
	if busiest == nil {
		return nil
	}
	if in := busiest.peakIn(); 2*in > m.options.Rate {
		return refuse("%s gets %s, which is more than half of the rate of %s, so its copy might never end: use --rate %dMB/s or more",
			busiest.name(), units.Rate(in), units.Rate(m.options.Rate), busiest.leastRateInMB())
	}
	causes, commands := m.throttlesInTheWay(configs, order, m.ignoresThrottles)
	if len(commands) == 0 {
		return nil
	}
	if more := len(commands) - maxCommands; more > 0 {
		commands = append(commands[:maxCommands], fmt.Sprintf("# and %s more, which the next attempt prints", phrase.Thousands(more)))
	}
	advice := "remove them"
	if m.checkKeptThrottles(configs, order) == nil {
		advice = "copy under them with --keep-throttles, or remove them"
	}
	return refuse("throttles that are set already are in the way (%s): %s:\n  %s", some(causes, len(causes)), advice,
		strings.Join(commands, "\n  "))
}

// ignoresThrottles reports whether a step of a repair restores redundancy. A job starts such a step whatever another tool has set.
func (m *model) ignoresThrottles(p *part) bool {
	return m.options.repairs() && p.jobStep(m.idsOf(p.now)).Repairs(m.conditionOf(p))
}

func (m *model) idsOf(replicas []replica) []int32 {
	ids := make([]int32, len(replicas))
	for i, r := range replicas {
		ids[i] = m.brokers[r.broker].id
	}
	return ids
}

// throttlesInTheWay returns the settings beside which a job cannot set its own, and the commands that remove them.
func (m *model) throttlesInTheWay(configs *job.Configs, order []*part, ignored func(*part) bool) (causes, commands []string) {
	found := func(entity, key, format string, args ...any) {
		causes, commands = append(causes, fmt.Sprintf(format, args...)), append(commands, job.RemoveCommand(entity, key))
	}
	receives := make([]bool, len(m.brokers))
	for _, b := range m.copiesOf(slices.DeleteFunc(slices.Clone(order), ignored)) {
		if entity := job.BrokerEntity(b.id); !receives[b.index] && configs.Of(entity)[job.RateKey] != "" {
			found(entity, job.RateKey, "broker %d has a rate", b.id)
		}
		receives[b.index] = true
	}
	var slowed, slowing *topic // the last that were found; the partitions of a topic follow each other
	for i := range m.parts {
		p := &m.parts[i]
		if len(p.topic.Throttles) == 0 {
			continue
		}
		entity, list := job.TopicEntity(p.topic.Name), configs.List(job.Follower, p.topic.Name)
		for _, r := range slices.Concat(p.before, p.now) { // a leader counts too, because it may become a follower
			id := m.brokers[r.broker].id
			if p.topic != slowed && receives[r.broker] && list.Has(job.Replica{Partition: p.info.Number, Broker: id}) {
				slowed = p.topic
				found(entity, job.ReplicasKey, "the job's rate would slow %s on broker %d", p.name(), id)
			}
			if p.topic != slowing && receives[r.broker] && p.copies() > 0 && configs.List(job.Leader, p.topic.Name).FailsOn(id) {
				slowing = p.topic
				found(entity, job.Leader.ListKey(), "broker %d cannot parse the list for leaders of %s, so it would not throttle", id, p.name())
			}
		}
		rate := configs.Rate(job.Leader, p.partitionID(), p.info.Leader)
		if p.topic != slowing && p.copies() > 0 && rate > 0 && !ignored(p) {
			slowing = p.topic
			found(entity, job.Leader.ListKey(), "broker %d sends %s at %s", p.info.Leader, p.name(), units.Rate(rate))
		}
	}
	return causes, commands
}

// quota is one side of one broker.
type quota struct {
	side         job.Side
	broker       int32
	rate         int64
	used         int64 // by the traffic of the listed replicas that exist already
	milliseconds int64 // that its copies take
}

// keptQuotas returns a function with the operator's quotas that limit a copy.
func (m *model) keptQuotas(configs *job.Configs) func(p *part, receiver *broker) []*quota {
	all := make([][2]quota, len(m.brokers))
	limits := func(p *part, follower *broker) (out []*quota) {
		ends := [2]*broker{job.Follower: follower, job.Leader: m.broker(p.info.Leader)}
		for _, side := range []job.Side{job.Follower, job.Leader} {
			if b := ends[side]; b != nil {
				if rate := configs.Rate(side, p.partitionID(), b.id); rate > 0 {
					q := &all[b.index][side]
					q.side, q.broker, q.rate, out = side, b.id, rate, append(out, q)
				}
			}
		}
		return out
	}
	for i := range m.parts {
		p := &m.parts[i]
		for _, r := range p.before {
			if b := &m.brokers[r.broker]; len(p.topic.Throttles) > 0 && r.inSync && b.id != p.info.Leader {
				for _, q := range limits(p, b) {
					q.used = min(q.used+p.in, most)
				}
			}
		}
	}
	return limits
}

// checkKeptThrottles checks that the operator's throttles limit each copy that needs a throttle, and let it end.
func (m *model) checkKeptThrottles(configs *job.Configs, order []*part) error {
	limits := m.keptQuotas(configs)
	for p, b := range m.copiesOf(order) {
		quotas := limits(p, b)
		if len(quotas) == 0 && p.size >= job.SmallReplica {
			return refuse("no throttle would apply to the copy of %s to broker %d, because %s: set that, or leave out --keep-throttles",
				p.name(), b.id, configs.WhyUnthrottled(p.partitionID(), b.id))
		}
		for _, q := range quotas {
			if q.used+2*p.in >= q.rate {
				return refuse("the copy of %s might never end: it gets %s, other throttled replicas get %s, and %s of broker %d is %s: "+
					"raise that above %s", p.name(), units.Rate(p.in), units.Rate(q.used), q.side.RateKey(), q.broker, units.Rate(q.rate),
					units.Rate(q.used+2*p.in))
			}
		}
	}
	return nil
}

// throttleNotes warns of what a job would be refused for, if the proposal becomes a file, and of the throttles that a repair ignores.
func (m *model) throttleNotes(order []*part) []string {
	if m.options.Repair && !m.options.KeepThrottles {
		if causes, commands := m.throttlesInTheWay(m.doc.ThrottleConfigs(), order, func(*part) bool { return false }); len(causes) > 0 {
			return []string{fmt.Sprintf("Throttles that are set already can change the rate of the copies (%s). `%s` removes the first one.",
				some(causes, len(causes)), commands[0])}
		}
	}
	if m.options.KeepThrottles && m.options.ForKafkasTool {
		if err := m.checkKeptThrottles(m.doc.ThrottleConfigs(), order); err != nil {
			return []string{"The duration does not hold: " + err.Error() + "."}
		}
	}
	return nil
}

// copyTime returns how many seconds the copies take, and the rate of the quota that takes longest.
func (m *model) copyTime(order []*part) (seconds, rate int64) {
	limits, throttled := func(*part, *broker) []*quota { return nil }, 0
	if m.options.KeepThrottles {
		limits = m.keptQuotas(m.doc.ThrottleConfigs())
	} else {
		for _, p := range order {
			throttled += int(oneIf(p.copies() > 0 && p.size >= job.BriefBelow(m.options.Rate)))
		}
	}
	own, slowest := slices.Repeat([]quota{{rate: m.options.Rate}}, len(m.brokers)), &quota{}
	for p, b := range m.copiesOf(order) {
		quotas := limits(p, b)
		if len(quotas) == 0 {
			quotas = []*quota{&own[b.index]}
		}
		for _, q := range quotas { // the log grows while it is copied
			q.milliseconds = min(q.milliseconds+mulDiv(p.size, 1000, max(q.rate-q.used-p.in, 1)), most)
			if q.milliseconds > slowest.milliseconds {
				slowest = q
			}
		}
	}
	var budget job.Notifications
	return (max(slowest.milliseconds, budget.TimeFor(0, throttled)) + 999) / 1000, cmp.Or(slowest.rate, m.options.Rate)
}

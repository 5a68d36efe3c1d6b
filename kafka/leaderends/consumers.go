package leaderends

import (
	"context"
	"slices"
	"time"

	"baton/cluster/leaders"
	"baton/kafka/consumer"
	"baton/partition"
)

// This file asks the leaders as a consumer. That costs a broker more than a sample, so only some rounds do it for all partitions.

// consumersEvery is the least time between two such rounds.
const consumersEvery = 25 * time.Second

// withConsumers does nothing if x is nil.
func (x *Leaders) withConsumers(use func(c *leaders.Consumers, now time.Time)) {
	x.with(func(_ *leaders.Watch, now time.Time) { use(x.consumers, now) })
}

// consumerQueue has the questions that wait for one broker, while a goroutine asks it. Leaders.mu guards it.
type consumerQueue struct {
	addr      string
	questions []consumer.Question
}

// askAsConsumer queues the partitions of a batch: all of them, or those that are in doubt. A broker gets no more than one round's.
func (s *Sampler) askAsConsumer(ctx context.Context, b *batch, all bool) {
	x := s.o.Leaders
	x.withConsumers(func(c *leaders.Consumers, now time.Time) {
		if !all && (!c.Open() || s.consumers[b.broker] != nil) {
			return
		}
		questions := slices.DeleteFunc(questionsOf(b.logs), func(q consumer.Question) bool { return !all && !c.Doubts(q.ID) })
		if len(questions) > 0 && !x.askedAll { // so that a leader counts as unknown until it has answered
			c.Doubt(questions[0].Named, now)
		}
		s.enqueue(ctx, b, questions)
	})
}

// enqueue needs Leaders.mu.
func (s *Sampler) enqueue(ctx context.Context, b *batch, questions []consumer.Question) {
	if q := s.consumers[b.broker]; q != nil {
		q.addr, q.questions = b.addr, append(q.questions, questions...)
	} else if len(questions) > 0 {
		broker, q := b.broker, &consumerQueue{addr: b.addr, questions: questions}
		s.consumers[broker] = q
		s.wg.Go(func() { s.workAsConsumer(ctx, broker, q) })
	}
}

// workAsConsumer asks a broker until its queue is empty.
func (s *Sampler) workAsConsumer(ctx context.Context, broker int32, q *consumerQueue) {
	conn := s.asker.To("")
	defer conn.Close()
	for {
		var questions []consumer.Question
		s.o.Leaders.withConsumers(func(*leaders.Consumers, time.Time) {
			if conn.Addr, questions, q.questions = q.addr, q.questions, nil; len(questions) == 0 {
				delete(s.consumers, broker)
			}
		})
		if len(questions) == 0 {
			return
		}
		set := s.o.Settings()
		in := consumer.Cluster{Longest: set.LongestTransaction, NoACLs: set.NoACLs}
		s.view(ctx, func(from source) { in.Addresses = from.addresses(set.Listener) })
		begun := time.Now()
		reads, err := conn.Read(ctx, questions, in)
		if ctx.Err() != nil {
			return
		}
		s.o.Leaders.noteReads(questions, reads, err, in.Longest)
		if err != nil {
			pause(ctx, begun)
		}
	}
}

func (x *Leaders) noteReads(asked []consumer.Question, reads []leaders.Read, err error, longest time.Duration) {
	x.withConsumers(func(c *leaders.Consumers, now time.Time) {
		for _, q := range asked[len(reads):] {
			c.Unanswered(q.ID)
		}
		for _, r := range reads {
			c.Note(r, longest, now)
		}
		c.Withheld(asked[0].Leader, consumer.Withheld(err), now)
		x.longest = longest
	})
}

// askConsumersAgain queues the partitions in doubt for the brokers that have no other questions.
func (s *Sampler) askConsumersAgain(ctx context.Context) {
	x, set, due := s.o.Leaders, s.o.Settings(), []leaders.Named(nil)
	x.withConsumers(func(c *leaders.Consumers, now time.Time) { due = c.Due(perRequest, set.LongestTransaction, now) })
	if len(due) == 0 || set.Interval == 0 {
		return
	}
	slices.SortFunc(due, func(a, b leaders.Named) int { return partition.Compare(a.ID, b.ID) })
	s.view(ctx, func(from source) {
		x.withConsumers(func(c *leaders.Consumers, _ time.Time) {
			next := batches{}
			next.addCurrent(from, due, set.Listener, c.Drop)
			for id, b := range next {
				if s.consumers[id] == nil {
					s.enqueue(ctx, b, questionsOf(b.logs))
				}
			}
		})
	})
}

func questionsOf(logs []leader) []consumer.Question {
	questions := make([]consumer.Question, len(logs))
	for i := range logs {
		questions[i] = consumer.Question{Named: logs[i].named(), TopicID: logs[i].topicID}
	}
	return questions
}

// beginConsumers reports whether a round asks for all partitions. The rest of an earlier one is dropped then.
func (s *Sampler) beginConsumers(from source) (all bool) {
	x := s.o.Leaders
	x.withConsumers(func(c *leaders.Consumers, now time.Time) {
		c.DropDeleted(func(topic string) bool { _, partitions := from.Topic(topic); return partitions > 0 })
		if all = !x.askedAll || now.Sub(x.consumersAsked) >= consumersEvery; all {
			x.consumersAsked = now
			for _, q := range s.consumers {
				q.questions = nil
			}
		}
	})
	return all
}

// awaitsConsumers reports whether a broker has such questions to answer.
func (s *Sampler) awaitsConsumers() (awaits bool) {
	s.o.Leaders.withConsumers(func(*leaders.Consumers, time.Time) { awaits = len(s.consumers) > 0 })
	return awaits
}

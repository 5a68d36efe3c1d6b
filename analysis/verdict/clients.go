package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/partition"
)

// A partition works if each kind of client can use it. This file has the causes that a producer on the brokers' own listener misses.

const (
	consumersRefused   = "consumers-refused"
	hangingTransaction = "hanging-transaction"
	listenerMissing    = "listener-missing"
	internalTopic      = "internal-topic"
)

// addingTime is how long after a broker has got a new listener the others may still lack it.
const addingTime = time.Hour

func (s *scan) clientCauses() []Cause {
	return slices.Concat(s.refusedConsumers(), s.hangingTransactions(), s.missingListeners(), s.missingOffsetsTopic())
}

// named is a partition with its name.
type named struct {
	partition.ID
	*snapshot.Partition
}

func (n named) name() string { return n.ID.String() }

func (s *scan) where(is func(*snapshot.Partition) bool) (out []named) {
	for t, p := range s.d.AllPartitions() {
		if is(p) {
			out = append(out, named{partition.ID{Topic: t.Name, Number: p.Number}, p})
		}
	}
	return out
}

// unreadable begins a cause for partitions that some consumers cannot read.
func unreadable(kind, consumers string, all []named) Cause {
	c := Cause{Kind: kind, Impact: ClientErrors, Blocked: len(all), Examples: phrase.Each(all[:min(len(all), maxExamples)], named.name)}
	if c.Title = consumers + " cannot read " + subject(len(all), c.Examples); len(all) > 1 || len(c.Examples[0]) > maxNamed {
		c.Details = []string{shorten("Affected: "+phrase.Some(c.Examples, maxExamples, len(all)), maxText) + "."}
	}
	return c
}

func (s *scan) refusedConsumers() (out []Cause) {
	for _, otherID := range []bool{true, false} {
		all := s.where(func(p *snapshot.Partition) bool {
			return p.ConsumerRefusal != "" && (p.ConsumerRefusal == kerr.InconsistentTopicID.Message) == otherID &&
				!s.isDown(p.Leader) && !s.isSilent(p.Leader) && !s.isStalled(p.Leader)
		})
		if len(all) > 0 {
			out = append(out, s.refusedConsumer(all, otherID))
		}
	}
	return out
}

func (s *scan) refusedConsumer(all []named, otherID bool) Cause {
	c, first := unreadable(consumersRefused, "Java consumers", all), all[0]
	for _, p := range all {
		if !slices.Contains(c.Brokers, p.Leader) {
			c.Brokers = append(c.Brokers, p.Leader)
		}
	}
	name := shorten(first.name(), maxText)
	why := "it is in another leader epoch than the metadata has, because it has missed or ignored a state"
	if first.ConsumerRefusal == kerr.UnknownServerError.Message {
		c.Details = append(c.Details, fmt.Sprintf("Broker %d answers %s for %s.", first.Leader, first.ConsumerRefusal, name))
		c.Steps = step("Read in the log of "+s.place(first.Leader)+" why it fails to read "+name, "", "")
		return c
	}
	if otherID {
		why = "its log has another topic id than the metadata, as after a tool older than Kafka 2.8 has written the topic's znode"
	}
	c.Details = append(c.Details, fmt.Sprintf("Broker %d answers %s for %s: %s. Producers and older consumers work, but followers may not.",
		first.Leader, first.ConsumerRefusal, name, why))
	restart := stopping(first.Leader, explain.Action{Do: "If that does not help, restart " + s.place(first.Leader),
		Then: "it then accepts the state"})
	switch {
	case s.d.Controller.Kind == snapshot.KRaftController || s.d.Migration != "":
		c.Steps = step("Read in state-change.log of "+s.place(first.Leader)+" why it rejects "+name, "delete no log: it may be the only copy", "")
	case !s.d.UnderBaton():
		c.Steps = step("Give the role to a running Baton", "Baton raises such states, and can continue with such logs. Delete no log",
			takeoverCommand)
	case otherID:
		c.Steps = step("See how the topic can continue with its logs", "delete no log: it may be the only copy",
			phrase.Command("adopt-logs %s --dry-run", phrase.Quote(first.Topic)))
	default:
		c.Steps = step("Wait a minute", "the active Baton writes the state again with a higher version", "")
	}
	if !otherID { // with another topic id, the restarted broker would refuse producers, too
		c.Steps = append(c.Steps, restart)
	}
	return c
}

func (s *scan) hangingTransactions() []Cause {
	all := s.where(func(p *snapshot.Partition) bool { return p.HangingTransaction != nil })
	if len(all) == 0 || s.lacksCoordinator() {
		return nil
	}
	c, first := unreadable(hangingTransaction, "Consumers with read_committed", all), all[0]
	c.Details = append(c.Details, fmt.Sprintf("In %s, a transaction is open from offset %d on. Its coordinator has finished it, or it is "+
		"older than transaction.max.timeout.ms, so its marker was probably lost.", shorten(first.name(), maxText), *first.HangingTransaction),
		"These consumers get no later record. read_committed is the default of librdkafka.",
		"For brokers before Kafka 3.0, kafka-dump-log.sh shows the producer, and the abort needs --producer-id, --producer-epoch and "+
			"--coordinator-epoch instead of --start-offset.")
	tool := "kafka-transactions.sh --bootstrap-server " + phrase.Quote(explain.BootstrapAddress(s.d.Broker(first.Leader)))
	which := fmt.Sprintf("--topic %s --partition %d", phrase.Quote(first.Topic), first.ID.Number)
	c.Steps = []explain.Action{
		{Do: "Find the producer of that transaction, and ask its owners whether it has committed", Command: tool + " describe-producers " + which,
			Then: "if it has, let that producer commit another transaction in this partition, which keeps the records"},
		{Do: "Otherwise abort the transaction", Loses: true,
			Command: fmt.Sprintf("%s abort %s --start-offset %d", tool, which, *first.HangingTransaction),
			Then: "an abort hides its records from these consumers, although they may have been committed. " +
				"Save them with read_uncommitted first"}}
	return []Cause{c}
}

// lacksCoordinator reports whether a transaction may only wait for its coordinator, which has a cause of its own.
func (s *scan) lacksCoordinator() bool {
	t := s.d.Topic(snapshot.TransactionsTopic.Name)
	return t != nil && slices.ContainsFunc(t.Partitions, func(p snapshot.Partition) bool {
		h := s.d.Health(t, &p)
		return h.Offline || h.UnderMinISR || s.isSilent(p.Leader) || s.isStalled(p.Leader)
	})
}

// missingListeners finds the brokers that lack a listener of other brokers.
func (s *scan) missingListeners() (out []Cause) {
	having := map[string][]*snapshot.Broker{}
	for i := range s.d.Brokers {
		for _, name := range s.d.Brokers[i].Listeners() {
			having[name] = append(having[name], &s.d.Brokers[i])
		}
	}
	for _, name := range ordered.Keys(having) {
		if len(having[name]) == len(s.d.Brokers) {
			continue
		}
		var lacking []int32
		for i := range s.d.Brokers {
			b := &s.d.Brokers[i]
			if !slices.Contains(having[name], b) && !s.isDown(b.ID) && !s.f.mayLack(name, b, having[name]) {
				lacking = append(lacking, b.ID)
			}
		}
		if len(lacking) > 0 {
			out = append(out, s.missingListener(name, lacking))
		}
	}
	return out
}

// mayLack reports whether a broker has never had a listener, and that is ignored or just being added: all brokers that have it have
// changed later than this one.
func (f *Facts) mayLack(listener string, lacks *snapshot.Broker, having []*snapshot.Broker) bool {
	changed := func(b *snapshot.Broker) time.Time { return cmp.Or(b.Changed, b.Since) }
	isEarlier := func(b *snapshot.Broker) bool { return !changed(b).IsZero() && changed(b).Before(changed(lacks)) }
	isRecent := func(b *snapshot.Broker) bool { return changed(b).IsZero() || f.Now.Sub(changed(b)) < addingTime }
	return !slices.Contains(f.Past[lacks.ID].Listeners, listener) &&
		(slices.Contains(f.IgnoredListeners, listener) || !slices.ContainsFunc(having, isEarlier) && slices.ContainsFunc(having, isRecent))
}

func (s *scan) missingListener(listener string, lacking []int32) Cause {
	name, leads := shorten(phrase.Printable(listener), maxNamed), 0
	for _, id := range lacking {
		leads += s.load[id].Leaders
	}
	c := Cause{Kind: listenerMissing, Impact: Unnoticed, Brokers: lacking, restarts: true,
		Title:   upper(someBrokers(lacking)) + verb(len(lacking), " lacks", " lack") + " the listener " + name,
		Details: []string{"Other brokers publish it. A client reaches a leader only on the listener by which it has connected."}}
	if leads > 0 {
		c.Impact, c.summary = ClientErrors, fmt.Sprintf("Clients of listener %s find no leader for %s.", name, phrase.Many(leads, "partition"))
		c.Details = append(c.Details, c.summary)
	}
	c.Steps = []explain.Action{stopping(lacking[0], explain.Action{
		Do:   "Add " + name + " to listeners and advertised.listeners of " + s.place(lacking[0]) + ", and restart it",
		Then: "if no client needs that listener, remove it from all brokers"})}
	return c
}

// shortage returns why brokers cannot create an internal topic, "" if they can or it exists.
func (f *Facts) shortage(t snapshot.InternalTopic) string {
	d := f.Cluster
	// Offline brokers have a cause of their own, and a cluster without a topic has no clients yet.
	brokers := len(d.Brokers) + len(d.Away) + len(d.Unreadable)
	if d.Static.InternalFactors[t.Name] <= brokers || len(d.Brokers) == 0 || len(d.Topics) == 0 || d.Topic(t.Name) != nil ||
		d.Only != nil || len(d.Missing) > 0 || d.BrokersOnly != "" && d.Static.Assumed != "" {
		return ""
	}
	return sentence(t.Shortage(d.Static.InternalFactors[t.Name], len(d.Brokers)))
}

// missingOffsetsTopic is only a warning, because nothing shows whether a client has tried.
func (s *scan) missingOffsetsTopic() []Cause {
	why := s.f.shortage(snapshot.OffsetsTopic)
	if why == "" {
		return nil
	}
	return []Cause{{Kind: internalTopic, Impact: Limited, Title: "Brokers cannot create " + snapshot.OffsetsTopic.Name,
		Details: []string{why}, Steps: step(upper(snapshot.OffsetsTopic.Fix(len(s.d.Brokers))), "", "")}}
}

// missingTransactionsTopic is only a note, because many clusters never have a transaction.
func (f *Facts) missingTransactionsTopic() []string {
	if why := f.shortage(snapshot.TransactionsTopic); why != "" {
		return []string{why}
	}
	return nil
}

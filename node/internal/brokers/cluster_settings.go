package brokers

// This file keeps the cluster-wide settings in step with the registered brokers.

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"baton/config"
	"baton/epoch"
)

// Settings are the cluster-wide settings in force. They are never changed, so an equal pointer means equal settings.
type Settings struct {
	*config.Cluster
	Config  *config.Config
	Answers []config.Answer // by broker id
	// Known: a registered broker has shown them, or Baton's files or earlier answers stand for brokers that hide them.
	Known bool

	answered map[int32]epoch.Broker
	// maxRequestBytes is the lowest socket.request.max.bytes of the brokers and Baton.
	maxRequestBytes int
	lowestMinISR    int
}

// Settings returns the cluster-wide settings.
func (r *Registry) Settings() *Settings {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.table.settings(r.Env.Config())
}

// AwaitSettings waits until the cluster-wide settings are known.
func (r *Registry) AwaitSettings(ctx context.Context) error {
	return r.Env.Await(ctx, r, func() bool { return r.Settings().Known })
}

// collectAnswers finds the answers that count. A broker that has restarted counts with its last one until it has answered again. An offline
// broker does not count, so that an operator can change a setting while a broker is dead.
func (t *table) collectAnswers() {
	var all []config.Answer
	for r := range t.registrations {
		switch s := t.all[r.ID].settings; {
		case s == nil:
		case s.Denied:
			all = append(all, config.Answer{Broker: r.ID, Earlier: s.Configs})
		default:
			all = append(all, s.Answer())
		}
	}
	if len(all) > 0 {
		slices.SortFunc(all, func(a, b config.Answer) int { return cmp.Compare(a.Broker, b.Broker) })
		t.answers = all
	}
}

func (t *table) settings(c *config.Config) *Settings {
	if t.inForce != nil && t.inForce.Config == c {
		return t.inForce
	}
	s := &Settings{Cluster: c.Cluster(t.answers), Config: c, Answers: t.answers, answered: map[int32]epoch.Broker{},
		maxRequestBytes: c.SocketRequestMaxBytes}
	deniedCounts := len(c.Unstated()) == 0 || t.everShown()
	for r := range t.registrations {
		if r.shown || r.denied && deniedCounts {
			s.answered[r.ID] = r.Epoch
		}
		if known := t.all[r.ID].settings; known != nil {
			s.maxRequestBytes = min(s.maxRequestBytes, cmp.Or(known.number("socket.request.max.bytes"), s.maxRequestBytes))
		}
	}
	s.Known = len(s.answered) > 0
	s.lowestMinISR = t.lowestMinISR(c)
	t.inForce = s
	return s
}

// lowestMinISR returns how many copies every broker requires of a record, 0 if that is unknown.
func (t *table) lowestMinISR(c *config.Config) (lowest int) {
	for i, a := range t.answers {
		n, _ := strconv.Atoi(cmp.Or(a.Values[config.MinISRKey], c.Value(config.MinISRKey)))
		if i == 0 || n < lowest {
			lowest = n
		}
	}
	return lowest
}

// everShown reports whether a registered broker has shown its settings, now or before it began to deny them.
func (t *table) everShown() bool {
	return slices.ContainsFunc(t.answers, func(a config.Answer) bool { return a.Values != nil || a.Earlier != nil })
}

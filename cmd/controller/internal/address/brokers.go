package address

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"baton/admin/check"
	"baton/admin/facts"
	"baton/admin/facts/logdirs"
	"baton/analysis/usage"
	"baton/cluster"
	"baton/cluster/topicsettings"
	"baton/config"
	"baton/internal/parallel"
	"baton/internal/phrase"
	"baton/zkstore/znode"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// settingsAtOnce is large, because each broker behind a firewall takes the whole time-out.
	settingsAtOnce = 64
	// sizesAtOnce limits the responses of DescribeLogDirs in memory.
	sizesAtOnce = 8
	// triedBrokers is how many brokers are tried to find a listener that this host can use.
	triedBrokers = 3
)

// brokers are the registered brokers with their settings.
type brokers []check.Broker

// askBrokers asks all registered brokers for their settings. Each one that has not answered has Err.
func (c *Cluster) askBrokers(ctx context.Context) (brokers, error) {
	registered, _, err := c.session.Reader.ReadBrokers(ctx)
	if err != nil {
		return nil, c.readError(err)
	}
	slices.SortFunc(registered, func(a, b cluster.Broker) int { return cmp.Compare(a.ID, b.ID) })
	c.Progress("asking " + phrase.Many(len(registered), "broker") + " for their settings")
	ctx, cancel := partOf(ctx, 3)
	defer cancel()
	listener, out := c.chooseListener(ctx, registered), make(brokers, len(registered))
	parallel.For(len(out), settingsAtOnce, func(i int) {
		if out[i] = c.prober().Broker(ctx, registered[i], listener); out[i].Addr == "" {
			out[i].Err = c.noListener(registered[i], listener)
		}
	})
	if out.answered() > 0 {
		c.listener = listener
	}
	return out, nil
}

// partOf gives the brokers a fraction of the time that is left, so that silent ones leave enough of it for ZooKeeper.
func partOf(ctx context.Context, fraction time.Duration) (context.Context, context.CancelFunc) {
	if end, ok := ctx.Deadline(); ok {
		return context.WithTimeout(ctx, time.Until(end)/fraction)
	}
	return context.WithCancel(ctx)
}

// chooseListener returns the listener of the bootstrap server, or else the first one with the client's protocol that answers.
func (c *Cluster) chooseListener(ctx context.Context, registered []cluster.Broker) string {
	if c.listener != "" {
		return c.listener
	}
	var names []string
	for _, b := range registered {
		for _, e := range b.Endpoints {
			isSeed := func(s cluster.Broker) bool { return s.ID == b.ID && s.Endpoints[0].Address() == e.Address() }
			if c.seed != nil && slices.ContainsFunc(c.seed.brokers, isSeed) {
				return e.Listener
			}
			if cluster.ProtocolName(e.Protocol) == c.Client.Protocol && !slices.Contains(names, e.Listener) {
				names = append(names, e.Listener)
			}
		}
	}
	if len(names) == 0 {
		return ""
	}
	if len(names) == 1 {
		return names[0]
	}
	// All are tried at once, because a firewall may drop the connections to some of them.
	tried := registered[:min(len(registered), triedBrokers)]
	answers := make(brokers, len(names)*len(tried))
	parallel.For(len(answers), settingsAtOnce, func(i int) { answers[i] = c.prober().Broker(ctx, tried[i%len(tried)], names[i/len(tried)]) })
	// Listeners can have different principals, so one that shows the settings is better than one that only answers.
	for _, works := range []func(check.Broker) bool{hasSettings, func(b check.Broker) bool { return b.APIs != nil }} {
		if i := slices.IndexFunc(answers, works); i >= 0 {
			return names[i/len(tried)]
		}
	}
	return names[0]
}

func hasSettings(b check.Broker) bool { return b.Configs != nil }

// noListener says which flag helps if a broker has no endpoint that the command can use.
func (c *Cluster) noListener(b cluster.Broker, listener string) string {
	has := phrase.Each(b.Endpoints, func(e cluster.Endpoint) string {
		return phrase.Printable(e.Listener) + " with " + cluster.ProtocolName(e.Protocol)
	})
	switch only := phrase.Some(has, namedItems, len(has)); {
	case listener != "":
		return fmt.Sprintf("it has no listener %s, only %s", phrase.Printable(listener), only)
	case c.Client.File == "":
		return fmt.Sprintf("it has only %s; set --command-config FILE, the client properties of Kafka's tools", only)
	default:
		return fmt.Sprintf("it has only %s; correct security.protocol=%s in --command-config %s", only, c.Client.Protocol, c.Client.File)
	}
}

func (bs brokers) registered() (out []cluster.Broker) {
	for i := range bs {
		out = append(out, bs[i].Broker)
	}
	return out
}

func (bs brokers) answered() (n int) {
	for i := range bs {
		if bs[i].Err == "" {
			n++
		}
	}
	return n
}

// whyNoSettings returns why no broker has shown its settings, "" if one has.
func (c *Cluster) whyNoSettings(bs brokers) string {
	if slices.ContainsFunc(bs, hasSettings) {
		return ""
	}
	if len(bs) == 0 {
		return "no broker is registered"
	}
	b := bs[max(slices.IndexFunc(bs, func(b check.Broker) bool { return b.Err == "" }), 0)]
	if b.Denied {
		return c.Client.denied("DescribeConfigs")
	}
	return phrase.Printable(fmt.Sprintf("broker %d: %s", b.ID, cmp.Or(b.Err, b.ConfErr)))
}

// askSizes does one round of DescribeLogDirs.
func (c *Cluster) askSizes(ctx context.Context, bs brokers) *usage.History {
	ctx, cancel := partOf(ctx, 2)
	defer cancel()
	answers := make([]usage.Answer, len(bs))
	parallel.For(len(bs), sizesAtOnce, func(i int) {
		a := usage.Answer{Broker: bs[i].ID, At: time.Now(), Err: bs[i].Err}
		if a.Err == "" {
			a = logdirs.Ask(ctx, c.Client.dial, bs[i].ID, bs[i].Addr)
		}
		if a.Err == usage.Denied || a.Err == "" && len(a.Dirs) == 0 {
			a.Err = c.Client.denied("Describe")
		}
		answers[i] = a
	})
	return c.history.Next(time.Now(), answers)
}

// addSettings gives a source the brokers' settings.
func (bs brokers) addSettings(s *facts.Source) {
	protocol, answers := config.LatestIBP, []facts.Answer{}
	for _, b := range bs {
		if v, err := config.ParseIBP(b.Configs["inter.broker.protocol.version"]); err == nil {
			protocol = min(protocol, v)
		}
		answers = append(answers, facts.Answer{ID: b.ID, Fetch: b.APIs[kmsg.Fetch.Int16()].Max, Settings: b.Configs})
	}
	s.AddAnswers(answers, facts.Holder(s.Role))
	s.Settings.LeaderRecovery = protocol.LeaderRecovery()
	s.Settings.Inherited.Release, _ = topicsettings.ReleaseOf(protocol.String()) // the text of a protocol version is valid
}

// controller returns the broker that is the controller, or else another one. It is nil if none has shown its settings.
func (bs brokers) controller(holder *znode.Registration) (found *check.Broker) {
	for i := range bs {
		if b := &bs[i]; hasSettings(*b) && (found == nil || holder != nil && holder.BrokerID == b.ID) {
			found = b
		}
	}
	return found
}

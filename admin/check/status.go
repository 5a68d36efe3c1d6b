package check

import (
	"context"
	"net"
	"time"

	"baton/admin"
	"baton/admin/facts"
	"baton/admin/facts/brokerview"
	"baton/analysis/verdict"
	"baton/cluster"
	"baton/config"
	"baton/internal/parallel"
	"baton/kafka/probe"
	"baton/zkstore/znode"
)

// ReadStatus reads a status from ZooKeeper, for `status` without a running Baton. It lacks what only the active controller
// knows, such as which requests the brokers have acknowledged.
func (p Prober) ReadStatus(ctx context.Context, c *config.Config, r Reader) (admin.Status, error) {
	server, timeout := r.Session()
	st := facts.StatusWithoutBaton(server, timeout, AskEnsemble(ctx, c, r))
	st.Instance = admin.Instance{ID: int32(c.NodeID), Name: c.InstanceName, Mode: string(c.Mode)}
	role, err := r.ReadRole(ctx)
	if err != nil {
		return st, admin.Unreachable("cannot read ZooKeeper: %w", err)
	}
	takenOver, _ := r.Records().Records.TakenOver(ctx) // the next read reports a lost connection
	facts.AddRole(&st, role, takenOver)
	if err := p.addCluster(ctx, c, r, role, &st); err != nil && facts.UnderKRaft(role) {
		return st, err
	} else if err != nil {
		return st, admin.Unreachable("cannot read ZooKeeper: %w", err)
	}
	return st, nil
}

// readWait is so long that the time limit of the command decides.
const readWait = time.Hour

func (p Prober) addCluster(ctx context.Context, c *config.Config, r Reader, role znode.RoleView, st *admin.Status) error {
	source := facts.Source{ZooKeeper: facts.SessionOf(r.Records()), Role: role, ID: int32(c.NodeID), Started: time.Now(), ReadWait: readWait,
		Config: c}
	if !facts.UnderKRaft(role) { // otherwise the source asks them itself
		source.Follow(p.askSettings(ctx, c, r), facts.Holder(role))
	}
	if c.LeaderLogSampleInterval > 0 {
		source.Direct = &facts.Direct{Dial: dialAsBaton(c), Listener: c.ControllerListener()}
	} else {
		source.Unasked = facts.SamplesOff
	}
	source.Logged = func() ([]string, bool) { return nil, false }
	source.Brokers = func(ctx context.Context) (*brokerview.View, error) { return askRegistered(ctx, c, r) }
	known, err := storedFacts(ctx, c, r, role, st.ZooKeeper.Servers)
	if err != nil {
		return err
	}
	found, err := source.Collect(ctx, facts.Selection{Unhealthy: true, Keep: known.LostPartitions(), Wait: readWait})
	if err != nil {
		return err
	}
	facts.AddCluster(st, &found)
	var brokers []cluster.Broker
	for _, b := range found.Registered {
		brokers = append(brokers, *b)
	}
	published := func(string) string { return "" }
	st.LimitedListeners = LimitedListeners(c, brokers, c.BrokerLogins, published)
	st.ListenerAccess = ListenerAccess(c, brokers, c.BrokerLogins, published)
	found.AddTo(&known)
	known.Now = time.Now()
	st.Verdict = new(verdict.Judge(&known, 0))
	return nil
}

// askSettings returns the answers of the registered brokers. An error of ZooKeeper is reported by the next read.
func (p Prober) askSettings(ctx context.Context, c *config.Config, r Reader) (answers []config.Answer) {
	registered, _, _ := r.Brokers(ctx)
	p, asked := p.secured(c), make([]Broker, len(registered))
	parallel.For(len(registered), maxParallel, func(i int) { asked[i] = p.Broker(ctx, registered[i], c.ControllerListener()) })
	for _, b := range asked {
		if b.APIs != nil {
			answers = append(answers, config.Answer{Broker: b.ID, Values: b.Configs})
		}
	}
	return answers
}

// dialAsBaton returns how to connect to a broker with the certificate and the login of a Baton.
func dialAsBaton(c *config.Config) func(context.Context, string) (net.Conn, error) {
	if p := (Prober{}).secured(c); p.Dial != nil {
		return p.Dial
	}
	return probe.DialTCP
}

// askRegistered reads the cluster from the brokers, beginning with the registered ones.
func askRegistered(ctx context.Context, c *config.Config, r Reader) (*brokerview.View, error) {
	registered, _, err := r.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	asker := brokerview.Reader{Dial: dialAsBaton(c), Listener: c.ControllerListener()}
	var seeds []string
	for _, b := range registered {
		if e, ok := b.Endpoint(asker.Listener); ok {
			seeds = append(seeds, e.Address())
		}
	}
	return asker.Read(ctx, seeds, "")
}

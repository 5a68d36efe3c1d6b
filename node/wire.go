package node

import (
	"cmp"
	"context"
	"net"
	"sync/atomic"
	"time"

	"baton/admin/check"
	"baton/admin/timeline"
	"baton/cluster"
	"baton/config"
	"baton/kafka/leaderends"
	"baton/kafka/server"
	"baton/node/internal/access"
	"baton/node/internal/backups"
	"baton/node/internal/batons"
	"baton/node/internal/brokers"
	"baton/node/internal/comparison"
	"baton/node/internal/crashes"
	"baton/node/internal/endpoint"
	"baton/node/internal/ensemble"
	"baton/node/internal/history"
	"baton/node/internal/lastday"
	"baton/node/internal/liveness"
	"baton/node/internal/load"
	"baton/node/internal/operate"
	"baton/node/internal/process"
	"baton/node/internal/record"
	"baton/node/internal/relay"
	"baton/node/internal/repair"
	"baton/node/internal/report"
	"baton/node/internal/role"
	"baton/node/internal/security"
	"baton/node/internal/session"
	"baton/node/internal/term"
	"baton/node/internal/view"
	"baton/zkstore"
)

// parts are all parts of a node while they are wired. No part gets this: each one's Options name what it needs.
type parts struct {
	env        process.Env
	config     *atomic.Pointer[config.Config]
	role       *role.Published
	alarms     *record.Alarms
	journal    record.Journal
	losses     *record.Losses
	memory     *backups.Memory
	backups    *backups.Copies
	security   *security.Security
	ensemble   *ensemble.Ensemble
	batons     *batons.Batons
	brokers    *brokers.Registry
	crashes    *crashes.Tracker
	access     *access.Access
	liveness   *liveness.Monitor
	history    *history.History
	comparison *comparison.Comparison
	terms      *term.Options
	samples    term.SampleFile
	campaign   *role.Campaign
	load       *load.Monitor
	view       *view.View
	repair     *repair.Repairer
	relay      *relay.Relay
	server     *server.Server
}

// standIns let tests inject faults into each ZooKeeper session, and answer for the brokers. nil is the real thing.
type standIns struct {
	session   func(session.Session) session.Session
	describe  func(context.Context, cluster.Broker) check.Broker
	tryBroker func(context.Context, cluster.Broker) (liveness.Sign, error)
}

// describeTimeout limits the request for a broker's settings.
const describeTimeout = 5 * time.Second

// wireParts makes the parts, each from those before it.
func wireParts(cfg *config.Config, o Options, with standIns) *parts {
	p := &parts{config: new(atomic.Pointer[config.Config]), role: role.NewPublished(), journal: record.Journal{Journal: o.Journal}}
	p.config.Store(cfg)
	env := process.Env{Config: p.config.Load, Log: o.Log, Metrics: o.Metrics, Network: cmp.Or[process.Network](o.Network, process.TCP{}),
		Stopped: p.role.Stopped()}
	connect := func(ctx context.Context) (session.Session, error) {
		s, err := p.connect(ctx, o.MaxBatch)
		if err == nil && with.session != nil {
			s = with.session(s)
		}
		return s, err
	}
	if with.describe == nil {
		with.describe = func(ctx context.Context, b cluster.Broker) check.Broker {
			listener := env.Config().ControllerListener()
			return check.Prober{Timeout: describeTimeout, Dial: p.security.Dial(listener)}.Broker(ctx, b, listener)
		}
	}
	p.env, p.alarms, p.losses = env, record.NewAlarms(env), record.NewLosses(env.Log, env.Metrics.LostRecords)
	p.memory = backups.NewMemory(env, p.journal, o.ForgetCluster)
	p.security = security.Open(env, p.alarms)
	p.security.ReadFilesWith(o.Load)
	p.ensemble, p.batons = ensemble.New(env, p.journal, p.security), batons.New(env, p.security)
	p.brokers = brokers.New(brokers.Options{Env: env, Alarms: p.alarms, Describe: with.describe,
		// The endpoint offers the API versions that all brokers support, because it forwards requests to them.
		Versions: func(broker int32, keys map[int16][2]int16) { p.server.SetBrokerVersions(broker, keys) }})
	p.memory.Brokers, p.memory.Batons = p.brokers, p.batons
	p.backups = &backups.Copies{Env: env, Role: p.role, Batons: p.batons, Busy: func() bool { return p.role.State().Busy() }}
	p.crashes = &crashes.Tracker{Env: env, Role: p.role}
	p.access = access.New(access.Options{Env: env, Role: p.role, Alarms: p.alarms, Security: p.security, Brokers: p.brokers,
		Replace: p.config.CompareAndSwap})
	p.load = load.New(load.Options{Env: env, Brokers: p.brokers, Dial: p.security.Dial, Busy: func() bool { return p.role.State().Busy() },
		Listed: func(ctx context.Context) []cluster.Broker { return p.view.BrokersUnderKRaft(ctx) }, Day: new(timeline.Day),
		Journal: p.journal})
	leaders := new(leaderends.Leaders)
	p.view = view.New(view.Options{Env: env, Role: p.role, Brokers: p.brokers, Load: p.load, Leaders: leaders, Hung: &leaders.Hung})
	p.repair = repair.New(repair.Options{Env: env, Role: p.role, Journal: p.journal, Load: p.load, View: p.view})
	p.liveness = liveness.New(liveness.Options{Env: env, Role: p.role, Alarms: p.alarms, Security: p.security, Batons: p.batons,
		Brokers: p.brokers, Online: p.view.OnlineBrokers, TryBroker: with.tryBroker,
		BackupsFail: func() bool { return p.backups.Failing() != nil }, Journal: o.Journal, Limited: p.access.WarnedListeners})
	p.history = history.New(history.Options{Env: env, Role: p.role, Journal: o.Journal, Batons: p.batons})
	p.comparison = comparison.New(comparison.Options{Env: env, Role: p.role, Journal: o.Journal, TakeRefusals: p.liveness.TakeRefusals,
		Observe: p.crashes.Observe, Brokers: p.brokers})
	p.relay = relay.New(relay.Options{Env: env, Role: p.role})
	p.server = endpoint.New(endpoint.Options{Env: env, Role: p.role, Journal: p.journal, Security: p.security, Access: p.access,
		Brokers: p.brokers, View: p.view, Self: p.batons.AsBroker, FromBroker: p.liveness.BrokerConnected})
	p.samples = term.SampleFile{Env: env, Book: leaderends.NewBook(), ClusterID: p.memory.ClusterID}
	if o.ForgetCluster == "" {
		p.samples.Load()
	}
	p.terms = &term.Options{Env: env, Alarms: p.alarms, Journal: p.journal, Losses: p.losses, Security: p.security, Batons: p.batons,
		Brokers: p.brokers, Liveness: p.liveness, Samples: p.samples.Book, Disks: p.load, States: o.States, Notes: o.Notes,
		Stalls: leaderends.NewStalls(p.brokers.LongestSessionTimeout, env.Network.Dial), Leaders: leaders,
		HasConnection: p.server.HasLeader, BrokersChanged: p.view.BrokersChanged, ShuttingDown: p.crashes.ShuttingDown,
		StoppedInOrder: p.crashes.StoppedInOrder, Day: p.load.Day}
	p.campaign = role.NewCampaign(role.Options{Env: env, Published: p.role, Alarms: p.alarms, Journal: p.journal, Batons: p.batons,
		Brokers: p.brokers, Access: p.access, Liveness: p.liveness, Connect: connect, Duties: p.sessionDuties(), Memory: p.memory,
		AwaitResignation: func(ctx context.Context, b cluster.Broker) error {
			return p.security.Prober(role.ResignTime).AwaitResignation(ctx, brokers.Address(b, env.Config().ControllerListener()))
		},
		NewTerm: func(c term.Claim) *term.Term { return term.New(p.terms, c) }})
	return p
}

// node adds what serves operators.
func (p *parts) node(o Options) *Node {
	reports := report.New(report.Options{Env: p.env, Role: p.role, Alarms: p.alarms, Losses: p.losses, Ensemble: p.ensemble, Memory: p.memory,
		Journal: o.Journal, Batons: p.batons, Brokers: p.brokers, Access: p.access, Liveness: p.liveness, View: p.view, Comparison: p.comparison,
		Backups: p.backups, Security: p.security, Repair: p.repair, WhyNoClaim: p.campaign.WhyNoClaim, Stalls: p.terms.Stalls.Findings,
		Crashes: p.crashes, Barred: p.campaign.Barred})
	return &Node{
		env: p.env, journal: o.Journal, security: p.security, batons: p.batons, history: p.history, comparison: p.comparison,
		campaign: p.campaign, view: p.view, relay: p.relay, server: p.server, day: p.terms.Day, duties: p.processDuties(), serving: o.Serving,
		report: reports,
		commands: operate.New(operate.Options{Env: p.env, Role: p.role, Campaign: p.campaign, Journal: p.journal, Losses: p.losses,
			Security: p.security, Batons: p.batons, Brokers: p.brokers, Liveness: p.liveness, View: p.view, Load: o.Load, Level: o.Level,
			Check: o.Check, ControllerIdles: func(ctx context.Context) bool { return reports.Problems(ctx, 0, "").ControllerIdles() },
			Apply: func(c *config.Config) {
				p.config.Store(c)
				p.access.Refresh()
			}}),
	}
}

// processDuties start and end with the process.
func (p *parts) processDuties() []func(context.Context) {
	return []func(context.Context){
		p.security.WatchStores,
		p.security.WatchReaderFiles,
		func(ctx context.Context) { p.security.WatchKerberos(ctx, p.brokers.Registered) },
		func(ctx context.Context) { p.security.WatchKDC(ctx, p.journal) },
		func(ctx context.Context) { p.security.WatchTokens(ctx, p.journal, p.access.Refresh) },
		p.access.FollowFiles,
		p.access.FollowPrincipal,
		p.history.CopyJournals,
		p.memory.NoteStops,
		p.comparison.Run,
		p.load.Run,
		(&lastday.Recorder{Env: p.env, Role: p.role, Batons: p.batons, Load: p.load, View: p.view, Day: p.terms.Day}).Run,
		p.memory.Store,
		p.samples.Store,
		p.backups.Run,
	}
}

// sessionDuties start and end with each ZooKeeper session.
func (p *parts) sessionDuties() []role.Duty {
	return []role.Duty{
		p.memory.Follow,
		p.losses.Keep,
		p.watchBrokers,
		p.brokers.WatchDynamic,
		func(ctx context.Context, s session.Session) { p.brokers.KeepHosts(ctx, s, p.role) },
		p.crashes.Share,
		p.journal.FollowRestart,
		p.access.FollowBrokers,
		p.access.WatchACLs,
		p.liveness.WatchActive,
		p.liveness.TestConnections,
		p.liveness.AnswerBatons,
		p.liveness.AwaitRestarts,
		func(ctx context.Context, s session.Session) { term.SampleAsStandby(ctx, s, p.terms, p.role) },
		func(ctx context.Context, s session.Session) { term.SampleAsWatcher(ctx, s, p.terms, p.role) },
		p.view.ReadFirstBrokers,
		p.relay.Answer,
		p.repair.Run,
	}
}

// watchBrokers passes each list of registered brokers to the parts that keep something for each of them.
func (p *parts) watchBrokers(ctx context.Context, s session.Session) {
	p.brokers.Watch(ctx, s, func(registered []cluster.Broker) {
		p.terms.Samples.Registered(registered)
		p.crashes.Listed(registered)
		p.security.PrepareTickets(registered)
		p.liveness.Registered(ctx, registered)
	}, func() {
		p.terms.Samples.ForgetRegistrations()
		p.crashes.Unwatched()
	})
}

// connect opens a ZooKeeper session.
func (p *parts) connect(ctx context.Context, maxBatch int) (session.Session, error) {
	cfg := p.security.ZooKeeper()
	cfg.Log, cfg.Metrics = p.env.Log.Named("zookeeper"), p.env.Metrics.ZooKeeper()
	cfg.LeaderEpoch, cfg.Observe, cfg.MaxBatch = p.ensemble.SawEpoch, true, maxBatch
	cfg.LastCommitted = p.terms.Samples.Committed
	if _, plain := p.env.Network.(process.TCP); !plain {
		cfg.Dialer = func(_, addr string, timeout time.Duration) (net.Conn, error) { // the library passes no context
			return p.env.DialWithin(context.Background(), addr, timeout)
		}
	}
	s, err := zkstore.Connect(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return session.Of(s), nil
}

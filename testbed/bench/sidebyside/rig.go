package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/securetest"
	"baton/testbed/simbroker"
)

// options are what the scenarios are played on.
type options struct {
	partitions int
	brokers    int
	zooKeepers int
	scenarios  []string
	repeat     int // how often each is played
	// newTopics is how many small topics the scenario topics creates. Its large topic has twice as many partitions.
	newTopics int
	// idleTime is how long the scenario memory measures an idle Baton.
	idleTime time.Duration
	// alone leaves out the idle broker beside Baton: ZooKeeper is the only JVM.
	alone bool
	// damaged says in every how many-th partition the preferred replica loses records when all brokers crash; 0: in none.
	damaged int
	// second is the path of the Baton that begins as the standby of the contender baton; empty: the same one.
	second string
	// compared says whether somebody else plays the same, so that the outcomes have to be kept.
	compared bool
	// realCosts makes the stubs take as long for LeaderAndIsr as real brokers do.
	realCosts bool
}

func (o *options) size() string {
	size := fmt.Sprintf("%d on %d", o.partitions, o.brokers)
	switch {
	case o.zooKeepers == 0:
		size += ", zkserver"
	case o.zooKeepers > 1:
		size += fmt.Sprintf(", %d ZooKeepers", o.zooKeepers)
	}
	if o.realCosts {
		size += ", real costs"
	}
	return size
}

// rig is one controller in charge of one cluster of stubs.
type rig struct {
	*receivers
	options
	env       *kafka.Run
	who       *controller
	conn      *zk.Conn
	zooKeeper *ensemble
	cluster   *kafka.Cluster
	authority *kafka.Authority // of certificates; nil without TLS
	process   process
	standby   process // the other Baton, or the second broker beside Kafka's controller; pid 0: none is running
	config    string  // Baton's configuration file; that of the idle broker if empty
	begun     int32   // how often all was set back
	dirty     bool    // whether partitions are not as they began
	steps     int     // of the job that runs; 0: none
	report    func(result)
}

// newRig seeds a cluster, starts the stubs, the real broker, and the controller, and returns when all was told once.
func newRig(ctx context.Context, env *kafka.Run, who *controller, o options, report func(result)) (_ *rig, err error) {
	l := newLayout(o.partitions, o.brokers)
	r := &rig{receivers: &receivers{layout: l}, options: o, env: env, who: who, report: report}
	if r.zooKeeper, err = startEnsemble(ctx, env, o); err != nil {
		return nil, err
	}
	// The session outlives an outage of ZooKeeper.
	r.conn, _, err = zk.Connect(r.zooKeeper.addrs, time.Minute, zk.WithLogger(silent{}))
	if err != nil {
		return nil, err
	}
	env.Cleanup(r.conn.Close)
	if err := createParents(r.conn); err != nil {
		return nil, err
	}
	if who.tls {
		if r.authority, err = kafka.NewAuthority(securetest.PKCS12); err != nil {
			return nil, err
		}
	}
	if o.alone {
		if err := r.withoutKafka(); err != nil {
			return nil, err
		}
	}
	var costs simbroker.Costs
	if o.realCosts {
		costs = simbroker.RealCosts()
	}
	for _, id := range l.brokers {
		s, err := newStub(id, r.zooKeeper.addrs, l, r.authority, costs)
		if err != nil {
			return nil, err
		}
		r.stubs = append(r.stubs, s)
		env.Cleanup(func() { _ = s.close() })
		if err := s.register(); err != nil {
			return nil, fmt.Errorf("registering stub %d: %w", id, err)
		}
	}
	// States are newer than registrations, or those in sync would count as having restarted since.
	if err := l.seed(ctx, r.conn); err != nil {
		return nil, fmt.Errorf("seeding: %w", err)
	}
	return r, r.firstClaim(ctx)
}

func (r *rig) firstClaim(ctx context.Context) error {
	before, err := r.controllerEpoch()
	if err != nil {
		return err
	}
	everything := r.everything(before)
	r.begin(nil, everything)
	if !r.alone {
		if err := r.startKafka(ctx); err != nil {
			return err
		}
	}
	if r.who.baton {
		if !r.alone { // the broker's controller first has to be done
			if _, err := r.wait(ctx, everything); err != nil {
				return fmt.Errorf("the broker's own controller: %w", err)
			}
		}
		if before, err = r.controllerEpoch(); err != nil {
			return err
		}
		everything = r.everything(before)
		r.begin(nil, everything)
		if r.process, err = r.startBaton(ctx, batonproc.FirstID); err != nil {
			return err
		}
	}
	sent, err := r.wait(ctx, everything)
	if err != nil {
		return fmt.Errorf("the first claim: %w", err)
	}
	claimed, err := r.claimedAt()
	if err != nil {
		return err
	}
	r.report(result{Scenario: "first claim", Seconds: everything.last().Sub(claimed).Seconds(), Bytes: sent, Affected: r.partitions})
	return nil
}

// withoutKafka writes the configuration file that Baton otherwise shares with the idle broker.
func (r *rig) withoutKafka() error {
	watcher, err := kafka.NewWatcher(r.env, r.zooKeeper.addrs, "")
	if err != nil {
		return err
	}
	r.cluster = &kafka.Cluster{ZooKeeper: r.zooKeeper.ZooKeeper, Watcher: watcher}
	dir := r.env.TempDir()
	r.config = filepath.Join(dir, "server.properties")
	protocol, stores := kafka.Plaintext, ""
	if r.authority != nil {
		protocol = kafka.SSL
		settings, err := r.authority.Stores(dir, "controller")
		if err != nil {
			return err
		}
		for key, value := range settings {
			stores += key + "=" + value + "\n"
		}
	}
	return os.WriteFile(r.config, fmt.Appendf([]byte(stores), `zookeeper.connect=%s
zookeeper.session.timeout.ms=%d
listener.security.protocol.map=%s:%s
inter.broker.listener.name=%[3]s
inter.broker.protocol.version=3.9
auto.create.topics.enable=false
auto.leader.rebalance.enable=false
`, r.zooKeeper.connectString(), session.Milliseconds(), kafka.Internal, protocol), 0o600)
}

// session is the time-out of the ZooKeeper sessions of brokers and controllers: Kafka's default.
const session = 18 * time.Second

// startKafka starts the real broker, or two if one of them is to be the controller.
func (r *rig) startKafka(ctx context.Context) (err error) {
	server := r.zooKeeper.Servers[0]
	port, err := strconv.Atoi(server.Addr()[strings.LastIndexByte(server.Addr(), ':')+1:])
	if err != nil {
		return err
	}
	o := kafka.Options{Brokers: 1, BrokerHeapMB: brokerHeapMB, Shipped: true, BrokerSession: session, Overrides: map[string]string{},
		ExternalZooKeeper: &kafka.External{Port: port, DataDir: filepath.Dir(server.TxnLogDir())}}
	if !r.who.baton {
		o.Brokers = 2
	}
	if r.authority != nil {
		o.Protocol, o.Authority = kafka.SSL, r.authority
	}
	r.who.broker(&o)
	if r.cluster, err = kafka.New(ctx, r.env, o); err != nil {
		return err
	}
	c, err := r.cluster.WaitController(ctx, func(int) bool { return true })
	if err != nil {
		return err
	}
	r.process = brokerProcess(r.cluster.Broker(c.BrokerID))
	if !r.who.baton {
		r.standby = brokerProcess(r.cluster.Broker(3 - c.BrokerID))
	}
	return nil
}

// controllerEpoch is 0 before the first claim.
func (r *rig) controllerEpoch() (int32, error) {
	data, _, err := r.conn.Get("/controller_epoch")
	if err == zk.ErrNoNode {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("/controller_epoch: %w", err)
	}
	n, err := strconv.ParseInt(string(data), 10, 32)
	return int32(n), err
}

// claimedAt is when the holder of the role became it, after having made sure that it is the controller.
func (r *rig) claimedAt() (time.Time, error) {
	data, stat, err := r.conn.Get("/controller")
	if err != nil {
		return time.Time{}, fmt.Errorf("/controller: %w", err)
	}
	var c struct{ BrokerID int }
	if err := json.Unmarshal(data, &c); err != nil {
		return time.Time{}, fmt.Errorf("/controller: %w", err)
	}
	if c.BrokerID != r.process.id {
		return time.Time{}, fmt.Errorf("%d is the controller, and not %s, which is %d", c.BrokerID, r.who.name, r.process.id)
	}
	return time.UnixMilli(stat.Ctime), nil
}

// everything is what a new controller has to tell: of all replicas, and of all partitions.
func (r *rig) everything(before int32) *goal {
	return &goal{name: "everything",
		needs: func(broker int32, i int) (bool, bool) { return r.layout.has(i, broker), true },
		met:   func(_ int, h *sentState) bool { return h.controller > before }}
}

// timed runs a scenario: it begins with trigger and ends when the last stub has been told. Goals before the last one are
// milestones on the way. Affected is how many partitions it is about.
func (r *rig) timed(ctx context.Context, name string, affected int, absent []*stub, trigger func() error, goals ...*goal) error {
	u, begun, err := r.timedFrom(ctx, absent, func() (time.Time, error) {
		begun := time.Now()
		return begun, trigger()
	}, goals...)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	for _, g := range goals[:len(goals)-1] {
		r.report(result{Scenario: name + ", " + g.name, Seconds: g.last().Sub(begun).Seconds()})
		if g.name == clientsKnow {
			r.report(result{Scenario: name + ", " + clientsFind, Seconds: g.mean().Sub(begun).Seconds()})
		}
	}
	g := goals[len(goals)-1]
	r.report(result{Scenario: name + ", first told", Seconds: goals[0].first.Sub(begun).Seconds()})
	u.Scenario, u.Seconds, u.Affected = name, g.last().Sub(begun).Seconds(), affected
	r.report(u)
	return nil
}

// timedFrom triggers something and returns when all goals are met, with what was used meanwhile. The trigger says when the clock starts.
func (r *rig) timedFrom(ctx context.Context, absent []*stub, trigger func() (time.Time, error), goals ...*goal) (u result, begun time.Time, err error) {
	r.begin(absent, goals...)
	before, err := used(ctx, r.process, r.zooKeeper.ZooKeeper)
	if err != nil {
		return u, begun, err
	}
	others := r.cpuOfOthers()
	if begun, err = trigger(); err != nil {
		return u, begun, err
	}
	sent, err := r.wait(ctx, goals...)
	if err != nil {
		return u, begun, err
	}
	if _, err = r.claimedAt(); err != nil {
		return u, begun, err
	}
	u, err = before.since(ctx)
	u.Bytes, u.Metadata, u.otherCPU = sent, r.metadata, r.cpuOfOthers().since(others)
	return u, begun, err
}

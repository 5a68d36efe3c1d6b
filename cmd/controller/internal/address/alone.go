package address

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"baton/admin"
	"baton/admin/check"
	"baton/admin/facts"
	"baton/admin/facts/brokerview"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/internal/phrase"
	"baton/zkstore/znode"
)

// This file has the look at the brokers alone.

// withoutZooKeeper is Read after ZooKeeper has failed.
func (c *Cluster) withoutZooKeeper(ctx context.Context, only []string, p Purpose, failed *NoZooKeeperError) (*Look, error) {
	switch {
	case p == Znodes && failed.KRaft:
		return nil, ErrKRaft
	case p == Znodes:
		return nil, admin.Unreachable("this command needs ZooKeeper: %s", oneLine(failed))
	}
	v, err := c.askAlone(ctx, "", nil)
	switch {
	case err != nil && failed.KRaft:
		return nil, facts.NoBrokersError(facts.KRaftHasRole, err)
	case err != nil:
		return nil, fmt.Errorf("%w\nThe brokers cannot answer instead: %v", failed, err)
	case v.Controller == snapshot.KRaftController:
		return c.lookAlone(ctx, only, znode.RoleView{}, v, facts.KRaftHasRole)
	case errors.Is(failed, errOutOfReach):
		return c.lookAlone(ctx, only, znode.RoleView{}, v, phrase.Printable(fmt.Sprint("ZooKeeper ", c.zooKeeper(), " ", errOutOfReach)))
	case p == Monitoring && c.zooKeeperRefuses(ctx, v):
		v.NoSettings = errors.New("ZooKeeper may be offline, and then the request would block a broker")
		v.Unknown = append(v.Unknown, snapshot.Missing{What: "whether ZooKeeper works",
			Why:   "no server in the brokers' zookeeper.connect serves this host, and without ZooKeeper no leader can be elected",
			First: "check ZooKeeper from the host of a broker"})
	}
	l, err := c.lookAlone(ctx, only, znode.RoleView{}, v, "ZooKeeper cannot be read")
	if err == nil {
		l.Notes = slices.Insert(l.Notes, 0, oneLine(failed))
	}
	return l, err
}

// ErrKRaft is the answer of a command that the brokers alone cannot serve.
var ErrKRaft = errors.New("the controller runs in KRaft mode, and this command needs one that uses ZooKeeper")

func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", ". ") }

// refusalWait is how long a refusal of ZooKeeper may take. Silence is what a firewall does.
const refusalWait = 500 * time.Millisecond

// zooKeeperRefuses reports whether the brokers' own ZooKeeper looks offline, and not just out of reach.
func (c *Cluster) zooKeeperRefuses(ctx context.Context, v *brokerview.View) bool {
	uses := func(n brokerview.Node) bool {
		return onHost(n.Settings["zookeeper.connect"], n.Endpoints[0].Host) == c.zooKeeper()
	}
	if len(c.config.ZooKeeperServers) == 0 || !slices.ContainsFunc(v.Brokers, uses) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, refusalWait)
	defer cancel()
	servers := check.AskEnsemble(ctx, c.config, nil)
	return !slices.ContainsFunc(servers, func(s admin.ZooKeeperServer) bool { return !s.Offline && !s.NotServing }) &&
		slices.ContainsFunc(servers, func(s admin.ZooKeeperServer) bool {
			return s.NotServing || strings.HasSuffix(s.Error, syscall.ECONNREFUSED.Error())
		})
}

// underKRaft is Read if ZooKeeper names a KRaft controller. Without a bootstrap server, the registered brokers lead to the others.
func (c *Cluster) underKRaft(ctx context.Context, only []string, p Purpose, role znode.RoleView) (*Look, error) {
	if p == Znodes {
		return nil, ErrKRaft
	}
	registered, _, err := c.session.Reader.ReadBrokers(ctx)
	if err != nil {
		return nil, c.readError(err)
	}
	listener, seeds := "", []string(nil)
	if c.seed == nil {
		if len(registered) == 0 {
			return nil, errors.New("the cluster runs in KRaft mode, so ZooKeeper knows no broker: name one with --bootstrap-server")
		}
		listener = c.chooseListener(ctx, registered)
		for _, b := range registered {
			if e, ok := b.Endpoint(listener); ok {
				seeds = append(seeds, e.Address())
			}
		}
		if len(seeds) == 0 {
			return nil, facts.NoBrokersError(facts.KRaftHasRole,
				fmt.Errorf("broker %d: %s", registered[0].ID, c.noListener(registered[0], listener)))
		}
	}
	v, err := c.askAlone(ctx, listener, seeds)
	if err != nil {
		return nil, facts.NoBrokersError(facts.KRaftHasRole, err)
	}
	return c.lookAlone(ctx, only, role, v, facts.KRaftHasRole)
}

// askAlone also begins with the brokers that the bootstrap server has named, because that may be restarting by now.
func (c *Cluster) askAlone(ctx context.Context, listener string, seeds []string) (*brokerview.View, error) {
	c.Progress("asking the brokers for the topics")
	if c.seed != nil {
		seeds = slices.Clone(c.Bootstrap)
		for _, b := range c.seed.brokers[:min(len(c.seed.brokers), triedBrokers)] {
			seeds = append(seeds, b.Endpoints[0].Address())
		}
	}
	if c.asker == nil {
		c.asker = &brokerview.Reader{Dial: c.Client.dial, Listener: listener}
	}
	return c.asker.Read(ctx, seeds, c.id)
}

// lookAlone completes what the brokers have said. why is the reason for this source.
func (c *Cluster) lookAlone(ctx context.Context, only []string, role znode.RoleView, v *brokerview.View,
	why string) (_ *Look, err error) {
	l := &Look{config: c.config, role: role, facts: facts.ForVerdict(c.config, role), status: facts.StatusWithoutBaton("", 0, nil)}
	l.status.ZooKeeper.Connected = c.session != nil
	for _, n := range v.Brokers {
		b := check.Broker{Broker: n.Broker, Addr: n.Addr(), Configs: n.Settings, Denied: brokerview.Denied(n.SettingsErr)}
		if n.Err != nil {
			b.Err = n.Err.Error()
		} else if n.SettingsErr != nil {
			b.ConfErr = n.SettingsErr.Error()
		}
		l.brokers = append(l.brokers, b)
	}
	if n := v.SilentBaton; n != nil {
		l.facts.UnreachedBaton = &verdict.UnreachedBaton{ID: n.ID, Address: n.Addr(), Why: n.Err.Error()}
	}
	l.NoSettings = c.whyNoSettings(l.brokers)
	c.Progress("reading the settings of the topics, and the sizes of their logs")
	c.history = c.askSizes(ctx, l.brokers)
	source := c.newSource(l, func() {})
	source.NoZooKeeper, source.Logged = why, c.history.Logged
	source.Brokers = func(context.Context) (*brokerview.View, error) { return v, nil }
	if l.Cluster, err = source.Collect(ctx, facts.Selection{Only: only}); err != nil {
		return nil, err
	}
	c.complete(l)
	l.Notes = append(l.gaps(), fmt.Sprintf("read from %s alone, because %s", l.askedBrokers(), why))
	return l, nil
}

package address

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"baton/admin"
	"baton/admin/check"
	"baton/admin/facts"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/analysis/usage"
	"baton/analysis/verdict"
	"baton/config"
	"baton/internal/phrase"
	"baton/zkstore/znode"
)

// readWait is so long that the time limit of the command decides.
const readWait = time.Hour

// Look is the cluster at one time.
type Look struct {
	facts.Cluster
	// Notes say what the look could not find out, and which flag helps. The last one says what was read.
	Notes []string
	// NoSettings is why no broker has shown its settings, "" if one has.
	NoSettings string

	config  *config.Config
	role    znode.RoleView
	brokers brokers
	facts   verdict.Facts
	status  admin.Status
}

// Purpose says whether the brokers may answer instead of ZooKeeper.
type Purpose int

// The purposes.
const (
	Znodes     Purpose = iota // they may not
	State                     // they may
	Monitoring                // they may, but the command can be repeated for hours, so it must not block brokers that lack ZooKeeper
	Stopping                  // they may. As for Monitoring, the active Baton is asked, too
)

// Look is Read from ZooKeeper.
func (c *Cluster) Look(ctx context.Context, only []string) (*Look, error) {
	return c.Read(ctx, only, Znodes)
}

// Read reads some topics, or all if only is empty.
func (c *Cluster) Read(ctx context.Context, only []string, p Purpose) (*Look, error) {
	defer c.Progress("")
	if len(only) == 0 {
		only = nil
	}
	role, err := c.readRole(ctx)
	switch failed, brokersAnswer := errors.AsType[*NoZooKeeperError](err); {
	case brokersAnswer:
		return c.withoutZooKeeper(ctx, only, p, failed)
	case err != nil:
		return nil, err
	case facts.UnderKRaft(role):
		return c.underKRaft(ctx, only, p, role)
	case c.seed != nil && c.seed.kraft: // /controller was deleted too early, or after the migration
		c.Close() // the next look asks the bootstrap server again
		return c.withoutZooKeeper(ctx, only, p, &NoZooKeeperError{KRaft: true, Err: ErrKRaft})
	case p == Monitoring || p == Stopping:
		return c.withBaton(ctx, role, func() (*Look, error) { return c.fromZooKeeper(ctx, only, p, role) })
	}
	return c.fromZooKeeper(ctx, only, p, role)
}

func (c *Cluster) fromZooKeeper(ctx context.Context, only []string, p Purpose, role znode.RoleView) (*Look, error) {
	l, err := c.begin(ctx, role)
	if err != nil {
		return nil, err
	}
	c.Progress("reading the topics, and the sizes of their logs")
	var servers []admin.ZooKeeperServer
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	asking.Go(func() { c.history = c.askSizes(ctx, l.brokers) })
	asking.Go(func() { servers = check.AskEnsemble(ctx, c.config, c.reader) })
	var unreached *verdict.UnreachedBaton
	if p == Monitoring {
		asking.Go(func() { unreached = c.tryController(ctx, l) })
	}
	source := c.newSource(l, asking.Wait)
	source.ZooKeeper, source.Direct = facts.SessionOf(c.session), &facts.Direct{Dial: c.Client.dial, Addresses: map[int32]string{}}
	for _, b := range l.brokers {
		if b.Err == "" {
			source.Direct.Addresses[b.ID] = b.Addr
		}
	}
	if l.Cluster, err = source.Collect(ctx, facts.Selection{Only: only, Wait: readWait}); err != nil {
		return nil, c.readError(err)
	}
	if l.facts, err = facts.WithoutBaton(ctx, c.config, l.role, c.session, "the command has read the cluster from its address"); err != nil {
		return nil, c.readError(err)
	}
	asking.Wait()
	l.facts.UnreachedBaton = unreached
	c.followRestarts(l)
	server, timeout := c.reader.Session()
	l.status = facts.StatusWithoutBaton(server, timeout, servers)
	c.complete(l)
	if c.session.Configs.HidesBrokerConfigs(ctx) {
		l.Notes = []string{"ZooKeeper hides /config/brokers, so the throttles and the dynamic defaults of brokers are unknown: " + withLogin}
	}
	l.Notes = slices.Concat(l.gaps(), l.Notes, []string{l.sources()})
	return l, nil
}

// newSource returns the source for a look. c.history is read after awaitSizes.
func (c *Cluster) newSource(l *Look, awaitSizes func()) *facts.Source {
	s := &facts.Source{Role: l.role, ID: int32(c.config.NodeID), Started: time.Now(), ReadWait: readWait, Config: c.config,
		AddLoad: func(d *snapshot.Document, complete bool) {
			awaitSizes()
			if c.history.FillBrokers(d, c.config.DiskCapacity); complete {
				c.history.FillPartitions(d)
			} else {
				c.history.FillSizes(d)
			}
		}}
	l.brokers.addSettings(s)
	return s
}

func (c *Cluster) readRole(ctx context.Context) (role znode.RoleView, err error) {
	if err = c.connect(ctx); err != nil {
		return role, err
	}
	if role, err = c.session.Role.ReadRole(ctx); err != nil {
		return role, c.readError(err)
	}
	return role, nil
}

// begin asks the registered brokers for their settings.
func (c *Cluster) begin(ctx context.Context, role znode.RoleView) (l *Look, err error) {
	l = &Look{config: c.config, role: role}
	l.brokers, err = c.askBrokers(ctx)
	l.NoSettings = c.whyNoSettings(l.brokers)
	return l, err
}

// complete adds what a running Baton knows from its own connections, and removes the id with which the collector has worked.
func (c *Cluster) complete(l *Look) {
	d, f := l.Document, &l.facts
	d.Batons = slices.DeleteFunc(d.Batons, func(id int32) bool { return id == d.Controller.ID })
	d.Controller.ID, d.Controller.FromAddress = -1, true
	if !l.config.States(config.MinISRKey) {
		d.Static.Assumed = cmp.Or(l.NoSettings, d.Static.Assumed)
		if i := slices.IndexFunc(l.brokers, func(b check.Broker) bool { return b.Err == "" && !hasSettings(b) }); i >= 0 {
			d.Static.Assumed = c.whyNoSettings(l.brokers[i : i+1]) // its value may be the highest
		}
	}
	f.Now = time.Now()
	f.Control.FromAddress, f.Control.Self, f.Control.SelfID = true, "", 0
	f.Control.ZooKeeper = admin.Ensemble(l.status.ZooKeeper.Servers)
	someAnswer := l.brokers.answered() > 0 // otherwise the cause is probably this host or its login
	if !someAnswer && len(l.brokers) > 0 {
		f.NoBrokerAnswers = l.NoSettings
	}
	for _, b := range l.brokers {
		if b.Addr == "" || !someAnswer {
			b.Err = ""
		}
		f.Brokers[b.ID] = l.Asked(b.Broker, b.Err)
	}
	l.AddTo(f)
	verdict.Annotate(f)
}

// gaps says what is missing because of the brokers or the login.
func (l *Look) gaps() (notes []string) {
	assumed := fmt.Sprintf("%s=%d is assumed for topics without a value of their own", config.MinISRKey, l.Static.MinISR)
	if l.brokers.answered() == 0 {
		return []string{"no broker could be asked, so sizes and failed log directories are unknown, and " + assumed + ": " + l.NoSettings}
	}
	if l.NoSettings != "" {
		notes = append(notes, "the brokers' settings are unknown, so "+assumed+": "+l.NoSettings)
	}
	var ids []string
	why := ""
	for _, b := range slices.Backward(l.Brokers) {
		if b.LoadError != "" {
			ids, why = slices.Insert(ids, 0, fmt.Sprint(b.ID)), phrase.Printable(b.LoadError)
		}
	}
	if len(ids) > 0 {
		notes = append(notes, fmt.Sprintf("sizes and failed log directories are unknown on %s (%s): %s",
			phrase.Many(len(ids), "broker"), phrase.Some(ids, namedItems, len(ids)), why))
	}
	return notes
}

// askedBrokers says how many brokers have answered.
func (l *Look) askedBrokers() string {
	return fmt.Sprintf("%d of %s", l.brokers.answered(), phrase.Many(len(l.brokers)+len(l.Away), "broker"))
}

// sources says what was read, and which Baton knows more.
func (l *Look) sources() string {
	text := "read from ZooKeeper and " + l.askedBrokers()
	for _, b := range l.facts.Control.Batons {
		if b.Active {
			text += phrase.Printable(fmt.Sprintf(". %s on %s is the controller, and knows more", phrase.Baton(b.ID, b.Name), b.Host))
		}
	}
	return text
}

// Status returns the status with its verdict. The look needs all topics.
func (l *Look) Status() admin.Status {
	st := l.status
	facts.AddRole(&st, l.role, l.facts.Control != nil && !l.facts.Control.NoTakeover)
	facts.AddCluster(&st, &l.Cluster)
	st.LogDirsWork = !slices.ContainsFunc(l.Brokers, func(b snapshot.Broker) bool {
		return len(b.LogDirs) == 0 || l.facts.Brokers[b.ID].FailedDir
	})
	if l.needsRepair() {
		l.facts.Remedy = balance.RemedyOf(l.Document)
	}
	st.Verdict = new(verdict.Judge(&l.facts, 0))
	return st
}

func (l *Look) needsRepair() bool {
	for t, p := range l.AllPartitions() {
		if len(p.Offline) > 0 && !t.Deleting {
			return true
		}
	}
	return usage.NeedsRoom(l.Document) || verdict.HasCrowded(l.Document, l.Healthy)
}

// Check checks the cluster for a takeover, or with leave for a migration to KRaft. gaps are as in Look.Notes.
func (c *Cluster) Check(ctx context.Context, leave bool) (_ check.Report, gaps []string, _ error) {
	defer c.Progress("")
	role, err := c.readRole(ctx)
	if err != nil {
		return check.Report{}, nil, err
	}
	l, err := c.begin(ctx, role)
	if err != nil {
		return check.Report{}, nil, err
	}
	if !leave && l.role.Phase() == znode.Migrated && len(l.brokers) == 0 {
		return check.Report{}, nil, kraftError(c.zooKeeper())
	}
	if l.NoSettings != "" && len(l.brokers) > 0 {
		gaps = []string{"the brokers' settings are not checked: " + l.NoSettings}
	}
	c.Progress("reading the topics")
	settings := *c.config
	settings.InterBrokerListener = c.chooseListener(ctx, l.brokers.registered())
	handOver := func(context.Context, *config.Config) (r check.Reader, _ error) { // the check closes it
		r, c.reader = c.reader, nil
		return r, nil
	}
	if leave {
		return check.EvaluateLeave(c.prober().GatherLeave(ctx, &settings, handOver)), gaps, nil
	}
	return check.Evaluate(c.prober().Gather(ctx, &settings, handOver)), gaps, nil
}

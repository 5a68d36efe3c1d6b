package address

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"baton/admin"
	"baton/check"
	"baton/config"
	"baton/explain/problems"
	"baton/internal/base/phrase"
	"baton/internal/capacity/balance"
	"baton/internal/capacity/usage"
	"baton/internal/report/facts"
	"baton/internal/report/status"
	"baton/snapshot"
	"baton/zkstore"
)

// readWait is so long that the time limit of the command decides.
const readWait = time.Hour

// Look is the cluster at one time.
type Look struct {
	facts.Cluster
	// Notes say what the look could not find out, and which flag helps. The last one says what no look can know.
	Notes []string
	// NoSettings is why no broker has shown its settings, "" if one has.
	NoSettings string

	config  *config.Config
	role    zkstore.RoleView
	brokers brokers
	facts   problems.Facts
	status  admin.Status
}

// Look reads some topics, or all if only is empty.
func (c *Cluster) Look(ctx context.Context, only []string) (*Look, error) {
	defer c.Progress("")
	if len(only) == 0 {
		only = nil
	}
	l, err := c.begin(ctx)
	if err != nil {
		return nil, err
	}
	if l.role.Phase() == zkstore.Migrated && len(l.brokers) == 0 { // ZooKeeper has at most an old copy
		return nil, kraftError(c.zooKeeper())
	}
	c.Progress("reading the topics, and the sizes of their logs")
	var servers []admin.ZooKeeperServer
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	asking.Go(func() { c.history = c.askSizes(ctx, l.brokers) })
	asking.Go(func() { servers = check.AskEnsemble(ctx, c.config, c.reader) })
	source := facts.Source{ZooKeeper: c.session, Role: l.role, ID: int32(c.config.NodeID), Started: time.Now(), ReadWait: readWait,
		AddLoad: func(d *snapshot.Document, _ bool) {
			asking.Wait()
			c.history.FillBrokers(d, c.config.DiskCapacity)
			c.history.FillPartitions(d)
		}}
	l.brokers.addSettings(&source, c.config)
	if l.Cluster, err = source.Collect(ctx, facts.Selection{Only: only, Wait: readWait}); err != nil {
		return nil, c.readError(err)
	}
	if l.facts, err = facts.WithoutBaton(ctx, c.config, l.role, c.session, "the command has read the cluster from its address"); err != nil {
		return nil, c.readError(err)
	}
	server, timeout := c.reader.Session()
	l.status = status.WithoutBaton(server, timeout, servers)
	l.complete()
	if c.session.HidesBrokerConfigs(ctx) {
		l.Notes = []string{"ZooKeeper hides /config/brokers, so the throttles and the dynamic defaults of brokers are unknown: " + withLogin}
	}
	l.Notes = slices.Concat(l.gaps(), l.Notes, []string{c.limits(l)})
	return l, nil
}

// begin reads the role, and asks the brokers for their settings.
func (c *Cluster) begin(ctx context.Context) (l *Look, err error) {
	if err := c.connect(ctx); err != nil {
		return nil, err
	}
	l = &Look{config: c.config}
	if l.role, err = c.session.ReadRole(ctx); err != nil {
		return nil, c.readError(err)
	}
	l.brokers, err = c.askBrokers(ctx)
	l.NoSettings = c.whyNoSettings(l.brokers)
	return l, err
}

// complete adds what a running Baton knows from its own connections, and removes the id with which the collector has worked.
func (l *Look) complete() {
	d, f := l.Document, &l.facts
	d.Batons = slices.DeleteFunc(d.Batons, func(id int32) bool { return id == d.Controller.ID })
	d.Controller.ID, d.Controller.FromAddress = -1, true
	if !l.config.Given(minISRKey) {
		d.Static.Assumed = l.NoSettings
	}
	f.Now = time.Now()
	f.Control.FromAddress, f.Control.Self, f.Control.SelfID = true, "", 0
	f.Control.ZooKeeper = admin.Ensemble(l.status.ZooKeeper.Servers)
	someAnswer := l.brokers.answered() > 0 // otherwise the cause is probably this host or its login
	if !someAnswer && len(l.brokers) > 0 {
		f.NoBrokerAnswers = l.NoSettings
	}
	for _, b := range l.brokers {
		known := problems.BrokerFacts{Rack: b.Rack}
		if len(b.Endpoints) > 0 {
			known.Host = b.Endpoints[0].Host
		}
		if b.Err != "" && b.Addr != "" && someAnswer {
			known.Silent, known.Why, known.New = f.Now, b.Err, problems.Failure{Since: f.Now, Why: b.Err}
		}
		if info := d.Broker(b.ID); info != nil {
			known.FailedDir = slices.ContainsFunc(info.LogDirs, func(dir snapshot.LogDir) bool { return dir.Error != "" })
		}
		f.Brokers[b.ID] = known
	}
	l.AddTo(f)
	problems.Annotate(f)
}

// gaps says what is missing because of the brokers or the login.
func (l *Look) gaps() (notes []string) {
	assumed := fmt.Sprintf("%s=%d is assumed for topics without a value of their own", minISRKey, l.config.MinInsyncReplicas)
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

// limits says what only a running Baton knows.
func (c *Cluster) limits(l *Look) string {
	text := fmt.Sprintf("read from ZooKeeper %s and %d of %s. One look shows no traffic, no history, no lost records, "+
		"and no broker that stalls or shuts down", c.zooKeeper(), l.brokers.answered(), phrase.Many(len(l.brokers), "broker"))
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
	status.AddRole(&st, l.role)
	status.AddCluster(&st, &l.Cluster)
	st.LogDirsWork = !slices.ContainsFunc(l.Brokers, func(b snapshot.Broker) bool {
		return len(b.LogDirs) == 0 || l.facts.Brokers[b.ID].FailedDir
	})
	if l.needsRepair() {
		l.facts.Remedy = balance.RemedyOf(l.Document)
	}
	st.Verdict = new(problems.Judge(&l.facts, 0))
	return st
}

func (l *Look) needsRepair() bool {
	for t, p := range l.AllPartitions() {
		if len(p.Offline) > 0 && !t.Deleting {
			return true
		}
	}
	return usage.NeedsRoom(l.Document) || problems.HasCrowded(l.Document, l.Healthy)
}

// Check checks the cluster for a takeover, or with leave for a migration to KRaft. gaps are as in Look.Notes.
func (c *Cluster) Check(ctx context.Context, leave bool) (_ check.Report, gaps []string, _ error) {
	defer c.Progress("")
	l, err := c.begin(ctx)
	if err != nil {
		return check.Report{}, nil, err
	}
	if !leave && l.role.Phase() == zkstore.Migrated && len(l.brokers) == 0 {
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

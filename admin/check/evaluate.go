package check

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"baton/epoch"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/zkstore/znode"
)

// Evaluate checks the facts, starting with ZooKeeper.
func Evaluate(f *Facts) Report {
	e := &evaluation{Facts: f}
	e.servers()
	e.certificates()
	e.kerberosServices()
	e.token()
	e.session()
	// Without the facts, the other checks would wrongly succeed.
	switch {
	case f.Session.Err != "" || len(f.ReadErrs) > 0:
	case f.OnlyCluster:
		e.onlyCluster()
	default:
		e.activeController()
		e.role()
		e.exposedSecrets()
		e.backups()
		e.detection()
		e.epochs()
		e.identity()
		e.registrations()
		e.brokers()
		e.racks()
		e.disks()
		e.protocols()
		e.listeners()
		e.addresses()
		e.peers()
		e.readerLogin()
		e.connectionLimits()
		e.connectionRates()
		e.authentication()
		e.kerberosUsers()
		e.settings()
		e.recovery()
		e.consumerQuota()
		e.workInProgress()
		e.unreadable()
	}
	return e.report()
}

func (e *evaluation) report() Report { return NewReport(e.found, e.Session.Err != "") }

// NewReport counts findings.
func NewReport(found []Finding, unreachable bool) Report {
	r := Report{Findings: found, Unreachable: unreachable}
	for _, x := range found {
		switch x.Level {
		case OK:
			r.OK++
		case Warn:
			r.Warnings++
		case Fail:
			r.Failures++
		}
	}
	return r
}

type evaluation struct {
	*Facts
	found []Finding
}

func (e *evaluation) add(l Level, item, fix, detail string, args ...any) {
	e.found = append(e.found, Finding{Level: l, Item: item, Detail: fmt.Sprintf(detail, args...), Fix: fix})
}

// harms says of the last finding when a takeover would do harm.
func (e *evaluation) harms(when harm) { e.found[len(e.found)-1].harm = when }

// brokersBy groups the brokers for which value returns true. It yields each value in ascending order, with the ids of its brokers as a text.
func (e *evaluation) brokersBy(value func(Broker) (string, bool)) iter.Seq2[string, string] {
	ids := map[string][]string{}
	for _, b := range e.Brokers {
		if v, ok := value(b); ok {
			ids[v] = append(ids[v], fmt.Sprint(b.ID))
		}
	}
	return func(yield func(string, string) bool) {
		for _, v := range ordered.Keys(ids) {
			if !yield(v, joinFirst(ids[v])) {
				return
			}
		}
	}
}

// brokerIDs returns the ids of the brokers that match.
func (e *evaluation) brokerIDs(match func(Broker) bool) (ids []string) {
	for _, b := range e.Brokers {
		if match(b) {
			ids = append(ids, fmt.Sprint(b.ID))
		}
	}
	return ids
}

func (e *evaluation) servers() {
	for _, s := range e.Servers {
		item := "ZooKeeper " + s.Addr
		switch {
		case s.Err == "" && s.Mode == "":
			e.add(OK, item, "", "reachable")
		case s.Err == "":
			e.add(OK, item, "", "%s", s.text())
		case e.Session.Err == "" && s.Err == noQuorum:
			e.add(Warn, item, "read its log: usually it cannot reach the other servers", "%s", s.Err)
		case e.Session.Err == "":
			e.add(Warn, item, "start the server, or remove it from zookeeper.connect", "not reachable: %s", s.Err)
		default:
			e.add(Fail, item, "start the server, or correct zookeeper.connect", "not reachable: %s", s.Err)
		}
	}
}

const unlessLost = "If it is right, no broker has started yet, or ZooKeeper has lost its data"

func (e *evaluation) session() {
	const item = "ZooKeeper session"
	s, c := e.Session, e.Config
	if s.Err != "" {
		fix := "check zookeeper.connect, the network and ZooKeeper's own log"
		if c.ZooKeeperLogin != nil {
			fix = "check the login in " + c.JAASFile + ", zookeeper.connect, the network and ZooKeeper's own log"
		}
		e.add(Fail, item, fix, "cannot be opened: %s", s.Err)
		return
	}
	if s.Timeout != c.ZooKeeperSessionTimeout && !e.OnlyCluster {
		e.add(Warn, item, "set zookeeper.session.timeout.ms between ZooKeeper's minSessionTimeout and maxSessionTimeout",
			"requested timeout %v, got %v", c.ZooKeeperSessionTimeout, s.Timeout)
	} else {
		as := ""
		if c.ZooKeeperLogin != nil {
			as = ", logged in as user " + c.ZooKeeperLogin.User
		}
		e.add(OK, item, "", "opened on %s, timeout %v%s", s.Server, s.Timeout, as)
	}
	if e.Role.Protection != "" && !e.OnlyCluster {
		e.add(Fail, "ZooKeeper ACLs", e.Role.ProtectionRemedy(), "%s", e.Role.Protection)
	}
	for _, err := range e.ReadErrs {
		e.add(Fail, "reading ZooKeeper", "check the znodes' ACLs and ZooKeeper's log", "%s", err)
	}
	if len(e.ReadErrs) > 0 {
		return
	}
	switch {
	case !s.HasChroot:
		e.add(Fail, "chroot", "correct the path at the end of zookeeper.connect; only brokers create it. "+unlessLost,
			"%s does not exist", c.ZooKeeperChroot)
	case c.ZooKeeperChroot != "":
		e.add(OK, "chroot", "", "%s exists", c.ZooKeeperChroot)
	}
	if e.ClusterID == "" {
		e.add(Fail, "cluster id", "correct zookeeper.connect. "+unlessLost, "/cluster/id does not exist")
	} else {
		e.add(OK, "cluster id", "", "%s", e.ClusterID)
	}
}

func (e *evaluation) activeController() {
	const item = "/controller"
	h, epoch := e.Role.Controller, e.Role.Epoch
	switch {
	case e.Role.Bad[item] != "":
		return // reported by unreadable()
	case h == nil:
		e.add(Warn, item, "", "no active controller at the moment; controller epoch %d", epoch)
	case h.KRaftEpoch > 0:
		e.add(Fail, item, "Baton does not take the role from KRaft controllers",
			"the active controller is KRaft controller %d (kraftControllerEpoch %d): the cluster is migrating", h.BrokerID, h.KRaftEpoch)
	case h.Owner == 0:
		e.add(Fail, item, "delete it with zookeeper-shell, after any persistent znodes in /brokers/ids",
			"names controller %d, but is not ephemeral: no session holds it, so no controller can take the role", h.BrokerID)
	case h.Baton != nil:
		level := OK
		if h.BrokerID == int32(e.Config.NodeID) && h.Baton.Name != e.Config.InstanceName {
			level = Fail
		}
		e.add(level, item, "", "the active controller is Baton %d (%s, version %s); controller epoch %d", h.BrokerID, h.Baton.Name, h.Baton.Version, epoch)
	case !e.registered(h.BrokerID):
		e.add(Warn, item, "wait until its session has expired, then check again",
			"the active controller is broker %d, which is not registered; controller epoch %d", h.BrokerID, epoch)
	default:
		e.add(OK, item, "", "the active controller is broker %d; controller epoch %d", h.BrokerID, epoch)
	}
	if e.Role.EpochVersion < 0 && e.Role.Bad["/controller_epoch"] == "" {
		e.add(Warn, "/controller_epoch", "", "does not exist: no controller has been elected in this tree")
	}
}

func (e *evaluation) registered(id int32) bool {
	return slices.ContainsFunc(e.Brokers, func(b Broker) bool { return b.ID == id && !b.Baton })
}

func (e *evaluation) role() {
	e.migration()
	if h := e.Role.Hold; h != nil {
		e.add(Warn, "/baton/hold", "`baton takeover` removes it", "set by %s at %s: %s",
			h.Who, h.When.UTC().Format("2006-01-02 15:04:05Z"), cmp.Or(h.Why, "no reason given"))
	} else if e.Role.Bad["/baton/hold"] == "" {
		e.add(OK, "/baton/hold", "", "not set")
	}
	var others []string
	for _, m := range e.Role.Members {
		if m.ID != int32(e.Config.NodeID) {
			others = append(others, fmt.Sprintf("%d (%s, %s, version %s)", m.ID, m.Name, m.Mode, m.Version))
		}
	}
	if len(others) > 0 {
		e.add(OK, "other Batons", "", "%s", strings.Join(others, ", "))
	}
}

// exposedSecrets does not stop a takeover, because a Baton that runs has had the file already.
func (e *evaluation) exposedSecrets() {
	if why := e.Config.ExposedSecrets; why != "" {
		e.add(Fail, "secrets", "Baton does not start until then", "%s", why)
		e.harms(never)
	}
}

// backups is no warning, because an operator may save ZooKeeper's own files instead.
func (e *evaluation) backups() {
	if e.Config.BackupDir == "" {
		e.add(OK, "backup.dir", "", "empty, so this Baton saves no backups: remove the setting, unless ZooKeeper is backed up in another way")
	}
}

// migration checks for a migration to KRaft. Remains of a migration that was rolled back are only a warning.
func (e *evaluation) migration() {
	const item = "/migration"
	switch what, remedy := e.Role.Leftover(); {
	case e.Role.Migration != "":
		e.add(Fail, item, "finish the migration, or roll it back; Baton does not claim the role during a migration", "active: %s", e.Role.Migration)
	case e.Role.Bad[item] != "": // reported by unreadable()
	case what != "":
		e.add(Warn, item, remedy, "%s", what)
	case e.Role.Phase() == znode.Provisioned:
		e.add(Warn, item, "run `baton handback` before the first broker gets zookeeper.metadata.migration.enable=true; "+
			"if the KRaft controllers were stopped for good, delete /migration", "a migration to KRaft is prepared: Baton takes the role from a broker only by `baton takeover`")
	default:
		e.add(OK, item, "", "no migration to KRaft")
	}
}

// epochs looks for partition states with a higher controller epoch than /controller_epoch: KRaft controllers wrote them, or /controller_epoch was lost or
// restored from a backup.
func (e *evaluation) epochs() {
	const item = "/controller_epoch"
	switch top := e.Topics.HighestEpoch; {
	case e.Role.Bad[item] != "":
	case top > epoch.MaxController:
		e.add(Fail, item, "correct controller_epoch in this znode; until then, Baton elects no leader for the partition and does not take the role from a broker",
			"%s has controller epoch %d, which is too high: a new controller needs a higher one", e.Topics.HighestPath, top)
		e.harms(insteadOfWork)
	case int32(top) > e.Role.Epoch:
		e.add(Warn, item, "Baton raises /controller_epoch when it claims the role; Kafka's own controller elects no leaders for such partitions",
			"it is %d, but %s has controller epoch %d", e.Role.Epoch, e.Topics.HighestPath, top)
	}
}

func (e *evaluation) workInProgress() {
	var items []string
	if len(e.Topics.Deleting) > 0 {
		items = append(items, "topic deletions that will be continued: "+joinFirst(e.Topics.Deleting))
	}
	if len(e.Topics.Reassigning) > 0 {
		items = append(items, "reassignments that will be continued: "+joinFirst(e.Topics.Reassigning))
	}
	e.add(OK, "work in progress", "", "%s", cmp.Or(strings.Join(items, "; "), "no topic deletions or reassignments"))
}

func (e *evaluation) unreadable() {
	for _, path := range ordered.Keys(e.Role.Bad) {
		e.add(Fail, path, "correct or delete this znode: Baton does not claim the role before, and does not overwrite it", "invalid content: %s", e.Role.Bad[path])
	}
	var bad, topics []string
	for _, b := range e.Topics.Bad {
		if text := b.Path + ": " + b.Reason; strings.Count(b.Path, "/") == strings.Count("/brokers/topics/NAME", "/") {
			topics = append(topics, text)
		} else {
			bad = append(bad, text)
		}
	}
	if len(topics) > 0 {
		e.add(Warn, "unreadable topics", "keep these znodes, and set their content again: `baton status` shows how to get it from a backup",
			"the next controller elects no leaders for them, and brokers that start then do not serve them; %d: %s", len(topics), joinFirst(topics))
	}
	if len(bad) > 0 {
		e.add(Warn, "unreadable znodes", "correct them: neither Baton nor Kafka's own controller elects leaders for these partitions",
			"%d: %s", len(bad), joinFirst(bad))
	}
	e.topics()
}

// joinFirst joins the first items of a list.
func joinFirst(items []string) string { return phrase.Some(items, 10, len(items)) }

// memberByID finds a running Baton by its id.
func memberByID(members []znode.Member, id int32) (znode.Member, bool) {
	for _, m := range members {
		if m.ID == id {
			return m, true
		}
	}
	return znode.Member{}, false
}

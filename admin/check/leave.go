package check

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"baton/config"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/zkstore/znode"
)

// API keys and their highest versions in Kafka 3.9, the only release from which brokers should migrate.
const (
	apiFetch, fetch39             = 1, 17
	apiListOffsets, listOffsets39 = 2, 9
)

// EvaluateLeave checks what prevents a migration of the cluster to KRaft. The facts are those of GatherLeave. Kafka's own checks only log what is
// missing, and some obstacles lose data instead of stopping the migration.
func EvaluateLeave(f *Facts) Report {
	e := &evaluation{Facts: f}
	e.servers()
	e.session()
	e.found = slices.DeleteFunc(e.found, func(x Finding) bool { return x.Level == OK }) // ZooKeeper is only a means here
	if f.Session.Err != "" || len(f.ReadErrs) > 0 || !f.Session.HasChroot || f.Leave == nil {
		r := e.report()
		r.Verdict = "the cluster could not be read"
		return r
	}
	running := e.leavePhase()
	e.leaveController()
	e.leaveBatons()
	for _, b := range e.Brokers {
		if !b.Baton {
			e.leaveBroker(b, running)
		}
	}
	if !running { // later, brokers in KRaft mode are not registered
		e.leaveAbsent()
	}
	e.leaveTopics()
	e.leaveLogs()
	e.leaveOperations()
	e.leaveJob()
	e.leaveConfigs()
	if !running {
		e.leaveManually()
	}
	r := e.report()
	switch {
	case r.Failures > 0:
		r.Verdict = "a migration to KRaft would not start, or would cause damage"
	case running:
		r.Verdict = "the migration can go on"
	default:
		r.Verdict = "the KRaft controllers can be started"
	}
	return r
}

// leavePhase reports the phase of the migration, and whether KRaft controllers lead the cluster.
func (e *evaluation) leavePhase() (running bool) {
	const item = "migration"
	const finish = "clean up first with `baton finish-rollback`: "
	m := e.Role.KRaft
	if e.Role.Bad["/migration"] != "" {
		return false // reported by leaveTopics
	}
	switch e.Role.Phase() {
	case znode.NotStarted:
		e.add(OK, item, "", "not started")
	case znode.Provisioned:
		e.add(OK, item, "", "KRaft controllers are or were running; they have not taken the controller role")
	case znode.EmptyZnode:
		e.add(Fail, item, "delete it: zookeeper-shell HOST:PORT delete /migration",
			"/migration exists, but is empty, because zookeeper-security-migration was run without --enable.path.check: KRaft controllers would wait forever")
	case znode.Loading:
		e.add(Warn, item, "look for errors in the KRaft controller's log if this takes longer than a minute", "%s", e.Role.Migration)
		return true
	case znode.Migrated:
		ids := e.brokerIDs(func(Broker) bool { return true })
		switch {
		case !e.Leave.Still && len(ids) > 0:
			e.add(OK, item, "", "KRaft controller %d leads the cluster; brokers in ZooKeeper mode: %s", m.ControllerID, joinFirst(ids))
		case !e.Leave.Still:
			e.add(OK, item, "", "KRaft controller %d leads the cluster, and all brokers are in KRaft mode: the migration can be finalized", m.ControllerID)
		case len(ids) > 0:
			e.add(Fail, item, "start the KRaft controllers to continue; to end a rollback, run `baton finish-rollback`",
				"no KRaft controller has written to ZooKeeper for %v, and brokers %s are in ZooKeeper mode", StillFor, joinFirst(ids))
			return false
		default:
			e.add(OK, item, "", "no KRaft controller has written to ZooKeeper for %v, and all brokers are in KRaft mode: the migration is finalized, or the KRaft controllers are offline", StillFor)
		}
		return true
	case znode.RolledBack:
		e.add(Fail, item, finish+"another migration would delete the topics that were created since the rollback",
			"rolled back, but /migration still exists (KRaft controller %d, epoch %d, offset %d)", m.ControllerID, m.ControllerEpoch, m.Offset)
	}
	return false
}

func (e *evaluation) leaveController() {
	const item = "/controller"
	top := int32(min(int64(e.Topics.HighestEpoch), 1<<31-1))
	holder := "no controller at the moment"
	if h := e.Role.Controller; h != nil {
		if h.KRaftEpoch > 0 {
			return // leavePhase has it
		}
		kind := "broker"
		if h.Baton != nil {
			kind = "Baton"
		}
		holder = fmt.Sprintf("the active controller is %s %d", kind, h.BrokerID)
	}
	if top > e.Role.Epoch {
		e.add(Fail, item, "run `baton finish-rollback`, which raises /controller_epoch",
			"%s; controller epoch %d, but %s has controller epoch %d: Kafka's controller elects no leader for such partitions", holder, e.Role.Epoch, e.Topics.HighestPath, top)
		return
	}
	level := OK
	if e.Role.Controller == nil {
		level = Warn
	}
	e.add(level, item, "", "%s; controller epoch %d, no partition state has a higher one", holder, e.Role.Epoch)
}

// leaveBatons checks that no Baton is or becomes the controller: brokers that migrate send requests that Baton does not serve, and KRaft
// controllers wait for every id in an assignment.
func (e *evaluation) leaveBatons() {
	const item = "Batons"
	const handback = "run `baton handback`, and keep /baton/hold until the migration is finalized or rolled back"
	h, hold := e.Role.Controller, e.Role.Hold
	switch {
	case h != nil && h.Baton != nil:
		e.add(Fail, item, handback, "Baton %d (%s) is the active controller", h.BrokerID, h.Baton.Name)
	case hold == nil && (len(e.Role.Members) > 0 || len(e.Batons) > 0):
		e.add(Fail, item, handback, "/baton/hold is not set, so a Baton could take the controller role")
	case hold != nil:
		e.add(OK, item, "", "none is the active controller; /baton/hold was set by %s", hold.Who)
	default:
		e.add(OK, item, "", "none has ever run in this cluster")
	}
	for _, id := range ordered.Keys(e.Topics.OnBatons) {
		if slices.Contains(e.Batons, id) && e.whyBrokerID(id) == "" {
			e.add(Fail, "replicas on Batons", "run `baton takeover`, which corrects these assignments, then `baton handback`",
				"%s replicas on Baton %d: %s. KRaft controllers wait for every broker in an assignment",
				countHave(len(e.Topics.OnBatons[id]), "topic"), id, joinFirst(e.Topics.OnBatons[id]))
		}
	}
}

// leaveBroker checks a registered broker. Its worst problem is the finding's level; the others follow.
func (e *evaluation) leaveBroker(b Broker, running bool) {
	item := fmt.Sprintf("broker %d", b.ID)
	switch {
	case b.Addr == "":
		e.add(Fail, item, "set inter.broker.listener.name or control.plane.listener.name to the brokers' value", "has no endpoint on listener %s", e.Config.ControllerListener())
		return
	case b.Err != "":
		e.add(Fail, item, "make sure that this host can connect to every broker", "cannot connect to %s: %s", b.Addr, b.Err)
		return
	case b.APIs[apiFetch].Max < fetch39 || b.APIs[apiListOffsets].Max < listOffsets39:
		e.add(Fail, item, "upgrade it to Kafka 3.9.1 or later", "is older than Kafka 3.9, the only release that should migrate")
		return
	case b.Configs == nil:
		e.add(Fail, item, "allow DescribeConfigs on the cluster to Baton's principal", "its settings cannot be read: %s", b.ConfErr)
		return
	}
	before := len(e.found)
	protocol := b.Configs["inter.broker.protocol.version"]
	if v, err := config.ParseIBP(protocol); err != nil || v != config.LatestIBP {
		e.add(Fail, item, "set inter.broker.protocol.version=3.9 and restart the broker",
			"inter.broker.protocol.version is %s: KRaft controllers with metadata.version 3.9 would reject the broker's registration", protocol)
	}
	if limit, err := strconv.Atoi(b.Configs["reserved.broker.max.id"]); err == nil && b.Configs["broker.id.generation.enable"] == "true" && int(b.ID) > limit {
		e.add(Fail, item, fmt.Sprintf("set broker.id=%d and broker.id.generation.enable=false, and restart the broker", b.ID),
			"its id was generated (it is above reserved.broker.max.id=%d): the broker would not start with %s", limit, config.MigrationKey)
	}
	for _, voter := range strings.Split(b.Configs["controller.quorum.voters"], ",") {
		id, _, _ := strings.Cut(strings.TrimSpace(voter), "@")
		if n, err := strconv.Atoi(id); err == nil && e.registered(int32(n)) {
			e.add(Fail, item, "give the KRaft controllers ids that no broker has", "controller.quorum.voters names %s, and %d is the id of a broker: this broker would not start in KRaft mode", voter, n)
		}
	}
	if b.Migrating() && !running && e.Role.Phase() == znode.NotStarted {
		e.add(Warn, item, "start the KRaft controllers, or remove the setting",
			"%s=true, but no KRaft controller has run yet", config.MigrationKey)
	}
	e.leaveWarnings(item, b)
	if len(e.found) == before {
		e.add(OK, item, "", "Kafka 3.9, inter.broker.protocol.version %s", protocol)
	}
}

// leaveWarnings reports settings that have to change for KRaft mode, or that work otherwise there.
func (e *evaluation) leaveWarnings(item string, b Broker) {
	if dirs := strings.Split(b.Configs["log.dirs"], ","); len(dirs) > 1 {
		e.add(Warn, item, "", "has %d log directories: during the migration, one that fails stops the broker", len(dirs))
	}
	if class := b.Configs["authorizer.class.name"]; isSet(class) {
		e.add(Warn, item, "set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer when the broker restarts in KRaft mode, not earlier",
			"authorizer.class.name is %s, which needs ZooKeeper", class)
	}
	if isSet(b.Configs["control.plane.listener.name"]) {
		e.add(Warn, item, "remove the setting when the broker restarts in KRaft mode", "control.plane.listener.name is set")
	}
	for _, key := range []string{"create.topic.policy.class.name", "alter.config.policy.class.name"} {
		if class := b.Configs[key]; isSet(class) {
			e.add(Warn, item, "set it on the KRaft controllers, too", "%s is %s: in KRaft mode, controllers run the policy", key, class)
		}
	}
	if b.Configs["zookeeper.set.acl"] == "true" {
		e.add(Warn, item, "give the KRaft controllers the brokers' login or certificate for ZooKeeper", "zookeeper.set.acl=true: only the brokers may write to ZooKeeper")
	}
}

// leaveAbsent reports ids in assignments that no broker is registered with.
func (e *evaluation) leaveAbsent() {
	for _, id := range ordered.Keys(e.Leave.Absent) {
		if _, baton := e.Topics.OnBatons[id]; baton && slices.Contains(e.Batons, id) {
			continue // leaveBatons has it
		}
		a := e.Leave.Absent[id]
		e.add(Fail, fmt.Sprintf("broker %d", id), "start the broker, or reassign its replicas: KRaft controllers wait for every broker in an assignment",
			"is not registered, but has replicas of %s (%s)", phrase.Count(a.Partitions, "partition"), joinFirst(a.Topics))
	}
}

func (e *evaluation) leaveTopics() {
	const item = "topics"
	before := len(e.found)
	for _, path := range ordered.Keys(e.Role.Bad) {
		e.add(Fail, path, "correct or delete this znode", "invalid content: %s", e.Role.Bad[path])
	}
	for _, b := range e.Topics.Bad {
		e.add(Fail, b.Path, "correct this znode", "invalid content: %s", b.Reason)
	}
	for _, b := range e.BadBrokers {
		e.add(Fail, b.Path, "restart this broker", "invalid registration: %s", b.Reason)
	}
	if l := e.Leave.WithoutID; len(l) > 0 {
		e.add(Fail, item, "any controller with inter.broker.protocol.version 2.8 or later adds the ids when it takes the role",
			"%d have no topic id, so KRaft controllers would not load the metadata: %s", len(l), joinFirst(l))
	}
	if l := e.Leave.WithoutState; len(l) > 0 {
		e.add(Warn, item, "wait until the controller has elected their leaders",
			"%s no state: KRaft controllers would consider all replicas in sync, which can lose records: %s",
			countHave(len(l), "partition"), joinFirst(l))
	}
	if l := e.Leave.Leaderless; len(l) > 0 {
		e.add(Warn, item, "bring them online first: `baton explain TOPIC-PARTITION` says how",
			"%s no leader, and would have none after the migration: %s", countHave(len(l), "partition"), joinFirst(l))
	}
	if len(e.found) == before {
		e.add(OK, item, "", "%s, %s: all have ids, states and leaders",
			phrase.Count(e.Topics.Count, "topic"), phrase.Count(e.Topics.Partitions, "partition"))
	}
}

func (e *evaluation) leaveOperations() {
	const item = "operations"
	before := len(e.found)
	for _, path := range e.Leave.Requests {
		e.add(Fail, item, "wait until the controller has finished it, or delete the znode", "%s has a request, which KRaft controllers never read", path)
	}
	if l := e.Topics.Deleting; len(l) > 0 {
		e.add(Warn, item, "wait until the deletions are complete",
			"%s being deleted: the logs would stay on the brokers' disks: %s", countAre(len(l), "topic"), joinFirst(l))
	}
	if l := e.Topics.Reassigning; len(l) > 0 {
		e.add(Warn, item, "wait until the reassignments are complete", "%s being reassigned: %s", countAre(len(l), "topic"), joinFirst(l))
	}
	if len(e.found) == before {
		e.add(OK, item, "", "no topic deletion or reassignment in progress")
	}
}

func (e *evaluation) leaveConfigs() {
	for _, b := range e.Leave.BadQuotas {
		e.add(Fail, b.Path, "correct or remove the quota with kafka-configs", "%s: KRaft controllers would stop when they load it", b.Reason)
	}
	if l := e.Leave.Passwords; len(l) > 0 {
		e.add(Warn, "passwords", "set the brokers' password.encoder.secret on the KRaft controllers",
			"encrypted in %s: without the secret, KRaft controllers would use the encrypted text as the password", joinFirst(l))
	}
}

func (e *evaluation) leaveManually() {
	ids := e.brokerIDs(func(Broker) bool { return true })
	e.add(Warn, "manual checks", fmt.Sprintf("KRaft controllers need metadata.version 3.9, cluster id %s and a node.id other than %s; each partition's log directory needs the file partition.metadata",
		e.ClusterID, joinFirst(ids)), "some requirements cannot be checked from here")
}

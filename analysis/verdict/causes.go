package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// This file finds the cause of each partition that needs attention.

const (
	// A broker may take leaderPatience to confirm that it leads, and changePatience to confirm other changes, before that is a problem.
	leaderPatience = 3 * time.Second
	changePatience = 10 * time.Second
	// testPatience is how long it may leave the tests of its connection unanswered.
	testPatience = 4 * time.Second
	// maxNamed is the length of a partition's name that a title has room for.
	maxNamed = 40
)

// origin identifies a cause of partitions' problems.
type origin struct {
	kind   string
	broker int32
	detail string
	leader int32 // of a stuck replica
}

// Kinds of origins. Of causes with the same effects, the earlier one comes first.
const (
	brokersOffline  = "brokers-offline"
	brokerForgotten = "broker-forgotten"
	logDirectory    = "log-directory"
	loginRefused    = "login-refused"
	brokerSilent    = "broker-silent"
	replicasLost    = "replicas-lost-records"
	noLeader        = "no-leader"
	fewReplicas     = "few-replicas"
	replicaStuck    = "replica-stuck"
	catchingUp      = "catching-up"
)

var origins = []string{
	restoreWaits, unknownLogs, brokersOffline, brokerForgotten, logDirectory, brokerStalled, loginRefused, brokerSilent, replicasLost,
	leaderRefuses, noLeader, fewReplicas, replicaStuck, catchingUp,
}

// damage is the partitions with one origin.
type damage struct {
	Effects
	examples   [4][]partition.ID // in the order of the fields of Effects
	electable  int               // offline partitions with an online replica
	withSilent int               // those of them with a replica that does not answer
	awaited    map[int32]int     // how many offline partitions wait for each offline broker
	since      time.Time         // when the first one lost its leader
	wait       *snapshot.Rescue  // of the election that waits longest
	internal   bool              // a coordinator of transactions or groups may use one of the partitions
	lastCopies lastCopies
}

func (dm *damage) setUnconfirmed(ids []partition.ID) {
	ids = slices.SortedStableFunc(slices.Values(ids), func(a, b partition.ID) int { return phrase.UsersFirst(a.Topic, b.Topic) })
	dm.Unconfirmed, dm.examples[1] = len(ids), ids[:min(len(ids), maxExamples)]
}

func (s *scan) damageOf(o origin) *damage {
	if s.damage[o] == nil {
		s.damage[o] = &damage{awaited: map[int32]int{}}
	}
	return s.damage[o]
}

// blame adds a partition that needs attention to its cause.
func (s *scan) blame(t *snapshot.Topic, p *snapshot.Partition, h partition.Health) {
	s.noteLostReplicas(p, h)
	o := s.origin(t, p, h)
	switch o.kind {
	case brokersOffline:
		s.need(t, p, h)
	case rollingRestart:
		s.noteRestartHarm(t, p, h)
	}
	dm, worst := s.damageOf(o), 0
	dm.internal = dm.internal || t.Name == "__transaction_state" || t.Name == "__consumer_offsets"
	switch {
	case h.Offline:
		dm.Offline++
		s.awaits(dm, p, h)
		s.outageOf(o).Add(t, p)
		// `elect unclean` measures the logs first, so it fails if no candidate answers. Beside a silent in-sync replica, the step is
		// to reach that one, which loses nothing.
		answers := func(id int32) bool { return s.accepts(p, id) && s.f.Brokers[id].Silent.IsZero() }
		awaitsSilent := s.d.AwaitsInSyncLog(p) && !slices.ContainsFunc(p.ISR, answers)
		if p.Leader == isr.NoLeader && !p.New && t.Held == "" && !awaitsSilent && slices.ContainsFunc(p.Replicas, answers) {
			if dm.electable++; slices.ContainsFunc(p.Replicas, s.isSilent) {
				dm.withSilent++
			}
		}
		if l := p.LastLeader; l != nil && (dm.since.IsZero() || l.Lost.Before(dm.since)) {
			dm.since = l.Lost
		}
		if p.Rescue != nil && (dm.wait == nil || p.Rescue.Until.After(dm.wait.Until)) {
			dm.wait = p.Rescue
		}
	case h.UnderMinISR:
		dm.RejectWrites, worst = dm.RejectWrites+1, 2
	default:
		dm.UnderReplicated, worst = dm.UnderReplicated+1, 3
	}
	if !h.Offline && h.UnderReplicated {
		dm.lastCopies.note(s, t, p)
	}
	if len(dm.examples[worst]) < maxExamples {
		dm.examples[worst] = append(dm.examples[worst], partition.ID{Topic: t.Name, Number: p.Number})
	}
}

func (s *scan) origin(t *snapshot.Topic, p *snapshot.Partition, h partition.Health) origin {
	if kind := s.f.unknownOrigin(t, p); kind != "" {
		return origin{kind: kind}
	}
	switch {
	case s.refuses(p):
		return origin{kind: leaderRefuses, broker: p.Leader}
	case p.Refusal != "" && s.d.LeaderOnline(p):
		return s.silence(p.Leader)
	case h.Offline && p.Unreadable != "":
		return origin{kind: noLeader, detail: "invalid"}
	case h.Offline && t.Held != "":
		return origin{kind: noLeader, detail: t.Held}
	case h.Offline && p.LostRecords:
		return origin{kind: replicasLost}
	case !h.Offline && h.UnderMinISR && len(p.ISR) >= len(p.Replicas):
		return origin{kind: fewReplicas}
	}
	needed := s.helpers(p, h)
	// An offline broker has its cause anyway, and must not hide that a follower which runs does not get in sync.
	if r, ok := s.stuck(t, p); ok && !h.Offline && slices.ContainsFunc(needed, s.isDown) && !s.isDown(r.Follower) {
		return origin{kind: replicaStuck, broker: r.Follower, leader: p.Leader}
	}
	if slices.ContainsFunc(needed, s.mayStart) {
		return origin{kind: brokersOffline}
	}
	for _, id := range needed {
		if slices.Contains(p.FailedDirs, id) {
			return origin{kind: logDirectory, broker: id}
		}
	}
	if i := slices.IndexFunc(needed, func(id int32) bool { return s.isDown(id) && !s.restart.Restarts(id) }); i >= 0 {
		return origin{kind: brokerForgotten, broker: needed[i]}
	}
	if i := slices.IndexFunc(p.Replicas, s.isStalled); i >= 0 {
		return s.silence(p.Replicas[i])
	}
	for _, id := range p.Replicas {
		if s.isSilent(id) {
			return s.silence(id)
		}
	}
	if _, stuck := s.stuck(t, p); s.lacksRestarting(p, h, needed) && (!stuck || slices.ContainsFunc(needed, s.isDown)) {
		return origin{kind: rollingRestart}
	}
	if h.Offline {
		return origin{kind: noLeader}
	}
	if r, ok := s.stuck(t, p); ok {
		return origin{kind: replicaStuck, broker: r.Follower, leader: p.Leader}
	}
	if h.UnderMinISR && !h.UnderReplicated && len(p.Adding) > 0 {
		return origin{kind: fewReplicas, detail: "copy"}
	}
	return origin{kind: catchingUp}
}

// helpers returns the replicas whose return can help a partition.
func (s *scan) helpers(p *snapshot.Partition, h partition.Health) []int32 {
	if !h.Offline || p.New || len(p.ISR) == 0 || s.needsOtherReplica(p) || comparing(p) && !slices.ContainsFunc(p.ISR, s.mayStart) {
		return p.Replicas
	}
	return p.ISR
}

func comparing(p *snapshot.Partition) bool { return p.Rescue != nil && p.Rescue.Comparing }

func (s *scan) silentFor(id int32) time.Duration {
	if since := s.f.Brokers[id].Silent; !since.IsZero() && !s.isDown(id) {
		if c := s.f.Control; c != nil && c.FromAddress || s.d.BrokersOnly != "" {
			return changePatience // one look cannot wait and see, and the silence may have lasted for hours
		}
		return s.f.Now.Sub(since)
	}
	return 0
}

// isSilent reports whether a broker has not answered for longer than its work explains. A test is no work.
func (s *scan) isSilent(id int32) bool {
	waited := s.silentFor(id)
	return waited >= changePatience || waited >= testPatience && s.f.Brokers[id].FailsTests
}

// silence is the origin for a broker that does not work with Baton. One that refuses a login does not hang, and a restart would not help.
func (s *scan) silence(id int32) origin {
	if s.isStalled(id) {
		return origin{kind: brokerStalled, broker: id}
	}
	if s.f.Brokers[id].New.Refused {
		return origin{kind: loginRefused, broker: id}
	}
	return origin{kind: brokerSilent, broker: id}
}

// causes describes what blame has found, and the brokers that are a problem without any partition.
func (s *scan) causes() (out []Cause) {
	s.addUnknown()
	if len(s.down) > 0 {
		s.damageOf(origin{kind: brokersOffline})
	}
	if len(s.restart.down) > 0 {
		s.damageOf(origin{kind: rollingRestart})
	}
	for _, b := range s.d.Brokers {
		ids := s.f.Brokers[b.ID].Unconfirmed
		if len(ids) == 0 && s.load[b.ID].State == Suspected { // it counts as offline
			continue
		}
		if waited := s.silentFor(b.ID); s.isSilent(b.ID) || waited >= leaderPatience && len(ids) > 0 || s.isStalled(b.ID) {
			s.damageOf(s.silence(b.ID)).setUnconfirmed(ids)
		}
		if facts := s.f.Brokers[b.ID]; facts.New.Refused && s.f.Now.Sub(facts.New.Since) >= leaderPatience && !s.isDown(b.ID) {
			s.damageOf(s.silence(b.ID))
		}
	}
	for id := range s.replaceable {
		if s.isForgotten(id) { // its partitions may all count for other causes
			s.damageOf(origin{kind: brokerForgotten, broker: id})
		}
	}
	for _, id := range s.withFailedDir() {
		s.damageOf(origin{kind: logDirectory, broker: id})
	}
	order := slices.SortedFunc(maps.Keys(s.damage), func(a, b origin) int {
		x, y := s.damage[a], s.damage[b]
		return cmp.Or(cmp.Compare(y.Offline, x.Offline), cmp.Compare(y.Unconfirmed, x.Unconfirmed), cmp.Compare(y.RejectWrites, x.RejectWrites),
			cmp.Compare(slices.Index(origins, a.kind), slices.Index(origins, b.kind)), cmp.Compare(a.broker, b.broker),
			cmp.Compare(a.detail, b.detail), cmp.Compare(a.leader, b.leader))
	})
	if i := slices.Index(order, origin{kind: rollingRestart}); i >= 0 { // the steps of the others do more than wait
		order = append(slices.Delete(order, i, i+1), origin{kind: rollingRestart})
	}
	for _, o := range order {
		out = append(out, s.cause(o, s.damage[o]))
	}
	return slices.Concat(out, s.unexplainedStop(out), s.unknownLeaders(), s.slowBrokers(), s.demotedBrokers())
}

func (c *Cause) fewReplicas(o origin) {
	if o.detail == "" {
		c.Details = append(c.Details, "There are fewer replicas than min.insync.replicas, which brokers before Kafka 3.7 do not allow.")
		c.Steps = step("Add replicas, or reduce min.insync.replicas", "", "")
		return
	}
	c.Details = append(c.Details, "There are fewer replicas than min.insync.replicas, so those that are added have to be in sync, too.")
	c.Steps = step("Lower min.insync.replicas of these topics to the number of in-sync replicas",
		"otherwise writes fail until the copies end", "")
}

func (s *scan) brokersOf(o origin) []int32 {
	switch o.kind {
	case brokersOffline:
		return s.down
	case brokerForgotten, logDirectory, brokerStalled, loginRefused, brokerSilent, leaderRefuses, replicaStuck:
		return []int32{o.broker}
	}
	return nil
}

func (s *scan) cause(o origin, dm *damage) Cause {
	c := Cause{Kind: o.kind, Impact: Unnoticed, Effects: dm.Effects, Since: dm.since, Brokers: s.brokersOf(o), Details: []string{}}
	ids := slices.Concat(dm.examples[:]...)
	for _, id := range ids[:min(len(ids), maxExamples)] {
		c.Examples = append(c.Examples, id.String())
	}
	if dm.Offline+dm.Unconfirmed+dm.RejectWrites > 0 {
		c.Impact = ClientErrors
	}
	worst := c.worst()
	switch c.Title = worst; o.kind {
	case restoreWaits:
		s.restoreWaits(&c)
	case unknownLogs:
		s.unknownLogs(&c, ids)
	case brokersOffline:
		s.offlineBrokers(&c)
	case rollingRestart:
		s.restartingBrokers(&c)
	case brokerForgotten:
		s.forgottenBroker(&c, o.broker, dm)
	case logDirectory:
		s.failedDirectory(&c, o.broker, dm)
	case brokerStalled:
		s.stalledBroker(&c, o.broker)
	case loginRefused:
		s.refusingBroker(&c, o.broker)
	case brokerSilent:
		s.silentBroker(&c, o.broker)
	case replicasLost:
		c.Details = append(c.Details, "The in-sync replicas have lost records, for example with a new disk. Other replicas may lack some, too.")
		c.Steps = step("Bring back the old disks, if you can", "this command names their brokers", phrase.Explain(c.Examples[0]))
		if awaited := slices.DeleteFunc(slices.Sorted(maps.Keys(dm.awaited)), s.isForgotten); len(awaited) > 0 {
			c.Steps[0].Do = "Start " + brokerNames(awaited) + ", and bring back the old disks of the others if you can"
		}
		c.restarts = true
	case leaderRefuses:
		s.refusingLeader(&c, o.broker, ids[0])
	case noLeader:
		if e, err := explain.Partition(s.d, ids[0].Topic, ids[0].Number); err == nil {
			c.Details = append(c.Details, shorten(c.Examples[0]+": "+e.Summary+".", maxText))
		}
		c.Steps = step("See what the election waits for", "", phrase.Explain(c.Examples[0]))
	case fewReplicas:
		c.fewReplicas(o)
	case replicaStuck:
		s.stuckReplica(&c, o, ids)
	case catchingUp:
		online := "All brokers with these replicas are online."
		if s.f.Control != nil && s.f.Control.Unasked != "" {
			online = "All brokers with these replicas are registered. A broker that has crashed stays registered until its session expires."
		}
		if silent := slices.DeleteFunc(ordered.Keys(s.f.Answers), func(id int32) bool { return !s.f.Answers[id].Silent }); len(silent) > 0 {
			online = upper(someBrokers(silent)) + verb(len(silent), " has", " have") + " just stopped answering Baton."
		}
		c.Details = append(c.Details, online, s.followers(ids[0]),
			"Baton cannot tell how long that takes: it depends on how many records they lack, and on throttles.")
		c.Steps = step("Wait until the replicas have caught up",
			"if the number does not fall, read the logs of their brokers, and check the connections between them", "")
	}
	c.Details = append(c.Details, dm.lastCopies.details()...)
	s.announceRepair(&c, o)
	if c.Impact == ClientErrors && c.Title != worst && c.summary == "" && o.kind != brokerStalled {
		worst = c.worst()
		if c.summary = c.Title + ", and " + worst + "."; len(c.summary) > maxSummary {
			c.summary = worst + "."
		}
	}
	if w := dm.wait; w != nil && w.Until.After(s.f.Now) {
		c.Until = w.Until
		c.Details = append(c.Details, "Elections wait until "+clock(w.Until)+" at the latest for replicas that may have more records. "+
			sentence(explain.WhyWait(w)))
	}
	if slices.Contains([]string{brokersOffline, brokerForgotten, logDirectory, replicasLost}, o.kind) {
		s.addLaterSteps(&c, o, dm)
	}
	return c
}

// worst describes the worst effect.
func (c *Cause) worst() string {
	say := func(n int, one, many string) string { return subject(n, c.Examples) + verb(n, one, many) }
	switch e := c.Effects; {
	case e.Offline > 0:
		return say(e.Offline, " has no leader", " have no leader")
	case e.Unconfirmed > 0:
		return phrase.Many(e.Unconfirmed, "partition") + verb(e.Unconfirmed, " has", " have") + " no confirmed leader"
	case e.RejectWrites > 0:
		return say(e.RejectWrites, " rejects writes with acks=all", " reject writes with acks=all")
	}
	return say(c.Effects.UnderReplicated, " is under-replicated", " are under-replicated")
}

// subject names a single partition, and counts several.
func subject(n int, examples []string) string {
	if n == 1 && len(examples[0]) <= maxNamed {
		return examples[0]
	}
	return phrase.Many(n, "partition")
}

// noAnswer continues a sentence about a silent broker. A command that has only an address asks the brokers itself.
func (f *Facts) noAnswer() string {
	if f.Control != nil && f.Control.FromAddress {
		return "does not answer"
	}
	return "does not answer Baton"
}

func (f *Facts) checkConnection(id int32) string {
	broker := f.place(id)
	if f.Control != nil && f.Control.FromAddress {
		return "Check " + broker + ", and this host's connection to it"
	}
	return "Check " + broker + ", and Baton's connection to it"
}

func (s *scan) silentBroker(c *Cause, id int32) {
	b := s.f.Brokers[id]
	c.Title, c.Since = fmt.Sprintf("Broker %d %s", id, s.f.noAnswer()), b.Silent
	if b.Pending > 0 {
		c.Details = append(c.Details, "It is registered, but has not confirmed the state of "+phrase.Many(b.Pending, "partition")+".")
	}
	if (s.load[id].Leaders > 0 || s.writesAwait(id) || s.d.IsController(id)) && c.Impact == Unnoticed {
		c.Impact = Unknown // whether it works for clients and other brokers
	}
	if b.Why != "" {
		c.Details = append(c.Details, lastError(b.Why))
	}
	c.Steps = append(step(s.f.checkConnection(id), "", checkCommand), s.restartIfHung(id))
	c.restarts = true
	if !b.StartsUntil.IsZero() {
		c.Details = append(c.Details, "It has not answered since it registered, so it may still be starting. Baton keeps the role until "+
			clock(b.StartsUntil)+" at least, because Kafka's controller would elect leaders without comparing the logs.")
		c.Steps = slices.Concat(
			step("Wait until "+s.place(id)+" has started", "if its log says that it has, check Baton's connection to it", checkCommand),
			step("Give the role to the brokers, if Baton cannot reach them", "a replica that has lost records may then lead",
				phrase.Command("handback")))
		c.Steps[1].Loses = true
	}
}

// restartIfHung is a step of its own, so that it says when `can-stop` refuses.
func (s *scan) restartIfHung(id int32) explain.Action {
	return stopping(id, explain.Action{Do: "If Kafka hangs there, restart " + s.place(id)})
}

func (s *scan) refusingBroker(c *Cause, id int32) {
	b := s.f.Brokers[id]
	c.Title, c.Since = fmt.Sprintf("Broker %d refuses Baton's login", id), b.New.Since
	effect := "It runs, but learns of no changes of its partitions."
	if b.Silent.IsZero() {
		effect = "It runs, and Baton's open connection to it works. It may refuse new connections of clients and brokers, too."
	}
	if c.Details = append(c.Details, effect, lastError(b.New.Why)); c.Impact == Unnoticed {
		c.Impact = NoNewConnections
	}
	c.Steps = step("Read in the log of "+s.place(id)+" why it refuses, and correct the password, the certificate or the keytab",
		"do not restart the broker: it does not hang", checkCommand)
}

// followers names the replicas of a partition that are not in sync, and their leader.
func (s *scan) followers(id partition.ID) string {
	p := s.d.Topic(id.Topic).Partition(id.Number)
	late := slices.DeleteFunc(slices.Clone(p.Replicas), func(r int32) bool { return slices.Contains(p.ISR, r) })
	return fmt.Sprintf("For %s, %s %s to catch up with broker %d.", shorten(id.String(), maxText), brokerNames(late),
		verb(len(late), "has", "have"), p.Leader)
}

func (s *scan) stuck(t *snapshot.Topic, p *snapshot.Partition) (StuckReplica, bool) {
	r, ok := s.f.Stuck[partition.ID{Topic: t.Name, Number: p.Number}]
	return r, ok
}

func stuckTitle(follower, leader int32) string {
	return fmt.Sprintf("Broker %d does not get in sync with its leader, broker %d", follower, leader)
}

// stuckReplica describes partitions whose follower does not return to the ISR. The logs of some of them may show which connection fails.
func (s *scan) stuckReplica(c *Cause, o origin, some []partition.ID) {
	c.Title = stuckTitle(o.broker, o.leader)
	detail := "The follower has all records, and no client writes. So it probably cannot connect to the leader, or else the leader " +
		"cannot connect to the controller."
	from, to := s.place(o.broker), s.place(o.leader)
	switch {
	case slices.ContainsFunc(some, func(id partition.ID) bool { return s.f.Stuck[id].Behind }):
		detail = "The follower lacks records, and fetches none."
	case slices.ContainsFunc(some, func(id partition.ID) bool { return s.f.Stuck[id].Fetches }):
		detail, from, to = "The follower fetches and has all records, but the leader does not report that.", to, "the controller"
	}
	c.Details = append(c.Details, detail)
	c.Steps = step("Check the connection from "+from+" to "+to, "the log of the broker that opens it has the error", "")
}

func (s *scan) uncleanElection(c *Cause, electable int) explain.Action {
	which := "--offline"
	if c.Effects.Offline == 1 {
		which = phrase.Quote(c.Examples[0])
	}
	then := phrase.Many(electable, "partition") + verb(electable, " has", " have") + " an online replica that may lack records. This command shows how many would be lost, and asks before it elects"
	return explain.Action{Do: "If the disks are lost, elect replicas that are not in sync", Then: then, Loses: true,
		Command: phrase.Command("elect unclean %s --candidate longest", which)}
}

// place names a broker with its host.
func (s *scan) place(id int32) string { return s.f.place(id) }

func (f *Facts) place(id int32) string {
	if host := f.Brokers[id].Host; host != "" {
		return fmt.Sprintf("broker %d on %s", id, host)
	}
	return fmt.Sprint("broker ", id)
}

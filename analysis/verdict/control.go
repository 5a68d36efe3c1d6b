package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/analysis/explain"
	"baton/internal/phrase"
)

// This file has the causes that are not about partitions: ZooKeeper, the controller role and the Batons.

const (
	certificateWarning = 14 * 24 * time.Hour
	// alarmTime is how long an alarm is a problem. Nothing shows when the cause of most alarms has ended.
	alarmTime = time.Hour
	// startTime is how long a Baton that starts may take to log in to ZooKeeper before that is a problem.
	startTime = 10 * time.Second

	zooKeeperOffline = "zookeeper-offline"
	zooKeeperServer  = "zookeeper-server"
	zooKeeperLost    = "zookeeper-lost"
	unknownState     = "unknown-state"
)

// blockers returns what keeps failures from being repaired, or from being seen, in the order in which to deal with it.
func (f *Facts) blockers() []Cause {
	if f.Control == nil {
		return f.doubts()
	}
	if f.Control.Lost != nil {
		return []Cause{f.Control.lostCluster()}
	}
	out := slices.Concat(f.outside(), f.noControl())
	if len(out) == 2 && out[1].Kind == zooKeeperOffline && (f.Control.hasQuorum() || out[0].Kind == noDNS) {
		// ZooKeeper is not to blame if this Baton cannot log in to it or find it.
		out[0].Impact = slices.MinFunc([]Impact{out[0].Impact, out[1].Impact}, compareImpacts)
		out[0].Details = append(out[0].Details, f.Control.self()+" has no ZooKeeper session, so it does not know the state of the cluster.")
		return out[:1]
	}
	return out
}

// noControl returns why no controller works, or why this Baton cannot tell.
func (f *Facts) noControl() []Cause {
	c := f.Control
	switch active := c.active(); {
	case c.NoSession != "" && !(c.Starting && c.hasQuorum() && f.Now.Sub(f.Started) < startTime):
		return []Cause{c.noZooKeeper()}
	case c.Starting:
		out := Cause{Kind: unknownState, Impact: Unknown, Title: c.self() + " has not read the cluster yet",
			Details: some([]string{"Its state is: " + cmp.Or(c.Waits, "starting") + "."}), Steps: c.lookAgain()}
		if c.Restored && f.Cluster != nil && len(f.Cluster.Brokers) == 0 {
			out.blocks, out.noStartBefore = true, "a Baton has the controller role"
		}
		return []Cause{out}
	case f.PersistentRole:
		return []Cause{f.persistentRole()}
	case f.hasEmptyTree():
		return []Cause{emptyTree()}
	case c.Active == "":
		return []Cause{f.noController()}
	case active != nil && active.CannotLead != "" && len(f.PersistentBrokers) == 0: // no Baton could work with those
		return []Cause{cannotLead(active, NoRepair)}
	case active != nil && f.activeIsSilent():
		return []Cause{f.silentActive(active)}
	case active != nil && c.Unasked != "" && !c.FromAddress:
		return []Cause{{Kind: unknownState, Impact: Unknown, Title: "The active controller, " + active.label() + ", cannot be asked",
			Details: []string{sentence(c.Unasked), "This verdict has only what ZooKeeper shows. Only the active Baton knows whether the " +
				"brokers have received its decisions."},
			Steps: step("Run this command on "+active.Host+", where the active Baton runs", "", phrase.Command("status"))}}
	case f.Cluster == nil:
		return []Cause{{Kind: unknownState, Impact: Unknown, Title: "The state of the cluster is unknown",
			Details: []string{sentence(f.NoCluster)}, Steps: c.lookAgain()}}
	}
	if stuck := f.cannotElect(); stuck != nil {
		return stuck
	}
	if idle := f.idleController(); idle != nil {
		return idle
	}
	return f.doubts()
}

func (c *Control) lookAgain() []explain.Action {
	return step("Look again in ten seconds", "if nothing has changed by then, read the log of "+c.self(), "")
}

// doubts returns a warning if the state of the cluster may be incomplete or outdated.
func (f *Facts) doubts() []Cause {
	if f.Cluster == nil || len(doubts(f.Cluster)) == 0 {
		return nil
	}
	return []Cause{{Kind: unknownState, Impact: Unknown, Title: "The state of the cluster may be incomplete or outdated",
		Details: phrase.Each(some(doubts(f.Cluster)), sentence), Steps: step("Check the connection to ZooKeeper", "", checkCommand)}}
}

func (b *Baton) label() string { return phrase.Baton(b.ID, b.Name) }

// self names the Baton that makes the report.
func (c *Control) self() string { return phrase.Baton(c.SelfID, c.Self) }

// observer names the process whose connections the report describes.
func (c *Control) observer() string {
	if c.FromAddress {
		return "This command"
	}
	return "This Baton"
}

func (c *Control) active() *Baton {
	if i := slices.IndexFunc(c.Batons, func(b Baton) bool { return b.Active }); i >= 0 {
		return &c.Batons[i]
	}
	return nil
}

// servers returns the addresses of some ZooKeeper servers.
func (c *Control) servers(selected func(ZooKeeperServer) bool) (addresses []string) {
	for _, s := range c.ZooKeeper {
		if selected(s) {
			addresses = append(addresses, s.Address)
		}
	}
	return addresses
}

func (c *Control) offlineServers() []string {
	return c.servers(func(s ZooKeeperServer) bool { return s.Offline })
}

// resolveName begins the step for unresolvedServers, of which nothing says that they have stopped.
const resolveName = "Correct zookeeper.connect or DNS, because this host cannot resolve "

func (c *Control) unresolvedServers() []string {
	return c.servers(func(s ZooKeeperServer) bool { return s.Offline && s.NoName })
}

func (c *Control) silentServers() []string {
	return c.servers(func(s ZooKeeperServer) bool { return s.Offline && s.Silent })
}

// missingServers returns how many more ZooKeeper servers have to run for a quorum.
func (c *Control) missingServers() int {
	return len(c.ZooKeeper)/2 + 1 - (len(c.ZooKeeper) - len(c.offlineServers()))
}

func (c *Control) hasQuorum() bool {
	return c.missingServers() <= 0 && slices.ContainsFunc(c.ZooKeeper, func(s ZooKeeperServer) bool { return s.Role != "" })
}

func (c *Control) noZooKeeper() Cause {
	out := Cause{Kind: zooKeeperOffline, Impact: NoRepair, Title: "ZooKeeper is offline", blocks: true, noStartBefore: "ZooKeeper works again",
		summary: "ZooKeeper is offline. If a broker fails now, its partitions stop.",
		Details: []string{sentence(c.NoSession), "No leader can be elected, and no ISR can change. " +
			"Writes with acks=all work only where all in-sync replicas run. " +
			"Do not restart brokers: they cannot start without ZooKeeper. Baton continues by itself when ZooKeeper is online."}}
	switch offline, missing := c.offlineServers(), c.missingServers(); {
	case c.hasQuorum():
		out.Title, out.summary, out.noStartBefore = c.self()+" has no ZooKeeper session", "", ""
		out.Details[1] = "The servers of ZooKeeper run and have a quorum."
		out.Steps = step("Check the connection and the login of "+c.self()+" to ZooKeeper", "", checkCommand)
		if active := c.active(); active == nil || active.ID != c.SelfID {
			out.Impact = Unknown
			out.Details[1] += " Another controller may be working: this Baton cannot see that."
		}
	case missing <= 0 || len(offline) == 0:
		out.Steps = step("Read the logs of the ZooKeeper servers", "most of them run, but they serve no requests", "")
	case len(c.unresolvedServers()) > 0:
		out.Steps = step(resolveName+strings.Join(c.unresolvedServers(), ", "), "", "")
	case len(offline) == 1:
		out.Steps = step("Start ZooKeeper on "+offline[0], "", "")
	default:
		out.Steps = step(fmt.Sprintf("Start ZooKeeper on %d of these servers: %s", missing, strings.Join(offline, ", ")), "", "")
	}
	if missing := c.missingServers(); missing > 0 && len(c.silentServers()) >= missing { // these may have a quorum
		out.unreached = "ZooKeeper"
		out.Details[1] = "No answer comes from " + shorten(strings.Join(c.silentServers(), ", "), maxText) + ". If only this host is cut " +
			"off, another controller can work. Otherwise no leader can be elected, and brokers cannot start: do not restart them."
	}
	return out
}

// weakEnsemble returns the ZooKeeper servers that do not count for the quorum, while the others have one.
func (c *Control) weakEnsemble() (out []Cause) {
	offline, idle := c.offlineServers(), c.servers(func(s ZooKeeperServer) bool { return s.NotServing })
	voters := len(c.servers(func(s ZooKeeperServer) bool { return s.Role != "observer" }))
	spare := "ZooKeeper needs more than half of its servers."
	if voters-len(offline)-len(idle) <= voters/2+1 {
		spare += " The next failure of one stops it."
	}
	add := func(servers []string, one, many, do, then string) {
		if n := len(servers); n > 0 && len(offline) < len(c.ZooKeeper) {
			unreached := ""
			if slices.Equal(servers, c.silentServers()) {
				unreached = "ZooKeeper on " + strings.Join(servers, ", ")
			}
			out = append(out, Cause{Kind: zooKeeperServer, Impact: Unnoticed, Details: []string{spare}, unreached: unreached,
				Title: fmt.Sprintf("%d of %d ZooKeeper servers %s", n, len(c.ZooKeeper), verb(n, one, many)),
				Steps: step(do+strings.Join(servers, ", "), then, "")})
		}
	}
	add(c.servers(func(s ZooKeeperServer) bool { return s.Offline && !s.NoName }), "does not respond", "do not respond",
		"Start ZooKeeper on ", "")
	add(c.unresolvedServers(), "has an unknown name", "have unknown names", resolveName, "")
	add(idle, "runs, but serves no requests", "run, but serve no requests", "Read the log of ZooKeeper on ",
		"it is not part of the quorum, usually because it cannot reach the other servers")
	return out
}

func (f *Facts) noController() Cause {
	c := f.Control
	out := Cause{Kind: "no-controller", Impact: NoRepair, Title: "There is no active controller", Since: c.Since, blocks: true,
		Details: []string{"No leader can be elected, and no ISR can change."}, Steps: step("Find out what keeps Baton from taking the role", "", checkCommand)}
	if c.Waits != "" {
		out.Details = append(out.Details, fmt.Sprintf("%s does not claim the role: %s.", c.self(), shorten(c.Waits, maxText)))
	}
	switch {
	case len(f.PersistentBrokers) > 0:
		out.Steps = f.deleteRegistrations("no session holds them, and a controller would elect their brokers")
	case f.Cluster != nil && len(f.Cluster.Brokers) == 0 && c.Restored:
		out.Steps, out.noStartBefore = c.roleAfterRestore(), "a Baton has the controller role"
	case f.Cluster != nil && len(f.Cluster.Brokers) == 0:
		out.Steps = step("Start the brokers", "the first one becomes the controller", "")
	case len(c.Batons) == 0 && (c.NoTakeover || c.Held) && c.Unasked != "": // a Baton that starts now could claim the role unasked
		out.Steps = step("Read controller.log on the brokers", "one of them should take the role within seconds", "")
	case len(c.Batons) == 0 && c.Unasked != "": // otherwise a running Baton makes this report
		out.Steps = step("Start a Baton", "", "systemctl start baton")
	case c.Held || slices.ContainsFunc(c.Batons, func(b Baton) bool { return b.Watches }):
		out.Steps = step("Give the role to Baton, if no broker takes it", "", takeoverCommand)
	}
	return out
}

func cannotLead(b *Baton, impact Impact) Cause {
	return Cause{Kind: "cannot-lead", Impact: impact, Title: b.label() + " cannot work with the brokers", blocks: b.Active,
		Details: []string{sentence(shorten(b.CannotLead, maxText))},
		Steps:   checkBaton(b, "")}
}

var checkCommand, takeoverCommand = phrase.Command("check"), phrase.Command("takeover")

func checkBaton(b *Baton, then string) []explain.Action {
	return step("Check the network, the login and the certificate of Baton on "+b.Host, then, checkCommand)
}

// risks returns what clients do not notice yet. found are the causes so far, which may explain some of it.
func (f *Facts) risks(found []Cause) (out []Cause) {
	if c := f.Control; c != nil && c.NoSession == "" && !c.Starting {
		outside := slices.ContainsFunc(found, isOutside)
		out = slices.Concat(c.failingBackups(), c.failingJournals(), c.risks(f.Now, outside))
		if len(f.ConnectionDoubts) > 0 && !outside && !slices.ContainsFunc(found, func(c Cause) bool { return c.Kind == loginRefused }) {
			out = append(out, Cause{Kind: "connection-test", Impact: Unnoticed, Title: "A connection test of " + c.self() + " fails",
				Details: phrase.Each(some(f.ConnectionDoubts), sentence),
				Steps:   step("Check DNS, the firewall and the login of "+c.self(), "", checkCommand)})
		}
	}
	return slices.Concat(out, f.invalidTopics(), f.otherInvalidZnodes(), f.alarms())
}

// alarms returns the cause for the alarms that no other cause shows. Its summary is the newest one, because an alert carries nothing else.
func (f *Facts) alarms() []Cause {
	c := Cause{Kind: "alarm", Impact: Unnoticed}
	var texts []string
	lasting := false
	for _, a := range slices.Backward(f.Alarms) {
		shown := f.Tickets != nil && a.Failure != "" && a.Failure == f.Tickets.Failure
		if shown || !a.When.IsZero() && f.Now.Sub(a.When) >= alarmTime {
			continue
		}
		if a.Count > 1 {
			a.Text += fmt.Sprintf(" (%d times)", a.Count)
		}
		texts, lasting = append(texts, a.Text), lasting || a.When.IsZero()
		c.Since, c.Until = cmp.Or(a.When, c.Since), later(c.Until, a.When.Add(alarmTime))
	}
	if len(texts) == 0 {
		return nil
	}
	c.Title, c.Details = "Baton has raised "+phrase.Many(len(texts), "alarm"), some(texts)
	c.summary = shorten("Alarm: "+texts[0]+".", maxSummary)
	then := "Baton cannot tell when the cause has ended, so this warning lasts for an hour, until " + clock(c.Until)
	if lasting {
		c.Until, then = time.Time{}, "this warning ends when the cause has ended"
	}
	c.Steps = step("Read the whole text of "+verb(len(texts), "the alarm", "the alarms")+", and correct what is wrong", then,
		phrase.Command("status"))
	return []Cause{c}
}

// risks returns what is wrong with the Batons and with single ZooKeeper servers. outside is set if another cause explains why new
// connections fail.
func (c *Control) risks(now time.Time, outside bool) (out []Cause) {
	standbys, start := 0, step("Start a second Baton on another host", "", "")
	for i := range c.Batons {
		b := &c.Batons[i]
		if !b.Offline.IsZero() {
			start = step("Start Baton on "+b.Host, "", "systemctl start baton")
			continue
		}
		if !b.Expires.IsZero() && b.Expires.Sub(now) < certificateWarning {
			out = append(out, certificate(b, now))
		}
		switch {
		case b.Active:
		case b.CannotLead != "" && outside:
			standbys++ // that cause says what to do
		case b.Unreachable:
			out = append(out, unreachable(b))
			standbys++ // this cause says what to do
		case b.CannotLead != "":
			out = append(out, cannotLead(b, Unnoticed))
			standbys++ // this cause says what to do
		case b.Watches:
			start = step("Allow "+b.label()+" to take over", "", takeoverCommand)
		default:
			standbys++
		}
	}
	if c.ReplacedByBroker {
		give := step("Give the role to Baton now", "", takeoverCommand)
		if c.Barred {
			give = step("Remove what keeps Baton from the role", "This command shows how", checkCommand)
		} else if len(c.Batons) == 0 && c.Unasked != "" {
			give = step("Start a Baton", "it takes the role back", "systemctl start baton")
		}
		out = append(out, Cause{Kind: "replaced-by-broker", Impact: Unnoticed, Title: upper(c.Active) + " is the controller, although Baton should be", Since: c.Since,
			Details: []string{sentence(shorten(c.Waits, maxText)), "To leave the role with the brokers, run `baton handback`."},
			Steps:   give})
	}
	if active := c.active(); active != nil && standbys == 0 {
		out = append(out, Cause{Kind: "no-standby", Impact: Unnoticed, Title: "No other Baton can take over from " + active.label(), Steps: start,
			Details: []string{"If the active Baton fails, there is no controller until its ZooKeeper session has expired. " +
				"Then a broker takes the role."}})
	}
	return append(out, c.weakEnsemble()...)
}

func unreachable(b *Baton) Cause {
	c := Cause{Kind: "baton-unreachable", Impact: Unnoticed, Title: b.label() + " accepts no connections",
		Details: []string{sentence(b.CannotLead), "Its process has probably ended. It stays registered until its ZooKeeper session expires."},
		Steps:   step("Start Baton on "+b.Host, "if it runs, open its port in the firewall", "systemctl start baton")}
	if b.Silent {
		c.unreached, c.Details = b.label(), c.Details[:1]
	}
	return c
}

func certificate(b *Baton, now time.Time) Cause {
	when := "has expired"
	if left := b.Expires.Sub(now); left > 0 {
		when = "expires within " + phrase.Many(int(left.Hours()/24)+1, "day")
	}
	return Cause{Kind: "certificate", Impact: Unnoticed, Title: "The certificate of " + b.label() + " " + when,
		Details: []string{"Without a valid one, brokers cannot connect to it, so it cannot be the controller."},
		Steps:   step("Replace the key store on "+b.Host, "Baton uses the new one within a minute", "")}
}

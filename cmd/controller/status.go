package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/admin/check"
	"baton/analysis/explain"
	"baton/analysis/verdict"
	"baton/cmd/controller/internal/address"
	"baton/internal/phrase"
	"baton/internal/version"
)

// inspectCommands show the state of the cluster and what would follow from it. They change nothing.
type inspectCommands struct {
	term    *terminal
	vars    *flagVariables
	conf    *settingsFlags
	remote  *remoteAccess
	src     *clusterSource
	reader  *clusterReader
	watcher *watcher
	connect check.Connect
}

func (g *inspectCommands) statusCommand() *cobra.Command {
	var tellSeverity bool
	c := &cobra.Command{
		Use: "status", Short: "Show the active controller and the cluster's health", Args: cobra.NoArgs,
		Long: "Begins with what is wrong, and the first step. If no Baton is running, and with --config, reads ZooKeeper.\n\n" +
			"In the table of brokers, EPOCH is the broker epoch. CONFIRMED is the number of partitions whose current state the broker\n" +
			"has acknowledged, PENDING the number of those that it has not acknowledged yet. ANSWERS is how long it takes to answer a\n" +
			"heartbeat, on average over 10 s. In the table of ZooKeeper servers, EPOCH is higher after each election of their leader, and\n" +
			"LATENCY is the time for a request since the server has started.\n\n" +
			"The exit code is 0 whatever the verdict says. With --exit-code, it is 6 for a warning, and 7 for a critical verdict.\n\n" + exitCodes,
		Example: "  baton status\n  baton status --socket /run/baton/admin.sock -o json\n  baton status --watch\n" +
			"  baton status --exit-code > status.txt || mail -s Kafka oncall < status.txt\n" +
			"  baton status --config baton.properties   # works without a running Baton\n" +
			"  baton status --zookeeper zk1:2181/kafka  # needs no Baton and no file\n" +
			"  baton status --bootstrap-server kafka1:9093 --command-config client.properties\n" +
			"  baton status --address https://baton1.example:9190 --config client.properties",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if tellSeverity && g.watcher.repeats && !g.vars.ignore(cmd, "exit-code") && !g.vars.ignore(cmd, "watch") {
				return admin.Usage("--exit-code cannot be used with --watch, which ends only when it is interrupted")
			}
			return g.watcher.watch(cmd.Context(), func(ctx context.Context, w io.Writer) error {
				st, err := g.status(ctx)
				if err != nil {
					return err
				}
				err = g.term.printTo(w, st, func(w io.Writer) {
					if st.Verdict != nil {
						g.term.verdict(w, st.Verdict)
						causes(w, st.Verdict)
						_, _ = fmt.Fprintln(w)
					}
					statusTable(w, st)
				})
				if err != nil || !tellSeverity {
					return err
				}
				return severityCode(st.Verdict)
			})
		},
	}
	c.Flags().BoolVar(&tellSeverity, "exit-code", false, "exit with 6 if the verdict is a warning, and with 7 if it is critical")
	g.src.addressFlags(c)
	g.src.clientFlags(c, 15*time.Second)
	c.Flag("timeout").Usage += "; with --zookeeper or --bootstrap-server, the default is a minute" // see chooseSource
	g.watcher.watchFlags(c)
	return c
}

func (g *inspectCommands) status(ctx context.Context) (admin.Status, error) {
	if g.src.cluster != nil {
		l, err := g.reader.look(ctx, address.Monitoring)
		if err != nil {
			return admin.Status{}, err
		}
		return l.Status(), nil
	}
	cl, err := g.src.client()
	if err != nil {
		return admin.Status{}, err
	}
	st, err := g.statusWithVerdict(ctx, cl)
	if err == nil || g.conf.file == "" || g.src.socket != "" || g.remote.address != "" || g.connect == nil {
		return st, err
	}
	if admin.KindOf(err) != admin.KindUnreachable || ctx.Err() != nil {
		return st, err
	}
	g.term.stderrf("%v; reading the status from ZooKeeper.", err)
	cfg, _, err := g.conf.load()
	if err != nil {
		return st, err
	}
	r, err := g.connect(ctx, cfg)
	if err != nil {
		return st, admin.Unreachable("cannot read ZooKeeper: %w", err)
	}
	defer r.Close()
	return check.Prober{}.ReadStatus(ctx, cfg, r)
}

// statusWithVerdict asks for both at the same time, because each may wait for a ZooKeeper that is offline.
func (g *inspectCommands) statusWithVerdict(ctx context.Context, cl *admin.Client) (admin.Status, error) {
	var verdict verdict.Report
	var noVerdict error
	var asking sync.WaitGroup
	asking.Go(func() { verdict, noVerdict = cl.Problems(ctx, !g.watcher.repeats) })
	st, err := cl.Status(ctx)
	switch asking.Wait(); {
	case err == nil && noVerdict != nil:
		g.term.stderrf("%s: cannot say what is wrong: %v", g.term.paint(yellow, "warning"), noVerdict)
	case verdict.Headline != "":
		st.Verdict = &verdict
	}
	return st, err
}

// statusCounts returns the numbers of the verdict, which a standby has, too. It returns nil if none are known.
func statusCounts(st admin.Status) *admin.Counts {
	if st.Verdict == nil || !st.Verdict.Counted || st.Verdict.Outdated {
		return st.Counts
	}
	return admin.CountsOf(st.Verdict)
}

// placeOf returns the host and rack of a broker, "-" if they are unknown.
func placeOf(st admin.Status, id int32) (host, rack string) {
	if st.Verdict != nil {
		for _, b := range st.Verdict.Brokers {
			if b.ID == id {
				host, rack = b.Host, b.Rack
			}
		}
	}
	return cmp.Or(host, "-"), cmp.Or(rack, "-")
}

func statusTable(w io.Writer, st admin.Status) {
	st.Counts = statusCounts(st)
	columns(w, func(line func(...any)) {
		line("Active controller:", activeControllerLine(st))
		if st.Source != admin.SourceBrokers {
			line("Controller epoch:", st.Epoch)
		}
		if st.Hold != nil {
			line("Hold:", fmt.Sprintf("set by %s at %s: %s", st.Hold.Who, explain.Stamp(st.Hold.When), cmp.Or(st.Hold.Why, "no reason given")))
		}
		if st.Migration != "" {
			line("Migration:", st.Migration)
		}
		if st.Instance.Role != "" {
			ready := "ready"
			if !st.Instance.Ready {
				ready = "NOT READY: " + st.Instance.Why
			}
			line("This instance:", fmt.Sprintf("%d (%s), %s, version %s, %s", st.Instance.ID, st.Instance.Name, activityOf(st.Instance),
				st.Instance.Version, ready))
		}
		if i := st.Image; i != nil && i.Warm {
			line("Standby cache:", fmt.Sprintf("warm, %s, %s, %d ms old",
				phrase.Count(i.Topics, "topic"), phrase.Count(i.Partitions, "partition"), i.AgeMS))
		} else if i != nil {
			line("Standby cache:", "cold: "+i.Why)
		}
		if st.Compared != "" {
			line("Compared:", st.Compared+" -> baton compare")
		}
		for _, l := range st.ListenerAccess {
			line("Listener "+l.Name+":", l.Text)
		}
		for _, l := range st.LimitedListeners {
			line("Listener "+l.Name+":", fmt.Sprintf("%s cannot reach this Baton as the controller: %s", l.Clients, l.Reason))
		}
		if st.Source != admin.SourceBrokers || st.Instance.Role != "" {
			line("ZooKeeper:", zooKeeperLine(st.ZooKeeper))
		}
		if st.SourceWhy != "" {
			line("Source:", sourceLine(st))
		}
		if c := st.Counts; c != nil {
			line("Topics:", fmt.Sprintf("%d, %d partitions", c.Topics, c.Partitions))
			line("Offline partitions:", offlinePartitions(st))
			line("Under-replicated:", c.UnderReplicated)
			if failed := failedDirs(st); failed != "" {
				line("Failed log dirs:", failed)
			} else if !fromActive(st) && !st.LogDirsWork && (st.Verdict == nil || st.Verdict.Kinds["log-directory"] == "") {
				line("Failed log dirs:", "unknown")
			}
			line("Under min ISR:", c.UnderMinISR)
		}
		drainedLines(line, st)
		forgottenLines(line, st)
		if st.Source != admin.SourceBrokers {
			line("Invalid znodes:", orUnknown(st, len(st.BadZnodes)))
		}
		workLines(line, st)
		jobLines(line, st.Job)
		reassignmentLines(line, st.Operations)
	})
	for _, text := range firstOf(phrase.Each(st.BadZnodes, func(b admin.BadZnode) string { return b.Path + ": " + b.Reason })) {
		_, _ = fmt.Fprintf(w, "  %s\n", printable(text))
	}
	for _, x := range st.Alarms {
		if x.Count > 1 {
			x.Text += fmt.Sprintf(" (%d times since %s)", x.Count, explain.Stamp(x.First))
		}
		_, _ = fmt.Fprintf(w, "ALARM %s %s\n", explain.Stamp(x.When), x.Text)
	}
	if v := st.Verdict; v != nil { // the alarms above end with their process
		for _, c := range v.Causes {
			if c.Impact == verdict.RecordsLost {
				_, _ = fmt.Fprintf(w, "ALARM %s %s\n", explain.Stamp(c.Since), printable(c.Title))
			}
		}
	}
	zooKeeperServers(w, st.ZooKeeper.Servers)
	members(w, st)
	brokers(w, st)
	refusingBrokers(w, st)
}

// workLines gives each operation in progress a line.
func workLines(line func(...any), st admin.Status) {
	label := "Work in progress:"
	if v := st.Verdict; v != nil && v.Restart != nil {
		line(label, v.Restart.Text+prefixed(" -> ", v.Restart.ContinueWith))
		label = ""
	} else if len(st.InProgress) == 0 {
		line(label, orUnknown(st, "none"))
	}
	for _, text := range firstOf(st.InProgress) {
		line(label, text)
		label = ""
	}
}

// fromActive reports whether a status has what only the active Baton knows.
func fromActive(st admin.Status) bool { return st.Source == admin.SourceActive }

// orUnknown returns a value, or "unknown" if the status says nothing about the cluster.
func orUnknown(st admin.Status, value any) any {
	if st.Source == admin.SourceZooKeeper || fromActive(st) || len(st.InProgress) > 0 {
		return value
	}
	return "unknown"
}

// sourceLine says why a status is not that of the active Baton.
func sourceLine(st admin.Status) string {
	if st.Source == admin.SourceZooKeeper {
		return "ZooKeeper, because " + printable(st.SourceWhy)
	}
	if st.Source == admin.SourceBrokers {
		return "the brokers, because " + printable(st.SourceWhy)
	}
	return "none, because " + printable(st.SourceWhy)
}

// zooKeeperServers shows the members of the ensemble.
func zooKeeperServers(w io.Writer, servers []admin.ZooKeeperServer) {
	if len(servers) == 0 {
		return
	}
	nextTable(w, func(line func(...any)) {
		line("ZOOKEEPER", "ROLE", "EPOCH", "LATENCY", "VERSION")
		for _, s := range servers {
			if s.Role == "" {
				line(s.Address, "unknown: "+s.Error)
				continue
			}
			line(s.Address, s.Role, s.Epoch, fmt.Sprintf("%v ms, at most %d ms", s.LatencyMS, s.MaxLatencyMS), s.Version)
		}
	})
}

func members(w io.Writer, st admin.Status) {
	if len(st.Members) == 0 {
		return
	}
	nextTable(w, func(line func(...any)) {
		line("BATON", "NAME", "ROLE", "VERSION", "HOST")
		for _, m := range st.Members {
			line(m.ID, m.Name, roleOf(st, m), m.Version, m.Host)
		}
	})
	for _, m := range st.Members {
		if m.CannotLead != "" {
			_, _ = fmt.Fprintf(w, "Baton %d could not be the controller: %s\n", m.ID, m.CannotLead)
		}
		if version.TooOld(m.Version) {
			_, _ = fmt.Fprintf(w, "Baton %d %s.\n", m.ID, version.UpgradeFirst)
		}
	}
}

// activityOf says what a Baton does now. Its mode only says what it did before the first takeover.
func activityOf(i admin.Instance) string {
	switch {
	case i.Role == admin.RoleHeld:
		return "watching since `baton handback`"
	case i.OnlyWatches:
		return "watching until `baton takeover`"
	}
	return i.Role
}

// roleOf returns what a Baton is now.
func roleOf(st admin.Status, m admin.Member) string {
	switch h := st.Holder; {
	case h != nil && h.Kind == admin.HolderBaton && h.ID == m.ID:
		return admin.RoleActive
	case !st.ZooKeeper.Connected:
		return "unknown"
	case st.Hold != nil, m.OnlyWatches:
		return "watching"
	}
	return admin.RoleStandby
}

func brokers(w io.Writer, st admin.Status) {
	if len(st.Brokers)+len(st.OfflineBrokers) == 0 {
		return
	}
	active := fromActive(st)
	timed := slices.ContainsFunc(st.Brokers, func(b admin.Broker) bool { return b.AnswerMS != nil })
	nextTable(w, func(line func(...any)) {
		head := []any{"BROKER", "EPOCH", "RACK"}
		if active {
			head = append(head, "STATE", "CONFIRMED", "PENDING")
		} else if len(st.OfflineBrokers) > 0 {
			head = append(head, "STATE")
		}
		if timed {
			head = append(head, "ANSWERS")
		}
		line(append(head, "ENDPOINTS")...)
		for _, b := range st.Brokers {
			row, online := []any{b.ID, b.Epoch, cmp.Or(b.Rack, "-")}, "registered"
			if st.Source == admin.SourceBrokers {
				row[1], online = "-", "online"
			}
			if active {
				row = append(row, brokerState(b), b.Told, b.Untold)
			} else if len(st.OfflineBrokers) > 0 {
				row = append(row, online)
			}
			if timed {
				row = append(row, answerTime(b))
			}
			line(append(row, list(b.Endpoints))...)
		}
		for _, b := range st.OfflineBrokers {
			host, rack := placeOf(st, b.ID)
			row := []any{b.ID, "-", rack, offlineState(b)}
			if active {
				row = append(row, "-", "-")
			}
			if timed {
				row = append(row, "-")
			}
			line(append(row, host)...)
		}
	})
}

func answerTime(b admin.Broker) string {
	switch {
	case b.AnswerMS == nil:
		return "-"
	case b.OwesAnswer:
		return fmt.Sprintf("not for %.0f s", max(1, *b.AnswerMS/1000))
	}
	return fmt.Sprintf("in %.0f ms", max(1, *b.AnswerMS))
}

func brokerState(b admin.Broker) string {
	switch {
	case b.Suspected:
		return "suspected since " + explain.Stamp(b.SuspectedSince)
	case !b.Connected:
		return "disconnected"
	case b.Leaving:
		return "shutting down"
	case b.OwesAnswer:
		return "silent"
	}
	return "connected"
}

// failedDirs lists the brokers with failed log directories.
func failedDirs(st admin.Status) string {
	var out []string
	for _, b := range st.Brokers {
		if b.FailedReplicas > 0 {
			out = append(out, fmt.Sprintf("broker %d (%s)", b.ID, phrase.Count(b.FailedReplicas, "replica")))
		}
	}
	return strings.Join(out, ", ")
}

func offlineState(b admin.OfflineBroker) string {
	state := "offline"
	if !b.Since.IsZero() {
		state += " since " + explain.Stamp(b.Since)
	}
	if b.ShutDown {
		state += " (shut down)"
	}
	return state + ", " + phrase.Count(b.Replicas, "replica")
}

// offlinePartitions has the number of offline partitions, the first names, and the command that explains them.
func offlinePartitions(st admin.Status) string {
	const maxNames = 10
	names := phrase.Few(slices.Clone(st.OfflinePartitions), maxNames)
	if len(names) == 0 {
		return strconv.Itoa(st.Counts.Offline)
	}
	text := fmt.Sprintf("%d: %s", st.Counts.Offline, strings.Join(names, ", "))
	if more := st.Counts.Offline - len(names); more > 0 {
		text += fmt.Sprintf(", and %d more", more)
	}
	if st.Source == admin.SourceBrokers {
		return text + " -> baton partitions"
	}
	return text + " -> baton explain --offline"
}

func activeControllerLine(st admin.Status) string {
	h := st.Holder
	switch {
	case h == nil && st.Instance.Role != "" && !st.ZooKeeper.Connected:
		return "unknown: this Baton is not connected to ZooKeeper"
	case h == nil:
		return "none"
	case h.Kind == admin.HolderKRaft && h.ID < 0:
		return "a KRaft controller"
	case h.Kind == admin.HolderKRaft:
		return fmt.Sprintf("KRaft controller %d%s", h.ID, since(h.Since))
	case h.Kind == admin.HolderBaton && st.Source == admin.SourceBrokers:
		return fmt.Sprint("Baton ", h.ID)
	case h.Kind == admin.HolderUnknown && st.Source == admin.SourceBrokers:
		return "unknown"
	case h.Kind == admin.HolderUnknown:
		return "unknown: /controller is invalid"
	case h.Kind == admin.HolderBaton:
		return fmt.Sprintf("Baton %d (%s)%s", h.ID, h.Instance, since(h.Since))
	}
	text := fmt.Sprintf("broker %d%s", h.ID, since(h.Since))
	if st.ReplacedByBroker {
		text += " -> baton takeover"
	}
	return text
}

func since(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return " since " + explain.Stamp(t)
}

func zooKeeperLine(z admin.ZooKeeper) string {
	if !z.Connected {
		return "not connected"
	}
	return fmt.Sprintf("connected%s%s, timeout %v", prefixed(" to ", z.Server), prefixed(", session ", z.SessionID), time.Duration(z.TimeoutMS)*time.Millisecond)
}

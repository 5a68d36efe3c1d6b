package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/explain"
	"baton/controller/journal/entry"
	"baton/internal/phrase"
)

// history is the output of `history` as JSON. The events combine more entries than those that are listed.
type history struct {
	entry.Answer
	Events []entry.Event `json:"events"` // newest first
}

// journalCommands show what the Batons have recorded: history, why and compare.
type journalCommands struct {
	term    *terminal
	src     *clusterSource
	watcher *watcher
}

func (g *journalCommands) historyCommand() *cobra.Command {
	var f entry.Filter
	var since, until string
	var details bool
	c := &cobra.Command{
		Use: "history", Short: "Show what has happened: elections, ISR changes, commands", Args: cobra.NoArgs,
		Long: "Shows the newest events, oldest first, from the journals of all Batons. All consequences of one cause are one event, for\n" +
			"example the new leaders after a broker failure. With --details, it lists the journal entries: the decision for each\n" +
			"partition with its cause, and the result of writing it to ZooKeeper. JSON and YAML have both.\n\n" +
			"For a Baton that is not running, it reads the copy of its journal. If entries are missing or a Baton is unreachable, the\n" +
			"output says so and the exit code is 4.\n\n" + exitCodes,
		Example: "  baton history\n  baton history --topic orders --since 2h --limit 500\n  baton history --limit 20 --watch\n" +
			"  baton history --details --since 2026-11-23T03:00:00Z --until 2026-11-23T03:01:00Z\n" +
			"  baton history --since 2026-11-23T03:00:00Z --tellings -o json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			now := time.Now()
			if f.Since, err = parseTime("--since", since, now); err != nil {
				return err
			}
			if f.Until, err = parseTime("--until", until, now); err != nil {
				return err
			}
			if f.Limit < 1 {
				return admin.Usage("--limit %d: expected at least 1", f.Limit)
			}
			return g.watcher.watch(cmd.Context(), func(ctx context.Context, w io.Writer) error {
				h, err := g.readEvents(ctx, f, details || f.Tellings)
				if err != nil {
					return err
				}
				table := func(w io.Writer) { eventTable(w, h, g.term.width()) }
				if details || f.Tellings {
					table = func(w io.Writer) { historyTable(w, h.Answer, g.term.width()) }
				}
				if err := g.term.printTo(w, h, table); err != nil || g.watcher.repeats {
					return err // the table names what is missing
				}
				return incompleteError(h.Answer)
			})
		},
	}
	g.src.clientFlags(c, 30*time.Second)
	g.watcher.watchFlags(c)
	c.Flags().StringVar(&f.Topic, "topic", "", "show only entries about this topic")
	c.Flags().StringVar(&since, "since", "", "show only entries since this `time`: an age such as 2h30m, or 2026-11-23T03:00:00Z")
	c.Flags().StringVar(&until, "until", "", "show only entries until this `time`, in the same form")
	c.Flags().IntVar(&f.Limit, "limit", 50, "show at most this many events or entries, the newest ones")
	c.Flags().BoolVar(&details, "details", false, "show each journal entry, not one line for all consequences of a cause")
	c.Flags().BoolVar(&f.Tellings, "tellings", false, "like --details, and include requests sent to brokers and their responses")
	return c
}

// readEvents reads what the output needs: the entries, the events, or both.
func (g *journalCommands) readEvents(ctx context.Context, f entry.Filter, details bool) (h history, err error) {
	if details || g.term.format != "table" {
		if h.Answer, err = g.readHistory(ctx, f); err != nil || g.term.format == "table" {
			return h, err
		}
	}
	f.Tellings = false
	l, err := ask(ctx, g.src, func(ctx context.Context, cl *admin.Client) (entry.EventList, error) { return cl.Events(ctx, f) })
	if h.Events = l.Events; g.term.format == "table" {
		h.Unreached, h.Missing, h.Gone = l.Unreached, l.Missing, l.Gone
	}
	return h, err
}

// eventTable prints one event a line, or more lines if it is wider than the terminal.
func eventTable(w io.Writer, h history, width int) {
	if len(h.Events) == 0 {
		_, _ = fmt.Fprintln(w, "No entries.")
	}
	for _, e := range slices.Backward(h.Events) {
		at := explain.Stamp(e.Time) + "  "
		for _, line := range wrap(e.Text, room(width, len(at))) {
			_, _ = fmt.Fprintln(w, at+line)
			at = strings.Repeat(" ", len(at))
		}
	}
	printIncomplete(w, h.Answer)
}

// room returns the space for a text on a terminal that has a width, after other columns. 0 means that there is no limit.
func room(width, used int) int {
	const minimum = 30 // on narrow terminals, the terminal breaks the lines
	if width <= 0 {
		return 0
	}
	return max(width-used, minimum)
}

// wrap breaks a text into lines of at most width characters, between words if possible.
func wrap(text string, width int) (lines []string) {
	text = printable(text)
	if width == 0 {
		return []string{text}
	}
	for rest := []rune(text); ; {
		if len(rest) <= width {
			return append(lines, string(rest))
		}
		end, next := width, width
		for i := width; i > width/2; i-- {
			if rest[i] == ' ' {
				end, next = i, i+1
				break
			}
		}
		lines, rest = append(lines, string(rest[:end])), rest[next:]
	}
}

func (g *journalCommands) readHistory(ctx context.Context, f entry.Filter) (entry.Answer, error) {
	return ask(ctx, g.src, func(ctx context.Context, cl *admin.Client) (entry.Answer, error) { return cl.History(ctx, f) })
}

// parseTime parses a time, or an age before now. An empty text is the zero time.
func parseTime(flag, text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if d, err := time.ParseDuration(text); err == nil && d >= 0 {
		return now.Add(-d), nil
	}
	t, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return t, admin.Usage("%s %q: expected an age such as 2h30m, or a time such as 2026-11-23T03:00:00Z", flag, text)
	}
	return t, nil
}

// incompleteError returns an error if the answer is incomplete.
func incompleteError(answer entry.Answer) error {
	if n := len(answer.Unreached) + len(answer.Missing); n > 0 {
		return admin.Partly("incomplete result: %s", strings.Join(firstOf(slices.Concat(answer.Unreached, answer.Missing)), "; "))
	}
	return nil
}

func timestampMS(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.000Z") }

// detailsIndent is the usual width of the columns before the text.
const detailsIndent = len("2026-11-23 03:00:00.000Z  2000001  12345  ")

func historyTable(w io.Writer, answer entry.Answer, width int) {
	if len(answer.Entries) == 0 {
		_, _ = fmt.Fprintln(w, "No entries.")
	} else {
		columns(w, func(line func(...any)) {
			line("TIME", "BATON", "EPOCH", "EVENT")
			for _, e := range answer.Entries {
				baton, _, _ := strings.Cut(e.Origin, "-")
				epoch := any("-")
				if e.Epoch > 0 {
					epoch = e.Epoch
				}
				at := timestampMS(e.At)
				for _, text := range entryLines(e) {
					for _, part := range wrap(text, room(width, detailsIndent)) {
						line(at, baton, epoch, part)
						at, baton, epoch = "", "", "" // only the first line has them
					}
				}
			}
		})
	}
	printIncomplete(w, answer)
}

// printIncomplete prints which Batons are offline or unreachable, and which entries are missing.
func printIncomplete(w io.Writer, answer entry.Answer) {
	for _, g := range firstOf(answer.Gone) {
		_, _ = fmt.Fprintf(w, "Note: %s\n", g)
	}
	for _, u := range firstOf(answer.Unreached) {
		_, _ = fmt.Fprintf(w, "Unreachable: %s\n", u)
	}
	for _, m := range firstOf(answer.Missing) {
		_, _ = fmt.Fprintf(w, "Missing: %s\n", m)
	}
}

// maxLines limits the lines per entry in the table. JSON has all of them.
const maxLines = 10

// entryLines describes an entry.
func entryLines(e entry.Entry) (out []string) {
	add := func(format string, args ...any) {
		if len(out) < maxLines {
			out = append(out, printable(fmt.Sprintf(format, args...)))
		}
	}
	rows := 0
	switch e.Kind {
	case entry.Decided:
		rows = len(e.Decisions)
		for _, d := range e.Decisions {
			add("%s %s: %s, because: %s", d.Partition, d.Strategy, stateChange(d.From, d.To, d.New),
				causeText(triggerOf(e.Trigger, d.New), e.Detail, e.Cause, e.Who, e.Why))
		}
	case entry.Learned:
		return resultLines(e)
	case entry.Noted:
		rows = len(e.Notes)
		for _, n := range e.Notes {
			add("%s: %s", n.Kind, n.Text)
		}
	case entry.Sent:
		add("%s to broker %d: %s", e.Request, e.Broker, partitionsOf(e.Partitions))
	case entry.Answered:
		add("%s response from broker %d after %d ms: %s", e.Request, e.Broker, e.MS, responseText(e.Code, len(e.Refused)))
	case entry.Command:
		add("command %s by %s (%s): %s", e.Text, e.Who, cmp.Or(e.Why, "no reason given"), e.Result())
	default:
		add("%s", e.Text)
	}
	if rows > len(out) {
		out = append(out, fmt.Sprintf("and %d more", rows-len(out)))
	}
	return out
}

// resultLines counts the writes that succeeded and lists the others.
func resultLines(e entry.Entry) (out []string) {
	applied, rest := 0, 0
	for _, o := range e.Outcomes {
		switch {
		case o.Result == entry.Applied && len(e.Outcomes) > 1:
			applied++
		case len(out) < maxLines:
			out = append(out, fmt.Sprintf("%s %s after %d ms: version %d%s", o.Partition, o.Result, o.MS, o.Version, prefixed(" ", o.Reason)))
		default:
			rest++
		}
	}
	if applied > 0 {
		out = append(out, fmt.Sprintf("%d partition states written", applied))
	}
	if rest > 0 {
		out = append(out, fmt.Sprintf("and %d more that failed", rest))
	}
	return out
}

func prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

// stateChange describes a change of a partition's state.
func stateChange(from, to entry.State, isNew bool) string {
	if isNew {
		return fmt.Sprintf("leader %s, ISR %s, leader epoch %d", leader(to.Leader), commaSeparated(to.ISR), to.Epoch)
	}
	return fmt.Sprintf("leader %s, ISR %s, leader epoch %d", arrow(leader(from.Leader), leader(to.Leader)), arrow(commaSeparated(from.ISR), commaSeparated(to.ISR)), to.Epoch)
}

// triggerOf returns the trigger to show for a decision. The first state of a partition follows the write of its topic, or of the states
// before it, and these triggers say nothing to an operator.
func triggerOf(trigger string, isNew bool) string {
	if isNew && (trigger == "Committed" || trigger == "Continue") {
		return "the topic was created, or this partition was added to it"
	}
	return trigger
}

// causeText describes the cause of a decision.
func causeText(trigger, detail, cause, who, why string) string {
	if trigger == "TopicConfigRead" || trigger == "DefaultsChanged" { // their details do not say why that mattered
		detail = "the election had waited until Baton knew whether the topic allows unclean elections"
	}
	return printable(cmp.Or(cause, detail, triggerTexts[trigger], trigger) + prefixed(" by ", who) + prefixed(": ", why))
}

func partitionsOf(topics map[string]string) string {
	parts := phrase.Each(phrase.Topics(maps.Keys(topics)), func(topic string) string { return topic + " " + topics[topic] })
	switch n := len(parts); {
	case n == 0:
		return "list of online brokers"
	case n > 5:
		return fmt.Sprintf("%s and %d more topics", strings.Join(parts[:5], "; "), n-5)
	}
	return strings.Join(parts, "; ")
}

func responseText(code int16, refused int) string {
	switch {
	case code != 0:
		return errorName(code)
	case refused > 0:
		return fmt.Sprintf("%d partitions rejected", refused)
	}
	return "accepted"
}

// triggerTexts describe the events for which the journal has only the name of their type.
var triggerTexts = map[string]string{
	"Committed":            "an earlier change of the partition was complete, and made this one necessary",
	"Measured":             "Baton had compared the logs of the replicas",
	"Refreshed":            "Baton had found another state in ZooKeeper than it knew",
	"Tick":                 "a wait had ended, or other pending work had become due",
	"Continue":             "this partition was the next one in a change of many partitions",
	"ISRChanged":           "the leader had changed the ISR",
	"WorkChanged":          "a topic deletion or a reassignment was requested",
	"SettingsChanged":      "Baton's settings had changed",
	"LeadersFenced":        "the leader knew another leader epoch than Baton",
	"BrokersChanged":       "a broker had registered or gone offline",
	"ChannelUp":            "Baton had connected to a broker",
	"FollowersAwaited":     "writes waited for a follower that was silent or stalled",
	"BrokersStalled":       "a broker was stalled",
	"ChannelDown":          "Baton had lost its connection to a broker",
	"LogDirFailed":         "a log directory had failed",
	"BrokerRefused":        "a broker accepted no connections",
	"GapsRead":             "Baton had read where the logs of the replicas begin",
	"PreferredRequested":   "a preferred leader election was requested",
	"JobChanged":           "the job had changed",
	"ThrottlesRead":        "Baton had read the replication throttles",
	"NotificationsCounted": "Baton had counted the configuration changes that brokers have to process",
	"ConfigsChanged":       "a dynamic configuration had changed",
	"QuotasChanged":        "a quota had changed",
	"LogDirsRead":          "a broker had described its log directories",
	"DisksMeasured":        "Baton had measured the brokers' disks",
	"DirChosen":            "a broker had answered which log directory gets a replica",
	"BatonsChanged":        "a Baton had been added or removed",
}

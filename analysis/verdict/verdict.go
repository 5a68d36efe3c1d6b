package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"baton/analysis/explain"
	"baton/cluster/job"
	"baton/internal/phrase"
)

// Impact says what clients notice. JSON output and metrics have these values, so they do not change.
type Impact string

// The impacts, worst first.
const (
	ClientErrors     Impact = "client-errors"
	RecordsLost      Impact = "records-lost"
	NoRepair         Impact = "no-repair"
	Unknown          Impact = "unknown"
	NoNewConnections Impact = "no-new-connections"
	Limited          Impact = "limited"
	Unnoticed        Impact = "unnoticed"
	NoImpact         Impact = "none"
)

var impacts = []Impact{ClientErrors, RecordsLost, NoRepair, Unknown, NoNewConnections, Limited, Unnoticed, NoImpact}

var headlines = map[Impact]string{
	ClientErrors: "Clients get errors", RecordsLost: "Records were lost", NoRepair: "Leaders cannot be elected",
	Unknown: "Unknown", Limited: "Some clients cannot create topics", Unnoticed: "Needs attention", NoImpact: "All is well",
	NoNewConnections: "New connections may fail",
}

// Severity returns how urgent an impact is.
func (i Impact) Severity() Severity {
	switch i {
	case NoImpact:
		return OK
	case Unknown, NoNewConnections, Limited, Unnoticed:
		return Warning
	}
	return Critical
}

// Cause is one thing that is wrong, with all its effects.
type Cause struct {
	// Kind is one of those in docs/reference/causes.md, such as brokers-offline.
	Kind    string    `json:"kind"`
	Impact  Impact    `json:"impact"`
	Title   string    `json:"title"`
	Since   time.Time `json:"since,omitzero"` // absent: unknown
	Until   time.Time `json:"until,omitzero"` // when a wait ends at the latest; absent: there is none, or its end is unknown
	Details []string  `json:"details"`        // sentences
	Effects Effects   `json:"effects,omitzero"`
	// Examples names at most 5 partitions, the worst first.
	Examples []string `json:"examples,omitempty"`
	// Brokers are those that it is about, if it is about some.
	Brokers []int32 `json:"brokers,omitempty"`
	// Blocked counts the partitions that some clients cannot use, beside those of Effects.
	Blocked int `json:"blocked,omitempty"`
	// Start has the offline brokers in the order in which they help most, at most 10.
	Start []Gain `json:"start,omitempty"`
	// Steps are what an operator can do, the best first.
	Steps []explain.Action `json:"steps"`

	summary string // as the verdict; empty: the title
	// blocks is set if no broker should be stopped while the cause lasts, because it could not start or get in sync again.
	blocks bool
	// noStartBefore is set if a broker cannot even start. It says what has to happen first, such as "the KDC answers again".
	noStartBefore string
	// restarts is set if the first step starts or restarts a broker.
	restarts bool
	// planned is set for the step of a rolling restart, unless it does harm that the operator has not accepted.
	planned bool
	// unreached names what does not answer this Baton, if nothing else shows that it has failed.
	unreached string
	// otherHardware has the steps that bring back the brokers and disks of other causes.
	otherHardware []explain.Action
}

// Effects counts partitions, each by its worst state.
type Effects struct {
	Offline         int `json:"offline,omitempty"`     // without a leader
	Unconfirmed     int `json:"unconfirmed,omitempty"` // whose leader has not confirmed that it leads
	RejectWrites    int `json:"rejectWrites,omitempty"`
	UnderReplicated int `json:"underReplicated,omitempty"`
}

// Limits that keep a report small in a cluster of any size.
const (
	maxCauses  = 10
	maxDetails = 5   // of one kind
	maxText    = 500 // characters of a text that Baton has not written itself
	maxSummary = 80
)

// Judge computes what is wrong, in which order it matters, and the first step. The web page, the commands and the metrics all show its result. limit is
// for Report.Problems.
func Judge(f *Facts, limit int) Report {
	r := Report{Taken: f.Now.UTC(), ClusterName: f.ClusterName, ClusterID: f.ClusterID, Control: f.Control,
		Work:     some(slices.Concat(f.Work, f.drained())),
		Problems: []Problem{}, Doubts: []string{}, Brokers: []Load{}, Kinds: map[string]Impact{}}
	r.Notes, r.Restart = f.newRegistrations(), f.Restart.Progress(f.Now)
	causes := append(f.blockers(), f.unseenRestore()...)
	if d := f.Cluster; d != nil {
		f.excuseDirs()
		f.inferFailedDirs()
		s := r.scan(f, limit)
		r.Counted, r.Outdated = true, d.Doubt != ""
		r.Brokers = s.loads()
		r.addMoves(f)
		r.Notes = slices.Concat(r.Notes, f.emptiedDisks(), f.missingTransactionsTopic())
		causes = slices.Concat(causes, f.withCrashLoops(s.causes()), s.clientCauses(), f.removedTopics(), f.keptRunning(), f.offlineVoters())
	}
	causes = slices.Concat(causes, f.lostRecords(), f.riskyElections(), f.limitedListeners(), f.fillingDisks(), f.accessRisks(),
		f.incompleteReplicas(), f.risks(causes), f.stoppedRestart(r.Restart), f.jobCauses(), f.leftThrottles(), f.unevenRacks(),
		f.unreachedBaton(), f.settingsCauses(r.Restart))
	causes = append(causes, f.missingKnowledge(causes)...)
	r.Impact, r.Summary = NoImpact, r.wellSummary()
	if len(causes) > 0 {
		r.Impact = rankCauses(causes)
		f.review(&r, causes)
		r.keepImpact(f, &causes[0])
		r.Summary, r.Step = causes[0].verdict(), &causes[0].Steps[0]
		r.Advice = strings.TrimSpace(sentence(r.Step.Do) + " " + sentence(r.Step.Then))
	}
	r.Severity, r.Headline = r.Impact.Severity(), f.headline(r.Impact, causes)+f.clauses(r.Impact)
	r.excusePlanned(causes)
	for _, c := range slices.Backward(causes) {
		r.Kinds[c.Kind] = c.Impact
	}
	r.Counts.LostRecords, _ = f.certainLoss()
	r.LastLosses = f.lastLosses()
	r.Causes = append([]Cause{}, causes[:min(len(causes), maxCauses)]...)
	r.OmittedCauses = len(causes) - len(r.Causes)
	r.addActive(f.ActiveVerdict)
	return r
}

// headline puts an impact into words that claim no more than the facts prove.
func (f *Facts) headline(impact Impact, causes []Cause) string {
	switch {
	case impact == RecordsLost && !slices.ContainsFunc(f.Losses, func(l Loss) bool { return l.Records > 0 }):
		return "Records may have been lost"
	case impact == NoRepair && !slices.ContainsFunc(causes, stopsElections):
		return "Leader elections may fail"
	case impact == Limited && slices.ContainsFunc(causes, func(c Cause) bool { return c.Kind == internalTopic }):
		return "Consumer groups cannot work"
	}
	return headlines[impact]
}

// clauses ends a headline that says that clients see no effect with what could not be asked. That is no fault of the cluster.
func (f *Facts) clauses(impact Impact) string {
	if f.Cluster == nil || impact != NoImpact && impact != Unnoticed {
		return ""
	}
	all := []string{shorten(f.Cluster.LeadersUnasked, maxSummary), f.unaskedBaton(), f.unaskedQuorum()}
	all = slices.DeleteFunc(all, func(text string) bool { return text == "" })
	if len(all) == 0 {
		return ""
	}
	return " (" + strings.Join(all, "; ") + ")"
}

// stopsElections reports whether a cause proves that elections fail. Open connections can outlast a ticket or a token, and another
// controller may reach what does not answer this Baton.
func stopsElections(c Cause) bool { return c.Impact == NoRepair && !isOutside(c) && c.unreached == "" }

func compareImpacts(a, b Impact) int {
	return cmp.Compare(slices.Index(impacts, a), slices.Index(impacts, b))
}

// rankCauses sorts causes into the order in which to deal with them, and returns the impact of the verdict. Those that block repairs come
// first, in the order in which they were found, because no other step works before.
func rankCauses(causes []Cause) Impact {
	slices.SortStableFunc(causes, func(a, b Cause) int {
		switch {
		case a.blocks && b.blocks:
			return 0
		case a.blocks:
			return -1
		case b.blocks:
			return 1
		}
		return compareImpacts(a.Impact, b.Impact)
	})
	worst := slices.MinFunc(causes, func(a, b Cause) int { return compareImpacts(a.Impact, b.Impact) }).Impact
	if worst == RecordsLost && slices.ContainsFunc(causes, func(c Cause) bool { return c.Impact == NoRepair }) {
		return NoRepair
	}
	return worst
}

// Sees reports whether the report is based on the current state of the cluster.
func (r *Report) Sees() bool { return r.Counted && !r.Outdated }

// keepImpact keeps a critical verdict while Baton cannot look: nothing shows that its cause has ended.
func (r *Report) keepImpact(f *Facts, first *Cause) {
	b := f.Before
	if r.Sees() || b == nil || b.Severity != Critical || compareImpacts(b.Impact, r.Impact) >= 0 {
		return
	}
	r.Impact = b.Impact
	first.Details = append(first.Details, "When Baton last saw the cluster, at "+clock(b.Taken)+", the verdict was: "+b.Summary)
}

// wellSummary is the summary if there is no cause.
func (r *Report) wellSummary() string {
	var drained []int32
	for _, b := range r.Brokers {
		if b.Drained {
			drained = append(drained, b.ID)
		}
	}
	switch n := len(drained); {
	case r.Restart != nil:
		return "No problems. A rolling restart is running."
	case n > maxNames:
		return "No problems. " + phrase.Many(n, "broker") + " are drained."
	case n > 0:
		return "No problems. " + upper(brokerNames(drained)) + verb(n, " is", " are") + " drained."
	case r.Job != nil && r.Job.State == job.Running:
		return "No problems. A job is moving replicas."
	}
	return "No problems: all partitions have a leader, and all replicas are in sync."
}

// drained describes the drained brokers.
func (f *Facts) drained() (out []string) {
	for _, id := range slices.Sorted(maps.Keys(f.Brokers)) {
		if since := f.Brokers[id].Drained; !since.IsZero() {
			out = append(out, fmt.Sprintf("broker %d has been drained since %s, and gets no leaders before `baton undrain %[1]d`",
				id, explain.Stamp(since)))
		}
	}
	return out
}

func (c *Cause) verdict() string {
	if c.summary != "" && len([]rune(c.summary)) <= maxSummary {
		return c.summary
	}
	return shorten(c.Title+".", maxSummary)
}

// step returns the only step of a cause.
func step(do, then, command string) []explain.Action {
	return []explain.Action{{Do: do, Then: then, Command: command}}
}

// some returns the first texts, and the number of the others.
func some(texts []string) []string {
	out := []string{}
	for _, text := range texts[:min(len(texts), maxDetails)] {
		out = append(out, shorten(text, maxText))
	}
	if more := len(texts) - len(out); more > 0 {
		out = append(out, "And "+phrase.Many(more, "other")+".")
	}
	return out
}

func lastError(text string) string {
	return shorten("The last attempt to connect has failed with: "+text, maxText) + "."
}

func shorten(text string, most int) string { return phrase.Shorten(text, most) }

func clock(t time.Time) string { return t.UTC().Format("15:04:05 UTC") }

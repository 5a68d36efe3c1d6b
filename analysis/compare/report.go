package compare

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"baton/cluster/observed"
	"baton/internal/phrase"
)

// Report adds up the records of all Batons.
type Report struct {
	Summary  string `json:"summary"`  // one line
	Watching bool   `json:"watching"` // this Baton compares now
	// Why it cannot although a broker is the controller.
	Unable string `json:"unable,omitempty"`
	// The first and the last moment that a Baton has watched.
	Since     time.Time `json:"since,omitzero"`
	Until     time.Time `json:"until,omitzero"`
	WatchedMS int64     `json:"watchedMs"`
	// The time in between in which a broker was the controller and no Baton watched, and why.
	GapsMS     int64    `json:"gapsMs"`
	GapReasons []string `json:"gapReasons"`
	Tally
	Causes []Cause `json:"causes"`
	// The 100 newest, oldest first. Those without an explanation are left out last.
	Differences []Difference `json:"differences"`
	// The ten incidents in which partitions had no leader for longest, each with its longest time only.
	Longest []Incident `json:"longestOutages"`
	// Up to 100 of the newest elections that may have lost records, oldest first.
	RiskyElections []Election `json:"riskyElections,omitempty"`
	// Each incident, oldest first; only on request.
	Incidents []Incident `json:"incidents,omitempty"`
}

// Cause has the incidents with the same cause.
type Cause struct {
	Cause string `json:"cause"`
	Times int    `json:"times"`
	Tally
	// The shortest and the longest time without a leader; absent if there was none.
	ShortestMS *int64 `json:"shortestMs,omitempty"`
	LongestMS  *int64 `json:"longestMs,omitempty"`
}

// Query selects what a report has.
type Query struct {
	Since time.Time
	All   bool // each incident
}

const (
	// overlap is how far apart two Batons may see the same decision, because writes that follow each other are seen as one.
	overlap    = 5 * time.Second
	maxLongest = 10
)

// Summarize adds up records. They may come from several Batons, and more than once.
func Summarize(records []Record, q Query) Report {
	records = slices.Clone(records)
	slices.SortFunc(records, func(a, b Record) int {
		return cmp.Or(a.Began.Compare(b.Began), cmp.Compare(a.Baton, b.Baton), cmp.Compare(a.Seq, b.Seq))
	})
	records = slices.CompactFunc(records, func(a, b Record) bool { return a.Baton == b.Baton && a.Began.Equal(b.Began) && a.Seq == b.Seq })
	r := Report{GapReasons: []string{}, Causes: []Cause{}, Differences: []Difference{}, Longest: []Incident{}}
	r.addTimes(records, q.Since)
	all := slices.DeleteFunc(joined(once(records)), func(in Incident) bool { return in.Last.Before(q.Since) })
	for _, name := range causes {
		c := Cause{Cause: name}
		for i := range all {
			if all[i].Cause == name {
				c.addIncident(&all[i])
			}
		}
		if r.add(c.Tally); c.Times > 0 {
			r.Causes = append(r.Causes, c)
		}
	}
	r.addDetails(all)
	if q.All {
		r.Incidents = all
	}
	r.Summary = r.summary()
	return r
}

func (c *Cause) addIncident(in *Incident) {
	c.Times++
	c.add(in.Tally)
	for _, o := range in.Outages {
		if c.LongestMS == nil {
			c.ShortestMS, c.LongestMS = new(o.MS), new(o.MS)
		}
		*c.ShortestMS, *c.LongestMS = min(*c.ShortestMS, o.MS), max(*c.LongestMS, o.MS)
	}
}

func (r *Report) addDetails(all []Incident) {
	for _, in := range all {
		r.Differences = append(r.Differences, in.Differences...)
		r.RiskyElections = append(r.RiskyElections, in.RiskyElections...)
		if len(in.Outages) > 0 {
			in.Outages, in.Differences, in.RiskyElections = in.Outages[:1], nil, nil
			r.Longest = append(r.Longest, in)
		}
	}
	r.RiskyElections = r.RiskyElections[max(0, len(r.RiskyElections)-maxDifferences):]
	slices.SortStableFunc(r.Longest, func(a, b Incident) int { return cmp.Compare(b.Outages[0].MS, a.Outages[0].MS) })
	r.Longest = r.Longest[:min(len(r.Longest), maxLongest)]
	slices.SortStableFunc(r.Differences, func(a, b Difference) int { return a.At.Compare(b.At) })
	extra := len(r.Differences) - maxDifferences
	r.Differences = slices.DeleteFunc(r.Differences, func(d Difference) bool {
		if d.Explained && extra > 0 {
			extra--
			return true
		}
		return false
	})
	r.Differences = r.Differences[max(0, extra):]
}

// addTimes adds up the watches, of records that are sorted by their beginning.
func (r *Report) addTimes(records []Record, since time.Time) {
	ended := ""
	for _, x := range records {
		if x.Until.Before(since) {
			continue
		}
		from := x.Began
		if from.Before(since) {
			from = since.UTC()
		}
		switch {
		case r.Since.IsZero():
			r.Since, r.Until = from, from
		case from.After(r.Until):
			if why := cmp.Or(ended, observed.Stopped); why != observed.Takeover {
				r.GapsMS += from.Sub(r.Until).Milliseconds()
				if !slices.Contains(r.GapReasons, why) {
					r.GapReasons = append(r.GapReasons, why)
				}
			}
			r.Until = from
		}
		if !x.Until.Before(r.Until) {
			r.WatchedMS += x.Until.Sub(r.Until).Milliseconds()
			r.Until, ended = x.Until, x.Ended
		}
	}
}

// seen is an incident as one Baton has seen it.
type seen struct {
	baton int32
	*Incident
}

// once returns each decision once, oldest first. Where the incidents of several Batons overlap, those of the Baton count that has judged most.
func once(records []Record) (out []Incident) {
	var all []seen
	for i := range records {
		for k := range records[i].Incidents {
			all = append(all, seen{records[i].Baton, &records[i].Incidents[k]})
		}
	}
	slices.SortStableFunc(all, func(a, b seen) int { return a.First.Compare(b.First) })
	for len(all) > 0 {
		n, until := 1, all[0].Last
		for ; n < len(all) && !all[n].First.After(until.Add(overlap)); n++ {
			if all[n].Last.After(until) {
				until = all[n].Last
			}
		}
		out, all = append(out, bestOf(all[:n])...), all[n:]
	}
	slices.SortStableFunc(out, func(a, b Incident) int { return a.First.Compare(b.First) })
	return out
}

// bestOf returns the incidents of the Baton that has judged most, and those of others that it has missed.
func bestOf(some []seen) (out []Incident) {
	judged := map[int32]int{}
	for _, s := range some {
		judged[s.baton] += s.Decisions - s.NotJudged
	}
	slices.SortStableFunc(some, func(a, b seen) int {
		return cmp.Or(cmp.Compare(judged[b.baton], judged[a.baton]), cmp.Compare(a.baton, b.baton))
	})
	others := 0 // how many of out are from other Batons than s
	for i, s := range some {
		if i > 0 && s.baton != some[i-1].baton {
			others = len(out)
		}
		if !slices.ContainsFunc(out[:others], func(o Incident) bool {
			return !s.First.After(o.Last.Add(overlap)) && !o.First.After(s.Last.Add(overlap))
		}) {
			out = append(out, *s.Incident)
		}
	}
	return out
}

// joined joins the parts of incidents, which were judged at different times.
func joined(parts []Incident) (out []Incident) {
	type key struct {
		cause string
		epoch int64
	}
	stopped := map[int64]bool{}
	for _, p := range parts {
		stopped[p.BrokerEpoch] = stopped[p.BrokerEpoch] || p.Cause == ShutDown
	}
	last := map[key]int{}
	for _, p := range parts {
		if stopped[p.BrokerEpoch] && (p.Cause == BrokerLost || p.Cause == ControllerLost) { // partitions that no other broker could lead
			p.Cause = ShutDown
		}
		k := key{p.Cause, p.BrokerEpoch}
		i, known := last[k]
		if !known || p.Broker == nil && p.First.Sub(out[i].Last) > overlap {
			i, last[k] = len(out), len(out)
			out = append(out, Incident{Cause: p.Cause, Broker: p.Broker, BrokerEpoch: p.BrokerEpoch})
		}
		out[i].merge(&p)
	}
	return out
}

func (r *Report) summary() string {
	text := fmt.Sprintf("%s of Kafka's controller in %s", phrase.Many(r.Decisions, "decision"), Duration(r.WatchedMS))
	if r.Risky > 0 {
		text += ", " + phrase.Thousands(r.Risky) + " may have lost records"
	}
	switch {
	case r.Decisions == 0:
		return "no decision of Kafka's controller yet"
	case r.Missing > 0:
		return fmt.Sprintf("Kafka's controller has failed to make %s in %s", phrase.Many(r.Missing, "decision"), Duration(r.WatchedMS))
	case r.Different == 0:
		return text + ", none differs"
	case r.Different == 1:
		return text + ", 1 differs"
	}
	return fmt.Sprintf("%s, %s differ", text, phrase.Thousands(r.Different))
}

// Duration formats a time in its largest unit.
func Duration(ms int64) string {
	switch s := int(ms / 1000); {
	case s < 120:
		return fmt.Sprint(s, " s")
	case s < 2*3600:
		return fmt.Sprint(s/60, " min")
	case s < 48*3600:
		return phrase.Count(s/3600, "hour")
	default:
		return phrase.Count(s/(24*3600), "day")
	}
}

package verdict

import (
	"fmt"
	"slices"
	"time"

	"baton/analysis/snapshot"
	"baton/internal/phrase"
	"baton/isr"
)

// idleAfter is how long Kafka's controller may take to react to a broker. With 100,000 partitions it needs some 15 s. `compare` counts a
// decision as missing after 30 s.
const idleAfter = 35 * time.Second

// idleController finds that a broker has the controller role and does not react to new partitions, or to brokers that have
// failed or returned.
func (f *Facts) idleController() []Cause {
	ctl, d := f.Control, f.Cluster
	if d == nil || d.Doubt != "" || d.BrokersOnly != "" || ctl.Active == "" || ctl.active() != nil || !d.Controller.Watching {
		return nil
	}
	changed := map[int32]time.Time{} // when each broker went offline or registered, if that is long enough ago
	note := func(id int32, at time.Time) {
		if at = later(at, later(ctl.Since, d.Controller.Since)); f.Now.Sub(at) >= idleAfter {
			changed[id] = at
		}
	}
	for _, a := range d.Away {
		note(a.ID, a.Since)
	}
	for _, b := range d.Brokers {
		if b.Since.After(d.Controller.Since) && !f.Brokers[b.ID].FailedDir { // Baton has seen no report of an earlier registration
			note(b.ID, b.Since)
		}
	}
	c := Cause{Kind: controllerIdle, Impact: NoRepair, Title: upper(ctl.Active) + " is the controller, but makes no decisions",
		blocks: true, Steps: step("Give the role to Baton", "it makes the missing decisions at once", takeoverCommand)}
	if ctl.FromAddress && len(ctl.Batons) == 0 {
		c.Steps = step("Delete /controller with zookeeper-shell", "then the brokers elect a controller, which reads the cluster again", "")
	}
	missing, example := 0, ""
	for t, p := range d.AllPartitions() {
		id, what := missingDecision(d, t, p, changed)
		since := changed[id]
		if p.New {
			id, since, what = f.missingFirstLeader(t, p)
		}
		if what == "" {
			continue
		}
		if missing++; example == "" {
			c.Since = since
			example = fmt.Sprintf("For example, broker %d %s %s-%d.", id, what, shorten(t.Name, maxText), p.Number)
		}
	}
	if missing == 0 {
		return nil
	}
	c.Details = []string{fmt.Sprintf("%s %s waited for Kafka's controller since %s. %s", phrase.Many(missing, "partition"),
		verb(missing, "has", "have"), clock(c.Since), example),
		"A broker that starts now gets no partitions from this controller. `baton compare` counts the missing decisions."}
	return []Cause{c}
}

// missingDecision returns the broker to which the controller has not reacted in a partition. what is empty if there is none.
func missingDecision(d *snapshot.Document, t *snapshot.Topic, p *snapshot.Partition, changed map[int32]time.Time) (id int32, what string) {
	if t.Marked || t.Deleting || t.Held != "" || p.New || p.Unreadable != "" {
		return 0, ""
	}
	for _, id := range slices.Concat([]int32{p.Leader}, p.ISR) {
		switch online := d.Broker(id) != nil; {
		case changed[id].IsZero():
		case p.Leader == isr.NoLeader && online:
			return id, "is online and in the ISR, but was not elected for"
		case id == p.Leader && !online:
			return id, "is offline, but still the leader of"
		case p.Leader != isr.NoLeader && !online:
			return id, "is offline, but still in the ISR of"
		}
	}
	return 0, ""
}

// missingFirstLeader returns a broker that the controller could have elected for a new partition for long enough, and since when. what is
// empty if there is none.
func (f *Facts) missingFirstLeader(t *snapshot.Topic, p *snapshot.Partition) (id int32, since time.Time, what string) {
	if t.Assigned.IsZero() || t.Marked || t.Held != "" || p.Unreadable != "" {
		return 0, since, ""
	}
	for _, id := range p.Replicas {
		if b := f.Cluster.Broker(id); b != nil {
			if since = later(t.Assigned, later(b.Since, f.Control.Since)); f.Now.Sub(since) >= idleAfter {
				return id, since, "is online, but was not elected for the new partition"
			}
		}
	}
	return 0, since, ""
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

const controllerIdle = "controller-idle"

// ControllerIdles reports whether a broker has the role, and makes no decisions.
func (r Report) ControllerIdles() bool {
	return slices.ContainsFunc(r.Causes, func(c Cause) bool { return c.Kind == controllerIdle })
}

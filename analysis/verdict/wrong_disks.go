package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/partition"
	"baton/partition/loss"
)

// The advice after a loss follows from what is missing. A power failure costs the end of a log, and these records are gone. If a whole
// log is missing, the broker has probably started with the wrong disk, and the records are still there.

// LostPartitions returns the partitions that Facts.Cluster has to have, even if they are healthy now.
func (f *Facts) LostPartitions() map[partition.ID]bool {
	all := map[partition.ID]bool{}
	for _, l := range f.Losses {
		if l.Records > 0 {
			all[l.ID()] = true
		}
	}
	return all
}

// lostPartition returns the partition of a certain loss, nil if the loss is only possible or the partition is unknown.
func (f *Facts) lostPartition(l Loss) *snapshot.Partition {
	if l.Records == 0 || f.Cluster == nil || f.Cluster.Topic(l.Topic) == nil {
		return nil
	}
	return f.Cluster.Topic(l.Topic).Partition(l.Partition)
}

// isWhole reports whether all records of the partition are missing, although no operator has chosen that.
func (l Loss) isWhole() bool {
	first, known := loss.Entry(l).First()
	return known && first == 0 && !l.Unclean
}

// sameOutage is how far apart the reports of one power failure can be.
const sameOutage = 15 * time.Minute

// ofWrongDisks returns the certain losses that no power failure explains. One also empties a log that is only seconds old, but then older
// logs lack their ends.
func (f *Facts) ofWrongDisks() []Loss {
	var tails []time.Time
	for _, l := range f.Losses {
		if l.Records > 0 && !l.isWhole() && !l.Flushed && !l.Unclean {
			tails = append(tails, l.When)
		}
	}
	slices.SortFunc(tails, time.Time.Compare)
	return slices.DeleteFunc(slices.Clone(f.Losses), func(l Loss) bool {
		i, _ := slices.BinarySearchFunc(tails, l.When.Add(-sameOutage), time.Time.Compare)
		return !l.Flushed && (!l.isWhole() || i < len(tails) && tails[i].Sub(l.When) < sameOutage)
	})
}

// whatIsMissing continues "Tell the owners of the data".
func whatIsMissing(losses []Loss) string {
	known := slices.DeleteFunc(slices.Clone(losses), func(l Loss) bool { return l.missing() == "" })
	switch {
	case len(known) == 0:
		return ""
	case !slices.ContainsFunc(known, func(l Loss) bool { return !l.isWhole() }):
		return " that all records of " + verb(len(known), "this partition", "these partitions") + " are missing"
	}
	return " which offsets are missing"
}

// addWaysBack puts the steps that may bring the records back before the confirmation.
func (f *Facts) addWaysBack(c *Cause, ofWrongDisks []Loss) {
	var logs []snapshot.Leftover
	for id := range f.LostPartitions() {
		if p := f.lostPartition(Loss{Topic: id.Topic, Partition: id.Number, Records: 1}); p != nil {
			logs = append(logs, p.Leftovers...)
		}
	}
	slices.SortFunc(logs, func(a, b snapshot.Leftover) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Broker, b.Broker))
	})
	var steps []explain.Action
	if a, ok := f.mendMounts(ofWrongDisks, len(logs) > 0); ok {
		steps = append(steps, a)
	}
	if len(logs) > 0 {
		c.Details = append(c.Details, "Another broker has a log that may have the missing records: "+explain.NameLogs(logs)+".")
		steps = append(steps, explain.Action{Do: "Save a copy of " + explain.NameLogs(logs),
			Then: "the assignment does not name such a log, so it is either from an earlier move or on a disk that has moved"},
			explain.Action{Do: "Or continue with the logs of " + logs[0].Topic + " that other brokers have", Loses: true,
				Command: phrase.Command("adopt-logs %s", phrase.Quote(logs[0].Topic)),
				Then:    "this command shows its plan, and asks. What clients have written since the loss is lost then"})
	}
	if len(steps) > 0 {
		c.Steps[0].Do, c.Steps[0].Loses = "If the records cannot be brought back, "+lower(c.Steps[0].Do), true
		c.Steps = append(steps, c.Steps...)
	}
}

// mendMounts returns the step for the running brokers of some lost partitions.
func (f *Facts) mendMounts(losses []Loss, othersHaveLogs bool) (_ explain.Action, ok bool) {
	brokers, replicated := map[int32]bool{}, false
	for _, l := range losses {
		if p := f.lostPartition(l); p != nil {
			replicated = replicated || len(p.Replicas) > 1
			for _, id := range p.Replicas {
				brokers[id] = true
			}
		}
	}
	ids := slices.DeleteFunc(ordered.Keys(brokers), func(id int32) bool { return f.Cluster.Broker(id) == nil })
	if len(ids) == 0 {
		return explain.Action{}, false
	}
	who, then := f.place(ids[0])+", and check its", "the old disk is often intact"
	if len(ids) > 1 {
		who = someBrokers(ids) + ", and check their"
	}
	if othersHaveLogs {
		then = "another broker has such logs, so the disks may be swapped"
	}
	if then += ". Do so now: what clients write until the right disk returns is lost with the wrong one"; replicated {
		then += ". Copy the old logs, and start no replica before each has its disk: one that returns deletes the records that its leader lacks"
	}
	list := strings.Join(phrase.Each(ids, func(id int32) string { return fmt.Sprint(id) }), ",")
	return explain.Action{Do: "Stop " + who + " mounts and log.dirs", Then: then,
		Command: phrase.Command("can-stop %s --accept-single-replica", list)}, true
}

// emptiedTime is how long the verdict mentions that a broker has returned with an empty disk.
const emptiedTime = time.Hour

// emptiedDisks is only a note, because an operator may have replaced the disk.
func (f *Facts) emptiedDisks() (notes []string) {
	for _, id := range ordered.Keys(f.Emptied) {
		if at := f.Emptied[id]; f.Now.Sub(at) < emptiedTime {
			notes = append(notes, fmt.Sprintf("Broker %d has returned with an empty disk at %s.", id, clock(at)))
		}
	}
	return notes[:min(len(notes), maxDetails)]
}

// successorOf returns the registered broker that has the last address of an offline one. Kafka cannot start there while that one runs.
func (s *scan) successorOf(old int32) (id int32, found bool) {
	address := s.f.Past[old].Address
	if address == "" || s.d.Broker(old) != nil {
		return 0, false
	}
	for _, b := range s.d.Brokers {
		if slices.ContainsFunc(b.Endpoints, func(e string) bool { return strings.HasSuffix(e, "://"+address) }) {
			return b.ID, true
		}
	}
	return 0, false
}

// emptySuccessors returns the brokers that stand for offline ones under new ids, and are not known by their logs.
func (s *scan) emptySuccessors(known []explain.NewID) (out []explain.NewID) {
	for _, a := range s.d.Away {
		if l := s.load[a.ID]; l == nil || l.Replicas == 0 || slices.ContainsFunc(known, func(n explain.NewID) bool { return n.Old == a.ID }) {
			continue
		}
		id, found := s.successorOf(a.ID)
		if s.f.Past[a.ID].Address == "" {
			id, found = explain.GeneratedAfter(s.d, a, func(id int32) bool { return s.load[id].Replicas == 0 })
		}
		if found {
			out = append(out, explain.NewID{Old: a.ID, New: id, Replicas: s.load[id].Replicas, Truncates: s.isForgotten(a.ID)})
		}
	}
	return out
}

func (s *scan) describeNewID(n explain.NewID) string {
	sign := "has " + phrase.Many(n.Logs, "log") + " of"
	switch _, sameAddress := s.successorOf(n.Old); {
	case n.Logs > 0:
	case sameAddress:
		sign = "has the address of"
	default:
		sign = "has no replicas, and a later generated id than"
	}
	return fmt.Sprintf("%s %s broker %d. It is probably that broker under a new id, as after a loss of meta.properties.",
		upper(s.place(n.New)), sign, n.Old)
}

package facts

import (
	"fmt"
	"slices"
	"time"

	"baton/admin"
	"baton/controller/api"
	"baton/internal/phrase"
)

// Work describes the deletions, waits, reassignments and moves between disks in progress, without the job.
func (c *Cluster) Work() (out []string) {
	if c.Live != nil {
		out = slices.Concat(c.Live.Deleting, rejectedTexts(c.Live.Rejected), c.elections())
	} else {
		out = c.markedTopics()
	}
	reassigning := 0
	for _, r := range c.Reassignments() {
		reassigning += r.Partitions
	}
	if reassigning > 0 {
		out = append(out, phrase.Count(reassigning, "partition")+" being reassigned")
	}
	for i := range c.Brokers {
		if n := c.Brokers[i].OtherDiskMoves(); n > 0 {
			out = append(out, fmt.Sprintf("%s being moved between the disks of broker %d", phrase.Count(n, "replica"), c.Brokers[i].ID))
		}
	}
	return out
}

// markedTopics describes the deletions as ZooKeeper shows them, which is without their progress.
func (c *Cluster) markedTopics() (out []string) {
	for i := range c.Topics {
		if t := &c.Topics[i]; t.Marked {
			out = append(out, t.Name+": marked for deletion")
		}
	}
	if more := len(out) - admin.MaxNamed; more > 0 {
		out = append(out[:admin.MaxNamed], fmt.Sprintf("%d more topics are marked for deletion", more))
	}
	return out
}

// elections describes what offline partitions wait for.
func (c *Cluster) elections() (out []string) {
	st := c.Live
	if st.Awaiting > 0 {
		until := st.At.Add(time.Duration(st.AwaitedFor) * time.Millisecond).UTC()
		out = append(out, fmt.Sprintf("%d offline partitions wait until %s at the latest for replicas on brokers %v, "+
			"which may have more records", st.Awaiting, until.Format("15:04:05Z"), st.AwaitedBrokers))
	}
	if n := len(st.LostRecords); n > 0 {
		out = append(out, fmt.Sprintf("partitions without a leader until an operator decides, "+
			"because their in-sync replicas have lost records: %d, see %s", n, phrase.Explain(st.LostRecords[0].String())))
	}
	return out
}

// maxRejectedShown is how many rejected partitions `baton status` lists.
const maxRejectedShown = 20

// rejectedTexts describes the partitions for which brokers reject every LeaderAndIsr.
func rejectedTexts(all []api.Rejected) (out []string) {
	for _, r := range all[:min(len(all), maxRejectedShown)] {
		out = append(out, fmt.Sprintf("broker %d rejects LeaderAndIsr for %v (%s) and does not host this replica: see the broker's log",
			r.Broker, r.Partition, r.Error))
	}
	if more := len(all) - len(out); more > 0 {
		out = append(out, fmt.Sprintf("brokers reject LeaderAndIsr for %d more replicas", more))
	}
	return out
}

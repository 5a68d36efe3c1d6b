package balance

import (
	"bufio"
	"cmp"
	"encoding/json"
	"io"
	"slices"

	"baton/cluster/job"
)

// WriteKafkaFile writes the steps as the input of `kafka-reassign-partitions --execute`, one on each line, in their order.
func (p *Proposal) WriteKafkaFile(w io.Writer) error {
	type entry struct {
		Topic     string   `json:"topic"`
		Partition int32    `json:"partition"`
		Replicas  []int32  `json:"replicas"`
		LogDirs   []string `json:"log_dirs,omitempty"`
	}
	out := bufio.NewWriter(w)
	_, _ = out.WriteString(`{"version":1,"partitions":[`) // Flush returns the first error
	for i, s := range p.byPartition() {
		line, err := json.Marshal(entry{s.Topic, s.Partition, s.After, s.LogDirs})
		if err != nil {
			return err
		}
		if i > 0 {
			_ = out.WriteByte(',')
		}
		_ = out.WriteByte('\n')
		_, _ = out.Write(line)
	}
	_, _ = out.WriteString("]}\n")
	return out.Flush()
}

// byPartition returns one step for each partition, because the tool refuses a second entry. It has the directories of all its moves.
func (p *Proposal) byPartition() []Step {
	steps := slices.Clone(p.Steps)
	sorted := make([]*Step, len(steps))
	for i := range steps {
		sorted[i] = &steps[i]
	}
	compare := func(a, b *Step) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	}
	slices.SortStableFunc(sorted, compare)
	var first *Step
	for _, s := range sorted {
		if first == nil || s.Kind() == job.Reassigns || compare(first, s) != 0 {
			first = s
			continue
		}
		if first.LogDirs == nil {
			first.LogDirs = s.LogDirs
		}
		first.LogDirs = slices.Clone(first.LogDirs)
		first.LogDirs[slices.Index(s.After, s.Move.Broker)] = s.Move.To
		s.After = nil
	}
	return slices.DeleteFunc(steps, func(s Step) bool { return s.After == nil })
}

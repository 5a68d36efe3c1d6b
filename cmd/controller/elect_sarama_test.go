package main

import (
	"io"
	"testing"

	"github.com/IBM/sarama"

	"baton/admin"
	"baton/partition"
)

// failingAdmin answers each election with an error.
type failingAdmin struct {
	sarama.ClusterAdmin
	err error
}

func (f failingAdmin) ElectLeaders(sarama.ElectionType, map[string][]int32) (map[string]map[int32]*sarama.PartitionResult, error) {
	return nil, f.err
}

func TestAnElectionWithoutAResponseHasAnUnknownOutcome(t *testing.T) {
	for cause, unknown := range map[error]bool{io.EOF: true, sarama.ErrInvalidRequest: false} {
		_, err := (&saramaElector{admin: failingAdmin{err: cause}}).Elect(false, []partition.ID{{Topic: "orders"}})
		if err == nil || (admin.KindOf(err) == admin.KindUnreachable) != unknown {
			t.Errorf("after %v: %v", cause, err)
		}
	}
}

package cluster

import (
	"encoding/binary"
	"slices"

	"baton/partition"
)

// assignmentTable holds the distinct assignments of all partitions. A cluster has far fewer of them than partitions.
// Sharing them saves memory and speeds up loops over many partitions.
type assignmentTable struct {
	byKey map[string]*partition.Assignment
	key   []byte
}

// maxUnusedAssignments is how many more assignments than partitions are kept. Beyond that the table is emptied,
// because most of its entries are unused.
const maxUnusedAssignments = 1_000

// InternAssignment returns the shared copy of an assignment. The copy and its lists must not be changed.
func (im *Image) InternAssignment(a partition.Assignment) *partition.Assignment {
	s := &im.assignments
	s.key = s.key[:0]
	for _, list := range [][]int32{a.Replicas, a.Adding, a.Removing} {
		s.key = binary.AppendUvarint(s.key, uint64(len(list)))
		for _, id := range list {
			s.key = binary.AppendUvarint(s.key, uint64(uint32(id)))
		}
	}
	if one := s.byKey[string(s.key)]; one != nil {
		return one
	}
	if s.byKey == nil || len(s.byKey) > len(im.locations)+maxUnusedAssignments {
		s.byKey = map[string]*partition.Assignment{}
	}
	one := &partition.Assignment{Replicas: slices.Clone(a.Replicas), Adding: slices.Clone(a.Adding), Removing: slices.Clone(a.Removing)}
	s.byKey[string(s.key)] = one
	return one
}

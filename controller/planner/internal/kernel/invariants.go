package kernel

import (
	"errors"

	"baton/cluster"
	"baton/partition"
)

// Violations are the invariants that do not hold.
type Violations []error

func (v *Violations) Require(holds bool, otherwise string) {
	if !holds {
		*v = append(*v, errors.New(otherwise))
	}
}

// InImage reports whether the image has all partitions that are keys of a map.
func InImage[V any](im *cluster.Image, byID map[partition.ID]V) bool {
	for id := range byID {
		if im.Partition(id) == nil {
			return false
		}
	}
	return true
}

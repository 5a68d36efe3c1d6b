package job

import (
	"strings"

	"baton/internal/phrase"
)

// maxOtherFactorNames limits the names in a result, because it is a part of the head.
const maxOtherFactorNames = 5

// OtherFactor is the partitions that lack the new replication factor of their topic at the end of a job.
type OtherFactor struct {
	Partitions int      `json:"partitions"`
	Names      []string `json:"names"` // of the first five
}

// Factor returns the replication factor that the job gives to whole topics, or 0 if it has another purpose. Only the command tells that,
// because the steps of a file may change the factor of single partitions.
func (j *Job) Factor() int {
	if len(j.Steps) == 0 || !strings.HasPrefix(j.Command, "replication-factor ") {
		return 0
	}
	return len(j.Steps[0].After)
}

// With returns the list with one more partition. o may be nil.
func (o *OtherFactor) With(name string) *OtherFactor {
	if o == nil {
		o = &OtherFactor{}
	}
	if o.Partitions++; len(o.Names) < maxOtherFactorNames {
		o.Names = append(o.Names, name)
	}
	return o
}

// Clause continues the description of a result. It is empty if o is nil.
func (o *OtherFactor) Clause() string {
	if o == nil {
		return ""
	}
	return "; " + phrase.Many(o.Partitions, "partition") + " kept another replication factor (" +
		phrase.Some(o.Names, maxOtherFactorNames, o.Partitions) + "), which the same command changes"
}

package znode

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"

	"baton/cluster/job"
	"baton/internal/jsontext"
)

// The stored form of a job:
//
//	/baton/job            {"version":1,"data":HEAD}
//	/baton/jobs/ID        {"version":1,"parts":2}
//	/baton/jobs/ID/0000   {"version":1,"steps":[STEP,…]}
//	/baton/jobs/ID/0001
//
// The head of a job with moves between disks has version 2 until the job ends. An older release would take these steps for done, and would
// leave their throttles. It does nothing with a head that it cannot read.

const (
	// MaxStepsOfPart and maxPartSize limit a znode with steps. With long topic names or replica lists, the size is reached first.
	MaxStepsOfPart = 5000
	maxPartSize    = MaxRequest
)

// JobSteps is the content of a znode below /baton/jobs. A job's directory has Parts, and each part has Steps.
type JobSteps[Step any] struct {
	Version int    `json:"version"`
	Parts   int    `json:"parts,omitempty"`
	Steps   []Step `json:"steps,omitempty"`
}

// jobID matches the ids that are valid names of znodes.
var jobID = regexp.MustCompile(`^[0-9A-Za-z][0-9A-Za-z_.-]{0,63}$`)

func JobDirectory(id string) string { return ChildPath(PathJobs, id) }

func JobParts(id string, parts int) []string {
	paths := make([]string, parts)
	for i := range paths {
		paths[i] = fmt.Sprintf("%s/%04d", JobDirectory(id), i)
	}
	return paths
}

func jobVersion(h *job.Head) int {
	if h.DiskMoves > 0 && h.State != job.Ended {
		return 2
	}
	return 1
}

func EncodeJobHead(h job.Head) []byte { return MustJSON(record[job.Head]{jobVersion(&h), h}) }

func DecodeJobHead(data []byte) (*job.Head, error) {
	h, err := DecodeRecord[job.Head](data)
	if r := new(record[job.Head]); err != nil && jsontext.Unmarshal(data, r) == nil && r.Version == jobVersion(&r.Data) {
		h, err = r.Data, nil
	}
	if err == nil {
		err = CheckJobHead(h)
	}
	if err != nil {
		return nil, err
	}
	return &h, nil
}

func CheckJobHead(h job.Head) error {
	switch {
	case !jobID.MatchString(h.ID):
		return fmt.Errorf("expected an id of letters, digits and dashes, found %s", Excerpt([]byte(h.ID)))
	case !slices.Contains([]job.State{job.Running, job.Paused, job.Cancelling, job.Ended}, h.State):
		return fmt.Errorf("expected the state running, paused, cancelling or ended, found %s", Excerpt([]byte(h.State)))
	case h.Steps < 0 || h.Steps > job.MaxSteps:
		return fmt.Errorf("expected at most %d steps, found %d", job.MaxSteps, h.Steps)
	case h.Rate < 1:
		return fmt.Errorf("expected a positive rate, found %d", h.Rate)
	case len(EncodeJobHead(h)) > maxPartSize:
		return fmt.Errorf("expected a description of at most %d bytes, found %d", maxPartSize, len(EncodeJobHead(h)))
	}
	return nil
}

// EncodeJobSteps returns the content of each part.
func EncodeJobSteps(steps []job.Step) (parts [][]byte, _ error) {
	const frame = len(`{"version":1,"steps":[]}`)
	part, size := JobSteps[json.RawMessage]{Version: 1}, frame
	for _, step := range steps {
		data := MustJSON(step)
		if err := checkJobStep(step); err != nil {
			return nil, err
		}
		if frame+len(data) > maxPartSize {
			return nil, fmt.Errorf("the step of %s-%d has %d bytes, which do not fit into a znode", step.Topic, step.Partition, len(data))
		}
		if len(part.Steps) == MaxStepsOfPart || size+len(data) > maxPartSize {
			parts, part.Steps, size = append(parts, MustJSON(part)), nil, frame
		}
		part.Steps, size = append(part.Steps, data), size+len(data)+len(",")
	}
	if len(part.Steps) > 0 {
		parts = append(parts, MustJSON(part))
	}
	return parts, nil
}

func DecodeJobSteps(data []byte) (in JobSteps[job.Step], _ error) {
	if err := decodeOwn(data, &in, &in.Version); err != nil {
		return in, err
	}
	if in.Parts < 0 || in.Parts > job.MaxSteps {
		return in, fmt.Errorf("expected at most %d parts, found %d", job.MaxSteps, in.Parts)
	}
	for _, step := range in.Steps {
		if err := checkJobStep(step); err != nil {
			return in, err
		}
	}
	return in, nil
}

func checkJobStep(s job.Step) error {
	if s.Topic == "" || s.Partition < 0 || !isReplicaList(s.Before) || !isReplicaList(s.After) || s.Size < 0 ||
		len(s.LogDirs) > 0 && len(s.LogDirs) != len(s.After) {
		return fmt.Errorf("expected a step with a topic, a partition, two lists of distinct brokers, a size, and no log directories or "+
			"one for each replica, found %s", Excerpt(MustJSON(s)))
	}
	if m := s.Move; m != nil && (!slices.Equal(s.Before, s.After) || !slices.Contains(s.After, m.Broker) || m.From == "" || m.To == "") {
		return fmt.Errorf("expected a move between two directories of a replica that stays, found %s", Excerpt(MustJSON(s)))
	}
	return nil
}

func isReplicaList(brokers []int32) bool {
	for i, b := range brokers {
		if b < 0 || slices.Contains(brokers[:i], b) {
			return false
		}
	}
	return len(brokers) > 0
}

// EncodeJobDirectory returns the content of the znode above the parts of a job.
func EncodeJobDirectory(parts int) []byte {
	return MustJSON(JobSteps[job.Step]{Version: 1, Parts: parts})
}

package judge

import "regexp"

// OpenFault is a fault of Baton that seeds find, and that is not mended yet. Unlike an exemption, it is no part of a rule: the judges
// report it like any other failure, and a run of seeds lists it without failing. Its mend deletes it here.
type OpenFault struct {
	Area    string // the outbox, jobs or a restore of ZooKeeper
	What    string
	failure *regexp.Regexp
}

var openFaults = []OpenFault{}

func open(area, what, failure string) OpenFault {
	return OpenFault{area, what, regexp.MustCompile(failure)}
}

// OpenFaultOf returns the open fault that the message of a judge describes, nil if it describes none.
func OpenFaultOf(message string) *OpenFault {
	for i := range openFaults {
		if openFaults[i].failure.MatchString(message) {
			return &openFaults[i]
		}
	}
	return nil
}

func (f *OpenFault) String() string { return f.Area + ": " + f.What }

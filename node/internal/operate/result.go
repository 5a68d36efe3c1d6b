package operate

import "fmt"

// recordResult calls record when a command ends, and has to be deferred itself. A command that panics has not set its error, and the
// journal would say that it is done. The panic goes on afterwards.
func recordResult(err *error, record func()) {
	fault := recover()
	if fault == nil {
		record()
		return
	}
	*err = fmt.Errorf("internal error, so the result is unknown: %v", fault)
	record()
	panic(fault)
}

package planner

import "errors"

// ErrNotActive answers calls to a process that is not the active controller.
var ErrNotActive = errors.New("this process is not the active controller")

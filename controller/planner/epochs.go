package planner

import (
	"baton/controller/api"
	"baton/epoch"
)

// HighestEpoch returns the highest controller epoch in partition states, without those above epoch.MaxController: nothing can be
// claimed above them, so they are rejected one by one.
func HighestEpoch(states []api.StateRead) epoch.Controller {
	top := epoch.Controller(0)
	for i := range states {
		if e := states[i].State.ControllerEpoch; e > top && e <= epoch.MaxController {
			top = e
		}
	}
	return top
}

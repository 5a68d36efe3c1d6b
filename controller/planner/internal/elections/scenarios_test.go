package elections_test

//tier:background One goroutine owns the planner, and it has no clock.

import (
	"testing"

	"baton/testbed/planner/scenario"
)

func TestScenarios(t *testing.T)                        { scenario.Run(t) }
func TestScenariosWithShortResponses(t *testing.T)      { scenario.RunWithShortResponses(t) }
func TestDeletionAtEachStepOfTheScenarios(t *testing.T) { scenario.RunWithDeletions(t) }

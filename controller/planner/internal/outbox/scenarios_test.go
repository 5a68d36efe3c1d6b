package outbox_test

import (
	"testing"

	"baton/testbed/planner/scenario"
)

func TestScenarios(t *testing.T)                        { scenario.Run(t) }
func TestScenariosWithShortResponses(t *testing.T)      { scenario.RunWithShortResponses(t) }
func TestDeletionAtEachStepOfTheScenarios(t *testing.T) { scenario.RunWithDeletions(t) }

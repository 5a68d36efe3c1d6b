package operate

import (
	"strings"
	"testing"

	"baton/admin"
	"baton/internal/model/job"
)

func TestAJobNeedsTheIdentityOfEachTopic(t *testing.T) {
	steps := []job.Step{{Topic: "old", Created: 7}, {Topic: "new"}}
	if err := checkIdentities(steps[:1]); err != nil {
		t.Error(err)
	}
	if err := checkIdentities(steps); admin.KindOf(err) != admin.KindRefused || !strings.Contains(err.Error(), "topic new has just") {
		t.Errorf("got %v", err)
	}
}

package job

import (
	"strings"
	"testing"

	"baton/topicconfig"
)

func TestRemoveCommandQuotesTheName(t *testing.T) {
	if got := RemoveCommand(TopicEntity("a b;c"), ReplicasKey); !strings.Contains(got, "topics --entity-name 'a b;c' --delete-config") {
		t.Error(got)
	}
}

func TestDefaultRatesApplyOnlyInTheLastRelease(t *testing.T) {
	for protocol, want := range map[string]bool{"2.4-IV1": false, "3.8-IV0": false, "3.9-IV0": true} {
		if release, err := topicconfig.ReleaseOf(protocol); err != nil || DefaultsApplyIn(release) != want {
			t.Errorf("%s: want %v, %v", protocol, want, err)
		}
	}
}

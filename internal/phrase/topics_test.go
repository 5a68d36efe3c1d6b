package phrase

import (
	"slices"
	"testing"
)

func TestUsersTopicsComeFirst(t *testing.T) {
	got := Few([]string{"__consumer_offsets-0", "zoo-1", "_schemas-0", "orders-0"}, 3)
	if want := []string{"zoo-1", "orders-0", "__consumer_offsets-0"}; !slices.Equal(got, want) {
		t.Error(got)
	}
	if got := Topics(slices.Values([]string{"__a", "zoo", "orders"})); !slices.Equal(got, []string{"orders", "zoo", "__a"}) {
		t.Error(got)
	}
}

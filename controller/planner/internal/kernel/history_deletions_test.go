package kernel

import (
	"strings"
	"testing"
)

func TestALongListOfOrdersLeavesRoomForOthers(t *testing.T) {
	lists := [][]byte{[]byte(strings.Repeat("a", 100)), []byte(strings.Repeat("b", 50)), nil, []byte("cc")}
	if got := string(ShareRoom(lists, 100, func(byte) int { return 10 })); got != "ccbbbbaaaa" {
		t.Error(got)
	}
}

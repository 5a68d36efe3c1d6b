package explain

import (
	"slices"
	"strings"
)

// NeedsBaton reports whether the command of an action is refused unless a Baton is the active controller.
func (a Action) NeedsBaton() bool {
	words := strings.Fields(a.Command)
	return len(words) > 1 &&
		(slices.Contains([]string{"adopt-logs", "drain", "forget-broker"}, words[1]) ||
			words[1] == "elect" && slices.Contains(words, "--candidate"))
}

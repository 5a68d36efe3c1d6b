package phrase

import "testing"

func TestCommandsForScriptsAndPeople(t *testing.T) {
	if got := Command("drain %d", 2); got != "baton drain 2" {
		t.Errorf("scripts get %q", got)
	}
	for value, want := range map[string]string{
		"controller restore 'controller backup'": "baton restore 'controller backup'",
		"systemctl start controller status":      "systemctl start controller status",
		"":                                       "",
	} {
		if got := ShownCommand(value); got != want {
			t.Errorf("%q is shown as %q, want %q", value, got, want)
		}
	}
}

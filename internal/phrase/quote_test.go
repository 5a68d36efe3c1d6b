package phrase

import (
	"os/exec"
	"testing"
)

func TestQuote(t *testing.T) {
	for _, name := range []string{"orders-3", "a_b.c", "x; echo y", "$(id)", "it's", "`id`", "", "<b>", "a\nb", `\`, "*"} {
		out, err := exec.CommandContext(t.Context(), "/bin/sh", "-c", "printf %s "+Quote(name)).Output()
		if err != nil || string(out) != name {
			t.Errorf("the shell reads %q as %q, %v", name, out, err)
		}
	}
	if Quote("orders-3") != "orders-3" {
		t.Error("a name that needs no quotes is quoted")
	}
}

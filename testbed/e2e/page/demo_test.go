package page

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"baton/testbed/dev"
)

// TestDemo opens the address that `make run` prints.
func TestDemo(t *testing.T) {
	t.Parallel()
	b := openBrowser(t)
	screen, err := os.Create(filepath.Join(t.TempDir(), "screen"))
	must(t, err)
	defer screen.Close()
	w, err := dev.Start(t.Context(), dev.Options{Page: true, Session: session}, dev.NewScreen(screen, false))
	must(t, err)
	defer w.Close()
	text, err := os.ReadFile(screen.Name())
	must(t, err)
	address := regexp.MustCompile(`http://\S+`).Find(text)
	if address == nil {
		t.Fatalf("no address in %s", text)
	}
	b.open(string(address))
	b.wait("All is well", "Brokers online", "3 of 3")
}

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOddFilesGetShortErrors(t *testing.T) {
	long, empty := strings.Repeat("x", 100_000), strings.Repeat("{},", 400_000)+"{}"
	for _, c := range []struct{ command, text, want string }{
		{"whatif --fail 1 --snapshot", `{"topics":[{"partitions":[` + empty + `]}]}`, "almost empty"},
		{"reassign", `{"partitions":[` + empty + `]}`, "almost empty"},
		{"reassign", `{"partitions":[{"topic":"` + long + `","partition":0}]}`, "a list of broker ids"},
		{"elect preferred --path-to-json-file", `{"partitions":[{"topic":"` + long + `","partition":0},{"topic":"` + long + `","partition":0}]}`,
			"duplicate partition"},
		{"config check --config", "node.id=" + long, "node.id"},
	} {
		file := filepath.Join(t.TempDir(), "input")
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		code := (&app{out: &out, errs: &out}).main(t.Context(), append(strings.Fields(c.command), file))
		if code == 0 || out.Len() > 4000 || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: exit code %d and %d bytes, want %q: %.300s", c.command, code, out.Len(), c.want, out.String())
		}
	}
}

func TestAFileWithoutAnEnd(t *testing.T) {
	if _, err := readFileAtMost("/dev/zero", 1000); err == nil || !strings.Contains(err.Error(), "/dev/zero: expected at most") {
		t.Error(err)
	}
}

func TestBinaryDataIsRefusedAtItsBeginning(t *testing.T) {
	command(t, nil, "reassign", "/dev/zero").want(t, 2, "/dev/zero: expected text")
	command(t, nil, "elect", "preferred", "--path-to-json-file", "/dev/zero").want(t, 1, "/dev/zero: expected text")
}

package readers

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The decoder of the YAML library would need gigabytes for this file, and a running Baton reads it every few seconds.
func TestARepeatedKeyIsRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(path, []byte(strings.Repeat(usersKey+":\n", 50_000)), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadUsers(path); err == nil || !strings.Contains(err.Error(), `"basic_auth_users:" once`) {
		t.Error(err)
	}
}

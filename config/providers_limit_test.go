package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReferencesCannotMultiplyAFile(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "f"), []byte("short=1\nlong="+strings.Repeat("x", 1_000_000)), 0o600); err != nil {
		t.Fatal(err)
	}
	otherSpellings := ""
	for i := range 100 {
		otherSpellings += fmt.Sprintf("${file:%s/%sf:short}", dir, strings.Repeat("./", i))
	}
	for _, value := range []string{strings.Repeat("${file:"+dir+"/f:long}", 100), otherSpellings} {
		resolve := Resolver([]Property{{Key: "config.providers", Value: "file"},
			{Key: "config.providers.file.class", Value: providerPackage + "FileConfigProvider"}}, nil)
		if _, err := resolve(value); err == nil || !strings.Contains(err.Error(), "from all config providers together") {
			t.Errorf("%.60s: %v", value, err)
		}
	}
}

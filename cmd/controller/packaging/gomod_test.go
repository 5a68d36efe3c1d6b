package packaging

import (
	"go/version"
	"testing"

	"golang.org/x/mod/modfile"
)

func goMod(t *testing.T) *modfile.File {
	t.Helper()
	f, err := modfile.Parse("go.mod", []byte(read(t, "../../../go.mod")), nil)
	must(t, err)
	return f
}

// Only the main module's go.mod counts, so a build in a workspace would lose its settings.
func TestTheCommandHasTheSettingsOfGoMod(t *testing.T) {
	settings := goMod(t).Godebug
	if len(settings) == 0 {
		t.Error("go.mod has no godebug")
	}
	for _, s := range settings {
		contains(t, read(t, "../main.go"), "\n//go:debug "+s.Key+"="+s.Value+"\n")
	}
}

// Without a toolchain, an older Go fetches the first release of the language version, which has no security fixes.
func TestGoModNamesAToolchain(t *testing.T) {
	if f := goMod(t); f.Toolchain == nil || version.Compare(f.Toolchain.Name, "go"+f.Go.Version) <= 0 {
		t.Errorf("go.mod names no toolchain later than go%s", f.Go.Version)
	}
}

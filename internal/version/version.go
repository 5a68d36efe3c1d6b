// Package version returns the version of this build, from the file VERSION and the information that the Go toolchain adds.
package version

import (
	"cmp"
	_ "embed"
	"runtime"
	"runtime/debug"
	"strings"
)

//go:embed VERSION
var release string

// number replaces release if the linker sets it (-ldflags "-X baton/internal/version.number=1.2.3").
var number string

// Info describes a build.
type Info struct {
	Version  string `json:"version"`
	Commit   string `json:"commit"`
	Modified bool   `json:"modified"` // built from a tree with uncommitted changes
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

// Get returns the information about this binary.
func Get() Info {
	out := Info{Version: cmp.Or(number, strings.TrimSpace(release)), Commit: "unknown",
		Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	b, ok := debug.ReadBuildInfo()
	if !ok {
		return out
	}
	for _, s := range b.Settings {
		switch s.Key {
		case "vcs.revision":
			out.Commit = cmp.Or(s.Value, out.Commit)
		case "vcs.modified":
			out.Modified = s.Value == "true"
		}
	}
	return out
}

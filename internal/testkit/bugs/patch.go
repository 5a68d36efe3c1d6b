package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

const patchDir = "internal/testkit/bugs/patches"

// patch is a bug to apply.
type patch struct {
	name     string
	file     string   // absolute
	comment  string   // a sentence that describes the bug
	targets  []string // the files it changes
	packages []string // their directories
	hint     hint
}

// hint says which test has found a bug before. It only decides which test runs first, so an outdated one costs nothing but time.
type hint struct{ level, dir, test string }

// hintPrefix begins the line of a patch that has its hint.
const hintPrefix = "# Found by: "

func (h hint) String() string { return strings.TrimSpace(h.level + " " + h.dir + " " + h.test) }

// storeHint writes a hint into the file of a patch, after the description.
func (p patch) storeHint(h hint) error {
	text, err := os.ReadFile(p.file)
	if err != nil {
		return err
	}
	lines := slices.DeleteFunc(strings.SplitAfter(string(text), "\n"), func(line string) bool { return strings.HasPrefix(line, hintPrefix) })
	diff := slices.IndexFunc(lines, func(line string) bool { return !strings.HasPrefix(line, "#") })
	return os.WriteFile(p.file, []byte(strings.Join(slices.Insert(lines, diff, hintPrefix+h.String()+"\n"), "")), 0o600)
}

func readPatches(dir string) ([]patch, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.patch"))
	if err != nil {
		return nil, err
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("no patches in %s", dir)
	}
	patches := make([]patch, 0, len(files))
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err != nil {
			return nil, err
		}
		p := patch{name: strings.TrimSuffix(filepath.Base(f), ".patch"), file: f}
		p.parse(string(text))
		if p.comment == "" || len(p.packages) == 0 {
			return nil, fmt.Errorf("%s: want comment lines (# …), then a unified diff with the prefixes a/ and b/", f)
		}
		patches = append(patches, p)
	}
	return patches, nil
}

func (p *patch) parse(text string) {
	var comment []string
	begun := false
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\r\n")
		if h, ok := strings.CutPrefix(line, hintPrefix); ok && !begun {
			words := append(strings.Fields(h), "", "", "")
			p.hint = hint{words[0], words[1], words[2]}
			continue
		}
		if c, ok := strings.CutPrefix(line, "#"); ok && !begun {
			comment = append(comment, strings.TrimSpace(c))
			continue
		}
		begun = true
		if file, ok := strings.CutPrefix(line, "+++ b/"); ok {
			p.targets = append(p.targets, file)
			if d := path.Dir(file); !slices.Contains(p.packages, d) {
				p.packages = append(p.packages, d)
			}
		}
	}
	p.comment = strings.Join(comment, " ")
}

// findRoot returns the root directory of the repository.
func findRoot(ctx context.Context) (string, error) {
	out, err := exec.CommandContext(ctx, "git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return "", fmt.Errorf("git and the repository are needed to apply the bugs: %w", err)
	}
	return strings.TrimSpace(string(out)), nil
}

// plant applies a patch to copies of the files that it changes, and makes them the overlay of a tree.
func (w *tree) plant(ctx context.Context, p patch) error {
	dir := filepath.Join(w.temp, "patched")
	replace := map[string]string{}
	for _, file := range p.targets {
		from, to := filepath.Join(w.root, file), filepath.Join(dir, file)
		text, err := os.ReadFile(from)
		if err != nil {
			return err
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(to), 0o700), os.WriteFile(to, text, 0o600)); err != nil {
			return err
		}
		replace[from] = to
	}
	if out, err := apply(ctx, dir, p.file); err != nil {
		return fmt.Errorf("%w: %s", err, strings.TrimSpace(out))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	w.overlay = filepath.Join(w.temp, "overlay.json")
	return os.WriteFile(w.overlay, overlay, 0o600)
}

// apply applies a patch to a directory that is not a repository. more are additional options of git apply.
func apply(ctx context.Context, dir, file string, more ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "git", append(append([]string{"apply"}, more...), file)...)
	cmd.Dir = dir
	// Inside another repository, git would silently ignore files outside the current directory.
	cmd.Env = append(os.Environ(), "GIT_CEILING_DIRECTORIES="+filepath.Dir(dir))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

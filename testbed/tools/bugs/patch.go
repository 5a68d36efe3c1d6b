package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

const patchDir = "testbed/tools/bugs/patches"

// patch is a bug to apply.
type patch struct {
	name     string
	file     string   // absolute
	comment  string   // a sentence that describes the bug
	targets  []string // the files it changes
	packages []string // their directories
	hint     hint
	seeds    []figure // the lowest seed that finds it, for each simulation
	replays  []figure // other seeds that find it
}

// hint says which test has found a bug before. It only decides which test runs first, so an outdated one costs nothing but time.
type hint struct{ level, dir, test string }

// hintPrefix begins the line of a patch that has its hint.
const hintPrefix = "# Found by: "

func (h hint) String() string { return strings.TrimSpace(h.level + " " + h.dir + " " + h.test) }

// storeHint writes a hint into the file of a patch.
func (p patch) storeHint(h hint) error { return p.storeHeader(hintPrefix, hintPrefix+h.String()) }

// storeHeader replaces the lines with a prefix in the header of a patch. If it has none, the new lines follow all others.
func (p patch) storeHeader(prefix string, with ...string) error {
	text, err := os.ReadFile(p.file)
	if err != nil {
		return err
	}
	lines := strings.Split(string(text), "\n")
	isOld := func(line string) bool { return strings.HasPrefix(line, prefix) }
	at := slices.IndexFunc(lines, func(line string) bool { return isOld(line) || !strings.HasPrefix(line, "#") })
	lines = slices.Insert(slices.DeleteFunc(lines, isOld), at, with...)
	return os.WriteFile(p.file, []byte(strings.Join(lines, "\n")), 0o600)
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
		if err := p.parse(string(text)); err != nil {
			return nil, fmt.Errorf("%s: %w", f, err)
		}
		if p.comment == "" || len(p.packages) == 0 {
			return nil, fmt.Errorf("%s: want comment lines (# …), then a unified diff with the prefixes a/ and b/", f)
		}
		patches = append(patches, p)
	}
	return patches, nil
}

func (p *patch) parse(text string) error {
	begun := false
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\r\n")
		if begun = begun || !strings.HasPrefix(line, "#"); !begun {
			if err := p.parseHeader(line); err != nil {
				return err
			}
		} else if file, ok := strings.CutPrefix(line, "+++ b/"); ok {
			p.targets = append(p.targets, file)
			if d := path.Dir(file); !slices.Contains(p.packages, d) {
				p.packages = append(p.packages, d)
			}
		}
	}
	return nil
}

// parseHeader reads one comment line before the diff.
func (p *patch) parseHeader(line string) error {
	if text, ok := strings.CutPrefix(line, hintPrefix); ok {
		words := append(strings.Fields(text), "", "", "")
		p.hint = hint{words[0], words[1], words[2]}
		return nil
	}
	if text, ok := strings.CutPrefix(line, seedsPrefix); ok {
		f, err := parseFigure(text)
		p.seeds = append(p.seeds, f)
		return err
	}
	if text, ok := strings.CutPrefix(line, replayPrefix); ok {
		f, err := parseFigure(text)
		if p.replays = append(p.replays, f); err == nil && !f.isFound() {
			return fmt.Errorf("%q names no seed", line)
		}
		return err
	}
	p.comment = strings.TrimSpace(p.comment + " " + strings.TrimSpace(line[1:]))
	return nil
}

// findRoot returns the root directory of the repository.
func findRoot(ctx context.Context) (string, error) {
	out, err := exec.CommandContext(ctx, "git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return "", fmt.Errorf("git and the repository are needed to apply the bugs: %w", err)
	}
	return strings.TrimSpace(string(out)), nil
}
